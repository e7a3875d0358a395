//! Finds the faults and SQL features that a failed run used and its replays skipped. `replay` then exits with 4, not 0.

use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::{
    checker::{Results, SituationKind},
    exit::Exit,
    history::{Effect, Fault},
    words::plural,
};

pub struct Omissions<'a> {
    recorded: &'a Results,
    /// A phrase for each omission of the passing replay that has the fewest. A bug may need all its faults in one run, so
    /// replays cannot make up for each other.
    fewest: Option<Vec<String>>,
}

impl<'a> Omissions<'a> {
    pub fn of(recorded: &'a Results) -> Omissions<'a> {
        Omissions { recorded, fewest: None }
    }

    pub fn note(&mut self, exit: Exit, replay: &Results) {
        if exit == Exit::Valid {
            let phrases = [self.features(replay), self.faults(replay)].concat();
            self.fewest = self.fewest.take().into_iter().chain([phrases]).min_by_key(Vec::len);
        }
    }

    pub fn phrases(&self) -> &[String] {
        self.fewest.as_deref().unwrap_or_default()
    }

    fn features(&self, replay: &Results) -> Vec<String> {
        let unused = unused_features(replay);
        unused.difference(&unused_features(self.recorded)).map(|name| format!("the feature {name}")).collect()
    }

    /// A fault counts even without a measured effect, because that often depends on timing.
    fn faults(&self, replay: &Results) -> Vec<String> {
        let injected = by_kind(&replay.faults, |effect| effect != Effect::Skipped);
        let mut phrases = Vec::new();
        for (kind, count) in by_kind(&self.recorded.faults, |effect| effect == Effect::Installed) {
            let skipped = count.saturating_sub(injected.get(&kind).copied().unwrap_or_default());
            if skipped > 0 {
                phrases.push(format!("{} of nemesis {}", plural(skipped as u64, "fault", "faults"), kind.0));
            }
        }
        phrases
    }
}

fn by_kind(faults: &[Fault], is_counted: impl Fn(Effect) -> bool) -> BTreeMap<(String, String), usize> {
    let mut counts = BTreeMap::new();
    for fault in faults.iter().filter(|fault| is_counted(fault.evidence.effect)) {
        *counts.entry((fault.nemesis.clone(), fault.kind.clone())).or_default() += 1;
    }
    counts
}

fn unused_features(results: &Results) -> BTreeSet<&str> {
    let unreached = results.coverage.iter().filter(|situation| situation.count == 0);
    let features = unreached.filter_map(|situation| match situation.kind() {
        SituationKind::Feature(name) => Some(name),
        _ => None,
    });
    features.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use whitewater_model::{checker::Situation, history::Evidence};

    fn with_faults(nemeses: &[&str]) -> Results {
        let fault = |nemesis: &&str| Fault {
            nemesis: (*nemesis).to_owned(),
            evidence: Evidence { effect: Effect::Installed, ..Evidence::default() },
            ..Fault::default()
        };
        Results { faults: nemeses.iter().map(fault).collect(), ..Results::default() }
    }

    #[test]
    fn one_passing_replay_must_have_all_faults() {
        let recorded = with_faults(&["kill", "power"]);
        let mut omissions = Omissions::of(&recorded);
        omissions.note(Exit::Valid, &with_faults(&["kill"]));
        omissions.note(Exit::Valid, &with_faults(&["power"]));
        omissions.note(Exit::Nothing, &recorded);
        assert_eq!(omissions.phrases(), ["1 fault of nemesis power"]);
        omissions.note(Exit::Valid, &recorded);
        assert!(omissions.phrases().is_empty());
    }

    #[test]
    fn only_a_feature_that_the_failed_run_has_used_is_missed() {
        let used = |name, count| Situation { name: SituationKind::Feature(name).name(), summary: String::new(), count };
        let run = |merges| Results { coverage: vec![used("merge", merges), used("cursor", 0)], ..Results::default() };
        let recorded = run(5);
        let mut omissions = Omissions::of(&recorded);
        omissions.note(Exit::Valid, &run(0));
        assert_eq!(omissions.phrases(), ["the feature merge"]);
    }
}
