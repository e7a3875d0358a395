//! Messages between nodes, over TCP.
//!
//! A node opens a connection to each of its peers, and sends only on the connections that it has opened. Responses
//! arrive on the connection that the peer has opened. So each direction of a link is a separate connection, and can be
//! cut separately. Each message is a frame of its own and names its sender. Any subset of complete frames is a valid
//! stream, as Raft expects of a network that may lose messages.
//!
//! A connection to a peer that may not know the sender begins with a greeting, so that the peer can answer. Founders
//! exchange introductions before they send messages. Refusals are the only frames that go in the opposite direction of
//! a connection. They give the reason why a frame was refused, and may be lost as well.
//!
//! The transport is deliberately unreliable. It drops messages if there is no connection, or if too much data is
//! waiting. Raft repeats all important messages, and an old message is worth less than the memory that it occupies.

mod counts;
mod frame;
mod outbox;
mod passport;
mod receiver;
mod sender;

pub use counts::LinkCounts;
pub use frame::{Frame, FrameError, Greeting, Introduction, Knowledge, PAYLOAD_BYTES_MAX, decode, encode};
pub use passport::{OwnStamp, Passport, Reason, Refusal, Stamp};
pub use receiver::{Verdict, receive};
pub use sender::Sender;
