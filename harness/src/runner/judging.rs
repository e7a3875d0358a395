//! Computes the results of a run from its recorded events.

use super::{
    Clock, assertions, commands,
    exit::{Findings, NETWORK, OWN_CHECK, PROCESSES, RECORD, exit_code, obstacles},
    fail_over::{self, Leaders},
    logs::{self, LOGS},
    overload::Load,
    record::of_history,
    roles::ReportedElections,
    shown::{Service, untested, untested_operations},
    traces::Traces,
    traffic,
    warnings::{announced, forgetful, late_service, slow, stopped},
    watch::Scans,
};
use crate::{
    assertions::Assertions,
    checker::{
        self, Aftermath, AvailabilityRule, Budget, CheckResult, Checker, ElectionsRule, NodeTrace, Record, Remark,
        Results, Situation, Verdict, Violation, Witness, judge::is_gate, raft_safety,
    },
    exit::Exit,
    history::{Fault, Link, Outcome},
    nemesis::{self, UNEXPLAINED},
    net::{ProxyCost, Traffic},
    store::{Recorded, RunDir},
    system::{LogRules, Profile},
    test::{CommandKind, NetworkKind, Test},
    workload::Workload,
    world::UnexpectedExit,
};
use std::{collections::BTreeMap, time::Duration};

/// The width of the time windows in which availability is computed.
const AVAILABILITY_WINDOW: Duration = Duration::from_millis(500);

/// The comment on violations in runs whose faults exceeded what the system promises to tolerate.
const BEYOND: &str = "beyond the contract: losses are expected";

/// The location of the traces and the parameters for reading them.
pub(super) struct Sources {
    pub(super) test: Test,
    pub(super) run: RunDir,
    pub(super) epoch: u64,
    /// The time on the machine's clock up to which traces are read.
    pub(super) trace_end: u64,
}

/// The results of the phases that have been completed.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) faults: Vec<Fault>,
    /// The end of the workload phase, in ns since its start.
    pub(super) workload_end: Option<u64>,
    pub(super) load: Load,
    pub(super) not_recovered: Option<String>,
    /// Sentences for the verdict line that do not change the exit code.
    pub(super) remarks: Vec<String>,
    pub(super) aftermath: Option<Aftermath>,
    pub(super) own_check: Option<CheckResult>,
}

/// All data about a run other than its traces.
pub(super) struct Facts {
    pub(super) sources: Sources,
    pub(super) recorded: Recorded,
    pub(super) checkers: Vec<Box<dyn Checker>>,
    pub(super) profile: Profile,
    pub(super) progress: Progress,
    /// Whether the faults come from a schedule, and not from the test's nemeses.
    pub(super) are_scheduled: bool,
    /// Whether the user has named each nemesis.
    pub(super) are_named: bool,
    /// `None` if the system does not report its leader.
    pub(super) leaders: Option<Leaders>,
    pub(super) exits: Vec<UnexpectedExit>,
    pub(super) assertions: Assertions,
    pub(super) raft_messages: Option<CheckResult>,
    pub(super) log_rules: LogRules,
    pub(super) clock: Clock,
    pub(super) scans: Scans,
    pub(super) workload_end: u64,
    pub(super) proxies: Option<ProxyCost>,
    /// `None` if the nodes are not on pipes.
    pub(super) traffic: Option<Traffic>,
    pub(super) interrupted: bool,
    /// The failure of the harness or the machine during the run, if there was one.
    pub(super) trouble: Option<String>,
    pub(super) warnings: Vec<String>,
}

/// Returns all checkers for a run of this test with this workload. `untraced` is the run if its nodes write no traces.
pub(super) fn checkers(workload: &dyn Workload, test: &Test, untraced: Option<&RunDir>) -> Vec<Box<dyn Checker>> {
    let mut checkers = workload.checkers();
    // Only a command knows whether the system has served it.
    if test.demands_service() && test.commands.is_none() {
        checkers.push(Box::new(AvailabilityRule));
    }
    if let Some(most) = test.elections_max {
        let rule = ElectionsRule { most };
        checkers.push(match untraced {
            Some(run) => Box::new(ReportedElections { rule, run: run.clone() }),
            None => Box::new(rule),
        });
    }
    checkers
}

/// Judges a run. This can take long, so it must not be called on an async thread.
pub(super) fn judge(mut facts: Facts) -> Results {
    let (traces, safety) = traces(&facts.sources, facts.profile.has_trace, &mut facts.warnings);
    let commands = facts.sources.test.commands.clone();
    if commands.is_some() {
        commands::discount_idle_faults(
            &mut facts.progress.faults,
            &facts.recorded.operations,
            facts.profile.has_server,
        );
    }
    let mut record = Record {
        defect: facts.recorded.error.as_ref().map(ToString::to_string),
        faults: facts.progress.faults.clone(),
        workload_end: facts.workload_end,
        traces,
        epoch: facts.sources.epoch,
        ..of_history(&facts.sources.test, &mut facts.recorded)
    };
    // A node that is only assumed can make a write seem to be seen at another node, but cannot hide that it was.
    let unseen = checker::unseen_writes(&record);
    if facts.sources.test.clients.is_some_and(|clients| clients.are_nodes_assumed) {
        // No proof may name a node that perhaps did not answer.
        record.operations.iter_mut().for_each(|operation| operation.node = None);
    }
    let mut results = checker::judge(&record, &facts.checkers, Budget::default()).1;
    if let Some(outages) = results.get_mut(AvailabilityRule.name()).filter(|_| !facts.sources.test.confirms_outages) {
        facts.progress.load.excuse(outages, &record);
    }
    facts.progress.remarks.extend(late_service(&results, facts.progress.aftermath.as_ref(), &record));
    let (processes, network) = (
        processes(&facts.exits, facts.clock, facts.trouble.as_deref()),
        network(facts.sources.test.network, &facts.progress.faults, &facts.scans),
    );
    // If the record is not valid, no checker may report a violation based on it. Unexpected ends of nodes are reported
    // nevertheless.
    let is_fit = results.get(RECORD).is_none_or(|record| record.verdict == Verdict::Valid);
    if facts.profile.has_trace && is_fit {
        results.insert(raft_safety::NAME.to_owned(), safety);
    }
    results.extend(facts.raft_messages.take().map(|result| (checker::raft_messages::NAME.to_owned(), result)));
    let nodes = [&record.nodes[..], &record.spares].concat();
    let logs = logs::judge(&facts.log_rules, &facts.sources.run, &nodes, &mut facts.warnings);
    results.extend(logs.map(|result| (LOGS.to_owned(), result)));
    results.extend(facts.progress.own_check.take().map(|result| (OWN_CHECK.to_owned(), result)));
    let asserted = assertions::judge(&facts.assertions, &record, facts.sources.test.requires_assertions, &mut results);
    let unreached = asserted.iter().filter(|it| it.count == 0 && !facts.sources.test.requires_assertions);
    facts.progress.remarks.extend(checker::assertions::gap(unreached.map(|it| it.name.as_str())));
    facts.progress.remarks.extend(facts.assertions.silence());
    let most = facts.sources.test.value_bytes;
    facts.progress.remarks.extend(most.and_then(|most| super::long_values::shortfall(&record.operations, most)));
    results.insert(NETWORK.to_string(), network);
    if let Some(traffic) = &facts.traffic {
        let is_whole = !facts.interrupted && facts.trouble.is_none() && facts.exits.is_empty();
        traffic::judge((traffic, is_whole), &facts.profile.conventions, (&record, facts.clock), &mut results);
    }
    let verdict = if is_fit { checker::judge::safety(&results) } else { Verdict::Unknown };
    let half = if facts.trouble.is_some() { Verdict::Unknown } else { Verdict::Valid };
    let verdict = verdict.max(processes.verdict).max(half);
    results.insert(PROCESSES.to_string(), processes);
    let (are_named, demands_service) = (facts.are_named, facts.sources.test.demands_service());
    let needed = match (facts.are_scheduled, are_named) {
        // No other node can serve in place of one that is down.
        _ if !facts.profile.has_links || !demands_service || commands.is_some() => Service::Ever,
        (true, _) => Service::Ever,
        (false, true) => Service::DuringEach,
        (false, false) => Service::DuringAny,
    };
    let mut untested = untested(&facts.sources.test.nemesis, needed, &record);
    if !demands_service {
        // Many such nodes need no messages to each other, or only a few of their links.
        facts.progress.remarks.append(&mut untested);
    }
    let findings = Findings {
        checkers: &results,
        nemeses: facts.sources.test.nemesis.len(),
        are_named,
        untested: &untested,
        served: record.operations.iter().any(|operation| operation.outcome == Outcome::Ok),
        not_recovered: facts.progress.not_recovered.as_deref(),
        interrupted: facts.interrupted,
        trouble: facts.trouble.as_deref(),
    };
    let (exit_code, reason) = exit_code(&findings);
    let is_content = |name| is_gate(name) || results.get(name).is_some_and(|result| result.verdict == Verdict::Valid);
    let (mut remarks, mut gap) = (Vec::new(), None);
    // A search may accept the failure of one command. Then it still matters what the others have tested.
    let has_remarks = commands.is_some() || facts.checkers.iter().all(|checker| is_content(checker.name()));
    if is_fit && findings.served && has_remarks {
        remarks.extend(unseen.into_iter().chain(facts.checkers.iter().flat_map(|checker| checker.remarks(&record))));
        let of_remarks = remarks.iter().map(|remark| (remark.sentence.clone(), remark.is_decisive));
        gap = untested_operations(&record, &facts.sources.test)
            .into_iter()
            .chain(of_remarks)
            .find(|(_, is_decisive)| *is_decisive);
    }
    let obstacles = obstacles(&findings, gap.map(|(sentence, _)| sentence));
    let availability =
        if commands.is_none() { checker::availability(&record, AVAILABILITY_WINDOW) } else { Default::default() };
    let mut coverage = match &commands {
        Some(commands) => {
            [checker::protocol_coverage(&record), commands::situations(commands, &record.operations)].concat()
        }
        None => checker::coverage(&record),
    };
    coverage.extend(asserted);
    if let Some(leaders) = facts.leaders.as_ref().filter(|_| !facts.profile.has_trace && record.nodes.len() > 1) {
        coverage.splice(0..0, leaders.situations(&record.faults));
    }
    let (exit, reason) = qualify((exit_code.into(), reason), &record, &coverage, remarks, &mut facts);
    if facts.sources.test.beyond_contract {
        facts.warnings.push(format!("{BEYOND}; faults may have left no good copy of what was committed"));
    }
    let is_broken = verdict == Verdict::Invalid || facts.progress.not_recovered.is_some();
    let reason = if facts.sources.test.beyond_contract && is_broken { format!("{BEYOND}. {reason}") } else { reason };
    let reason = match &facts.sources.test.consistency {
        Some(promise) => format!("as {promise}: {reason}"),
        None => reason,
    };
    if !are_named {
        facts.warnings.extend(untested);
    }
    let mut stats = checker::stats(&record);
    // Such a command runs before the history begins, which therefore lacks its duration.
    stats.latency_ms.retain(|name, _| commands.is_none() || !CommandKind::is(name, &[CommandKind::First]));
    facts.warnings.extend(stopped(&checker::standstills(&record)));
    let is_cut_short = facts.traffic.as_ref().is_some_and(|traffic| !traffic.mistakes.is_empty());
    facts.warnings.extend(slow(
        facts.sources.test.rate.filter(|_| !is_cut_short && commands.is_none()),
        &stats,
        &record.operations,
    ));
    facts.warnings.extend(nemesis::warnings(&record.faults));
    let crashes = Vec::from_iter(facts.exits.iter().map(|exit| (&exit.node, facts.clock.time(exit.noticed))));
    let stops = record.stops.iter().filter(|(node, time, _)| !crashes.contains(&(node, *time)));
    facts.warnings.extend(announced(&Vec::from_iter(stops.cloned())));
    facts.warnings.extend(forgetful(&coverage).filter(|_| verdict != Verdict::Invalid));
    Results {
        version: 1,
        verdict,
        exit_code: exit.into(),
        reason,
        obstacles,
        checkers: results,
        stats,
        availability,
        performance: Some(checker::performance(&record)),
        coverage,
        faults: facts.progress.faults,
        proxies: facts.proxies,
        aftermath: facts.progress.aftermath,
        warnings: facts.warnings,
        reproduce: facts.sources.test.reproduce,
        epoch: facts.sources.epoch,
    }
}

/// Adds what a run has not tested to its exit code and the reason for it. If something else went wrong, these are warnings.
fn qualify(
    (code, reason): (Exit, String),
    record: &Record,
    coverage: &[Situation],
    of_checkers: Vec<Remark>,
    facts: &mut Facts,
) -> (Exit, String) {
    if !record.operations.iter().any(|operation| operation.outcome == Outcome::Ok) {
        return (code, reason);
    }
    let mut gaps = untested_operations(record, &facts.sources.test);
    let remarks = nemesis::gaps(&record.faults, &record.nodes);
    gaps.extend(remarks.chain(facts.progress.remarks.drain(..)).map(|remark| (remark, false)));
    if ![Exit::Valid, Exit::Nothing].contains(&code) {
        facts.warnings.extend(gaps.into_iter().map(|(sentence, _)| sentence));
        facts.warnings.extend(of_checkers.into_iter().map(|remark| remark.sentence));
        return (code, reason);
    }
    for remark in of_checkers {
        gaps.push((remark.sentence, remark.is_decisive));
        facts.warnings.extend(Some(remark.example).filter(|example| !example.is_empty()));
    }
    let missing =
        fail_over::missing(&facts.sources.test, record, coverage, facts.leaders.as_ref(), facts.are_scheduled);
    let has_fail_overs = facts.profile.has_links && facts.sources.test.demands_service();
    gaps.extend(missing.filter(|_| has_fail_overs).map(|missing| (missing.sentence, missing.is_decisive)));
    gaps.sort_by_key(|(_, is_decisive)| !is_decisive);
    let Some(&(_, is_decisive)) = gaps.first() else { return (code, reason) };
    let gaps = gaps.into_iter().map(|(sentence, _)| sentence).collect::<Vec<_>>().join("; ");
    match code {
        Exit::Valid if is_decisive => (Exit::Nothing, gaps),
        Exit::Valid => (Exit::Valid, format!("{reason}; but {gaps}")),
        _ => (code, format!("{reason}; {gaps}")),
    }
}

fn traces(sources: &Sources, are_expected: bool, warnings: &mut Vec<String>) -> (Vec<NodeTrace>, CheckResult) {
    let mut traces = Traces::of(&sources.test, &sources.run);
    let safety = checker::judge::guard(raft_safety::NAME, || {
        traces.read(sources.trace_end);
        traces.judge(sources.epoch)
    });
    if are_expected {
        warnings.extend(traces.missing());
    }
    (traces.into_lines(sources.trace_end), safety)
}

/// Judges unexpected ends of nodes. A node that ends by itself is a violation, whatever else was correct. The exception
/// is a failure of the machine, which may have been the cause.
fn processes(exits: &[UnexpectedExit], clock: Clock, trouble: Option<&str>) -> CheckResult {
    let mut exits = exits.to_vec();
    exits.sort_by_key(|exit| exit.noticed);
    let counts = BTreeMap::from([("exits".to_string(), exits.len() as u64)]);
    let (verdict, summary) = match (exits.as_slice(), trouble) {
        ([], _) => (Verdict::Valid, "no node crashed by itself".to_string()),
        ([UnexpectedExit { node, status, .. }, ..], Some(_)) => {
            (Verdict::Unknown, format!("node {node} ended ({status}), which may be the machine's doing"))
        }
        ([first, ..], None) => (Verdict::Invalid, first.summary()),
    };
    let violations = if trouble.is_none() { exits.iter().map(|exit| died(exit, clock)).collect() } else { Vec::new() };
    CheckResult { verdict, summary, violations, counts }
}

/// Judges whether the simulated network worked as reported. If it did not, the results that depend on it are uncertain,
/// and no violation is reported.
fn network(kind: NetworkKind, faults: &[Fault], scans: &Scans) -> CheckResult {
    let (carrier, it) = match kind {
        NetworkKind::Proxies => ("proxies", "them"),
        NetworkKind::Sandbox => ("switch", "it"),
        NetworkKind::Pipes => ("pipes", "them"),
    };
    let is_doubtful = |fault: &&Fault| fault.evidence.numbers.get(UNEXPLAINED).is_some_and(|count| *count > 0);
    let has_balance = faults.iter().any(|fault| fault.evidence.numbers.contains_key(UNEXPLAINED));
    let (doubtful, Scans { count, leaks, error }) = (faults.iter().find(is_doubtful), scans);
    let (verdict, summary) = match (doubtful, leaks.first()) {
        (_, Some(Link { from, to })) => (
            Verdict::Unknown,
            format!(
                "{from} has a connection to {to} that bypasses the proxies, so that a cut between them has no effect"
            ),
        ),
        (Some(fault), None) => (Verdict::Unknown, format!("{}: {}", fault.summary, fault.evidence.note)),
        (None, None) => {
            let scanned = match error {
                None => format!("no node bypassed {it} (checked {count} times)"),
                Some(error) => format!("whether a node bypassed {it} is not known: {error}"),
            };
            (Verdict::Valid, format!("the {carrier} worked; {scanned}"))
        }
    };
    let counts = [("looks", *count), ("connections_past_the_proxies", leaks.len() as u64)];
    let counts = counts.map(|(name, count)| (name.to_string(), count)).into();
    let (is_looked_at, unseen) = (*count > 0 || has_balance, summary.clone());
    CheckResult { verdict, summary, counts, ..CheckResult::default() }.not_judged_unless(is_looked_at, &unseen)
}

/// The property that a node violates if it ends by itself.
pub const PROCESS_LIVENESS: &str = "Process Liveness";

fn died(exit: &UnexpectedExit, clock: Clock) -> Violation {
    let mut explanation =
        vec![format!("{} ended, and no fault or request to stop explains how: {}", exit.node, exit.status)];
    if exit.status.success() {
        explanation.push("each command of a node has to stay in the foreground, and must not end".to_string());
    }
    if exit.last_output.trim().is_empty() {
        explanation.push("it printed nothing".to_string());
    } else {
        explanation.push("its last output:".to_string());
        explanation.extend(exit.last_output.trim_end().lines().map(str::to_string));
    }
    Violation {
        property: PROCESS_LIVENESS.to_string(),
        summary: exit.summary(),
        explanation,
        time: Some(clock.time(exit.noticed)),
        witness: Witness::None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Evidence;
    use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

    #[test]
    fn leaks_and_corruption_that_nobody_rejected_leave_the_verdict_open() {
        let fault = |unexplained| {
            let numbers = BTreeMap::from([(UNEXPLAINED.to_string(), unexplained)]);
            Fault { evidence: Evidence { numbers, ..Evidence::default() }, ..Fault::default() }
        };
        let scans = Scans { count: 3, ..Scans::default() };
        assert_eq!(network(NetworkKind::Proxies, &[fault(0), Fault::default()], &scans).verdict, Verdict::Valid);
        assert_eq!(network(NetworkKind::Proxies, &[fault(0), fault(1)], &scans).verdict, Verdict::Unknown);
        let leaks = [Link { from: "n1".to_string(), to: "n2".to_string() }].into();
        let result = network(NetworkKind::Proxies, &[], &Scans { leaks, ..scans });
        assert_eq!(result.verdict, Verdict::Unknown);
        assert!(
            result.summary.starts_with("n1 has a connection to n2 that bypasses the proxies"),
            "{}",
            result.summary
        );
    }

    #[test]
    fn a_node_that_died_by_itself_is_a_violation_and_its_last_words_are_told() {
        let clock = Clock::start().expect("a clock");
        assert_eq!(processes(&[], clock, Some("the disk is full")).verdict, Verdict::Valid);
        let (status, last_output) = (ExitStatus::from_raw(6), "assertion failed\nnote: in append\n".to_string());
        let exits = [UnexpectedExit { node: "n2".to_string(), status, last_output, noticed: clock.instant(7) }];
        let doubtful = processes(&exits, clock, Some("the disk is full"));
        assert_eq!((doubtful.verdict, doubtful.violations.len()), (Verdict::Unknown, 0), "{}", doubtful.summary);
        let result = processes(&exits, clock, None);
        assert_eq!(result.verdict, Verdict::Invalid);
        assert!(result.summary.contains("n2") && result.summary.contains("signal: 6"), "{}", result.summary);
        assert_eq!(result.violations[0].time, Some(7));
        let last = result.violations[0].explanation.last().expect("an explanation");
        assert_eq!(last, "note: in append");
    }
}
