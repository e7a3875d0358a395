//! Finds write cycles (G0) in transactions on registers, from the values that remain in the end.
//!
//! Under a weak promise, reads say little about the order of writes. But the value that a key keeps in the end was written
//! after all others. If each of two transactions has the last value of a key that the other one wrote, too, neither came
//! first. Each node is judged by itself, because a weak promise lets the nodes differ.

use crate::{
    Budget, CheckResult, Checker, Record, Rounds, Violation, WitnessOperation,
    history::{Invocation, Operation, Outcome},
    promise::Ending,
    property::Property,
};
use rustc_hash::FxHashMap;
use serde_json::{Value, json};
use std::{collections::BTreeMap, time::Duration};

/// The checker for `txn` with the steps `["w", key, value]` and `["r", key, value]`. Keys are texts, and no value is
/// written twice to one key.
#[derive(Clone, Copy, Debug, Default)]
pub struct WriteCycles {
    /// How long a node may show only a part of a transaction, from the first final read on.
    pub recovery: Duration,
}

/// The last value of a key at a node.
#[derive(Clone, Copy)]
struct Last<'a> {
    key: &'a str,
    value: &'a Value,
    writer: &'a Operation,
    read: &'a Operation,
}

/// The last values of all keys at one node.
type State<'a> = BTreeMap<&'a str, Last<'a>>;

/// Returns the key and the value of each step with this function.
fn steps<'a>(transaction: &'a Value, function: &'a str) -> impl Iterator<Item = (&'a str, &'a Value)> {
    let steps = transaction.as_array().into_iter().flatten().filter(move |step| step[0] == function);
    steps.filter_map(|step| Some((step[1].as_str()?, &step[2])))
}

impl WriteCycles {
    pub const NAME: &str = "write-cycles";
    pub const PROPERTY: &str = Property::WriteCycle.name();

    /// Returns the number of last values, and a cycle of each node that has one, with whether it came after the time for
    /// recovery.
    fn cycles<'a>(&self, record: &'a Record) -> (usize, Vec<(Vec<Last<'a>>, bool)>) {
        let ending = Ending::of(record, self.recovery, |operation| !operation.only_reads());
        let mut writers = FxHashMap::default();
        let mut states: BTreeMap<&str, State<'_>> = BTreeMap::new();
        for operation in record.operations.iter().filter(|operation| operation.outcome != Outcome::Fail) {
            writers.extend(steps(&operation.input, "w").map(|write| (write, operation)));
            let is_final = operation.outcome == Outcome::Ok && ending.is_final(operation);
            let Some(node) = operation.node.as_deref().filter(|_| is_final) else { continue };
            for (key, value) in steps(&operation.output, "r") {
                let last = writers.get(&(key, value)).map(|&writer| Last { key, value, writer, read: operation });
                states.entry(node).or_default().extend(last.map(|last| (key, last)));
            }
        }
        let is_late = |cycle: &[Last<'_>]| cycle.iter().all(|last| ending.is_late(last.read));
        let cycles = states.values().filter_map(cycle).map(|cycle| (is_late(&cycle), cycle));
        (states.values().map(State::len).sum(), cycles.map(|(is_late, cycle)| (cycle, is_late)).collect())
    }
}

/// Returns last values of which each has overwritten a write by the writer of the one before it.
fn cycle<'a>(state: &State<'a>) -> Option<Vec<Last<'a>>> {
    let overwriters = |writer: &Operation| -> Vec<Last<'a>> {
        let lasts = steps(&writer.input, "w").filter_map(|(key, _)| state.get(key));
        lasts.filter(|last| last.writer.call != writer.call).copied().collect()
    };
    // For each writer that was visited: its place on the path, or `None` if no cycle goes through it.
    let mut places: FxHashMap<u64, Option<usize>> = FxHashMap::default();
    let (mut path, mut untried): (Vec<Last<'a>>, Vec<Vec<Last<'a>>>) =
        (Vec::new(), vec![state.values().copied().collect()]);
    while let Some(choices) = untried.last_mut() {
        let Some(next) = choices.pop() else {
            untried.pop();
            places.extend(path.pop().map(|left| (left.writer.call, None)));
            continue;
        };
        match places.get(&next.writer.call) {
            Some(Some(place)) => return Some([&path[place + 1..], &[next]].concat()),
            Some(None) => {}
            None => {
                places.insert(next.writer.call, Some(path.len()));
                path.push(next);
                untried.push(overwriters(next.writer));
            }
        }
    }
    None
}

fn accuse(cycle: &[Last<'_>]) -> Violation {
    let node = cycle[0].read.node.as_deref().unwrap_or_default();
    let (mut explanation, mut shown) = (Vec::new(), Vec::new());
    for (place, Last { key, value, writer, read }) in cycle.iter().enumerate() {
        let (this, before) = (place + 1, if place == 0 { cycle.len() } else { place });
        explanation.push(format!(
            "T{before} and T{this} both wrote `{key}`. In the end, {node} has {value} of T{this}, so T{before} came first."
        ));
        let writes = Vec::from_iter(steps(&writer.input, "w").map(|(key, value)| format!("w {key} {value}")));
        shown.push(WitnessOperation {
            name: Some(format!("T{this}")),
            ..WitnessOperation::of(writer, writes.join(", "))
        });
        let seen = Vec::from_iter(steps(&read.output, "r").map(|(key, value)| format!("r {key} → {value}")));
        shown.push(WitnessOperation::of(read, seen.join(", ")));
    }
    crate::sort::by_number(&mut shown, |operation| operation.index);
    shown.dedup();
    let keys = Vec::from_iter(cycle.iter().map(|last| last.key)).join(", ");
    let summary =
        format!("{} transactions overwrote each other at {node}, so they have no order ({keys})", cycle.len());
    Violation::shown(WriteCycles::PROPERTY, (&keys, "nil"), summary, explanation, shown)
}

impl Checker for WriteCycles {
    fn name(&self) -> &'static str {
        WriteCycles::NAME
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let (values, cycles) = self.cycles(record);
        let violations = cycles.iter().filter(|(_, is_late)| *is_late).map(|(cycle, _)| accuse(cycle)).collect();
        let result = CheckResult::of(violations, [("values", values as u64)], || {
            format!("the last values at each node fit an order of the transactions ({values} values)")
        });
        let reason = "the last values show a cycle, but were not read after the time for recovery".to_owned();
        let result = result.unknown_if(!cycles.is_empty(), reason);
        result.not_judged_unless(values > 0, "no value was read at the end")
    }

    fn rounds(&self) -> Rounds {
        Rounds::UntilDecided
    }

    fn further_operations(&self, record: &Record) -> Vec<Invocation> {
        let cycles = self.cycles(record).1;
        let is_open = cycles.iter().all(|(_, is_late)| !is_late);
        let read = |cycle: &[Last<'_>]| cycle.iter().map(|last| json!(["r", last.key, null])).collect();
        cycles.iter().filter(|_| is_open).map(|(cycle, _)| Invocation::new("txn", read(cycle))).collect()
    }
}
