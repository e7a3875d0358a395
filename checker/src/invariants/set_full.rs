//! Checks sets by looking for each added element in all reads of the whole set.
//!
//! An element is *known* as soon as its addition is acknowledged or a read has returned it, whichever comes first. The
//! reads that were called after that determine what became of it:
//! - *lost*: the last of them does not show it.
//! - *stale*: the last of them shows it, but an earlier one does not. It was in the set, but took time to become
//!   visible.
//! - *never read*: no read shows it, and none was called after it was known. It may be in the set or not.
//!
//! All elements that are neither lost nor never read are *stable*, including the stale ones. Without a stable element,
//! a history shows nothing about what the sets keep, and the verdict is unknown. A run is not judged then.
//!
//! An element that one read shows twice is *duplicated*, which is impossible in a set. Lost and duplicated elements are
//! violations, and so are an element that no operation tried to add and a read that returns no list. Stale elements are
//! only measured, because the permitted delay depends on what the system promises for reads.

use crate::history::{EventIndex, Operation, Outcome};
use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Verdict, Violation, WitnessOperation,
    impossible::impossible_value,
    keyed::{answer, by_key},
    property::Property,
    text::{labelled, named, time},
    values::{as_list, other_form, value_text, with_form},
};
use rustc_hash::FxHashSet;
use serde_json::Value;

/// The checker for sets with `add`, whose value is `[key, element]`, and `read`, which returns `[key, elements]`.
#[derive(Clone, Copy, Debug, Default)]
pub struct SetFull;

/// A read that succeeded.
struct Read<'a> {
    operation: &'a Operation,
    elements: FxHashSet<&'a Value>,
}

/// The counts of elements over all sets, and the violations. For each lost or stale element, there is the time from
/// when it was known to the last read without it, in ns.
#[derive(Default)]
struct Sum {
    elements: u64,
    lost: Vec<u64>,
    stale: Vec<u64>,
    never_read: u64,
    duplicated: u64,
    violations: Vec<Violation>,
}

impl Checker for SetFull {
    fn name(&self) -> &'static str {
        "set-full"
    }

    fn on_prefix(&self) -> OnPrefix {
        // A later read may still show the element.
        OnPrefix::AllBut(Property::LostElement)
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let mut sum = Sum::default();
        let counted = by_key(&record.operations, &["add", "read"], "an add or a read of a set")
            .and_then(|keys| keys.iter().try_for_each(|(key, operations)| sum.count(key, operations)));
        if let Err(reason) = counted {
            return CheckResult::unfit(reason);
        }
        let most = |times: &[u64]| times.iter().max().copied().unwrap_or_default() / 1_000;
        let Sum { elements, lost, stale, never_read, duplicated, violations } = sum;
        let stable = elements - never_read - lost.len() as u64;
        let counts = [
            ("elements", elements),
            ("stable", stable),
            ("lost", lost.len() as u64),
            ("lost_us_max", most(&lost)),
            ("stale", stale.len() as u64),
            ("stale_us_max", most(&stale)),
            ("never_read", never_read),
            ("duplicated", duplicated),
        ];
        let result = CheckResult::of(violations, counts, || {
            let stale = stale.len();
            format!(
                "of {elements} elements none was lost or duplicated; {stale} were seen late, {never_read} never read"
            )
        });
        if result.verdict == Verdict::Invalid || stable > 0 {
            return result;
        }
        if record.operations.iter().all(|operation| operation.outcome != Outcome::Ok) {
            return result.not_judged_unless(false, "no operation succeeded");
        }
        // In a run, an undecided checker would hide the outage that has left no reads.
        if record.workload_end > 0 {
            return result.not_judged_unless(false, "no read shows an element that was added");
        }
        let summary = format!("no read shows an element that was added ({elements} in all): this proves nothing");
        CheckResult { verdict: Verdict::Unknown, summary, ..result }
    }
}

impl Sum {
    /// Counts the elements of one set.
    ///
    /// # Errors
    /// If a read succeeded without an answer: a sentence that names it.
    fn count(&mut self, key: &str, operations: &[&Operation]) -> Result<(), String> {
        let mut reads = Vec::new();
        let mut known: FxHashSet<&Value> =
            operations.iter().filter(|add| add.f == "add").map(|add| &add.input[1]).collect();
        for operation in operations.iter().filter(|read| read.f == "read" && read.outcome == Outcome::Ok) {
            let answer = answer(operation)?;
            let Some(list) = as_list(answer) else {
                let because = "a set is read as a list of elements";
                self.violations.push(impossible_value(operation, (key, "set", "{}"), answer, because));
                continue;
            };
            for element in list {
                // An element in another form is reported as the loss of the original, which says more.
                let is_converted = |other: Value| known.contains(&other) && !list.contains(&other);
                if known.contains(element) || other_form(element).is_some_and(is_converted) {
                    continue;
                }
                known.insert(element);
                let because = "no operation tried to add that";
                self.violations.push(impossible_value(operation, (key, "set", "{}"), element, because));
            }
            let mut elements = FxHashSet::default();
            for element in list.iter().filter(|element| !elements.insert(*element)).collect::<Vec<_>>() {
                self.duplicated += 1;
                self.violations.push(duplicated(key, element, operation));
            }
            reads.push(Read { operation, elements });
        }
        for add in operations.iter().filter(|add| add.f == "add" && add.outcome != Outcome::Fail) {
            self.elements += 1;
            self.follow(key, add, &reads);
        }
        Ok(())
    }

    /// Determines what became of an element. The reads must be sorted by call.
    fn follow(&mut self, key: &str, add: &Operation, reads: &[Read<'_>]) {
        let element = &add.input[1];
        let shows = |read: &&Read<'_>| read.elements.contains(element);
        let tell = reads.iter().filter(shows).map(|read| read.operation).chain([add]);
        let told = tell.filter(|operation| operation.outcome == Outcome::Ok);
        let Some(known) = told.min_by_key(|operation| operation.ret.unwrap_or(EventIndex::MAX)) else {
            self.never_read += 1;
            return;
        };
        let since = known.ret.unwrap_or(EventIndex::MAX);
        let mut later = reads.iter().filter(|read| read.operation.call > since).peekable();
        if later.peek().is_none() && !reads.iter().any(|read| shows(&read)) {
            self.never_read += 1;
            return;
        }
        let Some(absent) = later.rfind(|read| !shows(read)) else { return };
        let known_at = known.end_time.unwrap_or_default();
        let waited = absent.operation.call_time.saturating_sub(known_at);
        if reads.iter().any(|read| read.operation.call > absent.operation.call && shows(&read)) {
            self.stale.push(waited);
        } else {
            self.lost.push(waited);
            let other = other_form(element).filter(|other| absent.elements.contains(other));
            self.violations.push(lost(key, element, known, absent.operation, other.as_ref()));
        }
    }
}

/// `other` is the element in another form (text or number), if the read shows that.
fn lost(key: &str, element: &Value, known: &Operation, absent: &Operation, other: Option<&Value>) -> Violation {
    let text = value_text(element);
    let [told, asked] = [known.end_time.unwrap_or_default(), absent.call_time].map(time);
    let set = named(key, "set");
    let summary = match other {
        None => format!("element {text} of {set} was there at {told}, and the read at {asked} does not show it"),
        Some(other) => format!(
            "{} was added to {set}, and the read at {asked} shows {}: likely the client does not convert what it reads",
            with_form(element),
            with_form(other)
        ),
    };
    let explanation = vec![
        format!("Process {} knew of {text} at {told}.", known.process),
        format!(
            "Process {} asked for all elements at {asked}, and {text} is not among them, nor in any later read.",
            absent.process
        ),
    ];
    let witness = |operation: &Operation| {
        let text = match (operation.f.as_str(), std::ptr::eq(operation, absent)) {
            ("add", _) => format!("add {text}"),
            (_, true) => format!("read without {text}"),
            _ => format!("read with {text}"),
        };
        WitnessOperation::of(operation, text)
    };
    Violation::shown(
        Property::LostElement.name(),
        (labelled(key, "set"), "{}"),
        summary,
        explanation,
        vec![witness(known), witness(absent)],
    )
}

fn duplicated(key: &str, element: &Value, read: &Operation) -> Violation {
    let text = value_text(element);
    let summary = format!("process {} read element {text} of {} twice", read.process, named(key, "set"));
    let explanation = vec!["A set has an element once.".to_owned()];
    let witness = vec![WitnessOperation::of(read, format!("read with {text} and {text}"))];
    Violation::shown(Property::DuplicatedElement.name(), (labelled(key, "set"), "{}"), summary, explanation, witness)
}
