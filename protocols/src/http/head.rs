//! The first line and the fields of a message.

use super::{Body, Unreadable};
use httparse::{EMPTY_HEADER, Header};
use std::mem;

/// Usual servers refuse larger heads.
const HEAD_BYTES_MAX: usize = 64 << 10;
const FIELDS_MAX: usize = 256;

/// Collects the bytes of a head.
#[derive(Default)]
pub(crate) struct HeadBuffer(Vec<u8>);

impl HeadBuffer {
    /// Consumes bytes up to the empty line that ends a head, and then returns that head.
    pub fn take(&mut self, input: &mut &[u8]) -> Result<Option<Vec<u8>>, Unreadable> {
        while take_line(input, &mut self.0, HEAD_BYTES_MAX)? {
            if self.0.trim_ascii().is_empty() {
                // Some clients send an empty line after a body.
                self.0.clear();
            } else if self.0.ends_with(b"\n\r\n") || self.0.ends_with(b"\n\n") {
                return Ok(Some(mem::take(&mut self.0)));
            }
        }
        Ok(None)
    }
}

/// Moves bytes to `buffer` up to the end of a line. Returns whether that end has come.
pub(super) fn take_line(input: &mut &[u8], buffer: &mut Vec<u8>, most: usize) -> Result<bool, Unreadable> {
    let end = memchr::memchr(b'\n', input).map(|position| position + 1);
    let (line, rest) = input.split_at(end.unwrap_or(input.len()));
    if buffer.len() + line.len() > most {
        return Err(Unreadable::Oversized);
    }
    buffer.extend_from_slice(line);
    *input = rest;
    Ok(end.is_some())
}

/// The names are in lower case.
#[derive(Clone, Debug)]
struct Fields(Vec<(String, String)>);

impl Fields {
    fn new(headers: &[Header<'_>]) -> Fields {
        let value = |header: &Header<'_>| String::from_utf8_lossy(header.value.trim_ascii()).into_owned();
        Fields(headers.iter().map(|header| (header.name.to_ascii_lowercase(), value(header))).collect())
    }

    fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(own, _)| own == name).map(|(_, value)| value.as_str())
    }

    /// Returns `None` if no field gives the length. Two recipients could disagree on contradicting fields, so these are refused.
    fn body(&self) -> Result<Option<Body>, Unreadable> {
        let last_coding = self.all("transfer-encoding").flat_map(|codings| codings.split(',')).last();
        let lengths = Vec::from_iter(self.all("content-length"));
        match (last_coding, lengths.first()) {
            (None, None) => Ok(None),
            (Some(coding), None) if coding.trim().eq_ignore_ascii_case("chunked") => Ok(Some(Body::chunked())),
            (None, Some(length)) if lengths.iter().all(|other| other == length) && !length.starts_with('+') => {
                length.parse().map(|length| Some(Body::Length(length))).map_err(|_| Unreadable::Malformed)
            }
            _ => Err(Unreadable::Malformed),
        }
    }
}

fn complete(result: httparse::Result<usize>) -> Result<(), Unreadable> {
    match result {
        Ok(httparse::Status::Complete(_)) => Ok(()),
        Err(httparse::Error::TooManyHeaders) => Err(Unreadable::Oversized),
        Ok(httparse::Status::Partial) | Err(_) => Err(Unreadable::Malformed),
    }
}

/// The head of a request.
#[derive(Clone, Debug)]
pub struct Request {
    /// As the client has sent them.
    pub bytes: Vec<u8>,
    pub method: String,
    target: String,
    fields: Fields,
    body: Body,
}

impl Request {
    /// Returns the request whose whole head is at the start of these bytes.
    #[cfg(test)]
    pub(crate) fn at_start(mut bytes: &[u8]) -> Option<Request> {
        super::Requests::default().next(&mut bytes).ok()?
    }

    pub(super) fn parse(bytes: Vec<u8>) -> Result<Request, Unreadable> {
        let mut headers = [EMPTY_HEADER; FIELDS_MAX];
        let mut parsed = httparse::Request::new(&mut headers);
        complete(parsed.parse(&bytes))?;
        let fields = Fields::new(parsed.headers);
        let [method, target] = [parsed.method, parsed.path].map(|part| part.unwrap_or_default().to_owned());
        Ok(Request { body: fields.body()?.unwrap_or(Body::Length(0)), bytes, method, target, fields })
    }

    /// Returns the path without the query, and without the host that a request to a proxy has.
    pub fn path(&self) -> &str {
        let address = self.target.split('?').next().unwrap_or_default();
        match address.strip_prefix("http://") {
            Some(rest) => rest.find('/').map_or("/", |start| &rest[start..]),
            None => address,
        }
    }

    /// Returns whether the connection may speak another protocol after this request.
    pub fn may_upgrade(&self) -> bool {
        // Java offers `h2c` in each request, and servers of HTTP/1.1 ignore that.
        self.field("upgrade").is_some_and(|protocol| protocol != "h2c") || self.method == "CONNECT"
    }

    pub(crate) fn query(&self, name: &str) -> Option<&str> {
        let (_, query) = self.target.split_once('?')?;
        let mut pairs = query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        pairs.find(|(own, _)| *own == name).map(|(_, value)| value)
    }

    pub(crate) fn field(&self, name: &str) -> Option<&str> {
        self.fields.all(name).next()
    }

    pub(crate) fn body(&self) -> Body {
        self.body.clone()
    }

    pub(crate) fn expects_continue(&self) -> bool {
        self.field("expect").is_some_and(|value| value.eq_ignore_ascii_case("100-continue"))
    }
}

/// The head of a response.
pub(crate) struct Response {
    pub status: u16,
    pub body: Body,
    /// Whether the body is compressed.
    pub is_encoded: bool,
}

impl Response {
    pub fn parse(bytes: &[u8], request: &Request) -> Result<Response, Unreadable> {
        let mut headers = [EMPTY_HEADER; FIELDS_MAX];
        let mut parsed = httparse::Response::new(&mut headers);
        complete(parsed.parse(bytes))?;
        let (status, fields) = (parsed.code.unwrap_or_default(), Fields::new(parsed.headers));
        let body = if request.method == "HEAD" || matches!(status, ..200 | 204 | 304) {
            Body::Length(0)
        } else {
            fields.body()?.unwrap_or(Body::UntilClose)
        };
        Ok(Response { status, body, is_encoded: fields.all("content-encoding").any(|coding| coding != "identity") })
    }
}

/// Returns whether these bytes begin with a response that another one follows, such as `100 Continue`.
pub fn is_interim(bytes: &[u8]) -> bool {
    bytes.starts_with(b"HTTP/1.1 1") && !bytes.starts_with(b"HTTP/1.1 101")
}
