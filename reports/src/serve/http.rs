//! The part of HTTP that the page needs: GET and HEAD, with one request on each connection.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::{
    borrow::Cow,
    fs::File,
    io::{self, Read, Write},
    net::TcpStream,
    time::{Duration, Instant},
};

/// The greatest length of a request, in bytes.
const REQUEST_BYTES_MAX: usize = 8 << 10;
/// How long a client may take to send a request.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(5);
/// How long a client may take to accept a part of the answer.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// How much of a refused request is read. A connection that is closed with unread data is reset, and the client may then
/// lose the answer.
const REFUSED_BYTES_MAX: u64 = 1 << 20;
const REFUSED_TIMEOUT: Duration = Duration::from_secs(1);

/// A request, decoded.
#[derive(Debug, PartialEq, Eq)]
pub struct Request {
    pub path: String,
    /// The parameter `filter` of the query.
    pub filter: String,
    /// The host that the client believes to be connected to.
    pub host: String,
    is_head: bool,
}

pub struct Response {
    status: &'static str,
    content_type: &'static str,
    body: Body,
}

enum Body {
    Text(Cow<'static, str>),
    File(File),
}

impl Response {
    pub fn html(text: String) -> Response {
        Response { status: "200 OK", content_type: "text/html", body: Body::Text(text.into()) }
    }

    pub fn html_file(file: File) -> Response {
        Response { status: "200 OK", content_type: "text/html", body: Body::File(file) }
    }

    pub fn text(content_type: &'static str, text: &'static str) -> Response {
        Response { status: "200 OK", content_type, body: Body::Text(text.into()) }
    }

    pub fn error(status: &'static str) -> Response {
        Response { status, content_type: "text/plain", body: Body::Text(status.into()) }
    }

    fn write(self, stream: &mut TcpStream, has_body: bool) -> io::Result<()> {
        let length = match &self.body {
            Body::Text(text) => text.len() as u64,
            Body::File(file) => file.metadata()?.len(),
        };
        let Response { status, content_type, body } = self;
        write!(
            stream,
            "HTTP/1.1 {status}\r\nContent-Type: {content_type}; charset=utf-8\r\nContent-Length: {length}\r\n\
             X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\nAllow: GET, HEAD\r\nConnection: close\r\n\r\n"
        )?;
        match body {
            _ if !has_body => Ok(()),
            Body::Text(text) => stream.write_all(text.as_bytes()),
            Body::File(file) => io::copy(&mut file.take(length), stream).map(drop),
        }
    }
}

/// Reads a request, and writes the response that `answer` returns.
///
/// # Errors
/// If the client sends no request in time, or does not read the response.
pub fn serve(mut stream: TcpStream, answer: impl FnOnce(&Request) -> Response) -> io::Result<()> {
    stream.set_write_timeout(Some(WRITE_TIMEOUT))?;
    match read(&mut stream)? {
        Ok(request) => answer(&request).write(&mut stream, !request.is_head),
        Err(status) => {
            Response::error(status).write(&mut stream, true)?;
            stream.shutdown(std::net::Shutdown::Write)?;
            stream.set_read_timeout(Some(REFUSED_TIMEOUT))?;
            io::copy(&mut stream.take(REFUSED_BYTES_MAX), &mut io::sink()).map(drop)
        }
    }
}

/// Reads a request. The inner error is the status of the response.
fn read(stream: &mut TcpStream) -> io::Result<Result<Request, &'static str>> {
    let (mut bytes, mut part) = (Vec::new(), [0; 1024]);
    let deadline = Instant::now() + REQUEST_TIME_MAX;
    loop {
        if let Some(request) = parse(&bytes).transpose() {
            return Ok(request);
        }
        // A timeout of zero is an error, too.
        stream.set_read_timeout(Some(deadline.saturating_duration_since(Instant::now())))?;
        match stream.read(&mut part)? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            length => bytes.extend(&part[..length]),
        }
    }
}

/// Parses a request, or returns `None` if it is not complete yet.
fn parse(bytes: &[u8]) -> Result<Option<Request>, &'static str> {
    const BAD: &str = "400 Bad Request";
    if bytes.len() > REQUEST_BYTES_MAX {
        return Err("431 Request Header Fields Too Large");
    }
    let mut headers = [httparse::EMPTY_HEADER; 100];
    let mut request = httparse::Request::new(&mut headers);
    if request.parse(bytes).or(Err(BAD))?.is_partial() {
        return Ok(None);
    }
    let target = request.path.filter(|target| target.starts_with('/')).ok_or(BAD)?;
    if !matches!(request.method, Some("GET" | "HEAD")) {
        return Err("405 Method Not Allowed");
    }
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let filter = query.split('&').find_map(|field| field.strip_prefix("filter=")).unwrap_or_default();
    let host = request.headers.iter().find(|header| header.name.eq_ignore_ascii_case("host"));
    let decoded = |text: &str| percent_decode_str(text).decode_utf8().map(Cow::into_owned).or(Err(BAD));
    Ok(Some(Request {
        path: decoded(path)?,
        filter: decoded(&filter.replace('+', " "))?,
        host: host.map(|host| String::from_utf8_lossy(host.value).into_owned()).unwrap_or_default(),
        is_head: request.method == Some("HEAD"),
    }))
}

/// Returns a path as a part of an address.
pub fn encoded(path: &str) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_');
    utf8_percent_encode(path, ENCODED).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_decoded_or_refused() {
        let request = parse(b"HEAD /runs/a%20b?x=1&filter=kill+%3Cb%3E HTTP/1.1\r\nhOST: localhost:1\r\n\r\n");
        let expected =
            Request { path: "/runs/a b".into(), filter: "kill <b>".into(), host: "localhost:1".into(), is_head: true };
        assert_eq!(request, Ok(Some(expected)));
        assert_eq!(parse(b"POST / HTTP/1.1\r\n\r\n"), Err("405 Method Not Allowed"));
        for bad in ["GET /", "GET / HTTP/2", "GET http://a/ HTTP/1.1", "GET /%ff HTTP/1.1"] {
            assert_eq!(parse(format!("{bad}\r\n\r\n").as_bytes()), Err("400 Bad Request"), "{bad}");
        }
    }

    #[test]
    fn any_path_survives_its_way_through_an_address() {
        let path = "a b/ä?#%+&\"<.html";
        let request = parse(format!("GET /{} HTTP/1.1\r\n\r\n", encoded(path)).as_bytes());
        assert_eq!(request.unwrap().unwrap().path[1..], *path);
        assert!(encoded(path).is_ascii() && !encoded(path).contains(['?', '#', '"', '<', ' ']));
    }
}
