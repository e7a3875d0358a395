//! Follows a queue that may repeat its items while the final reads empty it.
//!
//! One empty answer does not show that such a queue has drained, because it hides each item for some time after a delivery.

use crate::{history::Operation, promise::Ending};
use std::time::Duration;

/// So many final deliveries of an item count as progress. Without a limit, an endless queue would always make progress.
const COPIES_MAX: usize = 3;
/// A round has at least so many requests for a queue that may have items. Some queues answer from only a few of their servers.
const REQUESTS_MIN: usize = 4;
/// Such a queue may answer "empty" four times in five, and still hardly ever so many times in a row.
const EMPTY_ANSWERS_MIN: usize = 64;
/// If a queue gives more empty answers between its items, it gets so many times their median, up to a limit.
const MEDIANS: usize = 20;
const EMPTY_ANSWERS_MAX: usize = 2000;

/// All times are in ns.
#[derive(Default)]
pub(super) struct Drain {
    /// The number of final deliveries that count as progress.
    pub progress: u64,
    pub last_progress: Option<u64>,
    last_delivery: u64,
    /// Their starts.
    final_deliveries: Vec<u64>,
    /// How long a hidden item may take to come again; `None` if no item has come twice.
    redelivery: Option<u64>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct EmptyAnswers {
    /// Their median number before a delivery.
    usual: usize,
    /// Their number since the last delivery.
    since_last: usize,
}

impl EmptyAnswers {
    /// Returns the number of further requests that make sure of a loss. A queue may have delivered nothing yet, so all queues
    /// show what is usual.
    pub fn confirmations(self, all: impl Iterator<Item = EmptyAnswers>) -> usize {
        let usual = all.map(|queue| queue.usual).max().unwrap_or_default();
        (MEDIANS * usual).clamp(EMPTY_ANSWERS_MIN, EMPTY_ANSWERS_MAX).saturating_sub(self.since_last)
    }
}

impl Drain {
    /// Takes the deliveries of each item, in the order of their starts.
    pub fn of<'a>(items: impl Iterator<Item = &'a [&'a Operation]>, ending: Ending) -> Drain {
        let mut drain = Drain::default();
        let mut intervals = Vec::new();
        let mut longest_final = 0;
        for deliveries in items {
            for pair in deliveries.windows(2) {
                let interval = pair[1].last_time().saturating_sub(pair[0].call_time);
                intervals.push(interval);
                if ending.is_final(pair[0]) {
                    longest_final = longest_final.max(interval);
                }
            }
            drain.last_delivery = deliveries.iter().map(|it| it.last_time()).fold(drain.last_delivery, u64::max);
            for (copy, delivery) in deliveries.iter().filter(|it| ending.is_final(it)).enumerate() {
                drain.final_deliveries.push(delivery.call_time);
                if copy < COPIES_MAX {
                    drain.progress += 1;
                    drain.last_progress = drain.last_progress.max(Some(delivery.last_time()));
                }
            }
        }
        // Faults shorten and prolong some intervals, and backoff makes each longer than the one before.
        intervals.sort_unstable();
        let median = intervals.get(intervals.len() / 2);
        drain.redelivery = median.map(|median| median.saturating_mul(2).max(longest_final.saturating_mul(4)));
        drain
    }

    pub fn has_repeats(&self) -> bool {
        self.redelivery.is_some()
    }

    /// Returns whether a hidden item would have come again before this empty answer.
    pub fn has_settled(&self, empty: &Operation, recovery: Duration) -> bool {
        let needed = self.redelivery.map_or(recovery, Duration::from_nanos).min(recovery);
        Duration::from_nanos(empty.call_time.saturating_sub(self.last_delivery)) >= needed
    }

    /// Returns the number of requests for the next round. It doubles as long as each gets an item.
    pub fn requests(&self, last_empty: Option<&Operation>) -> usize {
        let since = last_empty.map_or(0, |empty| empty.call_time);
        let recent = self.final_deliveries.iter().filter(|time| **time > since).count();
        REQUESTS_MIN + recent.min(self.progress as usize)
    }

    /// Takes the starts of the queue's empty answers in the final reads.
    pub fn empty_answers(&self, empty_answers: impl Iterator<Item = u64>) -> EmptyAnswers {
        let mut deliveries = self.final_deliveries.clone();
        deliveries.sort_unstable();
        let (mut before_each, mut since_last) = (vec![0; deliveries.len()], 0);
        for start in empty_answers {
            if start >= self.last_delivery {
                since_last += 1;
            } else if let Some(count) = before_each.get_mut(deliveries.partition_point(|time| *time < start)) {
                *count += 1;
            }
        }
        before_each.sort_unstable();
        let usual = before_each.get(before_each.len().saturating_sub(1) / 2).copied().unwrap_or_default();
        EmptyAnswers { usual, since_last }
    }

    /// Describes a queue that has not drained. `due` is the number of its items that no client has finished.
    pub fn failure(&self, queue: &str, due: usize) -> String {
        let repeats = self.final_deliveries.len() as u64 - self.progress;
        let reason = match (due, repeats) {
            (0, _) => "it keeps delivering items that clients have finished".to_owned(),
            (_, 0) => format!("{due} of its items are still not finished"),
            _ => format!("it keeps delivering the same items, and {due} are still not finished"),
        };
        format!("the queue `{queue}` did not drain in the time for recovery (--recovery): {reason}")
    }
}
