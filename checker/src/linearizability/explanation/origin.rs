//! Explains a value that was seen although no operation that may have taken effect had written it by then. It may come
//! from an operation that was reported as failed, or from one that wrote it in another form, such as a number that was
//! read as a text.

use super::{Conflict, Described, Texts};
use crate::history::{MISMATCH, Operation};
use crate::{
    Budget,
    linearizability::search::{Found, search},
    objects::{Entry, Item, NEVER, Object, OpKind, WrongAnswer},
    text::{capital, listed},
};
use rustc_hash::{FxHashMap, FxHashSet};
use std::slice;

/// The maximum number of failed operations that are named individually.
const NAMED_MAX: usize = 3;
/// The budget for finding out whether failed operations would explain what was seen.
const BUDGET: Budget = Budget { steps: 200_000, bytes: 1 << 26 };

/// A value that was seen although no operation that may have taken effect had written it.
#[derive(Clone, Debug)]
pub struct Stray<'a> {
    /// The operation that saw the value, as a position in the core.
    pub seen_by: usize,
    /// The value: `5`, or `x = 5` if the object has parts.
    pub text: String,
    /// The value with its type: `the number 5`.
    form: String,
    source: Source<'a>,
}

/// The most likely source of the value in the record.
#[derive(Clone, Debug)]
enum Source<'a> {
    /// Failed operations tried to write the value, perhaps in another form.
    Failed { attempts: Vec<Described<'a>>, form: String },
    /// The value existed in another form: this operation wrote it, or (`None`) it was there initially.
    OtherForm { form: String, writer: Option<Described<'a>> },
    /// This operation was the first to write the value, but began later.
    Later(Described<'a>),
    /// There is no source. `is_tried_later` says whether failed operations tried to write the value later.
    Nothing { is_tried_later: bool },
}

impl<'a, O: Object> Conflict<'a, O> {
    /// Returns a value that an operation of the core saw and that no operation had written by then. Prefers a value
    /// that the accused operation saw.
    pub fn find_stray(&self, accused: usize) -> Option<Stray<'a>> {
        let (model, entries) = (&self.history.model, &self.history.entries);
        let values = model.values()?;
        let at_first: FxHashSet<Item> = model.held_at_first().into_iter().collect();
        // Entries are sorted by call, so the first writer is kept.
        let mut writers: FxHashMap<Item, usize> = FxHashMap::default();
        for (i, entry) in entries.iter().enumerate() {
            for item in model.wrote(&entry.op) {
                writers.entry(item).or_insert(i);
            }
        }
        let others = (0..self.entries.len()).filter(|&i| i != accused);
        [accused].into_iter().chain(others).find_map(|seen_by| {
            let Entry { op, ret, .. } = &self.entries[seen_by];
            let began = |item: &Item| writers.get(item).copied().filter(|&i| entries[i].call < *ret);
            let mut seen = model.saw(op).into_iter();
            let item = seen.find(|item| !at_first.contains(item) && began(item).is_none())?;
            let other = values.in_other_form(item.value).map(|value| Item { value, ..item });
            let failed = |item: Item| {
                let (attempts, form) = (self.attempts_at(item, *ret), values.with_form(item.value));
                (!attempts.is_empty()).then_some(Source::Failed { attempts, form })
            };
            let in_other_form = |item: Item| {
                let (writer, form) = (began(&item).map(|i| self.source(i)), values.with_form(item.value));
                (writer.is_some() || at_first.contains(&item)).then_some(Source::OtherForm { form, writer })
            };
            let source = failed(item)
                .or_else(|| other.and_then(in_other_form))
                .or_else(|| other.and_then(failed))
                .or_else(|| writers.get(&item).map(|&i| Source::Later(self.source(i))))
                .unwrap_or_else(|| Source::Nothing { is_tried_later: !self.attempts_at(item, NEVER).is_empty() });
            Some(Stray { seen_by, text: model.describe_item(item), form: values.with_form(item.value), source })
        })
    }

    /// Returns the class of the wrong answer if it has a value that was not written.
    pub fn stray_class(&self) -> Option<WrongAnswer> {
        let is_aborted = matches!(self.texts.stray.as_ref()?.source, Source::Failed { .. });
        Some(if is_aborted { WrongAnswer::Aborted } else { WrongAnswer::Invented })
    }

    /// Returns the failed operations that tried to write `item`, and were called before position `by`.
    fn attempts_at(&self, item: Item, by: u64) -> Vec<Described<'a>> {
        let wrote = |entry: &Entry<O::Op>| self.history.model.wrote(&entry.op).contains(&item);
        let attempts = self.attempts.iter().enumerate();
        attempts.filter(|(_, (_, entry))| entry.call < by && wrote(entry)).map(|(i, _)| self.attempt(i)).collect()
    }

    /// Returns the failed operations that would make an order possible if they had taken effect, and without which
    /// there is none. This is only computed for objects whose answers combine the effects of several operations.
    pub fn find_needed_attempts(&self) -> Vec<Described<'a>> {
        if self.history.model.values().is_some() || self.attempts.is_empty() {
            return Vec::new();
        }
        let until = self.entries.iter().map(|entry| entry.ret).filter(|ret| *ret != NEVER).max().unwrap_or(0);
        let core = self.entries.len();
        let order = |attempts: &[usize]| -> Option<Vec<usize>> {
            // The operations sorted by call: those of the core, and then the attempts, are numbered from 0.
            let mut calls: Vec<(u64, usize)> = self.entries.iter().map(|entry| entry.call).zip(0..).collect();
            calls.extend(attempts.iter().map(|&i| (self.attempts[i].1.call, core + i)));
            calls.sort_unstable();
            let entry = |&(_, number): &(u64, usize)| match number.checked_sub(core) {
                Some(i) => Entry { required: false, ..self.attempts[i].1 },
                None => self.entries[number],
            };
            let alone: Vec<_> = calls.iter().map(entry).collect();
            let Found::Order(order) = search(&self.history.model, &alone, BUDGET).0 else { return None };
            Some(order.into_iter().filter_map(|id| calls[id as usize].1.checked_sub(core)).collect())
        };
        let is_change = |entry: &Entry<O::Op>| self.history.model.kind(&entry.op) != OpKind::Pure;
        // An equal operation that was executed twice fits just as well, as among the additions to a counter.
        let stands_out = |failed: &Operation| {
            let is_equal =
                |other: &&Operation| other.call != failed.call && other.f == failed.f && other.input == failed.input;
            may_be_timeout(failed) || !self.texts.operations.iter().any(is_equal)
        };
        let begun = self
            .attempts
            .iter()
            .enumerate()
            .filter(|(_, (source, entry))| entry.call < until && is_change(entry) && stands_out(self.all[*source]));
        let begun: Vec<usize> = begun.map(|(i, _)| i).collect();
        let Some(mut needed) = order(&begun) else { return Vec::new() };
        let mut at = 0;
        while at < needed.len() {
            let mut fewer = needed.clone();
            fewer.remove(at);
            match order(&fewer) {
                Some(_) => needed = fewer,
                None => at += 1,
            }
        }
        needed.sort_unstable();
        needed.into_iter().map(|i| self.attempt(i)).collect()
    }
}

impl<'a> Texts<'a> {
    /// Returns why the value cannot have been seen. The text follows
    /// `process 1 read 7 from the register at event 3 although`.
    pub fn objection_to(&self, stray: &Stray) -> String {
        let (noun, text) = (self.noun, &stray.text);
        match &stray.source {
            Source::Failed { attempts, .. } if self.is_own(stray.seen_by, attempts) => {
                format!("no other operation tried to {} {text}: likely {}", noun.write, likely(attempts))
            }
            Source::Failed { attempts, .. } => {
                let who = match &attempts[..] {
                    [one] => self.failure(one),
                    _ => format!("each of {} attempts to {} {text} failed", attempts.len(), noun.write),
                };
                format!("{who}: an aborted read, likely because {}", likely(attempts))
            }
            Source::OtherForm { form: written, writer } => {
                let who = match writer {
                    Some(writer) => format!("process {} {} {written}", writer.operation.process, noun.wrote),
                    None => format!("it held {written} at first"),
                };
                format!("{who}, and not {}: likely the client does not convert what it reads", stray.form)
            }
            Source::Later(first) => {
                let Operation { process, call_time, .. } = first.operation;
                let began = self.time(*call_time);
                format!(
                    "no process had begun to {} {text} by then: process {process} was the first, at {began}",
                    noun.write
                )
            }
            Source::Nothing { is_tried_later: false } => format!("no process ever tried to {} {text}", noun.write),
            Source::Nothing { is_tried_later: true } => {
                format!("no process had tried to {} {text} by then", noun.write)
            }
        }
    }

    /// Returns the proof that the value cannot have been seen.
    pub fn argument_against(&self, stray: &Stray) -> Vec<String> {
        let (noun, text, object) = (self.noun, &stray.text, self.object());
        let (reader, end) = (self.name(stray.seen_by), self.ended(stray.seen_by));
        let at_first = self.at_first();
        let mut words = Vec::new();
        let had_tried = |which| format!("{which} had begun to {} {text} by {end}, when {reader} was over.", noun.write);
        match &stray.source {
            Source::Failed { attempts, form: written } => {
                words.extend(attempts.iter().take(NAMED_MAX).map(|one| format!("{}.", capital(&self.failure(one)))));
                if attempts.len() > NAMED_MAX {
                    words.push(format!("{} more attempts failed as well.", attempts.len() - NAMED_MAX));
                }
                words.push(had_tried("No other operation"));
                if self.is_own(stray.seen_by, attempts) {
                    words.push(at_first);
                    words
                        .push(format!("So {text} was there before {reader} took effect. Likely {}.", likely(attempts)));
                    return words;
                }
                let read = &stray.form;
                if written != read {
                    words.push(format!("What was tried is {written}, and what was seen is {read}: likely the client does not convert what it reads."));
                }
                words.push(at_first);
                words.push(format!("What failed did not happen, so {text} cannot be seen: this is an aborted read."));
                words.push(format!(
                    "Likely {}. {}",
                    likely(attempts),
                    "An operation that may have taken effect must end as `info`."
                ));
            }
            Source::OtherForm { form: written, writer } => {
                let read = &stray.form;
                if let Some(writer) = writer {
                    let Operation { process, call_time, .. } = writer.operation;
                    let began = self.time(*call_time);
                    words.push(format!("Process {process} {} {written}, from {began} on.", noun.wrote));
                }
                words.push(at_first);
                words.push(format!(
                    "{} saw {read}, which no operation had begun to {} by {end}.",
                    capital(&reader),
                    noun.write
                ));
                words
                    .push("Likely the client does not convert what it reads; the two are different values.".to_owned());
            }
            Source::Later(first) => {
                let began = self.time(first.operation.call_time);
                words.push(format!("{} ended at {end}.", capital(&reader)));
                words.push(format!("The first operation to {} {text} began at {began}, after that.", noun.write));
                words.push(at_first);
                words.push(format!("So there was no {text} in {object} to be seen."));
            }
            Source::Nothing { is_tried_later } => {
                words.push(match is_tried_later {
                    true => had_tried("No operation"),
                    false => format!("No operation ever tried to {} {text}.", noun.write),
                });
                words.push(at_first);
                words.push("So this operation alone is impossible.".to_owned());
            }
        }
        words
    }

    /// Returns whether the operation that saw the value was the only one that tried to write it.
    fn is_own(&self, seen_by: usize, attempts: &[Described]) -> bool {
        attempts.iter().all(|attempt| attempt.operation.call == self.operations[seen_by].call)
    }

    /// Describes in one sentence what the failed operations would explain.
    pub fn with_attempts(&self) -> String {
        let needed = &self.needed_attempts;
        let names: Vec<String> = needed.iter().map(Described::name).collect();
        let (which, they) = if needed.len() == 1 { ("which failed", "it") } else { ("which all failed", "they") };
        format!(
            "There is an order if {}, {which}, took effect all the same. Likely {they} did, and {}.",
            listed(&names, NAMED_MAX),
            likely(needed)
        )
    }

    /// Returns the operations outside the core that the explanation mentions.
    pub fn spoken_of(&self) -> &[Described<'a>] {
        match self.stray.as_ref().map(|stray| &stray.source) {
            Some(Source::Failed { attempts, .. }) => attempts,
            Some(Source::OtherForm { writer: Some(writer), .. } | Source::Later(writer)) => slice::from_ref(writer),
            _ => &self.needed_attempts,
        }
    }

    /// Describes how an operation failed: `process 0 was told at event 1 that its write 7 had failed (timeout)`.
    fn failure(&self, attempt: &Described) -> String {
        let Operation { process, end_time, error, .. } = attempt.operation;
        let at = end_time.map_or_else(String::new, |end| format!(" at {}", self.time(end)));
        let error = error.as_ref().map_or_else(String::new, |error| format!(" ({error})"));
        format!("process {process} was told{at} that its {} had failed{error}", attempt.text)
    }
}

fn may_be_timeout(operation: &Operation) -> bool {
    operation.error.as_deref().is_none_or(|error| {
        let error = error.to_lowercase();
        ["timeout", "timed out", "deadline"].iter().any(|word| error.contains(word))
    })
}

/// Returns the most likely reason why operations took effect although they were reported as failed.
fn likely(attempts: &[Described]) -> &'static str {
    let is_mismatch = |attempt: &Described| attempt.operation.error.as_deref() == Some(MISMATCH);
    if attempts.iter().all(is_mismatch) {
        "the request was executed twice, or by replicas whose data differ"
    } else if attempts.iter().any(|attempt| may_be_timeout(attempt.operation)) {
        "the client reports `fail` for a timeout"
    } else {
        "this error does not prove that the operation had no effect"
    }
}
