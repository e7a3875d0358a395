//! Generators, which decide what clients do next. They are pure functions of a seed, of the times passed to them, and
//! of the completions. The same seed and the same sequence of calls give the same operations. A whole run is not
//! exactly repeatable, because the replies of a real cluster differ.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod pace;
mod sequence;

pub use crate::history::Invocation;
pub use pace::{Idle, Stagger, TimeLimit};
pub use sequence::Sequence;

use crate::history::{Event, ProcessId};

pub trait Generator: Send {
    /// Returns the next operation for `process`, which is idle at `now_ns` (since the start of the run).
    fn next(&mut self, now_ns: u64, process: ProcessId) -> Next;

    /// Lets the next operation come at once, besides those of the rate.
    fn hurry(&mut self) {}

    /// Informs the generator of a completion (`ok`, `fail` or `info`), so that later operations can depend on the
    /// result.
    fn complete(&mut self, _completion: &Event) {}

    /// Returns the operations to run after the cluster has recovered. They observe whether operations of unknown
    /// outcome took effect.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        Vec::new()
    }
}

/// A generator's decision.
#[derive(Clone, Debug, PartialEq)]
pub enum Next {
    /// Invoke this operation.
    Invoke(Invocation),
    /// No process has anything to do before this time (ns since the start of the run). Ask again then.
    Wait(u64),
    /// There are no more operations for any process.
    Done,
}
