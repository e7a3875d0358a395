//! The data model of a run: the client [`Event`]s and the [`Operation`]s that they form, the injected [`Fault`]s, and
//! the protocol [`trace`] of each node. This module contains only values and functions of values. Reading and writing
//! files is the task of [`crate::reader`].

mod event;
mod fault;
mod invocation;
mod moment;
mod occurrences;
mod operation;
mod process_state;
mod processes;
mod proxy_cost;
mod recent;
pub mod trace;

/// The key of all operations in a history without keys.
pub const ONLY_KEY: &str = "register";

pub use event::{Event, EventIndex, EventType, Process, ProcessId};
pub use fault::{Effect, Evidence, Fault, Link};
pub use invocation::Invocation;
pub use moment::{event_number, merged, numbered};
pub use occurrences::Occurrences;
pub use operation::{MISMATCH, Operation, Outcome, Pairing, RecordError, Shared, pair};
pub use process_state::ProcessState;
pub use processes::Processes;
pub use proxy_cost::ProxyCost;
pub(crate) use recent::Recent;
