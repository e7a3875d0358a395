//! Describes an outage: who led, and how the operations ended.

use super::records::Records;
use crate::text::{at, between, clip, count};
use serde::Serialize;
use std::{cmp::Reverse, collections::BTreeMap};
use whitewater_model::history::{MISMATCH, Operation, Outcome};

/// The number of errors, and of leaders, that are listed.
const LISTED_MAX: usize = 3;
/// The greatest length of an error.
const ERROR_MAX: usize = 70;

/// A period in which no operation succeeded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Outage {
    /// The start, in ns since the start of the run.
    pub start: u64,
    pub end: u64,
    /// The nodes that said that they led, in order. `None` if no roles are recorded.
    pub leaders: Option<Vec<Leadership>>,
    /// The errors with which operations ended, the most frequent first.
    pub errors: Vec<Errors>,
    /// The number of operations that were still waiting at the end.
    pub unanswered: u64,
}

/// The part of an outage in which a node said that it led.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Leadership {
    pub node: String,
    pub start: u64,
    pub end: u64,
    /// Why it could not serve in the middle of that time: `stopped` or `without a majority`.
    pub obstacle: Option<&'static str>,
}

/// The operations that ended with one error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Errors {
    pub error: String,
    pub count: u64,
}

fn obstacle(records: &Records, node: &str, moment: u64) -> Option<&'static str> {
    if records.life(node).is_paused(moment) {
        Some("stopped")
    } else if records.isolating(node, (moment, moment)).is_some() {
        Some("without a majority")
    } else {
        None
    }
}

impl Outage {
    pub fn new(records: &Records, (start, end): (u64, u64)) -> Outage {
        let led = records.leaderships().filter(|(_, span)| span.start < end && span.end > start);
        let led = led.map(|(node, span)| {
            let (start, end) = (span.start.max(start), span.end.min(end));
            Leadership { node: node.to_owned(), start, end, obstacle: obstacle(records, node, start.midpoint(end)) }
        });
        let mut leaders: Vec<Leadership> = led.collect();
        leaders.sort_by_key(|leadership| leadership.start);

        let (mut counts, mut unanswered) = (BTreeMap::<&str, u64>::new(), 0);
        for Operation { outcome, error, end_time, .. } in
            records.operations.iter().take_while(|operation| operation.call_time < end)
        {
            match end_time.filter(|time| *time <= end) {
                None => unanswered += 1,
                Some(time) if time <= start || *outcome == Outcome::Ok || error.as_deref() == Some(MISMATCH) => {}
                Some(_) => *counts.entry(error.as_deref().unwrap_or("no text")).or_default() += 1,
            }
        }
        let errors = counts.into_iter().map(|(error, count)| Errors { error: error.to_owned(), count });
        let mut errors: Vec<Errors> = errors.collect();
        errors.sort_by_key(|errors| Reverse(errors.count));
        Outage { start, end, leaders: (!records.lanes.is_empty()).then_some(leaders), errors, unanswered }
    }

    /// Returns the period, such as `from 1.000 s to 3.500 s (2.50 s)`.
    pub fn period(&self) -> String {
        format!("from {} to {} ({})", at(self.start), at(self.end), between(self.start, self.end))
    }

    /// Returns the leaders, such as `n1 led until 1.400 s (without a majority); n2 led from 1.500 s on`.
    pub fn who_led(&self) -> Option<String> {
        let leaders = self.leaders.as_ref()?;
        let told = |Leadership { node, start, end, obstacle }: &Leadership| {
            let when = match (*start == self.start, *end == self.end) {
                (true, true) => "all that time".to_owned(),
                (true, false) => format!("until {}", at(*end)),
                (false, true) => format!("from {} on", at(*start)),
                (false, false) => format!("from {} to {}", at(*start), at(*end)),
            };
            format!("{node} led {when}{}", obstacle.map(|obstacle| format!(" ({obstacle})")).unwrap_or_default())
        };
        let mut parts: Vec<String> = leaders.iter().take(LISTED_MAX).map(told).collect();
        parts.extend((leaders.len() > LISTED_MAX).then(|| format!("and {} more", leaders.len() - LISTED_MAX)));
        Some(if parts.is_empty() { "no node said that it led".to_owned() } else { parts.join("; ") })
    }

    /// Returns the errors, such as ``230× `no leader` · 2× `timeout` ``.
    pub fn what_failed(&self) -> String {
        let (listed, others) = self.errors.split_at(self.errors.len().min(LISTED_MAX));
        let told = |Errors { error, count: times }: &Errors| format!("{}× `{}`", count(*times), clip(error, ERROR_MAX));
        let mut parts: Vec<String> = listed.iter().map(told).collect();
        let others: u64 = others.iter().map(|errors| errors.count).sum();
        parts.extend((others > 0).then(|| format!("{}× other errors", count(others))));
        parts.extend((self.unanswered > 0).then(|| format!("{}× no answer yet", count(self.unanswered))));
        if parts.is_empty() { "none".to_owned() } else { parts.join(" · ") }
    }
}
