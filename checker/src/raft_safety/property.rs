//! The properties that are checked, and the violations found of each.

use super::configuration::Configuration;
use crate::history::trace::{Role, TraceEvent, TraceEventKind};
use crate::{Violation, Witness, WitnessEvent};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The maximum number of violations of each property that are kept with their evidence.
const EACH_MAX: usize = 5;

/// A safety property of Raft. Sections and figures refer to the extended version of the paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Property {
    /// Each term has at most one leader (Figure 3).
    ElectionSafety,
    /// A leader never overwrites or deletes entries of its log (Figure 3).
    LeaderAppendOnly,
    /// Logs with the same entry are identical up to that entry (Figure 3).
    LogMatching,
    /// Committed entries are in the logs of all later leaders (Figure 3).
    LeaderCompleteness,
    /// All nodes apply the same entry at the same index (Figure 3).
    StateMachineSafety,
    /// A node votes for at most one candidate per term (section 5.2).
    OneVotePerTerm,
    /// Term, vote and log survive a crash (Figure 2, "persistent state").
    Durability,
    /// The current term of a node never decreases (section 5.1).
    MonotonicTerm,
    /// The commit index never decreases, and never exceeds the log (Figure 2, "volatile state").
    MonotonicCommit,
    /// A leader commits only entries of its own term by counting replicas (section 5.4.2).
    CommitRule,
    /// A committed entry is never replaced (section 5.3).
    CommittedIsImmutable,
    /// A node acknowledges only entries that match its leader's log, and keeps them (section 5.3).
    AcknowledgedPrefix,
    /// A majority acknowledges an entry before it is committed (section 5.3).
    CommitNeedsQuorum,
    /// A majority votes for a candidate before it becomes leader (section 5.2).
    ElectionNeedsQuorum,
    /// Membership changes do not overlap, and successive configurations have overlapping majorities (section 6).
    OneChangeAtATime,
    /// The same log leads to the same configuration, including through snapshots (sections 6 and 7).
    ConfigurationAgreement,
    /// Only voters lead (section 6).
    VotersLead,
}

impl Property {
    /// Returns the name for reports.
    pub fn name(self) -> &'static str {
        match self {
            Property::ElectionSafety => "Election Safety",
            Property::LeaderAppendOnly => "Leader Append-Only",
            Property::LogMatching => "Log Matching",
            Property::LeaderCompleteness => "Leader Completeness",
            Property::StateMachineSafety => "State Machine Safety",
            Property::OneVotePerTerm => "One Vote per Term",
            Property::Durability => "Durability",
            Property::MonotonicTerm => "Monotonic Term",
            Property::MonotonicCommit => "Monotonic Commit",
            Property::CommitRule => "Commit Rule",
            Property::CommittedIsImmutable => "Committed Is Immutable",
            Property::AcknowledgedPrefix => "Acknowledged Prefix",
            Property::CommitNeedsQuorum => "Commit Needs Quorum",
            Property::ElectionNeedsQuorum => "Election Needs Quorum",
            Property::OneChangeAtATime => "One Change at a Time",
            Property::ConfigurationAgreement => "Configuration Agreement",
            Property::VotersLead => "Voters Lead",
        }
    }

    /// Returns the rule as the paper states it. It is the last sentence of every explanation.
    fn rule(self) -> &'static str {
        match self {
            Property::ElectionSafety => "At most one leader can be elected in a given term (Raft, Figure 3).",
            Property::LeaderAppendOnly => {
                "A leader never overwrites or deletes entries in its log; it only appends new entries (Raft, Figure 3)."
            }
            Property::LogMatching => {
                "If two logs contain an entry with the same index and term, then the logs are identical in all entries up \
                 through the given index (Raft, Figure 3)."
            }
            Property::LeaderCompleteness => {
                "If a log entry is committed in a given term, then it is present in the logs of the leaders of all \
                 higher-numbered terms (Raft, Figure 3)."
            }
            Property::StateMachineSafety => {
                "If a server has applied a log entry at a given index to its state machine, no other server will ever \
                 apply a different log entry for the same index (Raft, Figure 3)."
            }
            Property::OneVotePerTerm => {
                "Each server votes for at most one candidate in a given term (Raft, section 5.2)."
            }
            Property::Durability => {
                "The current term, the vote and the log are on stable storage before a server answers a request \
                 (Raft, Figure 2, persistent state), and so survive a crash."
            }
            Property::MonotonicTerm => "The current term increases monotonically (Raft, section 5.1 and Figure 2).",
            Property::MonotonicCommit => {
                "The commit index increases monotonically (Raft, Figure 2, volatile state), and never beyond the log."
            }
            Property::CommitRule => {
                "Only log entries from the leader's current term are committed by counting replicas (Raft, section 5.4.2; \
                 Figure 8 shows what happens otherwise)."
            }
            Property::CommittedIsImmutable => {
                "A committed entry is durable and will eventually be executed by all of the available state machines \
                 (Raft, section 5.3); it is never replaced."
            }
            Property::AcknowledgedPrefix => {
                "A follower answers for the entries that match its leader's log (Raft, section 5.3); the leader only \
                 appends, so in the same term nothing of it can come to conflict."
            }
            Property::CommitNeedsQuorum => {
                "An entry is committed once the leader that created it has replicated it on a majority of the servers \
                 (Raft, section 5.3), which the configuration in force names (section 6)."
            }
            Property::ElectionNeedsQuorum => {
                "A candidate wins an election if it receives votes from a majority of the servers (Raft, section 5.2), which \
                 the configuration in force names (section 6)."
            }
            Property::OneChangeAtATime => {
                "Membership changes go one after the other, each with majorities that overlap with those before it, so that \
                 two leaders of a term can never be elected (Raft, section 6)."
            }
            Property::ConfigurationAgreement => {
                "The configuration is an entry of the log like any other (Raft, section 6), and a snapshot holds the latest \
                 one up to the entry at which it ends (section 7)."
            }
            Property::VotersLead => {
                "Any server from either configuration may serve as leader, and no other: a server that was removed, or only \
                 listens, must not disrupt the cluster (Raft, section 6)."
            }
        }
    }
}

/// The position of a line in the trace of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TracePosition {
    /// The index of the node among those whose traces are judged.
    pub node: usize,
    /// The line number in the file, starting at 1.
    pub line: u64,
}

/// A line for display: `n1 line 17`.
pub struct Place(Arc<str>, u64);

impl std::fmt::Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} line {}", self.0, self.1)
    }
}

#[derive(Clone, Debug)]
pub struct Findings {
    nodes: Vec<Arc<str>>,
    found: Vec<Finding>,
    counts: BTreeMap<Property, usize>,
}

/// A violation. Only the positions of its lines are stored; their content is read again for the report.
#[derive(Clone, Debug)]
struct Finding {
    property: Property,
    summary: String,
    spots: Vec<TracePosition>,
    argument: Vec<String>,
}

impl Findings {
    pub fn new(nodes: Vec<Arc<str>>) -> Findings {
        Findings { nodes, found: Vec::new(), counts: BTreeMap::new() }
    }

    /// Returns the name of the node whose trace contains the line.
    pub fn node(&self, spot: TracePosition) -> Arc<str> {
        Arc::clone(&self.nodes[spot.node])
    }

    pub fn place(&self, spot: TracePosition) -> Place {
        Place(self.node(spot), spot.line)
    }

    /// Records that the line at `spot` contradicts the others. The time of the violation is that of the latest line.
    pub fn add(
        &mut self,
        property: Property,
        summary: String,
        others: impl IntoIterator<Item = TracePosition>,
        spot: TracePosition,
        argument: Vec<String>,
    ) {
        let count = self.counts.entry(property).or_default();
        *count += 1;
        if *count <= EACH_MAX {
            let spots = others.into_iter().chain([spot]).collect();
            self.found.push(Finding { property, summary, spots, argument });
        }
    }

    /// Returns the summary of the first violation that was found.
    pub fn first(&self) -> Option<&str> {
        self.found.first().map(|finding| finding.summary.as_str())
    }

    /// Returns the positions of all lines that the kept violations refer to.
    pub fn spots(&self) -> BTreeSet<TracePosition> {
        self.found.iter().flat_map(|finding| finding.spots.iter().copied()).collect()
    }

    /// Removes all violations of one property.
    pub fn drop_all(&mut self, property: Property) {
        self.found.retain(|finding| finding.property != property);
        self.counts.remove(&property);
    }

    /// Returns the number of violations of each property, and the kept violations in the order of [`Violation::place`].
    /// The properties are in the order in which they were first violated.
    pub fn into_parts(
        mut self,
        lines: &BTreeMap<TracePosition, TraceEvent>,
        epoch: u64,
    ) -> (Vec<(Property, usize)>, Vec<Violation>) {
        let found = std::mem::take(&mut self.found).into_iter();
        let mut told: Vec<_> = found.map(|finding| (finding.property, self.violation(finding, lines, epoch))).collect();
        crate::sort::by_key(&mut told, |(property, violation)| (violation.place(), *property));
        let first = |property: &Property| told.iter().position(|(other, _)| other == property);
        let mut counts: Vec<(Property, usize)> = self.counts.into_iter().collect();
        crate::sort::by_key(&mut counts, |(property, _)| first(property));
        (counts, told.into_iter().map(|(_, violation)| violation).collect())
    }

    fn violation(&self, finding: Finding, lines: &BTreeMap<TracePosition, TraceEvent>, epoch: u64) -> Violation {
        let mut shown: Vec<_> = finding.spots.into_iter().filter_map(|spot| Some((lines.get(&spot)?, spot))).collect();
        crate::sort::by_key(&mut shown, |(event, spot)| (event.t, *spot));
        shown.dedup_by_key(|(_, spot)| *spot);
        let witness = |(event, spot): (&TraceEvent, TracePosition)| WitnessEvent {
            node: self.node(spot).to_string(),
            line: spot.line,
            time: event.t.saturating_sub(epoch),
            text: describe(&event.kind),
        };
        let events: Vec<WitnessEvent> = shown.into_iter().map(witness).collect();
        Violation {
            property: finding.property.name().to_owned(),
            summary: finding.summary,
            explanation: finding.argument.into_iter().chain([finding.property.rule().to_owned()]).collect(),
            time: events.last().map(|event| event.time),
            witness: Witness::Nodes { events },
        }
    }
}

/// Describes an event of a trace in words.
fn describe(kind: &TraceEventKind) -> String {
    match kind {
        TraceEventKind::Start { term, vote, last, hash, .. } => {
            let vote = vote.as_ref().map_or("no vote".into(), |vote| format!("a vote for {vote}"));
            format!(
                "started, having recovered term {term}, {vote} and a log that ends at index {last} with hash {hash}"
            )
        }
        TraceEventKind::Role { role, term } => {
            let role = match role {
                Role::Follower => "follower in",
                Role::PreCandidate => "pre-candidate in",
                Role::Candidate => "candidate in",
                Role::Leader => "leader of",
            };
            format!("became {role} term {term}")
        }
        TraceEventKind::Vote { term, candidate } => format!("granted its vote of term {term} to {candidate}"),
        TraceEventKind::Append { first, terms, hashes } => {
            let last = first + (hashes.len() as u64).saturating_sub(1);
            let of: Vec<String> = terms.iter().map(|(term, count)| format!("{count} of term {term}")).collect();
            match hashes.as_slice() {
                [hash] => format!("appended entry {first} with hash {hash} ({})", of.join(", ")),
                _ => format!("appended entries {first} to {last} ({})", of.join(", ")),
            }
        }
        TraceEventKind::Truncate { from } => format!("removed its entries from index {from} on"),
        TraceEventKind::Ack { term, index } => {
            format!("acknowledged the log up to index {index} to the leader of term {term}")
        }
        TraceEventKind::Commit { term, index } => {
            format!("took the log up to index {index} for committed, in term {term}")
        }
        TraceEventKind::Apply { index, hash } => {
            format!("had applied the log up to index {index}, where its hash is {hash}")
        }
        TraceEventKind::Compact { index, hash, .. } => {
            format!("took a snapshot of the log up to index {index}, where its hash is {hash}")
        }
        TraceEventKind::Install { index, hash, .. } => {
            format!("replaced its log by a snapshot that ends at index {index} with hash {hash}")
        }
        TraceEventKind::Configuration { index, voters, outgoing, learners } => {
            let [voters, outgoing, learners] = [voters, outgoing, learners].map(Clone::clone);
            format!("went by the configuration of index {index}: {}", Configuration { voters, outgoing, learners })
        }
        TraceEventKind::Stop {} => "stopped".into(),
    }
}
