//! Operations as transactions of ZooKeeper.

use super::{session::Session, transaction::Step};
use crate::{
    client::{ClientSpec, Connection, DataType, ReadConsistency, resp::RespMapping},
    history::Invocation,
    outcome::{CallError, Completion},
    protocol::versioned::{self, Found, Versioned, VersionedStore},
};
use std::{collections::BTreeMap, sync::Arc};
use tokio::time::Instant;

/// A connection to a member.
pub(super) struct ZooKeeperConnection {
    session: Session,
    node: usize,
    data: DataType,
    /// Whether the member answers reads with its own state, which may be old.
    is_stale: bool,
}

impl Connection for ZooKeeperConnection {
    async fn open(spec: &ClientSpec, _: &Arc<dyn RespMapping>, home: usize) -> Result<ZooKeeperConnection, CallError> {
        let session = Session::open(spec.nodes[home].address).await.map_err(CallError::NotConnected)?;
        let is_stale = spec.reads == ReadConsistency::Stale;
        Ok(ZooKeeperConnection { session, node: home, data: spec.data, is_stale })
    }

    fn node(&self) -> usize {
        self.node
    }

    fn is_usable(&self) -> bool {
        self.session.is_usable()
    }

    async fn perform(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        if let Some(key) = operation.value[0].as_str().filter(|_| operation.f == "delete") {
            // A majority also confirms a transaction that fails because the key does not exist.
            versioned::until(deadline, self.session.commit(&[Step::Delete(key)])).await?;
            return Ok(Completion::ok(operation.value.clone()));
        }
        let data = self.data;
        versioned::perform(self, data, operation, deadline).await
    }
}

impl VersionedStore for ZooKeeperConnection {
    async fn read(&mut self, keys: Vec<String>) -> Result<Found, CallError> {
        // ZooKeeper's `sync` asks only the leader, which may have been replaced without knowing it. A transaction needs a
        // majority. The member answers later requests of the same session with a state that includes it.
        if !self.is_stale {
            self.session.commit(&[Step::CheckRoot]).await?;
        }
        let mut found = Found::new();
        for key in keys {
            let value = self.session.get(&key).await?;
            found.insert(key, value);
        }
        Ok(found)
    }

    async fn confirm(&mut self, found: &Found) -> Result<bool, CallError> {
        // Several keys were read one after the other.
        if self.is_stale || found.len() < 2 {
            return Ok(true);
        }
        let checks: Vec<_> = found.iter().map(|(key, found)| Step::Check(key, found.version)).collect();
        self.session.commit(&checks).await
    }

    async fn write(&mut self, found: &Found, values: &BTreeMap<String, Vec<u8>>) -> Result<bool, CallError> {
        let only_read = found.iter().filter(|(key, _)| !values.contains_key(*key));
        let mut steps: Vec<_> = only_read.map(|(key, found)| Step::Check(key, found.version)).collect();
        for (key, value) in values {
            steps.push(match found.get(key) {
                Some(Versioned { version: 0, .. }) => Step::Create(key, value),
                Some(found) => Step::Set(key, value, Some(found.version)),
                // If this member is behind, the transaction fails without an effect.
                None => match self.session.get(key).await.map_err(CallError::before_writing)?.version {
                    0 => Step::Create(key, value),
                    _ => Step::Set(key, value, None),
                },
            });
        }
        self.session.commit(&steps).await
    }
}
