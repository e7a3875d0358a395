//! A session with a member: the requests and replies of ZooKeeper's client protocol. Numbers have network byte order.
//! Texts and buffers begin with their length.

use super::transaction::{self, Step};
use crate::{
    checker::replicas::Dump,
    client::{connect, is_quiet, send},
    outcome::CallError,
    protocol::versioned::Versioned,
};
use bytes::{Buf, BufMut};
use serde_json::{Map, json};
use std::{io, net::SocketAddr};
use tokio::{io::AsyncReadExt, net::TcpStream};

/// How long a member keeps a session without requests.
const SESSION_TIMEOUT_MS: i32 = 2000;
/// The maximum length of a reply in bytes. It is far more than any workload needs.
const REPLY_BYTES_MAX: usize = 4 << 20;

const GET_DATA: i32 = 4;
const GET_CHILDREN: i32 = 8;
const MULTI: i32 = 14;

pub(super) const OK: i32 = 0;
pub(super) const NO_NODE: i32 = -101;
pub(super) const BAD_VERSION: i32 = -103;
pub(super) const NODE_EXISTS: i32 = -110;

/// A connection with a session of its own.
pub(super) struct Session {
    stream: TcpStream,
    /// The number of the last request.
    xid: i32,
    /// The last transaction that the member had applied when it last replied.
    zxid: i64,
}

impl Session {
    /// Opens a session. This needs a majority, as a write does.
    pub async fn open(member: SocketAddr) -> io::Result<Session> {
        let mut session = Session { stream: connect(member).await?, xid: 0, zxid: 0 };
        session.send(&connect_request()).await.map_err(io::Error::other)?;
        let reply = session.receive().await?;
        // The reply consists of the version of the protocol, the timeout, and the session with its password.
        match reply.get(4..8) {
            Some(timeout) if timeout != [0; 4] => Ok(session),
            _ => Err(io::Error::other("the member has refused the session")),
        }
    }

    pub fn is_usable(&self) -> bool {
        is_quiet(&self.stream)
    }

    /// Reads a key from the state of the member, which may be old.
    pub async fn get(&mut self, key: &str) -> Result<Versioned, CallError> {
        let (error, reply) = self.read(GET_DATA, key).await?;
        match error {
            OK => found(&reply).ok_or_else(|| CallError::Garbled(format!("the data of {key}: {reply:?}"))),
            NO_NODE => Ok(Versioned::default()),
            error => Err(CallError::Unclear(format!("ZooKeeper's error {error}"))),
        }
    }

    pub async fn dump(&mut self) -> Result<Dump, CallError> {
        let (error, reply) = self.read(GET_CHILDREN, "").await?;
        let keys = names(&reply).ok_or_else(|| CallError::Garbled(format!("the keys, with error {error}")))?;
        let mut content = Map::new();
        for key in keys {
            let Versioned { version, value } = self.get(&key).await?;
            content.insert(key, json!({"version": version, "value": String::from_utf8_lossy(&value)}));
        }
        Ok(Dump { revision: Some(format!("{:#x}", self.zxid)), content: content.into() })
    }

    async fn read(&mut self, kind: i32, key: &str) -> Result<(i32, Vec<u8>), CallError> {
        let mut request = Vec::new();
        put_bytes(&mut request, path(key).as_bytes());
        // The client does not want to be told about changes.
        request.put_u8(0);
        self.call(kind, &request).await
    }

    /// Performs a transaction. Returns whether all of its conditions held.
    pub async fn commit(&mut self, steps: &[Step<'_>]) -> Result<bool, CallError> {
        let (error, reply) = self.call(MULTI, &transaction::request(steps)).await?;
        let error = if error == OK { transaction::error(&reply) } else { Some(error) };
        match error {
            Some(OK) => Ok(true),
            Some(NO_NODE | BAD_VERSION | NODE_EXISTS) => Ok(false),
            Some(error) => Err(CallError::Unclear(format!("ZooKeeper's error {error}"))),
            None => Err(CallError::Garbled(format!("the result of a transaction: {reply:?}"))),
        }
    }

    /// Sends a request, and returns the error code and the content of the reply.
    async fn call(&mut self, kind: i32, content: &[u8]) -> Result<(i32, Vec<u8>), CallError> {
        self.xid += 1;
        let mut request = Vec::new();
        request.put_i32(self.xid);
        request.put_i32(kind);
        request.put_slice(content);
        self.send(&request).await?;
        let reply = self.receive().await.map_err(CallError::Lost)?;
        let (zxid, error, content) = answer(&reply, self.xid)
            .ok_or_else(|| CallError::Garbled(format!("the reply to request {}: {reply:?}", self.xid)))?;
        self.zxid = zxid;
        Ok((error, content.to_vec()))
    }

    async fn send(&mut self, request: &[u8]) -> Result<(), CallError> {
        let mut message = Vec::new();
        put_bytes(&mut message, request);
        send(&mut self.stream, &message).await
    }

    async fn receive(&mut self) -> io::Result<Vec<u8>> {
        let length = usize::try_from(self.stream.read_i32().await?).ok();
        let length = length.filter(|length| *length <= REPLY_BYTES_MAX).ok_or(io::ErrorKind::InvalidData)?;
        let mut reply = vec![0; length];
        self.stream.read_exact(&mut reply).await?;
        Ok(reply)
    }
}

/// Encodes a `ConnectRequest` for a new session.
fn connect_request() -> Vec<u8> {
    let (version, last_transaction_seen, session, password) = (0, 0, 0, [0; 16]);
    let mut request = Vec::new();
    request.put_i32(version);
    request.put_i64(last_transaction_seen);
    request.put_i32(SESSION_TIMEOUT_MS);
    request.put_i64(session);
    put_bytes(&mut request, &password);
    // The member must be part of a majority.
    request.put_u8(0);
    request
}

/// Returns the zxid, the error code and the content of the reply to the request with this number. Returns `None` if it is the
/// reply to another request, or not well-formed.
fn answer(mut reply: &[u8], xid: i32) -> Option<(i64, i32, &[u8])> {
    let is_expected = reply.try_get_i32().ok()? == xid;
    let zxid = reply.try_get_i64().ok()?;
    let error = reply.try_get_i32().ok()?;
    is_expected.then_some((zxid, error, reply))
}

/// Parses a `GetDataResponse`. Returns `None` if it is not well-formed.
fn found(mut reply: &[u8]) -> Option<Versioned> {
    // A key without a value has the length -1.
    let length = usize::try_from(reply.try_get_i32().ok()?.max(0)).ok()?;
    let (value, mut rest) = reply.split_at_checked(length)?;
    // The version follows the transactions and the times of the creation and of the last change.
    for _ in 0..4 {
        rest.try_get_i64().ok()?;
    }
    let version = u64::try_from(rest.try_get_i32().ok()?).ok()? + 1;
    Some(Versioned { version, value: value.to_vec() })
}

/// Parses a `GetChildrenResponse`. Returns `None` if it is not well-formed.
fn names(mut reply: &[u8]) -> Option<Vec<String>> {
    let mut names = Vec::new();
    for _ in 0..reply.try_get_i32().ok()? {
        let length = usize::try_from(reply.try_get_i32().ok()?).ok()?;
        names.push(String::from_utf8_lossy(reply.split_off(..length)?).into_owned());
    }
    Some(names)
}

pub(super) fn path(key: &str) -> String {
    format!("/{key}")
}

/// Appends a text or a buffer.
pub(super) fn put_bytes(record: &mut Vec<u8>, bytes: &[u8]) {
    record.put_i32(bytes.len() as i32);
    record.put_slice(bytes);
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_key_is_found_with_its_version() {
        // data "[7]", czxid 1, mzxid 2, ctime 3, mtime 4, version 5, ...
        let mut reply = b"\0\0\0\x03[7]".to_vec();
        (1..=4).for_each(|number| reply.put_i64(number));
        reply.put_i32(5);
        reply.extend([0; 32]);
        assert_eq!(found(&reply), Some(Versioned { version: 6, value: b"[7]".to_vec() }));
        assert_eq!(found(&reply[..42]), None);
    }

    #[test]
    fn a_reply_belongs_to_one_request() {
        // xid 3, zxid 9, error -101
        let reply = b"\0\0\0\x03\0\0\0\0\0\0\0\x09\xff\xff\xff\x9b...";
        assert_eq!(answer(reply, 3), Some((9, NO_NODE, b"...".as_slice())));
        assert_eq!(answer(reply, 2), None);
        assert_eq!(answer(&reply[..15], 3), None);
    }

    proptest! {
        #[test]
        fn any_reply_is_read_without_a_panic(reply: Vec<u8>) {
            let _ = (found(&reply), names(&reply), answer(&reply, 1), transaction::error(&reply));
        }
    }
}
