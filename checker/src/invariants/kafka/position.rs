//! A consumer gets the records of a partition in their order, and each once, for as long as it keeps that partition. If an
//! operation does not succeed, the consumer goes back to where it was before. It gets no record of a partition that it has
//! given up, or has never got.

use super::{
    findings::Findings,
    log::Log,
    partition::{At, Polled, Step},
    read::quoted,
};
use crate::{history::Outcome, property::Property};
use rustc_hash::FxHashMap;

#[derive(Clone, Copy)]
struct Position<'a> {
    /// The last record that a consumer has got, and the poll, as a position among the steps of the partition.
    record: &'a Polled<'a>,
    poll: usize,
    /// Whether that poll has failed, so that the consumer has to get this record again.
    is_undone: bool,
}

#[derive(Default)]
struct Consumer<'a> {
    position: Option<Position<'a>>,
    /// Whether it has told of the rebalance in which it got the partition. It then tells of the next one, too.
    reports_rebalances: bool,
    /// The operation in which it has given the partition up, unless it has got it again.
    left: Option<At>,
}

pub fn check<'a>(log: &Log<'a>, findings: &mut Findings<'a>) {
    let Log { history, partition, .. } = *log;
    let mut consumers = FxHashMap::<_, Consumer<'_>>::default();
    let mut first = 0;
    for steps in partition.steps.chunk_by(|(one, _), (other, _)| one == other) {
        let at = steps[0].0;
        let consumer = consumers.entry(history.operations[at].process).or_default();
        let has_moved = steps.iter().any(|(_, step)| matches!(step, Step::Moved));
        let mut position = consumer.position;
        // The first record since the consumer has had no position.
        let mut beginning = None;
        for (poll, (_, step)) in (first..).zip(steps) {
            match step {
                Step::Poll { records, is_subscribed, is_foreign } => {
                    match records.first() {
                        Some(record) if *is_subscribed && (*is_foreign || consumer.left.is_some()) => {
                            accuse_stranger(log, consumer.left, (at, record), findings);
                        }
                        // Jepsen's checker takes such a history for valid.
                        Some(_) if *is_foreign => findings.allow("polls_of_a_partition_that_was_not_chosen"),
                        _ => {}
                    }
                    for record in records {
                        let next = Position { record, poll, is_undone: false };
                        beginning = if position.is_none() { Some(next) } else { beginning };
                        if let Some(before) = position.replace(next).filter(|it| it.poll == poll || !has_moved) {
                            let is_in_log = history.has_rebalance_logs && partition.steps[before.poll].0 == at;
                            let has_kept =
                                !is_subscribed || consumer.reports_rebalances || before.poll == poll || is_in_log;
                            check_step(log, [before, next], has_kept, findings);
                        }
                    }
                }
                Step::Assigned { .. } => {
                    *consumer = Consumer { reports_rebalances: true, ..Consumer::default() };
                    position = None;
                }
                Step::Revoked | Step::Left => {
                    let is_certain = consumer.reports_rebalances && history.operations[at].outcome == Outcome::Ok;
                    consumer.left = is_certain.then_some(at);
                    (position, consumer.position) = (None, None);
                }
                Step::Rewound => (position, consumer.position) = (None, None),
                Step::Moved | Step::Commit { .. } | Step::Committed { .. } => {}
            }
        }
        if has_moved {
            consumer.position = None;
        } else if history.operations[at].outcome == Outcome::Ok {
            consumer.position = position;
        } else if let (Some(first), Some(_)) = (beginning, position) {
            consumer.position = Some(Position { is_undone: true, ..first });
        }
        first += steps.len();
    }
}

/// Accuses a member that has polled a partition which it does not have. `left` is set if it has had it before.
fn accuse_stranger<'a>(log: &Log<'a>, left: Option<At>, (at, record): (At, &Polled<'a>), findings: &mut Findings<'a>) {
    let Log { history, partition, .. } = *log;
    // A poll without an answer may have got the partition.
    if history.may_hide_records(left.map_or(0, |left| history.operations[left].call_time), at) {
        return findings.allow("polls_of_a_partition_that_was_given_up");
    }
    findings.accuse(partition, Property::TwoOwners, || {
        let (process, offset) = (history.operations[at].process, record.offset);
        let when =
            if left.is_some() { "after it had given the partition up" } else { "before it had got the partition" };
        let mut steps = Vec::from_iter(left.map(|left| (left, format!("give {} up", partition.name))));
        steps.push(partition.shown_read(at, record));
        (format!("process {process} polled offset {offset} {when}"), steps)
    });
}

/// `has_kept` says that the consumer cannot have lost the partition between the two records.
fn check_step<'a>(log: &Log<'a>, [before, next]: [Position<'a>; 2], has_kept: bool, findings: &mut Findings<'a>) {
    let Log { history, partition, .. } = *log;
    let (last, offset) = (before.record.offset, next.record.offset);
    let skipped = log.between(last.saturating_add(i64::from(!before.is_undone)), offset).first();
    if (offset > last || before.is_undone) && skipped.is_none() {
        return;
    }
    if !has_kept {
        return findings.allow("jumps_of_subscribers_without_a_reported_rebalance");
    }
    let at = |position: Position<'_>| -> At { partition.steps[position.poll].0 };
    let process = history.operations[at(next)].process;
    let polls = || Vec::from([before, next].map(|position| partition.shown_read(at(position), position.record)));
    match skipped {
        Some(entry) => findings.accuse(partition, Property::SkippedMessage, || {
            let (value, place) = (quoted(entry.record.value), entry.record.offset);
            let after = if before.is_undone { "a failed poll".to_owned() } else { last.to_string() };
            let what = format!(
                "process {process} polled offset {offset} after {after}, and left out {value} at offset {place}"
            );
            (what, [polls(), vec![log.shown(entry)]].concat())
        }),
        None => findings.accuse(partition, Property::RepeatedMessage, || {
            (format!("process {process} polled offset {offset} after it had polled offset {last}"), polls())
        }),
    }
}
