//! Checks that the elements that are put into queues come out again, in any order, like Jepsen's `total-queue`.
//!
//! - An element is *lost* if its enqueue was acknowledged and it never came out. This is a violation, so a history must
//!   empty its queues at the end.
//! - It is *unexpected* if it came out although no operation ever tried to enqueue it. This is a violation.
//! - It is *duplicated* if it came out more often than operations tried to enqueue it, and *recovered* if it came out
//!   although its enqueue was not acknowledged. Both are only counted.
//!
//! A dequeue of unknown outcome may take effect at any time, so it may have taken any element, even one that was
//! enqueued later. So as many missing elements are excused as there are such dequeues, and a drain of unknown outcome
//! excuses all. Whether the excused elements are lost cannot be determined, so the verdict is unknown.

mod at_least_once;

pub use at_least_once::AtLeastOnce;

use crate::history::{EventIndex, ONLY_KEY, Operation, Outcome};
use crate::{
    Budget, CheckResult, Checker, Record, Violation, WitnessOperation,
    keyed::{answer, key_of},
    property::Property,
    text::{first_few, labelled, named, time},
    values::{other_form, value_text, with_form},
};
use rustc_hash::FxHashMap;
use serde_json::Value;
use std::collections::BTreeMap;

/// The maximum number of missing elements that are named.
const NAMED_MAX: usize = 12;

/// The checker for queues with three functions: `enqueue` with the value `[key, element]`; `dequeue`, which returns
/// `[key, element]`, or nil if the queue is empty; and `drain`, which returns `[key, elements]`, or only the elements
/// if there is a single queue.
#[derive(Clone, Copy, Debug, Default)]
pub struct TotalQueue;

/// The operations on one queue.
#[derive(Default)]
struct Queue<'a> {
    /// The elements, in order of first appearance. `places` has their positions.
    elements: Vec<Element<'a>>,
    places: FxHashMap<&'a Value, usize>,
    unknown_dequeues: usize,
    has_unknown_drain: bool,
    /// The last operation that found the queue empty, or left it so.
    emptied: Option<&'a Operation>,
}

/// The operations that concern one element.
struct Element<'a> {
    value: &'a Value,
    attempts: usize,
    /// The invocation of the first enqueue that did not fail.
    since: Option<EventIndex>,
    acknowledged: Vec<&'a Operation>,
    taken: Vec<&'a Operation>,
}

/// The counts of elements over all queues, and the violations.
#[derive(Default)]
struct Sum {
    attempts: usize,
    acknowledged: usize,
    taken: usize,
    lost: usize,
    excused: usize,
    unexpected: usize,
    duplicated: usize,
    recovered: usize,
    violations: Vec<Violation>,
}

impl Checker for TotalQueue {
    fn name(&self) -> &'static str {
        "total-queue"
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let queues = match queues(&record.operations) {
            Ok(queues) => queues,
            Err(reason) => return CheckResult::unfit(reason),
        };
        let mut sum = Sum::default();
        for (key, queue) in &queues {
            sum.add(&named(key, "queue"), key, queue);
        }
        let Sum { attempts, acknowledged, taken, lost, excused, unexpected, duplicated, recovered, violations } = sum;
        let counts = [
            ("attempts", attempts),
            ("acknowledged", acknowledged),
            ("taken", taken),
            ("lost", lost),
            ("excused", excused),
            ("unexpected", unexpected),
            ("duplicated", duplicated),
            ("recovered", recovered),
        ];
        let result = CheckResult::of(violations, counts.map(|(name, count)| (name, count as u64)), || {
            format!(
                "none of {acknowledged} acknowledged elements is lost, and no other came out (duplicated: {duplicated}, \
                 recovered: {recovered})"
            )
        });
        let summary = format!(
            "{excused} of {acknowledged} acknowledged elements never came out, and operations of unknown outcome may have taken them"
        );
        result.unknown_if(excused > 0, summary).not_judged_unless(taken > 0, "no element was taken")
    }
}

/// Returns the operations on each queue, by its key.
///
/// # Errors
/// If an operation is not one of a queue, or does not have the documented form: a sentence that names it.
fn queues(operations: &[Operation]) -> Result<BTreeMap<String, Queue<'_>>, String> {
    let mut queues: BTreeMap<String, Queue<'_>> = BTreeMap::new();
    for operation in operations {
        let Operation { call, f, input, output, outcome, .. } = operation;
        let wrong = |what: &str| format!("event {call}: `{f}` {what}");
        let is_bare = f == "drain" && input.is_null();
        if !["enqueue", "dequeue", "drain"].contains(&f.as_str()) {
            return Err(wrong("is not an operation of a queue (enqueue, dequeue, drain)"));
        }
        let key = if is_bare { ONLY_KEY.to_owned() } else { key_of(operation)?.into_owned() };
        let queue = queues.entry(key).or_default();
        match (f.as_str(), outcome) {
            ("enqueue", _) if input[1].is_null() => return Err(wrong("does not have an element")),
            ("enqueue", outcome) => {
                let element = queue.element(&input[1]);
                element.attempts += 1;
                element.since = element.since.or((*outcome != Outcome::Fail).then_some(*call));
                element.acknowledged.extend((*outcome == Outcome::Ok).then_some(operation));
            }
            (_, Outcome::Fail) => {}
            ("dequeue", Outcome::Info) => queue.unknown_dequeues += 1,
            (_, Outcome::Info) => queue.has_unknown_drain = true,
            ("dequeue", Outcome::Ok) => match &**output {
                Value::Null => queue.emptied = Some(operation),
                _ => match answer(operation)? {
                    Value::Null => queue.emptied = Some(operation),
                    element => queue.element(element).taken.push(operation),
                },
            },
            (_, Outcome::Ok) => {
                let elements = if is_bare { output } else { answer(operation)? };
                let elements = elements.as_array().ok_or_else(|| wrong("completed without a list of elements"))?;
                elements.iter().for_each(|element| queue.element(element).taken.push(operation));
                queue.emptied = Some(operation);
            }
        }
    }
    let bare = operations.iter().find(|operation| operation.f == "drain" && operation.input.is_null());
    match bare.filter(|_| queues.len() > 1) {
        Some(drain) => Err(format!("event {}: `drain` does not have a key, and other operations have one", drain.call)),
        None => Ok(queues),
    }
}

impl<'a> Queue<'a> {
    fn element(&mut self, value: &'a Value) -> &mut Element<'a> {
        let place = *self.places.entry(value).or_insert(self.elements.len());
        if place == self.elements.len() {
            self.elements.push(Element {
                value,
                attempts: 0,
                since: None,
                acknowledged: Vec::new(),
                taken: Vec::new(),
            });
        }
        &mut self.elements[place]
    }

    /// Returns the elements that were acknowledged and have not come out, each with its enqueue.
    fn missing(&self) -> Vec<(&'a Value, &'a Operation)> {
        let all = self.elements.iter();
        all.flat_map(|element| element.missing().iter().map(|operation| (element.value, *operation))).collect()
    }

    /// Returns how many elements the operations of unknown outcome may have taken.
    fn excuses(&self) -> usize {
        if self.has_unknown_drain { usize::MAX } else { self.unknown_dequeues }
    }

    fn is_tried(&self, value: &Value) -> bool {
        self.places.get(value).is_some_and(|&place| self.elements[place].attempts > 0)
    }
}

impl<'a> Element<'a> {
    /// Returns the acknowledged enqueues in excess of the times the element came out. Any of them may be missing, so
    /// this returns the last ones.
    fn missing(&self) -> &[&'a Operation] {
        self.acknowledged.get(self.taken.len()..).unwrap_or_default()
    }
}

impl Sum {
    fn add(&mut self, name: &str, key: &str, queue: &Queue<'_>) {
        for element in &queue.elements {
            let [attempts, acknowledged, taken] = [element.attempts, element.acknowledged.len(), element.taken.len()];
            self.attempts += attempts;
            self.acknowledged += acknowledged;
            self.taken += taken;
            if attempts == 0 {
                self.unexpected += taken;
                let other = other_form(element.value).filter(|other| queue.is_tried(other));
                self.violations.push(unexpected(name, key, element, other.as_ref()));
            } else {
                self.duplicated += taken.saturating_sub(attempts);
                self.recovered += taken.min(attempts).saturating_sub(acknowledged);
            }
        }
        let missing = queue.missing();
        let excused = queue.excuses().min(missing.len());
        self.excused += excused;
        self.lost += missing.len() - excused;
        if missing.len() > excused {
            let came_out =
                |other: &Value| queue.places.get(other).is_some_and(|&at| !queue.elements[at].taken.is_empty());
            let in_other_form = |(element, _): &(&Value, &Operation)| {
                other_form(element).filter(came_out).map(|other| [with_form(element), with_form(&other)])
            };
            self.violations.push(lost(name, key, &missing, excused, missing.iter().find_map(in_other_form)));
        }
    }
}

/// `other` is the element in another form (text or number), if an operation tried to enqueue that.
fn unexpected(name: &str, key: &str, element: &Element<'_>, other: Option<&Value>) -> Violation {
    let (text, first) = (value_text(element.value), element.taken[0]);
    let at = time(first.last_time());
    let process = first.process;
    let summary = match other {
        None => format!("process {process} took {text} from {name}, and no operation ever tried to put it in"),
        Some(other) => format!(
            "process {process} took {} from {name}, and {} was put in: likely the client does not convert what it reads",
            with_form(element.value),
            with_form(other)
        ),
    };
    let explanation = vec![format!("Process {process} had {text} at {at}."), format!("No enqueue has {text}.")];
    let witness = |taken: &&Operation| WitnessOperation::of(taken, format!("{} → {text}", taken.f));
    let operations = element.taken.iter().take(NAMED_MAX).map(witness).collect();
    Violation::shown(
        Property::UnexpectedElement.name(),
        (labelled(key, "queue"), "[]"),
        summary,
        explanation,
        operations,
    )
}

/// `converted` is one of the elements, and the other form (text or number) in which it came out.
fn lost(
    name: &str,
    key: &str,
    missing: &[(&Value, &Operation)],
    excused: usize,
    converted: Option<[String; 2]>,
) -> Violation {
    let count = missing.len();
    let words = first_few(missing.iter().map(|(element, _)| value_text(element)), NAMED_MAX, " ");
    let summary = match (count, excused, converted) {
        (_, _, Some([put, taken])) => {
            format!("{put} was put into {name}, and {taken} came out: likely the client does not convert what it reads")
        }
        (1, ..) => format!("element {words} was put into {name} and never came out"),
        (_, 0, _) => format!("{count} elements were put into {name} and never came out: {words}"),
        _ => format!(
            "{count} elements were put into {name} and never came out ({words}), and dequeues of unknown outcome can have \
             taken {excused} of them at most"
        ),
    };
    let shown = || missing.iter().take(NAMED_MAX);
    let put = |(element, put): &(&Value, &Operation)| {
        let (process, at) = (put.process, time(put.last_time()));
        format!("Process {process} put {} in, which was acknowledged at {at}.", value_text(element))
    };
    let mut explanation: Vec<String> = shown().map(put).collect();
    explanation.push("No answer to a dequeue or a drain accounts for that.".to_owned());
    let witness =
        |(element, put): &(&Value, &Operation)| WitnessOperation::of(put, format!("enqueue {}", value_text(element)));
    Violation::shown(
        Property::LostElement.name(),
        (labelled(key, "queue"), "[]"),
        summary,
        explanation,
        shown().map(witness).collect(),
    )
}
