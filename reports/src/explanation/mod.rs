//! Explains a run. For a run without a violation, it says what the run shows.
//!
//! An explanation has three kinds of statements, and no others: what replays have shown, what the records show about the
//! failing request, value or node, and what is unknown. `failure` states the order in which they are put together.
//!
//! The records:
//! - `records`, `log`: the state of a node at a moment, who led, and whom it could reach.
//! - `data`, `answer`: what an operation wrote and saw, and who answered it.
//! - `effect`: what a fault did to a node.
//! - `missing`: a write that an answer lacks.
//! - `observation`, `account`: the facts about the answers of a violation.
//! - `outage`: who led while nothing succeeded, and what the errors were.
//!
//! The replays:
//! - `replayed`: their saved results.
//! - `path`: the messages and files that had a write or an ID.
//! - `relevance`: the faults that matter.
//! - `crash`: the restarts, disk faults and lost changes before a violation.
//! - `race`: the pauses of threads before a violation.
//! - `certainty`: the moment from which on a violation was certain.
//!
//! The explanations:
//! - `failure`, `violation`, `story`, `unknown`: of a violation.
//! - `moment`, `proof`: of a moment, and of a run without a violation.
//! - `rows`, `text`: their statements with labels, and their form on a terminal.

mod account;
mod answer;
mod certainty;
mod crash;
mod data;
mod effect;
mod failure;
mod log;
mod missing;
mod moment;
mod observation;
mod outage;
mod path;
mod proof;
mod race;
mod records;
mod relevance;
mod replayed;
mod rows;
mod story;
#[cfg(test)]
mod tests;
mod text;
mod unknown;
mod violation;

pub use crash::{Crash, Incident, Mark, Step, StepKind};
pub use log::{LogPosition, NodeLog};
pub use outage::Outage;
pub use path::{Category, Clue, Happening, Inquiry, Path, PathStep, PathStepKind, Paths};
pub use proof::Proof;
pub(crate) use race::Race;
pub use records::Records;
pub use rows::Row;
pub use story::Story;
pub use text::{describe, describe_fault, no_faults};
pub use unknown::OpenQuestions;
pub use violation::{ExplainedViolation, moments};

use crate::{ReportError, headline::Headline, run::Run, text::at, verdict::reason_of};
use failure::Known;
use moment::Moment;
use serde::Serialize;
use std::collections::BTreeMap;
use whitewater_model::{
    checker::{Results, Violation, property::Property},
    exit::Exit,
    history::Operation,
    labels::NodeLabels,
    shell::quote,
    store::RunDir,
    test::Test,
    verdict::{Evidence, Reason},
};

/// The property that an outage violates.
const AVAILABILITY: &str = Property::Availability.name();
/// A replay stops so long before the end of a node is noticed, in ns, so that gdb still finds its process.
const BEFORE_CRASH: u64 = 1_000_000;

/// The subject of an explanation.
#[derive(Clone, Debug)]
pub enum Question {
    /// The violation for which a search has kept the run, or the first one, or what the run shows if there is none.
    Run,
    /// The first violation of the object with this key.
    Key(String),
    /// The state of the cluster at this time, in ns since the start of the run.
    At(u64),
}

/// The answer to a [`Question`]. One of `violation`, `moment` and `proof` is present.
#[derive(Clone, Debug, Serialize)]
pub struct Explanation {
    /// The version of this format: 1.
    version: u32,
    /// The verdict in one word, such as `INVALID`.
    verdict: &'static str,
    reason: String,
    #[serde(skip)]
    parts: Reason,
    #[serde(skip)]
    exit: Exit,
    #[serde(skip)]
    pub(crate) labels: NodeLabels,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub violation: Option<ExplainedViolation>,
    #[serde(flatten)]
    pub(crate) known: Known,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub moment: Option<Moment>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proof: Option<Proof>,
    /// A sentence on the moment from which on the violation was certain, if a search has measured it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certain: Option<String>,
    /// The commands that show more.
    pub commands: Vec<NextCommand>,
}

/// A command that shows more about a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NextCommand {
    /// The purpose of the command, such as `how often it happens`.
    pub shows: &'static str,
    pub command: String,
}

impl Explanation {
    /// Reads the run in a folder and explains it. `name` is the name of the run in the commands.
    ///
    /// # Errors
    /// If the folder does not exist, or if its files do not answer the question.
    pub fn read(dir: &RunDir, question: &Question, name: &str) -> Result<Explanation, ReportError> {
        let run = Run::load(dir)?;
        Explanation::of(&run, question, name).map_err(|why| ReportError::Unexplained { why })
    }

    /// Explains a run that has been read.
    ///
    /// # Errors
    /// If the records do not answer the question. The error is a sentence that says why.
    pub fn of(run: &Run, question: &Question, name: &str) -> Result<Explanation, String> {
        let Headline { word: verdict, reason, .. } = run.results.as_ref().map_or_else(Headline::missing, Headline::new);
        let mut explanation = Explanation {
            version: 1,
            verdict,
            reason,
            parts: run.results.as_ref().map(|results| reason_of(results, &run.dir)).unwrap_or_default(),
            exit: run.results.as_ref().map_or(Exit::Unknown, Exit::of),
            labels: run.labels.clone(),
            violation: None,
            known: Known::default(),
            moment: None,
            proof: None,
            certain: None,
            commands: Vec::new(),
        };
        if let Question::At(time) = *question {
            if run.is_timeless() || time > run.end {
                return Err(format!("the records of the run end at {}", at(run.end)));
            }
            explanation.moment = Some(with_records(run, &[time], |records| Moment::new(records, time)));
            return Ok(explanation);
        }
        let Some(results) = &run.results else { return Err(explanation.reason) };
        let Some((checker, violation)) = chosen(run, question)? else {
            let outage = decisive_outage(run, results, None);
            let outage = outage.map(|period| with_records(run, &[], |records| Outage::new(records, period)));
            explanation.known.timeline = Paths::read(run, None);
            let evidence = Evidence::read(&run.dir, results);
            if explanation.exit == Exit::Gate {
                explanation.known.story = with_records(run, &[], |records| Story::of_recovery(run, records, &evidence));
            }
            explanation.proof = Some(Proof::new(run, results, outage));
            return Ok(explanation);
        };
        let (violation, known) = with_records(run, &moments(violation), |records| {
            failure::explain(run, records, results, checker, violation)
        });
        let (commands, certain) = (commands(run, name, &violation), certainty::sentence(run));
        Ok(Explanation { violation: Some(violation), known, certain, commands, ..explanation })
    }

    /// With `has_more_time`, a question whose replays were cut short is open, too.
    #[doc(hidden)]
    pub fn open_questions(&self, has_more_time: bool) -> OpenQuestions {
        let [unasked, unanswered] = &self.known.open;
        if has_more_time { unanswered.clone() } else { unasked.clone() }
    }
}

/// Returns the violation that the question is about, with the name of its checker.
fn chosen<'a>(run: &'a Run, question: &Question) -> Result<Option<(&'a str, &'a Violation)>, String> {
    let violations = run.violations();
    let Question::Key(wanted) = question else {
        let evidence = run.results.as_ref().map(|results| Evidence::read(&run.dir, results)).unwrap_or_default();
        let kept = match evidence.subject(&run.dir) {
            Some(subject) => violations.iter().find(|(checker, found)| evidence.find(checker, found) == Some(subject)),
            None => None,
        };
        return Ok(kept.or(violations.first()).copied());
    };
    if let Some(found) = violations.iter().find(|(_, violation)| violation.witness.keys().any(|key| key == wanted)) {
        return Ok(Some(*found));
    }
    let mut known = Vec::from_iter(violations.iter().flat_map(|(_, violation)| violation.witness.keys()));
    known.sort_unstable();
    known.dedup();
    let known = if known.is_empty() { String::new() } else { format!(", but of {}", known.join(", ")) };
    Err(format!("the results contain no violation of the key {wanted}{known}"))
}

/// Returns the period of the outage that a violation is, or without a violation that of the outage which matters most.
fn decisive_outage(run: &Run, results: &Results, violation: Option<&Violation>) -> Option<(u64, u64)> {
    let mut gaps = results.availability.gaps.iter().map(|gap| (gap.start, gap.end));
    if let Some(Violation { property, time, .. }) = violation {
        return gaps.find(|(start, end)| property == AVAILABILITY && (Some(*start)..Some(*end)).contains(time));
    }
    // A cluster that did not recover has its last outage at the end of the workload.
    match gaps.clone().next_back() {
        Some((start, end)) if Exit::of(results) == Exit::Gate && end >= run.workload_end => Some((start, end)),
        _ => gaps.max_by_key(|(start, end)| end.saturating_sub(*start)),
    }
}

/// Calls a function with the records of a run. What they say about logs is exact at the given moments, which are sorted.
pub fn with_records<T>(run: &Run, moments: &[u64], explain: impl FnOnce(&Records) -> T) -> T {
    let log = |node: &String| NodeLog::read(&run.dir.node_trace(node), node, run.epoch?, moments);
    let nodes: Vec<String> = match &run.test {
        Some(test) => test.node_names(),
        None => run.lanes.iter().map(|lane| lane.node.clone()).collect(),
    };
    let logs: Vec<NodeLog> = run.lanes.iter().filter_map(|lane| log(&lane.node)).collect();
    let voters = run.test.as_deref().map_or_else(|| nodes.clone(), Test::first_nodes);
    let Run { faults, lanes, lives, operations, .. } = run;
    let fail_over = run.test.as_deref().map_or_else(|| Test::example().fail_over(), Test::fail_over);
    let are_nodes_assumed =
        run.test.as_ref().and_then(|test| test.clients).is_some_and(|clients| clients.are_nodes_assumed);
    let conventions = run.test.as_deref().map(Test::conventions).unwrap_or_default();
    let is_weak = |test: &Test| test.workload == "broadcast" || test.consistency.as_deref() == Some("eventual");
    let needs_majority = conventions.needs_majority.unwrap_or(!run.test.as_deref().is_some_and(is_weak));
    // A client program need not name the node with an error. The history then has the one that it was to use.
    let are_error_nodes_assumed = conventions.has_client_programs && are_redirected(operations);
    let (nodes, voters, logs) = (&nodes, &voters, &logs);
    explain(&Records {
        nodes,
        voters,
        faults,
        lanes,
        lives,
        logs,
        operations,
        are_nodes_assumed,
        are_error_nodes_assumed,
        needs_majority,
        fail_over,
    })
}

/// Returns whether the operations of some process name several nodes.
fn are_redirected(operations: &[Operation]) -> bool {
    let mut first = BTreeMap::new();
    let mut answered = operations.iter().filter(|operation| operation.node.is_some());
    answered.any(|Operation { process, node, .. }| *first.entry(process).or_insert(node) != node)
}

/// Returns the commands that show more about a violation.
fn commands(run: &Run, name: &str, violation: &ExplainedViolation) -> Vec<NextCommand> {
    let time = if run.is_timeless() { None } else { violation.time };
    let lead = if violation.crashed_node().is_some() { BEFORE_CRASH } else { 0 };
    let (program, name) = (run.program(), quote(name));
    let next = |shows, command: String| NextCommand { shows, command: format!("{program} {command}") };
    if violation.is_case() {
        return vec![next("whether it still fails", format!("replay {name}"))];
    }
    let replay = match run.stop_command(&name, time.map(|time| time.saturating_sub(lead))) {
        Some(command) => NextCommand { shows: "the nodes, stopped there", command },
        None => next("how often it happens", format!("replay {name} --times 5")),
    };
    let mut commands = vec![replay, next("which faults it needs", format!("shrink {name}"))];
    if let Some(time) = time
        && !run.is_one_machine()
    {
        let seconds = format!("{}.{:06}", time / 1_000_000_000, time % 1_000_000_000 / 1000);
        commands.push(next("the state of each node", format!("explain {name} --at {seconds}")));
    }
    commands
}
