//! The part of a run that depends on what programs report: the end of their set-up, and their assertions.

use crate::{
    assertions::Assertions,
    checker::{CheckResult, Record, Violation, Witness, assertions},
    cluster::Cluster,
    runner::{Clock, watch::Watchers, workload::actors::ActorKind},
    span::Span,
    verdict::{Judged, Origin},
};
use std::{mem, time::Duration};
use tokio::time::{sleep, timeout};

const POLL: Duration = Duration::from_millis(20);

/// Waits for the report that the set-up is complete, if the system's file announces one. Commands also wait for it if a node
/// uses an SDK.
pub(crate) async fn await_setup(
    cluster: &Cluster,
    kind: &dyn ActorKind,
    watchers: &Watchers<'_>,
) -> Result<(), String> {
    let (Some(all), stated) = (cluster.assertions(), cluster.profile().awaits_setup) else { return Ok(()) };
    all.catch_up(false).await;
    let is_expected = stated.unwrap_or(kind.awaits_setup() && all.so_far().lines > 0);
    let reported = async {
        while is_expected && all.so_far().setup.is_none() {
            sleep(POLL).await;
        }
    };
    if timeout(cluster.start_limit(), reported).await.is_ok() {
        return Ok(());
    }
    let missing = format!("no program reported `setup_complete` within {}", Span(cluster.start_limit()));
    if stated.is_some() {
        return Err(format!("{missing}; `start_limit` can allow more time"));
    }
    watchers.warn(format!("{missing}; if none does, `setup_complete = false` in [cluster] saves this wait"));
    Ok(())
}

/// Returns all that the programs have reported. `has_waited` says whether the set-up was complete before the first command.
///
/// # Errors
/// If commands have begun too early, so that their failures would accuse the system falsely.
pub(crate) async fn collect(
    cluster: &Cluster,
    kind: &dyn ActorKind,
    has_waited: bool,
    watchers: &Watchers<'_>,
) -> Result<Assertions, String> {
    let Some(collector) = cluster.assertions() else { return Ok(Assertions::default()) };
    collector.catch_up(true).await;
    for node in cluster.nodes() {
        collector.note_refusal(node, &cluster.last_output(node));
    }
    if collector.may_lose_lines() {
        watchers.warn("without /dev/fuse and a sandbox, an older SDK may overwrite the assertions of another process of the same program".to_owned());
    }
    let all = mem::take(&mut *collector.so_far());
    let is_unannounced =
        kind.awaits_setup() && cluster.profile().awaits_setup.is_none() && cluster.profile().has_server;
    match all.setup.as_ref().filter(|source| is_unannounced && !has_waited && cluster.nodes().contains(&source.name)) {
        Some(source) => Err(format!(
            "{} reported `setup_complete` after the first command; write `setup_complete = true` in [cluster], so that commands wait for it",
            source.name
        )),
        None => Ok(all),
    }
}

/// Returns the first failure so far.
pub(crate) fn failure(cluster: &Cluster, clock: Clock) -> Option<String> {
    let first = cluster.assertions()?.so_far().judge(&[], clock.epoch())?.violations.into_iter().next()?;
    Some(first.summary)
}

pub(crate) fn judge(all: &Assertions, record: &Record) -> Option<Judged> {
    let result = all.judge(&record.faults, record.epoch)?;
    let origin = |violation: &Violation| Origin {
        node: all.node_of(violation).map(str::to_owned),
        // The last sentence is Whitewater's own, about the faults.
        said: violation.explanation.split_last().map(|(_, facts)| facts.join("\n")).unwrap_or_default(),
        ..Origin::of_witness(assertions::NAME, violation)
    };
    Some(Judged { origins: result.violations.iter().map(origin).collect(), result })
}

/// Returns whether each assertion was reached that has to be.
pub(crate) fn gate(all: &Assertions) -> CheckResult {
    let situations = Vec::from_iter(all.situations());
    let missed = assertions::missed_gate(&Vec::from_iter(situations.iter().map(|it| (it.name.as_str(), it.count > 0))));
    let missed = missed.map(|summary| Violation {
        property: "Reached Assertions".to_owned(),
        summary,
        explanation: Vec::new(),
        time: None,
        witness: Witness::None,
    });
    CheckResult::of(Vec::from_iter(missed), [], || "every assertion was reached".to_owned())
}
