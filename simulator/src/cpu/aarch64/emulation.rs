//! Answers for the instructions `mrs` that read the counter, its frequency, or a random number.
//!
//! Linux can make the counter fault only since 6.12. So each such instruction in a file loses its upper half, which makes it
//! a `udf`. The lower half still says what it reads. Only generated code depends on the kernel.

use super::word::{self, Word, words};
use crate::{
    calls::argument::registers,
    clock::SECOND,
    cpu::Emulated,
    linux::{Memory, Pointer, Tracee, elf::Elf},
};
use nix::libc::{PR_SET_TSC, PR_TSC_SIGSEGV, SIGILL, SIGSEGV, SYS_prctl};
use rand::RngExt;
use std::fs::File;
use whitewater_linux::vdso::Patch;

pub const ALWAYS_TRAPS_COUNTER: bool = false;

/// The upper half of the instructions, and their lower halves without the target register.
const MRS: u32 = 0xd53b;
const CNTFRQ: u32 = 0xe000;
const CNTVCT: u32 = 0xe040;
const CNTVCTSS: u32 = 0xe0c0;
const RNDR: u32 = 0x2400;
const RNDRRS: u32 = 0x2420;
const SOURCE_MASK: u32 = 0xffe0;

const PR_PAC_SET_ENABLED_KEYS: i32 = 60;
const ALL_ADDRESS_KEYS: u64 = 0xf;
const SHF_EXECINSTR: u64 = 4;

/// A switch between processes is as fast with different traps, so this process needs none.
pub fn share_traps(_is_shared: bool) -> bool {
    false
}

pub fn prepare_program(tracee: &mut Tracee, _has_traps: bool) -> Option<()> {
    // Both calls fail if the kernel or the CPU lacks the feature.
    tracee.execute(SYS_prctl, registers![PR_SET_TSC, PR_TSC_SIGSEGV, 0, 0, 0])?;
    // Pointer authentication would sign return addresses with random keys.
    tracee.execute(SYS_prctl, registers![PR_PAC_SET_ENABLED_KEYS, ALL_ADDRESS_KEYS, 0, 0, 0])?;
    Some(())
}

fn is_emulated(word: Word) -> bool {
    word.field(16, 16) == MRS && matches!(word.0 & SOURCE_MASK, CNTFRQ | CNTVCT | CNTVCTSS | RNDR | RNDRRS)
}

/// Searches sections, because the segment with the code also has constant data.
pub fn patches_for(file: &File) -> Vec<Patch> {
    let Some(elf) = Elf::open(file) else { return Vec::new() };
    let mut patches = Vec::new();
    for section in elf.sections().unwrap_or_default().values().filter(|it| it.sh_flags & SHF_EXECINSTR != 0) {
        let code = elf.bytes(section.sh_offset, section.sh_size).unwrap_or_default();
        for (index, word) in words(&code).enumerate().filter(|(_, word)| is_emulated(*word)) {
            let offset = section.sh_offset + index as u64 * word::BYTES;
            patches.push(Patch { offset, code: word.field(0, 16).to_le_bytes().to_vec() });
        }
    }
    if patches.is_empty() || elf.tests_itself() { Vec::new() } else { patches }
}

#[derive(Clone, Default)]
pub struct Emulator {}

impl Emulator {
    pub fn emulate(&mut self, tracee: &Tracee, signal: i32, time: u64, entropy: &mut impl RngExt) -> Option<Emulated> {
        let upper_half = match signal {
            SIGILL => 0,
            SIGSEGV => MRS,
            _ => return None,
        };
        // A signal that a program has sent has no positive code.
        let mut registers = (tracee.signal().code > 0).then(|| tracee.read_registers())?;
        let word = Word(Memory(tracee.tid).read(Pointer::new(registers.pc)).ok()?);
        (word.field(16, 16) == upper_half).then_some(())?;
        let (emulated, value) = match word.0 & SOURCE_MASK {
            CNTFRQ => (Emulated::Model, SECOND as u64),
            CNTVCT | CNTVCTSS => (Emulated::Time, time),
            RNDR | RNDRRS => {
                // Clear flags mean success.
                registers.pstate &= !super::step::FLAGS;
                (Emulated::Random, entropy.random())
            }
            _ => return None,
        };
        // The number 31 discards the value.
        if let Some(target) = registers.regs.get_mut(word.field(0, 5) as usize) {
            *target = value;
        }
        registers.pc += word::BYTES;
        tracee.store(registers);
        Some(emulated)
    }
}
