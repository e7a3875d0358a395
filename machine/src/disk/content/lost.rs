//! The sectors and the length that a file loses in a power failure, and the operations that have changed them.

use super::{BLOCK_SECTORS, Content, Remainder, SECTOR_BYTES, patch};
use crate::disk::Extent;
use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    ops::Range,
};

/// The part of a file that an operation has changed.
#[derive(Clone)]
pub struct ContentChange {
    /// The number of the group of changes that it is in.
    group: u64,
    bytes: Range<u64>,
    pub is_resize: bool,
    is_write: bool,
}

/// Some bytes inside of one sector.
pub struct Piece {
    pub sector: u64,
    bytes: Range<u64>,
}

impl Piece {
    pub fn whole(sector: u64) -> Piece {
        Piece { sector, bytes: sector * SECTOR_BYTES..(sector + 1) * SECTOR_BYTES }
    }
}

pub struct ContentLoss {
    /// The lost sectors of each group of changes that is not stored.
    groups: BTreeMap<u64, BTreeSet<u64>>,
    /// The length from which on the file is cut off, if it is.
    cut: Option<u64>,
    /// The sectors that only a failed sync has lost.
    failed: BTreeSet<u64>,
    /// The lost sectors that no operation has claimed yet.
    pub unclaimed: BTreeSet<u64>,
    /// The claimed bytes of the lost sectors of which earlier operations may claim others.
    shared: BTreeMap<u64, Vec<Range<u64>>>,
    /// Whether the length is lost, and no operation has claimed that yet.
    pub has_length: bool,
}

/// The loss of an operation.
pub struct Claim {
    /// `None` if it has lost nothing.
    pub extent: Option<Extent>,
    /// The lost bytes that it was the last one to change, and the same for the length.
    pub pieces: Vec<Piece>,
    pub has_length: bool,
    /// Whether the file ends before its last byte.
    pub is_cut: bool,
}

impl Content {
    /// Describes the write that has just been made.
    pub fn last_write(&self, bytes: Range<u64>, length_before: u64) -> ContentChange {
        let group = self.changes.keys().next_back().copied().unwrap_or(0);
        ContentChange { group, bytes, is_resize: self.length != length_before, is_write: true }
    }

    /// Describes the truncation or allocation that has just been made.
    pub fn last_layout(&self, cleared: &Range<u64>, length_before: u64) -> ContentChange {
        ContentChange {
            is_write: false,
            ..self.last_write(cleared.start..cleared.end.min(length_before), length_before)
        }
    }

    /// Returns `None` if nothing is lost. The entries of the journal that survive must have been stored.
    pub fn loss(&self, remainder: &Remainder) -> Option<ContentLoss> {
        let has_length = remainder.length != self.length;
        let cut = Some(remainder.length).filter(|length| *length < self.length);
        let mut groups = BTreeMap::new();
        for (group, changes) in &self.changes {
            let cut = cut.filter(|cut| *cut < self.length_before(group + 1));
            let is_lost = |sector: &u64| {
                let first_lost = remainder.stale.get(sector).and_then(|stale| stale.group);
                first_lost.is_some_and(|first| first <= *group) || cut.is_some_and(|cut| cut / SECTOR_BYTES == *sector)
            };
            groups.insert(*group, BTreeSet::from_iter(changes.sectors.keys().copied().filter(is_lost)));
        }
        let failed = remainder.stale.iter().filter(|(_, stale)| stale.group.is_none());
        let failed = BTreeSet::from_iter(failed.map(|(sector, _)| *sector));
        let unclaimed = BTreeSet::from_iter(groups.values().flatten().chain(&failed).copied());
        (has_length || !unclaimed.is_empty()).then_some(ContentLoss {
            groups,
            cut,
            failed,
            unclaimed,
            shared: BTreeMap::new(),
            has_length,
        })
    }

    /// Lets a power failure keep a piece, too. With `is_alone`, it keeps no other bytes of that sector: two appends often
    /// share a sector, and the loss of the second one must not damage the first.
    pub fn spare(&self, Piece { sector, bytes }: &Piece, is_alone: bool, remainder: &mut Remainder) -> io::Result<()> {
        remainder.length = remainder.length.max(self.length.min(bytes.end));
        remainder.holes.remove(&(sector / BLOCK_SECTORS));
        if !is_alone {
            remainder.stale.remove(sector);
        } else if let Some(stale) = remainder.stale.get_mut(sector) {
            patch(&mut stale.bytes, bytes.start, &self.read(bytes.start, (bytes.end - bytes.start) as usize)?);
        }
        Ok(())
    }
}

impl ContentLoss {
    /// Returns the loss of an operation. All later ones must have made their claims.
    pub fn claim(&mut self, ContentChange { group, bytes, is_resize, is_write }: &ContentChange) -> Claim {
        // The group of a write may have joined an earlier one.
        let joined = self.groups.range(..=group).next_back().filter(|_| *is_write);
        let group = joined.map_or(*group, |(earlier, _)| *earlier);
        let first = bytes.start / SECTOR_BYTES;
        let all = first..if bytes.is_empty() { first } else { bytes.end.div_ceil(SECTOR_BYTES) };
        let pieces = Vec::from_iter(all.clone().filter_map(|sector| self.claim_piece(group, bytes, sector)));
        let has_length = *is_resize && mem::take(&mut self.has_length);

        let unstored = self.groups.get(&group);
        let lost = unstored.map_or(0, |lost| lost.range(all.clone()).count()).max(pieces.len()) as u64;
        let cut = self.cut.filter(|cut| unstored.is_some() && *cut < bytes.end);
        let extent = match cut {
            None if lost == 0 && !has_length => None,
            Some(cut) if cut <= bytes.start => Some(Extent::Whole),
            _ if lost == all.end - all.start => Some(Extent::Whole),
            _ => Some(Extent::Part),
        };
        Claim { extent, pieces, has_length, is_cut: self.cut.is_some_and(|cut| cut < bytes.end) }
    }

    fn claim_piece(&mut self, group: u64, changed: &Range<u64>, sector: u64) -> Option<Piece> {
        let whole = Piece::whole(sector).bytes;
        let bytes = changed.start.max(whole.start)..changed.end.min(whole.end);
        let is_unstored = self.groups.get(&group).is_some_and(|lost| lost.contains(&sector));
        if !is_unstored && !self.failed.remove(&sector) {
            return None;
        }
        if !self.unclaimed.remove(&sector) {
            let covers = |later: &Range<u64>| later.start <= bytes.start && bytes.end <= later.end;
            if self.shared.get(&sector)?.iter().any(covers) {
                return None;
            }
        }
        if bytes == whole {
            self.shared.remove(&sector);
        } else {
            self.shared.entry(sector).or_default().push(bytes.clone());
        }
        Some(Piece { sector, bytes })
    }
}
