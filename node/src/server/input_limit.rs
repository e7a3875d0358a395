//! The limit for requests that have arrived only in part.
//!
//! Each request is limited by itself (`resp.rs`), but those of many clients together could fill the memory. If they
//! exceed the limit, the largest one is refused.

use super::lock;
use std::{collections::BTreeMap, sync::Mutex};
use tokio::sync::oneshot;

/// The unfinished requests of all connections.
#[derive(Debug)]
pub struct InputLimit {
    bytes_max: usize,
    unfinished: Mutex<Unfinished>,
}

#[derive(Debug, Default)]
struct Unfinished {
    bytes: usize,
    /// The size of the request of each connection, and the way to tell the connection that it is refused.
    requests: BTreeMap<i64, (usize, oneshot::Sender<()>)>,
}

/// The unfinished request of a connection. It counts until this value is dropped.
#[derive(Debug)]
pub struct UnfinishedRequest<'a> {
    limit: &'a InputLimit,
    connection: i64,
    /// `None` if nothing has arrived.
    refused: Option<oneshot::Receiver<()>>,
}

impl InputLimit {
    pub fn new(bytes_max: usize) -> InputLimit {
        InputLimit { bytes_max, unfinished: Mutex::default() }
    }

    /// Counts the unfinished request of a connection. A connection has at most one.
    pub fn count(&self, connection: i64, bytes: usize) -> UnfinishedRequest<'_> {
        // Most clients send whole requests, which need no entry.
        let refused = (bytes > 0).then(|| {
            let (refuse, refused) = oneshot::channel();
            let mut unfinished = lock(&self.unfinished);
            unfinished.bytes += bytes;
            unfinished.requests.insert(connection, (bytes, refuse));
            while unfinished.bytes > self.bytes_max {
                unfinished.refuse_largest();
            }
            refused
        });
        UnfinishedRequest { limit: self, connection, refused }
    }
}

impl Unfinished {
    fn refuse_largest(&mut self) {
        let largest = self.requests.iter().max_by_key(|(_, (bytes, _))| *bytes).map(|(connection, _)| *connection);
        if let Some(refuse) = largest.and_then(|connection| self.remove(connection)) {
            let _ = refuse.send(());
        }
    }

    fn remove(&mut self, connection: i64) -> Option<oneshot::Sender<()>> {
        let (bytes, refuse) = self.requests.remove(&connection)?;
        self.bytes -= bytes;
        Some(refuse)
    }
}

impl UnfinishedRequest<'_> {
    /// Waits until the request is refused, which may never happen.
    pub async fn refused(&mut self) {
        let is_refused = match &mut self.refused {
            Some(refused) => refused.await.is_ok(),
            None => false,
        };
        if !is_refused {
            std::future::pending().await
        }
    }
}

impl Drop for UnfinishedRequest<'_> {
    fn drop(&mut self) {
        if self.refused.is_some() {
            lock(&self.limit.unfinished).remove(self.connection);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;
    use tokio::time::timeout;

    #[tokio::test]
    async fn largest_request_is_refused_when_the_sum_exceeds_the_limit() {
        let limit = InputLimit::new(100);
        let (mut one, mut other, mut nothing) = (limit.count(1, 60), limit.count(2, 30), limit.count(3, 0));
        let is_refused =
            async |request: &mut UnfinishedRequest| timeout(Duration::from_millis(1), request.refused()).await.is_ok();
        assert!(!is_refused(&mut one).await);
        let third = limit.count(4, 20);
        assert!(is_refused(&mut one).await);
        assert!(!is_refused(&mut other).await && !is_refused(&mut nothing).await);
        drop((one, third));
        assert_eq!(lock(&limit.unfinished).bytes, 30);
        assert!(is_refused(&mut limit.count(5, 101)).await, "it is larger than the limit by itself");
        drop((other, nothing));
        assert_eq!(lock(&limit.unfinished).bytes, 0);
    }
}
