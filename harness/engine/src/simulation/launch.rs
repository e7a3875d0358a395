//! The settings of a simulation that are no part of its test.

use super::{Checkpoints, Request, Setups, cpu::CpuMeter};
use crate::disk::Keeping;

/// A disk reads the time of a [`Keeping`] a few calls before it reads the clock. No checkpoint may lie between the two.
const KEEPING_LEAD_NS: u64 = 10_000_000;

/// The default is a cold start of the unchanged test.
#[derive(Clone, Default)]
pub struct Launch {
    pub variation: Variation,
    /// The pool for a test that has [`branching`](crate::test::RunSpec::branching).
    pub checkpoints: Option<Checkpoints>,
    pub meter: CpuMeter,
    pub setups: Setups,
}

/// The way in which a replay differs from a plain run of its test.
#[derive(Clone, Debug, Default)]
pub enum Variation {
    #[default]
    None,
    /// It stops at this time of its monotonic clock.
    StopAt(u64),
    /// Its disks keep changes that the original run has lost. `epoch` is the start of that run's workload.
    Keeping { keeping: Keeping, epoch: u64 },
    /// It records its timeline.
    Timeline(Request),
}

impl Variation {
    /// Returns the time since the start of the workload before which it has no effect, if it has such a time.
    pub fn begins_at_ns(&self) -> Option<u64> {
        match self {
            Variation::Keeping { keeping, epoch } => keeping.time.checked_sub(epoch + KEEPING_LEAD_NS),
            Variation::None | Variation::StopAt(_) | Variation::Timeline(_) => None,
        }
    }
}
