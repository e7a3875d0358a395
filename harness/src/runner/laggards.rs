//! Finds nodes that never catch up after the faults. A majority serves without them, so no client notices, but the cluster
//! would not survive another fault.

use super::recovery::wait_for_service;
use crate::{
    client::{DataType, Endpoint},
    cluster::Cluster,
    span::Span,
};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

/// A node may stand still for at least this long. Leaders and TCP wait longer after each attempt that has failed.
const PATIENCE_MIN: Duration = Duration::from_secs(30);
/// The pause between two looks doubles from the first of these to the second.
const PAUSES: [Duration; 2] = [Duration::from_millis(20), Duration::from_secs(1)];

/// Waits until each node has the entries that are committed by now. Returns a sentence for each one that comes no closer,
/// although the cluster serves.
pub(super) async fn find(cluster: &Cluster, data: DataType) -> Vec<String> {
    let test = cluster.test();
    if !test.has_probes() || !test.demands_service() {
        return Vec::new();
    }
    let [timeout, recovery] = [test.operation_timeout_ms, test.recovery_ms].map(Duration::from_millis);
    let (patience, nodes) = (recovery.max(PATIENCE_MIN), Arc::<[Endpoint]>::from(cluster.client_endpoints()));
    let (mut behind, mut since, mut pause) = (progress(cluster).await, Instant::now(), PAUSES[0]);
    loop {
        behind.retain(|node, [committed, own]| own < committed && !cluster.has_damaged_data(node));
        if behind.is_empty() || since.elapsed() > patience {
            break;
        }
        cluster.sleep(pause).await;
        pause = PAUSES[1].min(2 * pause);
        // Some leaders turn to a follower only with new entries.
        if pause == PAUSES[1]
            && let Err(error) = wait_for_service(cluster.system(), data, &nodes, nodes.len(), timeout, patience).await
        {
            return vec![format!("the healed cluster served, and then did not for {}: {error}", Span(patience))];
        }
        let now = progress(cluster).await;
        // Messages may cease to show the progress of all nodes, whereas a single status may only be late.
        behind.retain(|_, _| !now.is_empty());
        for (node, [_, newer]) in now {
            if let Some([_, own]) = behind.get_mut(&node).filter(|[_, own]| *own < newer) {
                (*own, since) = (newer, Instant::now());
            }
        }
    }
    let sentence = |(node, [committed, own]): (String, [i64; 2])| {
        format!(
            "node {node} did not catch up after the faults: it stayed at entry {own} of {committed} for {}, while the others served (--recovery)",
            Span(patience)
        )
    };
    behind.into_iter().map(sentence).collect()
}

/// Returns the last committed index, and that of each node whose status or messages show it.
async fn progress(cluster: &Cluster) -> BTreeMap<String, [i64; 2]> {
    let members = cluster.test().first_nodes();
    if !cluster.profile().reports_applied {
        let shown = |node: &str| cluster.monitor().and_then(|it| it.checker().progress(it.position(node)));
        return members.into_iter().filter_map(|node| shown(&node).map(|indices| (node, indices))).collect();
    }
    let statuses = cluster.statuses().await.into_iter().filter(|(node, _)| members.contains(node));
    let applied =
        Vec::from_iter(statuses.filter_map(|(node, status)| Some((node, status.ok()?.applied.cast_signed()))));
    let committed = applied.iter().map(|(_, index)| *index).max().unwrap_or(0);
    applied.into_iter().map(|(node, own)| (node, [committed, own])).collect()
}
