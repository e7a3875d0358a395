//! Supervised nodes that keep exiting with 0 after the faults. A periodic job does that, too, so a control run decides.

use crate::{
    cluster::{Cluster, end::NodeEnd, health::CHECK_INTERVAL},
    lock,
    mask::plain,
    verdict::{Gap, Rule, Topic, Weight},
};
use std::time::Duration;

/// A loop is over when a process has outlived the one before it by this time.
const MARGIN: Duration = Duration::from_secs(5);

/// Waits until a node stays up, and returns a gap if it does not within the limit for its health.
pub(super) async fn find(cluster: &Cluster, node: &str) -> Option<Gap> {
    let deadline = cluster.activity.last_heal()? + cluster.health_limit();
    let first_start = *lock(&cluster.activity.first_starts).get(node)?;
    loop {
        let exits = clean_exits(cluster, node);
        let (first, last) = exits.first().zip(exits.last())?;
        // Rounds as long as the first one are the node's usual work.
        if exits.len() > 1 && first.begun == first_start && life(first) <= 2 * life(last) + CHECK_INTERVAL {
            return None;
        }
        if last.begun > deadline {
            let said = plain(last.last_output.trim_end().lines().next_back().unwrap_or_default());
            let details = if said.is_empty() { said } else { format!("; its last line was `{said}`") };
            let gap = Gap::skipped(Topic::RestartLoop { node: node.to_owned() }, &details);
            return Some(Gap { weight: Weight::ProvesNothing, ..gap });
        }
        // The first process says nothing about the length of a loop.
        let expected = if last.begun == first_start { Duration::ZERO } else { life(last) };
        let is_steady =
            cluster.now() > cluster.begun(node).max(last.noticed) + expected + MARGIN && !cluster.is_due(node);
        if is_steady || cluster.now() > deadline + cluster.health_limit() {
            return None;
        }
        cluster.sleep(CHECK_INTERVAL).await;
    }
}

fn clean_exits(cluster: &Cluster, node: &str) -> Vec<NodeEnd> {
    let mut ends = cluster.node_ends();
    ends.retain(|end| {
        end.node == node && end.facts.excuse() == Some(Rule::Supervised) && end.status.is_some_and(|it| it.success())
    });
    ends
}

fn life(end: &NodeEnd) -> Duration {
    end.noticed - end.begun
}
