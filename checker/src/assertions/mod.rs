//! Judges the assertions that programs report. The memory depends on the number of assertions, and not on that of lines.

mod line;
#[cfg(test)]
mod tests;
mod text;

pub use crate::service::REACHED as GATE;
pub use text::is_whole_object;

use crate::{
    CheckResult, Situation, SituationKind, Violation, Witness,
    history::{Fault, Occurrences},
};
use line::{Kind, Line, clipped};
use std::collections::{BTreeMap, BTreeSet};

pub const NAME: &str = "assertions";
/// The beginning of the name of each [`Situation`] that stands for an assertion.
pub const SITUATION: &str = "assertion `";
/// The greatest number of different assertions. Failed ones may exceed it by a tenth.
const ASSERTIONS_MAX: usize = 20_000;
/// The number of assertions that a sentence names.
const NAMED_MAX: usize = 5;
const START: &str = "{\"antithesis_";

/// The program that has written a line.
#[derive(Clone, Debug, Default)]
pub struct Source {
    /// `None` if it runs beside the nodes.
    pub node: Option<String>,
    /// Such as `n1`, or `n1: anytime_check`.
    pub name: String,
}

#[derive(Default)]
struct Row {
    /// How often each node has reached the assertion. A `sometimes` counts only if it was true.
    reached: BTreeMap<Option<String>, Occurrences>,
    /// The source, the time and the facts of the first failure.
    failure: Option<(Source, u64, Vec<String>)>,
}

/// All that the lines so far have said. Its times are those of the machine's monotonic clock, in ns.
#[derive(Default)]
pub struct Assertions {
    rows: BTreeMap<(String, Kind), Row>,
    pub lines: u64,
    /// The lines whose writer was killed before their end.
    cut: u64,
    /// The first reason why a failure may have gone unseen.
    doubt: Option<String>,
    /// The names of the programs that may have lines in a buffer.
    silent: BTreeSet<String>,
    /// The first program to report that the set-up is complete.
    pub setup: Option<Source>,
}

impl Assertions {
    /// Adds a line. One without a line break is the last of its file.
    pub fn add(&mut self, line: &[u8], source: &Source, time: u64) {
        let (text, is_whole) = (String::from_utf8_lossy(line), line.ends_with(b"\n"));
        let text = text.trim_start_matches('\u{feff}').trim();
        self.lines += u64::from(!text.is_empty());
        if text.is_empty() || self.add_object(text, source, time).is_ok() {
            return;
        }
        let text = text::repaired(text);
        // The line break of one program may come after the next line of another one.
        let mut rest = text.as_str();
        while let Some(end) = text::end_of_object(rest)
            && self.add_object(&rest[..end], source, time).is_ok()
        {
            rest = rest[end..].trim_start();
        }
        if !rest.is_empty() {
            self.add_broken(rest, is_whole, source, time);
        }
    }

    /// Adds the assertions in a line that cannot be read as a whole.
    fn add_broken(&mut self, text: &str, is_whole: bool, source: &Source, time: u64) {
        // The next program appends to a line that a killed one has begun.
        let mut end = text.len();
        for start in text.rmatch_indices(START).map(|(start, _)| start).filter(|start| *start > 0).chain([0]) {
            let (part, may_be_cut) = (&text[start..end], end < text.len() || !is_whole);
            if may_be_cut && text::is_cut(part) {
                self.cut += 1;
                if line::begins_as_failure(part) {
                    self.doubt(format!(
                        "{} did not finish a line that may report a failure: {}",
                        source.name,
                        clipped(part)
                    ));
                }
            } else if let Err(error) = self.add_object(part, source, time)
                && !line::has_only_events(part)
            {
                self.doubt(format!("{} wrote a line that cannot be read ({error}): {}", source.name, clipped(text)));
            }
            end = start;
        }
    }

    fn add_object(&mut self, text: &str, source: &Source, time: u64) -> Result<(), String> {
        let line = Line::parse(text)?;
        if line.completes_setup() {
            self.setup.get_or_insert_with(|| source.clone());
        }
        let Some(assertion) = line.assertion()? else { return Ok(()) };
        let name = assertion.name()?;
        let result = assertion.result(name.1)?.filter(|holds| *holds || name.1 != Kind::Sometimes);
        let most = ASSERTIONS_MAX + if result == Some(false) { ASSERTIONS_MAX / 10 } else { 0 };
        if self.rows.len() >= most && !self.rows.contains_key(&name) {
            self.doubt(format!("there are more than {ASSERTIONS_MAX} different messages; put values into `details`"));
            return Ok(());
        }
        let row = self.rows.entry(name).or_default();
        if result.is_some() {
            row.reached.entry(source.node.clone()).or_default().note(time);
        }
        if result == Some(false) && row.failure.as_ref().is_none_or(|(_, first, _)| time < *first) {
            row.failure = Some((source.clone(), time, assertion.facts()));
        }
        Ok(())
    }

    /// Notes that lines may be lost.
    pub fn doubt(&mut self, reason: String) {
        self.doubt.get_or_insert(reason);
    }

    /// Notes that a program was killed, or still runs, with a file to which it has written nothing.
    pub fn note_silence(&mut self, source: &Source) {
        self.silent.insert(source.name.clone());
    }

    /// Returns a remark on these programs. They may have had nothing to report, so it changes no verdict.
    pub fn silence(&self) -> Option<String> {
        let names = Vec::from_iter(self.silent.iter().take(NAMED_MAX).map(String::as_str)).join(", ");
        (!names.is_empty()).then(|| {
            format!("{names} kept a file for assertions open and wrote nothing; lines in a buffer are not seen")
        })
    }

    /// Returns each message with how often it was reached on a node, or beside the nodes.
    pub fn reached<'a>(&'a self, node: &'a str) -> impl Iterator<Item = (&'a str, Occurrences)> {
        self.rows.iter().map(move |((message, _), row)| {
            let own = row.reached.iter().filter(|(place, _)| place.as_ref().is_none_or(|place| place == node));
            (message.as_str(), own.fold(Occurrences::default(), |all, (_, more)| all.and(*more)))
        })
    }

    /// Returns the assertions that have to be reached.
    pub fn situations(&self) -> impl Iterator<Item = Situation> {
        self.rows.iter().filter_map(|((message, kind), row)| {
            let (word, summary) = match kind {
                Kind::Always => ("always", "a program has checked it"),
                Kind::Sometimes => ("sometimes", "it was true"),
                Kind::Reachable => ("reachable", "a program has reached it"),
                Kind::AlwaysOrUnreachable | Kind::Unreachable => return None,
            };
            Some(Situation {
                name: SituationKind::Assertion { message, kind: word }.name(),
                summary: summary.to_owned(),
                count: row.reached.values().map(|it| it.count).sum(),
            })
        })
    }

    /// Returns the node that was the first to report this violation, unless a program beside the nodes was.
    pub fn node_of(&self, violation: &Violation) -> Option<&str> {
        let rows = self.rows.iter().filter_map(|((message, _), row)| Some((message, row.failure.as_ref()?)));
        let failures = rows.filter(|(message, _)| property(message) == violation.property);
        let (_, (source, ..)) = failures.min_by_key(|(_, (_, time, _))| *time)?;
        source.node.as_deref()
    }

    /// Returns the verdict, unless no program has assertions. The times of the faults count from `epoch`.
    pub fn judge(&self, faults: &[Fault], epoch: u64) -> Option<CheckResult> {
        let violations = self.rows.iter().filter_map(|((message, kind), row)| {
            let (Source { name: source, .. }, time, facts) = row.failure.as_ref()?;
            let summary = match kind {
                Kind::Unreachable => format!("{source} reached `{message}`, which must be unreachable"),
                _ => format!("{source} found `{message}` false, which must always hold"),
            };
            let time = time.saturating_sub(epoch);
            let explanation = facts.iter().cloned().chain([Fault::around(faults, time..=time)]).collect();
            Some(Violation {
                property: property(message),
                summary,
                explanation,
                time: Some(time),
                witness: Witness::None,
            })
        });
        let (all, reached) = (self.rows.len(), self.rows.values().filter(|row| !row.reached.is_empty()).count());
        let counts =
            [("assertions", all as u64), ("reached", reached as u64), ("lines", self.lines), ("lines_cut", self.cut)];
        let cut = if self.cut > 0 {
            format!("; lines that their program did not finish: {}", self.cut)
        } else {
            String::new()
        };
        let result = CheckResult::of(violations.collect(), counts, || {
            format!("none has failed; {reached} of {all} were reached{cut}")
        })
        .unknown_if(self.doubt.is_some(), self.doubt.clone().unwrap_or_default())
        .not_judged_unless(reached > 0, &format!("none of {all} was reached{cut}"));
        (all > 0 || self.cut > 0 || self.doubt.is_some()).then_some(result)
    }
}

fn property(message: &str) -> String {
    format!("Assertion `{message}`")
}

/// Returns a sentence that names the assertions among these situations that never arose.
pub fn gap<'a>(unreached: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let (mut names, mut or_true) = (Vec::new(), "");
    for name in unreached {
        let SituationKind::Assertion { message, kind } = SituationKind::named(name) else { continue };
        names.push(format!("`{message}` ({kind})"));
        if kind == "sometimes" {
            or_true = ", or never true";
        }
    }
    let first = names[..names.len().min(NAMED_MAX)].join(", ");
    match names.len() {
        0 => None,
        1 => Some(format!("an assertion was never reached{or_true}: {first}")),
        count @ ..=NAMED_MAX => Some(format!("{count} assertions were never reached{or_true}: {first}")),
        count => Some(format!("{count} assertions were never reached{or_true}, such as {first}")),
    }
}

/// Returns why situations, each with whether it arose, fail the gate.
pub fn missed_gate(situations: &[(&str, bool)]) -> Option<String> {
    let has_none =
        !situations.iter().any(|(name, _)| matches!(SituationKind::named(name), SituationKind::Assertion { .. }));
    gap(situations.iter().filter(|(_, is_reached)| !is_reached).map(|(name, _)| *name))
        .or_else(|| has_none.then(|| "no program has reported an assertion that has to be reached".to_owned()))
}
