//! Removes the features that a violation does not need.
//!
//! One trial that shows the violation without some features proves that these are not needed. The opposite is never proved,
//! because a rare violation is missed with any features. So a feature counts as needed only if trials with it have shown the
//! violation so often that the misses without it are hardly chance, by Fisher's exact test.

use crate::statistics::Rate;
use serde::{Deserialize, Serialize};

/// The greatest probability that the misses without a feature are chance.
const CHANCE_MAX: f64 = 0.01;
/// The number of misses after which a feature stays in doubt.
const MISSES_MAX: u32 = 10;

/// The features of the smallest run that has shown a violation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NeededFeatures {
    pub kept: Vec<String>,
    /// Those of them without which it did not come back. Another feature may still stand in for one.
    pub needed: Vec<String>,
}

impl NeededFeatures {
    pub(crate) fn are_among(&self, features: &[String]) -> bool {
        is_part(&self.needed, features)
    }
}

pub(crate) struct FeatureReduction {
    first: Vec<String>,
    kept: Vec<String>,
    /// The features of each trial, and whether it has shown the violation. The first run is not among them.
    trials: Vec<(Vec<String>, bool)>,
    own_trials: usize,
}

fn is_part(part: &[String], whole: &[String]) -> bool {
    part.iter().all(|name| whole.contains(name))
}

impl FeatureReduction {
    pub fn new(features: &[String]) -> FeatureReduction {
        FeatureReduction { first: features.to_vec(), kept: features.to_vec(), trials: Vec::new(), own_trials: 0 }
    }

    /// Returns the features of the next trial.
    pub fn next(&self) -> Option<Vec<String>> {
        let sizes = [1, 2, 4].into_iter().map(|parts| self.kept.len().div_ceil(parts)).filter(|size| *size > 1);
        let parts = sizes.flat_map(|size| self.kept.chunks(size)).map(|removed| self.without(removed));
        let mut coarse = self.common().into_iter().chain(parts);
        if let untried @ Some(_) = coarse.find(|part| {
            !self.trials.iter().any(|(had, shown)| !shown && is_part(part, had) && is_part(had, &self.first))
        }) {
            return untried;
        }
        let doubtful = self.kept.iter().filter(|name| !self.is_needed(name)).min_by_key(|name| self.misses(name))?;
        match self.misses(doubtful) {
            MISSES_MAX.. => None,
            misses if misses > 0 && self.control().trials <= misses => Some(self.kept.clone()),
            _ => Some(self.without(std::slice::from_ref(doubtful))),
        }
    }

    /// Returns whether the trial has removed a feature.
    pub fn end(&mut self, features: &[String], has_shown: bool) -> bool {
        self.observe(features, has_shown);
        self.own_trials += 1;
        let is_smaller = has_shown && features.len() < self.kept.len();
        if is_smaller {
            self.kept = features.to_vec();
        }
        is_smaller
    }

    /// Notes a trial with the same load and faults, whose features were drawn for another purpose.
    pub fn observe(&mut self, features: &[String], has_shown: bool) {
        self.trials.push((features.to_vec(), has_shown));
    }

    pub fn trials(&self) -> usize {
        self.own_trials
    }

    /// Returns whether the violation is too rare for further trials to tell anything soon.
    pub fn is_hopeless(&self) -> bool {
        self.own_trials >= MISSES_MAX as usize && self.trials.iter().all(|(_, shown)| !shown)
    }

    /// Returns the kept features that all trials with the violation have had, if these are fewer.
    fn common(&self) -> Option<Vec<String>> {
        let mut common = self.kept.clone();
        common.retain(|name| self.trials.iter().all(|(had, shown)| !shown || had.contains(name)));
        (common.len() < self.kept.len()).then_some(common)
    }

    pub fn result(&self) -> NeededFeatures {
        let needed = self.kept.iter().filter(|name| self.is_needed(name)).cloned().collect();
        NeededFeatures { kept: self.kept.clone(), needed }
    }

    fn without(&self, removed: &[String]) -> Vec<String> {
        self.kept.iter().filter(|name| !removed.contains(name)).cloned().collect()
    }

    /// Counts the trials with all kept features.
    fn control(&self) -> Rate {
        let mut rate = Rate::default();
        self.trials.iter().filter(|(had, _)| is_part(&self.kept, had)).for_each(|(_, shown)| rate.add(*shown));
        rate
    }

    /// Counts the trials that lacked only this one of the kept features.
    fn misses(&self, name: &String) -> u32 {
        let others = self.without(std::slice::from_ref(name));
        self.trials.iter().filter(|(had, _)| !had.contains(name) && is_part(&others, had)).count() as u32
    }

    fn is_needed(&self, name: &String) -> bool {
        let (Rate { shown, trials }, misses) = (self.control(), self.misses(name));
        let chance: f64 = (0..shown).map(|hit| f64::from(trials - hit) / f64::from(trials + misses - hit)).product();
        chance <= CHANCE_MAX && self.common().is_none_or(|common| common.contains(name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed;
    use rand::RngExt;

    /// Reduces ten features, for a bug that needs `c` and `h`, and then shows at this rate.
    fn reduced(rate: f64, seed: u64) -> (NeededFeatures, usize) {
        let mut rng = seed::rng(seed, "");
        let mut reduction = FeatureReduction::new(&Vec::from_iter(('a'..='j').map(String::from)));
        while let Some(features) = reduction.next() {
            reduction.end(&features, is_part(&['c', 'h'].map(String::from), &features) && rng.random_bool(rate));
        }
        (reduction.result(), reduction.trials())
    }

    #[test]
    fn a_frequent_bug_keeps_just_its_features() {
        let (NeededFeatures { kept, needed }, trials) = reduced(1.0, 1);
        assert_eq!([kept.concat(), needed.concat()], ["ch", "ch"]);
        assert!(trials <= 25, "{trials}");
    }

    #[test]
    fn other_trials_of_a_search_save_most_of_the_work() {
        let set = |names: &str| Vec::from_iter(names.chars().map(String::from));
        let mut reduction = FeatureReduction::new(&set("abcdefgh"));
        for names in "acx bcy cdz cxy ax by dz ex".split(' ') {
            reduction.observe(&set(names), names.contains('c'));
        }
        assert_eq!(reduction.next(), Some(set("c")));
        reduction.end(&set("c"), true);
        assert_eq!((reduction.next(), reduction.result().needed), (None, set("c")));
    }

    #[test]
    fn a_rare_bug_is_seldom_said_to_need_another_feature() {
        for rate in [0.05, 0.3, 0.6] {
            let results = Vec::from_iter((0..40).map(|seed| reduced(rate, seed).0));
            let wrong = results.iter().filter(|it| !it.are_among(&['c', 'h'].map(String::from))).count();
            assert!(wrong <= 2, "{rate}: {wrong}");
            assert!(results.iter().all(|it| is_part(&['c', 'h'].map(String::from), &it.kept)));
        }
    }
}
