//! Finds the end of a response, as RFC 9112 describes it.

use httparse::Status;

/// The greatest number of headers in a response.
const HEADERS_MAX: usize = 128;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Response {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
    /// Whether only the end of the connection has marked the end of the body. A kill of the server looks the same.
    pub lacks_length: bool,
    /// Whether the connection can carry another request.
    pub keeps_connection: bool,
}

impl Response {
    pub fn header(&self, name: &str) -> Option<&str> {
        find(&self.headers, name)
    }

    /// Returns the response in these bytes, or `None` if more have to follow. `has_ended` says that none will.
    pub(super) fn parse(mut bytes: &[u8], has_ended: bool) -> Result<Option<Response>, String> {
        loop {
            let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
            let mut head = httparse::Response::new(&mut headers);
            let Status::Complete(length) = head.parse(bytes).map_err(|error| format!("no HTTP: {error}"))? else {
                return Ok(None);
            };
            bytes = &bytes[length..];
            if let Some(status @ 200..) = head.code {
                return Response::with_body(status, &head, bytes, has_ended);
            }
        }
    }

    fn with_body(
        status: u16,
        head: &httparse::Response,
        rest: &[u8],
        has_ended: bool,
    ) -> Result<Option<Response>, String> {
        let text = |value: &[u8]| String::from_utf8_lossy(value.trim_ascii()).into_owned();
        let headers = Vec::from_iter(head.headers.iter().map(|header| (header.name.to_owned(), text(header.value))));
        let header = |name: &str| find(&headers, name);
        let has = |name, word| header(name).is_some_and(|value| value.to_ascii_lowercase().contains(word));
        if let Some(encoding) = header("content-encoding").filter(|_| !has("content-encoding", "identity")) {
            return Err(format!("the body has the encoding {encoding}"));
        }
        let mut lacks_length = false;
        let body = match header("content-length") {
            _ if [204, 304].contains(&status) => Some((Vec::new(), rest)),
            _ if has("transfer-encoding", "chunked") => chunks(rest)?,
            Some(length) => {
                let length = length.parse().map_err(|_| format!("`{length}` is no length"))?;
                rest.split_at_checked(length).map(|(body, rest)| (body.to_vec(), rest))
            }
            None => {
                lacks_length = true;
                has_ended.then(|| (rest.to_vec(), &[][..]))
            }
        };
        let is_open = head.version == Some(1) && !has("connection", "close") && !has_ended;
        Ok(body.map(|(body, rest)| Response {
            status,
            headers,
            body,
            lacks_length,
            keeps_connection: is_open && rest.is_empty(),
        }))
    }
}

fn find<'a>(headers: &'a [(String, String)], name: &str) -> Option<&'a str> {
    headers.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
}

/// A body, and the bytes after it.
type Body<'a> = (Vec<u8>, &'a [u8]);

fn chunks(mut rest: &[u8]) -> Result<Option<Body<'_>>, String> {
    let mut body = Vec::new();
    loop {
        let Status::Complete((start, size)) = httparse::parse_chunk_size(rest).map_err(|error| error.to_string())?
        else {
            return Ok(None);
        };
        if size == 0 {
            // Trailers may stand before the empty line.
            let rest = &rest[start - 2..];
            return Ok(rest.windows(4).position(|it| it == b"\r\n\r\n").map(|end| (body, &rest[end + 4..])));
        }
        let Some((chunk, [_, _, after @ ..])) = rest[start..].split_at_checked(size as usize) else { return Ok(None) };
        body.extend(chunk);
        rest = after;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*};

    proptest! {
        #[test]
        fn a_response_is_complete_only_with_its_last_byte(parts in vec("[a0\r\n]{1,20}", 0..4), is_chunked: bool) {
            let chunks: String = parts.iter().map(|part| format!("{:x};a=b\r\n{part}\r\n", part.len())).collect();
            let rest = match is_chunked {
                true => format!("Transfer-Encoding: Chunked\r\n\r\n{chunks}0\r\nTrailer: 1\r\n\r\n"),
                false => format!("content-length: {}\r\n\r\n{}", parts.concat().len(), parts.concat()),
            };
            let bytes = format!("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n{rest}").into_bytes();
            for end in 0..bytes.len() {
                prop_assert_eq!(Response::parse(&bytes[..end], true), Ok(None));
            }
            let whole = Response { status: 200, body: parts.concat().into(), keeps_connection: true, ..Response::default() };
            let parsed = Response::parse(&bytes, false).ok().flatten();
            prop_assert_eq!(parsed.map(|it| Response { headers: Vec::new(), ..it }), Some(whole));
        }

        #[test]
        fn a_body_is_never_longer_than_its_chunks(rest in "([0-9f]{1,17}|\r\n|\n|;| ){0,12}") {
            prop_assert!(chunks(rest.as_bytes()).ok().flatten().is_none_or(|(body, _)| body.len() < rest.len()));
        }
    }
}
