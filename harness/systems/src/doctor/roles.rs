//! Suggests `dependency` and `supervised` for the roles that they may fit.

use crate::{
    checker::Results,
    nemesis::{AtCall, FAMILIES, FaultKind, PlannedFault},
    store::RunDir,
    system::System,
    test::{RunSpec, Test},
    verdict::{Evidence, Manner},
};
use std::{collections::BTreeSet, ops::Range};

/// The time in which the servers are down, in ns, and the length of that run.
const OUTAGE_NS: Range<u64> = 500_000_000..3_000_000_000;
const LENGTH_MS: u64 = 4000;

/// Returns lines for the user. `run` carries out a test.
pub async fn advice(
    test: &RunSpec,
    system: &dyn System,
    folder: &RunDir,
    run: impl AsyncFnOnce(RunSpec, Vec<PlannedFault>) -> Option<(Results, RunDir)>,
) -> Vec<String> {
    let roles = BTreeSet::from_iter(test.node_names().iter().map(|node| test.role_name(node)));
    let is_server = |role: &&str| {
        system.spec().role(Some(role)).is_dependency
            || system.capabilities().user_programs.installed_server(role).is_some()
    };
    let (servers, own): (Vec<&str>, Vec<&str>) = roles.into_iter().partition(is_server);
    let mut lines = Vec::new();
    if own.is_empty() && test.commands.is_none() {
        return lines;
    }
    let tested = Vec::from_iter(servers.iter().filter(|role| !system.spec().role(Some(role)).is_dependency));
    // Beside dependencies, the last other role is the one that the user means to test.
    let is_last = own.is_empty() && tested.len() == 1 && servers.len() > 1;
    for role in tested.into_iter().filter(|_| !is_last) {
        let program = system.capabilities().user_programs.installed_server(role).unwrap_or_default();
        lines.push(format!(
            "note     role {role}: if you only use {program}, set `dependency = true`, so that a search tests your code"
        ));
    }
    if servers.is_empty() || own.iter().all(|role| system.spec().role(Some(role)).is_supervised()) {
        return lines;
    }
    if servers.iter().any(|role| kill().spares(system.spec().role(Some(role)))) {
        return lines;
    }
    let faults = outage(&servers, test);
    let (nemesis, out) = (PlannedFault::families(&faults), folder.path().join("outage"));
    let ended =
        run(test.with(|base| Test { nemesis, time_limit_ms: LENGTH_MS, pacing: None, out, ..base }), faults).await;
    let mut exits = ended.map(|(results, run)| Evidence::read(&run, &results).ends).unwrap_or_default();
    exits.retain(|end| end.command.is_none() && matches!(end.facts.manner, Manner::Exit | Manner::Panic));
    let has_exited = |role: &&str| exits.iter().flat_map(|end| &end.node).any(|node| test.role_name(node) == *role);
    for role in own.into_iter().filter(|role| has_exited(role) && !system.spec().role(Some(role)).is_supervised()) {
        let servers = servers.join(" and ");
        lines.push(format!(
            "note     role {role}: it exits without {servers}; if a supervisor restarts it, set `supervised = true`"
        ));
    }
    lines
}

pub(super) fn kill() -> &'static FaultKind {
    let mut kinds = FAMILIES.iter().flat_map(|family| family.kinds);
    kinds.find(|kind| kind.traits.at_call == Some(AtCall::Kill)).expect("a kind kills")
}

fn outage(roles: &[&str], test: &RunSpec) -> Vec<PlannedFault> {
    let nodes = Vec::from_iter(roles.iter().filter_map(|role| test.nodes_of(role)).flatten());
    let fault = PlannedFault::at_once(kill(), &nodes[0], test.seed, test);
    vec![PlannedFault { nodes, start_ns: OUTAGE_NS.start, end_ns: OUTAGE_NS.end, ..fault }]
}
