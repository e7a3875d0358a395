//! Measures how long a transaction with thousands of new keys takes. The time should not depend on the size of the store.

use crate::{BenchError, CallError, Operation, RunningCluster, connection::RaftConnection};
use std::{ops::Range, time::Duration};

/// The number of keys that are written at once. The node allows no more requests in a transaction.
pub const TRANSACTION_KEYS: u32 = 4096;
/// How often to send a transaction that fills the store. On a busy machine, the leader may change meanwhile.
const ATTEMPTS: usize = 5;

impl RunningCluster {
    /// Writes these keys to Whitewater's own store. Transactions do that much faster than single puts.
    ///
    /// # Errors
    /// If there is no leader, or a transaction fails again and again.
    pub async fn fill(&self, keys: Range<u32>) -> Result<(), BenchError> {
        for first in keys.clone().step_by(TRANSACTION_KEYS as usize) {
            let mut attempts = 1..ATTEMPTS;
            while let Err(error) = self.put_all(first..keys.end.min(first + TRANSACTION_KEYS)).await {
                attempts.next().ok_or(error)?;
                self.find_leader().await?;
            }
        }
        Ok(())
    }

    /// Writes these keys to Whitewater's own store in one transaction, and returns how long its `EXEC` took.
    ///
    /// # Errors
    /// If the transaction fails.
    pub async fn put_all(&self, keys: Range<u32>) -> Result<Duration, BenchError> {
        let put = async { RaftConnection::open(self.leader.get(), &self.value).await?.put_all(keys).await };
        put.await.map_err(|error: CallError| BenchError::NotServed {
            system: self.target.name(),
            operation: Operation::Put,
            connections: 1,
            last: error.to_string(),
        })
    }
}
