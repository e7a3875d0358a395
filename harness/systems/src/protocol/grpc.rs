//! A minimal gRPC client, with the features that calls of etcd need: one request message and its responses over
//! an unencrypted HTTP/2 connection, and the necessary part of the Protocol Buffers encoding.

use crate::{client::connect, outcome};
use bytes::{BufMut, Bytes, BytesMut};
use h2::{
    RecvStream, SendStream,
    client::{ResponseFuture, SendRequest},
};
use http::{HeaderMap, Request, Uri, Version, header};
use std::{io, net::SocketAddr};
use tokio::task::AbortHandle;
pub use whitewater_checker::protobuf::{Field, fields};
pub(crate) use whitewater_checker::protobuf::{Message, take_number};

/// The length of the prefix of a message, which consists of a compression flag (1 byte) and the message's length (4
/// bytes).
const PREFIX_BYTES: usize = 5;

/// With its default window, h2 takes a few hundred unread answers for an attack, and closes the connection.
const WINDOW_BYTES: u32 = 4 << 20;

/// The status code of a request that was certainly not executed. All others may follow an execution.
const INVALID_ARGUMENT: &str = "3";
/// etcd refuses with this message before it proposes a request. The status code proves nothing: `database space exceeded`
/// has the same one, and follows a write that was applied.
const TOO_MANY_REQUESTS: &str = "etcdserver: too many requests";

/// The reason why a call failed.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The connection failed.
    #[error(transparent)]
    Http(#[from] h2::Error),
    /// The server answered with a status other than 0.
    #[error("gRPC status {code}: {message}")]
    Status {
        /// The status code, as the server sent it.
        code: String,
        message: String,
    },
    /// The answer is not a valid gRPC message.
    #[error("the answer is no gRPC message: {0}")]
    Garbled(&'static str),
}

impl From<CallError> for outcome::CallError {
    fn from(error: CallError) -> outcome::CallError {
        match error {
            CallError::Http(error) => outcome::CallError::Lost(io::Error::other(error)),
            CallError::Status { ref code, ref message } => match code.as_str() {
                INVALID_ARGUMENT => outcome::CallError::Refused(error.to_string()),
                _ if message == TOO_MANY_REQUESTS => outcome::CallError::Unavailable(error.to_string()),
                _ => outcome::CallError::Unclear(error.to_string()),
            },
            CallError::Garbled(what) => outcome::CallError::Garbled(what.to_owned()),
        }
    }
}

/// An HTTP/2 connection to a server.
pub struct Channel {
    requests: SendRequest<Bytes>,
    authority: String,
    /// The task that transfers the data of the connection. It ends with the channel.
    connection: AbortHandle,
}

impl Channel {
    /// Connects to a server. Must be called within a Tokio runtime.
    ///
    /// # Errors
    /// Returns an error if no HTTP/2 server answers at this address.
    pub async fn open(address: SocketAddr) -> io::Result<Channel> {
        let stream = connect(address).await?;
        let handshake = h2::client::Builder::new().initial_connection_window_size(WINDOW_BYTES).handshake(stream);
        let (requests, connection) = handshake.await.map_err(io::Error::other)?;
        // Calls that wait for an answer get the error of this task as well.
        let connection = tokio::spawn(connection);
        Ok(Channel { requests, authority: address.to_string(), connection: connection.abort_handle() })
    }

    /// Returns whether the connection is open, as far as is known.
    pub fn is_open(&self) -> bool {
        !self.connection.is_finished()
    }

    /// Calls a method, named `/package.Service/Method`, with an encoded message, and returns the encoded answer.
    ///
    /// # Errors
    /// Returns an error if there is no answer, or if the server reports an error.
    pub async fn call(&mut self, method: &str, message: &[u8]) -> Result<Vec<u8>, CallError> {
        let (response, _request) = self.send(method, message, true).await?;
        Channel::answer(response).await
    }

    /// Makes the same call many times at once. They share their packets, so that costs far less than single calls.
    pub(crate) async fn call_many(&mut self, method: &str, message: &[u8], count: usize) -> Result<(), CallError> {
        let mut calls = Vec::new();
        for _ in 0..count {
            calls.push(self.send(method, message, true).await?.0);
        }
        futures_util::future::try_join_all(calls.into_iter().map(Channel::answer)).await.map(drop)
    }

    async fn answer(response: ResponseFuture) -> Result<Vec<u8>, CallError> {
        let (head, mut body) = response.await?.into_parts();
        let mut answer = Vec::new();
        while let Some(chunk) = body.data().await {
            let chunk = chunk?;
            body.flow_control().release_capacity(chunk.len())?;
            answer.extend_from_slice(&chunk);
        }
        // A server that only reports an error sends the status in the headers instead of the trailers.
        match body.trailers().await? {
            Some(trailers) => check_status(&trailers)?,
            None => check_status(&head.headers)?,
        }
        unframe(&mut answer)?;
        Ok(answer)
    }

    /// Calls a method that keeps answering. Answers that are not read hold up the other calls of this channel.
    pub(crate) async fn stream(&mut self, method: &str, message: &[u8]) -> Result<Stream, CallError> {
        let (response, request) = self.send(method, message, false).await?;
        let (head, body) = response.await?.into_parts();
        Ok(Stream { _request: request, headers: head.headers, body, received: Vec::new() })
    }

    async fn send(
        &mut self,
        method: &str,
        message: &[u8],
        is_last: bool,
    ) -> Result<(ResponseFuture, SendStream<Bytes>), CallError> {
        let uri = Uri::builder().scheme("http").authority(self.authority.as_str()).path_and_query(method).build();
        let request = uri.and_then(|uri| {
            let post = Request::post(uri).version(Version::HTTP_2);
            post.header(header::CONTENT_TYPE, "application/grpc").header(header::TE, "trailers").body(())
        });
        let request = request.map_err(|_| CallError::Garbled("the method has no proper name"))?;

        std::future::poll_fn(|context| self.requests.poll_ready(context)).await?;
        let (response, mut body) = self.requests.send_request(request, false)?;
        let mut frame = BytesMut::with_capacity(PREFIX_BYTES + message.len());
        frame.put_u8(0);
        frame.put_u32(message.len() as u32);
        frame.put_slice(message);
        body.send_data(frame.freeze(), is_last)?;
        Ok((response, body))
    }
}

/// The answers of a call. Dropping it cancels the call.
pub(crate) struct Stream {
    _request: SendStream<Bytes>,
    headers: HeaderMap,
    body: RecvStream,
    received: Vec<u8>,
}

impl Stream {
    /// Waits for the next answer. No data is lost if the future is dropped.
    pub async fn next(&mut self) -> Result<Vec<u8>, CallError> {
        loop {
            if let Some(&[_, length @ ..]) = self.received.first_chunk::<PREFIX_BYTES>()
                && let end = PREFIX_BYTES + u32::from_be_bytes(length) as usize
                && end <= self.received.len()
            {
                let mut answer = self.received.drain(..end).collect();
                return unframe(&mut answer).map(|()| answer);
            }
            let Some(chunk) = self.body.data().await.transpose()? else {
                check_status(self.body.trailers().await?.as_ref().unwrap_or(&self.headers))?;
                return Err(CallError::Garbled("the server has ended the stream"));
            };
            self.body.flow_control().release_capacity(chunk.len())?;
            self.received.extend_from_slice(&chunk);
        }
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        self.connection.abort();
    }
}

fn check_status(headers: &HeaderMap) -> Result<(), CallError> {
    let text = |name| headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
    match text("grpc-status") {
        Some(code) if code == "0" => Ok(()),
        Some(code) => Err(CallError::Status { code, message: text("grpc-message").unwrap_or_default() }),
        None => Err(CallError::Garbled("it has no status")),
    }
}

/// Checks the prefix of a message, and removes it.
fn unframe(answer: &mut Vec<u8>) -> Result<(), CallError> {
    let Some(&[compressed, a, b, c, d]) = answer.first_chunk::<PREFIX_BYTES>() else {
        return Err(CallError::Garbled("it is cut off"));
    };
    let length = u32::from_be_bytes([a, b, c, d]) as usize;
    if compressed != 0 || answer.len() != PREFIX_BYTES + length {
        return Err(CallError::Garbled("it is compressed, or not one message"));
    }
    answer.drain(..PREFIX_BYTES);
    Ok(())
}

/// Appends a field of bytes, text, or an embedded message to a message.
pub fn put_bytes(message: &mut Vec<u8>, number: u64, bytes: &[u8]) {
    put_varint(message, number << 3 | 2);
    put_varint(message, bytes.len() as u64);
    message.extend_from_slice(bytes);
}

/// Appends an integer field to a message.
pub fn put_number(message: &mut Vec<u8>, number: u64, value: u64) {
    put_varint(message, number << 3);
    put_varint(message, value);
}

fn put_varint(message: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        message.push(number as u8 | 0x80);
        number >>= 7;
    }
    message.push(number as u8);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back() {
        for length in [0, 1, 127, 128, 300, 20_000] {
            let bytes = vec![7; length];
            let mut message = Vec::new();
            put_bytes(&mut message, 1, b"key");
            put_number(&mut message, 2, length as u64);
            put_bytes(&mut message, 20, &bytes);
            let read: Option<Vec<_>> = fields(&message).collect();
            let number = Field::Number(length as u64);
            assert_eq!(read, Some(vec![(1, Field::Bytes(b"key")), (2, number), (20, Field::Bytes(&bytes))]));
            let torn: Option<Vec<_>> = fields(&message[..message.len() - 1]).collect();
            assert_eq!(torn, None);
        }
    }

    #[test]
    fn a_write_may_exceed_the_quota_and_yet_be_applied() {
        let is_definite = |code: &str, message: &str| {
            outcome::CallError::from(CallError::Status { code: code.into(), message: message.into() }).is_definite()
        };
        assert!(!is_definite("8", "etcdserver: mvcc: database space exceeded"));
        assert!(!is_definite("14", "etcdserver: request timed out"));
        assert!(is_definite("8", "etcdserver: too many requests"));
        assert!(is_definite("3", "etcdserver: request is too large"));
    }

    #[test]
    fn a_frame_holds_exactly_one_message() {
        let frame = |bytes: &[u8]| {
            let mut bytes = bytes.to_vec();
            unframe(&mut bytes).map(|()| bytes).map_err(|error| error.to_string())
        };
        assert_eq!(frame(b"\0\0\0\0\x02hi"), Ok(b"hi".to_vec()));
        assert!(frame(b"\0\0\0\0\x02h").is_err());
        assert!(frame(b"\x01\0\0\0\x02hi").is_err());
        assert!(frame(b"\0\0").is_err());
    }
}
