//! How much a power failure takes.

use crate::seed;
use rand::RngExt;

/// How much of the data that was not synced is lost in a power failure. The numbers determine the random choices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// All of it.
    Whole,
    /// All but the first part.
    Torn(u64),
    /// Random parts, as far as the file system allows it.
    Subset(u64),
}

impl Loss {
    /// Returns whether a change survives that depends on no other one.
    pub(super) fn spares(self, label: &str) -> bool {
        self.first_survivors(1, label) == 1
    }

    /// Returns how many of these changes survive if they are stored in their order.
    pub(super) fn first_survivors(self, count: usize, label: &str) -> usize {
        match self {
            Loss::Whole => 0,
            Loss::Torn(random) | Loss::Subset(random) => seed::rng(random, label).random_range(0..=count),
        }
    }

    /// Returns for each of these sectors whether it survives.
    pub(super) fn survivors(self, count: usize, label: &str) -> Vec<bool> {
        if let Loss::Subset(random) = self {
            let mut rng = seed::rng(random, label);
            return (0..count).map(|_| rng.random()).collect();
        }
        let survivors = self.first_survivors(count, label);
        (0..count).map(|place| place < survivors).collect()
    }
}
