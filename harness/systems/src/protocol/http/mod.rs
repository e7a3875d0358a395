//! HTTP/1.1 without TLS. Unlike the usual libraries, it never repeats a request, and knows whether one was sent.

mod response;

pub(crate) use response::Response;

use crate::{
    client::{connect, is_quiet, send},
    outcome::CallError,
};
use std::{collections::BTreeMap, io, net::SocketAddr};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{Instant, timeout_at},
};

/// The greatest length of a response that is read.
const BYTES_MAX: u64 = 16 << 20;

/// The idle connections of one client.
#[derive(Default)]
pub(crate) struct Connections(BTreeMap<SocketAddr, TcpStream>);

impl Connections {
    /// Sends a request once, and returns the response.
    pub async fn exchange(
        &mut self,
        server: SocketAddr,
        request: &[u8],
        deadline: Instant,
    ) -> Result<Response, CallError> {
        let mut stream = match self.0.remove(&server).filter(is_quiet) {
            Some(stream) => stream,
            None => {
                let opened = timeout_at(deadline, connect(server)).await;
                opened.map_err(|_| CallError::ConnectTimeout)?.map_err(CallError::NotConnected)?
            }
        };
        let response = timeout_at(deadline, ask(&mut stream, request)).await.map_err(|_| CallError::Timeout)??;
        self.0.extend(response.keeps_connection.then_some((server, stream)));
        Ok(response)
    }
}

async fn ask(stream: &mut TcpStream, request: &[u8]) -> Result<Response, CallError> {
    send(stream, request).await?;
    let mut bytes = Vec::with_capacity(4096);
    while bytes.len() as u64 <= BYTES_MAX {
        let has_ended = stream.read_buf(&mut bytes).await.map_err(CallError::Lost)? == 0;
        match Response::parse(&bytes, has_ended).map_err(CallError::Garbled)? {
            Some(response) => return Ok(response),
            None if has_ended => return Err(CallError::Lost(io::ErrorKind::UnexpectedEof.into())),
            None => {}
        }
    }
    Err(CallError::Garbled(format!("it has more than {} MiB", BYTES_MAX >> 20)))
}

/// Sends `GET`, and returns the body of a successful response, or nothing unless it `wants_body`.
///
/// # Errors
/// If there is no response, or its status is not one of success.
pub(crate) async fn get(server: SocketAddr, path: &str, wants_body: bool) -> io::Result<Vec<u8>> {
    let mut stream = connect(server).await?;
    // The answer to version 1.0 has no chunks, and ends with the connection. But some servers refuse that version.
    let minor = u8::from(!wants_body);
    let request = format!("GET {path} HTTP/1.{minor}\r\nHost: {server}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let (mut stream, mut bytes) = (stream.take(BYTES_MAX), Vec::new());
    loop {
        let has_ended = stream.read_buf(&mut bytes).await? == 0;
        let mut headers = [httparse::EMPTY_HEADER; 64];
        let mut response = httparse::Response::new(&mut headers);
        let parsed = response.parse(&bytes);
        match (response.code, parsed) {
            (Some(code @ (..200 | 300..)), _) => return Err(io::Error::other(format!("GET {path}: status {code}"))),
            (Some(_), _) if !wants_body => return Ok(Vec::new()),
            (_, Ok(httparse::Status::Complete(head))) if has_ended => return Ok(bytes.split_off(head)),
            (_, Ok(_)) if !has_ended => {}
            _ => return Err(io::Error::other(format!("GET {path}: the answer is no HTTP"))),
        }
    }
}
