//! The instructions that would tell a program about the real machine. They fault, and the simulator answers for them.

use super::{
    Kernel,
    turn::{CALL_TIME, Entry},
};
use crate::{Clock, cpu::Emulated};

impl Kernel {
    /// Returns `None` if the signal is meant for the program.
    pub(super) fn emulate_instruction(&mut self, signal: i32) -> Option<Emulated> {
        let time = self.clocks().read(Clock::Monotonic, self.now + CALL_TIME) as u64;
        let tracee = &self.threads[&self.current].tracee;
        self.emulator.emulate(tracee, signal, time, &mut self.entropy)
    }

    /// Records an emulated instruction. Returns for how long the thread has to pause, if at all.
    pub(super) fn pause_after_instruction(&mut self, emulated: Emulated) -> Option<i64> {
        match emulated {
            Emulated::Model => None,
            Emulated::Time => {
                self.spend(CALL_TIME);
                self.record(Entry::Rdtsc, format_args!("rdtsc"));
                self.pause_after_rdtsc()
            }
            Emulated::Random => {
                self.spend(CALL_TIME);
                self.record(Entry::Rdrand, format_args!("rdrand"));
                self.thread().pace.note_work();
                self.pause_before_call()
            }
        }
    }
}
