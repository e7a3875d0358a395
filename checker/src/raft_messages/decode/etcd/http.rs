//! Splits both directions of a connection into heads and parts of bodies. A receiver may use a message before the end of
//! its chunk, so no byte of a body is held back.

use crate::raft_messages::decode::{Stop, TLS_START, take};
use httparse::{EMPTY_HEADER, Header, Status};

const HEADERS_MAX: usize = 64;
/// Newer versions also serve gRPC at this port, but send no message of Raft with it.
const HTTP_2_START: &[u8] = b"PRI ";

pub(super) enum Part<'a> {
    Request {
        path: &'a str,
    },
    Response {
        is_success: bool,
    },
    Data(&'a [u8]),
    /// The end of a body.
    End,
    /// Bytes that only structure a body.
    Framing,
}

/// The part of an HTTP message that the decoder expects next in one direction.
#[derive(Clone, Copy, Default)]
enum Next {
    #[default]
    Head,
    /// This number of bytes, with which the body ends.
    Body(u64),
    ChunkSize,
    Chunk(u64),
    ChunkEnd,
    Trailer,
}

/// The state of the requests, and that of the responses.
#[derive(Default)]
pub(super) struct Exchanges([Next; 2]);

impl Exchanges {
    /// Removes the next part from the bytes of a side. After an error, the bytes are unchanged.
    pub fn take<'a>(&mut self, side: usize, bytes: &mut &'a [u8]) -> Result<Part<'a>, Stop> {
        let (part, next) = match self.0[side] {
            Next::Head if side == 0 => take_request(bytes)?,
            Next::Head => take_response(bytes)?,
            Next::Body(0) => (Part::End, Next::Head),
            Next::Body(left) => {
                let data = take_up_to(bytes, left)?;
                (Part::Data(data), Next::Body(left - data.len() as u64))
            }
            Next::ChunkSize => {
                let (length, size) = complete(httparse::parse_chunk_size(bytes))?;
                take(bytes, length)?;
                (Part::Framing, if size == 0 { Next::Trailer } else { Next::Chunk(size) })
            }
            Next::Chunk(0) => (Part::Framing, Next::ChunkEnd),
            Next::Chunk(left) => {
                let data = take_up_to(bytes, left)?;
                (Part::Data(data), Next::Chunk(left - data.len() as u64))
            }
            Next::ChunkEnd => match take(bytes, 2)? {
                b"\r\n" => (Part::Framing, Next::ChunkSize),
                _ => return Err(Stop::Garbled),
            },
            Next::Trailer => {
                let end = memchr::memchr(b'\n', bytes).ok_or(Stop::Incomplete)?;
                match take(bytes, end + 1)?.trim_ascii() {
                    [] => (Part::End, Next::Head),
                    _ => (Part::Framing, Next::Trailer),
                }
            }
        };
        self.0[side] = next;
        Ok(part)
    }
}

fn take_request<'a>(bytes: &mut &'a [u8]) -> Result<(Part<'a>, Next), Stop> {
    match bytes.first_chunk::<4>().ok_or(Stop::Incomplete)? {
        start if start.starts_with(TLS_START) => return Err(Stop::Encrypted),
        start if start == HTTP_2_START => return Err(Stop::Foreign),
        _ => {}
    }
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let length = complete(request.parse(bytes))?;
    let body = body(request.headers)?.unwrap_or(Next::Body(0));
    take(bytes, length)?;
    Ok((Part::Request { path: request.path.unwrap_or_default() }, body))
}

fn take_response<'a>(bytes: &mut &'a [u8]) -> Result<(Part<'a>, Next), Stop> {
    // A server of HTTP/2 may send its settings before the client has said anything.
    if bytes.first() == Some(&0) {
        return Err(Stop::Foreign);
    }
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut response = httparse::Response::new(&mut headers);
    let length = complete(response.parse(bytes))?;
    let body = match response.code {
        Some(..200 | 204 | 304) => Next::Body(0),
        // Without a length, the body ends with the connection.
        _ => body(response.headers)?.unwrap_or(Next::Body(u64::MAX)),
    };
    take(bytes, length)?;
    Ok((Part::Response { is_success: response.code == Some(200) }, body))
}

fn body(headers: &[Header<'_>]) -> Result<Option<Next>, Stop> {
    let value = |name: &str| headers.iter().find(|header| header.name.eq_ignore_ascii_case(name)).map(|it| it.value);
    if value("transfer-encoding").is_some() {
        return Ok(Some(Next::ChunkSize));
    }
    let Some(length) = value("content-length") else { return Ok(None) };
    String::from_utf8_lossy(length).trim().parse().map(|length| Some(Next::Body(length))).map_err(|_| Stop::Garbled)
}

fn complete<T, E>(parsed: Result<Status<T>, E>) -> Result<T, Stop> {
    match parsed {
        Ok(Status::Complete(whole)) => Ok(whole),
        Ok(Status::Partial) => Err(Stop::Incomplete),
        Err(_) => Err(Stop::Garbled),
    }
}

/// Removes at least one byte.
fn take_up_to<'a>(bytes: &mut &'a [u8], most: u64) -> Result<&'a [u8], Stop> {
    take(bytes, (bytes.len() as u64).clamp(1, most) as usize)
}
