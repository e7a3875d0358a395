//! Checks that the final reads of a run show every acknowledged commit.
//!
//! A level of isolation says nothing about durability: in Adya's model, a commit that no transaction sees is ordered after
//! all reads. So durability is a demand of its own. It needs the end of a run, which a recorded history may lack.
//!
//! Only the last final read of each node counts. If it lacks a commit, but began before the time for recovery was over, the
//! node may still catch up, and the checker asks for another read.

mod bank;
mod deletion;
mod keys;

use crate::{
    Budget, CheckResult, Checker, Record, Remark, Rounds, Violation,
    history::{EventIndex, Invocation, Operation},
    promise::Ending,
    property::Property,
    remark::Survivor,
};
use std::{collections::BTreeSet, time::Duration};

/// The checker for transactions on lists and registers, for single registers, and for the bank.
#[derive(Clone, Copy, Debug, Default)]
pub struct Durability {
    /// How long a node may lag, from the first final read on.
    pub recovery: Duration,
    pub order: WriteOrder,
    /// Whether the system promises no durability. Lost commits are then only counted.
    pub may_lose: bool,
}

/// The writes of a register that the system must not order before an earlier, acknowledged one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WriteOrder {
    /// Those of transactions that have seen the earlier one, directly or through others.
    #[default]
    Dependencies,
    /// Also those of the same session.
    Sessions,
    /// All of them.
    RealTime,
}

/// The state of one key in one final read.
enum Shown<'a> {
    All,
    /// The violation, and the lost commits as far as they are known.
    Loss(Box<Violation>, Vec<EventIndex>),
    /// The system has lost the later write, or has ordered it first.
    Older(Survivor<'a>),
}

/// The state of all keys in the final reads.
#[derive(Default)]
struct Tally<'a> {
    commits: u64,
    /// The number of keys that have a commit and a final read.
    read: u64,
    unread: Vec<String>,
    /// The number of keys whose last read is too early to prove its loss.
    open: u64,
    losses: Vec<Violation>,
    lost: BTreeSet<EventIndex>,
    survivors: Vec<Survivor<'a>>,
    needed: Vec<Invocation>,
    /// The losses that these reads cannot show, if there are any.
    limit: Option<String>,
}

/// The rules for the final reads of one record.
#[derive(Clone, Copy)]
struct End {
    ending: Ending,
    may_lose: bool,
    /// Whether a fault was never healed. Its nodes may stay behind, so one node with all commits is enough.
    is_broken: bool,
}

impl<'a> Tally<'a> {
    /// Adds a key that has a commit. `finals` are its final reads in their order, and `again` reads it once more.
    fn add<R: Copy>(
        &mut self,
        end: End,
        (key, again): (String, Invocation),
        finals: &[(&'a Operation, R)],
        judge: impl Fn(&'a Operation, R) -> Shown<'a>,
    ) {
        let Some((newest, _)) = finals.last() else {
            self.unread.push(key);
            return self.needed.push(again);
        };
        self.read += 1;
        let last = end.ending.last_reads(finals.iter().map(|&(read, answer)| (read, (read, answer))));
        let is_late = |read| end.may_lose || end.ending.is_late(read);
        // Of the early reads without a node, any but the newest may have been repeated by another process.
        let counts = |read: &Operation| read.node.is_some() || read.call == newest.call || end.ending.is_late(read);
        let mut answers: Vec<_> =
            last.into_iter().filter(|(read, _)| counts(read)).map(|(read, it)| (read, judge(read, it))).collect();
        if end.is_broken && answers.iter().any(|(_, shown)| matches!(shown, Shown::All)) {
            return;
        }
        answers.retain(|(_, shown)| !matches!(shown, Shown::All));
        match answers.into_iter().max_by_key(|(read, shown)| (is_late(read), matches!(shown, Shown::Loss(..)))) {
            None | Some((_, Shown::All)) => {}
            Some((read, _)) if !is_late(read) => {
                self.open += 1;
                self.needed.push(again);
            }
            Some((_, Shown::Older(survivor))) => self.survivors.push(survivor),
            Some((_, Shown::Loss(violation, commits))) => {
                self.losses.push(*violation);
                self.lost.extend(commits);
            }
        }
    }

    /// Returns the words for the losses, such as `3 acknowledged commits`.
    fn lacking(&self) -> String {
        match self.lost.len() {
            0 => "acknowledged commits".to_owned(),
            1 => "an acknowledged commit".to_owned(),
            count => format!("{count} acknowledged commits"),
        }
    }
}

impl Durability {
    pub const NAME: &str = "durability";
    pub const PROPERTY: &str = Property::LostCommit.name();

    fn tally<'a>(&self, record: &'a Record, budget: Budget) -> Tally<'a> {
        let end = End {
            ending: Ending::of(record, self.recovery, |operation| !operation.only_reads()),
            may_lose: self.may_lose,
            is_broken: record.faults.iter().any(|fault| fault.started.is_some() && fault.healed.is_none()),
        };
        bank::tally(record, end, budget).unwrap_or_else(|| keys::tally(record, end, self.order))
    }
}

impl Checker for Durability {
    fn name(&self) -> &'static str {
        Durability::NAME
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let mut tally = self.tally(record, budget);
        let (lacking, lost) = (tally.lacking(), tally.lost.len().max(tally.losses.len().min(1)) as u64);
        let mut violations = std::mem::take(&mut tally.losses);
        violations.retain(|violation| !self.may_lose || violation.property != Durability::PROPERTY);
        if let Some(first) = violations.iter_mut().min_by_key(|violation| violation.place()).filter(|_| lost > 1) {
            first.summary += &format!("; {lacking} are lost");
        }
        let Tally { commits, read, open, .. } = tally;
        let counts = [("commits", commits), ("keys", read), ("keys_unknown", open), ("lost_commits", lost)];
        let result = CheckResult::of(violations, counts, || {
            let shown = match (lost, tally.unread.len(), tally.survivors.len()) {
                (0, 0, 0) => format!("the final reads lack none of {commits} acknowledged commits"),
                (0, 0, older) => format!("no loss is certain, but {older} of {read} keys end with an older value"),
                (0, unread, _) => format!("no commit is missing in {read} keys, but {unread} were not read at the end"),
                _ => format!("the final reads lack {lacking}, which the settings allow"),
            };
            tally.limit.iter().fold(shown, |shown, limit| format!("{shown}; not examined: {limit}"))
        });
        let doubtful = tally.survivors.iter().find(|it| !self.may_lose && it.faults(record).next().is_some());
        let doubt = match doubtful {
            _ if open > 0 => Some(format!("{open} keys lack a commit, but were not read after the time for recovery")),
            Some(survivor) => Some(format!(
                "a fault may have lost a commit, or the system has ordered it before an older one: {}",
                survivor.example()
            )),
            None => None,
        };
        let result = result.unknown_if(doubt.is_some(), doubt.unwrap_or_default());
        result.not_judged_unless(read > 0, "no commit was read again at the end")
    }

    fn rounds(&self) -> Rounds {
        if self.may_lose { Rounds::One } else { Rounds::UntilDecided }
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let tally = (!self.may_lose).then(|| self.tally(record, Budget::default()));
        tally.filter(|tally| tally.losses.is_empty()).map(|tally| tally.needed).unwrap_or_default()
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        let tally = self.tally(record, Budget::default());
        let lost = tally.losses.first().map(|loss| Remark {
            sentence: format!("the final reads lack {}", tally.lacking()),
            example: format!("a commit is lost, or had not yet arrived: {}", loss.summary),
            is_decisive: false,
        });
        let unread = tally.unread.first().filter(|_| !self.may_lose).map(|key| Remark {
            sentence: format!("{} keys with acknowledged commits were not read at the end", tally.unread.len()),
            example: format!("{key} has an acknowledged commit and no final read"),
            is_decisive: true,
        });
        lost.into_iter().chain(unread).chain(Survivor::remark(&tally.survivors, "value", record)).collect()
    }
}
