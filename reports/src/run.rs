//! Reads the folder of a run for its report. Any file may be missing or incomplete, because reports of failed runs are
//! especially important. Files that cannot be read cause a note, and the rest is shown.

use crate::{
    ReportError,
    lane::{self, Lane},
    life::Life,
    violations::violations,
};
use serde::Deserialize;
use std::{fs, io, path::Path};
use whitewater_engine::runner::is_irrelevant;
use whitewater_model::{
    checker::{CheckResult, Results, Verdict, Violation},
    history::{Fault, Operation, event_number},
    labels::NodeLabels,
    memory::free_bytes,
    store::{Recorded, RunDir, read_history},
    test::RunSpec,
    verdict::{Evidence, Judgement},
};

/// A run, as read from its folder.
#[derive(Debug)]
pub struct Run {
    pub dir: RunDir,
    /// The plan, if it could be read.
    pub test: Option<RunSpec>,
    pub labels: NodeLabels,
    /// The results, or `None` if the run ended before it was judged.
    pub results: Option<Results>,
    /// The operations of the clients, in the order of their invocations.
    pub operations: Vec<Operation>,
    /// The faults that were injected.
    pub faults: Vec<Fault>,
    /// The states of each node, in the order of their names.
    pub lanes: Vec<Lane>,
    /// When each node did not run.
    pub lives: Vec<Life>,
    /// The end of the workload phase, in ns.
    pub workload_end: u64,
    /// The end of the run in ns, at least 1. Nothing after this moment is shown.
    pub end: u64,
    /// The time on the nodes' clock at which the run started.
    pub epoch: Option<u64>,
    /// Notes on files that could not be read, and on what is missing in the report.
    pub notes: Vec<String>,
}

impl Run {
    /// Reads the folder.
    ///
    /// # Errors
    /// If the folder does not exist. Other problems cause only notes.
    pub fn load(dir: &RunDir) -> Result<Run, ReportError> {
        if !dir.path().is_dir() {
            return Err(ReportError::NoRun { path: dir.path().to_owned() });
        }
        let mut notes = Vec::new();
        let test: Option<RunSpec> = read_json(&dir.test(), &mut notes);
        let mut results: Option<Results> = read_json(&dir.results(), &mut notes);
        if let Some(results) = &mut results
            && dir.subject().exists()
            && let Some(judgement) = Judgement::read(dir, results)
        {
            results.reason = judgement.reason;
        }
        let mut epoch = results.as_ref().map(|results| results.epoch).filter(|&epoch| epoch > 0);
        let faults = match &results {
            Some(results) => results.faults.clone(),
            None => {
                let schedule = read_json::<Schedule>(&dir.schedule(), &mut notes).unwrap_or_default();
                epoch = epoch.or(schedule.epoch);
                schedule.faults.into_iter().filter_map(|fault| fault.outcome).collect()
            }
        };
        let Recorded { operations, end: last_event, error, .. } = read_history(&dir.history(), free_bytes() / 2);
        notes.extend(error.map(|error| format!("the history is shown only as far as it is whole: {error}")));

        let workload_end = match (&results, &test) {
            (Some(results), _) if results.stats.duration > 0 => results.stats.duration,
            (_, Some(test)) => test.time_limit_ms.saturating_mul(1_000_000),
            _ => 0,
        };
        let last_heal = faults.iter().filter_map(|fault| fault.healed.or(fault.started)).max().unwrap_or(0);
        // The plan says when the workload would have ended. A killed run ended with its last recorded event.
        let planned = if results.is_some() { workload_end } else { 0 };
        let end = last_event.max(last_heal).max(planned).max(1);

        let names = node_names(dir, test.as_ref());
        let lives: Vec<Life> = names.iter().map(|node| Life::read(dir, node, epoch, &faults)).collect();
        let files = names.into_iter().map(|node| match dir.node_trace(&node) {
            trace if trace.is_file() => lane::read(&trace, node, &mut notes),
            _ => lane::TraceFile { is_polled: true, ..lane::read(&dir.node_roles(&node), node, &mut notes) },
        });
        let files: Vec<_> = files.collect();
        // Nodes are asked for their roles until the workload and its last fault have ended.
        let asked_until = workload_end.max(last_heal);
        let lanes = lane::lanes(files, &lives, epoch, &faults, [asked_until, end], &mut notes);
        Ok(Run {
            dir: dir.clone(),
            test,
            labels: NodeLabels::read(dir),
            results,
            operations,
            faults,
            lanes,
            lives,
            workload_end,
            end,
            epoch,
            notes,
        })
    }

    /// Returns the violations of all checkers with the names of the checkers, the earliest first. The one for which a search has
    /// kept the run comes before all others.
    pub fn violations(&self) -> Vec<(&str, &Violation)> {
        let Some(results) = &self.results else { return Vec::new() };
        let mut all = violations(results);
        if self.dir.subject().exists() {
            let evidence = Evidence::read(&self.dir, results);
            if let Some(subject) = evidence.subject(&self.dir) {
                all.sort_by_cached_key(|(checker, violation)| evidence.find(checker, violation) != Some(subject));
            }
        }
        all
    }

    /// Returns the results of the checkers that say something about this test, by name.
    pub fn checkers(&self) -> impl Iterator<Item = (&String, &CheckResult)> {
        let all = self.results.iter().flat_map(|results| &results.checkers);
        all.filter(|(name, result)| !self.test.as_ref().is_some_and(|test| is_irrelevant(test, name, result)))
    }

    pub fn is_one_machine(&self) -> bool {
        self.test.as_ref().is_some_and(|test| test.is_one_machine())
    }

    /// Returns the time of the first violation, if it is known.
    pub fn first_violation(&self) -> Option<u64> {
        self.violations().first().and_then(|(_, violation)| violation.time)
    }

    /// Returns whether the history contains numbers of events instead of times.
    pub fn is_timeless(&self) -> bool {
        event_number(self.end).is_some()
    }

    /// Returns a description of the run, such as `raft · register · partition · 5 nodes · 10 clients · 20 s`.
    pub fn summary_line(&self) -> String {
        let Some(test) = &self.test else { return "a run without a plan (no test.json)".into() };
        let nemesis = if test.nemesis.is_empty() { "no faults".to_owned() } else { test.nemesis.join(", ") };
        let length = crate::text::duration(test.time_limit_ms.saturating_mul(1_000_000));
        let nodes = crate::text::plural(test.nodes as u64, "node", "nodes");
        let clients = crate::text::plural(test.concurrency as u64, "client", "clients");
        let size = if test.is_one_machine() { "one machine".to_owned() } else { format!("{nodes} · {clients}") };
        let mut line = format!("{} · {} · {nemesis} · {size} · {length}", test.system, test.workload);
        line.extend(test.deterministic.then_some(" · deterministic: all times are virtual"));
        for (role, nodes) in test.nodes_by_role().into_iter().filter(|_| test.roles.len() > 1) {
            line += &format!(" · {}: {}", role.name, nodes.join(" "));
        }
        if let Some(variant) = &test.variant {
            line += &format!(" · variant: {variant}");
        }
        if let Some(promise) = &test.consistency {
            line += &format!(" · promise: {promise}");
        }
        if !test.bugs.is_empty() {
            line += &format!(" · seeded bug: {}", test.bugs.join(", "));
        }
        line
    }

    /// Returns the command that repeats the run.
    pub fn reproduce(&self) -> Option<&str> {
        let results = self.results.as_ref().map(|results| results.reproduce.as_str());
        let test = self.test.as_ref().map(|test| test.reproduce.as_str());
        results.filter(|command| !command.is_empty()).or(test).filter(|command| !command.is_empty())
    }

    /// Returns the words that have started the program of this run.
    pub(crate) fn program(&self) -> &str {
        let started = self.reproduce().unwrap_or_default();
        let end =
            [" maelstrom test ", " test ", " replay "].into_iter().filter_map(|command| started.find(command)).min();
        end.map_or("whitewater", |end| &started[..end])
    }

    /// Returns the command that stops a replay at a time, if the run is deterministic. `name` is its quoted folder.
    pub(crate) fn stop_command(&self, name: &str, time: Option<u64>) -> Option<String> {
        let time = time.filter(|_| self.test.as_ref().is_some_and(|test| test.deterministic))?;
        Some(format!("{} replay {name} --stop-at {:.6}s", self.program(), time as f64 / 1e9))
    }

    /// Returns whether a node has reported a term. A system without terms reports 0.
    pub fn has_terms(&self) -> bool {
        self.lanes.iter().flat_map(|lane| &lane.spans).any(|span| span.term > 0)
    }

    /// Returns whether a checker found a violation.
    pub fn is_invalid(&self) -> bool {
        self.results.as_ref().is_some_and(|results| results.verdict == Verdict::Invalid)
    }
}

/// Reads a JSON file. If it is missing or damaged, a note is added.
fn read_json<T: serde::de::DeserializeOwned>(path: &Path, notes: &mut Vec<String>) -> Option<T> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            notes.push(format!("there is no {name} in the run directory"));
            return None;
        }
        Err(error) => {
            notes.push(format!("{name} cannot be read: {error}"));
            return None;
        }
    };
    serde_json::from_slice(&bytes).map_err(|error| notes.push(format!("{name} is broken: {error}"))).ok()
}

/// The contents of `schedule.json`. This file is updated during the run, so it exists even if there are no results.
#[derive(Default, Deserialize)]
struct Schedule {
    /// The time on the nodes' clock at which the run started.
    epoch: Option<u64>,
    faults: Vec<Scheduled>,
}

/// A scheduled fault. Only its outcome is needed here.
#[derive(Deserialize)]
struct Scheduled {
    outcome: Option<Fault>,
}

/// Returns the names of the nodes, from the plan or, if there is none, from the folders of the nodes. Spare nodes are
/// included if they joined the cluster.
fn node_names(dir: &RunDir, test: Option<&RunSpec>) -> Vec<String> {
    if let Some(test) = test {
        let joined = test
            .spare_names()
            .into_iter()
            .filter(|name| dir.node_trace(name).is_file() || dir.node_states(name).is_file());
        return test.node_names().into_iter().chain(joined).collect();
    }
    let Ok(entries) = fs::read_dir(dir.path().join("nodes")) else { return Vec::new() };
    let mut names: Vec<String> =
        entries.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort_by_key(|name| (name.len(), name.clone()));
    names
}
