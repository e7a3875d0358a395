//! Checks that a quorum of the configuration in force acknowledged each commit and voted for each leader.

use super::configuration::Configuration;
use super::property::{Findings, Property, TracePosition};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A decision that requires a quorum. It is judged after all lines with the same time have been read.
#[derive(Debug)]
struct Claim {
    t: u64,
    spot: TracePosition,
    term: u64,
    decision: Decision,
    configuration: Arc<Configuration>,
}

#[derive(Debug)]
enum Decision {
    /// The node became leader.
    Election,
    /// The node committed its log up to this index.
    Commit(u64),
}

/// All votes and acknowledgements so far, and the decisions that are not judged yet.
///
/// This check reports no false violations. A leader counts a node when it receives the node's acknowledgement, and
/// itself when its own disk write is complete. The node wrote the `ack` line with a single `write` before it sent that
/// message, so a kill cannot have lost the line. The time of the line is also earlier than that of the leader's
/// `commit` line. Acknowledgements to leaders of other terms never count, because an answer carries its term and a
/// leader ignores answers of other terms. The same holds for the lines `vote` and `role`.
#[derive(Debug, Default)]
pub struct Quorums {
    /// For each term, the highest index that each node acknowledged.
    acks: BTreeMap<u64, BTreeMap<usize, (u64, TracePosition)>>,
    /// For each term, the votes with their candidates.
    votes: BTreeMap<u64, Vec<(TracePosition, String)>>,
    claims: Vec<Claim>,
}

impl Quorums {
    /// Records that a node acknowledged its log up to `index` to the leader of `term`.
    pub fn ack(&mut self, spot: TracePosition, term: u64, index: u64) {
        let highest = self.acks.entry(term).or_default().entry(spot.node).or_insert((index, spot));
        if index > highest.0 {
            *highest = (index, spot);
        }
    }

    /// Records a vote.
    pub fn vote(&mut self, spot: TracePosition, term: u64, candidate: &str) {
        let votes = self.votes.entry(term).or_default();
        if !votes.iter().any(|(voter, other)| voter.node == spot.node && *other == candidate) {
            votes.push((spot, candidate.to_owned()));
        }
    }

    /// Records that a leader's commit index reached `index` while `configuration` was in force on that leader.
    pub fn commit(&mut self, spot: TracePosition, t: u64, term: u64, index: u64, configuration: Arc<Configuration>) {
        self.claims.push(Claim { t, spot, term, decision: Decision::Commit(index), configuration });
    }

    /// Records that a node won an election while `configuration` was in force on that node.
    pub fn elect(&mut self, spot: TracePosition, t: u64, term: u64, configuration: Arc<Configuration>) {
        self.claims.push(Claim { t, spot, term, decision: Decision::Election, configuration });
    }

    /// Judges the decisions made before `now`. All earlier lines must have been read.
    pub fn settle(&mut self, findings: &mut Findings, now: u64) {
        while let Some(claim) = self.claims.pop_if(|claim| claim.t < now) {
            self.judge(findings, &claim);
        }
    }

    fn judge(&self, findings: &mut Findings, claim: &Claim) {
        let Claim { spot, term, ref decision, ref configuration, .. } = *claim;
        let node = findings.node(spot);
        let supporters: Vec<TracePosition> = match *decision {
            Decision::Election => {
                let votes = self.votes.get(&term).into_iter().flatten();
                votes.filter(|(_, candidate)| **candidate == *node).map(|(vote, _)| *vote).collect()
            }
            Decision::Commit(index) => {
                let acks = self.acks.get(&term).into_iter().flat_map(BTreeMap::values);
                acks.filter(|(acked, _)| *acked >= index).map(|(_, ack)| *ack).collect()
            }
        };
        let names: Vec<Arc<str>> = supporters.iter().map(|&supporter| findings.node(supporter)).collect();
        let Some(missed) = configuration.majorities().find(|majority| majority.count(&names) < majority.needed) else {
            return;
        };
        let (place, needed, found) = (findings.place(spot), missed.needed, missed.count(&names));
        let names = if names.is_empty() { "no node".into() } else { names.join(", ") };
        let (property, mut summary, claimed, counted) = match *decision {
            Decision::Election => (
                Property::ElectionNeedsQuorum,
                format!("{node} became leader of term {term} with {found} of the {needed} votes it needs"),
                format!("{node} became leader of term {term} ({place})."),
                format!("By then {names} had voted for it in term {term}."),
            ),
            Decision::Commit(index) => (
                Property::CommitNeedsQuorum,
                format!(
                    "{node} committed index {index} in term {term} with {found} of the {needed} acknowledgements it needs"
                ),
                format!("{node}, leader of term {term}, took the log up to index {index} for committed ({place})."),
                format!("By then {names} had acknowledged index {index} or more to the leader of term {term}."),
            ),
        };
        if configuration.is_joint() {
            let whose = if missed.of == configuration.outgoing { "old" } else { "new" };
            summary.push_str(&format!(" from the {whose} voters"));
        }
        let argument = vec![
            claimed,
            format!("Its configuration was: {configuration}."),
            counted,
            format!(
                "A majority of {} nodes is {needed}, and a node writes the line before it answers.",
                missed.of.len()
            ),
        ];
        findings.add(property, summary, supporters, spot, argument);
    }
}
