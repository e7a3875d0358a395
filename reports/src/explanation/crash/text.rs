//! Formats the restarts and the file operations of a node for a terminal.

use super::{Crash, Incident, Step, StepKind};
use crate::{
    explanation::text::row,
    text::{at_exactly, plural},
};

const INCIDENTS_MAX: usize = 4;
/// The number of frames of a central step. The others have one.
const FRAMES_MAX: usize = 5;

impl Crash {
    pub(in crate::explanation) fn lines(&self) -> Vec<String> {
        let mut lines = vec![String::new()];
        let first = self.incidents.len().saturating_sub(if self.proved_fault().is_some() { 0 } else { INCIDENTS_MAX });
        for (position, incident) in self.incidents.iter().enumerate() {
            if position >= first || position == self.focus {
                lines.extend(self.incident(incident, position == self.focus));
            }
        }
        let left_out = first - usize::from(self.focus < first);
        if left_out > 0 {
            lines.extend(row("", &format!("The report has {}.", plural(left_out as u64, "other", "others")), 1));
        }
        if !self.steps.is_empty() {
            lines.extend([String::new(), format!("the file operations of {}", self.node)]);
            lines.extend(steps(&self.steps));
        }
        lines.extend(self.hints.iter().flat_map(|hint| row("hint", hint, 4)));
        lines
    }

    fn incident(&self, incident: &Incident, is_focus: bool) -> Vec<String> {
        let name = if incident.is_restart { "restart" } else { "disk fault" };
        let mut lines = row(name, &incident.describe(&self.node), 6);
        let most = if is_focus { usize::MAX } else { 1 };
        let last = &incident.last_lines[incident.last_lines.len().saturating_sub(most)..];
        lines.extend(last.iter().flat_map(|line| row("  before", line, 2)));
        lines.extend(incident.first_lines.iter().take(most).flat_map(|line| row("  after", line, 2)));
        lines
    }
}

fn steps(steps: &[Step]) -> Vec<String> {
    let mut lines = Vec::new();
    let mut previous = Vec::new();
    for step in steps {
        let time = if step.kind == StepKind::Gap { "…".to_owned() } else { at_exactly(step.time) };
        let text = match (step.kind, step.mark) {
            (StepKind::Acknowledgement, _) => format!("[acknowledged] {}", step.text),
            (_, Some(mark)) => format!("[{}] {}", mark.word(), step.text),
            (_, None) => step.text.clone(),
        };
        lines.extend(row(&format!("{time:>12}"), &text, 3));
        let own = step.frames.iter().filter(|frame| !frame.is_runtime && frame.is_named()).map(ToString::to_string);
        let frames = Vec::from_iter(own.take(if step.is_central { FRAMES_MAX } else { 1 }));
        if frames != previous {
            lines.extend(frames.iter().flat_map(|frame| row(&" ".repeat(17), frame, 2)));
        }
        previous = frames;
    }
    lines
}
