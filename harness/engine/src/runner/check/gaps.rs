//! The gaps that show only when a run is over: operations and faults that have tested too little.

use super::{
    facts::Facts,
    fail_over,
    shown::{Service, never_refused, untested, untested_operations},
    traffic,
    warnings::late_service,
};
use crate::{
    checker::{
        CheckResult, Record, Remark, Situation, Verdict, assertions,
        judge::{is_gate, is_judged},
        raft_messages, replicas,
    },
    cluster::Cluster,
    disk::NodeDisk,
    history::{Fault, Outcome},
    nemesis::{self, Family, FaultKind, Need},
    runner::workload::{actors::kind_of, long_values},
    system::Action,
    test::{Pacing, TEMPLATES},
    verdict::{Gap, GapKind, LOGS, NETWORK, OWN_CHECK, PROCESSES, RECORD, Topic, Weight},
};
use std::collections::{BTreeMap, BTreeSet};

/// The reason for exit code 4 if operations succeeded, but no checker could judge them.
pub const NOTHING_TO_JUDGE: &str = "no checker had anything to judge";

fn is_served(facts: &Facts, record: &Record) -> bool {
    record.operations.iter().any(|operation| operation.outcome == Outcome::Ok)
        || facts.command_ends.values().any(|end| end.facts.is_expected())
}

/// `unseen` is the remark on writes that no read has seen.
pub(crate) fn of_operations(
    facts: &Facts,
    record: &Record,
    checkers: &BTreeMap<String, CheckResult>,
    unseen: Option<Remark>,
) -> Vec<Gap> {
    let test = &facts.sources.test;
    let mut gaps = Vec::from_iter(nothing_judged(is_served(facts, record), checkers));
    if !is_served(facts, record) {
        return gaps;
    }
    let remark = |sentence| Gap::remark(GapKind::Operations, sentence, false);
    for (sentence, is_decisive) in untested_operations(record, test) {
        gaps.push(Gap::remark(GapKind::Operations, sentence, is_decisive));
    }
    gaps.extend(late_service(checkers, facts.progress.aftermath.as_ref(), record).map(remark));
    let unreached =
        Vec::from_iter(facts.assertions.situations().filter(|it| it.count == 0 && !test.requires_assertions));
    gaps.extend(assertions::gap(unreached.iter().map(|it| it.name.as_str())).map(remark));
    if let Some(sentence) = facts.assertions.silence() {
        gaps.push(Gap::remark(GapKind::Skipped { topic: Topic::SilentAssertions }, sentence, false));
    }
    gaps.extend(test.value_bytes.and_then(|most| long_values::shortfall(&record.operations, most)).map(remark));

    let is_content = |name| is_gate(name) || checkers.get(name).is_some_and(|result| result.verdict == Verdict::Valid);
    if is_content(RECORD) {
        let mut remarks = Vec::new();
        // The remarks of checkers assume a correct history.
        if facts.checkers.iter().all(|checker| is_content(checker.name())) {
            remarks.extend(unseen);
            remarks.extend(facts.conditional_functions.iter().filter_map(|function| never_refused(function, record)));
            remarks.extend(facts.checkers.iter().flat_map(|checker| checker.remarks(record)));
        }
        gaps.extend(kind_of(test).gaps(record, &facts.command_ends, remarks));
    }
    gaps
}

/// Returns a gap if no checker has judged what clients saw.
pub(crate) fn nothing_judged(is_served: bool, checkers: &BTreeMap<String, CheckResult>) -> Option<Gap> {
    // The harness's checks of itself, and the fact that no node crashed, say nothing about the behaviour of the nodes.
    let besides = [
        RECORD,
        PROCESSES,
        NETWORK,
        LOGS,
        OWN_CHECK,
        traffic::PROTOCOL,
        assertions::NAME,
        assertions::GATE,
        raft_messages::NAME,
        replicas::NAME,
    ];
    let others = checkers.iter().filter(|(name, _)| !besides.contains(&name.as_str()));
    let (gates, others): (Vec<_>, Vec<_>) = others.partition(|(name, _)| is_gate(name));
    let judges = if others.is_empty() { gates } else { others };
    let sentence = match is_served {
        false => "no operation succeeded: nothing was tested",
        true if judges.iter().all(|(_, result)| !is_judged(result)) => NOTHING_TO_JUDGE,
        true => return None,
    };
    Some(Gap::remark(GapKind::Operations, sentence, true))
}

/// `is_undisturbed` says that nothing has ended the run early, so that it should have had its faults and its fail-over.
pub(crate) fn of_faults(facts: &Facts, record: &Record, coverage: &[Situation], is_undisturbed: bool) -> Vec<Gap> {
    let test = &facts.sources.test;
    if !is_served(facts, record) {
        return Vec::new();
    }
    let has_fail_overs = facts.profile.has_links && test.demands_service() && !test.checks_only_health();
    let needed = match facts.are_named {
        // Without a fail-over, no other node can serve in place of one that is down.
        _ if !has_fail_overs || test.needs_each_target() => Service::Ever,
        _ if !kind_of(test).shows_service() || facts.are_scheduled => Service::Ever,
        true => Service::DuringEach,
        false => Service::DuringAny,
    };
    let untested = untested(&test.nemesis, needed, record);
    let remark = |sentence| Gap::remark(GapKind::Faults, sentence, false);
    let mut gaps = match test.demands_service() {
        true if facts.are_named && !is_undisturbed => Vec::new(),
        // Idle services may send and store nothing.
        true if test.checks_only_health() && untested.len() < test.nemesis.len() => untested,
        true => of_nemeses(&untested, test.nemesis.len(), facts.are_named),
        // Many such nodes need no messages to each other, or only a few of their links.
        false => untested,
    };
    gaps.iter_mut().for_each(|gap| gap.allow_idle(&test.idle_nemeses));
    gaps.extend(nemesis::gaps(&record.faults, &record.nodes).map(remark));
    if has_fail_overs && is_undisturbed && !facts.is_leader_exempt {
        let missing = fail_over::missing(test, record, coverage, facts.leaders.as_ref(), facts.are_scheduled);
        gaps.extend(missing.map(|missing| Gap::remark(GapKind::Faults, missing.sentence, missing.is_decisive)));
    }
    gaps
}

/// Names the roles whose turns the time limit of a test of health has cut off.
pub(crate) fn of_spared_roles(cluster: &Cluster, faults: &[Fault]) -> Option<Gap> {
    let test = cluster.test();
    if !test.checks_only_health() || test.pacing != Some(Pacing::Limited) {
        return None;
    }
    let mut roles = Vec::new();
    for node in cluster.nodes().iter().filter(|node| !cluster.has_completed(node)) {
        let has_hit = |family: &Family| {
            family.kinds.iter().all(|kind| kind.spares(cluster.role_spec(node)))
                || faults.iter().any(|fault| fault.nemesis == family.name && fault.nodes.contains(node))
        };
        let role = test.role_name(node);
        if test.aims_at(Some(role)) && !Family::all_of(test).all(has_hit) && !roles.contains(&role) {
            roles.push(role);
        }
    }
    let roles = Vec::from_iter(roles.into_iter().map(crate::words::role_name));
    let sentence = format!("within --time-limit, not every nemesis hit these roles: {}", roles.join(", "));
    (!roles.is_empty()).then(|| Gap::remark(GapKind::Faults, sentence, false))
}

/// Names the exempt roles, and the actions that the role of the test or an exemption has kept from running.
pub(crate) fn of_exemptions(cluster: &Cluster) -> Vec<Gap> {
    let (system, test) = (cluster.system(), cluster.test());
    let mut gaps = Vec::new();
    for node in cluster.nodes() {
        let faults = cluster.role_spec(node).exempt.clone();
        if !faults.is_empty() && (test.is_cued() || !test.nemesis.is_empty()) {
            gaps.push(Gap::skipped(Topic::Exempt { role: test.role_name(node).to_owned(), faults }, ""));
        }
    }
    gaps.dedup();
    if Family::all_of(test).any(|family| family.needs(Need::Actions)) {
        let possible = nemesis::possible_actions(system, test);
        for Action { name, .. } in &system.spec().actions {
            if possible.iter().all(|action| action.name != *name) {
                let sentence = format!("the action {name} was left out, because no fault may hit its role");
                gaps.push(Gap::remark(GapKind::Faults, sentence, false));
            }
        }
    }
    gaps
}

/// Returns whether the first role is exempt from each nemesis of the test that could replace its leader.
pub(crate) fn is_leader_exempt(cluster: &Cluster) -> bool {
    let first = &cluster.system().spec().first_role;
    let mut kinds = Family::all_of(cluster.test()).flat_map(|family| family.kinds);
    !first.exempt.is_empty() && kinds.all(|kind| !kind.traits.fails_over || kind.spares(first))
}

/// Names the roles that have data which their power failures could not lose.
pub(crate) fn of_spared_data(cluster: &Cluster, faults: &[Fault]) -> Vec<Gap> {
    let cuts_power = |fault: &&Fault| FaultKind::of(fault).is_some_and(|kind| kind.needs == Need::Power);
    let mut gaps = BTreeMap::new();
    for node in BTreeSet::from_iter(faults.iter().filter(cuts_power).flat_map(|fault| &fault.nodes_down)) {
        let role = cluster.test().role_name(node).to_owned();
        let gap = if cluster.is_dependency(node) {
            let has_data = cluster.disk(node).is_some_and(NodeDisk::has_data);
            has_data.then(|| Gap::skipped(Topic::DataOfDependency { role: role.clone() }, ""))
        } else {
            let detail = match cluster.file_outside_volumes(node) {
                Ok(file) => file.map(|file| format!(", such as {}", file.to_string_lossy().escape_debug())),
                Err(error) => Some(format!(", if anything: {error}")),
            };
            detail.map(|detail| Gap::skipped(Topic::DataOutsideVolumes { role: role.clone() }, &detail))
        };
        gaps.extend(gap.map(|gap| (role, gap)));
    }
    gaps.into_values().collect()
}

/// Returns the gaps for the parts of images that the run has not used.
pub(crate) fn of_images(cluster: &Cluster) -> Vec<Gap> {
    let test = cluster.test();
    let mut topics = Vec::new();
    for node in cluster.nodes() {
        if cluster.role_spec(node).may_end_unchecked && cluster.has_completed(node) {
            topics.push(Topic::UncheckedJob { role: test.role_name(node).to_owned() });
        }
    }
    topics.dedup();
    let files = Vec::from_iter(cluster.system().spec().unused_commands.iter().cloned());
    let uses_template = test.commands.as_ref().is_some_and(|commands| commands.folder.starts_with(TEMPLATES));
    if !files.is_empty() && (uses_template || test.checks_only_health()) {
        topics.push(Topic::UnusedCommands { files });
    }
    topics.into_iter().map(|topic| Gap::skipped(topic, "")).collect()
}

/// Each nemesis that the user has named has to be tested. Of `all` or of a swarm, half are enough.
pub(crate) fn of_nemeses(untested: &[Gap], all: usize, are_named: bool) -> Vec<Gap> {
    let weight = if are_named { Weight::ProvesNothing } else { Weight::Warning };
    let mut gaps = Vec::from_iter(untested.iter().map(|gap| Gap { weight, ..gap.clone() }));
    if !are_named && untested.len() * 2 > all {
        let sentence = format!("only {} of {all} nemeses were tested", all.saturating_sub(untested.len()));
        gaps.push(Gap::remark(GapKind::Faults, sentence, true));
    }
    gaps
}
