//! The classes of wrong answers. One bug shows in one class, whatever the workload and the checker.

use crate::{Violation, Witness};
use serde::{Deserialize, Serialize};

/// The class of a wrong answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum WrongAnswer {
    /// It lacks an update, and so do the later answers.
    Lost,
    /// It lacks an update that a later answer has.
    Stale,
    /// It lacks an update, and the record does not show whether that is lost.
    Missed,
    /// It has a value that no operation had written.
    Invented,
    /// It has the value of an operation that failed.
    Aborted,
    /// An update took effect twice, or two clients got what only one may get.
    Duplicated,
    /// Updates took effect in a wrong order.
    Reordered,
    /// Two answers come from different histories of updates.
    Diverged,
    /// A transaction saw or disturbed a part of another one.
    Unisolated,
}

const NAMES: [(WrongAnswer, &str); 9] = [
    (WrongAnswer::Lost, "lost"),
    (WrongAnswer::Stale, "stale"),
    (WrongAnswer::Missed, "missed"),
    (WrongAnswer::Invented, "invented"),
    (WrongAnswer::Aborted, "aborted"),
    (WrongAnswer::Duplicated, "duplicated"),
    (WrongAnswer::Reordered, "reordered"),
    (WrongAnswer::Diverged, "diverged"),
    (WrongAnswer::Unisolated, "unisolated"),
];

impl WrongAnswer {
    pub fn name(self) -> &'static str {
        NAMES[self as usize].1
    }

    pub fn named(name: &str) -> Option<WrongAnswer> {
        NAMES.into_iter().find(|(_, other)| *other == name).map(|(class, _)| class)
    }

    /// Gives the name of this class to the operation of a witness that was invoked at position `index`. A checker does
    /// this if its property can be violated in several ways.
    pub fn mark(self, violation: &mut Violation, index: u64) {
        if let Witness::Operations { operations, .. } = &mut violation.witness
            && let Some(operation) = operations.iter_mut().find(|operation| operation.index == index)
        {
            operation.name = Some(self.name().to_owned());
        }
    }

    /// Returns the class with which an operation of the witness is marked.
    pub fn marked_in(violation: &Violation) -> Option<WrongAnswer> {
        let Witness::Operations { operations, .. } = &violation.witness else { return None };
        operations.iter().find_map(|operation| WrongAnswer::named(operation.name.as_deref()?))
    }
}
