//! Checks what the clients of a concurrent system saw: for linearizability, for the isolation of transactions, and for
//! other guarantees. A violation comes with its proof.
//!
//! Begin with [`check`]. To check an object of your own, define its state and its step function:
//!
//! ```
//! use std::time::Duration;
//! use whitewater_checker::{Budget, Call, Specification, Verdict, check};
//!
//! /// Hands out the numbers 0, 1, 2, ..., as many as a client asks for. The answer is the first of them.
//! struct Tickets;
//!
//! impl Specification for Tickets {
//!     type State = u32;
//!     type Input = u32;
//!     type Output = u32;
//!
//!     fn initial(&self) -> u32 {
//!         0
//!     }
//!
//!     fn step(&self, next: &u32, count: &u32, first: Option<&u32>) -> Option<u32> {
//!         first.is_none_or(|first| first == next).then_some(next + count)
//!     }
//! }
//!
//! let ms = Duration::from_millis;
//! let mut history = vec![
//!     Call::unanswered(1, ms(0), 2),          // Client 1 asks for two tickets, and its request times out.
//!     Call::answered(2, ms(1)..ms(4), 1, 2),  // Client 2 asks for one, and gets the number 2.
//! ];
//! assert_eq!(check(&Tickets, &history, Budget::default()).verdict, Verdict::Valid);
//!
//! history.push(Call::answered(3, ms(5)..ms(6), 1, 0));
//! let result = check(&Tickets, &history, Budget::default());
//! assert_eq!(result.verdict, Verdict::Invalid);
//! println!("{}", result.violations[0].explanation.join("\n"));
//! ```
//!
//! Registers, sets, counters, queues, locks and transactions have their own checkers, which are faster and give shorter
//! proofs. A [`Checker`] is a function from a [`Record`] to a [`Verdict`]: it does not access a cluster, a clock or
//! files. [`reader`] reads the operations of a record from the files of Jepsen and others.
//!
//! The modules, in reading order. Each imports only those above it:
//! - [`history`]: events, the operations that they form, and the traces of Raft nodes.
//! - `record`: what the checkers judge.
//! - `witness`, `verdict`: the result of a checker, and the evidence for it.
//! - `text`, `values`, `keyed`, `access`: how operations are read, and how explanations name what is in them.
//! - `impossible`: the violation of an answer that no object of its kind can give.
//! - `remark`, `visibility`: facts that are no violation, but belong in the verdict line.
//! - `sessions`: the operations of a process that a system must keep in order.
//! - [`objects`]: sequential specifications, with which histories are compared.
//! - [`linearizability`]: the search for an order of the operations on each object.
//! - `ordering`: the search for an order that need not keep real time.
//! - [`transactions`]: the search for cycles of dependencies between transactions.
//! - [`promise`]: the consistency that a system may promise, with the checkers of sequential and eventual consistency.
//! - `invariants`: properties that are checked without a search, such as that no element is lost.
//! - `durability`: the final reads of a run show every acknowledged commit.
//! - [`raft_safety`]: the properties of Raft, checked against the traces of the nodes.
//! - [`raft_messages`]: the same for any Raft, from the messages between its nodes.
//! - `service`: when and how well clients were served, and what the run exercised.
//! - [`assertions`]: what the programs under test have checked themselves.
//! - `results`: the contents of `results.json`.
//! - [`judge`](mod@judge): runs all checkers and combines their verdicts.
//! - [`reader`], [`synthetic`]: histories from files, and generated ones.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod access;
pub mod assertions;
#[doc(hidden)]
pub mod deprecated;
mod durability;
pub mod history;
mod impossible;
mod invariants;
pub mod judge;
mod keyed;
pub mod linearizability;
#[doc(hidden)]
pub mod memory;
#[doc(hidden)]
pub mod number;
pub mod objects;
mod ordering;
#[doc(hidden)]
pub mod parallel;
pub mod promise;
#[doc(hidden)]
pub mod property;
#[doc(hidden)]
pub mod protobuf;
pub mod raft_messages;
pub mod raft_safety;
pub mod reader;
mod record;
mod remark;
mod results;
pub mod seed;
mod service;
mod sessions;
mod sort;
pub mod synthetic;
mod text;
pub mod transactions;
mod values;
mod verdict;
mod visibility;
mod witness;

#[doc(hidden)]
#[allow(deprecated)]
pub use deprecated::{availability, root::*};
pub use durability::{Durability, WriteOrder};
#[doc(hidden)]
pub use impossible::IMPOSSIBLE_VALUE;
pub use invariants::{
    AtLeastOnce, Bank, BankTotal, Broadcast, FifoQueue, LongFork, MessageLog, RecordCheck, SessionGuarantees, Sessions,
    SetFull, TotalQueue, UniqueIds, WriteCycles,
};
#[doc(hidden)]
pub use invariants::{ChangeStream, Jobs, Kafka, Leases, Patience, replicas};
pub use judge::judge;
pub use linearizability::{Call, Linearizability, Specification, check};
pub use raft_safety::{RaftSafety, parse};
pub use record::{NodeTrace, Record};
pub use remark::Remark;
pub use results::{Aftermath, Obstacles, Results};
pub use service::{
    Availability, AvailabilityRule, AvailabilityWindow, ElectionsRule, Gap, Performance, Recovery, Situation,
    Staleness, Stats, availability, coverage, performance, stats,
};
#[doc(hidden)]
pub use service::{LIMITS, SURVIVAL, SituationKind, is_served, outlived, protocol_coverage, standstills};
pub use transactions::Transactions;
pub use verdict::{CheckResult, Verdict, Violation};
#[doc(hidden)]
pub use visibility::unseen_writes;
pub use witness::{
    DeadEnd, Impossible, Precedence, Witness, WitnessEdge, WitnessEvent, WitnessOperation, WitnessOrder,
};

/// The limits of a checker. If it reaches one of them, its verdict is [`Verdict::Unknown`].
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    /// The number of search steps; a search takes 10⁶ to 10⁷ of them per second. Steps are counted, rather than time,
    /// so that a verdict does not depend on the speed of the machine.
    pub steps: u64,
    /// The memory for configurations that the search has visited, in bytes.
    pub bytes: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Budget { steps: 50_000_000, bytes: 1 << 30 }
    }
}

/// A check of one property, or of a family of related properties.
pub trait Checker: Send + Sync {
    /// Returns the name of the checker on the command line and in `results.json`.
    fn name(&self) -> &'static str;
    /// Describes the checked property in one sentence.
    fn summary(&self) -> &'static str {
        ""
    }
    fn check(&self, record: &Record, budget: Budget) -> CheckResult;
    /// Returns how many rounds of final reads the checker needs.
    fn rounds(&self) -> Rounds {
        Rounds::One
    }
    /// Returns the operations of the next round of final reads, or none if the record is enough for a verdict. A run
    /// performs them at each node.
    fn further_operations(&self, _record: &Record) -> Vec<history::Invocation> {
        Vec::new()
    }
    /// Returns how far the final reads have come through data that takes many rounds to read.
    #[doc(hidden)]
    fn backlog(&self, _record: &Record) -> Backlog {
        Backlog::default()
    }
    /// Returns what the verdict line has to add if the record is valid.
    fn remarks(&self, _record: &Record) -> Vec<Remark> {
        Vec::new()
    }
    #[doc(hidden)]
    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::Nothing
    }
}

/// The violations in a prefix of a history that no later event can take back. In a prefix, open operations have an unknown
/// outcome, and [`Record::workload_end`] is `u64::MAX`.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnPrefix {
    Nothing,
    All,
    AllBut(property::Property),
}

impl OnPrefix {
    pub fn includes(self, violation: &Violation) -> bool {
        match self {
            OnPrefix::Nothing => false,
            OnPrefix::All => true,
            OnPrefix::AllBut(property) => violation.property != property.name(),
        }
    }
}

#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct Backlog {
    /// A count that cannot grow for ever. While it grows, the final reads get more time.
    pub progress: u64,
    /// The limit that is missed if their time ends now.
    pub failure: Option<String>,
    /// The requests that may still get items which count as lost by now.
    pub overdue: Vec<history::Invocation>,
}

/// How often a run reads its data after the faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rounds {
    One,
    /// As long as there are [`Checker::further_operations`].
    UntilDecided,
    /// The same, and every node has to answer, because the checker compares the nodes.
    UntilNodesAgree,
}

impl Checker for std::sync::Arc<dyn Checker> {
    fn name(&self) -> &'static str {
        (**self).name()
    }

    fn summary(&self) -> &'static str {
        (**self).summary()
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        (**self).check(record, budget)
    }

    fn rounds(&self) -> Rounds {
        (**self).rounds()
    }

    fn further_operations(&self, record: &Record) -> Vec<history::Invocation> {
        (**self).further_operations(record)
    }

    fn backlog(&self, record: &Record) -> Backlog {
        (**self).backlog(record)
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        (**self).remarks(record)
    }

    fn on_prefix(&self) -> OnPrefix {
        (**self).on_prefix()
    }
}
