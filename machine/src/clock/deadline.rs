//! Translates the deadline of a system call from the time of a node to that of the kernel.

use super::{
    read_ns,
    timed_call::{Clock, TimedCall},
    times::Times,
    tracee::Tracee,
    wall_ns,
};
use nix::{libc, time::ClockId};
use whitewater_linux::cpu::{
    CALL_BYTES,
    register::{ARGUMENTS, INSTRUCTION, NUMBER, REPLACED, RESULT, STACK},
};

const SECOND_NS: i64 = 1_000_000_000;

/// A function may use this much below its stack pointer.
const RED_ZONE_BYTES: i64 = 128;

/// Results with which the kernel repeats a call after a stop: with the deadline that it has noted, and from the start.
const ERESTART_RESTARTBLOCK: i64 = -516;
const ERESTARTNOHAND: i64 = -514;

/// The deadline of a call that is under way, as the program gave it.
pub(super) struct Deadline {
    call: &'static TimedCall,
    clock: ClockId,
    address: i64,
    time_ns: i64,
    /// The value that the result replaces, and that a repetition needs.
    replaced: i64,
}

impl Deadline {
    /// Prepares the call before which a thread has stopped. Returns `None` if its deadline is invalid or never comes.
    pub fn begin(thread: Tracee, times: &Times) -> Option<Deadline> {
        let registers = thread.registers().ok()?;
        let arguments = ARGUMENTS.map(|register| registers[register]);
        let call = TimedCall::find(registers[NUMBER], arguments)?;
        let (address, is_timer) = (arguments[call.deadline], call.clock == Clock::OfTimer);
        let (mut words, at) = ([0; 4], if is_timer { 2 } else { 0 });
        let words = &mut words[..at + 2];
        thread.read(address, words).ok()?;
        let (seconds @ 0.., nanoseconds @ 0..SECOND_NS) = (words[at], words[at + 1]) else { return None };
        // The time 0 stops a timer.
        let time_ns = seconds.checked_mul(SECOND_NS)?.checked_add(nanoseconds).filter(|time| *time > 0)?;
        let clock = match call.clock {
            Clock::Argument(number) => ClockId::from_raw(arguments[number] as i32),
            Clock::FutexFlag if arguments[1] as i32 & libc::FUTEX_CLOCK_REALTIME == 0 => ClockId::CLOCK_MONOTONIC,
            // The two kinds of clocks are decades apart.
            Clock::OfTimer if time_ns < wall_ns() / 2 => ClockId::CLOCK_MONOTONIC,
            _ => ClockId::CLOCK_REALTIME,
        };
        let true_ns = match times.true_deadline_ns(clock, time_ns) {
            // Only a shift is right for all clocks of a kind.
            Some(_) if is_timer => Some(time_ns.saturating_add(-times.shown_ns(clock) + read_ns(clock)).max(1)),
            true_ns => true_ns,
        };
        if let Some(true_ns) = true_ns {
            // The program may use its own deadline again, so the kernel gets a copy.
            let copy = registers[STACK].wrapping_sub(RED_ZONE_BYTES + size_of_val(words) as i64);
            (words[at], words[at + 1]) = (true_ns / SECOND_NS, true_ns % SECOND_NS);
            thread.write(copy, words).ok()?;
            thread.set_register(ARGUMENTS[call.deadline], copy).ok()?;
        }
        Some(Deadline { call, clock, address, time_ns, replaced: registers[REPLACED] })
    }

    /// Completes the call after which a thread has stopped, or repeats it if the node's clock has not reached the deadline.
    pub fn end(self, thread: Tracee, times: &Times) -> nix::Result<()> {
        let registers = thread.registers()?;
        if registers[RESULT] == ERESTART_RESTARTBLOCK {
            thread.set_register(RESULT, ERESTARTNOHAND)?;
        } else if registers[RESULT] == self.call.timeout() && times.is_early(self.clock, self.time_ns) {
            thread.set_register(RESULT, self.replaced)?;
            thread.set_register(INSTRUCTION, registers[INSTRUCTION] - CALL_BYTES)?;
        }
        thread.set_register(ARGUMENTS[self.call.deadline], self.address)
    }
}
