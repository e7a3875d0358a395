//! The line that names a test at the start of its run.

use crate::{
    nemesis,
    test::{Pacing, Test},
    words::plural,
};
use std::time::Duration;

/// The end of the [`summary`] of a test whose workload may go on after its time limit.
pub const OR_MORE: &str = " or more";

/// Returns a summary of the test: `raft · register · partition · 5 nodes · 10 clients · 20s`.
pub fn summary(test: &Test) -> String {
    let nemesis = match test.nemesis.join(",") {
        names if test.swarm => format!("swarm of {names}"),
        _ if nemesis::are_all(&test.nemesis) => "all".to_string(),
        names if names.is_empty() => "none".to_string(),
        names => names,
    };
    let limit = humantime::format_duration(Duration::from_millis(test.time_limit_ms));
    let system = test.variant.as_ref().map_or(test.system.clone(), |variant| format!("{} ({variant})", test.system));
    let workload =
        test.consistency.as_ref().map_or(test.workload.clone(), |name| format!("{} as {name}", test.workload));
    let roles = test.nodes_by_role().into_iter().map(|(role, nodes)| format!("{} {}", role.name, nodes.join(" ")));
    let roles =
        if test.roles.len() > 1 { format!(" ({})", roles.collect::<Vec<_>>().join(", ")) } else { String::new() };
    let (nodes, clients) =
        (plural(test.nodes as u64, "node", "nodes"), plural(test.concurrency as u64, "client", "clients"));
    let size = if test.is_one_machine() {
        "one machine".to_owned()
    } else if test.checks_only_health() {
        format!("{nodes}{roles}")
    } else {
        format!("{nodes}{roles} · {clients}")
    };
    let more = if test.pacing == Some(Pacing::Open) { OR_MORE } else { "" };
    let time = if test.deterministic { "virtual time · " } else { "" };
    format!("{system} · {workload} · {nemesis} · {size} · {time}{limit}{more}")
}
