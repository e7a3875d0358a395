//! Checks first-in, first-out queues by comparing when each element was enqueued and dequeued.
//!
//! The check finds the anomalies below. A linearizable queue cannot show any of them, whatever the effect of operations
//! of unknown outcome. The converse does not hold: linearizability demands more. The check takes O(n log n), even if a
//! linearizability checker would have to search, and it names the anomaly:
//! - *duplicated*: an element is dequeued more often than it may have been enqueued.
//! - *unexpected*: an element is dequeued before any operation had begun to enqueue it.
//! - *lost*: an element was certainly in the queue, a dequeue that was called after that found the queue empty, and no
//!   dequeue ever returned the element. A dequeue of unknown outcome may have taken one element, if it was called
//!   before the empty answer returned. So if `k` elements are missing whose queues were found empty by some time, and
//!   `u` dequeues of unknown outcome were called by then, at least `k − u` of the elements are lost. (This is Hall's
//!   condition. It is sufficient because the dequeues that were called by some time include those called by any earlier
//!   time.)
//! - *out of order*: an element was certainly in the queue before another one was enqueued, and was dequeued after it.
//!
//! Elements that may have been enqueued twice are excluded from the checks for loss and order. The elements that were
//! dequeued only after the queue had been found empty are counted as *late*.

use crate::history::{EventIndex, Operation, Outcome};
use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Violation, WitnessOperation,
    keyed::{answer, by_key},
    property::Property,
    text::{labelled, named, time},
    values::{other_form, value_text, with_form},
};
use rustc_hash::FxHashMap;
use serde_json::Value;

/// The checker for queues with `enqueue`, whose value is `[key, element]`, and `dequeue`, which returns
/// `[key, element]`, with nil as the element if the queue is empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct FifoQueue;

/// The operations that enqueued an element, or may have, and those that dequeued it.
#[derive(Default)]
struct Life<'a> {
    put: Vec<&'a Operation>,
    taken: Vec<&'a Operation>,
}

/// An element that was enqueued at most once, and dequeued at most once.
#[derive(Clone, Copy)]
struct Single<'a> {
    element: &'a Value,
    put: &'a Operation,
    taken: Option<&'a Operation>,
}

/// The counts of elements over all queues, and the violations.
#[derive(Default)]
struct Sum {
    elements: u64,
    taken: u64,
    late: u64,
    lost: u64,
    duplicated: u64,
    unexpected: u64,
    out_of_order: u64,
    violations: Vec<Violation>,
}

impl Checker for FifoQueue {
    fn name(&self) -> &'static str {
        "fifo-queue"
    }

    fn on_prefix(&self) -> OnPrefix {
        // A later dequeue may still return the element.
        OnPrefix::AllBut(Property::LostElement)
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let mut sum = Sum::default();
        let counted = by_key(&record.operations, &["enqueue", "dequeue"], "an enqueue or a dequeue")
            .and_then(|keys| keys.iter().try_for_each(|(key, operations)| sum.count(key, operations)));
        if let Err(reason) = counted {
            return CheckResult::unfit(reason);
        }
        let Sum { elements, taken, late, lost, duplicated, unexpected, out_of_order, violations } = sum;
        let counts = [
            ("elements", elements),
            ("taken", taken),
            ("late", late),
            ("lost", lost),
            ("duplicated", duplicated),
            ("unexpected", unexpected),
            ("out_of_order", out_of_order),
        ];
        CheckResult::of(violations, counts, || {
            format!(
                "of {elements} elements {taken} were taken, none was lost, duplicated, made up or taken out of order"
            )
        })
        .not_judged_unless(taken > 0, "no element was taken")
    }
}

impl Sum {
    /// Counts the elements of one queue.
    ///
    /// # Errors
    /// If a dequeue does not say what it returned: a sentence that names it.
    fn count(&mut self, key: &str, operations: &[&Operation]) -> Result<(), String> {
        let (mut lives, mut empty, mut unknown) = (FxHashMap::<&Value, Life<'_>>::default(), Vec::new(), Vec::new());
        for &operation in operations {
            match (operation.f.as_str(), operation.outcome) {
                (_, Outcome::Fail) => {}
                ("enqueue", _) => lives.entry(&operation.input[1]).or_default().put.push(operation),
                (_, Outcome::Info) => unknown.push(operation.call),
                _ => match answer(operation)? {
                    Value::Null => empty.push(operation),
                    element => lives.entry(element).or_default().taken.push(operation),
                },
            }
        }
        let mut singles = Vec::new();
        let mut ordered: Vec<(&Value, &Life<'_>)> = lives.iter().map(|(element, life)| (*element, life)).collect();
        crate::sort::by_key(&mut ordered, |(_, life)| {
            life.put.iter().chain(&life.taken).map(|operation| operation.call).min()
        });
        for (element, Life { put, taken }) in ordered {
            self.elements += u64::from(!put.is_empty());
            self.taken += taken.len() as u64;
            let is_made_up = |taken: &&&Operation| put.iter().all(|put| returned(taken) < put.call);
            if let Some(taken) = taken.iter().find(is_made_up) {
                self.unexpected += 1;
                let is_put = |other: &Value| lives.get(other).is_some_and(|life| !life.put.is_empty());
                let other = other_form(element).filter(is_put);
                self.violations.push(unexpected(key, element, put.first().copied(), taken, other.as_ref()));
            } else if taken.len() > put.len() {
                self.duplicated += 1;
                self.violations.push(duplicated(key, element, put, taken));
            } else if let [put] = put[..] {
                singles.push(Single { element, put, taken: taken.first().copied() });
            }
        }
        self.order(key, &singles);
        self.losses(key, &singles, &empty, &unknown);
        Ok(())
    }

    /// Finds the elements that were dequeued after an element that was enqueued later.
    fn order(&mut self, key: &str, singles: &[Single<'_>]) {
        let mut by_call: Vec<_> = singles.iter().filter_map(|single| Some((single.taken?, single))).collect();
        let mut by_return = by_call.clone();
        crate::sort::by_number(&mut by_call, |(taken, _)| taken.call);
        crate::sort::by_number(&mut by_return, |(taken, _)| returned(taken));
        let mut over = by_return.into_iter().peekable();
        // The element that was enqueued last, of those that had been dequeued by then.
        let mut last: Option<&Single<'_>> = None;
        for (taken, single) in by_call {
            while let Some((_, other)) = over.next_if(|(other, _)| returned(other) < taken.call) {
                last = last.into_iter().chain([other]).max_by_key(|single| single.put.call);
            }
            if let Some(later) = last.filter(|later| returned(single.put) < later.put.call) {
                self.out_of_order += 1;
                self.violations.push(out_of_order(key, single, later));
            }
        }
    }

    /// Finds the elements that were in the queue when it was found empty, and were never dequeued.
    fn losses(&mut self, key: &str, singles: &[Single<'_>], empty: &[&Operation], unknown: &[EventIndex]) {
        // For each dequeue that found the queue empty, the one that returned first among it and the later ones.
        let mut answered = empty.to_vec();
        for i in (1..answered.len()).rev() {
            if returned(answered[i]) < returned(answered[i - 1]) {
                answered[i - 1] = answered[i];
            }
        }
        let mut missing = Vec::new();
        for single in singles {
            let after = empty.partition_point(|empty| empty.call < returned(single.put));
            let Some(&found) = answered.get(after) else { continue };
            match single.taken {
                None => missing.push((found, single)),
                Some(taken) => self.late += u64::from(returned(found) < taken.call),
            }
        }
        crate::sort::by_key(&mut missing, |(found, single)| (returned(found), single.put.call));
        let mut excused = 0;
        for (found, single) in missing {
            let open = unknown.partition_point(|call| *call < returned(found));
            if excused < open {
                excused += 1;
            } else {
                self.lost += 1;
                self.violations.push(lost(key, single, found, open));
            }
        }
    }
}

/// Returns the event at which an operation had certainly taken effect, or `EventIndex::MAX` if its outcome is not ok.
fn returned(operation: &Operation) -> EventIndex {
    operation.ret.filter(|_| operation.outcome == Outcome::Ok).unwrap_or(EventIndex::MAX)
}

fn witness(operation: &Operation) -> WitnessOperation {
    let text = match (operation.f.as_str(), operation.outcome) {
        ("enqueue", _) => format!("enqueue {}", value_text(&operation.input[1])),
        (_, Outcome::Ok) => format!("dequeue → {}", value_text(&operation.output[1])),
        _ => "dequeue".to_owned(),
    };
    WitnessOperation::of(operation, text)
}

/// Formats the time at which an operation was called.
fn called_at(operation: &Operation) -> String {
    time(operation.call_time)
}

/// Formats the time at which an operation ended.
fn over_at(operation: &Operation) -> String {
    time(operation.last_time())
}

/// `other` is the element in another form (text or number), if that was enqueued.
fn unexpected(
    key: &str,
    element: &Value,
    put: Option<&Operation>,
    taken: &Operation,
    other: Option<&Value>,
) -> Violation {
    let text = value_text(element);
    let (process, queue) = (taken.process, named(key, "queue"));
    let summary = match other {
        None => format!("process {process} took {text} from {queue}, which no process had put in"),
        Some(other) => format!(
            "process {process} took {} from {queue}, and {} was put in: likely the client does not convert what it reads",
            with_form(element),
            with_form(other)
        ),
    };
    let first = put.map_or_else(
        || format!("No operation puts {text} in."),
        |put| format!("The first to put {text} in is process {}, from {} on.", put.process, called_at(put)),
    );
    let explanation = vec![format!("Process {} had {text} at {}.", taken.process, over_at(taken)), first];
    told(Property::UnexpectedElement, key, summary, explanation, put.into_iter().chain([taken]))
}

fn duplicated(key: &str, element: &Value, put: &[&Operation], taken: &[&Operation]) -> Violation {
    let (text, times) = (value_text(element), taken.len());
    let summary = format!("element {text} of {} was taken {times} times", named(key, "queue"));
    let mut explanation: Vec<String> =
        taken.iter().map(|taken| format!("Process {} had {text} at {}.", taken.process, over_at(taken))).collect();
    explanation.push(format!(
        "It was put in {} at most.",
        if put.len() == 1 { "once".into() } else { format!("{} times", put.len()) }
    ));
    told(Property::DuplicatedElement, key, summary, explanation, put.iter().chain(taken).copied())
}

fn out_of_order(key: &str, single: &Single<'_>, later: &Single<'_>) -> Violation {
    let [text, other] = [single, later].map(|single| value_text(single.element));
    let summary = format!("{other} was put into {} after {text}, and taken before it", named(key, "queue"));
    let explanation = vec![
        format!(
            "{text} was in at {}, before {other} began to be put in at {}.",
            over_at(single.put),
            called_at(later.put)
        ),
        match (single.taken, later.taken) {
            (Some(last), Some(first)) => {
                format!(
                    "{other} was taken by {}, before {text} began to be taken at {}.",
                    over_at(first),
                    called_at(last)
                )
            }
            _ => String::new(),
        },
    ];
    let operations = [Some(single.put), Some(later.put), later.taken, single.taken];
    told(Property::FirstInFirstOut, key, summary, explanation, operations.into_iter().flatten())
}

fn lost(key: &str, single: &Single<'_>, found: &Operation, unknown: usize) -> Violation {
    let text = value_text(single.element);
    let [put, at] = [over_at(single.put), called_at(found)];
    let queue = named(key, "queue");
    let summary =
        format!("element {text} of {queue} was in at {put}, the queue was empty at {at}, and no process took it");
    let mut explanation = vec![
        format!("Process {} had put {text} in by {put}.", single.put.process),
        format!(
            "Process {} asked at {at}, and found the queue empty; no process was ever given {text}.",
            found.process
        ),
    ];
    if unknown > 0 {
        explanation.push(format!(
            "The {unknown} takes of unknown outcome that had been called by then can have had one element each, and as many others are missing."
        ));
    }
    told(Property::LostElement, key, summary, explanation, [single.put, found].into_iter())
}

fn told<'a>(
    property: Property,
    key: &str,
    summary: String,
    explanation: Vec<String>,
    operations: impl Iterator<Item = &'a Operation>,
) -> Violation {
    let mut operations: Vec<WitnessOperation> = operations.map(witness).collect();
    crate::sort::by_number(&mut operations, |operation| operation.index);
    Violation::shown(property.name(), (labelled(key, "queue"), "[]"), summary, explanation, operations)
}
