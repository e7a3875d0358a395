//! The order in which a walk checks the states of its saved disks.

use super::{Crash, Passing, notes::Notes};
use crate::{
    disk::{FileCall, Loss, SavedDisk},
    seed,
    test::Walk,
};
use std::collections::BTreeMap;

/// The greatest number of states of one saved disk.
const STATES_MAX: usize = 8;
/// The states at a write come so many rounds later. Most of them can also be left at the sync that follows.
const WRITE_DELAY: usize = 2;
/// So many cases of one call on one file have their first states before the next ones do.
const CASES_AT_ONCE: usize = 4;

/// The disk and the notes at a crash point.
pub(crate) struct Saved {
    pub passing: Passing,
    pub case: u32,
    /// The number of states of the case that earlier walks have checked.
    pub tried: usize,
    /// Whether a command `first_` had yet to succeed.
    pub is_creating: bool,
    pub disk: SavedDisk,
    pub notes: Notes,
}

impl Saved {
    /// Returns the crashes that leave different states, from the first one that earlier walks have not tried.
    fn crashes(&self, walk: &Walk, seed: u64) -> Vec<Crash> {
        let mut losses = self.disk.losses(seed);
        losses.retain(|loss| if *loss == Loss::Whole { walk.has_whole_losses } else { walk.has_partial_losses });
        let crash = |loss| if let Loss::Subset(random) = loss { Crash::PartialLoss(random) } else { Crash::WholeLoss };
        let mut crashes = Vec::from_iter(losses.into_iter().map(crash));
        if walk.has_kills {
            crashes.insert(crashes.len().min(1), Crash::Kill);
        }
        let tried = self.tried.checked_rem(crashes.len()).unwrap_or(0);
        crashes.rotate_left(tried);
        crashes.truncate(STATES_MAX);
        crashes
    }
}

/// Returns the states to check: one of each case before a second one of any.
pub(crate) fn states_in_order<'a>(all: &'a [Saved], walk: &Walk, seed: u64) -> Vec<(&'a Saved, Crash)> {
    let mut alike = BTreeMap::<_, usize>::new();
    let mut states = Vec::new();
    for saved in all {
        let point = &saved.passing.point;
        let earlier = alike.entry((point.call, &point.file)).or_default();
        let delay = *earlier / CASES_AT_ONCE + if point.call == FileCall::Write { WRITE_DELAY } else { 0 };
        *earlier += 1;
        let crashes = saved.crashes(walk, seed::derive(seed, &format!("case/{}", saved.case)));
        states.extend((saved.tried + delay..).zip(crashes).map(|(round, crash)| (round, saved, crash)));
    }
    states.sort_by_key(|(round, saved, _)| (*round, saved.passing.point.call));
    states.into_iter().map(|(_, saved, crash)| (saved, crash)).collect()
}
