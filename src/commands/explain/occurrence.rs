//! Tells the violation of a run from others of the same bug, which may hit another key, order or job in a replay.

use reports::Clue;
use whitewater_model::{
    checker::{Results, Violation, Witness},
    verdict::{Accusation, Evidence},
};

pub struct Occurrence<'a> {
    pub accusation: &'a Accusation,
    /// `None` if its checker lists none.
    pub violation: Option<&'a Violation>,
}

impl<'a> Occurrence<'a> {
    pub fn of(accusation: &'a Accusation, results: &'a Results, evidence: &Evidence) -> Occurrence<'a> {
        let mut listed = results.checkers.get(&accusation.checker).into_iter().flat_map(|result| &result.violations);
        let violation = listed.find(|violation| evidence.find(&accusation.checker, violation) == Some(accusation));
        Occurrence { accusation, violation }
    }

    /// Returns the ID that its message names.
    pub fn clue(&self) -> Option<Clue> {
        Clue::of_failure(self.accusation, self.violation?).into_iter().next()
    }

    /// Returns the key of its witness, and the position of the first operation in the history.
    pub fn first_operation(&self) -> Option<(&str, u64)> {
        let Witness::Operations { key, operations, .. } = &self.violation?.witness else { return None };
        Some((key, operations.first()?.index))
    }

    /// Returns when its witness begins. Final reads show all losses at the same time.
    pub fn start(&self) -> u64 {
        let start = match self.violation.map(|violation| &violation.witness) {
            Some(Witness::Operations { operations, .. }) => operations.iter().map(|operation| operation.start).min(),
            _ => self.accusation.time,
        };
        start.unwrap_or_default()
    }
}
