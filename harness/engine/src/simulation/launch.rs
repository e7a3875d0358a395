//! The settings of a simulation that are no part of its test.

use super::{Request, Setups};
use crate::disk::Keeping;

/// The default is a run of the unchanged test.
#[derive(Clone, Default)]
pub struct Launch {
    pub variation: Variation,
    pub setups: Setups,
}

/// The way in which a replay differs from a plain run of its test.
#[derive(Clone, Debug, Default)]
pub enum Variation {
    #[default]
    None,
    /// It stops at this time of its monotonic clock.
    StopAt(u64),
    /// Its disks keep changes that the original run has lost.
    Keeping(Keeping),
    /// It records its timeline.
    Timeline(Request),
}
