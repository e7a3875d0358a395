//! Consistency models, and which of them a history may still satisfy.
//!
//! The relations between the models follow Adya's thesis, Cerone and Gotsman (PODC 2016) for snapshot isolation, and
//! Daudjee and Salem (VLDB 2006) for sessions.

#[doc(hidden)]
pub use super::broken::Broken;

/// A consistency model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Model {
    /// PL-1: writes have an order.
    ReadUncommitted,
    /// PL-2: transactions read only committed writes.
    ReadCommitted,
    /// PL-2+: each transaction reads from a consistent state.
    ConsistentView,
    /// PL-2.99: serializable, except for predicates.
    RepeatableRead,
    /// Each transaction reads from a snapshot, and of two concurrent transactions that write the same key one fails.
    SnapshotIsolation,
    /// Snapshot isolation in which a snapshot includes all earlier transactions of the same process.
    StrongSessionSnapshotIsolation,
    /// Snapshot isolation in which a snapshot includes all transactions that ended before this one began.
    StrongSnapshotIsolation,
    /// PL-3: all transactions have an order.
    Serializable,
    /// Serializable in an order that agrees with the order of each process.
    StrongSessionSerializable,
    /// Serializable in an order that agrees with real time.
    StrictSerializable,
}

use Model::{
    ConsistentView, ReadCommitted, ReadUncommitted, RepeatableRead, Serializable, SnapshotIsolation,
    StrictSerializable, StrongSessionSerializable, StrongSessionSnapshotIsolation, StrongSnapshotIsolation,
};

impl Model {
    /// All models. Each comes after the weaker models that it implies.
    pub const ALL: [Model; 10] = [
        ReadUncommitted,
        ReadCommitted,
        ConsistentView,
        RepeatableRead,
        SnapshotIsolation,
        StrongSessionSnapshotIsolation,
        StrongSnapshotIsolation,
        Serializable,
        StrongSessionSerializable,
        StrictSerializable,
    ];

    /// Returns the name that Jepsen uses.
    pub fn name(self) -> &'static str {
        match self {
            ReadUncommitted => "read-uncommitted",
            ReadCommitted => "read-committed",
            ConsistentView => "consistent-view",
            RepeatableRead => "repeatable-read",
            SnapshotIsolation => "snapshot-isolation",
            StrongSessionSnapshotIsolation => "strong-session-snapshot-isolation",
            StrongSnapshotIsolation => "strong-snapshot-isolation",
            Serializable => "serializable",
            StrongSessionSerializable => "strong-session-serializable",
            StrictSerializable => "strict-serializable",
        }
    }

    /// Describes in a sentence what the model demands.
    pub fn summary(self) -> &'static str {
        match self {
            ReadUncommitted => "transactions do not write over each other in a cycle (G0), and read no invented value",
            ReadCommitted => "transactions read only what others have committed (no G0 or G1)",
            ConsistentView => "read-committed, without read skew (G-single) or lost updates",
            RepeatableRead => {
                "Adya's: serializable except for predicates; PostgreSQL's level of this name is snapshot-isolation"
            }
            SnapshotIsolation => "each transaction reads from a snapshot; write skew (G2-item) is allowed",
            StrongSessionSnapshotIsolation => {
                "snapshot-isolation, and a snapshot has the earlier transactions of its session"
            }
            StrongSnapshotIsolation => "snapshot-isolation, and a snapshot has all transactions that had ended",
            Serializable => "all transactions have an order, which may differ from real time",
            StrongSessionSerializable => "serializable in an order that keeps the order of each session",
            StrictSerializable => "serializable in an order that agrees with real time",
        }
    }

    /// Returns whether every history that satisfies this model satisfies the other one too.
    pub fn implies(self, other: Model) -> bool {
        self == other || self.contains().iter().any(|weaker| weaker.implies(other))
    }

    /// Returns the next weaker models. Every history that satisfies this model satisfies them too.
    pub(super) fn contains(self) -> &'static [Model] {
        match self {
            ReadUncommitted => &[],
            ReadCommitted => &[ReadUncommitted],
            ConsistentView | RepeatableRead => &[ReadCommitted],
            SnapshotIsolation => &[ConsistentView],
            StrongSessionSnapshotIsolation => &[SnapshotIsolation],
            StrongSnapshotIsolation => &[StrongSessionSnapshotIsolation],
            Serializable => &[RepeatableRead, SnapshotIsolation],
            StrongSessionSerializable => &[Serializable, StrongSessionSnapshotIsolation],
            StrictSerializable => &[StrongSessionSerializable, StrongSnapshotIsolation],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_model_comes_after_those_that_it_contains() {
        let place = |model: &Model| Model::ALL.iter().position(|other| other == model);
        assert!(Model::ALL.iter().all(|model| model.contains().iter().all(|weaker| place(weaker) < place(model))));
    }
}
