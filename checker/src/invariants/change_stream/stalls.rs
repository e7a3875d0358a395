//! Finds watchers that get nothing, although others have got later changes.

use super::{
    missing::{UNDELIVERED, empty_watches, with_excerpt},
    rules::{Entry, Judged, Log, sighting},
    stream::{Stream, Watch},
};
use crate::{
    Record,
    history::{Fault, Operation},
    invariants::Patience,
    promise::Ending,
};
use std::collections::BTreeMap;

/// A watcher that has only just subscribed may rightly get nothing a few times.
const ANSWERS_MIN: usize = 20;
/// A shorter delay gets no remark.
const NOTICEABLE_NS: u64 = 2_000_000_000;

/// Judges the watchers that stay connected. Returns how many were still waiting at their end, too briefly to be accused.
pub fn of_workload(stream: &Stream<'_>, log: &Log<'_>, record: &Record, patience: Patience) -> Judged<u64> {
    let mut waiting = 0;
    for watches in last_empty_watches(stream, record).values().filter(|watches| watches.len() >= ANSWERS_MIN) {
        let (first, last) = (watches[0], watches[watches.len() - 1]);
        let Some(next) = log.first_after(last.after) else { continue };
        let due = first.operation.call_time.max(next.watch.operation.last_time());
        let periods = record.faults.iter().filter_map(Fault::period);
        let healed =
            periods.filter(|(start, _)| *start < last.operation.call_time).map(|(_, end)| end).fold(due, u64::max);
        // Only the record of a run has its nodes and all its faults.
        if !record.nodes.is_empty() {
            // After a fault, the watcher may only be late. The runner lets it go on, and judges that.
            if record.faults.iter().filter_map(Fault::period).any(|(start, _)| start < last.operation.call_time) {
                continue;
            }
            if patience.is_over(due, last.operation) {
                return accuse([first, last], next);
            }
        }
        waiting += u64::from(last.operation.call_time.saturating_sub(healed) > NOTICEABLE_NS);
    }
    Ok(waiting)
}

/// Returns the watches at one position with which each process has ended, if they all got nothing.
fn last_empty_watches<'a>(stream: &'a Stream<'a>, record: &Record) -> BTreeMap<u64, Vec<&'a Watch<'a>>> {
    let updates = record.operations.iter().filter(|operation| operation.f != "watch");
    let mut last_updates = BTreeMap::new();
    last_updates.extend(updates.map(|update| (update.process, update.call)));
    let mut all: BTreeMap<u64, Vec<&Watch<'_>>> = BTreeMap::new();
    for watch in &stream.watches {
        let Operation { process, call, .. } = watch.operation;
        let own = all.entry(*process).or_default();
        if !watch.is_empty() || own.last().is_some_and(|last| last.after != watch.after) {
            own.clear();
        }
        own.extend((watch.is_empty() && last_updates.get(process) < Some(call)).then_some(watch));
    }
    all
}

/// Judges the final watches.
pub fn of_finals(stream: &Stream<'_>, log: &Log<'_>, ending: Ending, patience: Patience) -> Judged {
    let finals = stream.watches.iter().filter(|watch| ending.is_final(watch.operation));
    let empty = empty_watches(stream, ending);
    // A watch that gets the change proves that the others wait long enough.
    for served in finals.filter(|watch| !watch.is_empty()) {
        if let Some((&[first, last], next)) = empty.get(&served.after).zip(log.first_after(served.after))
            && patience.is_over(first.operation.call_time.max(served.operation.last_time()), last.operation)
        {
            accuse([first, last], next)?;
        }
    }
    Ok(())
}

/// Returns a position after which the final watches have to ask again, if a node has not shown the last change.
pub fn unread(stream: &Stream<'_>, log: &Log<'_>, workload_end: u64) -> Option<u64> {
    let mut reached = BTreeMap::new();
    for watch in stream.watches.iter().filter(|watch| watch.operation.call_time >= workload_end) {
        let position = reached.entry(watch.operation.node.as_deref()).or_insert(0);
        *position = watch.items.iter().map(|(position, _)| *position).fold(*position, u64::max);
    }
    let last = log.entries.last()?;
    let before = log.entries.iter().rfind(|entry| entry.position < last.position)?;
    reached.values().any(|position| *position < last.position).then_some(before.position)
}

fn accuse([first, last]: [&Watch<'_>; 2], next: &Entry<'_>) -> Judged<u64> {
    let summary = format!(
        "a watcher still got nothing after position {} when the time for recovery was over, although another one had got \
         `{}` at {}",
        last.after, next.update.change, next.position
    );
    Err(with_excerpt(UNDELIVERED, summary, vec![sighting(first, 0), next.sighting(), sighting(last, 0)]))
}
