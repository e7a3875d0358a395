//! The violation for which a search has kept a run. The run may have earlier ones, which belong to other findings.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    pub checker: String,
    /// The summary of the violation in the run's results.
    pub summary: String,
}
