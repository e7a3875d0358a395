//! Checks the stream of changes that watchers of a key-value store get: it has each acknowledged change, in order, once, and
//! nothing else. The check takes time linear in the length of the history, times a logarithm.
//!
//! | operation | value | result |
//! | --- | --- | --- |
//! | `write` | `[key, value]` | |
//! | `delete` | `[key, null]` | |
//! | `watch` | `{"after": position}` | `[[position, key, value], …]` |
//!
//! Positions are above 0, and need not be consecutive. Several changes may share one. The value of a deletion is null. An
//! element whose key is null announces a *gap*: the changes up to its position are no longer available.

mod missing;
mod positions;
mod rules;
mod stalls;
mod stream;

use super::Patience;
use crate::{
    Backlog, Budget, CheckResult, Checker, OnPrefix, Record, Remark, Rounds, history::Invocation, promise::Ending,
};
use missing::Missing;
use rules::Judged;
use serde_json::json;
use std::time::Duration;
use stream::Stream;

/// How long a final watch waits for a change at first.
const FINAL_WAIT_MS: u64 = 250;
/// The wait grows by this factor after an empty answer. So it has reached the time for recovery when that time is over.
const WAIT_GROWTH: u64 = 4;

#[derive(Clone, Copy, Debug)]
pub struct ChangeStream {
    pub patience: Patience,
    /// Whether a change may come again, at its position or at a later one.
    pub may_repeat: bool,
}

struct Judgement {
    changes: u64,
    /// The updates that a watcher got.
    delivered: u64,
    repeats: u64,
    missing: Missing,
    /// The watchers that were waiting for a known change at their end.
    stalled: u64,
}

impl ChangeStream {
    pub const NAME: &str = "change-stream";

    pub fn watch(after: u64, wait_ms: u64) -> Invocation {
        Invocation::new("watch", json!({"after": after, "wait_ms": wait_ms}))
    }

    pub fn final_watch(after: u64) -> Invocation {
        ChangeStream::watch(after, FINAL_WAIT_MS)
    }

    /// Returns how long the system may rightly hold back its answer to an operation.
    pub fn wait_of(operation: &Invocation) -> Duration {
        Duration::from_millis(operation.value["wait_ms"].as_u64().unwrap_or_default())
    }

    /// Returns a final watch with the shortest wait, and any other operation as it is.
    pub fn without_long_wait(operation: &Invocation) -> Invocation {
        let mut short = operation.clone();
        if ChangeStream::wait_of(operation) > Duration::from_millis(FINAL_WAIT_MS) {
            short.value["wait_ms"] = FINAL_WAIT_MS.into();
        }
        short
    }

    fn next_wait_ms(&self, stream: &Stream<'_>, ending: Ending) -> u64 {
        let empty = stream.watches.iter().filter(|watch| ending.is_final(watch.operation) && watch.is_empty());
        let longest = empty.filter_map(|watch| watch.operation.input["wait_ms"].as_u64()).max().unwrap_or_default();
        longest.saturating_mul(WAIT_GROWTH).min(self.patience.recovery.as_millis() as u64).max(FINAL_WAIT_MS)
    }

    fn ending(&self, record: &Record) -> Ending {
        Ending::of(record, self.patience.recovery, |operation| operation.f != "watch")
    }

    fn judge(&self, stream: &Stream<'_>, record: &Record) -> Judged<Judgement> {
        let log = rules::log_of(stream, self.may_repeat)?;
        let ending = self.ending(record);
        let mut missing = missing::judge(stream, &log, ending, self.patience)?;
        let stalled = stalls::of_workload(stream, &log, record, self.patience)?;
        stalls::of_finals(stream, &log, ending, self.patience)?;
        missing.unread.extend(stalls::unread(stream, &log, record.end_of_workload()));
        let delivered = log.times.iter().filter(|times| **times > 0).count() as u64;
        Ok(Judgement { changes: log.entries.len() as u64, delivered, repeats: log.repeats, missing, stalled })
    }
}

impl Checker for ChangeStream {
    fn name(&self) -> &'static str {
        ChangeStream::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        // A later watch may still get the change.
        OnPrefix::AllBut(crate::property::Property::UndeliveredChange)
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let judged = Stream::read(&record.operations).map(|stream| self.judge(&stream, record));
        let Judgement { changes, repeats, missing, .. } = match judged {
            Ok(Ok(judgement)) => judgement,
            Ok(Err(violation)) => return CheckResult::of(vec![*violation], [], String::new),
            Err(reason) => return CheckResult::unfit(reason),
        };
        let counts = [("changes", changes), ("waiting", missing.waiting)];
        let summary = || format!("the watchers agree on {changes} changes, and none is invented or out of order");
        let reason = format!(
            "{} acknowledged changes had reached no watcher: the final watches failed, or need a longer --recovery",
            missing.waiting
        );
        CheckResult::of(Vec::new(), counts, summary)
            .unknown_if(missing.waiting > 0, reason)
            .not_judged_unless(changes > 0, "no watcher got a change")
            .allowing([("repeats", repeats), ("changes_in_gaps", missing.in_gaps)])
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilDecided
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let Ok(stream) = Stream::read(&record.operations) else { return Vec::new() };
        let Ok(judgement) = self.judge(&stream, record) else { return Vec::new() };
        let mut positions = judgement.missing.unread;
        positions.extend(stream.final_gaps(record.end_of_workload()));
        let wait_ms = self.next_wait_ms(&stream, self.ending(record));
        positions.into_iter().map(|after| ChangeStream::watch(after, wait_ms)).collect()
    }

    fn backlog(&self, record: &Record) -> Backlog {
        let Ok(stream) = Stream::read(&record.operations) else { return Backlog::default() };
        Backlog {
            progress: self.judge(&stream, record).map_or(0, |judgement| judgement.delivered),
            ..Backlog::default()
        }
    }

    fn remarks(&self, record: &Record) -> Vec<Remark> {
        let Ok(stream) = Stream::read(&record.operations) else { return Vec::new() };
        let repeated =
            stream.updates.iter().filter(|it| it.attempts > 1 && it.first.call_time < record.end_of_workload());
        let stalled = self.judge(&stream, record).map_or(0, |judgement| judgement.stalled);
        Remark::of_counts([
            (repeated.count() as u64, "of the changes were made several times, and only the first time is demanded"),
            (stalled, "of the watchers had stopped getting changes, but not for --recovery without a fault"),
        ])
    }
}
