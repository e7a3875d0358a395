//! HTTP requests for the state of a node.

use super::connect;
use std::{io, net::SocketAddr};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The greatest length of a response that is read.
const BYTES_MAX: u64 = 16 << 20;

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
