//! Gives a new program the same addresses on each kernel, before its first instruction.
//!
//! Even without randomization, kernels differ in the length of the auxiliary vector, which moves the stack, and in the size
//! of the vDSO and its data, which moves all later maps. A static program without fixed addresses is itself such a map.

use super::real_status;
use crate::{
    calls::argument::registers,
    cpu,
    linux::{Memory, Pointer, Tid, Tracee, maps::Maps, page_bytes, vdso::SCRATCH},
};
use nix::libc::*;
use std::{collections::BTreeMap, fs, ops::Range};

/// The smallest huge page of any machine.
pub const HUGE_BYTES: u64 = 2 << 20;
/// The loader and the vDSO need less than this.
const RESERVED_BYTES_MIN: u64 = 1 << 20;
/// The frame of a signal fits into this on each CPU, also with the registers of AMX or SVE.
const SIGNAL_STACK_BYTES: u64 = 12 << 10;
const STACK_ALIGNMENT: u64 = 16;

/// The entries that programs get. No kernel has fewer, so they fit into the place of the real ones.
#[rustfmt::skip]
const ENTRIES: [u64; 19] = [
    AT_SYSINFO_EHDR, AT_MINSIGSTKSZ, AT_HWCAP, AT_PAGESZ, AT_CLKTCK, AT_PHDR, AT_PHENT, AT_PHNUM, AT_BASE, AT_FLAGS,
    AT_ENTRY, AT_UID, AT_EUID, AT_GID, AT_EGID, AT_SECURE, AT_RANDOM, AT_EXECFN, AT_PLATFORM,
];

#[derive(Clone, Default)]
pub struct Layout {
    auxiliary: BTreeMap<u64, u64>,
    /// The first value of the stack pointer.
    pub stack: u64,
    /// These addresses have the loader, the vDSO, and no gap. All later maps lie below them.
    pub reserved: Range<u64>,
    /// The distance by which the program was moved down.
    moved: u64,
}

impl Layout {
    /// Reads what the real kernel has chosen.
    pub fn of(tid: Tid) -> Option<Layout> {
        let vector = fs::read(format!("/proc/{tid}/auxv")).ok()?;
        let entries = vector.as_chunks().0.as_chunks::<2>().0.iter().map(|entry| entry.map(u64::from_ne_bytes).into());
        Some(Layout { auxiliary: entries.collect(), ..Layout::default() })
    }

    /// Returns an entry of the auxiliary vector, or 0, as getauxval(3) does.
    pub fn get(&self, key: u64) -> u64 {
        self.auxiliary.get(&key).copied().unwrap_or(0)
    }

    pub fn set(&mut self, entries: impl IntoIterator<Item = (u64, u64)>) {
        self.auxiliary.extend(entries);
    }

    fn vector(&self) -> impl Iterator<Item = u64> {
        ENTRIES.into_iter().chain([AT_NULL]).flat_map(|key| [key, self.get(key)])
    }

    /// Returns the content of `/proc/PID/auxv`.
    pub fn vector_bytes(&self) -> Vec<u8> {
        self.vector().flat_map(u64::to_ne_bytes).collect()
    }

    /// The thread must be able to make calls. Returns `None` if it was killed.
    pub fn place_maps(&mut self, tracee: &mut Tracee) -> Option<()> {
        let maps = Maps::of(tracee.tid);
        let stack = maps.regions().find(|region| region.addresses.contains(&self.get(AT_RANDOM)))?.addresses;
        // Under a huge limit for the stack, the program lies above the other maps, but far from them.
        let is_near_vdso =
            |address: u64| address.abs_diff(self.get(AT_SYSINFO_EHDR)) < 1 << 32 && address < stack.start;
        let mut regions = Vec::from_iter(maps.regions().filter(|region| is_near_vdso(region.addresses.start)));
        let top = regions.last()?.addresses.end;
        let mut length = RESERVED_BYTES_MIN;
        if self.get(AT_BASE) == 0 && is_near_vdso(self.get(AT_ENTRY)) {
            let (of_vdso, own): (Vec<_>, Vec<_>) = regions.into_iter().partition(|it| it.name().starts_with("[v"));
            let parts = Vec::from_iter(own.into_iter().map(|region| region.addresses));
            length += (parts.last()?.end - parts[0].start).next_multiple_of(HUGE_BYTES) + HUGE_BYTES;
            self.move_program(tracee, &parts, stack.end)?;
            regions = of_vdso;
        }
        self.reserved = (top - length) / HUGE_BYTES * HUGE_BYTES..top;
        let mut free = self.reserved.start;
        for used in regions.into_iter().map(|region| region.addresses).chain(std::iter::once(top..top)) {
            if free < used.start {
                let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED_NOREPLACE;
                tracee.execute(SYS_mmap, registers![free, used.start - free, PROT_NONE, flags, -1, 0])?;
            }
            free = used.end;
        }
        Some(())
    }

    /// Moves a static program below the place where Linux 6.15 and later start its heap, at two thirds of all addresses.
    /// It stays if the kernel lacks CONFIG_CHECKPOINT_RESTORE, because its heap cannot move then.
    fn move_program(&mut self, tracee: &mut Tracee, parts: &[Range<u64>], addresses: u64) -> Option<()> {
        let heap = (addresses / 3 * 2).next_multiple_of(page_bytes());
        let start = (heap - (parts.last()?.end - parts[0].start)) / HUGE_BYTES * HUGE_BYTES;
        if !move_heap(tracee, heap)? {
            return Some(());
        }
        self.moved = parts[0].start.wrapping_sub(start);
        for part in parts {
            let length = part.end - part.start;
            let target = part.start.wrapping_sub(self.moved);
            let flags = MREMAP_MAYMOVE | MREMAP_FIXED;
            let address = tracee.execute(SYS_mremap, registers![part.start, length, length, flags, target])?;
            (address as u64 == target).then_some(())?;
        }
        for key in [AT_PHDR, AT_ENTRY] {
            self.auxiliary.insert(key, self.get(key).wrapping_sub(self.moved));
        }
        Some(())
    }

    /// Replaces the auxiliary vector. Below the random bytes, the stack has the number of arguments, the arguments, the
    /// environment, and that vector. Both lists end with a null pointer.
    pub fn place_stack(&mut self, tracee: &Tracee) -> Option<()> {
        self.auxiliary.insert(AT_HWCAP, cpu::capabilities(self.get(AT_HWCAP)));
        self.auxiliary.insert(AT_MINSIGSTKSZ, SIGNAL_STACK_BYTES);
        let memory = Memory(tracee.tid);
        let registers = tracee.read_registers();
        let old = cpu::registers::frame(&registers);
        let room = self.get(AT_RANDOM).checked_sub(old.stack)? as usize / size_of::<u64>();
        let mut words: Vec<u64> = memory.read_array(Pointer::new(old.stack), room).ok()?;
        let environment = *words.first()? as usize + 2;
        words.truncate(environment + words.get(environment..)?.iter().position(|word| *word == 0)? + 1);
        words.extend(self.vector());
        self.stack = (self.get(AT_RANDOM) - size_of_val(&words[..]) as u64) / STACK_ALIGNMENT * STACK_ALIGNMENT;

        // A program may read an uninitialized variable, so nothing of the real vector stays.
        let mut padded = vec![0; self.stack.checked_sub(old.stack)? as usize / size_of::<u64>()];
        padded.extend(words);
        padded.resize(room, 0);
        memory.write_array(Pointer::new(old.stack), &padded).ok()?;
        tracee.store(cpu::registers::with_start(registers, old.instruction.wrapping_sub(self.moved), self.stack));
        Some(())
    }
}

/// Returns whether the kernel has moved the empty heap.
fn move_heap(tracee: &mut Tracee, heap: u64) -> Option<bool> {
    /// The fields of `/proc/PID/stat` with the values that a `struct prctl_mm_map` has before and after those of the heap.
    const CODE_AND_DATA: [usize; 4] = [26, 27, 45, 46];
    const STACK_AND_STRINGS: [usize; 5] = [28, 48, 49, 50, 51];
    /// Its last fields: a null pointer and the length 0 for the vector, and the descriptor -1 for the program.
    const UNCHANGED: [u64; 2] = [0, u64::MAX << 32];

    let status = real_status(tracee.tid)?;
    let field = |number: usize| status[number].parse().unwrap_or(0);
    let map = [&CODE_AND_DATA.map(field)[..], &[heap, heap], &STACK_AND_STRINGS.map(field), &UNCHANGED].concat();
    Memory(tracee.tid).write_array(Pointer::new(SCRATCH), &map).ok()?;
    Some(tracee.execute(SYS_prctl, registers![PR_SET_MM, PR_SET_MM_MAP, SCRATCH, size_of_val(&map[..]), 0])? == 0)
}
