//! Reads each node's own copy of the data after the faults, until all are equal. Clients may never see a wrong copy, because
//! another node answers them.

use super::{
    damage,
    digests::Digests,
    laggards::{PATIENCE_MIN, PAUSES},
};
use crate::{
    checker::{
        CheckResult, Verdict,
        replicas::{self, Agreement, Dump, Entries, Replica},
    },
    client::{DataType, OperationKind},
    cluster::Cluster,
    future::{join_all, within},
    runner::Clients,
    span::Span,
    verdict::{Gap, GapKind, RecoveryFailure, Shortfall, Topic},
};
use std::{io, time::Duration};

#[derive(Default)]
pub(crate) struct Comparison {
    pub result: Option<CheckResult>,
    pub failure: Option<RecoveryFailure>,
    pub gap: Option<Gap>,
}

struct Answer {
    replica: Replica,
    /// Whether the node gave neither data nor a revision.
    is_blank: bool,
}

/// The last answer or error of each node.
#[derive(Default)]
struct Round {
    replicas: Vec<Replica>,
    errors: Vec<String>,
    /// Whether a node can never answer.
    is_unsupported: bool,
}

pub(super) fn nodes_with_copy(cluster: &Cluster) -> Vec<&str> {
    let inspector = cluster.system().capabilities().inspector;
    cluster.nodes().iter().map(String::as_str).filter(|node| inspector.dump(cluster.spec(node)).is_some()).collect()
}

/// Returns a gap if a database may have replicas that Whitewater cannot read, such as those behind a pooler.
pub(super) fn unread_servers(cluster: &Cluster) -> Option<Gap> {
    let (test, read) = (cluster.test(), nodes_with_copy(cluster));
    if cluster.system().capabilities().inspector.auditor().is_none() || !test.has_clients() {
        return None;
    }
    let is_unused = |node: &&str| test.role_of(node).is_some_and(|role| !role.has_clients) && !read.contains(node);
    let unread = Vec::from_iter(cluster.nodes().iter().map(String::as_str).filter(is_unused));
    // Whitewater cannot tell a replica from the only server behind a pooler, so the sentence has to fit both.
    let sentence = format!(
        "clients do not connect to {}, so any replica there was not compared (that needs a `digest`)",
        unread.join(", ")
    );
    (!unread.is_empty()).then(|| Gap::remark(GapKind::Skipped { topic: Topic::SomeReplicas }, sentence, false))
}

pub(super) async fn dump(cluster: &Cluster, node: &str) -> io::Result<Dump> {
    let dump = cluster.system().capabilities().inspector.dump(cluster.spec(node));
    within(cluster.start_limit(), dump.ok_or(io::ErrorKind::Unsupported)?).await
}

pub(super) fn entries(dump: &Dump, kind: OperationKind) -> Entries {
    let are_sets = matches!(kind.data(), DataType::Set | DataType::GrowingSet | DataType::Broadcast);
    Entries::of(&dump.content, are_sets)
}

pub(crate) async fn compare(cluster: &Cluster, clients: &Clients, earlier: &Digests, is_healed: bool) -> Comparison {
    let (damaged, nodes): (Vec<_>, Vec<_>) = nodes_with_copy(cluster)
        .into_iter()
        .partition(|node| damage::excuses(cluster, Shortfall::ReplicasDiffer, node));
    match damaged.len() + nodes.len() {
        1 if cluster.nodes().len() > 1 => return not_compared(cluster, "only one node has `digest` or `dump`"),
        1 if cluster.profile().has_user_probes => return skipped(Topic::Replicas, ": the test has only one node"),
        0 | 1 => return Comparison::default(),
        _ => {}
    }
    if !is_healed || nodes.len() < 2 {
        return not_compared(cluster, "a fault was not undone");
    }
    let mut comparison = await_agreement(cluster, clients, earlier, &nodes).await;
    if !damaged.is_empty() {
        comparison
            .gap
            .get_or_insert(Gap::skipped(Topic::SomeReplicas, &format!(": a fault had damaged {}", damaged.join(", "))));
    }
    comparison
}

async fn await_agreement(cluster: &Cluster, clients: &Clients, earlier: &Digests, nodes: &[&str]) -> Comparison {
    let recovery = Duration::from_millis(cluster.test().recovery_ms);
    // Data that has stopped changing soon after the first round has to become steady in time.
    let patience = PATIENCE_MIN.max(recovery * 3 / 2);
    let (deadline, mut pause, mut round) = (cluster.now() + patience, PAUSES[0], Round::default());
    loop {
        let is_late = cluster.now() > deadline;
        round = round.next(cluster, clients, nodes).await;
        match replicas::compare(&round.replicas, recovery.as_nanos() as u64) {
            Agreement::Equal if round.errors.is_empty() => return equal(cluster, clients, &round.replicas, earlier),
            Agreement::Diverged(pair) => return diverged(pair, &round.replicas, clients),
            _ if round.is_unsupported => return undecided(cluster, &round.errors[0]),
            _ if !is_late => cluster.sleep(pause).await,
            Agreement::Apart(pair) => return apart(pair, cluster, patience),
            Agreement::Equal => return undecided(cluster, &round.errors[0]),
            Agreement::Changing => return undecided(cluster, "the data of all nodes kept changing"),
        }
        pause = PAUSES[1].min(2 * pause);
    }
}

impl Round {
    async fn next(&self, cluster: &Cluster, clients: &Clients, nodes: &[&str]) -> Round {
        let mut next = Round::default();
        let answers = join_all(nodes.iter().map(|node| self.read(cluster, clients, node))).await;
        let are_all_blank = answers.iter().flatten().all(|answer| answer.is_blank);
        for (node, answer) in nodes.iter().zip(answers) {
            next.is_unsupported |= answer.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::Unsupported);
            match answer {
                // A pipeline succeeds even if its first command fails.
                Ok(answer) if answer.is_blank && !are_all_blank => {
                    next.errors.push(format!("{node}: its `digest` or `dump` gave nothing"));
                }
                Ok(answer) => next.replicas.push(answer.replica),
                Err(error) => next.errors.push(format!("{node}: {}", error.to_string().replace('\n', " "))),
            }
        }
        next
    }

    async fn read(&self, cluster: &Cluster, clients: &Clients, node: &str) -> io::Result<Answer> {
        let start = clients.clock.now();
        let dump = dump(cluster, node).await?;
        let end = clients.clock.now();
        let entries = entries(&dump, clients.workload.kind());
        let unchanged = self.replicas.iter().find(|last| last.node == node && last.entries == entries);
        let since = unchanged.map_or(end, |last| last.since);
        Ok(Answer {
            is_blank: dump.revision.is_none() && dump.content.is_null(),
            replica: Replica { node: node.to_owned(), revision: dump.revision, entries, start, end, since },
        })
    }
}

fn judged(result: CheckResult) -> Comparison {
    Comparison { result: Some(result), ..Comparison::default() }
}

fn skipped(topic: Topic, detail: &str) -> Comparison {
    Comparison { gap: Some(Gap::skipped(topic, detail)), ..Comparison::default() }
}

fn not_compared(cluster: &Cluster, reason: &str) -> Comparison {
    if !cluster.profile().has_user_probes {
        return skipped(Topic::Replicas, &format!(": {reason}"));
    }
    Comparison { gap: Some(Gap::not_judged(replicas::NAME, reason)), ..Comparison::default() }
}

fn equal(cluster: &Cluster, clients: &Clients, replicas: &[Replica], earlier: &Digests) -> Comparison {
    let last = &replicas[0].entries;
    if !earlier.differ_from(last) {
        let Some(&example) = last.beyond(&Entries::default()).first() else {
            return not_compared(cluster, "no node showed any data");
        };
        if cluster.profile().has_user_probes {
            let reason = format!("`digest` or `dump` never changed, so it may not show the data; it gave `{example}`");
            return not_compared(cluster, &reason);
        }
    }
    if earlier.are_stuck_at(last, clients) {
        let example = last.beyond(&Entries::default()).first().copied().unwrap_or_default();
        let reason = format!(
            "`digest` or `dump` stopped changing after a fault, so it may not show the data; it gave `{example}`"
        );
        // A command may rightly write the same data again and again.
        return match cluster.test().commands {
            Some(_) => skipped(Topic::Replicas, &format!(": {reason}")),
            None => not_compared(cluster, &reason),
        };
    }
    let (nodes, entries) = (replicas.len() as u64, last.count() as u64);
    let summary = || match unread_servers(cluster) {
        Some(_) => format!("{nodes} nodes return the same data, but may get it from one server"),
        None => format!("{nodes} nodes have the same data"),
    };
    judged(CheckResult::of(Vec::new(), [("nodes", nodes), ("entries", entries)], summary))
}

fn diverged(pair: [&Replica; 2], all: &[Replica], clients: &Clients) -> Comparison {
    let operations = clients.history.so_far();
    let last = operations.iter().map(|it| it.ret.unwrap_or(it.call).max(it.process)).max();
    judged(CheckResult::of(vec![replicas::violation(pair, all, last.unwrap_or(0) + 1)], [], String::new))
}

fn apart(pair: [&Replica; 2], cluster: &Cluster, patience: Duration) -> Comparison {
    if cluster.may_be_removed(&pair[1].node) {
        return not_compared(cluster, &format!("{} differs, but a late request may have removed it", pair[1].node));
    }
    let [one, other] = pair.map(|Replica { node, revision, .. }| match revision {
        Some(revision) => format!("{node} (revision {revision})"),
        None => node.clone(),
    });
    let (time, difference) = (Span(patience), replicas::difference(pair));
    let failure = format!(
        "{one} and {other} still had different data after {time} (a long --recovery raises that): {difference}"
    );
    Comparison { failure: Some(Shortfall::ReplicasDiffer.failure(failure)), ..Comparison::default() }
}

/// A comparison that a system file asks for must not be left out of a valid run.
fn undecided(cluster: &Cluster, reason: &str) -> Comparison {
    if !cluster.profile().has_user_probes {
        return skipped(Topic::SomeReplicas, &format!(": {reason}"));
    }
    let summary = format!("{}: {reason}", Topic::SomeReplicas);
    judged(CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() })
}
