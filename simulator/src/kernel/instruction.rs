//! The instructions that would tell a program about the real machine. They fault, and the simulator answers for them.

use super::{
    Kernel,
    turn::{CALL_TIME, Entry},
};
use crate::{Clock, cpu::Emulated};

impl Kernel {
    /// Returns `None` if the signal is meant for the program. Otherwise returns for how long the thread has to pause.
    pub(super) fn emulate_instruction(&mut self, signal: i32) -> Option<Option<i64>> {
        let time = self.clocks().read(Clock::Monotonic, self.now + CALL_TIME) as u64;
        let tracee = &self.threads[&self.current].tracee;
        Some(match self.emulator.emulate(tracee, signal, time, &mut self.entropy)? {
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
        })
    }
}
