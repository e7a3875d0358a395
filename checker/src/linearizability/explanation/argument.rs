//! Proofs that the operations of a violation have no order, in at most a dozen sentences.

use super::{Beginning, Obstacle, Texts};
use crate::text::{capital, listed};
use std::collections::BTreeMap;

/// The maximum number of operations for which the complete proof is given. For more operations, there is a summary.
pub const STEPS_MAX: usize = 8;
/// The maximum number of operations for which the proof lists what ended before them. If there are more, the proof
/// lists the times of all operations instead.
const FOLLOWERS_MAX: usize = 3;
/// The maximum number of longest prefixes of an order that are described.
const BEGINNINGS_MAX: usize = 3;
/// The maximum number of operations that are named individually as impossible in the next place.
const IMPOSSIBLE_MAX: usize = 4;
/// The maximum number of different operations that a summary lists.
const SORTS_MAX: usize = 4;

impl Texts<'_> {
    /// Explains why the operations of the core have no order. `proof` is the proof that is special to the object, if
    /// there is one.
    pub fn argument(&self, accused: usize, proof: Option<Vec<String>>) -> Vec<String> {
        if let Some(stray) = &self.stray {
            return self.argument_against(stray);
        }
        let mut words = match proof {
            Some(proof) => proof,
            None if self.entries.len() > STEPS_MAX => self.overview(accused),
            None => self.steps(),
        };
        if !self.needed_attempts.is_empty() {
            words.push(self.with_attempts());
        }
        words
    }

    /// Returns the complete proof: which operations precede others, how far an order gets, and why it gets no further.
    fn steps(&self) -> Vec<String> {
        let count = self.entries.len();
        let mut words = Vec::new();
        if let Some(elements) = &self.elements {
            words.push(format!("Only these elements are looked at: {elements}."));
        }
        let mut before: BTreeMap<(u64, usize), Vec<usize>> = BTreeMap::new();
        for (i, j) in self.precedences() {
            before.entry((self.entries[j].call, j)).or_default().push(i);
        }
        if before.len() <= FOLLOWERS_MAX {
            words.extend(before.into_iter().map(|((_, j), before)| self.were_over(&before, j)));
        } else {
            words.push(self.timetable());
        }
        words.push(self.at_first());
        for beginning in self.beginnings.iter().take(BEGINNINGS_MAX) {
            words.extend(self.dead_end(beginning));
        }
        if self.beginnings_count > BEGINNINGS_MAX {
            words.push(format!("{} more orders end after as many operations.", self.beginnings_count - BEGINNINGS_MAX));
        }
        words.push(match (count, self.minimal) {
            (1, _) => "So this operation alone is impossible.".into(),
            (_, true) => {
                format!("So these {count} operations cannot be ordered, and each of them is needed for this proof.")
            }
            (_, false) => format!("So these {count} operations cannot be ordered."),
        });
        words
    }

    /// Says which operations ended before operation `j` began.
    fn were_over(&self, before: &[usize], j: usize) -> String {
        if let [i] = before {
            return format!("{}.", capital(&self.was_over(*i, j)));
        }
        let names: Vec<String> = before.iter().map(|&i| self.name(i)).collect();
        let last = before.iter().copied().max_by_key(|&i| self.entries[i].ret).unwrap_or(j);
        let (names, by) = (capital(&listed(&names, STEPS_MAX)), self.ended(last));
        format!("{names} were over by {by}, before {} began at {}.", self.name(j), self.began(j))
    }

    /// Lists when each operation ran, which determines the precedences.
    fn timetable(&self) -> String {
        let ran = (0..self.entries.len()).map(|i| match self.entries[i].required {
            true => format!("{} ran from {} to {}", self.name(i), self.began(i), self.ended(i)),
            false => format!("{} began at {}", self.name(i), self.began(i)),
        });
        let ran: Vec<String> = ran.collect();
        format!("What was over before another began comes first: {}.", listed(&ran, STEPS_MAX))
    }

    /// Describes a longest prefix of an order, and why no operation can follow it.
    fn dead_end(&self, beginning: &Beginning) -> Vec<String> {
        let (count, object) = (beginning.order.len(), self.object());
        let then = format!("then {object} {} {}", self.noun.holds, beginning.state);
        let (start, place) = match count {
            0 => (None, "first"),
            1..=STEPS_MAX => {
                let names: Vec<String> = beginning.order.iter().map(|&i| self.name(i)).collect();
                (Some(format!("The order can begin with {}; {then}.", names.join(", then "))), "next")
            }
            _ => (Some(format!("The order can begin with {count} of them; {then}.")), "next"),
        };
        let (mut waiting, mut stuck) = (Vec::new(), Vec::new());
        for (i, obstacle) in &beginning.obstacles {
            match obstacle {
                Obstacle::Earlier(_) => waiting.push(self.name(*i)),
                Obstacle::State(reason) => stuck.push((self.name(*i), reason)),
            }
        }
        let mut end = match &stuck[..] {
            [(name, reason)] => format!("{} cannot come {place}, because {reason}", capital(name)),
            _ => {
                let each = stuck.iter().take(IMPOSSIBLE_MAX);
                let each: Vec<String> = each.map(|(name, reason)| format!("not {name}, because {reason}")).collect();
                let more = match stuck.len().saturating_sub(IMPOSSIBLE_MAX) {
                    0 => String::new(),
                    more => format!("; nor any of {more} others, for which the evidence has the reasons"),
                };
                format!("Nothing can come {place}: {}{more}", each.join("; "))
            }
        };
        if !waiting.is_empty() {
            let verb = if waiting.len() == 1 { "comes" } else { "come" };
            end.push_str(&format!("; {} {verb} later", listed(&waiting, SORTS_MAX)));
        }
        start.into_iter().chain([format!("{end}.")]).collect()
    }

    /// Summarises the operations if there are too many to list each of them.
    fn overview(&self, accused: usize) -> Vec<String> {
        let others = |is_wanted: &dyn Fn(usize) -> bool| -> Vec<usize> {
            (0..self.entries.len()).filter(|&i| i != accused && is_wanted(i)).collect()
        };
        let (name, began, ended) = (self.name(accused), self.began(accused), self.ended(accused));
        let mut words = vec![format!("{} ran from {began} to {ended}.", capital(&name))];
        let before = others(&|i| self.precedes(i, accused));
        if !before.is_empty() {
            words.push(format!("Over before it began: {}.", self.sorts(&before)));
        }
        let beside = others(&|i| !self.precedes(i, accused));
        if !beside.is_empty() {
            words.push(format!("Begun, but not over by then: {}.", self.sorts(&beside)));
        }
        words.push(self.at_first());
        let count = self.entries.len();
        words.extend(self.beginnings.iter().take(BEGINNINGS_MAX).flat_map(|beginning| self.dead_end(beginning)));
        words
            .push(format!("A search through the orders of these {count} operations found none that fits all answers."));
        words.push("This is a summary; the evidence lists each operation.".to_owned());
        words
    }

    /// Counts equal operations: `add 1` (60 times) and `read → 5`. If there are too many different ones, they are
    /// counted by function.
    pub fn sorts(&self, of: &[usize]) -> String {
        let count = |text: &dyn Fn(usize) -> String| {
            let mut counts: BTreeMap<String, usize> = BTreeMap::new();
            of.iter().for_each(|&i| *counts.entry(text(i)).or_default() += 1);
            counts
        };
        let mut counts = count(&|i| self.entries[i].op.clone());
        if counts.len() > SORTS_MAX {
            counts = count(&|i| self.operations[i].f.to_string());
        }
        let sort = |(text, count): (String, usize)| match count {
            1 => format!("`{text}`"),
            _ => format!("`{text}` ({count} times)"),
        };
        let sorts: Vec<String> = counts.into_iter().map(sort).collect();
        listed(&sorts, SORTS_MAX)
    }
}
