//! The order in which a walk checks the states of its saved disks.

use super::{Crash, Passing, notes::Notes};
use crate::{
    disk::{FileCall, Loss, SavedDisk},
    seed,
    test::Walk,
};
use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
};

/// The greatest number of states of one saved disk.
const STATES_MAX: usize = 8;
/// The states at a write come so many rounds later. Most of them can also be left at the sync that follows.
const WRITE_DELAY: usize = 2;
/// The numbers of writes to one file, and of extreme states of one case, that share a round.
const WRITES_AT_ONCE: usize = 4;
const EXTREMES_AT_ONCE: usize = 3;
/// A case that has had all of its states comes again so many rounds later, at another occurrence.
const CYCLE_ROUNDS: usize = 4;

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
    /// Returns a hash of all that the checks see, given one of the disk.
    pub fn hash_with(&self, disk: u64) -> u64 {
        let mut hasher = DefaultHasher::new();
        (disk, &self.notes, self.is_creating).hash(&mut hasher);
        hasher.finish()
    }

    /// Returns the crashes that leave different states and that earlier walks have not tried, each after its round. A program
    /// that relies on an order of its changes usually fails if one sort of them survives without another, so these come early.
    fn crashes(&self, walk: &Walk, seed: u64) -> Vec<(usize, Crash)> {
        let kill_round = if self.passing.point.call == FileCall::Sync { 2 } else { 1 };
        let mut crashes = Vec::from_iter(walk.has_kills.then_some((kill_round, Crash::Kill)));
        let (mut extremes, mut others) = (0, 0);
        for (loss, is_extreme) in self.disk.losses(seed) {
            match loss {
                Loss::Subset(_) if !walk.has_partial_losses => {}
                Loss::Subset(random) if is_extreme => {
                    crashes.push((1 + extremes / EXTREMES_AT_ONCE, Crash::PartialLoss(random)));
                    extremes += 1;
                }
                Loss::Subset(random) => {
                    crashes.push((2 + others, Crash::PartialLoss(random)));
                    others += 1;
                }
                _ => crashes.extend(walk.has_whole_losses.then_some((0, Crash::WholeLoss))),
            }
        }
        crashes.sort_by_key(|(round, _)| *round);
        let (cycles, next) = (self.tried / crashes.len().max(1), self.tried % crashes.len().max(1));
        let untried = crashes.into_iter().skip(next).take(STATES_MAX);
        untried.map(|(round, crash)| (round + cycles * CYCLE_ROUNDS, crash)).collect()
    }
}

/// Returns the states to check: the first ones of each case before later ones of any. `occurrences` counts those of each case.
pub(crate) fn states_in_order<'a>(
    all: &'a [Saved],
    occurrences: &BTreeMap<u32, u64>,
    walk: &Walk,
    seed: u64,
) -> Vec<(&'a Saved, Crash)> {
    let mut alike = BTreeMap::<_, usize>::new();
    let mut states = Vec::new();
    for saved in all {
        let point = &saved.passing.point;
        let earlier = alike.entry((point.call, &point.file)).or_default();
        let delay = if point.call == FileCall::Write { WRITE_DELAY + *earlier / WRITES_AT_ONCE } else { 0 };
        *earlier += 1;
        let crashes = saved.crashes(walk, seed::derive(seed, &format!("case/{}", saved.case)));
        states.extend(crashes.into_iter().map(|(round, crash)| (round + delay, saved, crash)));
    }
    // A later walk may not meet a rare case again.
    states.sort_by_key(|(round, saved, _)| (*round, occurrences.get(&saved.case), saved.passing.point.call));
    states.into_iter().map(|(_, saved, crash)| (saved, crash)).collect()
}
