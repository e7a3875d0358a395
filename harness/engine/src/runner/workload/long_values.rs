//! Lets registers hold texts of many lengths. Each text follows from a number, and the history has only that number. A text
//! that comes back changed stays in the history as a description, which no client has written, so every checker reports it.

use crate::{
    checker::Checker,
    client::{Answer, Client, DataType, OperationKind, ReadConsistency},
    generator::{Generator, Invocation},
    history::{Operation, Outcome},
    seed,
    test::{RunSpec, VALUE_BYTES},
    workload::Workload,
};
use rand::RngExt;
use serde_json::Value;
use std::{fmt::Write, time::Duration};

/// The shares of the values with the greatest length, and with one of any order of magnitude. The others are short, so that
/// the rate can stay high.
const LONGEST: f64 = 0.03;
const VARIED: f64 = 0.2;
/// No two parts of a text are equal if they have 16 times so many bytes. Shorter parts would take longer to draw.
const REPEATS: usize = 4;
const CHARACTERS_QUOTED: usize = 24;

/// Returns a workload whose values have up to so many bytes, if that is given.
///
/// # Errors
/// If the workload has no registers, or the length is beyond the limits.
pub fn with_long_values(workload: Box<dyn Workload>, most: Option<u64>) -> Result<Box<dyn Workload>, String> {
    let (Some(most), (least, greatest)) = (most, VALUE_BYTES) else { return Ok(workload) };
    if !(least..=greatest).contains(&most) {
        return Err(format!("--value-bytes {most} is not between {least} and {}MiB", greatest >> 20));
    }
    if workload.kind().data() != DataType::Register || !workload.functions().contains(&"write") {
        return Err(format!("--value-bytes needs a workload of single registers, and {} is none", workload.name()));
    }
    let is_of_register = |function| workload.kind().defining(function) == OperationKind::REGISTER;
    if let Some(function) = workload.functions().iter().copied().find(|function| !is_of_register(*function)) {
        return Err(format!("--value-bytes does not work with `{function}`, which {} needs", workload.name()));
    }
    Ok(Box::new(LongValues(workload, most)))
}

struct LongValues(Box<dyn Workload>, u64);

impl Workload for LongValues {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn reads(&self) -> ReadConsistency {
        self.0.reads()
    }

    fn functions(&self) -> &'static [&'static str] {
        self.0.functions()
    }

    fn conditional_functions(&self) -> &'static [&'static str] {
        self.0.conditional_functions()
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        self.0.generator(test)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        self.0.checkers()
    }

    fn value_bytes(&self) -> Option<u64> {
        Some(self.1)
    }
}

/// Performs an operation on a register with texts in place of its numbers.
pub(crate) async fn call(client: &mut dyn Client, operation: &Invocation, timeout: Duration, most: u64) -> Answer {
    let mut long = operation.clone();
    long.value[1] = lengthened(&operation.value[1], most);
    let mut answer = client.call(&long, timeout).await;
    let completion = &mut answer.completion;
    let result = std::mem::replace(&mut completion.value, operation.value.clone());
    if operation.value[1].is_null() && completion.outcome == Outcome::Ok {
        completion.value[1] = shortened(&result[1], most);
    }
    completion.found = completion.found.as_ref().map(|found| shortened(found, most));
    answer
}

fn lengthened(value: &Value, most: u64) -> Value {
    match value {
        Value::Array(values) => values.iter().map(|value| lengthened(value, most)).collect(),
        _ => value.as_u64().map_or_else(|| value.clone(), |number| text(number, most).into()),
    }
}

/// Returns a remark for the verdict line if no read has returned a value of the greatest length.
pub(crate) fn shortfall(operations: &[Operation], most: u64) -> Option<String> {
    let reads = operations.iter().filter(|it| it.outcome == Outcome::Ok && it.input[1].is_null());
    let longest = reads.filter_map(|read| Some(outline(read.output[1].as_u64()?, most).1)).max().unwrap_or(0);
    (longest < most as usize).then(|| format!("the longest value that was read back had {longest} of {most} bytes"))
}

/// Returns the beginning of a text, its length, and the source of its other bytes.
fn outline(number: u64, most: u64) -> (String, usize, impl RngExt) {
    let (mut rng, start) = (seed::rng(number, "value"), format!("v{number}-"));
    let length = start.len().max(match rng.random::<f64>() {
        ..LONGEST => most as usize,
        share if share < LONGEST + VARIED => (most as f64).powf(rng.random()) as usize,
        _ => 0,
    });
    (start, length, rng)
}

/// Returns the first bytes of the text for a number.
#[doc(hidden)]
pub fn start_of_long_value(number: u64, most: u64) -> String {
    text(number, most).chars().take(CHARACTERS_QUOTED).collect()
}

fn text(number: u64, most: u64) -> String {
    let (mut text, length, mut rng) = outline(number, most);
    while text.len() < length {
        let _infallible = write!(text, "{:016x}", rng.random::<u64>());
        (1..REPEATS).for_each(|_| text.extend_from_within(text.len() - 16..));
    }
    text.truncate(length);
    text
}

fn shortened(value: &Value, most: u64) -> Value {
    let found = match value {
        Value::Null => return Value::Null,
        Value::String(text) => text,
        other => &other.to_string(),
    };
    let Some(number) = found.strip_prefix('v').and_then(|rest| rest.split_once('-')?.0.parse().ok()) else {
        let start = String::from_iter(found.chars().take(CHARACTERS_QUOTED));
        return format!("{} bytes that begin with {start}", found.len()).into();
    };
    let written = text(number, most);
    if *found == written {
        return number.into();
    }
    let same = found.bytes().zip(written.bytes()).take_while(|(found, written)| found == written).count();
    format!("{number}, changed after byte {same}, with {} of {} bytes", found.len(), written.len()).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn texts_have_all_orders_of_magnitude_and_any_change_shows() {
        let (most, mut lengths, mut rng) = (100_000, BTreeSet::new(), seed::rng(1, "changes"));
        for number in 0..500 {
            let written = text(number, most);
            lengths.insert(written.len().ilog10());
            assert!(written.len() <= most as usize && shortened(&written.as_str().into(), most) == number);
            let (start, rest) = written.split_at(rng.random_range(0..written.len()));
            for changed in [start.to_owned(), format!("{start}é{}", &rest[1..]), format!("{written} ")] {
                assert!(shortened(&changed.into(), most).is_string());
            }
            assert!(shortened(&number.into(), most).is_string());
        }
        assert_eq!(lengths, BTreeSet::from_iter(0..=5));
    }
}
