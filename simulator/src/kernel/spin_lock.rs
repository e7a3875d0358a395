//! Keeps a run exact and quick if a thread pauses while it holds a spin lock.
//!
//! `spin.rs` recognizes only loops whose values change by constant amounts, and needs real time for that. A lock with a random
//! or growing backoff is no such loop, but it has an instruction like `pause`. So a preemption gives each of these *hints* a
//! breakpoint that stays, and counts the hits. Both ways end the pauses of the node.

use super::Kernel;
use crate::{CodePlace, clock::MICROSECOND, cpu::HINT_BYTES};
use rustc_hash::FxHashSet;
use std::mem;

/// A mutex that sleeps in the end spins less often than this.
const HITS_MAX: u32 = 1000;
/// The time for which a thread that spins makes way for the others.
const YIELD_TIME: i64 = 10 * MICROSECOND;

/// The addresses of the hints in a process.
#[derive(Default)]
pub struct Hints {
    pub watched: FxHashSet<u64>,
    /// A thread has spun at these for another reason than a pause, so they have no breakpoint until the next system call.
    lifted: Vec<u64>,
    /// The hits since the last system call.
    hits: u32,
}

impl Kernel {
    /// Handles a hit if it is at a hint, and returns whether it has. The thread then stands after the instruction.
    pub(super) fn pass_hint(&mut self, address: u64, place: CodePlace) -> bool {
        let Some(owner) = self.preempted_node() else { return false };
        let hints = &mut self.process().preempted.hints;
        if !hints.watched.contains(&address) {
            return false;
        }
        hints.hits += 1;
        if hints.hits > HITS_MAX {
            if self.release_for_spin().is_none_or(|released| released == 0) {
                let hints = &mut self.process().preempted.hints;
                hints.watched.remove(&address);
                hints.lifted.push(address);
                return false;
            }
            self.process().preempted.hints.hits = 0;
            self.thread().pause = Some(super::preemption::Paused { until: self.now + YIELD_TIME, owner, place });
        }
        self.thread().tracee.jump(address + HINT_BYTES);
        true
    }

    /// Begins a new count, because the current thread makes a system call.
    pub(super) fn reset_hints(&mut self) {
        let hints = &mut self.process().preempted.hints;
        hints.hits = 0;
        for address in mem::take(&mut hints.lifted) {
            if self.set_breakpoint(address).is_some() {
                self.process().preempted.hints.watched.insert(address);
            }
        }
    }
}
