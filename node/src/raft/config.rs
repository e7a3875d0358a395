//! The settings of the consensus core, and the state that it starts from.

use super::{
    bug::Bugs,
    configuration::Configuration,
    progress::Window,
    read::ReadMode,
    types::{Entry, HardState, NodeId, Snapshot},
};

/// The most entries that the core hands out to be applied in one [`super::Ready`], and about the most that it sends to a
/// follower between two ticks. Copying them takes less than a millisecond.
pub const BURST_ENTRIES: usize = 2048;

/// A point in time, in the same unit as the timeouts of the [`Config`]. The server uses milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticks(pub u64);

impl std::ops::Add<u64> for Ticks {
    type Output = Ticks;
    fn add(self, ticks: u64) -> Ticks {
        Ticks(self.0.saturating_add(ticks))
    }
}

/// The settings of a node's consensus core.
#[derive(Clone, Debug)]
pub struct Config {
    pub id: NodeId,
    /// The initial configuration of the cluster. It is empty for a node that joins the cluster later: that node
    /// receives the configuration from the leader.
    pub founders: Configuration,
    /// The shortest and the longest election timeout, in ticks. Each timeout is drawn at random from this range
    /// (section 5.2).
    pub election_timeout: (u64, u64),
    /// The interval between a leader's heartbeats, in ticks.
    pub heartbeat: u64,
    /// The seed of the random election timeouts. Nodes need different seeds: with equal timeouts, their votes would be
    /// split again and again.
    pub seed: u64,
    /// The approximate limit for the entries in one append, in bytes.
    pub append_bytes_max: usize,
    /// The limit for the appends in flight to one follower.
    pub window: Window,
    /// The limit for the leader's uncommitted entries, in bytes. Beyond it, the leader rejects new proposals.
    pub uncommitted_bytes_max: usize,
    /// The approximate limit for the committed entries in one [`super::Ready`], in bytes.
    pub committed_bytes_max: usize,
    /// The approximate size of the entries that stay in memory although a snapshot includes their effect, in bytes. The
    /// leader sends them to followers that are slightly behind, which then need no snapshot.
    pub log_bytes_kept: usize,
    /// The maximum number of entries that a learner may be behind the leader when it becomes a voter.
    pub promotion_lag_max: u64,
    pub reads: ReadMode,
    /// Whether the core emits the events `Append`, `Ack` and `Commit`. They cost time for every entry.
    pub is_traced: bool,
    /// The seeded bugs that are switched on.
    pub bugs: Bugs,
}

impl Config {
    /// Returns the default settings: election timeouts of 150–300 ticks, and a heartbeat every 50 ticks.
    pub fn new(id: NodeId, voters: impl IntoIterator<Item = NodeId>) -> Config {
        Config {
            id,
            founders: Configuration::of(voters),
            election_timeout: (150, 300),
            heartbeat: 50,
            seed: id.0,
            // Small enough that building one message does not delay the others. A follower that is far behind gets many
            // messages.
            append_bytes_max: 128 << 10,
            // Well above the number of appends in flight to a distant follower, and above the bytes replicated in one
            // second.
            window: Window { appends: 1024, bytes: 16 << 20 },
            uncommitted_bytes_max: 64 << 20,
            committed_bytes_max: 16 << 20,
            log_bytes_kept: 8 << 20,
            promotion_lag_max: 1000,
            reads: ReadMode::Index,
            is_traced: true,
            bugs: Bugs::default(),
        }
    }

    /// Returns for how many ticks after each append this node votes for no candidate other than the leader.
    pub fn promise(&self) -> u64 {
        if self.reads == ReadMode::Lease { self.election_timeout.0 } else { 0 }
    }
}

/// The state that a node has recovered from stable storage.
#[derive(Clone, Debug, Default)]
pub struct Start {
    pub hard_state: HardState,
    /// The snapshot that the log begins after. The state machine has already been restored from it.
    pub snapshot: Option<Snapshot>,
    /// The log entries after the snapshot.
    pub entries: Vec<Entry>,
    /// The longest promise ([`Config::promise`]) that may still be in force from before the start, in ticks.
    pub promised: u64,
}
