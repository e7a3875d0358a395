//! Summaries of linearizability violations in one sentence: which process saw what, and why that is impossible.

use super::{Texts, argument::STEPS_MAX};
use crate::text::listed;

/// The maximum number of operations that a sentence names.
pub const NAMED_MAX: usize = 4;

impl Texts<'_> {
    /// Describes the violation in one sentence, for any kind of object.
    pub fn accusation(&self, accused: usize) -> String {
        let (process, object, end) = (self.operations[accused].process, self.object(), self.ended(accused));
        if let Some(stray) = &self.stray {
            let text = &stray.text;
            return format!("process {process} saw {text} in {object} at {end} although {}", self.objection_to(stray));
        }
        let got = format!("process {process} got an impossible answer from {object} at {end}: {}", self.parts[accused]);
        let accusation = match self.entries.len() {
            1 => got,
            2 if self.precedes(1 - accused, accused) => {
                let (other, over) = (self.name(1 - accused), self.ended(1 - accused));
                format!("{got}, although {other} had ended at {over}")
            }
            _ => {
                let others = self.others(accused);
                format!("{got}, which fits no order with {others}")
            }
        };
        accusation + &self.exoneration()
    }

    /// Names the failed operations that would explain the violation if they had taken effect. Returns an empty text if
    /// there are none.
    pub fn exoneration(&self) -> String {
        match self.needed_attempts.len() {
            0 => String::new(),
            1 => format!("; {}, which failed, would account for it", self.needed_attempts[0].name()),
            count => format!("; {count} operations that failed would account for it"),
        }
    }

    pub fn others(&self, accused: usize) -> String {
        let others: Vec<usize> = (0..self.entries.len()).filter(|&i| i != accused).collect();
        match others.len() {
            0 => "the operations".into(),
            1..=STEPS_MAX => listed(&others.into_iter().map(|i| self.name(i)).collect::<Vec<_>>(), NAMED_MAX),
            _ => self.sorts(&others),
        }
    }
}
