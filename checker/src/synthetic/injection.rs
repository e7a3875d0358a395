//! Violations that can be injected into a generated history. Each consists of a few consecutive operations of one
//! client on one key. Their values are not written by any other operation, and no event of another client is between
//! them. So these operations alone prove the violation.

use super::{Action, Synthetic};
use crate::history::{EventType, ProcessId};

/// A kind of violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Injection {
    /// Two writes are acknowledged, one after the other. Then the value of the first one is read, although the second
    /// one took effect.
    StaleRead,
    /// The same events as in a stale read, but the second write never took effect: all later reads return the first
    /// value.
    LostWrite,
    /// A value is read that was never written.
    PhantomRead,
    /// A value is read before its write begins.
    FutureRead,
    /// Two compare-and-sets that expect the same value succeed, although it was written only once.
    DoubleCas,
}

impl Injection {
    pub const ALL: [Injection; 5] = [
        Injection::StaleRead,
        Injection::LostWrite,
        Injection::PhantomRead,
        Injection::FutureRead,
        Injection::DoubleCas,
    ];

    /// Returns the name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Injection::StaleRead => "stale-read",
            Injection::LostWrite => "lost-write",
            Injection::PhantomRead => "phantom-read",
            Injection::FutureRead => "future-read",
            Injection::DoubleCas => "double-cas",
        }
    }

    /// Returns the number of operations.
    pub fn operations(self) -> u64 {
        match self {
            Injection::PhantomRead => 1,
            Injection::FutureRead => 2,
            Injection::StaleRead | Injection::LostWrite | Injection::DoubleCas => 3,
        }
    }
}

impl Synthetic {
    /// Adds the operations of an injected violation by `process` to the script, and updates the register to the value
    /// that they leave.
    pub(super) fn inject(&mut self, injection: Injection, process: ProcessId, key: u32) {
        let (first, second, third) = (self.fresh_value(), self.fresh_value(), self.fresh_value());
        let cas = |new: u64| Action::Cas { old: first, new, found: None };
        let before = self.registers[key as usize];
        let (actions, after): (Vec<Action>, u64) = match injection {
            Injection::StaleRead => (vec![Action::Write(first), Action::Write(second), Action::Read(first)], second),
            Injection::LostWrite => (vec![Action::Write(first), Action::Write(second), Action::Read(first)], first),
            Injection::PhantomRead => (vec![Action::Read(first)], before),
            Injection::FutureRead => (vec![Action::Read(first), Action::Write(first)], first),
            Injection::DoubleCas => (vec![Action::Write(first), cas(second), cas(third)], third),
        };
        self.registers[key as usize] = after;
        let events =
            actions.into_iter().flat_map(|action| [EventType::Invoke, EventType::Ok].map(|kind| (kind, action)));
        self.script.extend(events.map(|(kind, action)| (process, key, kind, action)));
    }
}
