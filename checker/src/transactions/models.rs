//! Consistency models, and which of them a history may still satisfy.
//!
//! The relations between the models follow Adya's thesis, Cerone and Gotsman (PODC 2016) for snapshot isolation, and
//! Daudjee and Salem (VLDB 2006) for sessions. Predicates are not supported here.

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
