//! The operations of [`crate::Counter`], with reads that each client's home node answers from its own state.
//!
//! Such reads may be stale, and are stale behind a partition. The staleness is measured. The guarantees that the nodes
//! do give are checked:
//! - Until a node restarts, no client reads an older version from it than before, because a node keeps what it has
//!   applied.
//! - Additions are linearizable, because only the leader answers them.
//!
//! The reads can also be checked against the stronger guarantee: the history is one of counters, so `check
//! history.jsonl --model counter` reports each stale read as a violation.

use crate::{additions::Additions, counter::ADD, part::Part};
use whitewater_engine::{
    client::{DataType, OperationKind, ReadConsistency},
    workload::Workload,
};
use whitewater_model::{
    checker::{Checker, SessionGuarantees, Sessions, Staleness, objects::ObjectKind},
    generator::Generator,
    test::RunSpec,
};

const ADDITIONS: Part = Part { name: "linearizability", functions: &[ADD], kind: ObjectKind::Counter };

#[derive(Clone, Copy, Debug, Default)]
pub struct StaleRead;

impl Workload for StaleRead {
    fn name(&self) -> &'static str {
        "stale-read"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Data(DataType::Counter)
    }

    fn reads(&self) -> ReadConsistency {
        ReadConsistency::Stale
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Additions::new(test, ADD, |_| 1).with_mere_readers())
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        let guarantees = SessionGuarantees { sessions: Sessions::ProcessesAtNodes, ..SessionGuarantees::default() };
        vec![Box::new(guarantees), Box::new(Staleness), Box::new(ADDITIONS)]
    }
}

#[cfg(test)]
mod tests;
