//! An operation that has ended, with the node that answered it.

use super::records::Records;
use crate::{
    operation::Sentence,
    text::{at, clip},
};
use std::fmt;
use whitewater_model::{
    checker::WitnessOperation,
    history::{Operation, Outcome},
};

/// The greatest length of an operation's text in a sentence.
const TEXT_MAX: usize = 50;

/// An operation that has ended, or a step of a node's protocol.
#[derive(Clone)]
pub struct Answer<'a> {
    /// The node that answered, if that is known.
    pub node: Option<&'a str>,
    pub text: String,
    pub start: u64,
    pub end: u64,
    /// Whether it is an update that succeeded.
    pub is_update: bool,
}

impl<'a> Answer<'a> {
    pub fn of(records: &Records<'a>, witness: &'a WitnessOperation) -> Option<Answer<'a>> {
        let operation = records.operation(witness);
        let text = match operation {
            // A witness may have only those elements of a collection that matter to its proof.
            Some(read) if read.f == "read" && read.output[1].is_array() => Sentence::new(read).to_string(),
            _ => witness.text.clone(),
        };
        Some(Answer {
            node: records.answered_by(witness),
            text,
            start: witness.start,
            end: witness.end?,
            is_update: operation.is_some_and(is_update),
        })
    }

    pub fn of_history(records: &Records<'a>, operation: &'a Operation, text: String) -> Option<Answer<'a>> {
        Some(Answer {
            node: records.node_of(operation),
            text,
            start: operation.call_time,
            end: operation.end_time?,
            is_update: is_update(operation),
        })
    }

    /// Returns something that a node has done at one moment.
    pub fn of_step(node: &'a str, text: String, time: u64) -> Answer<'a> {
        Answer { node: Some(node), text, start: time, end: time, is_update: false }
    }

    pub fn period(&self) -> (u64, u64) {
        (self.start, self.end)
    }

    pub fn quoted(&self) -> String {
        format!("`{}`", clip(&self.text, TEXT_MAX))
    }
}

fn is_update(operation: &Operation) -> bool {
    operation.outcome == Outcome::Ok && !operation.only_reads()
}

/// Formats a clause such as ``n1 acknowledged `write 5` at 0.962 s``.
impl fmt::Display for Answer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.is_update { "acknowledged" } else { "answered" };
        match self.node {
            Some(node) => write!(f, "{node} {verb} {} at {}", self.quoted(), at(self.end)),
            None => write!(f, "{} was {verb} at {}", self.quoted(), at(self.end)),
        }
    }
}
