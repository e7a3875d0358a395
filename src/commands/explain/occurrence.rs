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

    /// Returns whether a program has failed on the same node with the same words. Another number may mean another node, another
    /// assertion or less damage, so only times and addresses may differ.
    pub fn has_words_of(&self, other: &Occurrence) -> bool {
        if !self.accusation.is_of_program() || self.accusation.is_limit() {
            return true;
        }
        let [own, others] = [self, other].map(|occurrence| occurrence.accusation.headline());
        self.accusation.origin.node == other.accusation.origin.node
            && stable_words(&own).eq(stable_words(&others))
            && self.clue() == other.clue()
    }

    /// Returns the ID that its message or its details name.
    fn clue(&self) -> Option<Clue> {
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

/// Leaves out times of the day, decimals and addresses in memory. They change with the timing of a replay.
fn stable_words(text: &str) -> impl Iterator<Item = &str> {
    text.split_whitespace().filter(|word| {
        let number = word.trim_matches(|letter: char| !letter.is_ascii_digit());
        let is_decimal = number.contains('.') && number.parse::<f64>().is_ok();
        let is_clock =
            number.split(':').skip(2).any(|seconds| seconds.starts_with(|letter: char| letter.is_ascii_digit()));
        !is_decimal && !is_clock && !word.contains("0x")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_times_and_addresses_may_differ_between_two_failures() {
        let is_same = |one, other| stable_words(one).eq(stable_words(other));
        assert!(is_same("10:00:01.5 at 0x1f after 1.25s: gone", "10:00:02.7 at 0x2e after 3.5s: gone"));
        for (one, other) in [("n1 lost it", "n2 lost it"), ("401 != 200", "404 != 200"), ("10.1.0.1", "10.1.0.2")] {
            assert!(!is_same(one, other), "{one}");
        }
    }
}
