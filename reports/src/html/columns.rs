//! The operations as columns, for the data of the page. Repeating the names of the fields for each operation would make up
//! most of the page.

use super::data::unit;
use crate::{
    operation::{Functions, Sentence, fate, is_mismatch},
    run::Run,
    text::clip,
};
use serde::Serialize;
use std::collections::HashMap;
use whitewater_model::history::{MISMATCH, Operation, Outcome};

/// The greatest number of operations in a page, because more would make it slow to open. Of longer histories, it contains
/// only every n-th successful operation, but all others.
const OPERATIONS_MAX: usize = 120_000;
/// The greatest size of all texts together, in characters. It determines how long each may be.
const LETTERS_MAX: usize = 2_000_000;
/// The greatest length of a key or an error.
const NAME: usize = 100;

#[derive(Default, Serialize)]
pub struct Operations {
    /// The time of each invocation, as the difference from the previous one.
    time: Vec<u64>,
    /// The duration of each operation in µs.
    micros: Vec<u64>,
    /// Four times the position of the function, plus 0 for ok, 1 for fail or 2 for info.
    kind: Vec<u8>,
    process: Vec<u64>,
    /// The position of the invocation in the history, as the difference from the previous one.
    event: Vec<u64>,
    /// The positions of the keys, of the errors and of the nodes in their lists.
    key: Vec<Keys>,
    error: Vec<usize>,
    node: Vec<usize>,
    /// The argument and the result.
    text: Vec<String>,
    /// The number of operations in the history.
    total: usize,
}

/// The key of an operation, or the keys of a transaction.
#[derive(Serialize)]
#[serde(untagged)]
enum Keys {
    One(usize),
    Many(Vec<usize>),
}

/// Names that occur often. Operations contain only their positions. The first name is empty.
pub struct Names {
    pub names: Vec<String>,
    positions: HashMap<String, usize>,
}

impl Names {
    fn new() -> Names {
        Names { names: vec![String::new()], positions: HashMap::from([(String::new(), 0)]) }
    }

    fn position(&mut self, name: &str) -> usize {
        if let Some(position) = self.positions.get(name) {
            return *position;
        }
        self.positions.insert(name.to_owned(), self.names.len());
        self.names.push(clip(name, NAME));
        self.names.len() - 1
    }
}

/// Returns the operations with the lists of keys, errors and nodes.
pub fn operations(run: &Run, functions: &Functions) -> (Operations, [Names; 3]) {
    let mut columns = Operations { total: run.operations.len(), ..Operations::default() };
    let [mut keys, mut errors, mut nodes] = [(); 3].map(|()| Names::new());
    let keep_every = run.operations.len().div_ceil(OPERATIONS_MAX).max(1);
    let letters = (LETTERS_MAX / run.operations.len().clamp(1, OPERATIONS_MAX)).min(200);
    let kept = run
        .operations
        .iter()
        .enumerate()
        .filter(|(position, operation)| position.is_multiple_of(keep_every) || fate(operation) != Outcome::Ok);
    let (mut last_time, mut last_event) = (0, 0);
    for (_, operation) in kept {
        let time = unit(operation.call_time);
        columns.time.push(time - last_time);
        columns.event.push(operation.call - last_event);
        (last_time, last_event) = (time, operation.call);
        let end = operation.end_time.unwrap_or(run.end);
        columns.micros.push(end.saturating_sub(operation.call_time) / 1000);
        columns.kind.push(kind(operation, functions));
        columns.process.push(operation.process);
        let sentence = Sentence::new(operation);
        let known: Vec<usize> = sentence.keys.iter().map(|key| keys.position(key)).collect();
        columns.key.push(match known[..] {
            [key] if !sentence.is_transaction => Keys::One(key),
            _ => Keys::Many(known),
        });
        let error = if is_mismatch(operation) { Some(MISMATCH) } else { operation.error.as_deref() };
        columns.error.push(errors.position(error.unwrap_or_default()));
        columns.node.push(nodes.position(operation.node.as_deref().unwrap_or_default()));
        columns.text.push(clip(&sentence.value, letters));
    }
    (columns, [keys, errors, nodes])
}

fn kind(operation: &Operation, functions: &Functions) -> u8 {
    // The value must fit into a byte, so all functions after the 60th have the same position.
    (functions.position(&operation.f).min(60) * 4) as u8 + fate(operation) as u8
}
