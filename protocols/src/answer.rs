//! The faults of a request, and the messages with which they answer it.

use crate::{
    Access, Code, RequestKind,
    http::Request,
    kafka::{Api, codes_of},
    s3,
};

/// Each error has this text, so that a reader of a log does not look for its cause in the server.
const MESSAGE: &str = "injected by Whitewater";
/// The first field of each response that a fault has written.
const SERVER: &str = "\r\nServer: Whitewater\r\n";

/// Returns whether these bytes begin with a response that a fault has written.
pub fn is_injected(bytes: &[u8]) -> bool {
    let rest = memchr::memchr(b'\r', bytes).map(|end| &bytes[end..]);
    bytes.starts_with(b"HTTP/1.1 ") && rest.is_some_and(|rest| rest.starts_with(SERVER.as_bytes()))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The server does not get the request.
    Error(Status),
    /// The server has answered the request.
    ErrorAfter(Status),
    ResetAfter,
    CutBody,
    /// The next four are those of S3. Only for a short page does the server get the request.
    ErrorIn200,
    FailedKeys,
    Conflict,
    ShortPage,
    /// The others are those of Kafka. This code comes in place of the effect.
    Code(Code),
    CodeAfter(Code),
    /// The response waits until the fault ends.
    SlowReply,
    /// The request waits until the fault ends, also if its client has left by then.
    LateRequest,
    /// A reset after the effect. Until the fault ends, each further request of that client gets [`Answer::ResetBefore`].
    CutOff,
    ResetBefore,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    pub code: u16,
    pub reason: &'static str,
    /// The code in the XML of S3. An error without one comes from a proxy.
    pub code_of_s3: Option<&'static str>,
    has_retry_after: bool,
}

impl Status {
    const OK: Status = Status::new(200, "OK", None);
    const CONFLICT: Status = Status::new(409, "Conflict", Some("ConditionalRequestConflict"));
    const INTERNAL: Status = Status::new(500, "Internal Server Error", Some(Status::INTERNAL_CODE));
    const INTERNAL_CODE: &str = "InternalError";
    const ERRORS: [Status; 4] = [
        Status::INTERNAL,
        Status::new(502, "Bad Gateway", None),
        Status::new(503, "Service Unavailable", Some("SlowDown")),
        Status { has_retry_after: true, ..Status::new(429, "Too Many Requests", Some("SlowDown")) },
    ];

    const fn new(code: u16, reason: &'static str, code_of_s3: Option<&'static str>) -> Status {
        Status { code, reason, code_of_s3, has_retry_after: false }
    }

    /// Returns the status with this code, if a fault can answer any request with it.
    pub fn of_error(code: u16) -> Option<Status> {
        Status::ERRORS.into_iter().find(|status| status.code == code)
    }

    /// Returns whether a line of a program's output reports this error. The number alone could be any value.
    pub fn is_named_in(self, line: &str) -> bool {
        let words =
            Vec::from_iter(line.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|it| !it.is_empty()));
        let is_label = |word: &str| ["http", "status", "code", "error"].iter().any(|it| word.eq_ignore_ascii_case(it));
        let code = self.code.to_string();
        line.contains(MESSAGE)
            || self.code_of_s3.is_some_and(|name| words.contains(&name))
            || words.contains(&code.as_str()) && line.to_ascii_lowercase().contains(&self.reason.to_ascii_lowercase())
            || words.array_windows().any(|[label, number]| is_label(label) && *number == code)
    }

    /// Returns a whole response that ends its connection.
    fn response(self, content_type: &str, body: &str, request: &Request) -> Vec<u8> {
        let Status { code, reason, .. } = self;
        let mut text = format!("HTTP/1.1 {code} {reason}{SERVER}Content-Type: {content_type}\r\nConnection: close\r\n");
        if self.has_retry_after {
            text += "Retry-After: 1\r\n";
        }
        text += &format!("Content-Length: {}\r\n\r\n", body.len());
        if request.method != "HEAD" {
            text += body;
        }
        text.into_bytes()
    }

    pub(crate) fn error(self, request: &Request) -> Vec<u8> {
        match self.code_of_s3.filter(|_| s3::is_of_s3(request)) {
            Some(code) => self.response("application/xml", &s3::error(code, MESSAGE), request),
            None => self.response("text/plain", &format!("{}: {MESSAGE}\n", self.reason), request),
        }
    }
}

pub(crate) fn success_with(xml: &str, request: &Request) -> Vec<u8> {
    Status::OK.response("application/xml", xml, request)
}

impl Answer {
    /// Returns whether a request of this kind can get the answer.
    pub fn fits(self, kind: &RequestKind) -> bool {
        if let Some((api, detail)) = kind.kafka() {
            let [before, after] = codes_of(api.name, detail);
            return match self {
                Answer::Code(code) => before.contains(&code),
                Answer::CodeAfter(code) => after.contains(&code),
                _ => (self == Answer::ResetAfter || self.is_of_kafka()) && Api::is_answered(detail),
            };
        }
        match self {
            Answer::Code(_)
            | Answer::CodeAfter(_)
            | Answer::SlowReply
            | Answer::LateRequest
            | Answer::CutOff
            | Answer::ResetBefore => false,
            Answer::Error(_) | Answer::ErrorAfter(_) | Answer::ResetAfter => true,
            Answer::CutBody => kind.method != "HEAD",
            Answer::Conflict => kind.is_of_s3 && kind.access() == Access::ConditionalWrite,
            Answer::ErrorIn200 | Answer::FailedKeys | Answer::ShortPage => {
                kind.call().is_some_and(|call| call.answers.contains(&self))
            }
        }
    }

    pub fn is_of_kafka(self) -> bool {
        self.lasts() || matches!(self, Answer::Code(_) | Answer::CodeAfter(_) | Answer::ResetBefore)
    }

    /// Returns whether its effect on one request goes on until its fault ends.
    pub fn lasts(self) -> bool {
        matches!(self, Answer::SlowReply | Answer::LateRequest | Answer::CutOff)
    }

    /// Returns whether it may still turn out to be impossible after the head of its request, as it needs the server or the body.
    pub fn is_uncertain(self) -> bool {
        self.is_of_kafka()
            || matches!(self, Answer::ErrorAfter(_) | Answer::ResetAfter | Answer::CutBody | Answer::ShortPage)
    }

    /// Returns the error of HTTP that the client is told, if it is told one.
    pub fn error(self) -> Option<Status> {
        match self {
            Answer::Error(status) | Answer::ErrorAfter(status) => Some(status),
            Answer::ErrorIn200 | Answer::FailedKeys => Some(Status::INTERNAL),
            Answer::Conflict => Some(Status::CONFLICT),
            _ => None,
        }
    }

    /// Returns the response to a request that the server does not get. `content` is the body of that request.
    pub(crate) fn refusal(self, request: &Request, content: &[u8]) -> Vec<u8> {
        let status = self.error().expect("an answer without the server is an error");
        let xml = match self {
            Answer::ErrorIn200 => Some(s3::error(Status::INTERNAL_CODE, MESSAGE)),
            Answer::FailedKeys => s3::failed_keys(content, Status::INTERNAL_CODE, MESSAGE),
            _ => None,
        };
        xml.map_or_else(|| status.error(request), |xml| success_with(&xml, request))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_is_recognised_by_more_than_its_number() {
        for line in [
            "curl: (22) The requested URL returned error: 500",
            "urllib.error.HTTPError: HTTP Error 500: Internal Server Error",
            "An error occurred (InternalError) when calling the PutObject operation",
            "An error occurred (500) when calling the HeadObject operation: Internal Server Error",
            "Request failed with status code 500",
        ] {
            assert!(Status::INTERNAL.is_named_in(line), "{line}");
        }
        for line in ["error: order 500 was charged twice", "the balance is 500", "HTTP Error 5000", "status 503"] {
            assert!(!Status::INTERNAL.is_named_in(line), "{line}");
        }
    }
}
