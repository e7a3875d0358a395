//! RESP, the protocol of Redis. [`RespClient`] sends commands. [`OperationClient`] performs operations, which a
//! [`RespMapping`] translates into commands.

mod client;
mod command;
mod connection;
mod dump;
mod error_reply;
mod mapping;
mod reply;
mod script;
mod standard;

pub use client::{RespAnswer, RespClient};
pub use command::Command;
pub use connection::RespConnection;
pub use error_reply::ErrorReply;
pub use mapping::{OperationClient, RespMapping};
pub use reply::{Garbled, Reply, ReplyReader};
pub use script::{ScriptClient, compare_and_set};
pub use standard::StandardMapping;
pub use standard::{number, word};
