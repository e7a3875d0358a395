//! RESP, the protocol of Redis: parses requests, and encodes replies.
//!
//! A request is an array of byte strings (`*2\r\n$3\r\nGET\r\n$1\r\nk\r\n`) or, for manual input, a line of words.
//! Nothing else is accepted. That is why this module has its own parser: a parser for all of RESP recurses into nested
//! arrays to any depth that the peer chooses, and buffers any length that the peer announces. This one does not
//! recurse, refuses an excessive length as soon as it is announced, and never scans a byte twice, however small the
//! parts in which a request arrives.

use super::inline;
use crate::kv::{Reply, parse_integer};
use bytes::{Buf, Bytes, BytesMut};
use std::{fmt::Write as _, ops::RangeInclusive};

/// The maximum length of a line that announces a length. It contains a mark, a sign, the digits of a number, and the
/// line end.
const LENGTH_LINE_BYTES_MAX: usize = 32;
/// The maximum length of a request that is a line of words.
const INLINE_BYTES_MAX: usize = 64 << 10;

/// The limits for the requests of a client.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The maximum length of an argument.
    pub argument_bytes_max: usize,
    /// The maximum length of all arguments of a request together.
    pub request_bytes_max: usize,
    /// The maximum number of arguments, including the command's name.
    pub arguments_max: usize,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits { argument_bytes_max: 1 << 20, request_bytes_max: 4 << 20, arguments_max: 8192 }
    }
}

/// Input that is not a valid request. It is then unknown where the next request begins, so the connection must be
/// closed after the error has been sent to the client.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolError {
    /// The number of arguments is invalid or too large.
    #[error("ERR Protocol error: invalid multibulk length '{announced}', at most {max} arguments are allowed")]
    ArgumentCount {
        /// The number as the client sent it.
        announced: String,
        max: usize,
    },
    /// The length of an argument is invalid or too large.
    #[error("ERR Protocol error: invalid bulk length '{announced}', at most {max} bytes are allowed")]
    ArgumentLength {
        /// The length as the client sent it.
        announced: String,
        max: usize,
    },
    /// The arguments are too long together.
    #[error("ERR Protocol error: the request is longer than {max} bytes")]
    RequestLength {
        /// The maximum length in bytes.
        max: usize,
    },
    /// An argument does not begin with `$`.
    #[error("ERR Protocol error: expected '$', got '{}'", .found.escape_ascii())]
    NotAnArgument {
        /// The byte in place of the `$`.
        found: u8,
    },
    /// An argument, or the line with its length, does not end where it must.
    #[error("ERR Protocol error: expected a carriage return and a line feed")]
    NotALineEnd,
    /// A line is too long.
    #[error("ERR Protocol error: too big a line, at most {max} bytes are allowed")]
    LineLength {
        /// The maximum length in bytes.
        max: usize,
    },
    /// A line has a quotation mark without a counterpart.
    #[error("ERR Protocol error: unbalanced quotes in request")]
    Quotes,
    /// The client is a web browser. A web page may use it to reach a server on this machine.
    #[error("ERR Protocol error: this is not a web server")]
    Http,
}

/// The input from a client, from which requests are parsed.
#[derive(Debug)]
pub struct RequestBuffer {
    limits: Limits,
    bytes: BytesMut,
    /// The number of bytes at the beginning that are known to contain no line feed.
    scanned: usize,
    partial: Option<Partial>,
    failure: Option<ProtocolError>,
}

/// A request of which only a part has arrived.
#[derive(Debug)]
struct Partial {
    arguments: Vec<Bytes>,
    missing: usize,
    /// The sum of the announced lengths.
    request_bytes: usize,
    /// The announced length of the next argument.
    argument_bytes: Option<usize>,
}

impl RequestBuffer {
    pub fn new(limits: Limits) -> RequestBuffer {
        RequestBuffer { limits, bytes: BytesMut::new(), scanned: 0, partial: None, failure: None }
    }

    /// Returns the buffer, to which new input must be appended. Before more input is read,
    /// [`next`](RequestBuffer::next) must be called until it returns no request. Then the size of the buffer stays
    /// within the limits.
    pub fn bytes_mut(&mut self) -> &mut BytesMut {
        &mut self.bytes
    }

    /// Returns the memory that is used for a request of which only a part has arrived, in bytes.
    pub fn unfinished_bytes(&self) -> usize {
        let arguments = self.partial.as_ref().map_or(0, |partial| {
            let missing = partial.argument_bytes.unwrap_or_default();
            partial.request_bytes - missing + partial.arguments.capacity() * size_of::<Bytes>()
        });
        self.bytes.len() + arguments
    }

    /// Returns the next request, or `None` if it has not arrived completely. A request has at least one argument. After
    /// an error, every call returns the same error.
    #[expect(clippy::should_implement_trait, reason = "an iterator that has ended does not go on when more arrives")]
    pub fn next(&mut self) -> Result<Option<Vec<Bytes>>, ProtocolError> {
        if let Some(failure) = &self.failure {
            return Err(failure.clone());
        }
        self.parse().inspect_err(|failure| {
            self.failure = Some(failure.clone());
            self.bytes = BytesMut::new();
            self.partial = None;
        })
    }

    fn parse(&mut self) -> Result<Option<Vec<Bytes>>, ProtocolError> {
        loop {
            let mut partial = match self.partial.take() {
                Some(partial) => partial,
                None => match self.bytes.first() {
                    None => return Ok(None),
                    Some(b'*') => match self.begin()? {
                        Some(partial) => partial,
                        None => return Ok(None),
                    },
                    Some(_) => match self.inline()? {
                        // An empty line is not a request, and gets no reply.
                        Some(words) if words.is_empty() => continue,
                        words => return Ok(words),
                    },
                },
            };
            while partial.missing > 0 {
                if !self.argument(&mut partial)? {
                    self.partial = Some(partial);
                    return Ok(None);
                }
            }
            if !partial.arguments.is_empty() {
                return Ok(Some(partial.arguments));
            }
        }
    }

    /// Parses the line with the number of arguments, if it has arrived.
    fn begin(&mut self) -> Result<Option<Partial>, ProtocolError> {
        let max = self.limits.arguments_max;
        let refuse = |announced| ProtocolError::ArgumentCount { announced, max };
        let Some(count) = self.length_line(i64::MIN..=max as i64, refuse)? else { return Ok(None) };
        // Like Redis, ignore a request with less than one argument.
        let missing = count.max(0) as usize;
        Ok(Some(Partial { arguments: Vec::with_capacity(missing), missing, request_bytes: 0, argument_bytes: None }))
    }

    /// Parses the next argument. Returns false if it has not arrived completely.
    fn argument(&mut self, partial: &mut Partial) -> Result<bool, ProtocolError> {
        let length = match partial.argument_bytes {
            Some(length) => length,
            None => match self.argument_length(partial)? {
                Some(length) => length,
                None => return Ok(false),
            },
        };
        if self.bytes.len() < length + 2 {
            return Ok(false);
        }
        if self.bytes[length..length + 2] != *b"\r\n" {
            return Err(ProtocolError::NotALineEnd);
        }
        // The argument shares the buffer's memory. This does not keep the buffer in memory for long, because an
        // argument that is stored goes through the log, which copies it.
        partial.arguments.push(self.bytes.split_to(length).freeze());
        self.bytes.advance(2);
        partial.argument_bytes = None;
        partial.missing -= 1;
        Ok(true)
    }

    /// Parses the line with the length of an argument, if it has arrived.
    fn argument_length(&mut self, partial: &mut Partial) -> Result<Option<usize>, ProtocolError> {
        match self.bytes.first() {
            None => return Ok(None),
            Some(b'$') => {}
            Some(found) => return Err(ProtocolError::NotAnArgument { found: *found }),
        }
        let max = self.limits.argument_bytes_max;
        let refuse = |announced| ProtocolError::ArgumentLength { announced, max };
        let Some(length) = self.length_line(0..=max as i64, refuse)? else { return Ok(None) };
        let length = length as usize;
        partial.request_bytes += length;
        if partial.request_bytes > self.limits.request_bytes_max {
            return Err(ProtocolError::RequestLength { max: self.limits.request_bytes_max });
        }
        partial.argument_bytes = Some(length);
        Ok(Some(length))
    }

    /// Parses a line of words, if it has arrived.
    fn inline(&mut self) -> Result<Option<Vec<Bytes>>, ProtocolError> {
        let parse = |line: &[u8]| inline::words(&Bytes::copy_from_slice(line)).ok_or(ProtocolError::Quotes);
        let Some(words) = self.line(INLINE_BYTES_MAX, parse)? else { return Ok(None) };
        // Like Redis, refuse HTTP. Otherwise the lines that follow, which a web page may choose, would be executed.
        if words.first().is_some_and(|word| word.eq_ignore_ascii_case(b"POST") || word.eq_ignore_ascii_case(b"Host:")) {
            return Err(ProtocolError::Http);
        }
        if words.len() > self.limits.arguments_max {
            let (announced, max) = (words.len().to_string(), self.limits.arguments_max);
            return Err(ProtocolError::ArgumentCount { announced, max });
        }
        Ok(Some(words))
    }

    /// Removes the line with a number from the buffer, if it has arrived. `refuse` makes the error for any other text
    /// than an allowed number.
    fn length_line(
        &mut self,
        allowed: RangeInclusive<i64>,
        refuse: impl FnOnce(String) -> ProtocolError,
    ) -> Result<Option<i64>, ProtocolError> {
        self.line(LENGTH_LINE_BYTES_MAX, |line| {
            let [_mark, announced @ .., b'\r'] = line else { return Err(ProtocolError::NotALineEnd) };
            let number = parse_integer(announced).filter(|number| allowed.contains(number));
            number.ok_or_else(|| refuse(announced.escape_ascii().to_string()))
        })
    }

    /// Removes a line from the buffer, if it has arrived. `parse` gets it without the line feed.
    fn line<T>(
        &mut self,
        max: usize,
        parse: impl FnOnce(&[u8]) -> Result<T, ProtocolError>,
    ) -> Result<Option<T>, ProtocolError> {
        let end = self.bytes.len().min(max);
        match self.bytes[self.scanned..end].iter().position(|byte| *byte == b'\n') {
            Some(position) => {
                let length = std::mem::take(&mut self.scanned) + position;
                let parsed = parse(&self.bytes[..length])?;
                self.bytes.advance(length + 1);
                Ok(Some(parsed))
            }
            None if end == max => Err(ProtocolError::LineLength { max }),
            None => {
                self.scanned = end;
                Ok(None)
            }
        }
    }
}

/// The version of the protocol for replies. A client selects it with `HELLO`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Version {
    /// RESP2, with which each connection begins.
    #[default]
    Two,
    /// RESP3, which has its own encodings for nil and for maps.
    Three,
}

impl Version {
    pub fn number(self) -> i64 {
        match self {
            Version::Two => 2,
            Version::Three => 3,
        }
    }
}

pub fn write(reply: &Reply, version: Version, out: &mut BytesMut) {
    match (reply, version) {
        (Reply::Ok, _) => out.extend_from_slice(b"+OK\r\n"),
        (Reply::Nil, Version::Two) => out.extend_from_slice(b"$-1\r\n"),
        (Reply::NilArray, Version::Two) => out.extend_from_slice(b"*-1\r\n"),
        (Reply::Nil | Reply::NilArray, Version::Three) => out.extend_from_slice(b"_\r\n"),
        (Reply::Integer(number), _) => write_number(b':', *number, out),
        (Reply::Bulk(bytes), _) => {
            write_number(b'$', bytes.len() as i64, out);
            out.extend_from_slice(bytes);
            out.extend_from_slice(b"\r\n");
        }
        (Reply::Simple(line), _) => write_line(b'+', line, out),
        (Reply::Error(line), _) => write_line(b'-', line, out),
        (Reply::Array(replies), _) => {
            write_number(b'*', replies.len() as i64, out);
            replies.iter().for_each(|reply| write(reply, version, out));
        }
    }
}

/// Appends a map. RESP2 has no maps, and gets an array in which names and values alternate.
pub fn write_map(entries: &[(&'static str, Reply)], version: Version, out: &mut BytesMut) {
    match version {
        Version::Two => write_number(b'*', 2 * entries.len() as i64, out),
        Version::Three => write_number(b'%', entries.len() as i64, out),
    }
    for (name, reply) in entries {
        write(&Reply::Bulk(Bytes::from_static(name.as_bytes())), version, out);
        write(reply, version, out);
    }
}

fn write_number(mark: u8, number: i64, out: &mut BytesMut) {
    out.extend_from_slice(&[mark]);
    // Writing cannot fail, because a `BytesMut` grows as needed.
    let _ = write!(out, "{number}\r\n");
}

fn write_line(mark: u8, line: &str, out: &mut BytesMut) {
    out.extend_from_slice(&[mark]);
    // A line end in the text, which may come from the client, would begin another reply.
    out.extend(line.bytes().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { byte }));
    out.extend_from_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const LIMITS: Limits = Limits { argument_bytes_max: 100, request_bytes_max: 250, arguments_max: 5 };

    /// Returns all requests in these parts of the input, and the error that ended them.
    fn requests<'a>(pieces: impl IntoIterator<Item = &'a [u8]>) -> (Vec<Vec<Bytes>>, Option<ProtocolError>) {
        let mut buffer = RequestBuffer::new(LIMITS);
        let mut requests = Vec::new();
        for piece in pieces {
            buffer.bytes_mut().extend_from_slice(piece);
            loop {
                match buffer.next() {
                    Ok(Some(request)) => requests.push(request),
                    Ok(None) => break,
                    Err(error) => {
                        buffer.bytes_mut().extend_from_slice(b"PING\r\n");
                        assert_eq!(buffer.next(), Err(error.clone()), "an error is the end");
                        return (requests, Some(error));
                    }
                }
            }
        }
        (requests, None)
    }

    /// Returns the error in the input, which must be found before the announced data has arrived.
    fn error(bytes: &[u8]) -> String {
        let (requests, error) = requests([bytes]);
        assert_eq!(requests, Vec::<Vec<Bytes>>::new());
        error.expect("an error").to_string()
    }

    fn words(words: &[&'static str]) -> Vec<Bytes> {
        words.iter().map(|word| Bytes::from(*word)).collect()
    }

    #[test]
    fn arrays_and_lines_are_requests() {
        let bytes = b"*2\r\n$3\r\nGET\r\n$4\r\na\r\nb\r\n  set k\t v \r\n\r\n\n*0\r\n*-1\r\nPING\n*1\r\n$0\r\n\r\n*1\r\n$4\r\nPI";
        let expected = [words(&["GET", "a\r\nb"]), words(&["set", "k", "v"]), words(&["PING"]), words(&[""])];
        assert_eq!(requests([&bytes[..]]), (expected.to_vec(), None));
    }

    #[test]
    fn lengths_are_refused_when_they_are_announced() {
        let rows: [(&[u8], &str); 15] = [
            (b"*6\r\n", "invalid multibulk length '6', at most 5"),
            (b"*9223372036854775807\r\n", "invalid multibulk length"),
            (b"*99999999999999999999\r\n", "invalid multibulk length"),
            (b"*x\r\n", "invalid multibulk length 'x'"),
            (b"*\r\n", "invalid multibulk length ''"),
            (b"*+1\r\n", "invalid multibulk length '+1'"),
            (b"*1\r\n$101\r\n", "invalid bulk length '101', at most 100"),
            (b"*1\r\n$-1\r\n", "invalid bulk length '-1'"),
            (b"*1\r\n$9223372036854775807\r\n", "invalid bulk length"),
            (b"*1\r\n$\xff\r\n", "invalid bulk length '\\xff'"),
            (b"*1\r\n:", "expected '$', got ':'"),
            (b"*1\r\n*", "expected '$', got '*'"),
            (b"a b c d e f\n", "invalid multibulk length '6'"),
            (b"*1\n", "expected a carriage return"),
            (b"set k \"v\n", "unbalanced quotes"),
        ];
        for (bytes, expected) in rows {
            let error = error(bytes);
            assert!(error.starts_with(&format!("ERR Protocol error: {expected}")), "{}: {error}", bytes.escape_ascii());
        }
    }

    #[test]
    fn sum_of_the_arguments_is_limited() {
        let argument = [&b"$100\r\n"[..], &[b'x'; 100], b"\r\n"].concat();
        let within = [b"*3\r\n", &argument[..], &argument, b"$50\r\n", &[b'x'; 50], b"\r\n"].concat();
        assert_eq!(requests([&within[..]]).0[0].len(), 3);
        let beyond = [b"*3\r\n", &argument[..], &argument, b"$51\r\n"].concat();
        assert!(error(&beyond).contains("the request is longer than 250 bytes"));
    }

    #[test]
    fn unfinished_request_counts_with_its_arguments() {
        let mut buffer = RequestBuffer::new(LIMITS);
        for (piece, expected) in
            [("PI", 2), ("NG\r\n", 0), ("*2\r\n$3\r\nGET\r\n$5\r\nab", 3 + 2 * size_of::<Bytes>() + 2), ("cde\r\n", 0)]
        {
            buffer.bytes_mut().extend_from_slice(piece.as_bytes());
            while buffer.next().unwrap().is_some() {}
            assert_eq!(buffer.unfinished_bytes(), expected, "{piece}");
        }
    }

    #[test]
    fn line_without_an_end_is_refused() {
        assert!(error(&[b'*'; LENGTH_LINE_BYTES_MAX]).contains("too big a line, at most 32"));
        assert!(error(&[b'x'; INLINE_BYTES_MAX]).contains("too big a line, at most 65536"));
        assert_eq!(requests([&[b'x'; INLINE_BYTES_MAX - 1][..]]), (vec![], None));
        assert!(error(b"*1\r\n$2\r\nabc\r\n").contains("expected a carriage return"));
    }

    #[test]
    fn web_browser_is_sent_away() {
        let (requests, error) = requests([&b"POST / HTTP/1.1\r\nHost: localhost\r\n\r\nSET k v\r\n"[..]]);
        assert_eq!((requests, error), (vec![], Some(ProtocolError::Http)));
    }

    #[test]
    fn replies_are_encoded() {
        let array = Reply::Array(vec![Reply::Integer(-7), Reply::Array(vec![]), Reply::Nil]);
        // If a row has only one encoding, it applies to both versions.
        let rows = [
            (Reply::Ok, "+OK\r\n", None),
            (Reply::Nil, "$-1\r\n", Some("_\r\n")),
            (Reply::NilArray, "*-1\r\n", Some("_\r\n")),
            (Reply::Integer(i64::MIN), ":-9223372036854775808\r\n", None),
            (Reply::Bulk("a\r\n".into()), "$3\r\na\r\n\r\n", None),
            (Reply::Bulk("".into()), "$0\r\n\r\n", None),
            (Reply::Simple("PONG".into()), "+PONG\r\n", None),
            (Reply::Error("MOVED 0 127.0.0.1:7001".into()), "-MOVED 0 127.0.0.1:7001\r\n", None),
            (Reply::Error("ERR 'a\r\n+OK'".into()), "-ERR 'a  +OK'\r\n", None),
            (array, "*3\r\n:-7\r\n*0\r\n$-1\r\n", Some("*3\r\n:-7\r\n*0\r\n_\r\n")),
        ];
        for (reply, two, three) in rows {
            for (version, expected) in [(Version::Two, two), (Version::Three, three.unwrap_or(two))] {
                let mut out = BytesMut::from("before");
                write(&reply, version, &mut out);
                assert_eq!(out, format!("before{expected}"), "{reply:?} {version:?}");
            }
        }
        for (version, expected) in [
            (Version::Two, "*4\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n$-1\r\n"),
            (Version::Three, "%2\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n_\r\n"),
        ] {
            let mut out = BytesMut::new();
            write_map(&[("a", Reply::Integer(1)), ("b", Reply::Nil)], version, &mut out);
            assert_eq!(out, expected, "{version:?}");
        }
    }

    /// Encodes a request as a client does: as an array, or as a line if its words allow that.
    fn encoded(request: &[Vec<u8>], as_line: bool) -> Vec<u8> {
        if as_line && request.iter().all(|word| !word.is_empty() && word.iter().all(u8::is_ascii_alphanumeric)) {
            return [request.join(&b' '), b"\r\n".to_vec()].concat();
        }
        let mut bytes = format!("*{}\r\n", request.len()).into_bytes();
        for argument in request {
            bytes.extend(format!("${}\r\n", argument.len()).bytes());
            bytes.extend_from_slice(argument);
            bytes.extend(b"\r\n");
        }
        bytes
    }

    /// Splits the input into parts of these lengths, which are repeated as often as necessary.
    fn pieces<'a>(mut bytes: &'a [u8], lengths: &[usize]) -> Vec<&'a [u8]> {
        let mut pieces = Vec::new();
        for length in lengths.iter().cycle() {
            if bytes.is_empty() {
                break;
            }
            let (piece, rest) = bytes.split_at((*length).min(bytes.len()));
            pieces.push(piece);
            bytes = rest;
        }
        pieces
    }

    proptest! {
        #[test]
        fn requests_are_the_same_in_whatever_pieces_they_arrive(
            sent in prop::collection::vec(
                (
                    prop::collection::vec(prop_oneof!["[a-z]{1,8}".prop_map(String::into_bytes), prop::collection::vec(any::<u8>(), 0..40)], 1..5),
                    any::<bool>(),
                ),
                0..8,
            ),
            lengths in prop::collection::vec(1..30usize, 1..6),
        ) {
            let bytes: Vec<u8> = sent.iter().flat_map(|(request, as_line)| encoded(request, *as_line)).collect();
            // A line that begins with `post` is refused as HTTP, and the generated words may contain it.
            prop_assume!(!sent.iter().any(|(request, _)| request[0] == b"post"));
            let expected: Vec<Vec<Bytes>> =
                sent.iter().map(|(request, _)| request.iter().map(|word| word.clone().into()).collect()).collect();
            prop_assert_eq!(requests([&bytes[..]]), (expected.clone(), None));
            prop_assert_eq!(requests(pieces(&bytes, &lengths)), (expected, None));
        }

        #[test]
        fn any_bytes_mean_the_same_in_any_pieces(
            bytes in prop_oneof![
                prop::collection::vec(any::<u8>(), 0..300),
                prop::collection::vec(prop::sample::select(b"*$-0123\r\nx ".to_vec()), 0..300),
                prop::collection::vec(prop::sample::select(vec!["*1\r\n", "*2\r\n", "$1\r\n", "$0\r\n", "x\r\n", "\r\n", "*", "\n", "$-1\r\n"]), 0..40)
                    .prop_map(|parts| parts.concat().into_bytes()),
            ],
            lengths in prop::collection::vec(1..20usize, 1..6),
        ) {
            let (whole, in_pieces) = (requests([&bytes[..]]), requests(pieces(&bytes, &lengths)));
            prop_assert_eq!(&whole, &in_pieces);
            prop_assert!(whole.0.iter().all(|request| (1..=LIMITS.arguments_max).contains(&request.len())));
        }
    }
}
