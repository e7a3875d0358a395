//! The history of one object, in the form that the search needs.

use crate::history::{Operation, Outcome};
use crate::{
    Violation,
    impossible::impossible_value,
    keyed::{answer, key_of},
    objects::{Entry, NEVER, Object},
};

/// The operations on one object, converted for its model. Operations that say nothing about the object are omitted.
pub struct History<O: Object> {
    pub model: O,
    pub entries: Vec<Entry<O::Op>>,
    /// The position of the operation of each entry.
    pub sources: Vec<usize>,
    /// The positions of the operations that could not be converted, each with the reason.
    refused: Vec<(usize, String)>,
}

impl<O: Object> History<O> {
    pub fn new(model: O) -> History<O> {
        History { model, entries: Vec::new(), sources: Vec::new(), refused: Vec::new() }
    }

    pub fn push(&mut self, position: usize, operation: &Operation) {
        match self.model.entry(operation) {
            Ok(Some(entry)) => {
                self.entries.push(entry);
                self.sources.push(position);
            }
            Ok(None) => {}
            Err(reason) => self.refused.push((position, reason)),
        }
    }

    /// Returns the violation of the first answer that no such object can give, if there is one.
    ///
    /// # Errors
    /// If an operation does not belong to this kind of object: a sentence that names it.
    pub fn impossible(&self, operations: &[&Operation]) -> Result<Option<Violation>, String> {
        let mut first = None;
        for (position, reason) in &self.refused {
            let operation = operations[*position];
            let answer = answer(operation).ok().filter(|_| operation.outcome == Outcome::Ok).ok_or(reason)?;
            let objection = self.model.objection(&operation.f, answer).ok_or(reason)?;
            first.get_or_insert((operation, answer, objection));
        }
        let Some((operation, answer, objection)) = first else { return Ok(None) };
        let (key, initial) = (key_of(operation)?, self.model.describe_state(self.model.initial()));
        Ok(Some(impossible_value(operation, (&key, O::NOUN.name, &initial), answer, objection)))
    }

    /// Returns the intended effects of failed operations, each with the position of its operation. They only serve to
    /// explain a violation: a failed operation did not take effect.
    pub fn attempts(&mut self, operations: &[&Operation]) -> Vec<(usize, Entry<O::Op>)> {
        let failed = operations.iter().enumerate().filter(|(_, operation)| operation.outcome == Outcome::Fail);
        let attempts = failed.filter_map(|(position, operation)| {
            let attempt = Operation { outcome: Outcome::Info, ..Operation::clone(operation) };
            let entry = self.model.entry(&attempt).ok()??;
            Some((position, Entry { ret: operation.ret.unwrap_or(NEVER), ..entry }))
        });
        attempts.collect()
    }
}
