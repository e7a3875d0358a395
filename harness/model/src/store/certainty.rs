//! The moment from which on the violation of a deterministic run was certain, as the search of an earlier version has measured it.

use serde::{Deserialize, Serialize};

/// Each time is one from which runs went on with other seeds and without new faults, in ns since the start of the workload.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certainty {
    /// The kind of the violation, in words.
    pub kind: String,
    /// The earliest time from which all runs have shown it, and their number.
    pub certain: Option<u64>,
    pub runs: u32,
    /// The latest time before that from which a run has not.
    pub open: Option<u64>,
}

impl Certainty {
    /// The length of a period between the two times that is not halved any more.
    pub const PERIOD_NS: u64 = 20_000_000;
}
