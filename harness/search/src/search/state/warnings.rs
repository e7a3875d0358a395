//! The warnings of trials. Most trials are deleted, and their results with them.

use serde::{Deserialize, Serialize};
use whitewater_model::mask::masked;

const LISTED_MAX: usize = 10;

/// The first of each group of warnings that differ only in times, numbers and folders.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct TrialWarnings(Vec<String>);

impl TrialWarnings {
    pub(in crate::search) fn add(&mut self, warnings: &[String]) {
        for warning in warnings {
            let group = masked(warning);
            if self.0.len() <= LISTED_MAX && self.0.iter().all(|known| masked(known) != group) {
                self.0.push(warning.clone());
            }
        }
    }

    pub(super) fn merge(&mut self, other: &TrialWarnings) {
        self.add(&other.0);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn sentences(&self) -> Vec<String> {
        let mut sentences = Vec::from_iter(self.0.iter().take(LISTED_MAX).map(|it| format!("in a trial: {it}")));
        if self.0.len() > LISTED_MAX {
            sentences.push("further warnings of trials are not listed".to_owned());
        }
        sentences
    }
}
