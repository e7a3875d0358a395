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
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    time::Duration,
};

/// A test is suspect if its clients have waited for this part of the time for recovery after its end.
const WAIT_PARTS: u64 = 2;

/// The last item of a phase in which clients did nothing but empty the queues. All times are in ns.
#[derive(Clone, Copy, Default)]
struct LastItem {
    /// The time from the start of the phase.
    took: u64,
    /// How long the queues had given nothing until then, since the time for recovery was over.
    silence: u64,
}

/// Returns how the queues have done in these phases, each of which has the time for recovery. The result has no time, because
/// a control run would be made that long, and have a larger backlog.
pub(super) fn judge(history: &[Operation], phases: &[Range<u64>], recovery: u64) -> Retry {
    let all = Vec::from_iter(phases.iter().map(|phase| last_item(history, phase, recovery)));
    let latest = all.iter().copied().max_by_key(|last| last.silence).unwrap_or_default();
    let mut retry = Retry::new(Ability::Consumers, RetryOutcome::Worked, "");
    retry.drain_ns = Some(all.iter().map(|last| last.took).sum());
    if latest.silence > recovery / WAIT_PARTS {
        let waited = Span(Duration::from_secs(latest.silence.div_ceil(1_000_000_000)));
        retry.outcome = RetryOutcome::Suspect;
        retry.error = format!("no item came for another {waited} in all, although items were waiting");
    }
    retry
}

/// All queues count together, because they may share a limit on their rate. An empty answer counts only if its own queue
/// gives an item later, because the clients also wait at queues that are rightly empty.
fn last_item(history: &[Operation], phase: &Range<u64>, recovery: u64) -> LastItem {
    let accepted = history.iter().filter(|it| PUTS.contains(&&*it.f) && it.outcome == Outcome::Ok);
    let mut undelivered = BTreeSet::from_iter(accepted.map(|put| (put.input[0].to_string(), item(&put.input[1]))));
    for ack in history.iter().filter(|it| it.f == "ack" && it.outcome != Outcome::Fail && it.call_time < phase.start) {
        undelivered.remove(&(ack.input[0].to_string(), item(&ack.input[1])));
    }
    let (mut last, mut silences) = (LastItem::default(), BTreeMap::<String, u64>::new());
    let (mut deadline, mut last_empty) = (phase.start + recovery, None);
    for take in history.iter().filter(|it| is_take(it) && it.call_time < phase.end) {
        let (queue, is_in_phase) = (take.input[0].to_string(), take.call_time >= phase.start);
        if is_delivery(take) {
            last_empty = None;
            // A job of the workload comes again unless it was acknowledged.
            let is_done = is_in_phase || take.f != "take";
            let is_new = is_done && undelivered.remove(&(queue.clone(), item(&take.output[1])));
            if is_new && is_in_phase {
                last.took = take.call_time - phase.start;
                last.silence += silences.remove(&queue).unwrap_or_default();
            }
        } else if take.outcome == Outcome::Info {
            // It may have taken an item, which the queue now hides.
            deadline = deadline.max(take.last_time() + recovery);
        } else if let Some(since) = last_empty.replace(take.call_time) {
            *silences.entry(queue).or_default() += take.call_time.saturating_sub(deadline.max(since));
        }
    }
    last
}

#[cfg(test)]
mod tests {
    use super::{super::example::operation, *};
    use serde_json::json;

    const PHASE: Range<u64> = 100..1000;
    const RECOVERY: u64 = 100;

    /// Clients ask every 5 ns. The queue gives one item after each `period`.
    fn history(items: u64, period: u64) -> Vec<Operation> {
        let mut history = Vec::from_iter((0..items).map(|item| operation("enqueue", item..item, None)));
        let mut waiting = 0..items;
        for time in PHASE.step_by(5) {
            let item = if time % period == 0 { waiting.next() } else { None };
            history.push(Operation { output: json!(["k1", item]).into(), ..operation("dequeue", time..time, None) });
        }
        history
    }

    #[test]
    fn only_a_queue_that_keeps_its_clients_waiting_is_suspect() {
        let judged = |history: &[Operation]| judge(history, &[PHASE], RECOVERY);
        assert_eq!(judged(&history(90, 5)).outcome, RetryOutcome::Worked, "a long backlog");
        assert_eq!(judged(&history(8, 20)).outcome, RetryOutcome::Worked, "a little late");
        let mut slow = history(15, 20);
        assert_eq!((judged(&slow).outcome, judged(&slow).drain_ns), (RetryOutcome::Suspect, Some(280)));
        for take in slow.iter_mut().filter(|take| [185, 265].contains(&take.call_time)) {
            take.outcome = Outcome::Info;
        }
        assert_eq!(judged(&slow).outcome, RetryOutcome::Worked, "a request may have hidden an item");
    }

    #[test]
    fn the_time_at_an_empty_queue_makes_no_other_one_late() {
        let mut history = history(15, 20);
        for take in history.iter_mut().filter(|take| is_take(take) && !is_delivery(take)) {
            take.input = json!(["k2", null]).into();
        }
        assert_eq!(judge(&history, &[PHASE], RECOVERY).outcome, RetryOutcome::Worked);
    }
}
