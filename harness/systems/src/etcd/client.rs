//! Operations as requests to etcd: a range for a read of one key, and transactions for most others. The field
//! numbers are those in etcd's `rpc.proto` and `kv.proto`.

use super::{
    lease,
    message::{Message, bytes, number},
    watch::{self, Watch},
};
use crate::{
    client::{ClientSpec, Connection, DataType, ReadConsistency, resp::RespMapping},
    history::Invocation,
    outcome::{CallError, Completion},
    protocol::{
        grpc::Channel,
        versioned::{self, Found, Versioned, VersionedStore, until},
    },
};
use std::{collections::BTreeMap, sync::Arc};
use tokio::time::Instant;

const RANGE: &str = "/etcdserverpb.KV/Range";
const DELETE: &str = "/etcdserverpb.KV/DeleteRange";
pub(super) const TXN: &str = "/etcdserverpb.KV/Txn";
/// The target of a comparison: the revision in which the key was last changed, or 0 if it does not exist.
const MOD_REVISION: u64 = 2;

/// A connection to a member.
pub(super) struct EtcdConnection {
    channel: Channel,
    node: usize,
    data: DataType,
    /// Whether the member answers reads with its own state, which may be old. etcd calls this serializable.
    is_stale: bool,
    watch: Option<Watch>,
}

impl Connection for EtcdConnection {
    async fn open(spec: &ClientSpec, _: &Arc<dyn RespMapping>, home: usize) -> Result<EtcdConnection, CallError> {
        let channel = Channel::open(spec.nodes[home].address).await.map_err(CallError::NotConnected)?;
        let is_stale = spec.reads == ReadConsistency::Stale;
        Ok(EtcdConnection { channel, node: home, data: spec.data, is_stale, watch: None })
    }

    fn node(&self) -> usize {
        self.node
    }

    fn is_usable(&self) -> bool {
        self.channel.is_open()
    }

    async fn perform(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        let Invocation { f, value } = operation;
        let (channel, data) = (&mut self.channel, self.data);
        if f == "watch" {
            let changes = watch::changes(channel, &mut self.watch, value, deadline).await;
            return changes.map(Completion::ok).map_err(CallError::before_writing);
        }
        // Its unread changes would hold up the answer.
        self.watch = None;
        let key = value[0].as_str().unwrap_or_default();
        let [holder, ttl_ms] = [0, 1].map(|part| value[1][part].as_u64().unwrap_or_default());
        let is_done = match f.as_str() {
            "delete" => until(deadline, delete(channel, key)).await.map(|()| true)?,
            "grant" => until(deadline, lease::grant(channel, key, holder, ttl_ms)).await?,
            "renew" => until(deadline, lease::renew(channel, holder)).await?,
            _ => return versioned::perform(self, data, operation, deadline).await,
        };
        Ok(if is_done { Completion::ok(value.clone()) } else { Completion::unmet(value.clone()) })
    }
}

impl VersionedStore for EtcdConnection {
    async fn read(&mut self, keys: Vec<String>) -> Result<Found, CallError> {
        let (method, request) = match keys.as_slice() {
            [key] => (RANGE, range_request(key, self.is_stale)),
            keys => (TXN, read_request(keys, self.is_stale)),
        };
        let answer = self.channel.call(method, &request).await?;
        let values = if method == RANGE { value(&answer).map(|value| vec![value]) } else { values(&answer) };
        let values = values.filter(|values| values.len() == keys.len());
        let values = values.ok_or_else(|| CallError::Garbled(format!("{answer:?} is no answer to a read")))?;
        Ok(keys.into_iter().zip(values).collect())
    }

    async fn confirm(&mut self, _: &Found) -> Result<bool, CallError> {
        // A transaction that only reads is linearizable.
        Ok(true)
    }

    async fn write(&mut self, found: &Found, values: &BTreeMap<String, Vec<u8>>) -> Result<bool, CallError> {
        let answer = self.channel.call(TXN, &write_request(found, values)).await?;
        has_succeeded(&answer).ok_or_else(|| CallError::Garbled(format!("{answer:?} is no answer to a write")))
    }
}

async fn delete(channel: &mut Channel, key: &str) -> Result<(), CallError> {
    channel.call(DELETE, &bytes(1, key.as_bytes())).await?;
    Ok(())
}

/// Encodes the condition of a `TxnRequest` that a key was last changed in this revision.
pub(super) fn comparison(key: &str, revision: u64) -> Vec<u8> {
    // The comparison is `EQUAL` by default.
    bytes(1, &[number(2, MOD_REVISION), bytes(3, key.as_bytes()), number(6, revision)].concat())
}

/// Encodes a `RangeRequest` for one key.
fn range_request(key: &str, is_stale: bool) -> Vec<u8> {
    [bytes(1, key.as_bytes()), number(7, is_stale.into())].concat()
}

/// Encodes a `TxnRequest` with a `RangeRequest` for each key.
fn read_request(keys: &[String], is_stale: bool) -> Vec<u8> {
    keys.iter().flat_map(|key| bytes(2, &bytes(1, &range_request(key, is_stale)))).collect()
}

/// Encodes a `TxnRequest` that compares revisions, and with a `PutRequest` for each value.
fn write_request(found: &Found, values: &BTreeMap<String, Vec<u8>>) -> Vec<u8> {
    let mut request = Vec::new();
    for (key, found) in found {
        request.extend(comparison(key, found.version));
    }
    for (key, value) in values {
        let put = [bytes(1, key.as_bytes()), bytes(2, value)].concat();
        request.extend(bytes(2, &bytes(2, &put)));
    }
    request
}

/// Returns whether the comparisons of a transaction held, according to its `TxnResponse`. Returns `None` if it is not
/// well-formed.
fn has_succeeded(response: &[u8]) -> Option<bool> {
    Some(Message::parse(response)?.number(2) == 1)
}

/// Returns the result of each `RangeResponse` in a `TxnResponse`. Returns `None` if it is not well-formed.
fn values(response: &[u8]) -> Option<Vec<Versioned>> {
    Message::parse(response)?.repeated(3).map(|result| value(Message::parse(result)?.repeated(1).next()?)).collect()
}

/// Returns the only key of a `RangeResponse`, which may have none.
fn value(range: &[u8]) -> Option<Versioned> {
    let key = Message::parse(Message::parse(range)?.bytes(2))?;
    Some(Versioned { version: key.number(3), value: key.bytes(5).to_vec() })
}

#[cfg(test)]
mod tests;
