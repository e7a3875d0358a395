//! Operations as requests to etcd: a range for a read of one key, and transactions for everything else. The field
//! numbers are those in etcd's `rpc.proto` and `kv.proto`.

use super::message::{Message, bytes, number};
use crate::{
    client::{
        ClientSpec, Connection, DataType, ReadConsistency,
        grpc::Channel,
        resp::RespMapping,
        versioned::{self, Found, Versioned, VersionedStore},
    },
    history::Invocation,
    outcome::{CallError, Completion},
};
use std::{collections::BTreeMap, sync::Arc};
use tokio::time::Instant;

const RANGE: &str = "/etcdserverpb.KV/Range";
const TXN: &str = "/etcdserverpb.KV/Txn";
/// The target of a comparison: the revision in which the key was last changed, or 0 if it does not exist.
const MOD_REVISION: u64 = 2;

/// A connection to a member.
pub(super) struct EtcdConnection {
    channel: Channel,
    node: usize,
    data: DataType,
    /// Whether the member answers reads with its own state, which may be old. etcd calls this serializable.
    is_stale: bool,
}

impl Connection for EtcdConnection {
    async fn open(spec: &ClientSpec, _: &Arc<dyn RespMapping>, home: usize) -> Result<EtcdConnection, CallError> {
        let channel = Channel::open(spec.nodes[home].address).await.map_err(CallError::NotConnected)?;
        let is_stale = spec.reads == ReadConsistency::Stale;
        Ok(EtcdConnection { channel, node: home, data: spec.data, is_stale })
    }

    fn node(&self) -> usize {
        self.node
    }

    fn is_usable(&self) -> bool {
        self.channel.is_open()
    }

    async fn perform(&mut self, operation: &Invocation, deadline: Instant) -> Result<Completion, CallError> {
        let data = self.data;
        versioned::perform(self, data, operation, deadline).await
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
        // The comparison is `EQUAL` by default.
        let compare = [number(2, MOD_REVISION), bytes(3, key.as_bytes()), number(6, found.version)].concat();
        request.extend(bytes(1, &compare));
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
