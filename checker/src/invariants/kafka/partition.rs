//! A history, as the steps that concern each partition.

use super::Kafka;
use crate::history::{EventIndex, Operation, Outcome, ProcessId};
use rustc_hash::{FxHashMap, FxHashSet};
use serde_json::Value;

/// The function of an operation whose steps take effect together. Those of a `send` may or may not.
pub const TXN: &str = "txn";

pub struct History<'a> {
    pub promise: Kafka,
    pub operations: &'a [Operation],
    /// The outcome of each operation. A read may have decided one that its client did not learn.
    pub fates: Vec<Outcome>,
    /// For each operation, the record of it that was read first: the position of the partition, and of the send in it.
    pub shown_sends: Vec<Option<(usize, usize)>>,
    pub partitions: Vec<Partition<'a>>,
    /// The processes that commit offsets in transactions.
    pub copiers: FxHashSet<ProcessId>,
    /// The operations in which a consumer may have got records that the history lacks.
    pub unanswered_polls: Vec<&'a Operation>,
    /// Whether some operation names the partitions of its rebalances. Those that name none then had none.
    pub has_rebalance_logs: bool,
}

/// The position of an operation in [`History::operations`].
pub type At = usize;

/// All lists are in the order of the invocations, and of the steps of each operation.
#[derive(Default)]
pub struct Partition<'a> {
    pub name: String,
    pub sends: Vec<Sent<'a>>,
    /// The position of the send of each value.
    pub by_value: FxHashMap<ValueKey<'a>, usize>,
    pub steps: Vec<(At, Step<'a>)>,
    /// The read of all committed records, after all transactions had ended.
    pub audit: Option<(At, Vec<Polled<'a>>)>,
}

/// Most values are numbers. A table that holds these itself need not fetch them from all over the history to compare them.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum ValueKey<'a> {
    Integer(i64),
    Other(&'a Value),
}

impl<'a> ValueKey<'a> {
    pub fn of(value: &'a Value) -> ValueKey<'a> {
        value.as_i64().map_or(ValueKey::Other(value), ValueKey::Integer)
    }
}

pub struct Sent<'a> {
    pub at: At,
    pub value: &'a Value,
    pub offset: Option<i64>,
    /// Set if it differs from that of its operation.
    pub own_outcome: Option<Outcome>,
    /// An operation that has read it. A poll takes precedence over the audit.
    pub reader: Option<At>,
    pub is_audited: bool,
}

#[derive(Clone, Copy)]
pub struct Polled<'a> {
    pub offset: i64,
    pub value: &'a Value,
    /// Its position among the sends of the partition.
    pub send: Option<usize>,
}

pub enum Step<'a> {
    Poll {
        records: Vec<Polled<'a>>,
        is_subscribed: bool,
        /// Whether the partitions of the consumer are known, and this one has never been among them.
        is_foreign: bool,
    },
    /// The group has given it the partition.
    Assigned { generation: Option<i64> },
    /// It has committed all that it has polled, and has given the partition back.
    Revoked,
    /// It no longer has the partition, and promises nothing about its commits.
    Left,
    /// It goes back to the committed offset.
    Rewound,
    /// Its position has changed at some time during this operation.
    Moved,
    /// The offset is that of the next record to read. Its own outcome is `Ok` if no request of it can arrive later.
    Commit { offset: i64, own_outcome: Option<Outcome> },
    /// It has read the offset of the group, which is -1 if there is none.
    Committed { offset: i64 },
}

impl History<'_> {
    pub fn is_transaction(&self, at: At) -> bool {
        self.operations[at].f == TXN
    }

    /// Returns the last event at which an operation can have had an effect.
    pub fn end(&self, at: At) -> EventIndex {
        self.operations[at].ret.unwrap_or(EventIndex::MAX)
    }

    pub fn is_before(&self, earlier: At, later: At) -> bool {
        self.end(earlier) < self.operations[later].call
    }

    /// Returns the operation that has read a record as committed.
    pub fn proof_of(&self, partition: &Partition<'_>, send: &Sent<'_>) -> Option<At> {
        let audit = partition.audit.as_ref().map(|(audit, _)| *audit).filter(|_| send.is_audited);
        let reader = send.reader.filter(|_| !self.promise.reads_uncommitted);
        audit.into_iter().chain(reader).min_by_key(|at| self.end(*at))
    }

    /// Returns whether a read has shown the commit of a transaction before an operation began, or as an audit within it.
    pub fn was_shown_before(&self, transaction: At, later: At) -> bool {
        let Some((key, send)) = self.shown_sends[transaction].filter(|_| self.is_transaction(transaction)) else {
            return false;
        };
        let partition = &self.partitions[key];
        let proof = self.proof_of(partition, &partition.sends[send]).expect("the record was read");
        self.is_before(proof, later) || proof == later && self.operations[proof].f == "audit"
    }

    /// Returns whether a poll without an answer may have got records, between a time and the end of an operation.
    pub fn may_hide_records(&self, since: u64, until: At) -> bool {
        let mut begun = self.unanswered_polls.iter().take_while(|poll| poll.call < self.end(until));
        begun.any(|poll| poll.end_time.is_none_or(|end| end >= since))
    }

    /// Returns whether a record has to be in the log (`Ok`), must not be there (`Fail`), or may be there.
    pub fn fate(&self, send: &Sent<'_>) -> Outcome {
        let is_learnt_later = self.operations[send.at].outcome == Outcome::Info;
        match send.own_outcome {
            Some(outcome) => outcome,
            // If the operation is no transaction, only an offset shows that this part of it was done.
            None if is_learnt_later && !self.is_transaction(send.at) && send.offset.is_none() => Outcome::Info,
            None => self.fates[send.at],
        }
    }
}

impl<'a> Partition<'a> {
    /// Returns the records of all polls, and then those of the audit.
    pub fn reads(&self) -> impl Iterator<Item = (At, &Polled<'a>)> {
        let audited = self.audit.iter().flat_map(|(at, records)| records.iter().map(|record| (*at, record)));
        self.polled().chain(audited)
    }

    pub fn polled(&self) -> impl Iterator<Item = (At, &Polled<'a>)> {
        self.steps.iter().flat_map(|(at, step)| step.records().iter().map(|record| (*at, record)))
    }

    /// Connects each record that was read with its send.
    pub fn link_reads(&mut self) {
        let Partition { sends, by_value, steps, audit, .. } = self;
        let mut link = |at: At, records: &mut [Polled<'a>], is_audit: bool| {
            for record in records {
                record.send = by_value.get(&ValueKey::of(record.value)).copied();
                if let Some(position) = record.send {
                    sends[position].reader.get_or_insert(at);
                    sends[position].is_audited |= is_audit;
                }
            }
        };
        for (at, step) in steps {
            if let Step::Poll { records, .. } = step {
                link(*at, records, false);
            }
        }
        if let Some((at, records)) = audit {
            link(*at, records, true);
        }
    }
}

impl<'a> Step<'a> {
    pub fn records(&self) -> &[Polled<'a>] {
        match self {
            Step::Poll { records, .. } => records,
            _ => &[],
        }
    }
}
