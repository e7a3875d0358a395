//! Client programs, in any language. A program reads one request per line from its standard input, and writes one answer
//! per line to its standard output, in the protocol of Maelstrom's clients
//! (<https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md>).
//!
//! Each process has a program of its own. After an unknown outcome, the program is replaced, because it may still be
//! waiting for the system, and its late answer must not be taken for that to another request. No program serves a second
//! process: its old connection could hide that a node accepts no new ones, or show the final reads an open transaction.

mod client;
mod log;
mod message;
mod operation;
mod piped;
mod running;

pub use client::{ProgramClient, ProgramCommand};
pub use log::ClientLog;
pub(crate) use message::{ErrorReply, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, Reply};
pub use operation::all_requests;
pub(crate) use operation::{KINDS, completion, element, field_names, fields_with_kind};
pub use operation::{REQUESTS, request_type};
pub(crate) use operation::{ROWS, operation_names};
pub use piped::PipedClient;
