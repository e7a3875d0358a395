//! Determines the order of events.
//!
//! If each event has a position (`index`) and no two are equal, the positions determine the order. Otherwise it is the
//! order in the file, as long as the times decrease only a little: threads may write their events in another order than
//! they read the clock. If the times decrease by more, the file probably joins the events of several clients, and the
//! events are sorted by time. That is an error if the times of a single process decrease.

use super::written::{Events, Written};
use crate::history::{EventType, Process};
use rustc_hash::{FxHashMap, FxHashSet};

/// The limit below which a decrease of the times is ignored, in ns. The decrease must also be small in relation to the
/// whole duration.
const JITTER: u64 = 10_000_000;
/// A decrease is small if it is less than the whole duration divided by this number.
const JITTER_PART: u64 = 10;

/// The information about the order that is collected while events are read.
#[derive(Debug, Default)]
pub struct Order {
    /// The last index, and the line of an event whose index is not greater than the one before it.
    index: Option<u64>,
    disorder: Option<u64>,
    /// The lines of an event without an index and of an event without a time.
    unindexed: Option<u64>,
    untimed: Option<u64>,
    /// The earliest time, and the latest time with its line.
    earliest: u64,
    latest: Option<(u64, u64)>,
    /// The greatest decrease of the times.
    back: Option<Back>,
}

#[derive(Clone, Copy, Debug)]
struct Back {
    by: u64,
    line: u64,
    before: u64,
}

/// The reason why the order cannot be determined: a line number and a description.
pub type Disorder = (u64, String);

impl Order {
    /// Collects information about the next event.
    pub fn see(&mut self, event: &Written) {
        match event.index.number() {
            None => drop(self.unindexed.get_or_insert(event.line)),
            index if index <= self.index && self.index.is_some() => drop(self.disorder.get_or_insert(event.line)),
            index => self.index = index,
        }
        let Some(time) = event.time.number() else {
            self.untimed.get_or_insert(event.line);
            return;
        };
        match self.latest {
            None => (self.earliest, self.latest) = (time, Some((time, event.line))),
            Some((latest, before)) if time < latest => {
                self.earliest = self.earliest.min(time);
                let by = latest - time;
                if self.back.is_none_or(|back| back.by < by) {
                    self.back = Some(Back { by, line: event.line, before });
                }
            }
            Some(_) => self.latest = Some((time, event.line)),
        }
    }

    /// Sorts the events, and returns a remark if the order is uncertain.
    ///
    /// # Errors
    /// If the order cannot be determined.
    pub fn arrange(&self, events: &mut Events) -> Result<Option<String>, Disorder> {
        match (self.disorder, self.unindexed) {
            (None, None) => return Ok(None),
            (Some(_), None) => return by_index(events).map(|()| None),
            (Some(line), Some(unindexed)) => {
                return Err((line, format!("its index is out of order, and the event on line {unindexed} has none")));
            }
            (None, Some(_)) => {}
        }
        match self.step_back() {
            None => Ok(None),
            Some(back) => self.by_time(events, back).map(Some),
        }
    }

    /// Returns whether the events are already in order in the file.
    pub fn is_kept(&self) -> bool {
        self.disorder.is_none() && (self.unindexed.is_none() || self.step_back().is_none())
    }

    /// Returns the greatest decrease of the times, if it is too large to be ignored.
    fn step_back(&self) -> Option<Back> {
        let span = self.latest.map_or(0, |(latest, _)| latest - self.earliest);
        self.back.filter(|back| back.by >= JITTER || back.by >= span / JITTER_PART)
    }

    fn by_time(&self, events: &mut Events, Back { by, line, before }: Back) -> Result<String, Disorder> {
        let gap = format!("{} ms", by as f64 / 1e6);
        if let Some(untimed) = self.untimed {
            let reason =
                format!("its time is {gap} before that of line {before}, and line {untimed} has no time to sort by");
            return Err((line, reason));
        }
        let mut latest: FxHashMap<Option<Process>, (u64, u64)> = FxHashMap::default();
        // The lines of events that are followed by an event of the same process with the same time.
        let mut followed: FxHashSet<u64> = FxHashSet::default();
        for event in events.iter() {
            let time = event.time.number().unwrap_or_default();
            let (known, before) = latest.insert(event.process, (time, event.line)).unwrap_or_default();
            if time < known {
                let reason =
                    format!("its time is before that of line {before}, where the same process did something earlier");
                return Err((event.line, reason));
            }
            if time == known {
                followed.insert(before);
            }
        }
        // The order of events with the same time is not known. So invocations are placed before the completions of
        // other operations.
        let is_end = |event: &Written| event.kind != EventType::Invoke && !followed.contains(&event.line);
        events.sort_by_key(|event| (event.time.number(), is_end(event)));
        Ok(format!(
            "the events are sorted by time, for that of line {line} is {gap} before that of line {before}; if several machines wrote \
             the times, their clocks may differ, and so may the verdict"
        ))
    }
}

fn by_index(events: &mut Events) -> Result<(), Disorder> {
    events.sort_by_key(|event| event.index.number());
    let mut before: Option<&Written> = None;
    for event in events.iter() {
        if let Some(twin) = before.filter(|twin| twin.index == event.index) {
            let (line, index) = (event.line.max(twin.line), event.index.number().unwrap_or_default());
            let other = event.line.min(twin.line);
            return Err((line, format!("index {index} stands on line {other} already; a file holds one history")));
        }
        before = Some(event);
    }
    Ok(())
}
