//! How to see that a node is ready.

use super::log::Log;
use crate::client::http;
use serde::Deserialize;
use std::{fmt, io, net::IpAddr};
use tokio::net::TcpStream;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Ready {
    /// `tcp:8000`: the node accepts connections on this port.
    Tcp(u16),
    /// `http:8000/health`: a request for this path succeeds.
    Http(u16, String),
    /// `log:listening on`: the node has printed this text since it was started.
    Log(String),
}

impl TryFrom<String> for Ready {
    type Error = String;

    fn try_from(text: String) -> Result<Ready, String> {
        let ready = match text.split_once(':') {
            Some(("tcp", port)) => port.parse().ok().map(Ready::Tcp),
            Some(("http", rest)) => {
                let (port, path) = rest.split_once('/').unwrap_or((rest, ""));
                port.parse().ok().map(|port| Ready::Http(port, format!("/{path}")))
            }
            Some(("log", text)) if !text.is_empty() => Some(Ready::Log(text.to_owned())),
            _ => None,
        };
        ready.ok_or_else(|| {
            format!("`{text}` does not say when a node is ready; write tcp:PORT, http:PORT/PATH or log:TEXT")
        })
    }
}

/// Formats it as in the file.
impl fmt::Display for Ready {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ready::Tcp(port) => write!(f, "tcp:{port}"),
            Ready::Http(port, path) => write!(f, "http:{port}{path}"),
            Ready::Log(text) => write!(f, "log:{text}"),
        }
    }
}

impl Ready {
    /// Checks whether the node at this address, with this log, is ready.
    ///
    /// # Errors
    /// If it is not. The error says why.
    pub async fn check(&self, host: IpAddr, log: &Log) -> io::Result<()> {
        match self {
            Ready::Tcp(port) => TcpStream::connect((host, *port)).await.map(drop),
            Ready::Http(port, path) => http::get((host, *port).into(), path, false).await.map(drop),
            Ready::Log(text) if log.contains(text)? => Ok(()),
            Ready::Log(_) => Err(io::Error::other("the node has not printed this text")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;
    use tokio::{
        io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
        net::TcpListener,
    };

    fn ready(text: &str) -> Result<Ready, String> {
        Ready::try_from(text.to_owned())
    }

    #[test]
    fn each_way_is_written_as_one_text() {
        assert_eq!(ready("tcp:8000"), Ok(Ready::Tcp(8000)));
        assert_eq!(ready("http:80/a/b"), Ok(Ready::Http(80, "/a/b".to_owned())));
        assert_eq!(ready("http:80"), Ok(Ready::Http(80, "/".to_owned())));
        assert_eq!(ready("log:listening on: "), Ok(Ready::Log("listening on: ".to_owned())));
        for wrong in ["", "8000", "tcp:", "tcp:99999", "http:/health", "log:", "udp:53"] {
            assert!(ready(wrong).is_err_and(|error| error.contains("tcp:PORT")), "{wrong}");
        }
    }

    #[tokio::test]
    async fn a_node_is_ready_when_it_answers_with_success() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a listener");
        let address = listener.local_addr().expect("an address");
        let log = Log::of(Path::new("/nonexistent"));
        let ready = Ready::Http(address.port(), "/health".to_owned());
        for (status, is_ready) in [("503 Service Unavailable", false), ("200 OK", true)] {
            let serve = async {
                let mut stream = BufReader::new(listener.accept().await.expect("a client").0);
                let mut request = String::new();
                while !request.ends_with("\r\n\r\n") {
                    stream.read_line(&mut request).await.expect("a line");
                }
                assert!(request.starts_with("GET /health HTTP/1.1\r\n"), "{request}");
                stream.write_all(format!("HTTP/1.1 {status}\r\n\r\n").as_bytes()).await.expect("answered");
            };
            let (checked, ()) = tokio::join!(ready.check(address.ip(), &log), serve);
            assert_eq!(checked.is_ok(), is_ready, "{checked:?}");
        }
        drop(listener);
        assert!(Ready::Tcp(address.port()).check(address.ip(), &log).await.is_err());
    }
}
