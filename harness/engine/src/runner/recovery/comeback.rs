//! Checks that a cluster has come back whole after the faults: each node is ready, and all acknowledged data can be read.

use super::{
    damage,
    final_reads::{FinalReads, Reader, Sessions, Unanswered, acknowledged, keys},
    pacing::Pacing,
    usual_errors::UsualErrors,
};
use crate::{
    checker::{Backlog, Record, Rounds},
    client::ReadConsistency,
    cluster::{Cluster, end::NodeEnd},
    future::join_all,
    history::{Invocation, ProcessId},
    mask::plain,
    runner::{Clients, check::fail_over::Leaders, workload::clients::told},
    span::Span,
    verdict::{Gap, GapKind, RecoveryFailure, Rule, Shortfall, Topic, Weight},
    world::{ProcessState, WorldError},
};
use std::{
    collections::BTreeSet,
    io,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{sync::watch, task::spawn_blocking, time::timeout};

/// The last checks begin when no supervised node has failed for this time.
const STEADY: Duration = Duration::from_secs(5);
/// The number of keys that a sentence lists.
const KEYS_MAX: usize = 3;
const LATE_ITEMS: &str = "a queue delivered its last items only after the time for recovery; raise --recovery";

/// The nodes and keys that the final reads could not read.
#[derive(Debug, Default)]
pub(crate) struct Shortfalls {
    /// Those that fail the recovery limit.
    pub failures: Vec<RecoveryFailure>,
    /// Those that a correct system may have, too.
    pub remarks: Vec<Gap>,
}

/// Waits until each of these nodes is ready, and returns a failure for each that is not. `healing` is the time at which the
/// faults began to be healed.
pub(crate) async fn await_nodes(cluster: &Cluster, nodes: &[String], healing: Instant) -> Vec<RecoveryFailure> {
    let limit = Duration::from_millis(cluster.test().recovery_ms);
    // A node may have been started only now. And one slow answer must not count as none.
    let left = (limit + 2 * cluster.start_time()).saturating_sub(healing.elapsed()).max(3 * cluster.status_timeout());
    let missing =
        nodes.iter().filter(|node| !damage::excuses(cluster, Shortfall::NotBack, node)).map(|node| async move {
            let why = match cluster.wait_answering(node, left).await {
                Ok(_) => return await_steady(cluster, node, STEADY, left).await.err(),
                Err(WorldError::NotAnswering { error, .. } | WorldError::NotReady { error, .. }) => error.to_string(),
                Err(_) => format!("it is {}", cluster.state(node)),
            };
            Some(not_back(cluster, Shortfall::NotBack, node, &why))
        });
    join_all(missing).await.into_iter().flatten().collect()
}

/// Waits until a supervised node has stopped failing. One that gets ready between its exits would otherwise pass for recovered.
async fn await_steady(cluster: &Cluster, node: &str, steady: Duration, limit: Duration) -> Result<(), RecoveryFailure> {
    let deadline = cluster.now() + limit;
    while let Some(last) = supervised_failures(cluster, node).pop().filter(|it| it.noticed + steady > cluster.now()) {
        if last.begun > deadline {
            return Err(not_back(cluster, Shortfall::KeepsFailing, node, &keeps_failing(&last)));
        }
        cluster.sleep_until(last.noticed + steady).await;
    }
    Ok(())
}

/// Waits until each supervised node has run for the time for recovery since its last failure, because it may fail only now and
/// then. Returns a failure for each that has not.
pub(crate) async fn watch_supervised(cluster: &Cluster, nodes: &[String]) -> Vec<RecoveryFailure> {
    let limit = Duration::from_millis(cluster.test().recovery_ms);
    let watched = nodes.iter().filter(|node| !damage::excuses(cluster, Shortfall::KeepsFailing, node));
    let steady = watched.map(|node| async move {
        match supervised_failures(cluster, node).iter().rfind(|failure| failure.has_begun_late) {
            Some(late) => Err(not_back(cluster, Shortfall::KeepsFailing, node, &keeps_failing(late))),
            None => await_steady(cluster, node, limit, limit).await,
        }
    });
    let steady = join_all(steady).await;
    steady.into_iter().filter_map(Result::err).collect()
}

/// Returns a gap for each node that has exited as a one-off task does, but only after a fault. A worker that gives up looks the
/// same, so a control run decides.
pub(super) fn ended_after_faults(cluster: &Cluster, is_healed: bool) -> Vec<Gap> {
    let mut gaps = Vec::new();
    for end in cluster.node_ends().iter().filter(|end| end.facts.excuse() == Some(Rule::Completed)) {
        let is_excused = !is_healed || damage::excuses(cluster, Shortfall::GaveUp, &end.node);
        let weight = if is_excused { Weight::Remark } else { Weight::ProvesNothing };
        gaps.push(Gap { weight, ..Gap::skipped(Topic::EndAfterFault { node: end.node.clone() }, "") });
    }
    gaps
}

fn supervised_failures(cluster: &Cluster, node: &str) -> Vec<NodeEnd> {
    cluster.node_ends().into_iter().filter(|end| end.node == node && end.is_supervised_failure()).collect()
}

fn keeps_failing(last: &NodeEnd) -> String {
    let said = last.last_output.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
    format!("it keeps failing, and its last line was `{}`", plain(said))
}

fn not_back(cluster: &Cluster, shortfall: Shortfall, node: &str, why: &str) -> RecoveryFailure {
    let limit = Span(Duration::from_millis(cluster.test().recovery_ms));
    let sentence = format!("node {node} did not come back within {limit} after the faults{}: {why}", option(cluster));
    shortfall.failure_of(cluster.test().role_name(node), sentence)
}

/// Returns the words that name the option for the time for recovery, if the command has one.
pub(super) fn option(cluster: &Cluster) -> &'static str {
    if cluster.test().conventions().has_recovery_option { " (--recovery)" } else { "" }
}

/// Runs the final reads at the homes of these clients, with the processes from `first` on. Further rounds follow as long
/// as a checker needs them, at the nodes that have answered everything.
///
/// # Errors
/// If the history cannot be written.
pub(crate) async fn read_finally(
    cluster: &Cluster,
    clients: &Clients,
    leaders: &Leaders,
    (reads, mut first): (&[Invocation], ProcessId),
    stop: &watch::Receiver<bool>,
) -> io::Result<Shortfalls> {
    let (limit, workload_end) = (Duration::from_millis(cluster.test().recovery_ms), clients.clock.now());
    let rounds = clients.workload.checkers().iter().map(|checker| checker.rounds()).max().unwrap_or(Rounds::One);
    let mut readers = readers(cluster, clients, leaders, limit, rounds);
    leave_out_replicas(cluster, clients, &mut readers).await;
    let (mut reads, mut shortfalls) = (reads.to_vec(), Shortfalls::default());
    let (mut pacing, usual) = (Pacing::new(limit), UsualErrors::of(&clients.history));
    let sessions = Sessions::new(cluster.test().limited_rate());
    loop {
        let round = FinalReads::new(clients, &reads, first, limit, &usual);
        let (unanswered, unread) = (round.ask(&readers, &sessions, stop).await?, round.unread());
        if !unread.is_empty() {
            shortfalls.note_unread(clients, &unread, &unanswered);
            break;
        }
        let mut unanswered = unanswered.into_iter();
        readers.retain(|reader| {
            let left = unanswered.next().unwrap_or_default();
            shortfalls.note_unanswered((cluster, clients), rounds, reader, &reads, &left);
            left.reads.is_empty()
        });
        if rounds == Rounds::One || readers.is_empty() {
            break;
        }
        first = round.next_process();
        let (further, backlogs) = further_reads(clients, workload_end).await?;
        let overdue = Vec::from_iter(backlogs.iter().flat_map(|backlog| backlog.overdue.iter().cloned()));
        let pause = if further.is_empty() && !overdue.is_empty() {
            reads = overdue;
            pacing.next_pause_for_overdue()
        } else {
            reads = further;
            pacing.next_pause(backlogs.iter().map(|backlog| backlog.progress).sum())
        };
        if reads.is_empty() && pacing.has_met_overdue() {
            shortfalls.failures.push(Shortfall::Backlog.failure(LATE_ITEMS.to_owned()));
        }
        let Some(pause) = pause else {
            let sentences = backlogs.into_iter().filter_map(|backlog| backlog.failure);
            shortfalls.failures.extend(sentences.map(|sentence| Shortfall::Backlog.failure(sentence)));
            break;
        };
        if reads.is_empty() || timeout(pause, told(stop)).await.is_ok() {
            break;
        }
    }
    shortfalls.remarks.extend(usual.remark().filter(|_| shortfalls.failures.is_empty()));
    Ok(shortfalls)
}

/// Returns the operations of the next round, and the backlog of each checker.
async fn further_reads(clients: &Clients, workload_end: u64) -> io::Result<(Vec<Invocation>, Vec<Backlog>)> {
    let (checkers, history) = (clients.workload.checkers(), Arc::clone(&clients.history));
    let asked = spawn_blocking(move || {
        let record = Record { operations: history.so_far(), workload_end, ..Record::default() };
        let reads = checkers.iter().flat_map(|checker| checker.further_operations(&record)).collect();
        (reads, checkers.iter().map(|checker| checker.backlog(&record)).collect())
    });
    asked.await.map_err(io::Error::other)
}

impl Shortfalls {
    /// Notes the reads that no node has answered.
    fn note_unread(&mut self, clients: &Clients, unread: &[&Invocation], unanswered: &[Unanswered]) {
        let lost = acknowledged(unread, &clients.history.so_far());
        let error = unanswered.iter().map(|left| left.error.as_str()).find(|error| !error.is_empty());
        let (what, error) = (listed(&lost), error.unwrap_or("no node was left to ask"));
        let sentence = format!("acknowledged data could not be read again: no node answered for {what}: {error}");
        if !lost.is_empty() {
            self.failures.push(Shortfall::Unreadable.failure(sentence).with_error(error));
        }
    }

    /// Notes the reads that one node has not answered, although others have.
    fn note_unanswered(
        &mut self,
        (cluster, clients): (&Cluster, &Clients),
        rounds: Rounds,
        reader: &Reader,
        reads: &[Invocation],
        Unanswered { reads: left, error }: &Unanswered,
    ) {
        let Some(node) = reader.home.map(|home| &clients.nodes[home].name) else { return };
        let is_partial = left.len() < reads.len();
        if left.is_empty() || !is_partial && reader.patience.is_zero() {
            return;
        }
        let keys = listed(&left.iter().flat_map(|position| keys(&reads[*position].value)).collect());
        let sentence = match rounds {
            Rounds::UntilNodesAgree => {
                format!("node {node} is not known to agree: it answered no read of {keys}: {error}")
            }
            _ if is_partial => format!("node {node} answered no final read of {keys}: {error}"),
            _ => format!("node {node} served before, and refused all final reads: {error}"),
        };
        if must_all_answer(cluster, rounds) && !damage::excuses(cluster, Shortfall::RefusedReads, node) {
            let failure = Shortfall::RefusedReads.failure_of(cluster.test().role_name(node), sentence);
            self.failures.push(failure.with_error(error));
        } else {
            self.remarks.push(Gap::remark(GapKind::Operations, sentence, false));
        }
    }
}

fn must_all_answer(cluster: &Cluster, rounds: Rounds) -> bool {
    cluster.profile().reads_at_every_node || cluster.test().reads_at_any_node() || rounds == Rounds::UntilNodesAgree
}

fn readers(cluster: &Cluster, clients: &Clients, leaders: &Leaders, limit: Duration, rounds: Rounds) -> Vec<Reader> {
    let fail_over = cluster.test().fail_over();
    if cluster.profile().redirects_clients && clients.reads == ReadConsistency::Leader {
        return vec![Reader { home: None, patience: limit }];
    }
    let served = clients.counts.first_successes().clone();
    // A new leader serves a little before it is seen.
    let led_first = |node: &String| leaders.0.iter().find(|(_, leader)| leader == node).map(|(since, _)| *since);
    let late = cluster.status_timeout().as_nanos() as u64;
    let do_followers_serve = served.iter().any(|(node, time)| led_first(node).is_none_or(|since| time + late < since));
    let reader = |(home, node): (usize, &String)| {
        let patience = match do_followers_serve && served.contains_key(node) {
            _ if must_all_answer(cluster, rounds) => limit,
            true => limit.min(fail_over),
            false => Duration::ZERO,
        };
        Reader { home: Some(home), patience }
    };
    let homes = clients.nodes[..clients.homes].iter().map(|node| &node.name).enumerate();
    homes.filter(|(_, node)| cluster.state(node) == ProcessState::Running).map(reader).collect()
}

/// A read-only replica may lag for any time, so a commit that it lacks is not lost. Its copy of the data is compared later.
async fn leave_out_replicas(cluster: &Cluster, clients: &Clients, readers: &mut Vec<Reader>) {
    let Some(auditor) = cluster.system().capabilities().inspector.auditor().filter(|_| readers.len() > 1) else {
        return;
    };
    let replicas = auditor.replicas().await;
    let is_replica = |reader: &Reader| reader.home.is_some_and(|home| replicas.contains(&clients.nodes[home].name));
    if !readers.iter().all(is_replica) {
        readers.retain(|reader| !is_replica(reader));
    }
}

/// Returns a phrase such as `k1, k2, k3 and 5 other keys`.
pub(super) fn listed(keys: &BTreeSet<&str>) -> String {
    let first: Vec<&str> =
        keys.iter().map(|key| if key.is_empty() { "the data" } else { key }).take(KEYS_MAX).collect();
    match keys.len() - first.len() {
        0 => first.join(", "),
        1 => format!("{} and another key", first.join(", ")),
        others => format!("{} and {others} other keys", first.join(", ")),
    }
}
