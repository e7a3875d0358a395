//! Shows that the user's `digest` or `dump` changes when the data does. One that prints an error is equal at all nodes, too.
//!
//! Data may rightly end as it began, as in a drained queue. So it is also read during the workload, until it has changed.
//! A fault may break the digest itself, so that begins anew after each one.

use super::replicas::{dump, entries, nodes_with_copy};
use crate::{
    checker::replicas::Entries,
    client::OperationKind,
    cluster::Cluster,
    history::{Fault, Outcome, ProcessState},
    runner::{Clients, watch::FaultLog},
};
use std::{
    future::pending,
    io::ErrorKind,
    time::{Duration, Instant},
};

/// The pauses between two reads grow from the first to the second, so that they do not keep step with a periodic workload.
const PAUSES: [Duration; 2] = [Duration::from_millis(20), Duration::from_secs(5)];

/// A digest is stuck if so many reads of it were equal, and so many updates have succeeded since the first of them.
const READS_MIN: usize = 10;
const UPDATES_MIN: usize = 5;

/// The digests from before the end of the workload.
#[derive(Default)]
pub(crate) struct Digests {
    first: Option<Entries>,
    has_changed: bool,
    /// The last reads, unless they have shown a change.
    constant: Option<Constant>,
}

struct Constant {
    entries: Entries,
    since: Instant,
    reads: usize,
}

impl Digests {
    /// Returns whether a node has had other entries than these.
    pub(super) fn differ_from(&self, entries: &Entries) -> bool {
        self.has_changed || self.first.as_ref().is_some_and(|first| first != entries)
    }

    /// Returns whether updates have stopped changing the digest, although the data is not back at its beginning.
    pub(super) fn are_stuck_at(&self, last: &Entries, clients: &Clients) -> bool {
        let Some(Constant { entries, since, reads }) = &self.constant else { return false };
        if entries != last || *reads < READS_MIN || self.first.as_ref() == Some(last) {
            return false;
        }
        let updates = clients.history.so_far().into_iter().filter(|it| it.outcome == Outcome::Ok && !it.only_reads());
        updates.filter(|it| clients.clock.instant(it.call_time) > *since).count() >= UPDATES_MIN
    }

    /// Returns whether this read shows a change.
    fn add(&mut self, entries: Entries, now: Instant) -> bool {
        self.first.get_or_insert_with(|| entries.clone());
        self.constant = match self.constant.take() {
            None => Some(Constant { entries, since: now, reads: 1 }),
            Some(constant) if constant.entries == entries => Some(Constant { reads: constant.reads + 1, ..constant }),
            Some(_) => None,
        };
        self.has_changed |= self.constant.is_none();
        self.constant.is_none()
    }

    /// Reads a digest of a cluster that is ready, and has had no operation.
    pub(crate) async fn read_first(&mut self, cluster: &Cluster, kind: OperationKind) {
        let Some(node) = sampled_nodes(cluster).into_iter().next() else { return };
        let first = match dump(cluster, node).await {
            Ok(dump) => entries(&dump, kind),
            Err(error) if error.kind() == ErrorKind::TimedOut => return,
            // The file or the table of the data may not exist yet.
            Err(_) => Entries::default(),
        };
        self.add(first, cluster.now());
    }

    /// Reads digests during the workload.
    pub(in crate::runner) async fn follow(&mut self, cluster: &Cluster, kind: OperationKind, log: &FaultLog<'_>) -> ! {
        let mut pause = PAUSES[0];
        // Nodes that have their first start under faults do not tell yet whether they have a digest.
        let is_needed = cluster.test().faults_at_start || !sampled_nodes(cluster).is_empty();
        if !is_needed {
            pending::<!>().await;
        }
        loop {
            cluster.sleep(pause).await;
            pause = PAUSES[1].min(pause * 5 / 4);
            if let Some(entries) = read_healthy_node(cluster, kind, log).await
                && self.add(entries, cluster.now())
            {
                cluster.activity.await_heal().await;
                pause = PAUSES[0];
            }
        }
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
    let process = cluster.life(node);
    cluster.wait_answering(node, Duration::ZERO).await.ok()?;
    let dump = dump(cluster, node).await.ok()?;
    (is_healthy(node) && cluster.life(node) == process).then(|| entries(&dump, kind))
}

fn is_hit(node: &str, fault: &Fault) -> bool {
    let is_in_force = fault.started.is_some() && fault.healed.is_none();
    is_in_force && fault.nodes.iter().chain(&fault.nodes_down).any(|hit| hit == node)
}
