//! Errors and their interpretation. This is the only place that decides whether an error becomes `fail` or `info`.
//!
//! A *definite* error proves that the operation was not executed and never will be. All other errors are *indefinite*.
//! To treat an indefinite error as definite could report a violation that did not happen, or hide one that did. So
//! every error that is not known to be definite is indefinite, including error replies with an unknown prefix.

pub use crate::history::MISMATCH;

use crate::history::{EventType, Outcome};
use serde_json::Value;
use std::io;

/// The beginning of the error in the history if an answer does not fit its request.
pub const UNEXPECTED: &str = "unexpected reply";

/// The beginning of the error in the history if a call has run out of time.
#[doc(hidden)]
pub const TIMEOUT: &str = "timeout";

/// The error of a compare-and-set that has read another value, which may be stale. Unlike [`MISMATCH`], it claims nothing.
pub const UNCONFIRMED_MISMATCH: &str = "unconfirmed mismatch";

/// The reason why a call returned no usable reply.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The connection could not be opened, so nothing was sent.
    #[error("no connection: {0}")]
    NotConnected(io::Error),
    /// The connection was lost before any part of the request was written.
    #[error("connection lost before the request was sent: {0}")]
    NotSent(io::Error),
    /// The connection was not opened within the timeout, so nothing was sent.
    #[error("{TIMEOUT} while connecting")]
    ConnectTimeout,
    /// The call failed while the client still read what it was going to change.
    #[error("nothing was written: {0}")]
    NotWritten(Box<CallError>),
    /// Each node redirected the request to another one, so none executed it.
    #[error("moved {0} times")]
    MovedOften(u32),
    /// A node redirected the request to an address that is not a node's. The request was not executed.
    #[error("moved to an unknown place: {0}")]
    MovedNowhere(String),
    /// The node replied that it cannot serve at present. The operation was not executed.
    #[error("{0}")]
    Unavailable(String),
    /// The node refused the operation, which was not executed.
    #[error("{0}")]
    Refused(String),
    /// The node replied with another error. The operation may have been executed.
    #[error("{0}")]
    Unclear(String),
    /// The connection was lost after a part of the request had been written.
    #[error("connection lost: {0}")]
    Lost(io::Error),
    /// No reply was received within the timeout.
    #[error("{TIMEOUT}")]
    Timeout,
    /// The received bytes are not a valid reply.
    #[error("garbled reply: {0}")]
    Garbled(String),
}

impl CallError {
    /// Returns whether the error proves that the operation was not executed and never will be.
    pub fn is_definite(&self) -> bool {
        match self {
            CallError::NotConnected(_)
            | CallError::NotSent(_)
            | CallError::ConnectTimeout
            | CallError::NotWritten(_)
            | CallError::MovedOften(_)
            | CallError::MovedNowhere(_)
            | CallError::Unavailable(_)
            | CallError::Refused(_) => true,
            CallError::Unclear(_) | CallError::Lost(_) | CallError::Timeout | CallError::Garbled(_) => false,
        }
    }

    /// Returns the error of a call that had not written anything yet.
    pub fn before_writing(self) -> CallError {
        if self.is_definite() { self } else { CallError::NotWritten(Box::new(self)) }
    }

    /// Returns whether the node currently cannot serve, so that the client should try another one.
    pub fn is_unavailable(&self) -> bool {
        self.is_definite() && !matches!(self, CallError::Refused(_))
    }
}

/// The result of an operation, from which its completion event is made.
#[derive(Clone, Debug, PartialEq)]
pub struct Completion {
    pub outcome: Outcome,
    /// The result (see [`crate::history::Event::value`]).
    pub value: Value,
    /// The reason why the outcome is not `ok`.
    pub error: Option<String>,
    /// The current value that a failed compare-and-set found.
    pub found: Option<Value>,
}

impl Completion {
    /// Creates the completion of a successful operation.
    pub fn ok(value: Value) -> Completion {
        Completion { outcome: Outcome::Ok, value, error: None, found: None }
    }

    /// Creates the completion of a compare-and-set whose comparison failed because the current value was `found`.
    pub fn mismatch(value: Value, found: Value) -> Completion {
        Completion { outcome: Outcome::Fail, value, error: Some(MISMATCH.to_owned()), found: Some(found) }
    }

    /// The same for an operation that does not tell which value it found.
    #[doc(hidden)]
    pub fn unmet(value: Value) -> Completion {
        Completion { found: None, ..Completion::mismatch(value, Value::Null) }
    }

    /// Creates the completion for a reply that does not fit the request. It is unknown whether the request was
    /// executed.
    pub fn unexpected(value: Value, reply: &impl std::fmt::Debug) -> Completion {
        let error = Some(format!("{UNEXPECTED}: {reply:?}"));
        Completion { outcome: Outcome::Info, value, error, found: None }
    }

    /// Creates the completion of an operation with the argument `value` whose call failed.
    pub fn error(value: Value, error: &CallError) -> Completion {
        let outcome = if error.is_definite() { Outcome::Fail } else { Outcome::Info };
        Completion { outcome, value, error: Some(error.to_string()), found: None }
    }

    /// Returns the type of the completion event.
    pub fn event_type(&self) -> EventType {
        match self.outcome {
            Outcome::Ok => EventType::Ok,
            Outcome::Fail => EventType::Fail,
            Outcome::Info => EventType::Info,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn io_error() -> io::Error {
        io::Error::from(io::ErrorKind::ConnectionReset)
    }

    #[test]
    fn only_what_proves_that_nothing_happened_is_a_failure() {
        let table = [
            (CallError::NotConnected(io_error()), Outcome::Fail),
            (CallError::NotSent(io_error()), Outcome::Fail),
            (CallError::ConnectTimeout, Outcome::Fail),
            (CallError::NotWritten(Box::new(CallError::Timeout)), Outcome::Fail),
            (CallError::MovedOften(5), Outcome::Fail),
            (CallError::MovedNowhere("nowhere".to_string()), Outcome::Fail),
            (CallError::Unavailable("no leader".to_string()), Outcome::Fail),
            (CallError::Refused("syntax error".to_string()), Outcome::Fail),
            (CallError::Unclear("the leadership was lost".to_string()), Outcome::Info),
            (CallError::Lost(io_error()), Outcome::Info),
            (CallError::Timeout, Outcome::Info),
            (CallError::Garbled("?".to_string()), Outcome::Info),
        ];
        for (error, outcome) in table {
            assert_eq!(Completion::error(json!(["k1", 1]), &error).outcome, outcome, "{error:?}");
        }
    }

    #[test]
    fn a_client_leaves_nodes_that_cannot_serve_and_stays_with_one_that_refuses() {
        assert!(CallError::NotConnected(io_error()).is_unavailable());
        assert!(CallError::Unavailable("no leader".to_string()).is_unavailable());
        assert!(!CallError::Refused("syntax error".to_string()).is_unavailable());
        assert!(!CallError::Timeout.is_unavailable());
    }
}
