//! Finds nodes that never catch up after the faults. A majority serves without them, so no client notices, but the cluster
//! would not survive another fault.

use super::{damage, service::wait_for_service};
use crate::{
    client::{Endpoint, OperationKind},
    cluster::Cluster,
    net::{Distribution, Rule},
    span::Span,
    verdict::{Gap, RecoveryFailure, Shortfall, Topic},
};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

/// A node may stand still for at least this long. Leaders and TCP wait longer after each attempt that has failed.
pub(crate) const PATIENCE_MIN: Duration = Duration::from_secs(30);
/// The pause between two looks doubles from the first of these to the second.
pub(crate) const PAUSES: [Duration; 2] = [Duration::from_millis(20), Duration::from_secs(1)];
/// The limits of the delay of each message while a simulation waits.
const DELAY_MAX: Duration = Duration::from_millis(5);
const DELAYS_PER_FAIL_OVER: u32 = 500;

/// The indices of the log that show how far a node is.
#[derive(Clone, Copy)]
struct Progress {
    committed: i64,
    own: i64,
    /// A leader may go back by one entry for each refusal, before the node acknowledges any.
    asked: i64,
}

/// Waits until each node has the entries that are committed by now. Returns a failure for each one that comes no closer,
/// although the cluster serves. Adds a remark on the nodes that it cannot check.
pub(crate) async fn find(
    cluster: &Cluster,
    kind: OperationKind,
    is_healed: bool,
    gaps: &mut Vec<Gap>,
) -> Vec<RecoveryFailure> {
    let test = cluster.test();
    let has_messages = cluster.monitor().is_some_and(|monitor| monitor.checker().role(0).is_some());
    if !(test.has_probes() && test.demands_service() && (has_messages || cluster.profile().reports_applied)) {
        return Vec::new();
    } else if !is_healed {
        gaps.push(Gap::skipped(Topic::CatchUp, ", because a fault was not undone"));
        return Vec::new();
    }
    let mut members = test.first_nodes();
    members.retain(|node| !damage::excuses(cluster, Shortfall::Behind, node));
    let mut shown = progress(cluster).await;
    if cluster.profile().reports_applied && members.iter().any(|node| !shown.contains_key(node)) {
        cluster.sleep(PAUSES[1]).await;
        shown.extend(progress(cluster).await);
    }
    members.retain(|node| !shown.contains_key(node));
    if !members.is_empty() && test.nodes > 1 {
        let reason = match cluster.profile().reports_applied {
            true => "no status came",
            false => "the messages do not show who is a member",
        };
        gaps.push(Gap::skipped(Topic::CatchUp, &format!(" for {}: {reason}", members.join(", "))));
    }
    // Two nodes may repeat a request and its refusal without a pause. A simulation would need minutes for 30 s of that.
    let (links, delay) = (cluster.links(), DELAY_MAX.min(test.fail_over() / DELAYS_PER_FAIL_OVER));
    let rule = Rule::Delay { delay, jitter: Duration::ZERO, distribution: Distribution::Uniform };
    let rule = test.deterministic.then(|| links.add_rule(&Vec::from_iter(links.counters().into_keys()), rule));
    let failures = await_all(cluster, kind, shown, gaps).await;
    rule.into_iter().for_each(|rule| links.remove_rule(rule));
    failures
}

async fn await_all(
    cluster: &Cluster,
    kind: OperationKind,
    mut behind: BTreeMap<String, Progress>,
    gaps: &mut Vec<Gap>,
) -> Vec<RecoveryFailure> {
    let test = cluster.test();
    let [timeout, recovery] = [test.operation_timeout_ms, test.recovery_ms].map(Duration::from_millis);
    let (patience, nodes) = (recovery.max(PATIENCE_MIN), Arc::<[Endpoint]>::from(cluster.client_endpoints()));
    let (mut since, mut pause) = (Instant::now(), PAUSES[0]);
    loop {
        behind.retain(|node, it| it.own < it.committed && !damage::excuses(cluster, Shortfall::Behind, node));
        if behind.is_empty() || since.elapsed() > patience {
            break;
        }
        cluster.sleep(pause).await;
        pause = PAUSES[1].min(2 * pause);
        // Some leaders turn to a follower only with new entries.
        if pause == PAUSES[1]
            && let Err(error) = wait_for_service(cluster.system(), kind, &nodes, nodes.len(), timeout, patience).await
        {
            let sentence = format!("the cluster served, and then did not for {} (--recovery): {error}", Span(patience));
            return vec![Shortfall::NotServing.failure(sentence)];
        }
        let now = progress(cluster).await;
        // Messages may cease to show that a node is a member, whereas a single status may only be late.
        let is_hidden = |node: &String| now.is_empty() || !cluster.profile().reports_applied && !now.contains_key(node);
        let hidden = Vec::from_iter(behind.keys().filter(|node| is_hidden(node)).cloned()).join(", ");
        behind.retain(|node, _| !is_hidden(node));
        if !hidden.is_empty() {
            gaps.push(Gap::skipped(Topic::CatchUp, &format!(" for {hidden}: the progress was not shown any more")));
        }
        for (node, Progress { own, asked, .. }) in now {
            if let Some(best) = behind.get_mut(&node).filter(|best| best.own < own || asked < best.asked) {
                (best.own, best.asked, since) = (own.max(best.own), asked.min(best.asked), Instant::now());
            }
        }
    }
    let failure = |(node, Progress { committed, own, .. }): (String, Progress)| {
        let sentence = format!(
            "node {node} did not catch up after the faults: it stayed at entry {own} of {committed} for {}, while the others served (--recovery)",
            Span(patience)
        );
        Shortfall::Behind.failure_of(test.role_name(&node), sentence)
    };
    behind.into_iter().map(failure).collect()
}

/// Returns the progress of each node whose status or messages show it.
async fn progress(cluster: &Cluster) -> BTreeMap<String, Progress> {
    let members = cluster.test().first_nodes();
    if !cluster.profile().reports_applied {
        let shown = |node: &str| {
            let monitor = cluster.monitor()?;
            let (position, checker) = (monitor.position(node), monitor.checker());
            // All changes are undone, so only a late request can have removed a founder. The log may show that it has not.
            let [committed, own] = match cluster.may_be_removed(node) {
                true => checker.progress(position)?,
                false => checker.progress_of_member(position)?,
            };
            Some(Progress { committed, own, asked: checker.asked(position).unwrap_or(i64::MAX) })
        };
        return members.into_iter().filter_map(|node| shown(&node).map(|indices| (node, indices))).collect();
    }
    let statuses = cluster.statuses().await.into_iter().filter(|(node, _)| members.contains(node));
    let applied =
        Vec::from_iter(statuses.filter_map(|(node, status)| Some((node, status.ok()?.applied.cast_signed()))));
    let committed = applied.iter().map(|(_, index)| *index).max().unwrap_or(0);
    applied.into_iter().map(|(node, own)| (node, Progress { committed, own, asked: 0 })).collect()
}
