//! The name of a request. For HTTP, it has its method, the shape of its path, its call of S3, and its condition.

use crate::{Answer, Request, http, kafka::Api, s3};
use serde::{Deserialize, Serialize};
use std::fmt;

const CONDITIONS: [&str; 3] = ["if-none-match", "if-match", "if-unmodified-since"];
/// The last segment of a longer path stands for all the rest.
const SEGMENTS_MAX: usize = 10;
const REST: &str = "**";
/// A longer run of letters is no word.
const WORD_BYTES_MAX: usize = 24;
const SEGMENT_BYTES_MAX: usize = 48;
const EXTENSION_BYTES_MAX: usize = 8;

/// Both the name of a request and a pattern for others, such as `PUT /lake/*/manifest if-none-match` or `EndTxn commit`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestKind {
    /// For Kafka, the name of its API.
    pub method: String,
    /// The segments of the path. In each, `*` stands for any text.
    pub path: Vec<String>,
    /// For Kafka, the word after that name.
    call: Option<String>,
    condition: Option<String>,
    /// No part of the name, so a pattern does not know it.
    pub(crate) is_of_s3: bool,
    #[serde(default)]
    is_of_kafka: bool,
}

/// In the order in which a search tries them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    ConditionalWrite,
    Write,
    Read,
}

impl RequestKind {
    pub fn of(request: &Request) -> RequestKind {
        match request {
            Request::Http(request) => RequestKind::of_http(request),
            Request::Kafka(request) => RequestKind::of_kafka(request.api, request.detail),
        }
    }

    fn of_kafka(api: Api, detail: Option<&str>) -> RequestKind {
        let (method, call) = (api.name.to_owned(), detail.map(str::to_owned));
        RequestKind { method, path: Vec::new(), call, condition: None, is_of_s3: false, is_of_kafka: true }
    }

    pub(crate) fn of_http(request: &http::Request) -> RequestKind {
        let mut path = Vec::from_iter(segments(request.path()).take(SEGMENTS_MAX + 1).map(shape));
        if let Some(rest) = path.get_mut(SEGMENTS_MAX) {
            REST.clone_into(rest);
        }
        let is_of_s3 = s3::is_of_s3(request);
        RequestKind {
            method: request.method.chars().filter(char::is_ascii_uppercase).take(WORD_BYTES_MAX).collect(),
            path,
            call: s3::call_of(request).filter(|_| is_of_s3).map(|call| call.name.to_owned()),
            condition: CONDITIONS.into_iter().find(|name| request.field(name).is_some()).map(str::to_owned),
            is_of_s3,
            is_of_kafka: false,
        }
    }

    /// Returns `None` for a text that does not begin with a method and a path, and is no name of Kafka.
    ///
    /// # Errors
    /// Returns a sentence if the rest is wrong.
    pub fn parse(text: &str) -> Option<Result<RequestKind, String>> {
        if let Some(kind) = RequestKind::parse_kafka(text) {
            return Some(Ok(kind));
        }
        let mut words = text.split_whitespace().peekable();
        let method = words.next().filter(|method| method.bytes().all(|byte| byte.is_ascii_uppercase()))?;
        let path = words.next().filter(|path| path.starts_with('/'))?;
        let call = words.next_if(|word| s3::call_named(word).is_some()).map(str::to_owned);
        let condition = words.next().map(str::to_ascii_lowercase);
        let is_known = condition.as_deref().is_none_or(|name| CONDITIONS.contains(&name));
        if path.contains('?') || !is_known || words.next().is_some() {
            return Some(Err(format!(
                "`{text}` is no name of a request, which has a method, a path without a query, perhaps a call of S3 such as \
                 DeleteObjects, and perhaps one of {}",
                CONDITIONS.join(", ")
            )));
        }
        let path = segments(path).map(str::to_owned).collect();
        Some(Ok(RequestKind { method: method.to_owned(), path, call, condition, is_of_s3: false, is_of_kafka: false }))
    }

    fn parse_kafka(text: &str) -> Option<RequestKind> {
        let mut words = text.split_whitespace();
        let (api, detail) = (Api::named(words.next()?)?, words.next());
        let is_whole = detail.is_none_or(|word| api.details().contains(&word)) && words.next().is_none();
        is_whole.then(|| RequestKind::of_kafka(api, detail))
    }

    /// Returns the API of a request of Kafka, and the word after its name.
    pub(crate) fn kafka(&self) -> Option<(Api, Option<&str>)> {
        Some((Api::named(&self.method).filter(|_| self.is_of_kafka)?, self.call.as_deref()))
    }

    /// Returns false if no request that this pattern describes can get an answer. Only a request shows whether it is one of S3.
    pub fn may_get(&self, answer: Answer) -> bool {
        match self.kafka() {
            Some((api, None)) => {
                answer.fits(self)
                    || api.details().iter().any(|word| answer.fits(&RequestKind::of_kafka(api, Some(word))))
            }
            Some(_) => answer.fits(self),
            None => !answer.is_of_kafka(),
        }
    }

    pub fn is_of_kafka(&self) -> bool {
        self.is_of_kafka
    }

    /// Returns whether this pattern describes a request.
    pub fn covers(&self, request: &Request) -> bool {
        let own = RequestKind::of(request);
        let Request::Http(request) = request else {
            return self.is_of_kafka && self.method == own.method && (self.call.is_none() || self.call == own.call);
        };
        let mut actual = segments(request.path());
        for pattern in &self.path {
            match actual.next() {
                Some(_) if pattern == REST => actual.by_ref().for_each(drop),
                Some(segment) if matches(pattern, segment) => {}
                _ => return false,
            }
        }
        actual.next().is_none()
            && (&self.method, &self.call, &self.condition) == (&own.method, &own.call, &own.condition)
    }

    pub fn access(&self) -> Access {
        if let Some((api, _)) = self.kafka() {
            return api.access();
        }
        match (self.method.as_str(), &self.condition) {
            ("GET" | "HEAD" | "OPTIONS" | "TRACE", _) => Access::Read,
            (_, Some(_)) => Access::ConditionalWrite,
            (_, None) => Access::Write,
        }
    }

    pub fn usually_gets_body(&self) -> bool {
        ["GET", "POST"].contains(&self.method.as_str())
    }

    pub(crate) fn call(&self) -> Option<&'static s3::Call> {
        s3::call_named(self.call.as_deref()?)
    }
}

impl fmt::Display for RequestKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.method)?;
        if !self.is_of_kafka {
            write!(f, " /{}", self.path.join("/"))?;
        }
        self.call.iter().chain(&self.condition).try_for_each(|word| write!(f, " {word}"))
    }
}

fn segments(path: &str) -> impl Iterator<Item = &str> {
    path.split('/').filter(|segment| !segment.is_empty())
}

fn is_separator(letter: char) -> bool {
    "-_.=".contains(letter)
}

/// Replaces all from the first ID to the extension, as in `part-*.parquet`.
fn shape(segment: &str) -> String {
    if segment.len() <= SEGMENT_BYTES_MAX && segment.split(is_separator).all(is_word) {
        return segment.to_owned();
    }
    let is_extension = |text: &&str| text.len() <= EXTENSION_BYTES_MAX && is_plain_word(text);
    let extension = segment.rsplit_once('.').map(|(_, extension)| extension).filter(is_extension);
    let stem = &segment[..segment.len() - extension.map_or(0, |extension| extension.len() + 1)];
    let mut shape = String::new();
    for part in stem.split_inclusive(is_separator) {
        if !part.strip_suffix(is_separator).is_some_and(is_plain_word) || shape.len() > WORD_BYTES_MAX {
            break;
        }
        shape += part;
    }
    shape.push('*');
    shape.extend(extension.map(|extension| format!(".{extension}")));
    shape
}

/// Accepts `orders`, `HEAD`, `createOrder` and `v1`. Random letters change their case more often.
fn is_word(text: &str) -> bool {
    let is_version = matches!(text.as_bytes(), [b'v', b'0'..=b'9']);
    let capitals = text.bytes().filter(u8::is_ascii_uppercase).count();
    let has_usual_case = capitals == text.len() || capitals <= text.len().div_ceil(5);
    let is_one_byte = text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let has_only_letters = text.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_version || has_only_letters && has_usual_case && !is_one_byte && text.len() <= WORD_BYTES_MAX
}

/// Next to an ID, letters that could be a part of it do not count.
fn is_plain_word(text: &str) -> bool {
    let is_hexadecimal = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    text.len() <= WORD_BYTES_MAX && text.bytes().all(|byte| byte.is_ascii_lowercase()) && !is_hexadecimal
}

fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, pattern)) = pattern.split_once('*') else { return pattern == text };
    let (middle, end) = pattern.rsplit_once('*').unwrap_or(("", pattern));
    let between = text.strip_prefix(start).and_then(|rest| rest.strip_suffix(end));
    between.and_then(|text| middle.split('*').try_fold(text, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    const SIGNED: &str = "Authorization: AWS4-HMAC-SHA256 Credential=a/20270101/us-east-1/s3/aws4_request\r\n";

    fn request(line: &str, fields: &str) -> Request {
        Request::at_start(format!("{line} HTTP/1.1\r\n{fields}\r\n").as_bytes()).expect("a request")
    }

    #[test]
    fn names_lack_ids_queries_and_other_fields() {
        let copy = format!("{SIGNED}x-amz-copy-source: a/b\r\n");
        for (line, fields, name) in [
            ("PUT /lake/7/manifest", "If-None-Match: *\r\nX-Id: hukx\r\n", "PUT /lake/*/manifest if-none-match"),
            ("GET /v1/orders/?prefix=a", "", "GET /v1/orders"),
            ("GET http://shop/order-17?token=secret", "", "GET /order-*"),
            ("PUT /t/_log/part-00-c0.snappy.parquet", "", "PUT /t/_log/part-*.parquet"),
            ("GET /abcdefab-1234-4abc/xKqPzRtW/ab/a%20b", "", "GET /*/*/*/*"),
            ("POST /lake?delete", SIGNED, "POST /lake DeleteObjects"),
            ("GET /lake/?prefix=a&list-type=2", SIGNED, "GET /lake ListObjectsV2"),
            ("PUT /lake/a?partNumber=1&uploadId=x", SIGNED, "PUT /lake/a UploadPart"),
            ("PUT /lake/a", &copy, "PUT /lake/a CopyObject"),
        ] {
            assert_eq!(RequestKind::of(&request(line, fields)).to_string(), name);
        }
    }

    #[test]
    fn a_pattern_covers_only_its_method_its_depth_and_its_condition() {
        let covers = |pattern| {
            let pattern = RequestKind::parse(pattern).expect("a name").expect("a right one");
            pattern.covers(&request("PUT /lake/t/7.json", "If-Match: 1\r\n"))
        };
        for pattern in ["PUT /lake/*/*.json If-Match", "PUT /lake/t/7.json if-match", "PUT /** if-match"] {
            assert!(covers(pattern), "{pattern}");
        }
        for pattern in ["PUT /lake/t/*", "GET /lake/t/* if-match", "PUT /lake/* if-match", "PUT /*/*/*.txt if-match"] {
            assert!(!covers(pattern), "{pattern}");
        }
        assert!(matches!(RequestKind::parse("GET /a?b"), Some(Err(_))) && RequestKind::parse("GET job").is_none());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
        #[test]
        fn a_name_is_short_and_plain_and_covers_its_request(path in "(/|[a-zA-Z]{1,30}|[-_.=*`<%é0-9]){0,40}") {
            let request = request(&format!("PUT /{path}"), "");
            let name = RequestKind::of(&request).to_string();
            prop_assert!(name.len() < 800 && name.is_ascii() && !name.contains(['`', '<']), "{}", name);
            prop_assert!(RequestKind::parse(&name).expect("a name").expect("a right one").covers(&request), "{}", name);
        }
    }
}
