//! A benchmark client's connection. Requests are encoded once, so that the client itself costs little processor time.

use crate::{CallError, Target};
use serde::Serialize;
use std::{
    fmt,
    io::{self, Write as _},
    net::SocketAddr,
    ops::Range,
    time::{Duration, Instant},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use whitewater_engine::client::{Reply, ReplyReader};
use whitewater_systems::protocol::grpc::{Channel, fields, put_bytes};

/// The number of digits in a key. All keys have the same length. They are numbered from 0, and callers use at most
/// 99,999,999 of them: this is the limit of `--keys` of `bench restart`.
const KEY_DIGITS: usize = 8;
const READ_BYTES: usize = 4096;

/// The operation that a client requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Operation {
    /// Writes a value.
    Put,
    /// Reads a value linearizably: the latest one at some moment of the call.
    Get,
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Operation::Put => "put",
            Operation::Get => "get",
        })
    }
}

/// A connection to one node of a system.
pub enum Connection {
    /// A connection to a Raft node, in the Redis protocol.
    Raft(RaftConnection),
    /// A connection to an etcd node. Each client has its own gRPC channel, as in etcd's own benchmark with as many
    /// `--conns` as `--clients`.
    Etcd(EtcdConnection),
}

impl Connection {
    /// Connects to a node. Every put on this connection writes `value`.
    ///
    /// # Errors
    /// If the connection fails.
    pub async fn open(target: Target, address: SocketAddr, value: &[u8]) -> io::Result<Connection> {
        Ok(match target {
            Target::Raft => Connection::Raft(RaftConnection::open(address, value).await?),
            Target::Etcd => Connection::Etcd(EtcdConnection::open(address, value).await?),
        })
    }

    /// Connects to a node that is to serve reads itself, whether it is the leader or a follower.
    ///
    /// # Errors
    /// If the connection fails or the node refuses the mode.
    pub async fn open_for_reads(target: Target, address: SocketAddr) -> Result<Connection, CallError> {
        let mut connection = Connection::open(target, address, b"").await?;
        if let Connection::Raft(connection) = &mut connection {
            connection.send_raw(b"READONLY LINEARIZABLE\r\n").await?;
        }
        Ok(connection)
    }

    /// Sends a request and waits for the reply.
    ///
    /// # Errors
    /// If the operation did not succeed. After any error other than [`CallError::Moved`] and [`CallError::Refused`] the
    /// connection must not be used again.
    pub async fn call(&mut self, operation: Operation, key: u32) -> Result<(), CallError> {
        match self {
            Connection::Raft(connection) => connection.call(operation, key).await,
            Connection::Etcd(connection) => connection.call(operation, key).await,
        }
    }
}

/// A connection to a Raft node, with its encoded requests and a buffer for replies.
pub struct RaftConnection {
    stream: TcpStream,
    put: Request,
    get: Request,
    reader: ReplyReader,
    bytes: Box<[u8]>,
}

/// A request that is encoded once. Only the digits of the key change between calls.
struct Request {
    bytes: Vec<u8>,
    digits_at: usize,
}

impl Request {
    fn new(before_digits: &str, after_digits: &[u8]) -> Request {
        let mut bytes = before_digits.as_bytes().to_vec();
        let digits_at = bytes.len();
        bytes.extend_from_slice(&[b'0'; KEY_DIGITS]);
        bytes.extend_from_slice(after_digits);
        Request { bytes, digits_at }
    }

    fn with_key(&mut self, key: u32) -> &[u8] {
        write_digits(&mut self.bytes[self.digits_at..][..KEY_DIGITS], key);
        &self.bytes
    }
}

fn write_digits(mut place: &mut [u8], key: u32) {
    debug_assert!(key < 10_u32.pow(KEY_DIGITS as u32), "key {key} has more than {KEY_DIGITS} digits");
    // The write cannot fail, because the slice has exactly `KEY_DIGITS` bytes.
    let _ = write!(place, "{:0width$}", key, width = KEY_DIGITS);
}

impl RaftConnection {
    pub(crate) async fn open(address: SocketAddr, value: &[u8]) -> io::Result<RaftConnection> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let key_length = KEY_DIGITS + 1;
        let value = [format!("\r\n${}\r\n", value.len()).as_bytes(), value, b"\r\n"].concat();
        Ok(RaftConnection {
            stream,
            put: Request::new(&format!("*3\r\n$3\r\nSET\r\n${key_length}\r\nk"), &value),
            get: Request::new(&format!("*2\r\n$3\r\nGET\r\n${key_length}\r\nk"), b"\r\n"),
            reader: ReplyReader::default(),
            bytes: vec![0; READ_BYTES].into_boxed_slice(),
        })
    }

    async fn call(&mut self, operation: Operation, key: u32) -> Result<(), CallError> {
        let request = if operation == Operation::Put { &mut self.put } else { &mut self.get };
        self.stream.write_all(request.with_key(key)).await?;
        match self.receive().await? {
            Reply::Nil => Err(CallError::Refused(format!("key {key} is gone"))),
            _ => Ok(()),
        }
    }

    /// Writes these keys in one transaction, and returns how long its `EXEC` took.
    pub(crate) async fn put_all(&mut self, keys: Range<u32>) -> Result<Duration, CallError> {
        let mut requests = b"MULTI\r\n".to_vec();
        keys.clone().for_each(|key| requests.extend_from_slice(self.put.with_key(key)));
        self.send_raw(&requests).await?;
        for _ in keys {
            self.receive().await?;
        }
        let start = Instant::now();
        self.send_raw(b"EXEC\r\n").await?;
        Ok(start.elapsed())
    }

    /// Sends an encoded request that is not an [`Operation`], and waits for its reply.
    async fn send_raw(&mut self, request: &[u8]) -> Result<Reply, CallError> {
        self.stream.write_all(request).await?;
        self.receive().await
    }

    /// Waits for a reply. An error reply is returned as an error.
    async fn receive(&mut self) -> Result<Reply, CallError> {
        let RaftConnection { stream, reader, bytes, .. } = self;
        loop {
            match reader.take()? {
                None => {}
                Some(Reply::Error(error)) => {
                    let moved = error.moved_to().and_then(|to| to.parse().ok());
                    return Err(moved.map_or_else(|| CallError::Refused(error.to_string()), CallError::Moved));
                }
                Some(reply) => return Ok(reply),
            }
            match stream.read(bytes).await? {
                0 => return Err(CallError::Connection(io::ErrorKind::UnexpectedEof.into())),
                count => reader.push(&bytes[..count]),
            }
        }
    }
}

/// A gRPC channel to an etcd node, with reusable buffers for requests.
pub struct EtcdConnection {
    channel: Channel,
    key: Vec<u8>,
    value: Vec<u8>,
    message: Vec<u8>,
}

impl EtcdConnection {
    async fn open(address: SocketAddr, value: &[u8]) -> io::Result<EtcdConnection> {
        let channel = Channel::open(address).await?;
        let key = [b"k", &[b'0'; KEY_DIGITS][..]].concat();
        Ok(EtcdConnection { channel, key, value: value.to_vec(), message: Vec::new() })
    }

    async fn call(&mut self, operation: Operation, key: u32) -> Result<(), CallError> {
        write_digits(&mut self.key[1..], key);
        self.message.clear();
        // In PutRequest and in RangeRequest, field 1 is the key. A range request is linearizable by default.
        put_bytes(&mut self.message, 1, &self.key);
        let method = match operation {
            Operation::Put => {
                put_bytes(&mut self.message, 2, &self.value);
                "/etcdserverpb.KV/Put"
            }
            Operation::Get => "/etcdserverpb.KV/Range",
        };
        let answer = self.channel.call(method, &self.message).await?;
        // In RangeResponse, field 2 is a key that was found, with its value. If there is none, the key does not exist.
        if operation == Operation::Get && !fields(&answer).any(|field| matches!(field, Some((2, _)))) {
            return Err(CallError::Refused(format!("key {key} is gone")));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_changes_only_in_the_digits_of_its_key() {
        let mut request = Request::new("GET k", b"\r\n");
        assert_eq!(request.with_key(42), b"GET k00000042\r\n");
        assert_eq!(request.with_key(99_999_999), b"GET k99999999\r\n");
        assert_eq!(request.with_key(0), b"GET k00000000\r\n");
    }
}
