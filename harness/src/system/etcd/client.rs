//! Operations as requests to etcd: a range for a read of one key, and transactions for everything else. The field
//! numbers are those in etcd's `rpc.proto` and `kv.proto`.

use crate::{
    client::{
        ClientSpec, Connection, DataType, ReadConsistency,
        grpc::{Channel, Field, fields, put_bytes, put_number},
        resp::RespMapping,
        versioned::{self, Found, Versioned, VersionedStore},
    },
    history::Invocation,
    outcome::{CallError, Completion},
};
use std::{collections::BTreeMap, sync::Arc};
use tokio::time::Instant;

pub(super) const RANGE: &str = "/etcdserverpb.KV/Range";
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
    let mut range = message(1, key.as_bytes());
    put_number(&mut range, 7, u64::from(is_stale));
    range
}

/// Encodes a `TxnRequest` with a `RangeRequest` for each key.
fn read_request(keys: &[String], is_stale: bool) -> Vec<u8> {
    let mut request = Vec::new();
    for key in keys {
        put_bytes(&mut request, 2, &message(1, &range_request(key, is_stale)));
    }
    request
}

/// Encodes a `TxnRequest` that compares revisions, and with a `PutRequest` for each value.
fn write_request(found: &Found, values: &BTreeMap<String, Vec<u8>>) -> Vec<u8> {
    let mut request = Vec::new();
    for (key, found) in found {
        // The comparison is `EQUAL` by default.
        let mut compare = Vec::new();
        put_number(&mut compare, 2, MOD_REVISION);
        put_bytes(&mut compare, 3, key.as_bytes());
        put_number(&mut compare, 6, found.version);
        put_bytes(&mut request, 1, &compare);
    }
    for (key, value) in values {
        let mut put = message(1, key.as_bytes());
        put_bytes(&mut put, 2, value);
        put_bytes(&mut request, 2, &message(2, &put));
    }
    request
}

/// Encodes a message with one field.
pub(super) fn message(field: u64, bytes: &[u8]) -> Vec<u8> {
    let mut message = Vec::new();
    put_bytes(&mut message, field, bytes);
    message
}

/// Returns whether the comparisons of a transaction held, according to its `TxnResponse`. Returns `None` if it is not
/// well-formed.
fn has_succeeded(response: &[u8]) -> Option<bool> {
    let fields: Option<Vec<_>> = fields(response).collect();
    Some(fields?.contains(&(2, Field::Number(1))))
}

/// Returns the result of each `RangeResponse` in a `TxnResponse`. Returns `None` if it is not well-formed.
fn values(response: &[u8]) -> Option<Vec<Versioned>> {
    let results = embedded(response, 3)?;
    results.into_iter().map(|result| value(embedded(result, 1)?.first()?)).collect()
}

/// Returns the only key of a `RangeResponse`, which may have none.
fn value(range: &[u8]) -> Option<Versioned> {
    let mut found = Versioned::default();
    for key in embedded(range, 2)? {
        for field in fields(key) {
            match field? {
                (3, Field::Number(revision)) => found.version = revision,
                (5, Field::Bytes(value)) => found.value = value.to_vec(),
                _ => {}
            }
        }
    }
    Some(found)
}

/// Returns all embedded messages with a field number.
fn embedded(message: &[u8], number: u64) -> Option<Vec<&[u8]>> {
    let mut found = Vec::new();
    for field in fields(message) {
        match field? {
            (field, Field::Bytes(bytes)) if field == number => found.push(bytes),
            _ => {}
        }
    }
    Some(found)
}

#[cfg(test)]
mod tests;
