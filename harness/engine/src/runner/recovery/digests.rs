//! Shows that the user's `digest` or `dump` changes when the data does. One that prints an error is equal at all nodes, too.
//!
//! Data may rightly end as it began, as in a drained queue. So it is also read during the workload, until it has changed.

use super::replicas::{dump, entries, nodes_with_copy};
use crate::{
    checker::replicas::Entries,
    client::OperationKind,
    cluster::Cluster,
    history::{Fault, ProcessState},
    runner::watch::FaultLog,
};
use std::{convert::Infallible, future::pending, io::ErrorKind, time::Duration};

/// The pauses between two reads grow from the first to the second, so that they do not keep step with a periodic workload.
const PAUSES: [Duration; 2] = [Duration::from_millis(20), Duration::from_secs(5)];

/// The digests from before the end of the workload.
#[derive(Default)]
pub(crate) enum Digests {
    #[default]
    Unread,
    Constant(Entries),
    Changed,
}

impl Digests {
    /// Returns whether a node has had other entries than these.
    pub(super) fn differ_from(&self, entries: &Entries) -> bool {
        match self {
            Digests::Unread => false,
            Digests::Constant(earlier) => earlier != entries,
            Digests::Changed => true,
        }
    }

    fn add(&mut self, entries: Entries) {
        *self = if self.differ_from(&entries) { Digests::Changed } else { Digests::Constant(entries) };
    }

    /// Reads a digest of a cluster that is ready, and has had no operation.
    pub(crate) async fn read_first(&mut self, cluster: &Cluster, kind: OperationKind) {
        let Some(node) = sampled_nodes(cluster).into_iter().next() else { return };
        match dump(cluster, node).await {
            Ok(dump) => self.add(entries(&dump, kind)),
            Err(error) if error.kind() == ErrorKind::TimedOut => {}
            // The file or the table of the data may not exist yet.
            Err(_) => self.add(Entries::default()),
        }
    }

    /// Reads digests during the workload, until one differs.
    pub(in crate::runner) async fn follow(
        &mut self,
        cluster: &Cluster,
        kind: OperationKind,
        log: &FaultLog<'_>,
    ) -> Infallible {
        let mut pause = PAUSES[0];
        // Nodes that have their first start under faults do not tell yet whether they have a digest.
        let is_needed = cluster.test().faults_at_start || !sampled_nodes(cluster).is_empty();
        while is_needed && !matches!(self, Digests::Changed) {
            cluster.sleep(pause).await;
            pause = PAUSES[1].min(pause * 5 / 4);
            if let Some(entries) = read_healthy_node(cluster, kind, log).await {
                self.add(entries);
            }
        }
        pending().await
    }
}

/// The dump of a built-in system reports its errors as such, so it needs no samples.
fn sampled_nodes(cluster: &Cluster) -> Vec<&str> {
    let nodes = nodes_with_copy(cluster);
    if cluster.profile().has_user_probes && nodes.len() > 1 { nodes } else { Vec::new() }
}

/// At a node with a fault, a digest may print another error, which is no change of the data.
async fn read_healthy_node(cluster: &Cluster, kind: OperationKind, log: &FaultLog<'_>) -> Option<Entries> {
    let is_healthy = |node: &str| {
        cluster.state(node) == ProcessState::Running && !log.known().iter().any(|fault| is_hit(node, fault))
    };
    let node = sampled_nodes(cluster).into_iter().find(|node| is_healthy(node))?;
    let process = cluster.pid(node);
    cluster.wait_answering(node, Duration::ZERO).await.ok()?;
    let dump = dump(cluster, node).await.ok()?;
    (is_healthy(node) && cluster.pid(node) == process).then(|| entries(&dump, kind))
}

fn is_hit(node: &str, fault: &Fault) -> bool {
    let is_in_force = fault.started.is_some() && fault.healed.is_none();
    is_in_force && fault.nodes.iter().chain(&fault.nodes_down).any(|hit| hit == node)
}
