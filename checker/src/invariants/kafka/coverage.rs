//! A group gets each record of a partition, from its start or from a commit on. A rebalance may repeat records, but drops none.
//! So this rule needs no reports of rebalances.

use super::{findings::Findings, log::Log, partition::Step, read::quoted};
use crate::{history::Outcome, property::Property};
use rustc_hash::FxHashSet;

pub fn check<'a>(log: &Log<'a>, findings: &mut Findings<'a>) {
    let Log { history, partition, .. } = *log;
    // A record that no poll has shown is known only from an audit.
    if partition.audit.is_none() {
        return;
    }
    let (mut start, mut furthest, mut readers) = (i64::MIN, None, FxHashSet::default());
    for (at, step) in &partition.steps {
        let process = history.operations[*at].process;
        match *step {
            Step::Poll { ref records, is_subscribed: true, .. } => {
                readers.insert(process);
                let last = records.last().map(|record| (*at, record));
                furthest = furthest.into_iter().chain(last).max_by_key(|(_, record)| record.offset);
            }
            // An operator or a consumer without a subscription may move the group.
            Step::Commit { offset, .. } if !readers.contains(&process) && history.fates[*at] != Outcome::Fail => {
                start = start.max(offset);
            }
            Step::Committed { offset } if furthest.is_none() => start = start.max(offset),
            _ => {}
        }
    }
    let Some((at, last)) = furthest else { return };
    let polled = FxHashSet::from_iter(partition.polled().filter_map(|(_, record)| record.send));
    let is_unpolled = |send: usize| !polled.contains(&send);
    let Some(entry) = log.between(start, last.offset).iter().find(|it| it.record.send.is_some_and(is_unpolled)) else {
        return;
    };
    if partition.steps.iter().any(|(_, step)| matches!(step, Step::Moved)) {
        return findings.allow("skips_in_a_group_whose_member_has_moved");
    }
    if history.may_hide_records(0, at) {
        return findings.allow("skips_after_a_poll_without_an_answer");
    }
    findings.accuse(partition, Property::SkippedMessage, || {
        let (value, offset) = (quoted(entry.record.value), entry.record.offset);
        let what = format!("the group polled offset {}, but no member has got {value} at offset {offset}", last.offset);
        (what, vec![partition.shown_read(at, last), log.shown(entry)])
    });
}
