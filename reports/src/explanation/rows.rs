//! The statements of an explanation beside its story, with the labels that say how each is known.

use super::{Explanation, Paths, crash::Replays};
use crate::text::{clip, plural};
use whitewater_search::shrink::Recurrence;

/// The greatest number of sentences of a checker, and the length of one.
const ARGUMENT_MAX: usize = 9;
const SENTENCE_LETTERS: usize = 300;

/// A row without a name continues the one before it.
#[derive(Clone)]
pub struct Row {
    pub name: &'static str,
    pub text: String,
    /// Whether a reader who has time for one row should get this one.
    pub is_main: bool,
}

impl Row {
    fn new(name: &'static str, text: &str) -> Row {
        Row { name, text: text.to_owned(), is_main: false }
    }

    fn main(name: &'static str, text: &str) -> Row {
        Row { is_main: true, ..Row::new(name, text) }
    }

    fn all(name: &'static str, sentences: impl IntoIterator<Item = impl ToString>) -> Vec<Row> {
        let names = [name].into_iter().chain(std::iter::repeat(""));
        names.zip(sentences).map(|(name, text)| Row::new(name, &text.to_string())).collect()
    }
}

impl Explanation {
    /// Returns the rows before the story: what replays have shown about lost changes or pauses, and then what the records
    /// show, unless a cause is proved.
    pub(crate) fn leading_rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        match &self.known.losses {
            Some(Replays { cause_text: Some(cause), text, is_of_other: false, .. }) => {
                return vec![Row::main("cause", cause), Row::new("proof", text)];
            }
            Some(Replays { cause_text: Some(cause), text, .. }) => {
                rows.extend([Row::new("similar case", cause), Row::new("proof", text)]);
            }
            Some(Replays { text, .. }) => rows.push(Row::new("replays", text)),
            None => {}
        }
        if let Some(proof) = self.known.race.as_ref().and_then(|race| race.cause.as_ref()) {
            rows.push(Row::main("replays", proof));
        }
        let timeline = self.known.timeline.as_ref();
        if let Some(retry) = timeline.and_then(|timeline| timeline.thread.as_ref()?.retry.as_ref()) {
            rows.push(Row::main("context", &retry.to_string()));
        }
        // The path of a write has the usual facts about its answers, too.
        let has_path = timeline.is_some_and(|timeline| !timeline.facts().is_empty());
        match self.violation.as_ref().and_then(|violation| violation.cause.as_ref()) {
            Some(cause) if cause.is_shown => rows.push(Row::main("context", &cause.text)),
            Some(cause) if !has_path => rows.push(Row::new("context", &cause.text)),
            _ => {}
        }
        if let Some(text) = self.known.crash.as_ref().and_then(|crash| crash.context.as_ref())
            && !timeline.is_some_and(Paths::shows_faults)
        {
            rows.push(Row::new("context", text));
        }
        rows
    }

    /// Returns the argument of the checker, unless other rows already say what is wrong with the answer. The page has all of
    /// it in another place.
    pub(super) fn argument_rows(&self) -> Vec<Row> {
        let is_told = self.leading_rows().iter().any(|row| row.is_main)
            || self.known.timeline.as_ref().is_some_and(Paths::has_subject);
        if is_told {
            return Vec::new();
        }
        let mut sentences = Vec::from_iter(
            self.known.argument.iter().take(ARGUMENT_MAX).map(|sentence| clip(sentence, SENTENCE_LETTERS)),
        );
        if self.known.argument.len() > ARGUMENT_MAX {
            sentences.push("The report has the rest.".to_owned());
        }
        Row::all("checker", sentences)
    }

    /// Returns the rows that sum up a timeline.
    pub(crate) fn timeline_rows(&self) -> Vec<Row> {
        match &self.known.timeline {
            Some(timeline) => [Row::all("the write", timeline.facts()), Row::all("waits", &timeline.waits)].concat(),
            None => Vec::new(),
        }
    }

    /// Returns the rows after the faults: the features of SQL, what replays have shown about the faults, and what is unknown.
    pub(crate) fn closing_rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        if !self.known.features.is_empty() && !self.known.argument.is_empty() {
            rows.push(Row::new("features", &self.known.features.join(", ")));
        }
        let sentences = self.about_faults();
        if !sentences.is_empty() {
            rows.push(Row::new("replays", &sentences.join(" ")));
        }
        rows.extend(Row::all("unknown", &self.known.unknown));
        rows
    }

    fn about_faults(&self) -> Vec<String> {
        let (Some(violation), Some(needed)) = (&self.violation, &self.known.needed) else { return Vec::new() };
        let mut sentences = Vec::new();
        let count = violation.needless.len() as u64;
        if count > 0 {
            let other = if violation.faults.is_empty() { "" } else { "other " };
            let faults = plural(count, &format!("{other}fault"), &format!("{other}faults"));
            let them = if count == 1 { "it" } else { "them" };
            sentences.push(format!("You can ignore {faults}: a replay has this failure without {them}."));
        }
        for fault in &violation.faults {
            if let Some(node) = needed.nodes.get(&fault.id) {
                sentences.push(format!("It is enough if the fault `{}` hits {node}.", fault.nemesis));
            }
        }
        match needed.without_faults {
            Some(Recurrence::Gone) => sentences.push("Without any fault, this failure is gone.".to_owned()),
            Some(Recurrence::Similar) => sentences
                .push("A replay without any fault has a failure of this kind, too, but not the same one.".to_owned()),
            Some(Recurrence::Same) | None => {}
        }
        sentences
    }
}
