//! The protocols in which a fault can answer a request. All code here is a function of the bytes that it gets, so the
//! simulator and the switch of real runs share it. It is internal to Whitewater, and may change in any version.
//!
//! | module | job |
//! | --- | --- |
//! | `http` | finds the heads and the ends of HTTP/1.1 messages (RFC 9112) |
//! | `s3` | the calls of S3, and the XML of its answers |
//! | `kafka` | the frames of Kafka's protocol, and the error codes that a broker may give |
//! | `request`, `unreadable` | tell the protocols apart |
//! | `kind` | gives requests names without their IDs |
//! | `answer` | the faults, and the requests that they fit |
//! | `exchange` | carries one request and its answer through a fault |

#![doc(hidden)]

mod answer;
mod exchange;
mod http;
pub mod kafka;
mod kind;
mod request;
mod s3;
mod unreadable;

pub use answer::{Answer, Status, is_injected};
pub use exchange::{End, Exchange, Output, Plan};
pub use http::is_interim;
pub use kafka::Code;
pub use kind::{Access, RequestKind};
pub use request::{Request, Requests};
pub use s3::RestOfPage;
pub use unreadable::Unreadable;
