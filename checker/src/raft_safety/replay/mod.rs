//! Applies one line after the other to the state of its node, and checks whether the node was allowed to take that
//! step.

mod entries;
mod membership;
mod recovery;
mod snapshot;

use super::cluster::Cluster;
use super::configuration::Configuration;
use super::log::ShadowLog;
use super::property::{Findings, Property, TracePosition};
use super::quorum::Quorums;
use crate::history::trace::{Role, TraceEvent, TraceEventKind, VERSION};
use membership::{InForce, Membership};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The state of a node as its trace describes it. Most fields also hold the line that set them.
#[derive(Debug)]
struct Node {
    pub log: ShadowLog,
    pub role: (Role, Option<TracePosition>),
    pub term: (u64, Option<TracePosition>),
    /// The commit index since the last start.
    pub commit: (u64, Option<TracePosition>),
    /// The applied index since the last start.
    pub applied: (u64, Option<TracePosition>),
    /// The highest index that the node has ever known to be committed, across restarts.
    pub highest: (u64, Option<TracePosition>),
    /// The last index that the node's own latest snapshot covers.
    pub compacted: (u64, Option<TracePosition>),
    /// The configuration that the node uses.
    pub configuration: InForce,
    /// The vote of each term. Votes remain valid across restarts.
    pub votes: BTreeMap<u64, (String, TracePosition)>,
    /// The highest term in which the node voted or acknowledged entries. It must not forget this term.
    pub promised: (u64, Option<TracePosition>),
    /// The last acknowledgement: term, index and line.
    pub acked: (u64, u64, Option<TracePosition>),
    /// The last index of the present log that was ever acknowledged. The log up to it must not be lost.
    pub durable: (u64, Option<TracePosition>),
    /// Whether the last line other than `configuration` lines was an `append`. It distinguishes configurations in
    /// appended entries from those in snapshots.
    pub has_appended: bool,
    /// Whether the node has a trace.
    is_known: bool,
    /// The reason why part of the trace is unknown or cannot be trusted.
    distrust: Option<String>,
}

impl Node {
    fn new(configuration: InForce) -> Node {
        Node {
            log: ShadowLog::default(),
            role: (Role::Follower, None),
            term: (0, None),
            commit: (0, None),
            applied: (0, None),
            highest: (0, None),
            compacted: (0, None),
            configuration,
            votes: BTreeMap::new(),
            promised: (0, None),
            acked: (0, 0, None),
            durable: (0, None),
            has_appended: false,
            is_known: false,
            distrust: None,
        }
    }

    /// Returns the index up to which the node knows its present log to be committed, and the line that shows it.
    /// Everything that a snapshot covers is committed. `spot` is any line of the node.
    pub fn committed(&self, spot: TracePosition) -> (u64, Option<TracePosition>) {
        let (covered, at) = self.log.snapshot();
        let snapshot = (covered, at.map(|line| TracePosition { line, ..spot }));
        self.commit.max(self.compacted).max(snapshot)
    }
}

/// The state after the lines processed so far.
#[derive(Debug)]
pub struct Replay {
    names: Vec<Arc<str>>,
    nodes: Vec<Node>,
    cluster: Cluster,
    quorums: Quorums,
    membership: Membership,
    findings: Findings,
    tally: BTreeMap<&'static str, u64>,
}

/// The results of a replay.
pub struct ReplayResult {
    pub findings: Findings,
    /// The reasons why the traces cannot be fully trusted.
    pub distrust: Vec<String>,
    /// Counts for the summary.
    pub tally: BTreeMap<&'static str, u64>,
}

/// Describes how a line contradicts the format.
type Contradiction = String;

impl Replay {
    /// Creates the state before the first line. `founders` are the initial voters.
    pub fn new(names: Vec<Arc<str>>, founders: &[String]) -> Replay {
        let membership = Membership::new(founders);
        Replay {
            nodes: names.iter().map(|_| Node::new(membership.founding())).collect(),
            cluster: Cluster::default(),
            quorums: Quorums::default(),
            membership,
            findings: Findings::new(names.clone()),
            tally: ["starts", "truncations", "votes", "acks", "snapshots", "installs"].map(|name| (name, 0)).into(),
            names,
        }
    }

    /// Records that part of a node's trace is unknown or cannot be trusted.
    pub fn distrust(&mut self, node: usize, why: String) {
        self.nodes[node].distrust.get_or_insert(why);
    }

    /// Judges all decisions that were waiting for the lines before `now`. All these lines must have been read.
    pub fn settle(&mut self, now: u64) {
        self.quorums.settle(&mut self.findings, now);
    }

    /// Returns the results, assuming that no further lines follow.
    pub fn outcome(&self) -> ReplayResult {
        let (mut findings, mut tally, distrust) = (self.findings.clone(), self.tally.clone(), self.distrusted());
        self.cluster.complete(&mut findings);
        self.membership.complete(&mut findings, &self.cluster);
        // If lines are missing, acknowledgements, votes and configurations may be missing too. All other violations
        // depend only on lines that are present.
        if !distrust.is_empty() {
            for property in
                [Property::CommitNeedsQuorum, Property::ElectionNeedsQuorum, Property::ConfigurationAgreement]
            {
                findings.drop_all(property);
            }
        }
        tally.extend(self.cluster.tally());
        tally.insert("configurations", self.membership.count());
        tally.insert("nodes", self.nodes.iter().filter(|node| node.is_known).count() as u64);
        ReplayResult { findings, distrust, tally }
    }

    /// Returns the reasons why some lines are unknown.
    fn distrusted(&self) -> Vec<String> {
        let named = self.names.iter().zip(&self.nodes);
        let is_known = |name: &str| named.clone().any(|(other, node)| **other == *name && node.is_known);
        let missing = self.membership.deciders().filter(|name| !is_known(name));
        let missing = missing.map(|name| format!("there is no trace of {name}, which is a voter"));
        let known = named.clone().filter_map(|(name, node)| Some(format!("{name} {}", node.distrust.as_ref()?)));
        missing.chain(known).collect()
    }

    /// Processes the next line of a node.
    ///
    /// # Errors
    /// Returns how the line contradicts the format or the lines before it.
    pub fn line(&mut self, spot: TracePosition, event: TraceEvent) -> Result<(), Contradiction> {
        let TraceEvent { t, kind } = event;
        self.settle(t);
        let node = &mut self.nodes[spot.node];
        if !std::mem::replace(&mut node.is_known, true) && !matches!(kind, TraceEventKind::Start { last: 0, .. }) {
            return Err("is the first of the trace, but not the start of a node with an empty log".into());
        }
        if !matches!(kind, TraceEventKind::Configuration { .. }) {
            node.has_appended = matches!(kind, TraceEventKind::Append { .. });
            if !matches!(kind, TraceEventKind::Start { .. }) {
                self.configuration_stands(spot);
            }
        }
        self.read(spot, t, kind)
    }

    fn read(&mut self, spot: TracePosition, t: u64, kind: TraceEventKind) -> Result<(), Contradiction> {
        if let TraceEventKind::Role { term, .. }
        | TraceEventKind::Vote { term, .. }
        | TraceEventKind::Ack { term, .. }
        | TraceEventKind::Commit { term, .. } = kind
        {
            self.enter(spot, term);
        }
        match kind {
            TraceEventKind::Start { version, .. } if !(1..=VERSION).contains(&version) => {
                return Err(format!("is of version {version} of the format; the newest known one is {VERSION}"));
            }
            TraceEventKind::Start { node, .. } if *node != *self.names[spot.node] => {
                return Err(format!("says that it is {node}"));
            }
            TraceEventKind::Start { term, vote, last, hash, .. } => {
                self.start(spot, term, vote.as_deref(), last, hash)?
            }
            TraceEventKind::Role { role, term } => self.role(spot, t, role, term),
            TraceEventKind::Vote { term, candidate } => self.vote(spot, term, candidate),
            TraceEventKind::Append { first, terms, hashes } => self.append(spot, first, &terms, &hashes)?,
            TraceEventKind::Truncate { from } => self.truncate(spot, from)?,
            TraceEventKind::Ack { term, index } => self.ack(spot, term, index),
            TraceEventKind::Commit { term, index } => self.commit(spot, t, term, index),
            TraceEventKind::Apply { index, hash } => self.apply(spot, index, hash),
            TraceEventKind::Compact { index, term, hash } => self.compact(spot, index, term, hash),
            TraceEventKind::Install { index, term, hash } => self.install(spot, index, term, hash)?,
            TraceEventKind::Configuration { index, voters, outgoing, learners } => {
                self.configuration(spot, index, Configuration { voters, outgoing, learners })?;
            }
            TraceEventKind::Stop {} => {}
        }
        Ok(())
    }

    /// Updates the current term of a node from a line that names `term`. Reports a violation if the term decreased.
    fn enter(&mut self, spot: TracePosition, term: u64) {
        let node = &mut self.nodes[spot.node];
        let (current, since) = node.term;
        if term > current {
            (node.term, node.role) = ((term, Some(spot)), (Role::Follower, Some(spot)));
        } else if term < current {
            let name = self.findings.node(spot);
            let argument = vec![format!(
                "{name} was in term {current}, and then acted in term {term} ({}).",
                self.findings.place(spot)
            )];
            let summary = format!("{name} went back from term {current} to term {term}");
            self.findings.add(Property::MonotonicTerm, summary, since, spot, argument);
        }
    }

    fn role(&mut self, spot: TracePosition, t: u64, role: Role, term: u64) {
        let node = &mut self.nodes[spot.node];
        node.role = (role, Some(spot));
        if role == Role::Leader {
            self.quorums.elect(spot, t, term, Arc::clone(&node.configuration.in_force));
            self.votes(spot, term);
            let node = &self.nodes[spot.node];
            self.cluster.elect(&mut self.findings, spot, term, &node.log);
        }
    }

    fn vote(&mut self, spot: TracePosition, term: u64, candidate: String) {
        *self.tally.entry("votes").or_default() += 1;
        self.quorums.vote(spot, term, &candidate);
        let node = &mut self.nodes[spot.node];
        if term >= node.promised.0 {
            node.promised = (term, Some(spot));
        }
        match node.votes.get(&term) {
            Some((other, since)) if *other != candidate => {
                let name = self.findings.node(spot);
                let argument = vec![
                    format!("{name}'s vote of term {term} went to {other} ({}).", self.findings.place(*since)),
                    format!("In the same term it granted its vote to {candidate} ({}).", self.findings.place(spot)),
                ];
                let summary = format!("{name} voted for both {other} and {candidate} in term {term}");
                self.findings.add(Property::OneVotePerTerm, summary, [*since], spot, argument);
            }
            Some(_) => {}
            None => drop(node.votes.insert(term, (candidate, spot))),
        }
    }
}
