//! The sectors and the length that a file loses in a power failure, and the operations that have changed them.

use super::{Content, Remainder, SECTOR_BYTES};
use crate::disk::Extent;
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::Range,
};

/// The part of a file that an operation has changed.
#[derive(Clone)]
pub struct ContentChange {
    /// The number of the group of changes that it is in.
    group: u64,
    bytes: Range<u64>,
    is_resize: bool,
}

pub struct ContentLoss {
    /// The lost sectors of each group of changes that is not stored.
    groups: BTreeMap<u64, BTreeSet<u64>>,
    /// The length from which on the file is cut off, if it is.
    cut: Option<u64>,
    /// The lost sectors that no operation has claimed yet.
    pub unclaimed: BTreeSet<u64>,
    /// Whether the length is lost, and no operation has claimed that yet.
    pub has_length: bool,
}

/// The loss of an operation.
pub struct Claim {
    /// `None` if it has lost nothing.
    pub extent: Option<Extent>,
    /// The lost sectors that it was the last one to change, and the same for the length.
    pub sectors: Vec<u64>,
    pub has_length: bool,
}

impl Content {
    /// Describes the change that has just been made.
    pub fn last_change(&self, bytes: Range<u64>, length_before: u64) -> ContentChange {
        let group = self.changes.keys().next_back().copied().unwrap_or(0);
        ContentChange { group, bytes, is_resize: self.length != length_before }
    }

    /// Returns `None` if nothing is lost. The journal stores the sync with the number `stored`.
    pub fn loss(&self, stored: u64, remainder: &Remainder) -> Option<ContentLoss> {
        let is_back = |sector: u64| remainder.length > self.length && (sector + 1) * SECTOR_BYTES > self.length;
        let is_lost = |sector: &u64| !remainder.sectors.contains(sector) || is_back(*sector);
        let mut groups = BTreeMap::new();
        for (group, changes) in self.changes.range(stored..) {
            groups.insert(*group, BTreeSet::from_iter(changes.sectors.keys().copied().filter(is_lost)));
        }
        let is_rewritten = |sector: &&u64| self.changes.values().any(|changes| changes.sectors.contains_key(sector));
        let failed = self.failed.keys().filter(|sector| !is_rewritten(sector));
        let unclaimed = BTreeSet::from_iter(groups.values().flatten().chain(failed).copied());
        let has_length = remainder.length != self.length;
        let cut = Some(remainder.length).filter(|length| *length < self.length);
        (has_length || !unclaimed.is_empty()).then_some(ContentLoss { groups, cut, unclaimed, has_length })
    }

    /// Lets a power failure keep these sectors, too, and the length if `has_length` is set.
    pub fn spare(&mut self, sectors: &[u64], has_length: bool, remainder: &mut Remainder) {
        for sector in sectors {
            self.failed.remove(sector);
            remainder.sectors.insert(*sector);
            remainder.length = remainder.length.max(self.length.min((sector + 1) * SECTOR_BYTES));
        }
        if has_length {
            remainder.length = self.length;
        }
    }
}

impl ContentLoss {
    /// Returns the loss of an operation. All later ones must have made their claims.
    pub fn claim(&mut self, ContentChange { group, bytes, is_resize }: &ContentChange) -> Claim {
        let first = bytes.start / SECTOR_BYTES;
        let all = first..if bytes.is_empty() { first } else { bytes.end.div_ceil(SECTOR_BYTES) };
        let sectors = Vec::from_iter(self.unclaimed.range(all.clone()).copied());
        sectors.iter().for_each(|sector| _ = self.unclaimed.remove(sector));
        let has_length = *is_resize && mem::take(&mut self.has_length);

        let unstored = self.groups.get(group);
        let lost = unstored.map_or(0, |lost| lost.range(all.clone()).count()).max(sectors.len()) as u64;
        let cut = self.cut.filter(|cut| unstored.is_some() && *cut < bytes.end);
        let extent = match cut {
            None if lost == 0 && !has_length => None,
            Some(cut) if cut <= bytes.start => Some(Extent::Whole),
            _ if lost == all.end - all.start => Some(Extent::Whole),
            _ => Some(Extent::Part),
        };
        Claim { extent, sectors, has_length }
    }
}
