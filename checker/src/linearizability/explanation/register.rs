//! Summaries of violations of registers: which process saw which value, and why that is impossible.

use super::{Conflict, accusation::NAMED_MAX};
use crate::{
    objects::{CasRegister, Model, RegisterOp, ValueId},
    text::listed,
};

impl Conflict<'_, CasRegister> {
    /// Describes the violation of a register in one sentence.
    pub fn register_accusation(&self, accused: usize) -> String {
        let (process, object) = (self.texts.operations[accused].process, self.texts.object());
        let end = self.texts.ended(accused);
        let (call, value) = match self.entries[accused].op {
            RegisterOp::Read(v) => (format!("process {process} read {} from {object} at {end}", self.value(v)), v),
            RegisterOp::Cas { old, new } => {
                let (from, to) = (self.value(old), self.value(new));
                (format!("process {process}'s compare-and-set of {object} from {from} to {to} succeeded at {end}"), old)
            }
            RegisterOp::Met { old, found: ValueId::OTHER, .. } => {
                let (from, objection) = (self.value(old), self.objection_to_mismatch(accused, old));
                return format!(
                    "process {process}'s compare-and-set of {object} from {from} was told at {end} that the comparison \
                     failed although {objection}"
                );
            }
            RegisterOp::Met { old, found, .. } => {
                let (met, wanted) = (self.value(found), self.value(old));
                let call = format!("process {process}'s compare-and-set of {object} from {wanted} met {met} at {end}");
                if old == found {
                    return format!("{call} and failed, although that is the very value it expected");
                }
                (call, found)
            }
            RegisterOp::Write(v) => {
                let (value, other) = (self.value(v), self.texts.others(accused));
                return format!(
                    "process {process}'s write of {value} to {object}, acknowledged at {end}, has no place among {other}"
                );
            }
        };
        format!("{call} although {}", self.objection(accused, value))
    }

    /// Returns why the accused operation cannot have seen `value`.
    fn objection(&self, accused: usize, value: ValueId) -> String {
        let (model, text) = (&self.history.model, self.value(value));
        if let Some(stray) = &self.texts.stray {
            return self.texts.objection_to(stray);
        }
        // The last operation that ended before the accused one began, and that shows another value.
        let speaks = |i: usize| match (model.makes(&self.entries[i].op), model.needs(&self.entries[i].op)) {
            (Some(made), _) => Some(made),
            (None, seen) => seen,
        };
        let objects = |i: usize| {
            speaks(i).is_some_and(|spoken| spoken != value) || model.avoids(&self.entries[i].op) == Some(value)
        };
        let against = (0..self.entries.len())
            .filter(|&i| self.texts.precedes(i, accused) && objects(i))
            .max_by_key(|&i| self.entries[i].ret);
        let Some(against) = against else {
            return format!("{} leave no moment at which it held {text}", self.texts.others(accused));
        };
        let mut words = self.fact(against);
        let source = (0..self.entries.len()).find(|&i| model.makes(&self.entries[i].op) == Some(value));
        match source {
            Some(i) if self.texts.precedes(i, against) => {
                words += &format!("; {} before that, at {}", self.call(i), self.texts.ended(i));
            }
            Some(i) if i != accused => {
                words += &format!(", and {} began at {}", self.texts.name(i), self.texts.began(i))
            }
            _ if value == model.initial() => words += &format!(", and no operation wrote {text} after it"),
            _ => {}
        }
        let rest: Vec<String> = (0..self.entries.len())
            .filter(|&i| i != accused && i != against && Some(i) != source)
            .map(|i| self.texts.name(i))
            .collect();
        if !rest.is_empty() {
            words += &format!(" (with {})", listed(&rest, NAMED_MAX));
        }
        words
    }

    /// Returns why the accused operation cannot have seen another value than `value`.
    fn objection_to_mismatch(&self, accused: usize, value: ValueId) -> String {
        let (model, text) = (&self.history.model, self.value(value));
        let shows = |op: &RegisterOp| model.makes(op).or_else(|| model.needs(op)) == Some(value);
        let before = (0..self.entries.len()).filter(|&i| self.texts.precedes(i, accused) && shows(&self.entries[i].op));
        match before.max_by_key(|&i| self.entries[i].ret) {
            Some(i) => format!("{}, and no operation can have replaced {text} in between", self.fact(i)),
            None if self.entries.len() == 1 => {
                format!("it held {text} at first, and no operation can have replaced that")
            }
            None => format!("{} leave no moment at which it held another value", self.texts.others(accused)),
        }
    }

    /// Describes how and when an operation ended: `process 1's write of 21 had been acknowledged at 4.180 s`.
    fn fact(&self, i: usize) -> String {
        format!("{} at {}", self.call(i), self.texts.ended(i))
    }

    fn call(&self, i: usize) -> String {
        let process = self.texts.operations[i].process;
        match self.entries[i].op {
            RegisterOp::Read(value) => format!("process {process} had read {}", self.value(value)),
            RegisterOp::Write(value) => {
                format!("process {process}'s write of {} had been acknowledged", self.value(value))
            }
            RegisterOp::Cas { old, new } => {
                let (old, new) = (self.value(old), self.value(new));
                format!("process {process}'s compare-and-set from {old} to {new} had succeeded")
            }
            RegisterOp::Met { old, found: ValueId::OTHER, .. } => {
                format!("process {process}'s compare-and-set had met another value than {}", self.value(old))
            }
            RegisterOp::Met { found, .. } => {
                format!("process {process}'s compare-and-set had met {}", self.value(found))
            }
        }
    }
}
