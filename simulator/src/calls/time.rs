//! Reading the time, and sleeping.

use super::{
    argument::flags,
    timeout::{Time, Timeout},
};
use crate::{
    Clock,
    clock::{MILLISECOND, SECOND},
    kernel::{Kernel, Reply, Restart, Stop},
    linux::Pointer,
};
use nix::{errno::Errno, libc::*};

flags! {
    pub struct TimerFlags: i32 { TIMER_ABSTIME }
}

/// The bit of a negative clock ID that makes it the clock of a thread, and not of a process.
const CPUCLOCK_PERTHREAD_MASK: clockid_t = 4;
/// The higher bits of such an ID are the complement of the thread or process.
const CPUCLOCK_OWNER_SHIFT: u32 = 3;
/// That of a kernel with 250 ticks a second, in ns.
const COARSE_RESOLUTION: i64 = 4 * MILLISECOND;

/// A `struct timezone`, whose fields `libc` hides.
type Timezone = [i32; 2];

/// Returns `None` for a clock of CPU time, and for an unknown one.
pub fn clock(id: clockid_t) -> Option<Clock> {
    match id {
        CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => Some(Clock::Wall),
        CLOCK_MONOTONIC | CLOCK_MONOTONIC_RAW | CLOCK_MONOTONIC_COARSE | CLOCK_BOOTTIME | CLOCK_BOOTTIME_ALARM => {
            Some(Clock::Monotonic)
        }
        _ => None,
    }
}

impl Kernel {
    pub(super) fn sys_clock_gettime(&mut self, id: clockid_t, result: Pointer<timespec>) -> Reply {
        let time = match clock(id) {
            Some(clock) => self.read_clock(clock)?,
            None => self.cpu_time(id).ok_or(Errno::EINVAL)?,
        };
        self.memory.write(result, &timespec::from_ns(time))?;
        Ok(0)
    }

    pub(super) fn sys_clock_getres(&mut self, id: clockid_t, result: Option<Pointer<timespec>>) -> Reply {
        let resolution = match id {
            CLOCK_REALTIME_COARSE | CLOCK_MONOTONIC_COARSE => COARSE_RESOLUTION,
            _ if clock(id).is_some() || self.cpu_time(id).is_some() => 1,
            _ => return Err(Errno::EINVAL.into()),
        };
        self.memory.write_optional(result, &timespec::from_ns(resolution))?;
        Ok(0)
    }

    fn cpu_time(&self, id: clockid_t) -> Option<i64> {
        let (owner, is_thread) = match id {
            CLOCK_PROCESS_CPUTIME_ID => (0, false),
            CLOCK_THREAD_CPUTIME_ID => (0, true),
            ..0 => (!(id >> CPUCLOCK_OWNER_SHIFT), id & CPUCLOCK_PERTHREAD_MASK != 0),
            _ => return None,
        };
        let thread = self.threads.get(if owner == 0 { &self.current } else { &owner })?;
        Some(if is_thread { thread.used } else { self.processes[&thread.pid].used })
    }

    /// The vDSO makes a call only after several readings, so the thread may be measuring a time or waiting for one.
    fn read_clock(&mut self, clock: Clock) -> Reply {
        let delay = if self.call.is_resumed { 0 } else { self.reading_delay() };
        self.delay(delay)?;
        Ok(self.time(clock))
    }

    pub(super) fn sys_gettimeofday(
        &mut self,
        result: Option<Pointer<timeval>>,
        zone: Option<Pointer<Timezone>>,
    ) -> Reply {
        let time = self.read_clock(Clock::Wall)?;
        self.memory.write_optional(result, &timeval::from_ns(time))?;
        self.memory.write_optional(zone, &Timezone::default())?;
        Ok(0)
    }

    pub(super) fn sys_time(&mut self, result: Option<Pointer<time_t>>) -> Reply {
        let seconds = self.read_clock(Clock::Wall)? / SECOND;
        self.memory.write_optional(result, &seconds)?;
        Ok(seconds)
    }

    pub(super) fn sys_nanosleep(&mut self, length: Pointer<timespec>, rest: Option<Pointer<timespec>>) -> Reply {
        self.sys_clock_nanosleep(CLOCK_MONOTONIC, TimerFlags::empty(), length, rest)
    }

    pub(super) fn sys_clock_nanosleep(
        &mut self,
        id: clockid_t,
        flags: TimerFlags,
        request: Pointer<timespec>,
        rest: Option<Pointer<timespec>>,
    ) -> Reply {
        let is_absolute = flags.contains(TimerFlags::TIMER_ABSTIME);
        if !self.call.is_resumed {
            let time = self.memory.read(request)?.to_ns()?;
            let clock = clock(id).ok_or(Stop::Unsupported("with a clock of CPU time"))?;
            let deadline =
                if is_absolute { (clock, time) } else { (Clock::Monotonic, self.time(Clock::Monotonic) + time) };
            self.begin_sleep(deadline);
        }
        let waited = self.wait(Restart::Never);
        if matches!(waited, Err(Stop::Signal(_))) && !is_absolute {
            self.put_time_left(Timeout::Timespec(Some(request)), rest)?;
        }
        waited.map(|()| 0)
    }

    pub(super) fn sys_sched_yield(&mut self) -> Reply {
        self.call.ends_turn = true;
        self.back_off().map(|()| 0)
    }
}
