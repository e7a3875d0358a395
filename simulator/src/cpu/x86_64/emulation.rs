//! Answers for `cpuid`, `rdtsc`, `rdrand` and `rdseed`.
//!
//! The last two cannot be made to fault. If the CPU cannot hide them from `cpuid` either, each becomes a `hlt`, which does.

use super::{
    model::{self, Answer},
    rdrand,
    registers::general,
    step::read_code,
    traps, vdso,
};
use crate::{
    cpu::Emulated,
    linux::{Memory, Pointer, Tracee},
};
use iced_x86::{Decoder, DecoderOptions};
use nix::libc::{SI_KERNEL, SIGSEGV, SYS_arch_prctl, user_regs_struct};
use rand::RngExt;
use rustc_hash::FxHashMap;
use std::fs::File;
use whitewater_linux::vdso::Patch;

/// Whether each kernel has PR_SET_TSC, and keeps it for later programs.
pub const ALWAYS_TRAPS_COUNTER: bool = true;
const CYCLES_PER_NS: u64 = 2;
const HLT: u8 = 0xf4;
/// The flags that arithmetic sets. The instructions clear all but the carry flag, which means success.
const STATUS_FLAGS: u64 = 0x8d5;
const CARRY_FLAG: u64 = 0x1;

/// Gives this process the traps of the simulated ones, or ends that. Returns whether traps make patches needless.
pub fn share_traps(is_shared: bool) -> bool {
    traps::trap_rdtsc(is_shared && vdso::bypass().is_ok());
    traps::trap_cpuid(is_shared)
}

/// Prepares a thread that can make calls before the first instruction of its program.
pub fn prepare_program(tracee: &mut Tracee, has_traps: bool) -> Option<()> {
    if has_traps {
        tracee.execute(SYS_arch_prctl, &[traps::ARCH_SET_CPUID, 0])?;
    }
    Some(())
}

/// Returns the changes to the code of a file.
pub fn patches_for(file: &File) -> Vec<Patch> {
    rdrand::random_instructions(file).into_iter().map(|offset| Patch { offset, code: vec![HLT] }).collect()
}

#[derive(Default)]
pub struct Emulator {
    /// The answers to `cpuid` so far.
    answers: FxHashMap<[u32; 2], Answer>,
}

impl Emulator {
    /// Carries out the instruction that has caused a signal, at a time in ns. Returns `None` if the signal is for the program.
    pub fn emulate(&mut self, tracee: &Tracee, signal: i32, time: u64, entropy: &mut impl RngExt) -> Option<Emulated> {
        let mut registers =
            (signal == SIGSEGV && tracee.signal().code == SI_KERNEL).then(|| tracee.read_registers())?;
        let memory = Memory(tracee.tid);
        let emulated = match memory.read(Pointer::<[u8; 3]>::new(registers.rip)).ok()? {
            [0x0f, 0xa2, _] => self.cpuid(&mut registers),
            [0x0f, 0x31, _] => rdtsc(&mut registers, time, 2),
            // `rdtscp` also tells the number of the processor.
            [0x0f, 0x01, 0xf9] => {
                registers.rcx = 0;
                rdtsc(&mut registers, time, 3)
            }
            _ => draw(&mut registers, memory, entropy)?,
        };
        tracee.store(registers);
        Some(emulated)
    }

    fn cpuid(&mut self, registers: &mut user_regs_struct) -> Emulated {
        let [leaf, subleaf] = [registers.rax as u32, registers.rcx as u32];
        let answer =
            self.answers.entry([leaf, subleaf]).or_insert_with(|| model::describe(leaf, subleaf, traps::cpuid));
        [registers.rax, registers.rbx, registers.rcx, registers.rdx] = answer.map(u64::from);
        registers.rip += 2;
        Emulated::Model
    }
}

fn rdtsc(registers: &mut user_regs_struct, time: u64, instruction_bytes: u64) -> Emulated {
    let cycles = CYCLES_PER_NS * time;
    registers.rax = cycles & 0xffff_ffff;
    registers.rdx = cycles >> 32;
    registers.rip += instruction_bytes;
    Emulated::Time
}

/// Returns `None` if the thread is not at a patched instruction.
fn draw(registers: &mut user_regs_struct, memory: Memory, entropy: &mut impl RngExt) -> Option<Emulated> {
    let mut code = read_code(memory, registers.rip)?;
    let opcode = code.windows(2).position(|bytes| bytes == [HLT, rdrand::OPCODE[1]])?;
    code[opcode] = rdrand::OPCODE[0];
    let instruction = Decoder::with_ip(64, &code, registers.rip, DecoderOptions::NONE).decode();
    rdrand::is_random(instruction.mnemonic()).then_some(())?;
    let register = instruction.op0_register();
    let random: u64 = entropy.random();
    let target = &mut *general(registers)[register.full_register().number()];
    *target = match register.size() {
        2 => *target & !0xffff | random & 0xffff,
        4 => random & 0xffff_ffff,
        _ => random,
    };
    registers.eflags = registers.eflags & !STATUS_FLAGS | CARRY_FLAG;
    registers.rip = instruction.next_ip();
    Some(Emulated::Random)
}
