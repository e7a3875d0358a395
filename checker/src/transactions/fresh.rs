//! Judges transactions on lists by what READ COMMITTED means on a single SQL server.
//!
//! Adya's read-committed allows a read of any old version. A server commits each transaction at one moment between its
//! invocation and its completion, and each step sees its row as it is at some moment between the start of its transaction
//! and that commit. [`moments`] builds the graph of these moments, in which each cycle is a violation.
//!
//! Each row of a `select` has a moment of its own, because a locking read may wait for one row after it has read another.

mod moments;
mod words;

use super::cycles::Search;
use super::graph::reason;
use super::list_append::Lists;
use super::{History, Judgement, KeyType, Model, SEARCH_STEPS_MAX, checked, judge_by, too_large};
use crate::{Budget, CheckResult, Checker, OnPrefix, Record, Verdict, sessions::sessions};
use moments::{Moments, STATEMENTS};

/// A promise of read-committed with fresh reads, and its checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fresh {
    /// The moments of the steps of a transaction may have any order. InnoDB's REPEATABLE READ needs that for a transaction
    /// that writes: it mixes reads from a snapshot with steps on the newest version.
    ReadCommitted,
    /// The moments have the order of the statements.
    MonotonicAtomicView,
    /// As `ReadCommitted`, but all steps of a transaction that only reads have one moment. InnoDB's REPEATABLE READ keeps that.
    SnapshotReads,
}

impl Fresh {
    /// All promises. The weakest comes last.
    pub const ALL: [Fresh; 3] = [Fresh::MonotonicAtomicView, Fresh::SnapshotReads, Fresh::ReadCommitted];

    /// Returns the name on the command line.
    pub fn promise_name(self) -> &'static str {
        match self {
            Fresh::ReadCommitted => "fresh-read-committed",
            Fresh::MonotonicAtomicView => "fresh-monotonic-atomic-view",
            Fresh::SnapshotReads => "fresh-snapshot-reads",
        }
    }

    /// Describes in a sentence what the promise demands.
    pub fn promise_summary(self) -> &'static str {
        match self {
            Fresh::ReadCommitted => "read-committed, and a transaction sees all that was committed before it began",
            Fresh::MonotonicAtomicView => {
                "fresh-read-committed, and a statement sees each commit that an earlier one saw"
            }
            Fresh::SnapshotReads => "fresh-read-committed, and a transaction that only reads sees one snapshot",
        }
    }

    /// Adds the violations of this promise to the judgement of a history that keeps read-committed.
    fn judge(self, history: &History, budget: Budget, judgement: &mut Judgement) {
        let mut lists = Lists::new(history, false);
        lists.find_rows();
        let (moments, graph) = Moments::with_graph(history, &lists, self);
        judgement.undecided = too_large(history, graph.nodes(), graph.edges(), budget);
        if judgement.undecided.is_some() {
            return;
        }
        judgement.is_incomplete |= moments.is_open;
        let mut search = Search::new(&graph, budget.steps.min(SEARCH_STEPS_MAX));
        let mut cycles = search.short(reason::DATA | reason::REALTIME | STATEMENTS);
        if self != Fresh::ReadCommitted && !cycles.is_empty() {
            // A violation of the weaker promise says more, and has the same name under all promises.
            let stale = search.short(reason::DATA | reason::REALTIME);
            if !stale.is_empty() {
                cycles = stale;
            }
        }
        for cycle in cycles {
            let Some(finding) = words::finding(&moments, cycle) else {
                judgement.contradictions += 1;
                continue;
            };
            judgement.allowed.remove(&finding.anomaly);
            judgement.broken.add(finding.anomaly, false);
            judgement.findings.add(finding.anomaly, || finding);
        }
    }
}

impl Checker for Fresh {
    fn name(&self) -> &'static str {
        super::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let sessions = sessions(record, true);
        checked(KeyType::ListAppend, record, &|history| {
            let mut judgement = judge_by(history, Some(Model::ReadCommitted), &sessions, budget);
            judgement.fresh = Some(*self);
            match judgement.verdict() {
                Verdict::Valid if history.repeat().is_some() => judgement.undecided = Some(super::REPEATED.to_owned()),
                Verdict::Valid => self.judge(history, budget, &mut judgement),
                Verdict::Invalid | Verdict::Unknown => {}
            }
            judgement
        })
    }
}
