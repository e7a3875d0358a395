//! Chooses the addresses of large maps.
//!
//! Each kernel puts a small map into the highest gap that fits, so these need no stop. Whether it aligns a large one to a
//! huge page depends on its version, its settings and the file system. `kernel/layout.rs` gives all kernels the same gaps.

use super::{argument::registers, error};
use crate::{
    MEMORY_BYTES_MAX,
    cpu::libc::*,
    kernel::{Kernel, Reply, Stop, layout::HUGE_BYTES},
    linux::{PAGE_BYTES_MIN, maps::Maps, page_bytes},
};
use std::ops::{Range, RangeInclusive};

/// The greatest length that is less than a huge page after rounding.
pub const SMALL_BYTES_MAX: u32 = (HUGE_BYTES - PAGE_BYTES_MIN) as u32;
/// The usual `vm.mmap_min_addr`.
const ADDRESS_MIN: u64 = 64 << 10;
/// Maps with MAP_32BIT end below this address.
const LOW_CEILING: u64 = 1 << 31;
/// A real machine with little memory would refuse a map of such a length, although the simulated one has enough.
const UNRESERVED_BYTES: RangeInclusive<u64> = 512 << 20..=MEMORY_BYTES_MAX;

/// Returns the free ranges below the ceiling. Both lists go by falling address.
fn gaps(used: impl Iterator<Item = Range<u64>>, ceiling: u64) -> impl Iterator<Item = Range<u64>> {
    used.chain(std::iter::once(0..ADDRESS_MIN)).scan(ceiling, |top, range| {
        let gap = range.end..*top;
        *top = range.start.min(*top);
        Some(gap)
    })
}

/// A map of whole huge pages is aligned, so that the real kernel can use such pages.
fn highest_place(gap: &Range<u64>, length: u64) -> Option<u64> {
    let highest = gap.end.checked_sub(length)?;
    let start = if length.is_multiple_of(HUGE_BYTES) { highest - highest % HUGE_BYTES } else { highest };
    (start >= gap.start).then_some(start)
}

impl Kernel {
    /// Returns the address for a new map, which is the hint if that is free.
    fn free_place(&self, hint: u64, length: u64, ceiling: u64) -> Option<u64> {
        let length = length.checked_next_multiple_of(page_bytes())?;
        let hint = hint - hint % page_bytes();
        let maps = Maps::of(self.current);
        let free = || gaps(maps.regions().rev().map(|region| region.addresses), ceiling);
        if hint != 0 && free().any(|gap| gap.contains(&hint) && length <= gap.end - hint) {
            return Some(hint);
        }
        free().find_map(|gap| highest_place(&gap, length))
    }

    /// Makes the current call of mmap(2), or passes it if all kernels give the same result.
    pub(super) fn place_map(&mut self) -> Reply {
        let [hint, length, rights, _, descriptor, offset] = self.call.arguments;
        let asked: i32 = self.call.argument(3);
        // MAP_DROPPABLE came after Linux 5.10.
        if asked & MAP_TYPE > MAP_SHARED_VALIDATE {
            return error(EINVAL);
        }
        // Like mlock(2), this flag would depend on the real limit for locked memory.
        let (mut address, mut flags) = (hint, asked & !MAP_LOCKED);
        let is_large = length > SMALL_BYTES_MAX.into() && flags & (MAP_HUGETLB | MAP_GROWSDOWN) == 0;
        if is_large && UNRESERVED_BYTES.contains(&length) {
            flags |= MAP_NORESERVE;
        }
        if is_large && flags & (MAP_FIXED | MAP_FIXED_NOREPLACE) == 0 {
            let ceiling = match flags & MAP_32BIT {
                0 => self.process().layout.reserved.start,
                _ => LOW_CEILING,
            };
            // No other thread runs, so the place stays free.
            if let Some(place) = self.free_place(hint, length, ceiling) {
                (address, flags) = (place, flags | MAP_FIXED);
            }
        }
        if flags == asked {
            return Err(Stop::Pass);
        }
        self.execute(SYS_mmap, registers![address, length, rights, flags, descriptor, offset])
    }

    /// Only calls for a large map come here.
    pub(super) fn sys_mremap(&mut self, old: u64, old_length: u64, length: u64, flags: i32) -> Reply {
        if flags & (MREMAP_MAYMOVE | MREMAP_FIXED) != MREMAP_MAYMOVE {
            return Err(Stop::Pass);
        }
        if flags == MREMAP_MAYMOVE {
            let in_place = self.execute(SYS_mremap, registers![old, old_length, length, 0]);
            if in_place != error(ENOMEM) {
                return in_place;
            }
        }
        let ceiling = self.process().layout.reserved.start;
        let Some(address) = self.free_place(0, length, ceiling) else { return error(ENOMEM) };
        self.execute(SYS_mremap, registers![old, old_length, length, flags | MREMAP_FIXED, address])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_map_gets_the_highest_gap_that_fits_below_the_ceiling() {
        let place = |mib: u64| {
            let used = [90..91, 60..70, 51..57, 8..47].map(|range| range.start << 20..range.end << 20);
            gaps(used.into_iter(), 64 << 20).find_map(|gap| highest_place(&gap, mib << 20)).map(|start| start >> 20)
        };
        assert_eq!([2, 3, 4, 7, 8].map(place), [Some(58), Some(57), Some(4), Some(1), None]);
    }
}
