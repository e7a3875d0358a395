//! Makes some writes recognisable. A workload's values are small numbers, which occur all over a system's messages. In a replay,
//! clients send a few of them as long numbers, called *marks*, and the history gets the small ones back.
//!
//! The virtual time of a call does not depend on its bytes, so the history of that replay may stay the same. Its user has to check
//! that: a longer value can move a garbage collection or a torn write. So a system that is known to take long numbers gets marks
//! for all values in each simulation. No other system gets any in a run with a verdict.

use crate::{
    client::DataType,
    history::{Invocation, Operation, ProcessId},
    lock,
    outcome::Completion,
    store::is_transaction,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{LazyLock, Mutex, OnceLock},
};

/// The mark of the value 0. Marks fit into 32 bits with a sign, and are no time of this decade in seconds.
const FIRST: u64 = 1_357_000_000;
const VALUES: u64 = i32::MAX as u64 - FIRST;
/// A marked addition adds a multiple of `SUM_LIMIT` besides its amount, from `FIRST_FACTOR` on. The remainder is the true sum.
const SUM_LIMIT: u64 = 100_000;
const FIRST_FACTOR: u64 = 135_700;
const ADDITION: &str = "add-and-get";

static INSTALLED: OnceLock<Marker> = OnceLock::new();

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks {
    values: BTreeSet<u64>,
    /// The additions to a counter are all alike. Each is known by its process and the number of its earlier ones.
    additions: Vec<(ProcessId, usize)>,
}

/// The marks of a simulation, and the number of additions of each process so far.
#[derive(Default)]
pub(crate) struct Marker {
    marks: Marks,
    /// Whether each value has a mark.
    has_all: bool,
    additions: Mutex<BTreeMap<ProcessId, usize>>,
}

impl Marks {
    /// The first process of each simulation calls this once.
    pub(crate) fn install(self) {
        INSTALLED.get_or_init(|| Marker { marks: self, ..Marker::default() });
    }

    pub fn is_empty(&self) -> bool {
        *self == Marks::default()
    }

    /// Returns `None` if clients send all values as they are.
    pub(crate) fn marker(data: DataType, takes_long_numbers: bool) -> Option<&'static Marker> {
        static FOR_ALL: LazyLock<Marker> = LazyLock::new(|| Marker { has_all: true, ..Marker::default() });
        use DataType::{ListAppend, Queue, Register, RegisterGroup, RwRegister, Set};
        // The other types compute with their values.
        let is_opaque = matches!(data, Register | Set | Queue | ListAppend | RwRegister | RegisterGroup);
        match INSTALLED.get()? {
            _ if takes_long_numbers && is_opaque => Some(&FOR_ALL),
            marker => (!marker.marks.is_empty()).then_some(marker),
        }
    }

    pub fn is_addition(operation: &Operation) -> bool {
        operation.f == ADDITION
    }

    /// Returns the values in the argument or the result of a function, without keys, positions and times.
    pub fn values_in(f: &str, value: &Value) -> Vec<u64> {
        let mut found = Vec::new();
        visit(f, &mut value.clone(), &mut |number| found.push(*number));
        found
    }

    /// Returns the mark.
    pub fn add_value(&mut self, value: u64) -> u64 {
        self.values.insert(value);
        FIRST.saturating_add(value)
    }

    /// Returns the mark of an addition of this history.
    pub fn add_addition(&mut self, addition: &Operation, history: &[Operation]) -> u64 {
        let earlier = history.iter().take_while(|it| it.call < addition.call);
        let count = earlier.filter(|it| it.process == addition.process && Marks::is_addition(it)).count();
        self.additions.push((addition.process, count));
        addition.input[1].as_u64().unwrap_or(0) + surplus(self.additions.len() - 1)
    }

    /// Returns the bytes by which a mark is recognised: its digits, its bytes in both orders, and its form in protobuf.
    pub fn forms(mark: u64) -> Vec<Vec<u8>> {
        let bits = u64::BITS - mark.leading_zeros();
        let little = mark.to_le_bytes()[..bits.div_ceil(8) as usize].to_vec();
        let group = |shift: u32| (mark >> shift) as u8 & 0x7f | if shift + 7 < bits { 0x80 } else { 0 };
        let varint = (0..bits).step_by(7).map(group).collect();
        vec![mark.to_string().into_bytes(), little.iter().copied().rev().collect(), little, varint]
    }
}

fn surplus(position: usize) -> u64 {
    (FIRST_FACTOR + position as u64) * SUM_LIMIT
}

impl Marker {
    /// Turns a value into its mark, and the mark into the value. So no wrong answer becomes a right one.
    fn exchange(&self, number: u64) -> u64 {
        let has_mark = |value: &u64| *value < VALUES && (self.has_all || self.marks.values.contains(value));
        if has_mark(&number) { number + FIRST } else { number.checked_sub(FIRST).filter(has_mark).unwrap_or(number) }
    }

    pub fn mark(&self, process: ProcessId, invocation: &Invocation) -> Invocation {
        let mut marked = invocation.clone();
        let mut added = 0;
        if invocation.f == ADDITION {
            let mut counts = lock(&self.additions);
            let count = counts.entry(process).or_default();
            added = self.marks.additions.iter().position(|it| *it == (process, *count)).map_or(0, surplus);
            *count += 1;
        }
        visit(&invocation.f, &mut marked.value, &mut |number| {
            *number = self.exchange(*number) + added;
        });
        marked
    }

    pub fn unmark(&self, f: &str, completion: &mut Completion) {
        let mut restore = |number: &mut u64| {
            let is_marked_sum = !self.marks.additions.is_empty() && *number >= surplus(0);
            *number = if is_marked_sum { *number % SUM_LIMIT } else { self.exchange(*number) };
        };
        visit(f, &mut completion.value, &mut restore);
        completion.found.iter_mut().for_each(|found| visit_numbers(found, &mut restore));
    }
}

/// Calls `change` with each value in the argument or the result of a function.
fn visit(f: &str, value: &mut Value, change: &mut dyn FnMut(&mut u64)) {
    // The steps of a transaction and the changes of a watch have their value in the third place.
    if f == "watch" || is_transaction(value) {
        let steps = value.as_array_mut().into_iter().flatten();
        return steps.filter_map(|step| step.get_mut(2)).for_each(|value| match value {
            Value::Object(rows) if f != "watch" => rows.values_mut().for_each(|row| visit_numbers(row, change)),
            _ => visit_numbers(value, change),
        });
    }
    let has_key = value[0].is_string();
    let Some(rest) = (if has_key { value.get_mut(1) } else { Some(value) }) else { return };
    match rest {
        // A lease has a time after its holder, and a job may have a receipt.
        Value::Array(pair) if ["grant", "renew", "take", "ack"].contains(&f) => {
            pair.iter_mut().take(1).for_each(|first| visit_numbers(first, change));
        }
        _ => visit_numbers(rest, change),
    }
}

fn visit_numbers(value: &mut Value, change: &mut dyn FnMut(&mut u64)) {
    if let Some(mut number) = value.as_u64() {
        change(&mut number);
        *value = number.into();
    }
    value.as_array_mut().into_iter().flatten().for_each(|element| visit_numbers(element, change));
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_values_get_marks_and_the_history_gets_them_back() {
        let mut marker = Marker::default();
        let mark = marker.marks.add_value(7);
        for (f, plain, marked) in [
            ("cas", json!(["k7", [7, 8]]), json!(["k7", [mark, 8]])),
            ("grant", json!(["k1", [7, 7]]), json!(["k1", [mark, 7]])),
            ("watch", json!([[7, "k1", 7]]), json!([[7, "k1", mark]])),
            ("watch", json!({"after": 7}), json!({"after": 7})),
            ("txn", json!([["select", {"length": 7}, {"k": [7]}]]), json!([["select", {"length": 7}, {"k": [mark]}]])),
            ("txn", json!([["r", 7, [6, 7]]]), json!([["r", 7, [6, mark]]])),
            ("broadcast", json!(7), json!(mark)),
        ] {
            assert_eq!(marker.mark(0, &Invocation::new(f, plain.clone())).value, marked);
            let mut completion = Completion::ok(marked);
            marker.unmark(f, &mut completion);
            assert_eq!(completion.value, plain);
        }
    }

    #[test]
    fn a_marked_addition_that_counts_twice_shows_in_the_sum() {
        let marker = Marker { marks: Marks { additions: vec![(3, 1)], ..Marks::default() }, ..Marker::default() };
        let amount = |process| marker.mark(process, &Invocation::new(ADDITION, json!(["k1", 1]))).value[1].as_u64();
        assert_eq!([3, 4, 3, 3].map(amount), [1, 1, 13_570_000_001, 1].map(Some));
        let mut read = Completion::ok(json!(["k1", 3 + 2 * 13_570_000_001_u64]));
        marker.unmark("read", &mut read);
        assert_eq!(read.value[1], 5);
    }

    #[test]
    fn no_two_answers_become_the_same() {
        let marker = Marker { has_all: true, ..Marker::default() };
        assert_eq!(marker.exchange(7), FIRST + 7);
        for number in [0, 7, VALUES - 1, VALUES, FIRST - 1, FIRST, FIRST + VALUES - 1, FIRST + VALUES, u64::MAX] {
            assert_eq!(marker.exchange(marker.exchange(number)), number);
        }
    }

    #[test]
    fn a_mark_has_its_usual_binary_forms() {
        assert_eq!(Marks::forms(300), [&b"300"[..], &[1, 0x2c], &[0x2c, 1], &[0xac, 2]]);
    }
}
