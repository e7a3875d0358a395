//! The orders of a search for a *walk*: a run on one machine that saves its disk at crash points, and afterwards runs the checks
//! on the states that a crash could have left there.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Walk {
    pub has_kills: bool,
    /// Whether power failures may lose all data that was not synced, and parts of it.
    pub has_whole_losses: bool,
    pub has_partial_losses: bool,
    /// The greatest number of states that are checked.
    pub states_max: usize,
    pub ends_at_failure: bool,
    /// Whether a command of the workload runs on each state before the checks.
    pub runs_drivers: bool,
    /// The cases that earlier walks have seen, by their IDs. A *case* is a crash point with the sorts of changes that are not
    /// synced there. Each other case is saved when it first comes.
    pub known: BTreeMap<u32, KnownCase>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownCase {
    /// The number of its states that were checked. The walk goes on with the next one.
    pub states: usize,
    /// The number of the occurrence at which the disk is saved, counted from 1; 0 for none.
    pub occurrence: u64,
}
