//! An exactly-once copy: a transaction sends its results, and commits the offsets of the records that its process has polled since
//! its last commit. So each record below the committed offset belongs to one transaction that has committed.

use super::{
    findings::{Findings, Shown},
    log::Log,
    partition::{At, Polled, Step},
    read::quoted,
};
use crate::{history::Outcome, property::Property};
use rustc_hash::{FxHashMap, FxHashSet};

/// A record that waits for the next transaction of its process.
#[derive(Clone, Copy)]
struct Pending<'a> {
    poll: At,
    record: &'a Polled<'a>,
    /// A process may drop its records at a rebalance or a seek.
    is_kept: bool,
    /// Whether its transaction was aborted. The process may then send its results again, or go back and poll it again.
    is_aborted: bool,
}

/// A transaction, and the offset that it commits.
type Commit = (At, i64);

#[derive(Default)]
struct Copying<'a> {
    /// The records that a committed transaction has consumed, by their offsets.
    consumed: FxHashMap<i64, (Pending<'a>, Commit)>,
    /// The offsets of all records that one may have consumed.
    covered: FxHashSet<i64>,
    furthest: Option<Commit>,
}

pub fn check<'a>(log: &Log<'a>, findings: &mut Findings<'a>) {
    let Log { history, partition, .. } = *log;
    if !partition.steps.iter().any(|(at, step)| matches!(step, Step::Commit { .. }) && history.is_transaction(*at)) {
        return;
    }
    let mut copying = Copying::default();
    let mut waiting = FxHashMap::<_, Vec<Pending<'_>>>::default();
    // A commit outside of a transaction lets the copy begin there.
    let mut start = i64::MIN;
    for (at, step) in &partition.steps {
        let pending = waiting.entry(history.operations[*at].process).or_default();
        match *step {
            Step::Poll { ref records, .. } => {
                let is_kept = history.fates[*at] != Outcome::Fail;
                pending.extend(records.iter().map(|record| Pending { poll: *at, record, is_kept, is_aborted: false }));
            }
            Step::Commit { .. } if history.is_transaction(*at) && history.fates[*at] == Outcome::Fail => {
                for record in pending.iter_mut().rev().take_while(|record| !record.is_aborted) {
                    (record.is_kept, record.is_aborted) = (false, true);
                }
            }
            Step::Commit { offset, .. } if history.is_transaction(*at) => {
                for record in pending.extract_if(.., |pending| pending.record.offset < offset) {
                    copying.consume(log, record, (*at, offset), findings);
                }
                if history.fates[*at] == Outcome::Ok && copying.furthest.is_none_or(|(_, known)| known < offset) {
                    copying.furthest = Some((*at, offset));
                }
            }
            Step::Commit { offset, .. } => start = start.max(offset),
            Step::Committed { .. } => {}
            Step::Assigned { .. } | Step::Revoked | Step::Left | Step::Rewound | Step::Moved => {
                pending.retain(|record| !record.is_aborted);
                pending.iter_mut().rev().take_while(|it| it.is_kept).for_each(|it| it.is_kept = false);
            }
        }
    }
    copying.check_gaps(log, start, findings);
}

impl<'a> Copying<'a> {
    fn consume(&mut self, log: &Log<'a>, pending: Pending<'a>, commit: Commit, findings: &mut Findings<'a>) {
        let (fate, offset) = (log.history.fates[commit.0], pending.record.offset);
        self.covered.insert(offset);
        if fate != Outcome::Ok || !pending.is_kept {
            return;
        }
        let (earlier, first) = *self.consumed.entry(offset).or_insert((pending, commit));
        if first.0 == commit.0 {
            return;
        }
        if log.history.promise.may_repeat {
            return findings.allow("duplicates");
        }
        findings.accuse(log.partition, Property::CopiedTwice, || {
            let polls = [earlier, pending].map(|it| log.partition.shown_read(it.poll, it.record));
            let what =
                format!("two committed transactions have consumed {} at offset {offset}", quoted(pending.record.value));
            (what, [polls.to_vec(), shown(log, first), shown(log, commit)].concat())
        });
    }

    fn check_gaps(&self, log: &Log<'a>, start: i64, findings: &mut Findings<'a>) {
        let Some(commit @ (_, end)) = self.furthest else { return };
        let Some(entry) = log.between(start, end).iter().find(|it| !self.covered.contains(&it.record.offset)) else {
            return;
        };
        findings.accuse(log.partition, Property::NeverCopied, || {
            let (value, offset) = (quoted(entry.record.value), entry.record.offset);
            let what = format!(
                "offset {end} is committed, but no committed transaction has consumed {value} at offset {offset}"
            );
            (what, [vec![log.shown(entry)], shown(log, commit)].concat())
        });
    }
}

/// Returns a commit. If its client has not learnt its outcome, also returns the read that proves it.
fn shown(log: &Log<'_>, (at, offset): Commit) -> Vec<Shown> {
    let mut steps = vec![(at, format!("commit offset {offset} of {} in a transaction", log.partition.name))];
    steps.extend(log.history.shown_fate(at));
    steps
}
