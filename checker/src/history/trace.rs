//! The trace that a node writes of its own protocol, with one JSON object per line. A node writes each line before it
//! sends anything that depends on the event, so that the line survives `kill -9`. Any Raft implementation can write
//! such a trace and be checked with it.
//!
//! Every line has `t`, the time in ns on the machine's `CLOCK_MONOTONIC` (the same for all nodes on a machine), and
//! `e`, the kind of event. Hashes are running hashes: `hash(i) = H(hash(i-1), term(i), payload(i))` with `hash(0) = 0`,
//! written as 16 hexadecimal digits. So two logs agree up to an entry exactly if their hashes at that entry are equal.
//! H can be any 64-bit hash function, as long as all nodes of a cluster use the same one.
//!
//! A line may be incomplete if the process was killed. It is then followed by the end of the file or by a `start`.
//!
//! ```text
//! {"t":81,"e":"start","version":2,"node":"n1","term":3,"vote":"n2","last":7,"hash":"00c0ffee00c0ffee"}
//! {"t":81,"e":"configuration","index":0,"voters":["n1","n2","n3"],"outgoing":[],"learners":[]}
//! {"t":82,"e":"role","role":"candidate","term":4}
//! {"t":83,"e":"vote","term":4,"for":"n1"}
//! {"t":84,"e":"role","role":"leader","term":4}
//! {"t":85,"e":"append","first":8,"terms":[[4,2]],"hashes":["8f…","a1…"]}
//! {"t":86,"e":"truncate","from":9}
//! {"t":87,"e":"ack","term":4,"index":8}
//! {"t":88,"e":"commit","term":4,"index":8}
//! {"t":89,"e":"apply","index":8,"hash":"8f…"}
//! {"t":90,"e":"compact","index":8,"term":4,"hash":"8f…"}
//! {"t":91,"e":"install","index":20,"term":5,"hash":"37…"}
//! {"t":92,"e":"configuration","index":20,"voters":["n1","n4"],"outgoing":["n1","n2"],"learners":["n3"]}
//! {"t":93,"e":"stop"}
//! ```
//!
//! Version 1 has no `compact`, `install` and `configuration`. If a trace has no `configuration`, all nodes of the run
//! are taken as voters.

mod line;

#[doc(hidden)]
pub use crate::deprecated::trace::*;
use serde::{Deserialize, Serialize, de};

/// The version of the format, as in [`TraceEventKind::Start`]. All earlier versions can also be read.
pub const VERSION: u32 = 2;

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct TraceEvent {
    /// The time in ns, on `CLOCK_MONOTONIC`.
    pub t: u64,
    #[serde(flatten)]
    pub kind: TraceEventKind,
}

/// An event in a node's protocol.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(tag = "e", rename_all = "lowercase")]
pub enum TraceEventKind {
    /// The process started and recovered this state from stable storage. The commit index is unknown (0) again.
    Start {
        /// The version of the format, [`VERSION`].
        version: u32,
        node: String,
        /// The recovered current term.
        term: u64,
        /// The recovered vote in that term.
        vote: Option<String>,
        /// The log index of the last recovered entry; 0 if the log is empty.
        last: u64,
        /// The running hash at `last`.
        hash: Hash,
    },
    /// The role or the term changed. The leader of a term writes this event before it appends the first entry of that
    /// term.
    Role {
        role: Role,
        /// The new term, or the current one if only the role changed.
        term: u64,
    },
    /// The node granted a vote, possibly to itself. The vote is durable, and will be sent after this event.
    Vote {
        /// The term of the vote.
        term: u64,
        /// The node that receives the vote.
        #[serde(rename = "for")]
        candidate: String,
    },
    /// Entries were appended to the log. They are not durable yet.
    Append {
        /// The log index of the first entry.
        first: u64,
        /// The terms of the entries, run-length encoded: `[[term, count], …]`.
        terms: Vec<(u64, u64)>,
        /// The running hashes, one for each entry.
        hashes: Vec<Hash>,
    },
    /// All entries from this log index on were removed, because they conflict with the leader's.
    Truncate {
        /// The log index of the first removed entry.
        from: u64,
    },
    /// The log up to `index` is durable and matches the log of the leader of `term`. After this event the node informs
    /// the leader, which may be the node itself.
    Ack {
        /// The leader's term.
        term: u64,
        /// The log index of the last entry that is durable and matches.
        index: u64,
    },
    /// The commit index increased.
    Commit {
        /// The node's current term.
        term: u64,
        /// The new commit index.
        index: u64,
    },
    /// All entries up to `index` have been applied. Their results will be sent after this event.
    Apply {
        /// The log index of the last applied entry.
        index: u64,
        /// The running hash at `index`.
        hash: Hash,
    },
    /// The node's own snapshot is complete. After this event the log on disk will begin after the last entry that the
    /// snapshot covers.
    Compact {
        /// The log index of the last entry that the snapshot covers.
        index: u64,
        /// The term of that entry.
        term: u64,
        /// The running hash at `index`.
        hash: Hash,
    },
    /// A snapshot from the leader replaced the log. The log now ends at `index`, and everything up to there is
    /// committed and applied. The snapshot is not durable yet, so the old log may return after a kill.
    Install {
        /// The log index of the last entry that the snapshot covers.
        index: u64,
        /// The term of that entry.
        term: u64,
        /// The running hash at `index`.
        hash: Hash,
    },
    /// The node uses this configuration from now on. This event directly follows the one that changed the
    /// configuration: a start, an append, a truncation that removed another configuration, or an install.
    Configuration {
        /// The log index of the configuration's entry, or of the snapshot that contained it; 0 for the initial
        /// configuration of the cluster.
        index: u64,
        /// The nodes of which a majority is needed for a decision.
        voters: Vec<String>,
        /// In a joint configuration, the voters of the old one, of which a majority is needed too; otherwise empty.
        outgoing: Vec<String>,
        /// The nodes that replicate the log but do not vote.
        learners: Vec<String>,
    },
    /// The process is shutting down regularly.
    Stop {},
}

impl TraceEventKind {
    /// Returns whether the event is only about the progress of log entries, like most events.
    pub fn is_about_entries(&self) -> bool {
        matches!(
            self,
            TraceEventKind::Append { .. }
                | TraceEventKind::Ack { .. }
                | TraceEventKind::Commit { .. }
                | TraceEventKind::Apply { .. }
        )
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The node follows a leader or waits for one.
    Follower,
    /// The node asks whether it could win an election, without starting one.
    PreCandidate,
    /// The node has started an election.
    Candidate,
    /// The node leads its term.
    Leader,
}

/// A running hash, serialized as 16 hexadecimal digits, because many JSON parsers lose the low bits of large integers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hash(pub u64);

impl std::fmt::Display for Hash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl Serialize for Hash {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Hash {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(Digits)
    }
}

/// Deserializes a hash.
struct Digits;

impl de::Visitor<'_> for Digits {
    type Value = Hash;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("16 hexadecimal digits")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Hash, E> {
        u64::from_str_radix(text, 16).map(Hash).map_err(E::custom)
    }
}
