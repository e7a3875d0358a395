//! The warnings of trials. Most trials are deleted, and their results with them.

use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use whitewater_model::{mask::masked, words::plural};

const LISTED_MAX: usize = 10;

/// The first of each group of warnings that differ only in times, numbers and folders.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TrialWarnings {
    #[serde(rename = "trial_warnings", skip_serializing_if = "Vec::is_empty")]
    firsts: Vec<String>,
    #[serde(rename = "trial_warning_counts", skip_serializing_if = "TrialCounts::is_empty")]
    trials: TrialCounts,
}

/// For each entry of a list, the number of trials that had it. Earlier versions did not count, so a missing number is 1.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct TrialCounts(Vec<u64>);

impl TrialCounts {
    pub fn of(&self, position: usize) -> u64 {
        self.0.get(position).copied().unwrap_or(1)
    }

    pub(in crate::search) fn set(&mut self, position: usize, trials: u64) {
        self.0.resize(self.0.len().max(position + 1), 1);
        self.0[position] = trials;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl TrialWarnings {
    /// Adds the warnings of one trial.
    pub(in crate::search) fn add(&mut self, warnings: &[String]) {
        let mut groups = BTreeSet::new();
        for warning in warnings.iter().filter(|warning| groups.insert(masked(warning))) {
            self.count(warning, 1);
        }
    }

    fn count(&mut self, warning: &str, trials: u64) {
        let group = masked(warning);
        if let Some(position) = self.firsts.iter().position(|known| masked(known) == group) {
            self.trials.set(position, self.trials.of(position) + trials);
        } else if self.firsts.len() <= LISTED_MAX {
            self.trials.set(self.firsts.len(), trials);
            self.firsts.push(warning.to_owned());
        }
    }

    pub(super) fn merge(&mut self, other: &TrialWarnings) {
        for (position, warning) in other.firsts.iter().enumerate() {
            self.count(warning, other.trials.of(position));
        }
    }

    pub fn sentences(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        for (position, warning) in self.firsts.iter().enumerate().take(LISTED_MAX) {
            sentences.push(format!("in {}: {warning}", plural(self.trials.of(position), "trial", "trials")));
        }
        if self.firsts.len() > LISTED_MAX {
            sentences.push("further warnings of trials are not listed".to_owned());
        }
        sentences
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_is_listed_once_with_its_trials_also_after_a_merge() {
        let mut warnings: TrialWarnings = serde_json::from_str(r#"{"trial_warnings": ["n1 was slow"]}"#).unwrap();
        warnings.add(&["n2 was slow", "n3 was slow", "no link"].map(str::to_owned));
        let mut merged = TrialWarnings::default();
        (0..2).for_each(|_| merged.merge(&warnings));
        assert_eq!(merged.sentences(), ["in 4 trials: n1 was slow", "in 2 trials: no link"]);
    }
}
