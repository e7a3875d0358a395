//! The protocol of Kafka. Each frame has its size in front. A broker answers the requests of a connection in their order, and
//! repeats the correlation ID of each. The layouts are those of the schemas in `kafka-clients.jar` 4.4.
//!
//! The crate `kafka-protocol` is not used, because it reserves memory for any count that a frame claims. One damaged frame would
//! then end the test.

mod api;
mod code;
mod exchange;
mod refusal;
mod request;
pub mod wire;

pub(crate) use api::Api;
pub use code::Code;
pub(crate) use code::codes_of;
pub use exchange::KafkaExchange;
pub use request::{Request, Requests};

/// The bytes before a frame that give its size.
const SIZE_BYTES: usize = 4;
/// A larger request is not held back. By default, a producer sends at most 1 MiB.
const FRAME_BYTES_MAX: usize = 16 << 20;

#[cfg(test)]
mod tests;
