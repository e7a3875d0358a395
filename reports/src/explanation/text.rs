//! Formats an explanation for a terminal: the failure, what is known about it, its story, and the next commands.

use super::{
    Crash, Explanation, NextCommand, Outage, Row, Story,
    effect::FaultEffect,
    moment::Moment,
    proof::Proof,
    records::NodeState,
    violation::{DecisiveNode, ExplainedViolation},
};
use crate::{
    text::{at, clip, count},
    verdict,
    violations::{failed_program, verb},
    wrap::{COLUMNS, wrap},
};
use std::collections::BTreeSet;
use whitewater_model::labels::NodeLabels;

const LINES_MAX: usize = 25;
/// The column in which the text after a name begins.
const BESIDE: usize = 14;
/// The column in which a command begins after its label.
const COMMAND: usize = 26;
/// The greatest number of faults that are listed.
const FAULTS_MAX: usize = 3;
/// The greatest number of lines of one statement.
const ROW_LINES: usize = 12;
/// The greatest number of lines with the words of a program.
const SAID_MAX: usize = 5;

impl Explanation {
    pub fn text(&self) -> String {
        let mut lines = Vec::new();
        let labels = &self.labels;
        let rows = |rows: Vec<Row>| {
            Vec::from_iter(rows.iter().flat_map(|Row { name, text, .. }| row(name, &labels.apply(text), ROW_LINES)))
        };
        let story = self.known.story.iter().flat_map(Story::lines);
        match (&self.violation, &self.moment, &self.proof) {
            (Some(violation), ..) => {
                lines.extend(self::violation(violation, labels));
                lines.extend(rows(self.argument_rows()));
                lines.extend(rows(self.leading_rows()));
                lines.extend(story);
                if !violation.is_case() {
                    lines.push(String::new());
                    lines.extend(rows(self.timeline_rows()));
                    lines.extend(faults(&violation.faults, no_faults(violation), FAULTS_MAX, labels));
                }
                lines.extend(rows(self.closing_rows()));
                lines.extend(self.certain.iter().flat_map(|text| row("certain", text, 4)));
            }
            (_, Some(moment), _) => lines.extend(self::moment(moment, labels)),
            (.., Some(proof)) => {
                let reason = labels.apply_to_reason(self.parts.clone());
                lines.extend(verdict::text(self.verdict, &reason, self.exit, COLUMNS).lines().map(str::to_owned));
                lines.extend(story);
                lines.push(String::new());
                lines.extend(rows(self.timeline_rows()));
                lines.extend(self::proof(proof));
            }
            _ => {}
        }
        lines.extend(self.known.crash.iter().flat_map(|crash| &crash.hints).flat_map(|hint| row("hint", hint, 4)));
        lines.extend(self.known.race.iter().flat_map(super::Race::lines));
        if !self.commands.is_empty() {
            lines.push(String::new());
            lines.extend(next(&self.commands).concat());
        }
        joined(lines)
    }

    /// Returns the evidence from which the story has its steps: whole paths, restarts and file operations.
    #[doc(hidden)]
    pub fn details(&self) -> String {
        joined(
            self.known
                .timeline
                .iter()
                .flat_map(super::Paths::lines)
                .chain(self.known.crash.iter().flat_map(Crash::lines)),
        )
    }
}

fn joined(lines: impl IntoIterator<Item = String>) -> String {
    lines.into_iter().map(|line| format!("{}\n", line.trim_end())).collect()
}

fn violation(violation: &ExplainedViolation, labels: &NodeLabels) -> Vec<String> {
    let time = violation.time.map(|time| format!(" at {}", at(time))).unwrap_or_default();
    let key = violation.key.as_ref().map(|key| format!(", on {key}")).unwrap_or_default();
    let mut lines = match failed_program(&violation.property) {
        Some(program) => row("failed", &format!("{program}{time}"), 1),
        None => row(verb(&violation.property), &format!("{}{time}{key}", violation.property), 1),
    };
    lines.extend(row("", &labels.apply(&violation.summary), 5));
    let name = if violation.is_case() { "steps" } else { "output" };
    let said = violation.said.iter().zip([name].into_iter().chain(std::iter::repeat("")));
    if violation.is_case() {
        lines.extend(said.flat_map(|(line, name)| row(name, line, usize::MAX)));
        return lines;
    }
    lines.extend(said.flat_map(|(line, name)| row(name, line, 3)).take(SAID_MAX));
    match (&violation.outage, &violation.node) {
        (Some(period), _) => lines.extend(outage(period, 4)),
        (None, Some(node)) => lines.extend(row("node", &describe(node), 3)),
        (None, None) => {}
    }
    lines
}

fn outage(outage: &Outage, error_lines: usize) -> Vec<String> {
    let leader = outage.who_led().map(|leaders| row("leader", &leaders, 2)).unwrap_or_default();
    [leader, row("errors", &outage.what_failed(), error_lines)].concat()
}

/// Returns the words for a violation that lists no faults.
pub fn no_faults(violation: &ExplainedViolation) -> &'static str {
    if violation.is_before_faults {
        "none had begun"
    } else if !violation.needless.is_empty() {
        "none is known to matter"
    } else if violation.time.is_some() || violation.key.is_some() {
        "none with a measured effect was in force"
    } else {
        "not known, because the violation has no time"
    }
}

/// Describes what a node did, and its state then, such as `n3: read → 3, as the leader of term 4, with commit index 120
/// and last entry 121@4`.
pub fn describe(node: &DecisiveNode) -> String {
    let DecisiveNode { name, did, state, .. } = node;
    let did = did.as_ref().map(|did| format!(": {}", clip(did, 120))).unwrap_or_default();
    let state = state.as_ref().map(|state| format!(", {}", describe_state(state))).unwrap_or_default();
    let until = if node.has_ended && node.state.is_some() { " until it ended" } else { "" };
    let role = node.role.as_ref().map(|role| format!(" ({role})")).unwrap_or_default();
    format!("{name}{role}{did}{state}{until}")
}

fn describe_state(state: &NodeState) -> String {
    let mut text = role(state);
    if state.term > 0 {
        text += &format!(" in term {}", state.term);
    }
    if let (Some(commit), Some(last)) = (state.commit, state.last) {
        text += &format!(", commit index {commit}, last entry {last}");
    }
    text
}

fn role(state: &NodeState) -> String {
    let paused = if state.is_paused { ", stopped" } else { "" };
    format!("{}{paused}", state.role.name())
}

/// Describes a fault with its period and what it did.
pub fn describe_fault(fault: &FaultEffect) -> String {
    let from = fault.started.map_or_else(|| "never".to_owned(), at);
    let period = match fault.healed.map(at) {
        Some(to) if to == from => format!("at {from}"),
        Some(to) => format!("from {from} to {to}"),
        None => format!("from {from} to the end"),
    };
    let effect = fault.effect.as_ref().map(|effect| format!(": {effect}")).unwrap_or_default();
    let leader = fault.leader.as_ref().map(|leader| format!("; {leader} had led")).unwrap_or_default();
    format!("{}, {period}{effect}{leader}", fault.fault)
}

/// Lists at most `most` faults. `none` is the text if there are none.
fn faults(faults: &[FaultEffect], none: &str, most: usize, labels: &NodeLabels) -> Vec<String> {
    if faults.is_empty() {
        return row("faults", none, 1);
    }
    let (told, others) = faults.split_at(faults.len().min(most));
    let names = ["faults"].into_iter().chain(std::iter::repeat(""));
    let mut lines: Vec<String> =
        told.iter().zip(names).flat_map(|(fault, name)| row(name, &labels.apply(&describe_fault(fault)), 3)).collect();
    if !others.is_empty() {
        let nemeses = Vec::from_iter(BTreeSet::from_iter(others.iter().map(|fault| fault.nemesis.as_str())));
        lines.extend(row("", &format!("and {} more ({})", others.len(), nemeses.join(", ")), 2));
    }
    lines
}

fn moment(moment: &Moment, labels: &NodeLabels) -> Vec<String> {
    let mut lines = row("time", &at(moment.time), 1);
    // A line for each node and three others must remain.
    let most = (LINES_MAX.saturating_sub(moment.nodes.len() + 5) / 2).max(1);
    lines.extend(faults(&moment.faults, "none was in force", most, labels));
    lines.push(String::new());
    if moment.nodes.is_empty() {
        lines.push("The states of the nodes were not recorded.".to_owned());
        return lines;
    }
    let width = moment.nodes.iter().map(|node| labels.label(&node.name).len() + 1).fold(BESIDE, usize::max);
    let cells = |name: &str, role: &str, [term, commit, last]: [String; 3]| {
        format!("{name:<width$}{role:<24}{term:>8}{commit:>14}{last:>16}")
    };
    lines.push(cells("node", "role", ["term", "commit index", "last entry"].map(str::to_owned)));
    for node in &moment.nodes {
        let NodeState { term, commit, last, .. } = node.state;
        let known = [(term > 0).then(|| count(term)), commit.map(count), last.map(|last| last.to_string())];
        lines.push(cells(&labels.label(&node.name), &role(&node.state), known.map(|cell| cell.unwrap_or("–".into()))));
    }
    lines
}

fn proof(proof: &Proof) -> Vec<String> {
    let list = |name: &str, items: &[String], lines_max| {
        let names = [name.to_owned()].into_iter().chain(std::iter::repeat(String::new()));
        items.iter().zip(names).flat_map(|(item, name)| row(&name, item, 1)).take(lines_max).collect::<Vec<_>>()
    };
    let mut lines = list("checked", &proof.checked, 12);
    if let Some(outage) = &proof.outage {
        lines.extend(row("outage", &outage.period(), 1));
        lines.extend(self::outage(outage, 2));
    }
    lines.extend(list("succeeded", &proof.served, 18_usize.saturating_sub(lines.len()).clamp(1, 6)));
    lines.extend(row("never seen", &proof.missing.join(" · "), 4));
    lines
}

/// Returns a name with a text beside it. If there are too many lines, the rest of the text is left out.
pub(super) fn row(name: &str, text: &str, lines_max: usize) -> Vec<String> {
    let beside = BESIDE.max(name.len() + 1);
    let mut lines = wrap(text, COLUMNS - beside);
    if lines.len() > lines_max {
        lines.truncate(lines_max);
        if let Some(last) = lines.last_mut() {
            *last = clip(&format!("{last} …"), COLUMNS - beside);
        }
    }
    let names = [name].into_iter().chain(std::iter::repeat(""));
    lines.iter().zip(names).map(|(line, name)| format!("{name:<beside$}{line}")).collect()
}

/// Returns the lines of each command: its label with the command beside it, or below it if one of them is long.
fn next(commands: &[NextCommand]) -> Vec<Vec<String>> {
    let fit = commands.iter().all(|next| COMMAND + next.command.chars().count() <= COLUMNS);
    let lines = |NextCommand { shows, command }: &NextCommand| {
        if fit { vec![format!("{shows:<COMMAND$}{command}")] } else { vec![format!("{shows}:"), command.clone()] }
    };
    commands.iter().map(lines).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_command_is_whole_and_has_its_label() {
        let lines = |command: &str| next(&[NextCommand { shows: "why", command: command.to_owned() }]).concat();
        assert_eq!(lines("whitewater explain"), [format!("{:26}whitewater explain", "why")]);
        let long = format!("whitewater explain {} --at 1", "long/".repeat(30));
        assert_eq!(lines(&long), ["why:", &long]);
    }
}
