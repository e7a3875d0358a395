//! The instructions that would tell a program about the real machine. They fault, and the simulator answers for them.

use super::{
    Kernel,
    turn::{CALL_TIME, Entry},
};
use crate::{Clock, linux::processor};
use nix::libc::{SI_KERNEL, SIGSEGV};

const CYCLES_PER_NS: u64 = 2;

impl Kernel {
    /// Returns `None` if the signal is meant for the program. Otherwise returns for how long the thread has to pause.
    pub(super) fn emulate_instruction(&mut self, signal: i32) -> Option<Option<i64>> {
        let tracee = &self.thread().tracee;
        let mut r = (signal == SIGSEGV && tracee.signal().code == SI_KERNEL).then(|| tracee.read_registers())?;
        let mut pause = None;
        match self.memory.read_array(crate::linux::Pointer::<u8>::new(r.rip), 3).ok()?[..] {
            [0x0f, 0xa2, _] => {
                let question = [r.rax as u32, r.rcx as u32];
                let answer = self
                    .processor
                    .entry(question)
                    .or_insert_with(|| super::processor::describe(question[0], question[1], processor::cpuid));
                ([r.rax, r.rbx, r.rcx, r.rdx], r.rip) = (answer.map(u64::from), r.rip + 2);
            }
            // rdtsc, and rdtscp, which also tells the number of the processor.
            [0x0f, second @ 0x31, _] | [0x0f, second @ 0x01, 0xf9] => {
                self.spend(CALL_TIME);
                self.record(Entry::Rdtsc, format_args!("rdtsc"));
                let cycles = CYCLES_PER_NS * self.time(Clock::Monotonic) as u64;
                (r.rax, r.rdx) = (cycles & 0xffff_ffff, cycles >> 32);
                (r.rcx, r.rip) = if second == 0x01 { (0, r.rip + 3) } else { (r.rcx, r.rip + 2) };
                pause = self.pause_after_rdtsc();
            }
            _ => return self.emulate_random_instruction(),
        }
        self.thread().tracee.store(r);
        Some(pause)
    }
}
