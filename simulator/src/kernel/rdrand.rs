//! Gives `rdrand` and `rdseed` numbers from the seed, on a CPU that cannot hide them from `cpuid`.
//!
//! `std::random_device` of C++ uses them, for example. They cannot be made to fault, so the simulator turns each one into a
//! `hlt` in the memory of the process, which does fault. It misses those in generated code, and in files that were made
//! during the simulation or have no tables for unwinding.

use super::{
    Inode, Kernel,
    place::mappings,
    step,
    turn::{CALL_TIME, Entry},
};
use crate::linux::{Tid, rdrand};
use iced_x86::{Decoder, DecoderOptions};
use rand::RngExt;
use rustc_hash::FxHashMap;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    os::{fd::AsRawFd, unix::fs::FileExt},
};

const HLT: u8 = 0xf4;
/// The flags that arithmetic sets. The instructions clear all but the carry flag, which means success.
const STATUS_FLAGS: u64 = 0x8d5;
const CARRY_FLAG: u64 = 0x1;

#[derive(Default)]
pub struct RandomCode {
    /// The offsets of the instructions in each file that was searched.
    searched: FxHashMap<Inode, Vec<u64>>,
    /// The same for the files that have some, by their path. On an overlay, `/proc/PID/maps` may show another inode.
    offsets: BTreeMap<String, Vec<u64>>,
    /// The threads that have opened such a file, and may be mapping it.
    loading: BTreeSet<Tid>,
}

impl Kernel {
    /// Notes that the current thread has opened or started a file of the machine.
    pub(super) fn note_code(&mut self, file: &File, inode: Inode) {
        if self.recorder.so_far.hides_rdrand {
            return;
        }
        let RandomCode { searched, offsets, loading } = &mut self.random_code;
        let found = searched.entry(inode).or_insert_with(|| rdrand::random_instructions(file));
        if !found.is_empty()
            && let Ok(path) = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))
        {
            offsets.insert(path.to_string_lossy().into_owned(), found.clone());
            loading.insert(self.current);
        }
    }

    /// Changes the code that the current thread has loaded. A loader closes a library before it runs any of its code.
    pub(super) fn trap_random_instructions(&mut self) {
        if !self.random_code.loading.remove(&self.current) {
            return;
        }
        let Ok(memory) = File::options().write(true).open(format!("/proc/{}/mem", self.current)) else { return };
        for mapping in mappings(self.current).into_iter().filter(|mapping| mapping.is_private_code) {
            for offset in self.random_code.offsets.get(&mapping.path).into_iter().flatten() {
                if let Some(address) = mapping.address_of(*offset) {
                    // If the kernel forbids that, the instruction stays, and a replay shows the difference.
                    let _optional = memory.write_all_at(&[HLT], address);
                }
            }
        }
    }

    /// Returns `None` if the thread has not faulted at such an instruction. Otherwise returns its pause, if any.
    pub(super) fn emulate_random_instruction(&mut self) -> Option<Option<i64>> {
        let mut registers = self.thread().tracee.read_registers();
        let mut code = step::read_code(self.memory, registers.rip)?;
        let opcode = code.windows(2).position(|bytes| bytes == [HLT, rdrand::OPCODE[1]])?;
        code[opcode] = rdrand::OPCODE[0];
        let instruction = Decoder::with_ip(64, &code, registers.rip, DecoderOptions::NONE).decode();
        rdrand::is_random(instruction.mnemonic()).then_some(())?;
        let register = instruction.op0_register();
        let random: u64 = self.entropy.random();
        let target = &mut *step::general(&mut registers)[register.full_register().number()];
        *target = match register.size() {
            2 => *target & !0xffff | random & 0xffff,
            4 => random & 0xffff_ffff,
            _ => random,
        };
        registers.eflags = registers.eflags & !STATUS_FLAGS | CARRY_FLAG;
        registers.rip = instruction.next_ip();
        self.thread().tracee.store(registers);
        self.spend(CALL_TIME);
        self.record(Entry::Rdrand, format_args!("rdrand"));
        self.thread().pace.note_work();
        Some(self.pause_before_call())
    }
}
