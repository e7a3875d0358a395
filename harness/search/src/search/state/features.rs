//! The features that the trials of a search have had, alone and in pairs, and the choice for the next trial.

use super::{State, Tally};
use crate::{
    checker::{Results, SituationKind},
    search::{Space, draw::Chance},
    seed,
};
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use whitewater_model::features::{self, Feature};

/// The number of random sets of which a trial gets the one with the most new pairs.
const CANDIDATES: usize = 16;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FeatureCoverage {
    /// The trials of each feature, and in how many of them it worked.
    pub single: BTreeMap<String, Tally>,
    /// The same for each variant.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    by_variant: BTreeMap<String, BTreeMap<String, Tally>>,
    /// The features that have worked together with each one, of those after it in the alphabet.
    partners: BTreeMap<String, BTreeSet<String>>,
    /// The number of pairs that a trial can have, in the variant with the most.
    pub possible_pairs: usize,
}

fn pairs<T>(all: &[T]) -> impl Iterator<Item = (&T, &T)> {
    all.iter().enumerate().flat_map(|(position, one)| all[position + 1..].iter().map(move |other| (one, other)))
}

impl FeatureCoverage {
    pub fn is_empty(&self) -> bool {
        self.single.is_empty()
    }

    pub fn tested_pairs(&self) -> usize {
        self.partners.values().map(BTreeSet::len).sum()
    }

    pub fn untested(&self) -> Vec<&str> {
        self.single.iter().filter(|(_, tally)| tally.worked == 0).map(|(name, _)| name.as_str()).collect()
    }

    /// Returns each variant with the features that keep failing in it, although they work in another.
    pub fn failing_in_variants(&self) -> impl Iterator<Item = (&str, Vec<&str>)> {
        let untested = self.untested();
        self.by_variant.iter().filter_map(move |(variant, tallies)| {
            let failing = tallies.iter().filter(|(_, tally)| tally.is_hopeless()).map(|(name, _)| name.as_str());
            let names = Vec::from_iter(failing.filter(|name| !untested.contains(name)));
            (!names.is_empty()).then_some((variant.as_str(), names))
        })
    }

    pub(in crate::search) fn list(&mut self, offered: &[Feature]) {
        offered.iter().for_each(|feature| _ = self.single.entry(feature.name.to_owned()).or_default());
        let possible = pairs(offered).filter(|(one, other)| one.can_be_drawn_with(other)).count();
        self.possible_pairs = self.possible_pairs.max(possible);
    }

    pub(in crate::search) fn add_trial(&mut self, variant: Option<&str>, results: &Results) {
        let mut used = Vec::new();
        for situation in &results.coverage {
            if let SituationKind::Feature(name) = situation.kind() {
                self.single.entry(name.to_owned()).or_default().add(situation.count > 0);
                if let Some(variant) = variant {
                    let tallies = self.by_variant.entry(variant.to_owned()).or_default();
                    tallies.entry(name.to_owned()).or_default().add(situation.count > 0);
                }
                used.extend((situation.count > 0).then(|| name.to_owned()));
            }
        }
        used.sort();
        for (one, other) in pairs(&used) {
            self.partners.entry(one.clone()).or_default().insert(other.clone());
        }
    }

    pub(super) fn merge(&mut self, other: FeatureCoverage) {
        Tally::merge(&mut self.single, other.single);
        for (variant, tallies) in other.by_variant {
            Tally::merge(self.by_variant.entry(variant).or_default(), tallies);
        }
        other.partners.into_iter().for_each(|(name, more)| self.partners.entry(name).or_default().extend(more));
        self.possible_pairs = self.possible_pairs.max(other.possible_pairs);
    }

    fn new_pairs(&self, sorted: &[String]) -> usize {
        pairs(sorted).filter(|(one, other)| self.partners.get(*one).is_none_or(|known| !known.contains(*other))).count()
    }

    fn choose(&self, offered: &[Feature], seed: u64) -> Vec<String> {
        let rng = &mut seed::rng(seed, "features");
        (0..CANDIDATES).map(|_| features::draw(offered, rng)).max_by_key(|it| self.new_pairs(it)).unwrap_or_default()
    }
}

impl State {
    /// Most trials lack the features that the server refuses, and one that each finding needs, so that it hides no other.
    ///
    /// Half of the trials with faults have none. Maintenance forces data to the disk, which hides a missing sync, and the bug
    /// of a feature can end a trial before its faults.
    pub(in crate::search) fn choose_features(&self, space: &Space, seed: u64, has_faults: bool) -> Vec<String> {
        let rng = &mut seed::rng(seed, "avoided features");
        if has_faults && rng.half() {
            return Vec::new();
        }
        let coverage = &self.coverage.features;
        let needed = self.findings.iter().filter_map(|finding| finding.features.as_ref());
        let mut avoided = Vec::from_iter(needed.filter_map(|features| features.needed.choose(rng)));
        avoided.extend(coverage.single.iter().filter(|(_, tally)| tally.is_hopeless()).map(|(name, _)| name));
        avoided.retain(|_| rng.often());
        let mut offered = space.profile.features.clone();
        offered.retain(|feature| avoided.iter().all(|name| *name != feature.name));
        coverage.choose(&offered, seed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::Situation;
    use whitewater_model::features::Group;

    #[test]
    fn a_feature_that_works_in_only_one_variant_is_named_for_the_other() {
        let mut coverage = FeatureCoverage::default();
        let used = |name, count| Situation { name: SituationKind::Feature(name).name(), summary: String::new(), count };
        for (variant, count) in [("single", 1), ("cluster", 0)].repeat(10) {
            let results = Results { coverage: vec![used("two-phase", count), used("merge", 0)], ..Results::default() };
            coverage.add_trial(Some(variant), &results);
        }
        assert_eq!(coverage.untested(), ["merge"]);
        assert_eq!(Vec::from_iter(coverage.failing_in_variants()), [("cluster", vec!["two-phase"])]);
    }

    #[test]
    fn few_trials_cover_all_pairs() {
        let feature = |name| Feature::new(name, Group { name: "", per_run: 1..=4 });
        let offered = Vec::from_iter("a b c d e f g h i j".split(' ').map(feature));
        let mut coverage = FeatureCoverage::default();
        coverage.list(&offered);
        // Random sets would need about 80.
        for seed in 0..25 {
            let used = |name: &String| Situation {
                name: SituationKind::Feature(name).name(),
                summary: String::new(),
                count: 1,
            };
            coverage.add_trial(
                None,
                &Results { coverage: coverage.choose(&offered, seed).iter().map(used).collect(), ..Results::default() },
            );
        }
        assert_eq!((coverage.tested_pairs(), coverage.possible_pairs), (45, 45));
    }
}
