//! Reading the time, and sleeping.

use super::{error, timeout::Timeout};
use crate::{
    Clock,
    clock::{NEVER, SECOND},
    kernel::{Kernel, Reply, Restart, Stop},
    linux::Pointer,
};
use nix::libc::*;

/// The unit of the second field of a `struct timespec` or a `struct timeval`, in ns.
#[derive(Clone, Copy)]
pub enum Unit {
    Nanosecond = 1,
    Microsecond = 1000,
}

impl Unit {
    pub fn split(self, time: i64) -> [i64; 2] {
        [time / SECOND, time % SECOND / self as i64]
    }

    pub fn join(self, [seconds, fraction]: [i64; 2]) -> Reply {
        if seconds < 0 || !(0..SECOND / self as i64).contains(&fraction) {
            return error(EINVAL);
        }
        Ok(seconds.saturating_mul(SECOND).saturating_add(fraction * self as i64).min(NEVER))
    }
}

/// Returns `None` for a clock of processor time, and for an unknown one.
pub fn clock(id: i32) -> Option<Clock> {
    match id {
        CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => Some(Clock::Wall),
        CLOCK_MONOTONIC | CLOCK_MONOTONIC_RAW | CLOCK_MONOTONIC_COARSE | CLOCK_BOOTTIME | CLOCK_BOOTTIME_ALARM => {
            Some(Clock::Monotonic)
        }
        _ => None,
    }
}

impl Kernel {
    pub(super) fn read_clock(&mut self, id: i32, address: u64) -> Reply {
        // A negative ID names a thread or a process, of which 0 is the caller.
        let (owner, is_thread) = if id < 0 { (!(id >> 3), id & 4 != 0) } else { (0, id == CLOCK_THREAD_CPUTIME_ID) };
        let time = match (clock(id), self.threads.get(if owner == 0 { &self.current } else { &owner })) {
            (Some(clock), _) => self.polled_time(clock)?,
            (None, Some(thread)) if is_thread => thread.used,
            (None, Some(thread)) if id <= CLOCK_PROCESS_CPUTIME_ID => self.processes[&thread.pid].used,
            _ => return error(EINVAL),
        };
        self.memory.put_words(address, &Unit::Nanosecond.split(time))?;
        Ok(0)
    }

    /// The vDSO makes a call only after many readings, so the thread is probably waiting for a time.
    fn polled_time(&mut self, clock: Clock) -> Reply {
        self.back_off().map(|()| self.time(clock))
    }

    pub(super) fn time_of_day(&mut self, address: u64, zone: u64) -> Reply {
        let time = self.polled_time(Clock::Wall)?;
        self.memory.put_words(address, &Unit::Microsecond.split(time))?;
        self.memory.put_words(zone, &[0])?;
        Ok(0)
    }

    pub(super) fn seconds(&mut self, address: u64) -> Reply {
        let seconds = self.polled_time(Clock::Wall)? / SECOND;
        self.memory.put_words(address, &[seconds])?;
        Ok(seconds)
    }

    pub(super) fn sleep(&mut self, id: i32, is_absolute: bool, address: u64, rest: u64) -> Reply {
        if !self.call.is_resumed {
            let time = Unit::Nanosecond.join(self.memory.words(address)?)?;
            let clock = clock(id).ok_or(Stop::Unsupported("with a clock of processor time"))?;
            if is_absolute { self.set_deadline((clock, time)) } else { self.set_timeout(Some(time)) }
        }
        let waited = self.wait(Restart::Never);
        if matches!(waited, Err(Stop::Signal(_))) && !is_absolute {
            self.put_time_left(
                Timeout::Timespec(Some(Pointer::new(address))),
                Pointer::<timespec>::new(rest).non_null(),
            )?;
        }
        waited.map(|()| 0)
    }

    pub(super) fn yield_turn(&mut self) -> Reply {
        self.call.ends_turn = true;
        self.back_off().map(|()| 0)
    }
}
