//! The messages of Raft, without what differs between implementations.

use std::fmt;

/// The position of a node in [`Cluster::nodes`](super::Cluster::nodes).
pub type Node = usize;
/// A set of nodes, with a bit for each.
pub type Nodes = u128;
/// Terms and indices have a sign, because some logs begin at -1.
pub type Term = i64;
pub type Index = i64;

/// The order is that of section 5.4.1: the greater one is more up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position {
    pub term: Term,
    pub index: Index,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Message {
    /// In ns. Only reports use it.
    pub time: u64,
    pub from: Node,
    pub to: Node,
    pub term: Term,
    /// The number that a request shares with its answers.
    pub id: Option<u64>,
    pub body: Body,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Body {
    /// No rule concerns it, or its answers.
    PreVote,
    VoteRequest {
        last: Position,
    },
    Vote {
        is_granted: bool,
    },
    Append {
        prev: Position,
        count: i64,
        commit: Option<Index>,
    },
    Snapshot {
        last: Position,
    },
    Accepted {
        matched: Option<Index>,
    },
    /// `last` is the end of the sender's log, or of its part that may match.
    Refused {
        last: Option<Index>,
    },
    /// An answer whose meaning is not known. It may justify a step, and promises nothing.
    Other,
}

/// The messages that say more than a [`Body`] can, or less. raft-rs and etcd/raft send them.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Form<'a> {
    Append {
        prev: Position,
        entries: &'a [LogEntry],
        commit: Option<Index>,
    },
    /// It names no entry. `commit` may be less than the leader's commit index.
    Heartbeat {
        commit: Option<Index>,
    },
    /// It says nothing about the log of its sender, so it justifies no commit.
    HeartbeatAnswer,
    /// `rejected` is the `prev.index` of the append. No entry after `hint` can match, up to that one.
    Refusal {
        rejected: Index,
        hint: Option<Index>,
    },
    /// `voters` are those in force at `last`.
    Snapshot {
        last: Position,
        voters: Option<Voters>,
    },
}

/// An [`Entry`] that may have any kind of change.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct LogEntry {
    pub term: Option<Term>,
    /// A hash.
    pub content: Option<u64>,
    pub change: Option<MemberChange>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum MemberChange {
    To(Voters),
    Edit(Edit),
    /// The old voters of a joint configuration lose their votes.
    LeaveJoint,
    Unknown,
}

/// A change that names only the nodes which it concerns.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Edit {
    /// New voters, which may have been learners.
    pub voters: Nodes,
    /// Nodes that get the log, and have no vote.
    pub learners: Nodes,
    pub removed: Nodes,
    /// Whether the voters so far are needed too, until [`MemberChange::LeaveJoint`].
    pub enters_joint: bool,
}

impl From<&Entry> for LogEntry {
    fn from(entry: &Entry) -> LogEntry {
        let change = entry.change.map(|change| match change {
            Change::To(voters) => MemberChange::To(voters),
            Change::Unknown => MemberChange::Unknown,
        });
        LogEntry { term: entry.term, content: entry.content, change }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Entry {
    pub term: Option<Term>,
    /// A hash.
    pub content: Option<u64>,
    pub change: Option<Change>,
}

/// A change of the members (section 6).
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Change {
    To(Voters),
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Voters {
    pub new: Nodes,
    /// Empty, except in a joint configuration.
    pub old: Nodes,
}

impl Voters {
    pub fn of(new: Nodes) -> Voters {
        Voters { new, old: 0 }
    }

    pub(super) fn has_quorum(self, agreed: Nodes) -> bool {
        [self.new, self.old]
            .into_iter()
            .all(|voters| voters == 0 || 2 * (voters & agreed).count_ones() > voters.count_ones())
    }

    /// Returns whether half of the new voters agree. Each majority of voters that differ from them by one node is that many.
    pub(super) fn has_half(self, agreed: Nodes) -> bool {
        2 * (self.new & agreed).count_ones() >= self.new.count_ones()
    }

    pub(super) fn all(self) -> Nodes {
        self.new | self.old
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} of term {}", self.index, self.term)
    }
}

/// Completes "n1 sent n2 …".
impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let term = self.term;
        match self.body {
            Body::PreVote => write!(f, "a request for a pre-vote"),
            Body::VoteRequest { last } => {
                write!(f, "a request for its vote in term {term}, with a log that ends at {last}")
            }
            Body::Vote { is_granted } => write!(f, "{} vote in term {term}", if is_granted { "its" } else { "no" }),
            Body::Append { prev, count, commit } => {
                match count {
                    0 => write!(f, "a heartbeat in term {term}")?,
                    1 => write!(f, "entry {} in term {term}, to follow {prev}", prev.index + 1)?,
                    _ => write!(
                        f,
                        "entries {} to {} in term {term}, to follow {prev}",
                        prev.index + 1,
                        prev.index + count
                    )?,
                }
                commit.map_or(Ok(()), |commit| write!(f, ", with the commit index {commit}"))
            }
            Body::Snapshot { last } => write!(f, "a snapshot in term {term}, up to {last}"),
            Body::Accepted { matched: Some(index) } => {
                write!(f, "an acknowledgement in term {term}, up to entry {index}")
            }
            Body::Accepted { matched: None } => write!(f, "an acknowledgement in term {term}"),
            Body::Refused { last: Some(index) } => {
                write!(f, "a refusal in term {term}, with a log up to entry {index}")
            }
            Body::Refused { last: None } => write!(f, "a refusal in term {term}"),
            Body::Other => write!(f, "an answer in term {term}"),
        }
    }
}
