//! Lists steps on a terminal: those of a story, of a path, and of the files of a node.

use super::Story;
use crate::{
    explanation::{Crash, Path, PathStep, Paths, path::FaultMessages, text::row},
    text::{at, at_exactly},
    wrap::{COLUMNS, wrap},
};
use std::collections::BTreeSet;

/// The column in which the bytes and the source lines of a step begin.
const INDENT: usize = 17;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    Numbered,
    /// With exact times, and all bytes and source lines.
    Detailed,
}

fn list(heading: &str, steps: &[PathStep], notes: &[String], style: Style) -> Vec<String> {
    let mut lines = [vec![String::new()], wrap(heading, COLUMNS)].concat();
    let mut shown = BTreeSet::new();
    for (number, step) in (1..).zip(steps) {
        let (label, details) = match style {
            Style::Detailed => {
                (format!("{:>12}", at_exactly(step.time)), Vec::from_iter(step.excerpt.iter().chain(&step.source)))
            }
            Style::Numbered => (format!("{number:>2}. {:>8}", at(step.time)), Vec::from_iter(step.detail())),
        };
        lines.extend(row(&label, &step.text, 4));
        if shown.insert(details.clone()) {
            for text in details {
                lines.extend(row(&" ".repeat(INDENT), text, if style == Style::Numbered { 2 } else { 3 }));
            }
        }
    }
    lines.extend(note(notes));
    lines
}

fn note(sentences: &[String]) -> Vec<String> {
    if sentences.is_empty() { Vec::new() } else { row("note", &sentences.join(" "), 8) }
}

impl Story {
    pub(in crate::explanation) fn lines(&self) -> Vec<String> {
        list(&self.heading(), &self.steps, &self.notes, Style::Numbered)
    }
}

impl Paths {
    /// Returns all steps with their bytes, for `--follow`.
    pub fn text(&self) -> String {
        self.lines().iter().skip(1).map(|line| format!("{}\n", line.trim_end())).collect()
    }

    pub(in crate::explanation) fn lines(&self) -> Vec<String> {
        let whole = |heading: String, path: &Path| list(&heading, &path.steps, &path.notes, Style::Detailed);
        let paths = self.paths.iter().flat_map(|path| whole(format!("the path of `{}`", path.title), path));
        let exchanges = self
            .exchanges
            .iter()
            .flat_map(|FaultMessages { path, .. }| whole(format!("the messages around {}", path.title), path));
        paths.chain(note(&self.notes)).chain(exchanges).collect()
    }
}

impl Crash {
    pub(in crate::explanation) fn lines(&self) -> Vec<String> {
        let mut lines = vec![String::new()];
        for incident in &self.incidents {
            lines.extend(row(
                if incident.is_restart { "restart" } else { "disk fault" },
                &incident.describe(&self.node),
                6,
            ));
            lines.extend(incident.last_lines.iter().flat_map(|line| row("  before", line, 2)));
            lines.extend(incident.first_lines.iter().flat_map(|line| row("  after", line, 2)));
        }
        if !self.steps.is_empty() {
            let steps = Vec::from_iter(self.steps.iter().map(|step| step.told(&self.node)));
            lines.extend(list(&format!("the file operations of {}", self.node), &steps, &[], Style::Detailed));
        }
        lines
    }
}
