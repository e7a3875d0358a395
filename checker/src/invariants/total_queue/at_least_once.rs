//! Checks that queues deliver each acknowledged element at least once, in any order, and deliver nothing else.
//!
//! An element that has not come out may still wait in the queue, or with a consumer that has not acknowledged it. So it
//! is lost only if the queue was found empty after the time for recovery, and nothing came out since. Until then, the
//! checker asks for more dequeues. Each dequeue of unknown outcome may have taken one element, and excuses its loss.

use super::{Element, Queue, lost, queues, unexpected};
use crate::{
    Backlog, Budget, CheckResult, Checker, FifoQueue, OnPrefix, Record, Rounds, Violation, Witness, WitnessOperation,
    history::{Invocation, Operation},
    impossible::impossible_value,
    invariants::{
        drain::{Drain, EmptyAnswers},
        patience::LastProgress,
    },
    promise::Ending,
    text::{named, time},
    values::other_form,
};
use serde_json::json;
use std::{collections::BTreeMap, time::Duration};

/// The checker for queues with the operations of [`super::TotalQueue`].
#[derive(Clone, Copy, Debug, Default)]
pub struct AtLeastOnce {
    /// How long an element may take to come back to its queue, from the first final dequeue on.
    pub recovery: Duration,
}

/// The fate of the acknowledged elements of a queue.
enum Fate<'a> {
    /// The queue is empty, and all have come out or are excused.
    Delivered,
    /// More dequeues would tell.
    Open,
    /// Some are lost, as this operation shows, which found the queue empty.
    Lost(&'a Operation),
}

impl AtLeastOnce {
    /// The name of this checker in the results.
    pub const NAME: &str = "at-least-once";

    fn last_progress(self, queues: &BTreeMap<String, Queue<'_>>, ending: Ending) -> LastProgress {
        let time = queues.values().filter_map(|queue| queue.drain(ending).last_progress).max();
        LastProgress { time, recovery: self.recovery }
    }

    fn ending(self, record: &Record) -> Ending {
        Ending::of(record, self.recovery, |operation| operation.f == "enqueue")
    }
}

impl<'a> Queue<'a> {
    fn drain(&self, ending: Ending) -> Drain {
        let enqueued = self.elements.iter().filter(|element| element.attempts > 0);
        Drain::of(enqueued.map(|element| element.taken.as_slice()), ending)
    }

    fn empty_answers(&self, record: &Record, ending: Ending) -> EmptyAnswers {
        let Some(empty) = self.emptied else { return EmptyAnswers::default() };
        let is_alike = |it: &&Operation| it.input == empty.input && it.output == empty.output;
        let empties = record.operations.iter().filter(|it| ending.is_final(it)).filter(is_alike);
        self.drain(ending).empty_answers(empties.map(|empty| empty.call_time))
    }

    /// Returns whether the queue has neither drained nor lost an element.
    fn is_open(&self, ending: Ending, progress: LastProgress) -> bool {
        match self.fate(ending, progress) {
            Fate::Open => true,
            Fate::Lost(_) => false,
            Fate::Delivered => {
                let drain = self.drain(ending);
                drain.has_repeats() && self.emptied.is_some_and(|empty| !drain.has_settled(empty, progress.recovery))
            }
        }
    }

    fn fate(&self, ending: Ending, progress: LastProgress) -> Fate<'a> {
        let taken = self.elements.iter().flat_map(|element| &element.taken);
        let is_last = |empty: &&Operation| taken.clone().all(|it| it.call == empty.call || it.ret < Some(empty.call));
        match self.emptied.filter(|empty| ending.is_final(empty)).filter(is_last) {
            Some(_) if self.missing().len() <= self.excuses() => Fate::Delivered,
            Some(empty) if ending.is_late(empty) && progress.is_long_before(empty) => Fate::Lost(empty),
            _ => Fate::Open,
        }
    }

    fn invented(&self, key: &str, element: &Element<'_>) -> Option<Violation> {
        let first = element.taken.iter().min_by_key(|taken| taken.ret)?;
        if element.attempts == 0 {
            let other = other_form(element.value).filter(|other| self.is_tried(other));
            return Some(unexpected(&named(key, "queue"), key, element, other.as_ref()));
        }
        let because = "every enqueue of that failed or began later";
        let is_early = element.since.is_none_or(|since| Some(since) > first.ret);
        is_early.then(|| impossible_value(first, (key, "queue", "[]"), element.value, because))
    }

    fn loss(&self, key: &str, empty: &Operation) -> Violation {
        let mut violation = lost(&named(key, "queue"), key, &self.missing(), self.excuses(), None);
        let (process, at) = (empty.process, time(empty.call_time));
        violation
            .explanation
            .push(format!("At {at}, after the time for recovery, process {process} found the queue empty."));
        if let Witness::Operations { operations, minimal, .. } = &mut violation.witness {
            operations.push(WitnessOperation::of(empty, format!("{} → nothing more", empty.f)));
            crate::sort::by_number(operations, |operation| operation.index);
            *minimal = operations.len() == 2;
        }
        Violation { time: empty.end_time, ..violation }
    }
}

impl Checker for AtLeastOnce {
    fn name(&self) -> &'static str {
        AtLeastOnce::NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, budget: Budget) -> CheckResult {
        let queues = match queues(&record.operations) {
            Ok(queues) => queues,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let (ending, mut violations) = (self.ending(record), Vec::new());
        let progress = self.last_progress(&queues, ending);
        let [mut acknowledged, mut taken, mut duplicates, mut lost, mut excused, mut waiting] = [0; 6];
        for (key, queue) in &queues {
            for element in &queue.elements {
                acknowledged += element.acknowledged.len();
                taken += element.taken.len();
                duplicates += element.taken.len().saturating_sub(element.attempts.max(1));
                violations.extend(queue.invented(key, element));
            }
            let missing = queue.missing().len();
            match queue.fate(ending, progress) {
                Fate::Delivered => excused += missing,
                Fate::Open => waiting += missing,
                Fate::Lost(empty) => {
                    (lost, excused) = (lost + missing - queue.excuses(), excused + queue.excuses());
                    violations.push(queue.loss(key, empty));
                }
            }
        }
        let counts = [
            ("acknowledged", acknowledged),
            ("taken", taken),
            ("lost", lost),
            ("excused", excused),
            ("waiting", waiting),
        ];
        let result = CheckResult::of(violations, counts.map(|(name, count)| (name, count as u64)), || match excused {
            0 => format!("all {acknowledged} acknowledged elements came out, and none was invented"),
            _ => format!(
                "of {acknowledged} acknowledged elements, all came out but {excused}, which dequeues of unknown outcome \
                 may have taken; none was invented"
            ),
        });
        let reason = format!(
            "{waiting} of {acknowledged} acknowledged elements have not come out, but their queues were not found \
                 empty after the time for recovery"
        );
        let result = result.unknown_if(waiting > 0, reason);
        let reordered = FifoQueue.check(record, budget).counts.get("out_of_order").copied().unwrap_or_default();
        let result = result.not_judged_unless(taken > 0, "no element was taken");
        result.allowing([("duplicates", duplicates as u64), ("out_of_order", reordered)])
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilDecided
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let (ending, mut dequeues) = (self.ending(record), Vec::new());
        let queues = queues(&record.operations).unwrap_or_default();
        let progress = self.last_progress(&queues, ending);
        for (key, queue) in &queues {
            let dequeue = Invocation::new("dequeue", json!([key, null]));
            if let Fate::Lost(_) = queue.fate(ending, progress) {
                let all = queues.values().map(|queue| queue.empty_answers(record, ending));
                let count = queue.empty_answers(record, ending).confirmations(all);
                dequeues.extend(std::iter::repeat_n(dequeue.clone(), count));
            }
            if !queue.is_open(ending, progress) {
                continue;
            }
            let least = queue.drain(ending).requests(queue.emptied);
            let is_seen_empty = queue.emptied.is_some_and(|empty| ending.is_final(empty));
            let count = if is_seen_empty { least } else { least + queue.missing().len() };
            dequeues.extend(std::iter::repeat_n(dequeue, count));
        }
        dequeues
    }

    fn backlog(&self, record: &Record) -> Backlog {
        let ending = self.ending(record);
        let queues = queues(&record.operations).unwrap_or_default();
        let progress = self.last_progress(&queues, ending);
        let open = queues.iter().find(|(_, queue)| queue.is_open(ending, progress));
        let with_loss = queues.iter().filter(|(_, queue)| matches!(queue.fate(ending, progress), Fate::Lost(_)));
        Backlog {
            overdue: with_loss.map(|(key, _)| Invocation::new("dequeue", json!([key, null]))).collect(),
            progress: queues.values().map(|queue| queue.drain(ending).progress).sum(),
            failure: open.map(|(key, queue)| queue.drain(ending).failure(key, queue.missing().len())),
        }
    }
}
