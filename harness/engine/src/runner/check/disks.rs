//! Adds the records of the disks to the facts of a run: the stops that followed a disk error, the calls that Whitewater
//! refused, and the file system that a finding assumes.

use super::facts::Facts;
use crate::{
    checker::CheckResult,
    cluster::{Cluster, end::NodeEnd, stop::Stop},
    crash::Report,
    disk::{NodeDisk, Refusal, refusal},
    history::{Fault, Operation, Outcome},
    mask::plain,
    nemesis::{Family, FaultKind, Need},
    output_times,
    runner::Clock,
    store::RunDir,
    test::{Commands, HEALTH},
    verdict::{Gap, Harm, PROCESSES, Rule, Topic, Trouble},
    world::UnexpectedExit,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    time::Duration,
};

/// Adds what the disks know to the facts of a run.
pub(crate) fn weigh(cluster: &Cluster, facts: &mut Facts) {
    for stop in cluster.stops().into_iter().filter(|stop| !stop.is_announced) {
        if has_worked_before(&stop, cluster, facts) && !has_crashed_at_error(&stop, cluster, facts) {
            let is_it = |end: &&mut NodeEnd| end.node == stop.exit.node && end.noticed == stop.exit.noticed;
            for end in facts.node_ends.iter_mut().filter(is_it) {
                end.facts.conditions.remove(&Rule::DiskError);
            }
        } else {
            prolong_cause(&stop, &mut facts.progress.faults, facts.clock);
        }
    }
    let refusals = Vec::from_iter(cluster.nodes().iter().filter_map(|node| harmful_refusal(node, cluster, facts)));
    facts.troubles.extend(refusals);
    facts.file_system = file_system(cluster, &facts.progress.faults);
    let has_stored_early = cluster.nodes().iter().filter_map(|node| cluster.disk(node)).any(NodeDisk::has_stored_early);
    if has_stored_early && facts.file_system.is_some() {
        facts.progress.gaps.push(Gap::skipped(Topic::NamesStoredEarly, ""));
    }
    if let Some(error) = cluster.nodes().iter().find_map(|node| cluster.disk(node)?.blindness()) {
        facts.warnings.push(format!("calls of sync and syncfs stored nothing: this machine refuses seccomp ({error})"));
    }
}

/// Saves the operations around the restarts and the disk errors of each node, and the promises between them.
pub(crate) fn save_file_operations(cluster: &Cluster, run: &RunDir, epoch: u64) -> io::Result<()> {
    let mut has_operations = false;
    for node in cluster.nodes().iter().filter(|node| !cluster.is_dependency(node)) {
        if let Some(record) = cluster.disk(node).map(|disk| disk.record()).filter(|it| *it != Default::default()) {
            fs::write(run.node_files(node), serde_json::to_vec(&record)?)?;
            has_operations = true;
        }
    }
    if let Some(monitor) = cluster.monitor().filter(|_| has_operations) {
        fs::write(run.promises(), serde_json::to_vec(&monitor.checker().promises_before_restarts(epoch))?)?;
    }
    Ok(())
}

/// Returns for how long a node has to work after an error to have got over it. One that is stopping still completes some
/// operations.
fn proof_time(cluster: &Cluster) -> Duration {
    let test = cluster.test();
    Duration::from_millis(test.operation_timeout_ms).max(cluster.profile().short_timeout)
}

/// Returns whether a node has worked normally between its last error and its stop.
fn has_worked_before(Stop { exit, error, .. }: &Stop, cluster: &Cluster, facts: &Facts) -> bool {
    let Some(error) = error else { return false };
    let is_own = |write: &&Operation| cluster.nodes().len() == 1 || write.node.as_deref() == Some(&exit.node);
    let served =
        time_served(writes(facts, facts.clock.time(error.time), facts.clock.time(exit.noticed)).filter(is_own));
    served.unwrap_or_default().max(error.worked) >= proof_time(cluster)
}

/// Returns whether the report of a node's crash began at its disk errors. The other threads of a process go on serving while
/// one prints a stack trace, which can take seconds.
fn has_crashed_at_error(stop: &Stop, cluster: &Cluster, facts: &Facts) -> bool {
    let Some(error) = stop.error else { return false };
    let faults = &facts.progress.faults;
    let Some(from) = cause_of(stop, faults, facts.clock).and_then(|cause| faults[cause].started) else { return false };
    let period = from..facts.clock.time(error.time + proof_time(cluster));
    report_time(&stop.exit, cluster, facts.clock).is_some_and(|time| period.contains(&time))
}

/// Returns when a process began the report of its crash. A simulation has no times of output yet, but computing takes no
/// time there.
fn report_time(exit: &UnexpectedExit, cluster: &Cluster, clock: Clock) -> Option<u64> {
    let lines = Vec::from_iter(exit.last_output.lines().map(plain));
    let report = Report::fatal(&lines).filter(|report| !report.may_be_caught())?;
    let head = lines[*report.lines.first()?].trim();
    let printed = cluster.outputs(&exit.node).into_iter().flat_map(|file| output_times::timed_lines(&file));
    let heads = printed.filter(|(_, line)| plain(String::from_utf8_lossy(line).trim_end()).trim() == head);
    heads.map(|(time, _)| time.saturating_sub(clock.epoch())).filter(|time| *time <= clock.time(exit.noticed)).max()
}

/// Returns the operations between two times that change data. A node can serve the others without its disk.
fn writes(facts: &Facts, from: u64, to: u64) -> impl Iterator<Item = &Operation> {
    facts.recorded.operations.iter().filter(move |operation| {
        !operation.only_reads() && operation.call_time >= from && operation.end_time.is_some_and(|end| end <= to)
    })
}

/// Returns the time from the first to the last of these operations that has succeeded.
fn time_served<'a>(operations: impl Iterator<Item = &'a Operation>) -> Option<Duration> {
    let mut times = operations.filter(|it| it.outcome == Outcome::Ok).map(|it| it.call_time);
    let first = times.next()?;
    Some(Duration::from_nanos(times.last().unwrap_or(first) - first))
}

/// Returns the position of the fault that has stopped a node.
fn cause_of(Stop { exit, error, .. }: &Stop, faults: &[Fault], clock: Clock) -> Option<usize> {
    let (need, felt) = error.map_or((Need::UnknownFiles, exit.noticed), |error| (Need::Disk, error.time));
    let is_cause = |fault: &Fault| {
        Family::find(&fault.nemesis).is_some_and(|family| family.needs(need))
            && fault.nodes.contains(&exit.node)
            && fault.started.is_some_and(|started| started <= clock.time(felt))
    };
    (0..faults.len()).filter(|at| is_cause(&faults[*at])).max_by_key(|at| faults[*at].started)
}

/// Lets that fault last until the node was back, so that no service is demanded of it before.
fn prolong_cause(stop: &Stop, faults: &mut [Fault], clock: Clock) {
    let (exit, back) = (&stop.exit, stop.back.map(|back| clock.time(back)));
    if let Some(fault) = cause_of(stop, faults, clock).map(|cause| &mut faults[cause])
        && fault.healed.is_some_and(|healed| back.is_none_or(|back| healed < back))
    {
        fault.healed = back;
        fault.evidence.note += &format!("; {} stopped later ({})", exit.node, exit.status);
    }
}

/// Describes a call that only the served disk refuses, if the process that made it failed after it.
fn harmful_refusal(node: &String, cluster: &Cluster, facts: &Facts) -> Option<Trouble> {
    let refusals = cluster.disk(node)?.refusals();
    let exits = Vec::from_iter(facts.node_ends.iter().filter(|end| end.node == *node && end.facts.excuse().is_none()));
    let is_harmful = |first: &&Refusal| {
        let mut callers = refusals.iter().filter(|it| it.call == first.call).map(|it| it.program);
        let has_ended = |caller: u32| exits.iter().any(|end| end.pid == caller);
        (exits.is_empty() || callers.any(|caller| caller.is_none_or(has_ended)))
            && has_failed_from(facts.clock.time(first.time), node, cluster, facts)
    };
    let mut calls = BTreeSet::new();
    let Refusal { call, time, .. } = *refusals.iter().filter(|it| calls.insert(it.call)).find(is_harmful)?;
    let harm = Harm::Programs { node: Some(node.clone()), since: facts.clock.time(time) };
    Some(Trouble::of_harness(harm, format!("{node} failed after {}", refusal(call))))
}

/// Returns whether a node failed after a refusal at this time, without having shown that it does without the call, as many
/// programs do. A refusal during the first start has the time 0.
fn has_failed_from(refused: u64, node: &String, cluster: &Cluster, facts: &Facts) -> bool {
    let end = facts.crashes().iter().filter(|exit| exit.node == *node).map(|exit| facts.clock.time(exit.noticed)).min();
    let (has_failed, end) = (end.is_some() || !facts.progress.not_recovered.is_empty(), end.unwrap_or(u64::MAX));
    if end < refused {
        return false;
    }
    let Some(served) = time_served(writes(facts, refused, end)) else {
        // A fault may have kept the last writes of the run from succeeding.
        let is_due = |write: &Operation| {
            refused == 0 || Duration::from_nanos(write.call_time - refused) > cluster.test().fail_over()
        };
        return has_failed || writes(facts, refused, end).any(is_due);
    };
    let downs = facts.progress.faults.iter().filter(|fault| fault.nodes_down.contains(node));
    let has_lived_until_fault = downs.filter_map(|fault| fault.started).any(|time| (refused..end).contains(&time));
    has_failed && refused > 0 && !has_lived_until_fault && served < proof_time(cluster)
}

/// Returns the file system by whose rules a fault has lost data, and a sentence about these rules.
fn file_system(cluster: &Cluster, faults: &[Fault]) -> Option<(&'static str, String)> {
    let is_served = cluster.nodes().iter().any(|node| cluster.disk(node).is_some());
    let loses = |kind: &FaultKind| kind.needs == Need::Power || is_served && kind.traits.loses_unsynced;
    faults.iter().find(|fault| fault.started.is_some() && FaultKind::of(fault).is_some_and(loses))?;
    let (name, summary) = (cluster.test().file_system.name(), cluster.test().file_system.summary());
    Some(match is_served {
        true => (name, format!("The disks lost {summary} (--file-system {name}).")),
        false => ("posix", "The nodes simulate their own disks, which lose what POSIX allows.".to_owned()),
    })
}

/// Adds the sentence about the file system to each violation.
pub(crate) fn add_to_explanations(sentence: &str, checkers: &mut BTreeMap<String, CheckResult>) {
    for (checker, result) in checkers {
        // Their later lines quote the program.
        let is_quoting = [Commands::NAME, PROCESSES, HEALTH].contains(&checker.as_str());
        for lines in result.violations.iter_mut().map(|violation| &mut violation.explanation) {
            match lines.first_mut().filter(|_| is_quoting) {
                Some(first) => *first = format!("{sentence} {first}"),
                None => lines.push(sentence.to_owned()),
            }
        }
    }
}
