//! Which consistency models a history violates, according to its anomalies.

use super::anomaly::{Anomaly, Class, Order};
use super::models::Model;

/// The models that a history violates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Broken(Vec<Model>);

impl Broken {
    /// Adds the models that an anomaly rules out. Returns whether any of them is new.
    pub fn add(&mut self, anomaly: Anomaly, inferred: bool) -> bool {
        let before = self.0.len();
        for &model in ruling_out(anomaly, inferred) {
            if !self.has(model) {
                self.0.push(model);
            }
        }
        self.close();
        self.0.len() > before
    }

    /// Adds all models.
    pub(super) fn add_all(&mut self) {
        self.0 = Model::ALL.into();
    }

    /// Adds all models that imply a violated one.
    fn close(&mut self) {
        for model in Model::ALL {
            if self.any(model.contains()) && !self.has(model) {
                self.0.push(model);
            }
        }
    }

    /// Returns whether the history violates this model.
    pub fn has(&self, model: Model) -> bool {
        self.0.contains(&model)
    }

    fn any(&self, models: &[Model]) -> bool {
        models.iter().any(|model| self.0.contains(model))
    }

    /// Returns the weakest models that the history violates.
    pub fn weakest(&self) -> Vec<Model> {
        let mut weakest: Vec<Model> = self.0.iter().copied().filter(|model| !self.any(model.contains())).collect();
        weakest.sort_unstable();
        weakest
    }

    /// Returns the strongest models that the history may satisfy, according to the anomalies found so far.
    pub fn strongest_left(&self) -> Vec<Model> {
        let left: Vec<Model> = Model::ALL.into_iter().filter(|model| !self.0.contains(model)).collect();
        left.iter().copied().filter(|model| !left.iter().any(|other| other.contains().contains(model))).collect()
    }
}

/// Returns whether an anomaly breaks the promise of a model. No promise allows a value that no client wrote, although the
/// definition of read-uncommitted says nothing about reads. For `inferred`, see [`ruling_out`].
pub(super) fn forbids(model: Model, anomaly: Anomaly, inferred: bool) -> bool {
    anomaly == Anomaly::GarbageRead || ruling_out(anomaly, inferred).iter().any(|weakest| model.implies(*weakest))
}

/// Returns the weakest models that rule out an anomaly.
///
/// `inferred` tells whether the order of versions was inferred from transactions that read one version and wrote the
/// next, as it is for registers. Such an order is certain only from read-committed on: if the version that was read
/// were later than the one that was written, its writer and this transaction would form a cycle of ww and wr.
pub fn ruling_out(anomaly: Anomaly, inferred: bool) -> &'static [Model] {
    use Model::*;
    match anomaly {
        Anomaly::Cycle(Class::G0, Order::Plain) if inferred => &[ReadCommitted],
        Anomaly::DuplicateElements | Anomaly::ReorderedAppends | Anomaly::Cycle(Class::G0, Order::Plain) => {
            &[ReadUncommitted]
        }
        Anomaly::PredicateMismatch => &[ReadUncommitted],
        // Repeatable-read locks the rows that were read, and not the predicates.
        Anomaly::Phantom(Class::GSingle, Order::Plain) => &[ConsistentView],
        Anomaly::Phantom(Class::GNonadjacent, Order::Plain) => &[SnapshotIsolation],
        Anomaly::Phantom(_, Order::Plain) => &[Serializable],
        Anomaly::Phantom(class, order) => ruling_out(Anomaly::Cycle(class, order), inferred),
        Anomaly::StaleRead | Anomaly::NonMonotonicView => &[StrongSnapshotIsolation],
        Anomaly::NoOrder(model) => Model::ALL.iter().find(|other| **other == model).map_or(&[], std::slice::from_ref),
        Anomaly::IncompatibleOrder
        | Anomaly::CyclicVersions(Order::Plain)
        | Anomaly::GarbageRead
        | Anomaly::FutureRead
        | Anomaly::AbortedRead
        | Anomaly::IntermediateRead
        | Anomaly::DirtyUpdate
        | Anomaly::DuplicateDeletion
        | Anomaly::Cycle(Class::G1c, Order::Plain)
        // Adya's definition of a history excludes transactions that miss their own last write. Read-uncommitted says
        // nothing about reads.
        | Anomaly::Internal => &[ReadCommitted],
        // These are G-single cycles: a transaction missed a write that it also depends on, because it read or replaced
        // the version written.
        Anomaly::LostUpdate
        | Anomaly::Unrepeatable
        | Anomaly::FracturedRead
        | Anomaly::Cycle(Class::GSingle, Order::Plain) => &[ConsistentView, RepeatableRead],
        Anomaly::Cycle(Class::GNonadjacent, Order::Plain) => &[RepeatableRead, SnapshotIsolation],
        Anomaly::Cycle(Class::G2Item, Order::Plain) => &[RepeatableRead],
        Anomaly::Cycle(Class::G2Item, Order::Process) => &[StrongSessionSerializable],
        // Under snapshot isolation, transactions that are connected without two consecutive rw commit in that order.
        Anomaly::Cycle(_, Order::Process) => &[StrongSessionSnapshotIsolation],
        Anomaly::Cycle(Class::G2Item, Order::RealTime) => &[StrictSerializable],
        // A strong snapshot includes the newest version of all transactions that have ended, so versions are in
        // real-time order.
        Anomaly::Cycle(_, Order::RealTime) | Anomaly::CyclicVersions(Order::Process | Order::RealTime) => {
            &[StrongSnapshotIsolation]
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Model::*;

    fn of(anomalies: &[Anomaly]) -> (Vec<Model>, Vec<Model>) {
        let mut broken = Broken::default();
        for &anomaly in anomalies {
            broken.add(anomaly, false);
        }
        let (mut weakest, mut left) = (broken.weakest(), broken.strongest_left());
        weakest.sort();
        left.sort();
        (weakest, left)
    }

    #[test]
    fn what_is_broken_breaks_all_that_is_stronger() {
        assert_eq!(of(&[]), (vec![], vec![StrictSerializable]));
        assert_eq!(of(&[Anomaly::DuplicateElements]), (vec![ReadUncommitted], vec![]));
        assert_eq!(of(&[Anomaly::AbortedRead]), (vec![ReadCommitted], vec![ReadUncommitted]));
        let write_skew = Anomaly::Cycle(Class::G2Item, Order::Plain);
        assert_eq!(of(&[write_skew]), (vec![RepeatableRead], vec![StrongSnapshotIsolation]));
        let read_skew = Anomaly::Cycle(Class::GSingle, Order::Plain);
        assert_eq!(of(&[read_skew, write_skew]), (vec![ConsistentView, RepeatableRead], vec![ReadCommitted]));
        let stale = Anomaly::Cycle(Class::GSingle, Order::RealTime);
        assert_eq!(of(&[stale]), (vec![StrongSnapshotIsolation], vec![StrongSessionSerializable]));
        let late = Anomaly::Cycle(Class::G2Item, Order::RealTime);
        assert_eq!(of(&[late]), (vec![StrictSerializable], vec![StrongSnapshotIsolation, StrongSessionSerializable]));
    }

    /// Each row is a model, and each column a model that it may imply, both in the order of `ALL`.
    #[test]
    fn every_pair_of_models() {
        let contains = [
            "x.........",
            "xx........",
            "xxx.......",
            "xx.x......",
            "xxx.x.....",
            "xxx.xx....",
            "xxx.xxx...",
            "xxxxx..x..",
            "xxxxxx.xx.",
            "xxxxxxxxxx",
        ];
        for (weaker, column) in Model::ALL.into_iter().zip(0..) {
            let mut broken = Broken(vec![weaker]);
            broken.close();
            for (stronger, row) in Model::ALL.into_iter().zip(contains) {
                assert_eq!(broken.has(stronger), &row[column..=column] == "x", "{stronger:?} and {weaker:?}");
            }
        }
    }

    /// Each row is an anomaly, and each column shows whether it breaks a model, in the order of `ALL`. Registers differ
    /// from lists in one row.
    #[test]
    fn every_anomaly_and_every_model() {
        use Anomaly::*;
        use Class::*;
        use Order::*;
        let rows = [
            (DuplicateElements, "xxxxxxxxxx"),
            (ReorderedAppends, "xxxxxxxxxx"),
            (Cycle(G0, Plain), "xxxxxxxxxx"),
            (IncompatibleOrder, ".xxxxxxxxx"),
            (CyclicVersions(Plain), ".xxxxxxxxx"),
            (GarbageRead, ".xxxxxxxxx"),
            (FutureRead, ".xxxxxxxxx"),
            (Internal, ".xxxxxxxxx"),
            (AbortedRead, ".xxxxxxxxx"),
            (IntermediateRead, ".xxxxxxxxx"),
            (DirtyUpdate, ".xxxxxxxxx"),
            (Cycle(G1c, Plain), ".xxxxxxxxx"),
            (Unrepeatable, "..xxxxxxxx"),
            (LostUpdate, "..xxxxxxxx"),
            (FracturedRead, "..xxxxxxxx"),
            (NoOrder(SnapshotIsolation), "....xxxxxx"),
            (Cycle(GSingle, Plain), "..xxxxxxxx"),
            (Cycle(GNonadjacent, Plain), "...xxxxxxx"),
            (Cycle(G2Item, Plain), "...x...xxx"),
            (Phantom(GSingle, Plain), "..x.xxxxxx"),
            (Phantom(GNonadjacent, Plain), "....xxxxxx"),
            (Phantom(G2Item, Plain), ".......xxx"),
            (Cycle(G0, Process), ".....xx.xx"),
            (Cycle(G1c, Process), ".....xx.xx"),
            (Cycle(GSingle, Process), ".....xx.xx"),
            (Cycle(GNonadjacent, Process), ".....xx.xx"),
            (Cycle(G2Item, Process), "........xx"),
            (CyclicVersions(RealTime), "......x..x"),
            (Cycle(G0, RealTime), "......x..x"),
            (Cycle(G1c, RealTime), "......x..x"),
            (Cycle(GSingle, RealTime), "......x..x"),
            (Cycle(GNonadjacent, RealTime), "......x..x"),
            (Cycle(G2Item, RealTime), ".........x"),
        ];
        for (anomaly, breaks) in rows {
            for inferred in [false, true] {
                // For registers, the order of versions is known only if all reads were of committed writes.
                let breaks = if inferred && anomaly == Cycle(G0, Plain) { ".xxxxxxxxx" } else { breaks };
                let mut broken = Broken::default();
                broken.add(anomaly, inferred);
                let found: String = Model::ALL.iter().map(|&model| if broken.has(model) { 'x' } else { '.' }).collect();
                assert_eq!(found, breaks, "{anomaly:?}, inferred: {inferred}");
            }
        }
    }

    #[test]
    fn an_anomaly_that_says_nothing_new_is_told_from_one_that_does() {
        let mut broken = Broken::default();
        assert!(broken.add(Anomaly::Cycle(Class::G2Item, Order::Plain), false));
        assert!(!broken.add(Anomaly::Cycle(Class::G2Item, Order::RealTime), false));
        assert!(broken.add(Anomaly::Cycle(Class::GSingle, Order::RealTime), false));
    }
}
