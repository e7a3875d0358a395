//! The replicated state machine: strings, lists and sets under keys, with the semantics of Redis.
//!
//! Every replica applies the same [`Command`]s in the same order, and must reach the same [`Store`] and return the same
//! [`Reply`]. So a command that fails returns an error and changes nothing, and nothing here depends on the time, on
//! randomness or on the order of a hash table. A [`Query`] changes nothing, and goes through the log only as a part of
//! a transaction.
//!
//! The other types of Redis are not supported. Keys cannot expire, because replicas do not share a clock.

mod chunked_map;
pub mod command;
mod cost;
mod glob;
mod keyspace;
pub mod query;
pub mod reply;
mod scan;
pub mod session;
pub mod snapshot;
pub mod store;
mod text;
mod value;

pub use command::{Change, Command, Condition, DecodeError, EncodedCommand, End, Operation, Transaction, Work};
pub use cost::Budget;
pub use query::Query;
pub use reply::Reply;
pub use scan::Scan;
pub use snapshot::{RestoreError, Snapshot};
pub use store::{Size, Store, parse_integer};
