//! Checkers: functions from the [`Record`] of a run to a [`Verdict`], with the [`Violation`]s that support it. The
//! result depends on the record alone: a checker does not access the cluster, a clock or files.
//!
//! The modules, in reading order. Each imports only those above it:
//! - `record`: what the checkers judge.
//! - `witness`, `verdict`: the result of a checker, and the evidence for it.
//! - `text`, `values`, `keyed`: how operations are read, and how explanations name what is in them.
//! - `impossible`: the violation of an answer that no object of its kind can give.
//! - [`objects`]: sequential specifications, with which histories are compared.
//! - [`linearizability`]: the search for an order of the operations on each object.
//! - [`transactions`]: the search for cycles of dependencies between transactions.
//! - `invariants`: properties that are checked without a search, such as that no element is lost.
//! - [`raft_safety`]: the properties of Raft, checked against the traces of the nodes.
//! - `service`: when and how well clients were served, and what the run exercised.
//! - `results`: the contents of `results.json`.
//! - [`judge`](mod@judge): runs all checkers and combines their verdicts.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod impossible;
mod invariants;
pub mod judge;
mod keyed;
pub mod linearizability;
pub mod objects;
pub mod raft_safety;
mod record;
mod results;
mod service;
mod text;
pub mod transactions;
mod values;
mod verdict;
mod witness;

pub use impossible::IMPOSSIBLE_VALUE;
pub use invariants::{
    Bank, FifoQueue, LongFork, RecordCheck, SessionGuarantees, Sessions, SetFull, TotalQueue, UniqueIds,
};
pub use judge::judge;
pub use linearizability::Linearizability;
pub use raft_safety::{RaftSafety, parse};
pub use record::{NodeTrace, Record};
pub use results::{Aftermath, Results};
pub use service::{
    Availability, AvailabilityRule, AvailabilityWindow, ElectionsRule, Gap, Performance, Recovery, Situation,
    Staleness, Stats, availability, coverage, performance, stats,
};
pub(crate) use service::{SURVIVAL, outlived, standstills};
pub use transactions::Transactions;
pub use verdict::{CheckResult, Verdict, Violation};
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
}
