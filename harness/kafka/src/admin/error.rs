//! The failures of a request, and the error codes of brokers.

use std::{fmt, io};
use whitewater_model::outcome::CallError;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("no connection: {0}")]
    NotConnected(io::Error),
    /// The request was not sent, because its broker is not known.
    #[error("no broker is known for the request: {0}")]
    NoBroker(Box<Error>),
    #[error("a broker advertises the host `{0}`, which is no node; let it advertise {{host}}")]
    UnknownHost(String),
    #[error("connection lost: {0}")]
    Lost(io::Error),
    #[error("timeout")]
    Timeout,
    #[error("{0}")]
    Code(Code),
    #[error("the response to {0} cannot be read")]
    Garbled(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Code(pub i16);

const NAMES: [(i16, &str); 33] = [
    (-1, "UNKNOWN_SERVER_ERROR"),
    (1, "OFFSET_OUT_OF_RANGE"),
    (2, "CORRUPT_MESSAGE"),
    (3, "UNKNOWN_TOPIC_OR_PARTITION"),
    (5, "LEADER_NOT_AVAILABLE"),
    (6, "NOT_LEADER_OR_FOLLOWER"),
    (7, "REQUEST_TIMED_OUT"),
    (10, "MESSAGE_TOO_LARGE"),
    (14, "COORDINATOR_LOAD_IN_PROGRESS"),
    (15, "COORDINATOR_NOT_AVAILABLE"),
    (16, "NOT_COORDINATOR"),
    (19, "NOT_ENOUGH_REPLICAS"),
    (20, "NOT_ENOUGH_REPLICAS_AFTER_APPEND"),
    (22, "ILLEGAL_GENERATION"),
    (25, "UNKNOWN_MEMBER_ID"),
    (27, "REBALANCE_IN_PROGRESS"),
    (35, "UNSUPPORTED_VERSION"),
    (38, "INVALID_REPLICATION_FACTOR"),
    (45, "OUT_OF_ORDER_SEQUENCE_NUMBER"),
    (46, "DUPLICATE_SEQUENCE_NUMBER"),
    (47, "INVALID_PRODUCER_EPOCH"),
    (48, "INVALID_TXN_STATE"),
    (49, "INVALID_PRODUCER_ID_MAPPING"),
    (51, "CONCURRENT_TRANSACTIONS"),
    (59, "UNKNOWN_PRODUCER_ID"),
    (69, "GROUP_ID_NOT_FOUND"),
    (79, "MEMBER_ID_REQUIRED"),
    (87, "INVALID_RECORD"),
    (88, "UNSTABLE_OFFSET_COMMIT"),
    (90, "PRODUCER_FENCED"),
    (110, "FENCED_MEMBER_EPOCH"),
    (113, "STALE_MEMBER_EPOCH"),
    (120, "TRANSACTION_ABORTABLE"),
];

impl Code {
    pub const NONE: Code = Code(0);
    pub const OUT_OF_RANGE: Code = Code(1);
    pub const UNKNOWN_TOPIC: Code = Code(3);
    pub const NO_LEADER: Code = Code(5);
    pub const FEW_REPLICAS: Code = Code(19);
    pub const TOPIC_EXISTS: Code = Code(36);
    pub const UNKNOWN_GROUP: Code = Code(69);

    /// Returns whether it tells a producer that another one has taken its place.
    pub fn is_fencing(self) -> bool {
        matches!(self.0, 47 | 90)
    }

    /// Returns whether each member or producer gets it in the usual course of things.
    pub fn is_routine(self) -> bool {
        matches!(self.0, 0 | 27 | 51 | 79)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match NAMES.iter().find(|(number, _)| *number == self.0) {
            Some((_, name)) => f.write_str(name),
            None => write!(f, "the error code {}", self.0),
        }
    }
}

impl From<Error> for CallError {
    fn from(error: Error) -> CallError {
        match error {
            Error::NotConnected(error) => CallError::NotConnected(error),
            // A broker gives these before it appends. It can give NOT_LEADER_OR_FOLLOWER afterwards, too.
            Error::NoBroker(_) | Error::UnknownHost(_) | Error::Code(Code::UNKNOWN_TOPIC | Code::FEW_REPLICAS) => {
                CallError::Unavailable(error.to_string())
            }
            Error::Lost(error) => CallError::Lost(error),
            Error::Timeout => CallError::Timeout,
            Error::Code(_) => CallError::Unclear(error.to_string()),
            Error::Garbled(_) => CallError::Garbled(error.to_string()),
        }
    }
}
