//! Formats an explanation for a terminal: the failure, its cause, its story, and the next commands.

use super::{
    Crash, Explanation, NextCommand, Outage, Story,
    crash::Replays,
    effect::FaultEffect,
    moment::Moment,
    proof::Proof,
    records::NodeState,
    violation::{DecisiveNode, ExplainedViolation},
};
use crate::{
    text::{at, clip, count, plural},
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
/// The greatest number of lines with the words of a program.
const SAID_MAX: usize = 5;

pub struct CauseRow<'a> {
    pub name: &'static str,
    pub text: &'a str,
    /// Whether the records or replays show that the text names the cause.
    pub is_cause: bool,
}

impl Explanation {
    pub fn text(&self) -> String {
        let mut lines = Vec::new();
        let labels = &self.labels;
        let cause_row = |it: &CauseRow| row(it.name, &labels.apply(it.text), 8);
        let story = self.story.iter().flat_map(Story::lines);
        match (&self.violation, &self.moment, &self.proof) {
            (Some(violation), ..) => {
                lines.extend(self::violation(violation, labels));
                let (causes, others): (Vec<_>, Vec<_>) = self.cause_rows().into_iter().partition(|row| row.is_cause);
                lines.extend(causes.iter().flat_map(cause_row));
                lines.extend(story);
                lines.push(String::new());
                lines.extend(others.iter().flat_map(cause_row));
                let direct =
                    self.timeline.iter().flat_map(|it| &it.thread).map(|it| it.faults.len()).find(|count| *count > 0);
                lines.extend(faults(
                    &violation.faults,
                    no_faults(violation),
                    direct.unwrap_or(FAULTS_MAX).min(FAULTS_MAX),
                    labels,
                ));
                lines.extend(needless(violation).iter().flat_map(|text| row("", text, 2)));
                if self.needed.as_ref().is_some_and(|needed| needed.is_cut_short) {
                    lines.extend(row("", "A greater --budget may rule out more faults.", 1));
                }
                lines.extend(self.certain.iter().flat_map(|text| row("certain", text, 4)));
            }
            (_, Some(moment), _) => lines.extend(self::moment(moment, labels)),
            (.., Some(proof)) => {
                let reason = labels.apply_to_reason(self.parts.clone());
                lines.extend(verdict::text(self.verdict, &reason, self.exit, COLUMNS).lines().map(str::to_owned));
                lines.extend(story);
                lines.push(String::new());
                lines.extend(self.cause_rows().iter().flat_map(cause_row));
                lines.extend(self::proof(proof));
            }
            _ => {}
        }
        lines.extend(self.crash.iter().flat_map(|crash| &crash.hints).flat_map(|hint| row("hint", hint, 4)));
        lines.extend(self.race.iter().flat_map(super::Race::lines));
        if !self.commands.is_empty() {
            lines.push(String::new());
            lines.extend(next(&self.commands).concat());
        }
        joined(lines)
    }

    /// Returns the evidence from which the story has its steps: whole paths, restarts and file operations.
    #[doc(hidden)]
    pub fn details(&self) -> String {
        joined(self.timeline.iter().flat_map(super::Paths::lines).chain(self.crash.iter().flat_map(Crash::lines)))
    }

    /// Returns the rows about the cause, and those that tell what the timeline has shown. A row without a name continues the
    /// one before it.
    pub(crate) fn cause_rows(&self) -> Vec<CauseRow<'_>> {
        let mut rows = self.conclusions();
        for (name, sentences) in
            self.timeline.iter().flat_map(|it| [("the write", it.facts()), ("waits", &it.waits[..])])
        {
            let names = [name].into_iter().chain(std::iter::repeat(""));
            rows.extend(sentences.iter().zip(names).map(|(text, name)| CauseRow { name, text, is_cause: false }));
        }
        rows
    }

    /// A proof by replays, or the path of a write, replaces what the records suggest.
    fn conclusions(&self) -> Vec<CauseRow<'_>> {
        let Some(violation) = &self.violation else { return Vec::new() };
        let replays = self.crash.as_ref().and_then(|crash| crash.replays.as_ref());
        if let Some(Replays { cause_text: Some(cause), text, is_of_other, .. }) = replays {
            let name = if *is_of_other { "similar case" } else { "cause" };
            return vec![
                CauseRow { name, text: cause, is_cause: !is_of_other },
                CauseRow { name: "proof", text, is_cause: false },
            ];
        }
        if let Some(cause) = self.race.as_ref().and_then(|race| race.cause.as_ref()) {
            return vec![CauseRow { name: "likely cause", text: cause, is_cause: true }];
        }
        let of_replays = replays.map(|replays| CauseRow { name: "replays", text: &replays.text, is_cause: false });
        if self.timeline.as_ref().is_some_and(|timeline| !timeline.facts().is_empty()) {
            return Vec::from_iter(of_replays);
        }
        let (shown, circumstance): (Vec<_>, Vec<_>) = violation.cause.iter().partition(|cause| cause.is_shown);
        let mut rows =
            Vec::from_iter(shown.iter().map(|it| CauseRow { name: "likely cause", text: &it.text, is_cause: true }));
        let of_disk = self.crash.as_ref().and_then(|crash| crash.context.as_ref()).filter(|_| shown.is_empty());
        if shown.is_empty() && violation.is_before_faults {
            rows.push(CauseRow {
                name: "context",
                text: "No fault had begun, so it happens without faults.",
                is_cause: false,
            });
        }
        let circumstance = circumstance.iter().filter(|_| self.timeline.is_none());
        let context = of_disk.into_iter().chain(circumstance.map(|cause| &cause.text));
        rows.extend(context.map(|text| CauseRow { name: "context", text, is_cause: false }));
        rows.extend(of_replays);
        rows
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
        (Some(it), _) => lines.extend(outage(it, 4)),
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
    match violation.time.is_some() || violation.key.is_some() || violation.is_before_faults {
        _ if !violation.needless.is_empty() => "none is known to matter",
        true => "none was in force",
        false => "not known, because the violation has no time",
    }
}

/// Returns a sentence about the faults that replays have ruled out.
pub fn needless(violation: &ExplainedViolation) -> Option<String> {
    let count = violation.needless.len() as u64;
    let faults = if violation.faults.is_empty() {
        plural(count, "fault", "faults")
    } else {
        plural(count, "other fault", "other faults")
    };
    (!violation.needless.is_empty()).then(|| {
        format!(
            "You can ignore {faults}: a replay fails in the same way without {}.",
            if count == 1 { "it" } else { "them" }
        )
    })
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
    let to = fault.healed.map_or_else(|| "the end".to_owned(), at);
    let effect = fault.effect.as_ref().map(|effect| format!(": {effect}")).unwrap_or_default();
    let leader = fault.leader.as_ref().map(|leader| format!("; {leader} had led")).unwrap_or_default();
    format!("{} ({from} to {to}){effect}{leader}", fault.fault)
}

/// Lists at most `most` faults. `none` is the text if there are none.
fn faults(faults: &[FaultEffect], none: &str, most: usize, labels: &NodeLabels) -> Vec<String> {
    if faults.is_empty() {
        return row("faults", none, 1);
    }
    let (told, others) = faults.split_at(faults.len().min(most));
    let names = ["faults"].into_iter().chain(std::iter::repeat(""));
    let mut lines: Vec<String> =
        told.iter().zip(names).flat_map(|(fault, name)| row(name, &labels.apply(&describe_fault(fault)), 2)).collect();
    if !others.is_empty() {
        // The order is only a guess at which faults matter, so the nemeses of the others are named, too.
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
    let lines = |NextCommand { shows, command }: &NextCommand| match fit {
        true => vec![format!("{shows:<COMMAND$}{command}")],
        false => vec![format!("{shows}:"), command.clone()],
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
