//! Threads that make no call for a long time.
//!
//! Such a thread either computes, or spins until another one changes some memory. The simulator stops it at an instruction
//! that differs from run to run, and steps through its code. If the registers repeat, it spins. It then steps on to the
//! state with the least hash, which is the same in each run, and lets the others run. A loop that counts never repeats its
//! registers. In the end it is stopped anywhere, and the run says that it is not exact.

use super::{Kernel, TICK};
use crate::{
    clock::MILLISECOND,
    fingerprint::mix,
    linux::{Event, Tid, process},
};
use nix::{errno::Errno, libc::SIGKILL};
use std::time::Duration;

/// The processor times after which a thread is examined, each with the number of its instructions that are looked at.
const EXAMINATIONS: [(Duration, usize); 3] =
    [(Duration::from_millis(40), 200), (Duration::from_millis(400), 3000), (Duration::from_secs(4), 30_000)];
/// How often the registers have to repeat.
const LAPS: usize = 3;
/// The processor time after which a thread is stopped anywhere.
const COMPUTING_MAX: Duration = Duration::from_secs(20);
/// How long a call may take in the real kernel.
const BLOCKING_MAX: Duration = Duration::from_secs(120);

impl Kernel {
    /// Waits until the running thread stops. If the other threads of its process may end, they have to be reaped first.
    pub(super) fn await_event(&mut self, may_end_others: bool) -> Event {
        let pid = self.thread().pid;
        let mut awaited: Tid = if may_end_others { -1 } else { self.current };
        let (mut start, mut last, mut blocked, mut examined) = (None, Duration::ZERO, Duration::ZERO, 0);
        while self.end.is_none() {
            match Event::next(awaited, 0) {
                Ok((_, Event::Executed)) => return Event::Executed,
                // A signal such as SIGTSTP has stopped it. There is no terminal that would continue it.
                Ok((tid, Event::Halted)) if tid == self.current => self.thread().tracee.resume(0),
                Ok((tid, event)) if tid == self.current => return event,
                Ok(_) => {}
                Err(Errno::EINTR) => {
                    self.check_memory();
                    let used = process::user_time(pid);
                    blocked = if used == std::mem::replace(&mut last, used) { blocked + TICK } else { Duration::ZERO };
                    if blocked > BLOCKING_MAX {
                        let call = crate::calls::name(self.thread().tracee.call().0);
                        self.fail(format!("{} waits in the real kernel, in or after the call {call}", self.program()));
                    } else if blocked > 50 * TICK && self.is_zombie(self.current) {
                        awaited = -1;
                    }
                    let computed = used.saturating_sub(*start.get_or_insert(used));
                    if !(pid == self.first && self.first_never_spins)
                        && let Some(event) = self.examine(computed, &mut examined)
                    {
                        return event;
                    }
                }
                Err(_) => return Event::Ended(128 + SIGKILL),
            }
        }
        Event::Halted
    }

    /// Looks at the running thread if it is time for that. Returns `None` if it runs on.
    fn examine(&mut self, computed: Duration, examined: &mut usize) -> Option<Event> {
        let (after, steps) = match self.recorder.so_far.inexact {
            Some(_) => (TICK / 2, 0),
            None => EXAMINATIONS.get(*examined).copied().unwrap_or((COMPUTING_MAX, 0)),
        };
        let event = (computed >= after).then(|| self.thread().tracee.interrupt())?;
        *examined += 1;
        if event != Event::Halted {
            return Some(event);
        } else if steps == 0 {
            let limit = COMPUTING_MAX.as_secs();
            self.mark_inexact(&format!("{} computed or counted for {limit} s without a system call", self.program()));
            return Some(event);
        }
        let event = self.find_loop(steps);
        if event.is_none() {
            self.thread().tracee.resume(0);
        }
        event
    }

    /// Examines a thread that was parked in a loop. This only saves the time until it would be examined anyway.
    pub(super) fn still_spins(&mut self) -> Option<Event> {
        let lap = self.thread().lap.take()?;
        self.find_loop((LAPS + 3) * lap)
    }

    /// Steps through the code of the stopped thread. Returns [`Event::Halted`] if it spins, or another event that happens.
    fn find_loop(&mut self, steps: usize) -> Option<Event> {
        let (memory, thread) = (self.memory, self.thread());
        let (mut states, mut least) = (Vec::new(), (u64::MAX, 0));
        for step in 0..steps {
            thread.tracee.load();
            let state = thread.tracee.state().into_iter().fold(0, mix);
            if state == least.0 {
                let lap = step - least.1;
                if step >= LAPS * lap && (step - (LAPS - 1) * lap..step).all(|it| states[it] == states[it - lap]) {
                    thread.lap = Some(lap);
                    return Some(Event::Halted);
                }
            }
            if state <= least.0 {
                least = (state, step);
            }
            states.push(state);
            // A step must not begin a call, nor repeat one.
            let registers = thread.tracee.registers;
            let is_at_call = memory.bytes(registers.rip, 2).is_ok_and(|code| code == [0x0f, 0x05]);
            if is_at_call || registers.orig_rax.cast_signed() >= 0 {
                return None;
            }
            if let Some(event) = thread.tracee.step() {
                return Some(event);
            }
        }
        None
    }

    /// Returns for how long a thread pauses that spins, or that was stopped anywhere.
    pub(super) fn spin_pause(&mut self) -> i64 {
        self.record([-5, 0], format_args!("spins"));
        if self.thread().lap.is_some() { MILLISECOND + 10 * self.next_backoff() } else { 5 * TICK.as_nanos() as i64 }
    }
}
