//! Checks that a cluster has come back whole after the faults: each node is ready, and all acknowledged data can be read.

use super::{
    Clients,
    fail_over::Leaders,
    final_reads::{FinalReads, Reader, Unanswered, acknowledged, keys},
};
use crate::{
    client::ReadConsistency,
    cluster::Cluster,
    future::join_all,
    history::{Invocation, ProcessId},
    span::Span,
    world::{ProcessState, WorldError},
};
use std::{
    collections::BTreeSet,
    io,
    time::{Duration, Instant},
};
use tokio::sync::watch;

/// The number of keys that a sentence lists.
const KEYS_MAX: usize = 3;

/// Sentences that name the nodes and keys that the final reads could not read.
#[derive(Debug, Default)]
pub(super) struct Shortfalls {
    /// Those that fail the recovery limit.
    pub failures: Vec<String>,
    /// Those that a correct system may have, too.
    pub remarks: Vec<String>,
}

/// Waits until each of these nodes is ready, and returns a sentence for each that is not. A node whose data a fault has
/// destroyed need not be. `healing` is the time at which the faults began to be healed.
pub(super) async fn await_nodes(cluster: &Cluster, nodes: &[String], healing: Instant) -> Vec<String> {
    let limit = Duration::from_millis(cluster.test().recovery_ms);
    // A node may have been started only now. And one slow answer must not count as none.
    let left = (limit + 2 * cluster.start_time()).saturating_sub(healing.elapsed()).max(3 * cluster.status_timeout());
    let missing = nodes.iter().filter(|node| !cluster.has_damaged_data(node)).map(|node| async move {
        let why = match cluster.wait_answering(node, left).await.err()? {
            WorldError::NotAnswering { error, .. } | WorldError::NotReady { error, .. } => error.to_string(),
            _ => format!("it is {}", cluster.state(node)),
        };
        Some(format!("node {node} did not come back within {} after the faults (--recovery): {why}", Span(limit)))
    });
    join_all(missing).await.into_iter().flatten().collect()
}

/// Runs the final reads at the homes of these clients, with the processes from `first` on.
///
/// # Errors
/// If the history cannot be written.
pub(super) async fn read_finally(
    cluster: &Cluster,
    clients: &Clients,
    leaders: &Leaders,
    (reads, first): (&[Invocation], ProcessId),
    stop: &watch::Receiver<bool>,
) -> io::Result<Shortfalls> {
    let limit = Duration::from_millis(cluster.test().recovery_ms);
    let readers = readers(cluster, clients, leaders, limit);
    let final_reads = FinalReads::new(clients, reads, first, limit);
    let unanswered = final_reads.ask(&readers, stop).await?;

    let (mut shortfalls, unread) = (Shortfalls::default(), final_reads.unread());
    if !unread.is_empty() {
        let lost = acknowledged(&unread, &clients.history.so_far());
        let error = unanswered.iter().map(|left| left.error.as_str()).find(|error| !error.is_empty());
        let (what, error) = (listed(&lost), error.unwrap_or("no node was left to ask"));
        let sentence = format!("acknowledged data could not be read again: no node answered for {what}: {error}");
        shortfalls.failures.extend((!lost.is_empty()).then_some(sentence));
        return Ok(shortfalls);
    }
    for (reader, Unanswered { reads: left, error }) in readers.iter().zip(unanswered) {
        let Some(node) = reader.home.map(|home| &clients.nodes[home].name) else { continue };
        let is_partial = left.len() < reads.len();
        if left.is_empty() || !is_partial && reader.patience.is_zero() {
            continue;
        }
        let sentence = if is_partial {
            let keys = left.iter().flat_map(|position| keys(&reads[*position].value)).collect();
            format!("node {node} answered no final read of {}: {error}", listed(&keys))
        } else {
            format!("node {node} served before, and refused all final reads: {error}")
        };
        let is_due = cluster.system().reads_at_every_node() && !cluster.has_damaged_data(node);
        if is_due { &mut shortfalls.failures } else { &mut shortfalls.remarks }.push(sentence);
    }
    Ok(shortfalls)
}

fn readers(cluster: &Cluster, clients: &Clients, leaders: &Leaders, limit: Duration) -> Vec<Reader> {
    let (system, fail_over) = (cluster.system(), cluster.test().fail_over());
    if system.redirects_clients() && clients.reads == ReadConsistency::Leader {
        return vec![Reader { home: None, patience: limit }];
    }
    let served = clients.counts.first_successes().clone();
    // A new leader serves a little before it is seen.
    let led_first = |node: &String| leaders.0.iter().find(|(_, leader)| leader == node).map(|(since, _)| *since);
    let late = cluster.status_timeout().as_nanos() as u64;
    let do_followers_serve = served.iter().any(|(node, time)| led_first(node).is_none_or(|since| time + late < since));
    let reader = |(home, node): (usize, &String)| {
        let patience = match do_followers_serve && served.contains_key(node) {
            _ if system.reads_at_every_node() => limit,
            true => limit.min(fail_over),
            false => Duration::ZERO,
        };
        Reader { home: Some(home), patience }
    };
    let homes = clients.nodes[..clients.homes].iter().map(|node| &node.name).enumerate();
    homes.filter(|(_, node)| cluster.state(node) == ProcessState::Running).map(reader).collect()
}

/// Returns a phrase such as `k1, k2, k3 and 5 other keys`.
fn listed(keys: &BTreeSet<&str>) -> String {
    let first: Vec<&str> =
        keys.iter().map(|key| if key.is_empty() { "the data" } else { key }).take(KEYS_MAX).collect();
    match keys.len() - first.len() {
        0 => first.join(", "),
        1 => format!("{} and another key", first.join(", ")),
        others => format!("{} and {others} other keys", first.join(", ")),
    }
}
