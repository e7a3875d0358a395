//! Formats paths for a terminal.

use super::{Path, Paths};
use crate::{
    explanation::text::row,
    text::{at_exactly, plural},
    wrap::{COLUMNS, wrap},
};

/// The number of steps at each end of a write's path.
const END_STEPS: usize = 14;

impl Paths {
    /// Returns all steps with their bytes, for `--follow`.
    pub fn text(&self) -> String {
        let paths = self.paths.iter().flat_map(|path| path.lines(path.heading(), true));
        paths.chain(notes(&self.notes)).skip(1).map(|line| format!("{}\n", line.trim_end())).collect()
    }

    /// Returns the lines of the first path. Its facts are a part of the explanation.
    pub(in crate::explanation) fn lines(&self) -> Vec<String> {
        let mut lines = self.paths.first().map(|path| path.lines(path.heading(), false)).unwrap_or_default();
        for other in self.paths.iter().skip(1) {
            lines.extend(row("note", &format!("The report also has the path of `{}`.", other.title), 2));
        }
        lines.extend(notes(&self.notes));
        lines.extend(
            self.exchanges
                .iter()
                .map(|it| &it.path)
                .flat_map(|it| it.lines(format!("the messages around {}", it.title), false)),
        );
        lines
    }
}

impl Path {
    fn heading(&self) -> String {
        format!("the path of `{}`", self.title)
    }

    fn lines(&self, heading: String, is_whole: bool) -> Vec<String> {
        let mut lines = [vec![String::new()], wrap(&heading, COLUMNS)].concat();
        let hidden = if is_whole { 0..0 } else { END_STEPS..self.steps.len().saturating_sub(END_STEPS) };
        let mut places = std::collections::BTreeSet::new();
        let indent = " ".repeat(17);
        for (position, step) in self.steps.iter().enumerate() {
            if !hidden.contains(&position) {
                lines.extend(row(&format!("{:>12}", at_exactly(step.time)), &step.text, 3));
                lines.extend(step.excerpt.iter().filter(|_| is_whole).flat_map(|bytes| row(&indent, bytes, 3)));
                let place = step.source.first().filter(|place| places.insert(*place));
                lines.extend(place.into_iter().flat_map(|place| row(&indent, place, 2)));
            } else if position == hidden.start {
                let text = format!("the report has {}", plural(hidden.len() as u64, "more step", "more steps"));
                lines.extend(row(&format!("{:>12}", "…"), &text, 1));
            }
        }
        lines.extend(notes(&self.notes));
        lines
    }
}

fn notes(sentences: &[String]) -> Vec<String> {
    if sentences.is_empty() { Vec::new() } else { row("note", &sentences.join(" "), 8) }
}
