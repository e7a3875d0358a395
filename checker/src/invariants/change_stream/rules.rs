//! The rules for the changes that watchers got. Answers that keep them are parts of one log.

use super::{
    positions::{Batch, Positions, positions},
    stream::{Stream, Update, Watch},
};
use crate::{
    IMPOSSIBLE_VALUE, Violation, WitnessOperation,
    history::{EventIndex, Operation, merged},
    property::Property,
};
use rustc_hash::FxHashMap;

pub const SKIPPED: &str = Property::SkippedChange.name();
const REPEATED: &str = Property::RepeatedChange.name();

pub type Judged<T = ()> = Result<T, Box<Violation>>;

#[derive(Default)]
pub struct Log<'a> {
    /// In the order of their positions.
    pub entries: Vec<Entry<'a>>,
    /// The number of entries of each update of the stream.
    pub times: Vec<usize>,
    /// The positions whose changes are all known, and the same together with the gaps.
    pub known: Ranges,
    pub passed: Ranges,
    pub repeats: u64,
}

pub struct Entry<'a> {
    pub position: u64,
    pub update: &'a Update<'a>,
    pub watch: &'a Watch<'a>,
    /// The acknowledgement, if it is certainly that of this entry.
    acknowledged: Option<&'a Operation>,
}

/// Disjoint ranges of positions in ascending order. Each begins after its first number.
#[derive(Default)]
pub struct Ranges(Vec<(u64, u64)>);

impl Ranges {
    /// Returns the position up to which all after this one are in a range.
    pub fn end_after(&self, position: u64) -> u64 {
        let begun = &self.0[..self.0.partition_point(|(after, _)| *after <= position)];
        begun.last().map_or(position, |(_, end)| position.max(*end))
    }
}

impl Entry<'_> {
    pub fn began(&self) -> EventIndex {
        self.update.first.call
    }

    /// Returns the event by which the change was certainly made.
    pub fn ended(&self) -> EventIndex {
        let operations = self.acknowledged.into_iter().chain([self.watch.operation]);
        operations.filter_map(|operation| operation.ret).min().unwrap_or(EventIndex::MAX)
    }

    pub fn sighting(&self) -> WitnessOperation {
        sighting(self.watch, self.position)
    }
}

pub fn sighting(watch: &Watch<'_>, position: u64) -> WitnessOperation {
    WitnessOperation::of(watch.operation, watch.text(position))
}

pub fn attempt(update: &Update<'_>, operation: &Operation) -> WitnessOperation {
    WitnessOperation::of(operation, update.change.to_string())
}

pub fn violation(property: &str, summary: String, operations: Vec<WitnessOperation>) -> Box<Violation> {
    Box::new(Violation::listing(property, ("changes", "[]"), summary, operations))
}

pub fn log_of<'a>(stream: &'a Stream<'a>, may_repeat: bool) -> Judged<Log<'a>> {
    let positions = positions(stream)?;
    let mut log = Log { times: vec![0; stream.updates.len()], ..Log::default() };
    log.add_ranges(stream, &positions, may_repeat)?;
    log.add_entries(stream, &positions, may_repeat)?;
    log.check_order()?;
    Ok(log)
}

impl<'a> Log<'a> {
    pub fn first_after(&self, position: u64) -> Option<&Entry<'a>> {
        self.entries.get(self.entries.partition_point(|entry| entry.position <= position))
    }

    /// Each answer has to go on where its watcher was, without leaving out a change that another one got.
    fn add_ranges(&mut self, stream: &'a Stream<'a>, positions: &Positions<'_>, may_repeat: bool) -> Judged {
        let (mut known, mut passed) = (Vec::new(), Vec::new());
        for watch in &stream.watches {
            let mut last = watch.after;
            for batch in Batch::all_of(watch) {
                let position = batch.position;
                if batch.is_new() && !batch.is_gap() {
                    check_step(watch, (last, position), positions)?;
                    known.push((last, position));
                }
                last = last.max(position);
                for (change, copies) in batch.copies() {
                    if batch.is_new() && (copies == 1 || copies <= stream.attempts(change)) {
                        continue;
                    }
                    if !may_repeat {
                        let summary = format!("a watcher at position {last} went back to `{change}` at {position}");
                        return Err(violation(REPEATED, summary, vec![sighting(watch, position)]));
                    }
                    self.repeats += 1;
                }
            }
            passed.push((watch.after, last));
        }
        [self.known, self.passed] = [known, passed].map(|ranges| Ranges(merged(ranges.into_iter())));
        Ok(())
    }

    /// Each entry needs an operation that made it.
    fn add_entries(&mut self, stream: &'a Stream<'a>, positions: &Positions<'a>, may_repeat: bool) -> Judged {
        let changes = positions.values().flat_map(|batch| batch.changes().map(move |change| (batch, change)));
        for (&Batch { position, watch, .. }, change) in changes.filter(|(_, change)| !change.is_of_harness()) {
            let has_begun = |index: &usize| Some(stream.updates[*index].first.call) < watch.operation.ret;
            let Some(index) = stream.indices.get(&change).copied().filter(has_begun) else {
                let summary = format!("a watcher got `{change}`, but no client had begun that, or it failed");
                return Err(violation(IMPOSSIBLE_VALUE, summary, vec![sighting(watch, position)]));
            };
            let update = &stream.updates[index];
            self.times[index] += 1;
            // An earlier copy of the change may be in a gap.
            let is_single = update.attempts == 1 && !may_repeat;
            let is_first = self.times[index] == 1 && (is_single || self.known.end_after(0) >= position);
            // A deletion that a watcher got has had an effect, even if the key was not known to exist.
            let only = Some(update.first).filter(|first| update.attempts == 1 && first.ret.is_some());
            let acknowledged = update.acknowledged.or(only).filter(|_| is_first);
            self.entries.push(Entry { position, update, watch, acknowledged });
            if self.times[index] > update.attempts {
                if !may_repeat {
                    return Err(self.duplicate(update));
                }
                self.repeats += 1;
            }
        }
        Ok(())
    }

    fn duplicate(&self, Update { change, attempts, .. }: &Update<'_>) -> Box<Violation> {
        let copies = self.entries.iter().filter(|entry| entry.update.change == *change);
        let places = Vec::from_iter(copies.clone().map(|entry| entry.position.to_string())).join(" and ");
        let times = if *attempts == 1 { "once".to_owned() } else { format!("{attempts} times") };
        let summary = format!("watchers got `{change}` at the positions {places}, but it was requested {times}");
        violation(REPEATED, summary, copies.map(Entry::sighting).collect())
    }

    /// A change comes after those that were made before it began.
    fn check_order(&self) -> Judged {
        let mut newest: Option<&Entry<'_>> = None;
        let mut newest_of_keys = FxHashMap::default();
        for batch in self.entries.chunk_by(|one, next| one.position == next.position) {
            newest_of_keys.clear();
            for entry in batch {
                if let Some(newest) = newest {
                    check_pair(newest, entry)?;
                }
                let of_key = newest_of_keys.entry(entry.update.change.key).or_insert(entry);
                check_pair(of_key, entry)?;
                if entry.began() > of_key.began() {
                    *of_key = entry;
                }
            }
            newest = batch.iter().chain(newest).max_by_key(|entry| entry.began());
        }
        Ok(())
    }
}

fn check_pair(first: &Entry<'_>, second: &Entry<'_>) -> Judged {
    if second.ended() >= first.began() {
        return Ok(());
    }
    let summary = format!(
        "`{}` was made before `{}` began, but came after it: they have the positions {} and {}",
        second.update.change, first.update.change, second.position, first.position
    );
    let mut proof = vec![attempt(first.update, first.update.first), second.sighting(), first.sighting()];
    proof.extend(second.acknowledged.map(|operation| attempt(second.update, operation)));
    Err(violation("Order of Changes", summary, proof))
}

fn check_step(watch: &Watch<'_>, (from, to): (u64, u64), positions: &Positions<'_>) -> Judged {
    for (position, batch) in positions.range(from + 1..to) {
        if let Some(change) = batch.changes().find(|change| !change.is_of_harness()) {
            let summary = format!("a watcher went from position {from} to {to}, and skipped `{change}` at {position}");
            return Err(violation(SKIPPED, summary, vec![sighting(watch, to), sighting(batch.watch, *position)]));
        }
    }
    Ok(())
}
