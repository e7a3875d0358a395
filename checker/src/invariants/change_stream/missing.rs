//! Judges the acknowledged changes that no watcher got. The position of such a change is not known, but it is after the
//! changes and the gaps that were known before it began, and before those that began after its end.

use super::{
    rules::{Entry, Judged, Log, SKIPPED, attempt, sighting, violation},
    stream::{Stream, Update, Watch},
};
use crate::{
    Violation, Witness, WitnessOperation,
    history::{EventIndex, Operation},
    invariants::Patience,
    promise::Ending,
    property::Property,
};
use std::collections::{BTreeMap, BTreeSet};

pub const UNDELIVERED: &str = Property::UndeliveredChange.name();

#[derive(Default)]
pub struct Missing {
    /// The changes that may be in an announced gap.
    pub in_gaps: u64,
    /// Those that more watches may find, and the positions after which these have to begin.
    pub waiting: u64,
    pub unread: BTreeSet<u64>,
}

pub fn judge(stream: &Stream<'_>, log: &Log<'_>, ending: Ending, patience: Patience) -> Judged<Missing> {
    let bounds = Bounds::of(&log.entries);
    let empty = empty_watches(stream, ending);
    let gaps = gaps(stream);
    let mut missing = Missing::default();
    for (update, _) in stream.updates.iter().zip(&log.times).filter(|(_, times)| **times == 0) {
        let Some(acknowledged) = update.acknowledged else { continue };
        let after = bounds.last_before(update.first).map_or(0, |entry| entry.position);
        let earlier_gaps = &gaps[..gaps.partition_point(|(announced, _)| *announced < update.first.call)];
        let after = earlier_gaps.last().map_or(after, |(_, position)| after.max(*position));
        let (known, passed) = (log.known.end_after(after), log.passed.end_after(after));
        match (bounds.first_after(acknowledged), empty.get(&passed)) {
            (Some(next), _) if known >= next.position => return Err(skipped(update, acknowledged, next)),
            (Some(next), _) if passed >= next.position => missing.in_gaps += 1,
            (None, Some(_)) if known < passed => missing.in_gaps += 1,
            (None, Some([first, last])) if patience.is_over(first.operation.call_time, last.operation) => {
                let summary = format!(
                    "`{}` was acknowledged, but no watcher got it: after the time for recovery, the stream still ends at \
                     position {passed}",
                    update.change
                );
                let proof = vec![attempt(update, acknowledged), sighting(first, passed), sighting(last, passed)];
                return Err(with_excerpt(UNDELIVERED, summary, proof));
            }
            _ => {
                missing.waiting += 1;
                missing.unread.insert(passed);
            }
        }
    }
    Ok(missing)
}

/// Returns the event and the position of each announced gap that goes further than those before it.
fn gaps(stream: &Stream<'_>) -> Vec<(EventIndex, u64)> {
    let mut gaps: Vec<(EventIndex, u64)> = Vec::new();
    for watch in &stream.watches {
        let position = watch.items.iter().filter(|(_, change)| change.is_none()).map(|(position, _)| *position).max();
        if position > gaps.last().map(|(_, position)| *position) {
            gaps.extend(watch.operation.ret.zip(position));
        }
    }
    gaps
}

/// Returns the first and the last of the final watches that got nothing new, by the position after which they began.
pub fn empty_watches<'a>(stream: &'a Stream<'a>, ending: Ending) -> BTreeMap<u64, [&'a Watch<'a>; 2]> {
    let mut empty = BTreeMap::new();
    for watch in stream.watches.iter().filter(|watch| ending.is_final(watch.operation)) {
        if watch.is_empty() {
            empty.entry(watch.after).or_insert([watch; 2])[1] = watch;
        }
    }
    empty
}

fn skipped(update: &Update<'_>, acknowledged: &Operation, next: &Entry<'_>) -> Box<Violation> {
    let summary = format!(
        "`{}` was acknowledged, but no watcher got it, although the stream went on without a gap to the later `{}` at \
         position {}",
        update.change, next.update.change, next.position
    );
    let proof = vec![attempt(update, acknowledged), attempt(next.update, next.update.first), next.sighting()];
    with_excerpt(SKIPPED, summary, proof)
}

/// Returns a violation whose witness leaves out the other watches, which all lack the change.
pub fn with_excerpt(property: &str, summary: String, operations: Vec<WitnessOperation>) -> Box<Violation> {
    let mut violation = violation(property, summary, operations);
    if let Witness::Operations { minimal, .. } = &mut violation.witness {
        *minimal = false;
    }
    violation
}

/// Finds the entries around an operation by binary search.
struct Bounds<'a> {
    entries: &'a [Entry<'a>],
    /// For each entry, the last start up to it, and the first end from it on.
    starts: Vec<EventIndex>,
    ends: Vec<EventIndex>,
}

impl<'a> Bounds<'a> {
    fn of(entries: &'a [Entry<'a>]) -> Bounds<'a> {
        let (mut starts, mut ends): (Vec<_>, Vec<_>) = entries.iter().map(|it| (it.began(), it.ended())).unzip();
        for at in 1..entries.len() {
            starts[at] = starts[at].max(starts[at - 1]);
        }
        for at in (1..entries.len()).rev() {
            ends[at - 1] = ends[at - 1].min(ends[at]);
        }
        Bounds { entries, starts, ends }
    }

    fn last_before(&self, operation: &Operation) -> Option<&Entry<'a>> {
        self.entries[..self.ends.partition_point(|end| *end < operation.call)].last()
    }

    fn first_after(&self, operation: &Operation) -> Option<&Entry<'a>> {
        self.entries.get(self.starts.partition_point(|start| Some(*start) < operation.ret))
    }
}
