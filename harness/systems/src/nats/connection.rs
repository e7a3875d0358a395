//! NATS's client protocol: lines of text, some of which are followed by a message.

use crate::{
    client::{connect, is_quiet, send},
    outcome::CallError,
};
use serde_json::Value;
use std::{io, net::SocketAddr};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, BufReader},
    net::TcpStream,
};

/// The maximum length of a line in bytes. The longest one describes the server.
const LINE_BYTES_MAX: u64 = 64 << 10;
/// The maximum length of a message in bytes. It is far more than any workload needs.
const MESSAGE_BYTES_MAX: usize = 4 << 20;

/// A connection to a server, with subjects of its own for answers.
pub(super) struct NatsConnection {
    stream: BufReader<TcpStream>,
    /// The beginning of the subjects for answers. No other connection has the same.
    inbox: String,
    /// The number of requests so far.
    requests: u64,
    /// The numbers in the version of the server.
    pub version: Vec<u32>,
}

pub(super) struct Answer {
    pub subject: String,
    pub status: Option<u16>,
    /// The subject for a reply to it.
    pub reply: Option<String>,
    pub content: Vec<u8>,
}

/// The meaning of a line from the server.
#[derive(Debug, PartialEq, Eq)]
enum Line<'a> {
    /// A message on this subject follows, of `bytes` bytes, which begin with the headers.
    Message {
        subject: &'a str,
        reply: Option<&'a str>,
        header_bytes: usize,
        bytes: usize,
    },
    Ping,
    Error(&'a str),
    /// Anything that this client does not need.
    Other,
}

impl NatsConnection {
    pub async fn open(server: SocketAddr) -> io::Result<NatsConnection> {
        let stream = BufReader::new(connect(server).await?);
        let mut connection = NatsConnection { stream, inbox: String::new(), requests: 0, version: Vec::new() };
        let line = connection.line().await?;
        let info = line.strip_prefix("INFO ").and_then(|info| serde_json::from_str::<Value>(info).ok());
        let info = info.ok_or_else(|| io::Error::other(format!("a NATS server does not begin with {line:?}")))?;
        connection.inbox = format!("_INBOX.{}.{}", info["server_id"].as_str().unwrap_or_default(), info["client_id"]);
        let version = info["version"].as_str().unwrap_or_default();
        connection.version = version.split('.').map_while(|number| number.parse().ok()).collect();
        let options = r#"{"verbose":false,"pedantic":false,"headers":true,"no_responders":true}"#;
        let greeting = format!("CONNECT {options}\r\nSUB {}.* 1\r\n", connection.inbox);
        send(connection.stream.get_mut(), greeting.as_bytes()).await.map_err(io::Error::other)?;
        Ok(connection)
    }

    pub fn is_usable(&self) -> bool {
        self.stream.buffer().is_empty() && is_quiet(self.stream.get_ref())
    }

    /// Sends a message, and waits for an answer. Each line in `headers` has a line end.
    pub async fn request(&mut self, subject: &str, headers: &str, content: &[u8]) -> Result<Vec<u8>, CallError> {
        self.publish(subject, headers, content).await?;
        Ok(self.receive(None).await?.content)
    }

    /// Returns a word that differs for each connection and each request.
    pub fn unique_name(&self) -> String {
        self.last_inbox().replace('.', "-")
    }

    fn last_inbox(&self) -> String {
        format!("{}.{}", self.inbox, self.requests)
    }

    pub async fn publish(&mut self, subject: &str, headers: &str, content: &[u8]) -> Result<(), CallError> {
        self.requests += 1;
        let request = request(subject, &self.last_inbox(), headers, content);
        send(self.stream.get_mut(), &request).await
    }

    /// Waits for an answer to the last message. A consumer answers with messages of its stream, whose subjects begin with
    /// `delivered`.
    pub async fn receive(&mut self, delivered: Option<&str>) -> Result<Answer, CallError> {
        let inbox = self.last_inbox();
        loop {
            let line = self.line().await.map_err(CallError::Lost)?;
            match parse(&line).ok_or_else(|| CallError::Garbled(line.clone()))? {
                Line::Message { subject, reply, header_bytes, bytes } => {
                    let (headers, content) = self.message(header_bytes, bytes).await.map_err(CallError::Lost)?;
                    match status(&headers) {
                        _ if subject != inbox && !delivered.is_some_and(|start| subject.starts_with(start)) => {}
                        // The server knows no recipient for this subject.
                        Some(503) => return Err(CallError::Unavailable("no responders".to_owned())),
                        status => {
                            return Ok(Answer {
                                subject: subject.to_owned(),
                                status,
                                reply: reply.map(str::to_owned),
                                content,
                            });
                        }
                    }
                }
                Line::Ping => send(self.stream.get_mut(), b"PONG\r\n").await.map_err(|_| closed())?,
                Line::Error(error) => return Err(CallError::Unclear(error.to_owned())),
                Line::Other => {}
            }
        }
    }

    async fn line(&mut self) -> io::Result<String> {
        let mut line = Vec::new();
        (&mut self.stream).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await?;
        let line = line.strip_suffix(b"\r\n").ok_or(io::ErrorKind::UnexpectedEof)?;
        Ok(String::from_utf8_lossy(line).into_owned())
    }

    /// Receives the headers and the content of a message.
    async fn message(&mut self, header_bytes: usize, bytes: usize) -> io::Result<(String, Vec<u8>)> {
        // A line end follows the message.
        let mut headers = vec![0; bytes + 2];
        self.stream.read_exact(&mut headers).await?;
        headers.truncate(bytes);
        let content = headers.split_off(header_bytes);
        Ok((String::from_utf8_lossy(&headers).into_owned(), content))
    }
}

/// Returns the status code in the first line of the headers, if there is one.
fn status(headers: &str) -> Option<u16> {
    headers.lines().next()?.split(' ').nth(1)?.parse().ok()
}

/// Returns the error of a request after which the connection was lost.
fn closed() -> CallError {
    CallError::Lost(io::ErrorKind::BrokenPipe.into())
}

fn request(subject: &str, inbox: &str, headers: &str, content: &[u8]) -> Vec<u8> {
    let headers = if headers.is_empty() { String::new() } else { format!("NATS/1.0\r\n{headers}\r\n") };
    let line = match headers.len() {
        0 => format!("PUB {subject} {inbox} {}\r\n", content.len()),
        length => format!("HPUB {subject} {inbox} {length} {}\r\n", length + content.len()),
    };
    [line.as_bytes(), headers.as_bytes(), content, b"\r\n"].concat()
}

/// Returns `None` if the line announces a message, but is not well-formed.
fn parse(line: &str) -> Option<Line<'_>> {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    let (reply, header_bytes, bytes) = match words.as_slice() {
        ["MSG", _, _, reply @ .., bytes] => (reply, "0", bytes),
        ["HMSG", _, _, reply @ .., header_bytes, bytes] => (reply, *header_bytes, bytes),
        ["MSG" | "HMSG", ..] => return None,
        ["PING"] => return Some(Line::Ping),
        ["-ERR", ..] => return Some(Line::Error(line)),
        _ => return Some(Line::Other),
    };
    let (header_bytes, bytes) = (header_bytes.parse().ok()?, bytes.parse().ok()?);
    let is_valid = header_bytes <= bytes && bytes <= MESSAGE_BYTES_MAX;
    is_valid.then_some(Line::Message { subject: words[1], reply: reply.first().copied(), header_bytes, bytes })
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_line_announces_a_message() {
        let message = |subject, reply, header_bytes, bytes| Some(Line::Message { subject, reply, header_bytes, bytes });
        assert_eq!(parse("MSG _INBOX.A.7.1 1 42"), message("_INBOX.A.7.1", None, 0, 42));
        assert_eq!(parse("MSG kv.k1 1 _INBOX.A.7.1 42"), message("kv.k1", Some("_INBOX.A.7.1"), 0, 42));
        assert_eq!(parse("HMSG _INBOX.A.7.1 1 30 42"), message("_INBOX.A.7.1", None, 30, 42));
        assert_eq!(parse("HMSG kv.k1 1 _INBOX.A.7.1 30 42"), message("kv.k1", Some("_INBOX.A.7.1"), 30, 42));
        for wrong in ["MSG", "MSG a 1 x", "HMSG a 1 2", "HMSG a 1 43 42", "MSG a 1 99999999999"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
        assert_eq!(parse("PING"), Some(Line::Ping));
        assert_eq!(parse("-ERR 'Stale Connection'"), Some(Line::Error("-ERR 'Stale Connection'")));
        assert_eq!(parse("+OK"), Some(Line::Other));
    }

    #[test]
    fn headers_can_begin_with_a_status() {
        assert_eq!(status("NATS/1.0 503\r\n\r\n"), Some(503));
        assert_eq!(status("NATS/1.0 404 Message Not Found\r\n\r\n"), Some(404));
        assert_eq!(status("NATS/1.0\r\nNats-Stream: KV\r\n\r\n"), None);
        assert_eq!(status(""), None);
    }

    #[test]
    fn a_request_counts_its_headers() {
        assert_eq!(request("a", "b", "", b"xyz"), b"PUB a b 3\r\nxyz\r\n");
        assert_eq!(request("a", "b", "X: 1\r\n", b"xyz"), b"HPUB a b 18 21\r\nNATS/1.0\r\nX: 1\r\n\r\nxyz\r\n");
    }

    proptest! {
        #[test]
        fn any_line_is_read_without_a_panic(line in "(MSG|HMSG|PING|-ERR)?[ a-z0-9é]{0,30}") {
            let _ = parse(&line);
        }
    }
}
