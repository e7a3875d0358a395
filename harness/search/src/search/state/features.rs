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

    pub(in crate::search) fn list(&mut self, offered: &[Feature]) {
        offered.iter().for_each(|feature| _ = self.single.entry(feature.name.to_owned()).or_default());
        let possible = pairs(offered).filter(|(one, other)| one.can_be_drawn_with(other)).count();
        self.possible_pairs = self.possible_pairs.max(possible);
    }

    pub(super) fn add_trial(&mut self, results: &Results) {
        let mut used = Vec::new();
        for situation in &results.coverage {
            if let SituationKind::Feature(name) = situation.kind() {
                self.single.entry(name.to_owned()).or_default().add(situation.count > 0);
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
    pub(in crate::search) fn choose_features(&self, space: &Space, seed: u64) -> Vec<String> {
        let rng = &mut seed::rng(seed, "avoided features");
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
    fn few_trials_cover_all_pairs() {
        let feature = |name| Feature { name, group: Group { name: "", per_run: 1..=4 }, not_with: &[] };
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
            coverage.add_trial(&Results {
                coverage: coverage.choose(&offered, seed).iter().map(used).collect(),
                ..Results::default()
            });
        }
        assert_eq!((coverage.tested_pairs(), coverage.possible_pairs), (45, 45));
    }
}
