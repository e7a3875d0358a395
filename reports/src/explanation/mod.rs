//! Explains a run: which guarantee was violated, when, which node answered, which faults were in force, and what the
//! likely cause is. For a run without a violation, it says what the run shows.
//!
//! Each sentence states what is recorded about that node at that time. Without such facts, there is no cause.
//!
//! - `log`: how far the logs of the nodes reached.
//! - `records`: the state of a node at a moment, who led, and whom it could reach.
//! - `data`: what an operation wrote and saw.
//! - `effect`: what a fault did to a node.
//! - `sign`: signs that a node should not have given an answer.
//! - `missing`, `loss`: whether a write is missing, and what happened to the nodes that had it and lacked it.
//! - `duplicate`: an element that a read returned twice.
//! - `outage`: who led while nothing succeeded, and what the errors were.
//! - `crash`: the restarts, disk faults and file operations before a violation.
//! - `path`: the messages and files that had a write, from the timeline of a replay.
//! - `relevance`: the faults that matter.
//! - `race`: the pauses of threads before a violation.
//! - `story`: the few steps that lead to a failure.
//! - `violation`, `moment`, `proof`: the explanations.
//! - `text`: an explanation for the terminal.

mod crash;
mod data;
mod duplicate;
mod effect;
mod log;
mod loss;
mod missing;
mod moment;
mod outage;
mod path;
mod proof;
mod race;
mod records;
mod relevance;
mod sign;
mod story;
#[cfg(test)]
mod tests;
mod text;
mod violation;

pub use crash::{Crash, Incident, Mark, Step, StepKind};
pub use log::{LogPosition, NodeLog};
pub use outage::Outage;
pub use path::{Category, Clue, Happening, Inquiry, Path, PathStep, PathStepKind, Paths};
pub use proof::Proof;
pub(crate) use race::Race;
pub use records::Records;
pub use story::Story;
pub use text::{CauseRow, describe, describe_fault, needless, no_faults};
pub use violation::{ExplainedViolation, moments};

use crate::{ReportError, headline::Headline, run::Run, text::at, verdict::reason_of};
use moment::Moment;
use serde::Serialize;
use std::collections::BTreeMap;
use whitewater_model::{
    checker::{Results, Violation, Witness, property::Property},
    exit::Exit,
    history::Operation,
    labels::NodeLabels,
    shell::quote,
    store::{Certainty, RunDir, read_json},
    test::Test,
    verdict::{Accusation, Evidence, Reason},
};
use whitewater_search::shrink::NeededFaults;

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
    /// The restarts and disk faults before the violation, if there were any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) crash: Option<Crash>,
    /// The pauses of threads before the violation, if there were any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) race: Option<Race>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) timeline: Option<Paths>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) story: Option<Story>,
    /// The violation, if replays can tell which faults it does not need.
    #[serde(skip)]
    reducible: Option<Accusation>,
    #[serde(skip)]
    needed: Option<NeededFaults>,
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
            crash: None,
            race: None,
            story: None,
            timeline: None,
            reducible: None,
            needed: None,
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
            explanation.timeline = Paths::read(run, None);
            let evidence = Evidence::read(&run.dir, results);
            if explanation.exit == Exit::Gate {
                explanation.story = with_records(run, &[], |records| Story::of_recovery(run, records, &evidence));
            }
            explanation.proof = Some(Proof::new(run, results, outage));
            return Ok(explanation);
        };
        explanation.add_violation(run, results, (checker, violation), name);
        Ok(explanation)
    }

    fn add_violation(&mut self, run: &Run, results: &Results, (checker, violation): (&str, &Violation), name: &str) {
        let outage = decisive_outage(run, results, Some(violation));
        let evidence = Evidence::read(&run.dir, results);
        let accusation = evidence.find(checker, violation);
        let node = accusation.and_then(|it| it.origin.node.as_deref());
        self.timeline = Paths::read(run, Some(violation));
        self.needed =
            read_json::<NeededFaults>(&run.dir.needed_faults()).ok().filter(|it| Some(&it.subject) == accusation);
        let failed = accusation.and_then(|it| it.origin.process);
        let mut direct = Vec::from_iter(self.timeline.iter().zip(failed).flat_map(|(paths, it)| paths.faults_at(it)));
        let thread = self.timeline.as_ref().and_then(|it| it.thread.as_ref()).filter(|it| !it.faults.is_empty());
        if let Some(thread) = thread {
            direct.clone_from(&thread.faults);
        }
        let mut explained = with_records(run, &moments(violation), |records| {
            let mut explained = ExplainedViolation::at_node(records, checker, violation, node, outage);
            explained.said = accusation.map(|it| violation::said(&it.origin, violation)).unwrap_or_default();
            if let Some((clue, line)) = accusation.and_then(|it| path::blamed(it, violation).into_iter().next())
                && !explained.said.iter().chain([&violation.summary]).any(|shown| clue.is_named_in(shown))
            {
                explained.said.insert(0, line.trim().to_owned());
            }
            explained.node.iter_mut().for_each(|node| node.role = run.labels.role(&node.name).map(str::to_owned));
            let losses = Vec::from_iter(self.timeline.iter().flat_map(Paths::losses));
            self.needed.iter().for_each(|needed| explained.keep_faults(records, violation, needed, &losses, &direct));
            explained.begin_with_crashed_node(records);
            explained.faults.iter_mut().for_each(|fault| fault.add_leader(records));
            // A request that was executed twice has nothing to do with what a restart has left in the files.
            if !self.timeline.as_ref().is_some_and(Paths::has_repeat) {
                let loss = self.timeline.as_ref().and_then(|it| it.thread.as_ref()?.disk_loss.as_ref());
                self.crash = Crash::of(run, records, violation, &explained, accusation, loss);
            }
            if let Some(crash) = self.crash.as_ref().filter(|it| self.needed.is_some() || it.replays.is_some()) {
                explained.put_first(records, crash);
            }
            explained
        });
        for path in self.timeline.iter_mut().flat_map(|timeline| &mut timeline.paths) {
            path.steps.retain(|step| step.fault.is_none_or(|id| !explained.needless.contains(&id)));
        }
        if let Some(timeline) = self.timeline.as_mut().filter(|it| !it.exchanges.is_empty()) {
            // Of several like faults, each may be enough, but only one has hit the job or the record of this failure.
            let has_clue = |id| timeline.exchanges.iter().any(|it| it.fault == id && it.has_clue);
            let is_enough = |id| self.needed.as_ref().is_some_and(|needed| needed.enough.contains(&id));
            let has_crashed = explained.node.as_ref().is_some_and(|node| node.has_ended);
            if !has_crashed && timeline.paths.is_empty() && self.crash.as_ref().and_then(Crash::proved_fault).is_none()
            {
                explained
                    .faults
                    .sort_by_key(|fault| (!has_clue(fault.id), !direct.contains(&fault.id), !is_enough(fault.id)));
            }
            timeline.keep_exchanges(explained.faults.iter().map(|fault| fault.id));
        }
        self.race = Race::of(run, violation);
        // Without one pause, all later ones differ.
        let is_reducible = run.test.as_ref().is_some_and(|test| test.deterministic) && self.race.is_none();
        self.reducible = accusation.filter(|_| is_reducible && !explained.is_before_faults).cloned();
        self.story = with_records(run, &[], |records| {
            Story::of_violation(run, records, self, (violation, &explained), accusation)
        });
        self.commands = commands(run, name, &explained);
        self.certain = read_json(&run.dir.certainty()).ok().and_then(|found| certain(&found, run));
        self.violation = Some(explained);
    }

    /// Returns whether replays may find the pauses that cause the violation. Without `has_more_time`, they are tried once.
    #[doc(hidden)]
    pub fn awaits_fewer_pauses(&self, has_more_time: bool) -> bool {
        self.race.as_ref().is_some_and(|race| !race.is_examined || has_more_time && race.cause.is_none())
    }

    /// Returns the violation if replays can tell which faults it does not need, and have not done so.
    #[doc(hidden)]
    pub fn awaits_fewer_faults(&self, has_more_time: bool) -> Option<&Accusation> {
        self.reducible
            .as_ref()
            .filter(|_| self.needed.as_ref().is_none_or(|needed| needed.is_cut_short && has_more_time))
    }

    /// Returns the violation if replays can tell which lost changes cause it, and have not done so. With `has_more_time`,
    /// a result that was cut short does not count.
    #[doc(hidden)]
    pub fn awaits_replays(&self, has_more_time: bool) -> Option<&Accusation> {
        let crash = self.crash.as_ref()?;
        let is_open = crash.replays.as_ref().is_none_or(|replays| replays.is_cut_short && has_more_time);
        crash.subject.as_ref().filter(|_| is_open)
    }
}

/// Returns the violation that the question is about, with the name of its checker.
fn chosen<'a>(run: &'a Run, question: &Question) -> Result<Option<(&'a str, &'a Violation)>, String> {
    let violations = run.violations();
    let Question::Key(wanted) = question else {
        let evidence = run.results.as_ref().map(|results| Evidence::read(&run.dir, results)).unwrap_or_default();
        let subject = evidence.subject(&run.dir);
        let kept = subject.and_then(|_| violations.iter().find(|(checker, it)| evidence.find(checker, it) == subject));
        return Ok(kept.or(violations.first()).copied());
    };
    let keys = |violation: &'a Violation| match &violation.witness {
        Witness::Operations { key, .. } => key.split(", ").collect(),
        _ => Vec::new(),
    };
    if let Some(found) = violations.iter().find(|(_, violation)| keys(violation).contains(&wanted.as_str())) {
        return Ok(Some(*found));
    }
    let mut known: Vec<&str> = violations.iter().flat_map(|(_, violation)| keys(violation)).collect();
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
    let last = gaps.clone().next_back().filter(|(_, end)| Exit::of(results) == Exit::Gate && *end >= run.workload_end);
    last.or_else(|| gaps.max_by_key(|(start, end)| end.saturating_sub(*start)))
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
    let are_nodes_assumed = run.test.as_ref().and_then(|test| test.clients).is_some_and(|it| it.are_nodes_assumed);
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
    operations.iter().filter(|it| it.node.is_some()).any(|it| *first.entry(it.process).or_insert(&it.node) != &it.node)
}

fn certain(Certainty { kind, certain, runs, open }: &Certainty, run: &Run) -> Option<String> {
    let Some(certain) = *certain else {
        return Some(format!(
            "not by {}: a run with another seed from there did not show {kind}",
            at(open.filter(|open| *open > 0)?)
        ));
    };
    let before = open.map(|open| {
        let is_between = |time: Option<u64>| time.is_some_and(|time| (open..=certain).contains(&time));
        let begun = run.faults.iter().filter(|fault| is_between(fault.started)).map(|fault| fault.summary.as_str());
        let begun = Some(Vec::from_iter(begun).join(", ")).filter(|faults| !faults.is_empty());
        format!(
            "; one from {} did not{}{}",
            at(open),
            if certain.saturating_sub(open) > Certainty::PERIOD_NS {
                ". The search ended before it had narrowed this down"
            } else {
                ""
            },
            begun.map(|it| format!(". Begun between: {it}")).unwrap_or_default()
        )
    });
    let due = run.faults.iter().filter(|fault| fault.planned.0 <= certain && fault.started > Some(certain));
    let due =
        String::from_iter(due.map(|fault| format!(". Due by then, so it may still have struck: {}", fault.summary)));
    Some(format!(
        "from {} on: {runs} of {runs} runs with the same workload, other seeds and no new faults showed {kind}{}{due}",
        at(certain),
        before.unwrap_or_default()
    ))
}

/// Returns the commands that show more about a violation.
fn commands(run: &Run, name: &str, violation: &ExplainedViolation) -> Vec<NextCommand> {
    let time = violation.time.filter(|_| !run.is_timeless());
    let lead = if violation.node.as_ref().is_some_and(|node| node.has_ended) { BEFORE_CRASH } else { 0 };
    let (program, name) = (run.program(), quote(name));
    let next = |shows, command: String| NextCommand { shows, command: format!("{program} {command}") };
    if violation.is_case() {
        return vec![next("whether it still fails", format!("replay {name}"))];
    }
    let state = time.filter(|_| !run.is_one_machine()).map(|time| {
        let seconds = format!("{}.{:06}", time / 1_000_000_000, time % 1_000_000_000 / 1000);
        next("the state of each node", format!("explain {name} --at {seconds}"))
    });
    let replay = match run.stop_command(&name, time.map(|time| time.saturating_sub(lead))) {
        Some(command) => NextCommand { shows: "the nodes, stopped there", command },
        None => next("how often it happens", format!("replay {name} --times 5")),
    };
    let shrink = next("which faults it needs", format!("shrink {name}"));
    [replay, shrink].into_iter().chain(state).collect()
}
