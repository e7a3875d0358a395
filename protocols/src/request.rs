//! The requests of any protocol, which is recognised by its traffic.

use crate::{Unreadable, http, kafka};

/// The head of a request.
#[derive(Clone, Debug)]
pub enum Request {
    Http(http::Request),
    Kafka(kafka::Request),
}

impl Request {
    /// Returns the request whose whole head is at the start of these bytes.
    pub fn at_start(mut bytes: &[u8]) -> Option<Request> {
        Requests::beginning_with(bytes)?.next(&mut bytes).ok()?
    }

    /// Returns the head as the client has sent it.
    pub fn bytes(&self) -> &[u8] {
        match self {
            Request::Http(request) => &request.bytes,
            Request::Kafka(request) => &request.bytes,
        }
    }

    /// Returns what its retries have in common with it, besides its name: its path, or the ID of its client.
    pub fn subject(&self) -> &str {
        match self {
            Request::Http(request) => request.path(),
            Request::Kafka(request) => &request.client_id,
        }
    }

    /// Returns whether the connection may speak another protocol after this request.
    pub fn may_upgrade(&self) -> bool {
        matches!(self, Request::Http(request) if request.may_upgrade())
    }

    /// Returns whether a fault is possible if the server already has so many bytes of the head.
    pub fn allows_fault_after(&self, passed: usize) -> bool {
        passed == 0 || matches!(self, Request::Http(_))
    }
}

/// Finds the requests in the bytes of a client.
pub enum Requests {
    Http(http::Requests),
    Kafka(kafka::Requests),
}

impl Requests {
    /// Returns `None` unless these bytes begin as a request does.
    pub fn beginning_with(bytes: &[u8]) -> Option<Requests> {
        if http::Requests::may_begin_with(bytes) {
            Some(Requests::Http(http::Requests::default()))
        } else if kafka::Requests::may_begin_with(bytes) {
            Some(Requests::Kafka(kafka::Requests::default()))
        } else {
            None
        }
    }

    /// Consumes bytes up to the end of the next head, and returns its request. After an error, the framing is unknown.
    pub fn next(&mut self, input: &mut &[u8]) -> Result<Option<Request>, Unreadable> {
        Ok(match self {
            Requests::Http(requests) => requests.next(input)?.map(Request::Http),
            Requests::Kafka(requests) => requests.next(input)?.map(Request::Kafka),
        })
    }
}
