//! A generator for a fixed list of operations, such as the final reads of a run.

use super::{Generator, Invocation, Next};
use crate::history::ProcessId;
use std::collections::VecDeque;

/// Returns the operations of a list, in order, to whichever process is idle.
#[derive(Clone, Debug, Default)]
pub struct Sequence(VecDeque<Invocation>);

impl Sequence {
    pub fn new(invocations: impl IntoIterator<Item = Invocation>) -> Sequence {
        Sequence(invocations.into_iter().collect())
    }
}

impl Generator for Sequence {
    fn next(&mut self, _now_ns: u64, _process: ProcessId) -> Next {
        self.0.pop_front().map_or(Next::Done, Next::Invoke)
    }
}
