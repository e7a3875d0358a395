//! Finds a queue that holds its items back after the faults, and gives them out one by one.
//!
//! A backlog gets more time for as long as it shrinks. But a queue that keeps its clients waiting has recovered late, unless it
//! does so without faults, too: it may limit its rate. So a control run decides.

use super::consumers::{PUTS, is_delivery, is_take, item};
use crate::{
    history::{Operation, Outcome},
    span::Span,
    test::Ability,
    verdict::{Retry, RetryOutcome},
};
use std::{collections::BTreeSet, ops::Range, time::Duration};

/// A test is suspect if its clients have waited for this part of the time for recovery after its end. Any wait in the control
/// run excuses it, so that chance does not decide about a queue that needs about the time for recovery.
const WAIT_PARTS: u64 = 2;

/// The last item that came after the time for recovery, in ns.
#[derive(Clone, Copy, Default)]
struct Lateness {
    delivered_at: u64,
    /// How long the queues had given nothing until then, since the time for recovery was over.
    silence: u64,
}

/// Judges the phases in which clients did nothing but empty the queues. Each has the time for recovery.
pub(super) fn doubt(history: &[Operation], phases: &[Range<u64>], recovery: u64, is_control: bool) -> Option<Retry> {
    let late = phases.iter().map(|phase| lateness(history, phase, recovery)).max_by_key(|late| late.silence)?;
    let tolerated = if is_control { 0 } else { recovery / WAIT_PARTS };
    if late.silence <= tolerated {
        return None;
    }
    let waited = Span(Duration::from_millis(late.silence / 1_000_000));
    let error = format!("they got nothing for another {waited} in all, although items were waiting");
    Some(Retry { time: Some(late.delivered_at), ..Retry::new(Ability::Consumers, RetryOutcome::Suspect, error) })
}

/// All queues count together, because they may share a limit on their rate.
fn lateness(history: &[Operation], phase: &Range<u64>, recovery: u64) -> Lateness {
    let accepted = history.iter().filter(|it| PUTS.contains(&&*it.f) && it.outcome == Outcome::Ok);
    let mut undelivered = BTreeSet::from_iter(accepted.map(|put| (put.input[0].to_string(), item(&put.input[1]))));
    for ack in history.iter().filter(|it| it.f == "ack" && it.outcome != Outcome::Fail && it.call_time < phase.start) {
        undelivered.remove(&(ack.input[0].to_string(), item(&ack.input[1])));
    }
    let (mut late, mut silence) = (Lateness::default(), 0);
    let (mut deadline, mut last_empty) = (phase.start + recovery, None);
    for take in history.iter().filter(|it| is_take(it) && it.call_time < phase.end) {
        let is_in_phase = take.call_time >= phase.start;
        if is_delivery(take) {
            last_empty = None;
            // A job of the workload comes again unless it was acknowledged.
            let is_final = is_in_phase || take.f != "take";
            if is_final && undelivered.remove(&(take.input[0].to_string(), item(&take.output[1]))) {
                late = Lateness { delivered_at: take.call_time, silence };
            }
        } else if take.outcome == Outcome::Info {
            // It may have taken an item, which the queue now hides.
            deadline = deadline.max(take.last_time() + recovery);
        } else if let Some(since) = last_empty.replace(take.call_time) {
            silence += take.call_time.saturating_sub(deadline.max(since));
        }
    }
    late
}
