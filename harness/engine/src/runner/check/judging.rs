//! Runs all checks on the facts of a run, and collects their evidence. [`crate::verdict`] turns that into the verdict.

use super::{
    assertions, crashes, facts::Facts, gaps, integrity, logs, network, record::of_history, requested, traffic, warnings,
};
use crate::{
    checker::{
        self, AvailabilityRule, Budget, CheckResult, Checker, ElectionsRule, Record, Results, Situation, Stats,
        Verdict, raft_messages, raft_safety,
    },
    runner::workload::{actors::kind_of, early, roles::ReportedElections, traces::Traces},
    store::RunDir,
    test::{Commands, HEALTH, Test},
    verdict::{Evidence, INTEGRITY, Judged, LOGS, NETWORK, OWN_CHECK, PROCESSES, RECORD, RecoveryFailure},
    workload::Workload,
};
use std::{collections::BTreeMap, time::Duration};

/// The width of the time windows in which availability is computed.
const AVAILABILITY_WINDOW: Duration = Duration::from_millis(500);

/// Returns all checkers for a run of this test with this workload. `untraced` is the run if its nodes write no traces.
pub(crate) fn checkers(workload: &dyn Workload, test: &Test, untraced: Option<&RunDir>) -> Vec<Box<dyn Checker>> {
    let mut checkers = workload.checkers();
    if test.demands_service() && kind_of(test).shows_service() {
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
pub(crate) fn judge(mut facts: Facts) -> (Results, Evidence) {
    let (mut record, safety) = record(&mut facts);
    // A node that is only assumed can make a write seem to be seen at another node, but cannot hide that it was.
    let unseen = checker::unseen_writes(&record);
    if facts.sources.test.clients.is_some_and(|clients| clients.are_nodes_assumed) {
        // No proof may name a node that perhaps did not answer.
        record.operations.iter_mut().for_each(|operation| operation.node = None);
    }
    let mut evidence = evidence_of_phases(&facts);
    facts.progress.retries.iter().for_each(|retry| evidence.add_retry(retry.clone()));
    let mut judged = check_record(&facts, &record, safety);
    judged.extend(check_programs(&facts, &record, &mut evidence));
    for (checker, judged) in &judged {
        if !network::is_irrelevant(&facts.sources.test, checker, &judged.result) {
            evidence.add(checker, judged);
        }
    }
    let node_ends = facts.node_ends.iter().map(|end| crashes::recorded(end, facts.clock.time(end.noticed)));
    evidence.add_ends(node_ends.chain(facts.command_ends.values().cloned()).collect());
    if let Some(end) = &facts.progress.checks_end {
        evidence.after_checks = end.only_later(&evidence.accusations);
    }
    let mut checkers = BTreeMap::from_iter(judged.into_iter().map(|(name, judged)| (name, judged.result)));
    for (name, result) in checkers.iter_mut().filter(|(_, result)| result.verdict == Verdict::Valid) {
        result.summary += &evidence.excuses_of(name);
    }
    let coverage = coverage(&facts, &record);
    evidence.gaps.splice(0..0, gaps::of_operations(&facts, &record, &checkers, unseen));
    let is_undisturbed = evidence.accusations.is_empty() && evidence.troubles.is_empty() && !facts.interrupted;
    evidence.gaps.extend(gaps::of_faults(&facts, &record, &coverage, is_undisturbed));
    evidence.gaps.extend(requested::gaps(&facts, &checkers));
    evidence.gaps.extend(early::gap(&facts.sources.test, facts.progress.early_stop.as_ref(), &evidence));

    let mut results = results(facts, &record, checkers, coverage);
    results.warnings.extend(evidence.printed.iter().map(|printed| printed.sentence.clone()));
    evidence.conclude(&mut results);
    results.warnings.extend(warnings::forgetful(&results.coverage).filter(|_| results.verdict != Verdict::Invalid));
    (results, evidence)
}

/// Returns the record for the checkers, and the result of the nodes' traces, which are judged while they are read.
fn record(facts: &mut Facts) -> (Record, CheckResult) {
    let sources = &facts.sources;
    let mut traces = Traces::of(&sources.test, &sources.run);
    let safety = checker::judge::guard(raft_safety::NAME, || {
        traces.read(sources.trace_end);
        traces.judge(sources.epoch)
    });
    if facts.profile.has_trace {
        facts.warnings.extend(traces.missing());
    }
    let faults = &mut facts.progress.faults;
    kind_of(&sources.test).discount_faults(
        faults,
        &facts.recorded.operations,
        &facts.command_ends,
        facts.profile.has_server,
    );
    let record = Record {
        defect: facts.recorded.error.as_ref().map(ToString::to_string),
        faults: faults.clone(),
        workload_end: facts.workload_end,
        traces: traces.into_lines(sources.trace_end),
        epoch: sources.epoch,
        ..of_history(&sources.test, &mut facts.recorded)
    };
    (record, safety)
}

/// Returns what was known before any checker ran.
fn evidence_of_phases(facts: &Facts) -> Evidence {
    Evidence {
        accusations: facts.progress.not_recovered.iter().map(RecoveryFailure::accusation).collect(),
        completed_roles: facts.progress.completed_roles.clone(),
        gaps: facts.progress.gaps.clone(),
        troubles: facts.troubles.clone(),
        failed_start: facts.failed_start.as_ref().map(|(time, _)| *time),
        missing_module: facts.failed_start.clone().and_then(|(_, module)| module),
        is_interrupted: facts.interrupted,
        warnings: facts.warnings.clone(),
        promise: facts.sources.test.consistency.clone(),
        is_beyond_contract: facts.sources.test.beyond_contract,
        file_system: facts.file_system.as_ref().map(|(name, _)| (*name).to_owned()),
        ..Evidence::default()
    }
}

/// Runs the checks of the history, of the traces, and of the messages between the nodes.
fn check_record(facts: &Facts, record: &Record, safety: CheckResult) -> BTreeMap<String, Judged> {
    let test = &facts.sources.test;
    let (_, mut results) = checker::judge(record, &facts.checkers, Budget::default());
    if let Some(outages) = results.get_mut(AvailabilityRule.name()).filter(|_| !test.confirms_outages) {
        facts.progress.load.excuse(outages, record);
    }
    // If the record is not valid, no checker may report a violation based on it.
    if facts.profile.has_trace && results[RECORD].verdict == Verdict::Valid {
        results.insert(raft_safety::NAME.to_owned(), safety);
    }
    results.extend(facts.raft_messages.clone().map(|result| (raft_messages::NAME.to_owned(), result)));
    results.insert(NETWORK.to_owned(), network::judge(test.network, &record.faults, &facts.scans));
    if let Some(traffic) = &facts.traffic {
        let is_whole = !facts.interrupted && facts.troubles.is_empty() && facts.crashes().is_empty();
        traffic::judge((traffic, is_whole), &facts.profile.conventions, (record, facts.clock), &mut results);
    }
    let with_origins = |(name, result): (String, CheckResult)| {
        let origins = match (name.as_str(), &facts.traffic) {
            // The history alone does not say in which manner a command has ended.
            (Commands::NAME, _) if result.verdict != Verdict::Unknown => {
                let failures = kind_of(test).failures(record, &facts.command_ends, test);
                return (name, failures.unwrap_or_else(|| result.into()));
            }
            (traffic::PROTOCOL, Some(traffic)) => traffic::origins(traffic, &result, record, facts.clock),
            _ => Vec::new(),
        };
        (name, Judged { result, origins })
    };
    results.into_iter().map(with_origins).collect()
}

/// Runs the checks of what programs have reported themselves. They do not depend on the record.
fn check_programs(facts: &Facts, record: &Record, evidence: &mut Evidence) -> BTreeMap<String, Judged> {
    let nodes = facts.sources.test.all_node_names();
    let has_gate = facts.sources.test.requires_assertions;
    let logs = logs::judge(&facts.log_rules, &facts.sources.run, &nodes, evidence).map(|judged| {
        let reason = "the machine has no server, and the output of commands is not searched";
        Judged { result: judged.result.not_judged_unless(facts.profile.has_server, reason), ..judged }
    });
    let integrity = facts
        .audit
        .as_ref()
        .map(|audit| integrity::judge(audit, &facts.sources.test, &record.faults, &mut evidence.gaps));
    let all = [
        (PROCESSES, Some(crashes::judge(&facts.node_ends, facts.clock))),
        (LOGS, logs),
        (INTEGRITY, integrity),
        (HEALTH, facts.progress.health.clone()),
        (checker::replicas::NAME, facts.progress.replicas.clone().map(Judged::from)),
        (OWN_CHECK, facts.progress.own_check.clone().map(Judged::of_own_check)),
        (checker::assertions::NAME, assertions::judge(&facts.assertions, record)),
        (checker::assertions::GATE, has_gate.then(|| assertions::gate(&facts.assertions).into())),
    ];
    all.into_iter().filter_map(|(name, judged)| Some((name.to_owned(), judged?))).collect()
}

fn coverage(facts: &Facts, record: &Record) -> Vec<Situation> {
    let leaders = facts.leaders.as_ref().filter(|_| !facts.profile.has_trace && record.nodes.len() > 1);
    let mut coverage = Vec::from_iter(leaders.into_iter().flat_map(|leaders| leaders.situations(&record.faults)));
    coverage.extend(kind_of(&facts.sources.test).coverage(record));
    coverage.extend(facts.assertions.situations());
    coverage.extend(facts.audit.iter().flat_map(|audit| audit.situations.clone()));
    coverage
}

fn stats(test: &Test, record: &Record) -> Stats {
    let mut stats = checker::stats(record);
    stats.latency_ms.retain(|name, _| kind_of(test).has_latency(name));
    stats
}

/// Returns the results without their verdict.
fn results(
    facts: Facts,
    record: &Record,
    mut checkers: BTreeMap<String, CheckResult>,
    coverage: Vec<Situation>,
) -> Results {
    if let Some((_, sentence)) = &facts.file_system {
        super::disks::add_to_explanations(sentence, &mut checkers);
    }
    let stats = stats(&facts.sources.test, record);
    let shows_service = kind_of(&facts.sources.test).shows_service();
    Results {
        version: 1,
        checkers,
        warnings: warnings::all(&facts, record, &stats),
        stats,
        availability: if shows_service {
            checker::availability(record, AVAILABILITY_WINDOW)
        } else {
            Default::default()
        },
        performance: Some(checker::performance(record)),
        coverage,
        faults: facts.progress.faults,
        proxies: facts.proxies,
        aftermath: facts.progress.aftermath,
        reproduce: facts.sources.test.base.reproduce,
        epoch: facts.sources.epoch,
        ..Results::default()
    }
}
