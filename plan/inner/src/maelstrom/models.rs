//! The consistency models of Elle, which `--consistency-models` takes, and how each is checked here.

use whitewater_model::{
    checker::transactions::models::Model::{self, *},
    nearest,
};

/// How far the check of a model goes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reach {
    /// As far as Maelstrom's, which misses some of what the model forbids.
    Partial,
    /// Maelstrom looks for the same anomalies, and may find more of them.
    Weaker,
    /// Maelstrom looks for nothing.
    Unchecked,
    /// As far as the model's definition.
    Whole,
}

const INTERNAL: &str = "internal";
const LOST_UPDATE: &str = "lost-update";

/// The models without a promise of their own: their names, a promise that they imply, and the further anomalies that Elle
/// forbids under them.
const BETWEEN: [(&[&str], Model, &[&str], Reach); 10] = [
    (&["cursor-stability", "PL-CS"], ReadCommitted, &[LOST_UPDATE], Reach::Whole),
    (
        &["monotonic-atomic-view", "monotonic-view", "PL-2L", "monotonic-snapshot-read", "PL-MSR"],
        ReadCommitted,
        &[],
        Reach::Partial,
    ),
    (&["read-atomic", "causal-cerone", "prefix"], ReadCommitted, &[INTERNAL], Reach::Partial),
    (&["update-atomic", "parallel-snapshot-isolation"], ReadCommitted, &[INTERNAL, LOST_UPDATE], Reach::Partial),
    (&["forward-consistent-view", "PL-FCV", "update-serializable", "PL-3U"], ConsistentView, &[], Reach::Partial),
    (&["strong-session-read-uncommitted", "strong-session-PL-1"], ReadUncommitted, &["G0-process"], Reach::Weaker),
    (&["strong-read-uncommitted", "strong-PL-1"], ReadUncommitted, &["G0-process", "G0-realtime"], Reach::Weaker),
    (
        &["strong-session-read-committed", "strong-session-PL-2"],
        ReadCommitted,
        &["G0-process", "G1c-process"],
        Reach::Weaker,
    ),
    (
        &["strong-read-committed", "strong-PL-2"],
        ReadCommitted,
        &["G0-process", "G1c-process", "G0-realtime", "G1c-realtime"],
        Reach::Weaker,
    ),
    (
        &[
            "view-serializable",
            "session-serializable",
            "1SR",
            "linearizable",
            "sequential",
            "causal",
            "PRAM",
            "writes-follow-reads",
            "monotonic-reads",
            "monotonic-writes",
            "read-your-writes",
        ],
        ReadUncommitted,
        &[],
        Reach::Unchecked,
    ),
];

/// Other names of the promises.
const ALIASES: [(&str, Model); 9] = [
    ("PL-1", ReadUncommitted),
    ("PL-2", ReadCommitted),
    ("PL-2+", ConsistentView),
    ("PL-2.99", RepeatableRead),
    ("PL-SI", SnapshotIsolation),
    ("PL-3", Serializable),
    ("conflict-serializable", Serializable),
    ("PL-SS", StrictSerializable),
    ("strong-serializable", StrictSerializable),
];

/// Elle forbids these under each model that it checks. In registers, it takes a read to precede a write of the same
/// transaction, which the promise `read-uncommitted` does not.
const ALWAYS: [&str; 2] = ["G0", "cyclic-versions"];

/// The check of some models.
pub struct Demand {
    pub promise: Model,
    /// The anomalies that fail a run although the promise allows them.
    pub forbidden: Vec<String>,
    /// Whether Maelstrom looks for any anomaly under these models.
    pub is_checked_there: bool,
    /// A sentence for each model that is not checked completely.
    pub warnings: Vec<String>,
}

impl Demand {
    /// # Errors
    /// If Elle has no model with one of these names. The error is a sentence that suggests the nearest one.
    pub fn of(names: &[String]) -> Result<Demand, String> {
        let promises = Model::ALL.map(|model| (model.name(), model)).into_iter().chain(ALIASES);
        let between = BETWEEN.into_iter().flat_map(|(names, model, anomalies, reach)| {
            names.iter().map(move |name| (*name, model, anomalies, reach))
        });
        let known = Vec::from_iter(promises.map(|(name, model)| (name, model, &[][..], Reach::Whole)).chain(between));
        let find = |name: &str| {
            known.iter().find(|(known, ..)| *known == name).ok_or_else(|| {
                let hint = nearest(name, known.iter().map(|(name, ..)| *name));
                format!("--consistency-models: no model is named `{name}`{hint}")
            })
        };
        let models = names.iter().map(|name| find(name.trim())).collect::<Result<Vec<_>, _>>()?;
        // Each model comes after those that it implies.
        let promise = models.iter().map(|(_, model, ..)| *model).max().unwrap_or(StrictSerializable);
        let is_checked_there = models.is_empty() || models.iter().any(|(.., reach)| *reach != Reach::Unchecked);
        let always = ALWAYS.iter().filter(|_| is_checked_there && promise == ReadUncommitted);
        let mut forbidden = Vec::from_iter(models.iter().flat_map(|it| it.2).chain(always).map(|it| (*it).to_owned()));
        forbidden.sort();
        forbidden.dedup();
        let besides = if forbidden.is_empty() { String::new() } else { format!(" without {}", forbidden.join(", ")) };
        let warning = |(name, model, _, reach): &&(&str, Model, &[&str], Reach)| {
            let comparison = match reach {
                _ if !promise.implies(*model) => "; test the models one after the other",
                _ if promise == StrictSerializable => return None,
                Reach::Partial if promise.implies(Serializable) => return None,
                Reach::Whole => return None,
                Reach::Partial => ", as in Maelstrom",
                Reach::Weaker => "; Maelstrom may find more",
                Reach::Unchecked => "; Maelstrom checks nothing under this name",
            };
            Some(format!(
                "{name} is not checked completely: the run is judged as {}{besides}{comparison}",
                promise.name()
            ))
        };
        Ok(Demand { promise, is_checked_there, warnings: models.iter().filter_map(warning).collect(), forbidden })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn demand(names: &str) -> (Model, String, usize) {
        let demand = Demand::of(&Vec::from_iter(names.split(',').map(str::to_owned))).expect("known models");
        (demand.promise, demand.forbidden.join(" "), demand.warnings.len())
    }

    #[test]
    fn a_model_is_checked_exactly_or_has_a_warning() {
        assert_eq!(demand("PL-SI , read-committed"), (SnapshotIsolation, String::new(), 0));
        assert_eq!(demand("cursor-stability"), (ReadCommitted, LOST_UPDATE.to_owned(), 0));
        assert_eq!(demand("read-uncommitted"), (ReadUncommitted, "G0 cyclic-versions".to_owned(), 0));
        assert_eq!(demand("monotonic-atomic-view"), (ReadCommitted, String::new(), 1));
        assert_eq!(demand("causal"), (ReadUncommitted, String::new(), 1));
        assert_eq!(demand("serializable,strong-snapshot-isolation"), (Serializable, String::new(), 1));
        let error = Demand::of(&["read-atomik".to_owned()]).err();
        assert!(error.is_some_and(|error| error.ends_with("did you mean `read-atomic`?")));
    }
}
