//! How much a power failure takes.

use crate::seed;
use rand::RngExt;

const PAGE_SECTORS: u64 = 8;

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

    /// Returns whether the length of a file is stored independently of its bytes.
    pub(super) fn leaves_gaps(self, label: &str) -> bool {
        matches!(self, Loss::Subset(_)) && self.spares(&format!("{label}/gaps"))
    }

    /// Returns for each of so many sectors before which of a file's changes it was last written back, in case that it loses
    /// its newest bytes.
    pub(super) fn earlier_writebacks(self, sectors: usize, changes: usize, label: &str) -> Vec<usize> {
        let Loss::Subset(random) = self else { return vec![0; sectors] };
        let mut rng = seed::rng(random, &format!("{label}/writeback"));
        match rng.random_range(0..4) {
            0 => vec![rng.random_range(0..changes); sectors],
            1 => (0..sectors).map(|_| rng.random_range(0..changes)).collect(),
            _ => vec![0; sectors],
        }
    }

    /// Returns how many of these changes survive if they are stored in their order.
    pub(super) fn first_survivors(self, count: usize, label: &str) -> usize {
        match self {
            Loss::Whole => 0,
            Loss::Torn(random) | Loss::Subset(random) => seed::rng(random, label).random_range(0..=count),
        }
    }

    /// Returns for each of so many independent changes whether it survives.
    pub(super) fn survivors(self, count: usize, label: &str) -> Vec<bool> {
        if let Loss::Subset(random) = self {
            let mut rng = seed::rng(random, label);
            return (0..count).map(|_| rng.random()).collect();
        }
        let survivors = self.first_survivors(count, label);
        (0..count).map(|place| place < survivors).collect()
    }

    /// Returns for each of these sectors of a file whether it survives. The kernel writes back file by file, and page by page.
    /// Independent sectors would hardly ever leave a large file or a page whole.
    pub(super) fn surviving_sectors(self, sectors: &[u64], label: &str) -> Vec<bool> {
        let mut survivors = self.survivors(sectors.len(), label);
        let Loss::Subset(random) = self else { return survivors };
        match seed::rng(random, &format!("{label}/unit")).random_range(0..10) {
            0 | 1 => survivors.fill(true),
            2 => survivors.fill(false),
            3 | 4 => {
                for place in 1..sectors.len() {
                    if sectors[place] / PAGE_SECTORS == sectors[place - 1] / PAGE_SECTORS {
                        survivors[place] = survivors[place - 1];
                    }
                }
            }
            _ => {}
        }
        survivors
    }
}
