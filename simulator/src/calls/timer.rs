//! Timers that send a signal or make a file readable. Those of CPU time never expire, because computing takes no time.

use super::{
    error,
    time::{TimerFlags, clock},
    timeout::Time,
};
use crate::{
    Clock,
    clock::{Deadline, NEVER, SECOND},
    kernel::{Alarm, AlarmKey, Descriptor, FileId, Kernel, Kind, Reply, Stop},
    linux::{Pointer, Tid, Unpadded, process},
    net::HostId,
};
use nix::{errno::Errno, libc::*};
use std::collections::BTreeMap;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimerId {
    File(FileId),
    /// A process, and its timer of setitimer(2) or of timer_create(2).
    Interval(Tid, i32),
    Posix(Tid, i32),
}

#[derive(Default)]
pub struct Timers(BTreeMap<TimerId, Timer>);

#[derive(Clone, Copy, Default)]
struct Timer {
    host: HostId,
    /// `None` stands for a clock of CPU time.
    clock: Option<Clock>,
    deadline: Option<Deadline>,
    period: i64,
    alarm: Option<AlarmKey>,
    signal: Option<Signal>,
}

#[derive(Clone, Copy)]
struct Signal {
    number: i32,
    value: i64,
    /// The thread that gets it, unless any one of the process may.
    thread: Option<Tid>,
}

/// The times of a timer, in ns.
#[derive(Clone, Copy, Default)]
struct Setting {
    /// The time until it next expires, or the time of its clock by then. With 0, it is stopped.
    next: i64,
    /// With 0, it expires only once.
    period: i64,
}

/// An `itimerspec` or an `itimerval`.
trait Times: Unpadded {
    fn from_setting(setting: Setting) -> Self;
    fn to_setting(self) -> Reply<Setting>;
}

macro_rules! times {
    ($($type:ident),*) => {$(
        impl Times for $type {
            fn from_setting(Setting { next, period }: Setting) -> $type {
                $type { it_value: Time::from_ns(next), it_interval: Time::from_ns(period) }
            }

            fn to_setting(self) -> Reply<Setting> {
                Ok(Setting { next: self.it_value.to_ns()?, period: self.it_interval.to_ns()? })
            }
        }
    )*};
}

times!(itimerspec, itimerval);

impl Timers {
    pub fn remove(&mut self, id: TimerId) {
        self.0.remove(&id);
    }

    pub fn has_any_of(&self, pid: Tid) -> bool {
        self.0.keys().any(|id| matches!(*id, TimerId::Interval(owner, _) | TimerId::Posix(owner, _) if owner == pid))
    }

    /// Removes the timers of a process that has ended, or that has loaded another program.
    pub fn remove_of(&mut self, pid: Tid, has_ended: bool) {
        self.0.retain(|id, _| match *id {
            TimerId::File(_) => true,
            TimerId::Interval(owner, _) => owner != pid || !has_ended,
            TimerId::Posix(owner, _) => owner != pid,
        });
    }
}

impl Kernel {
    fn add_timer(&mut self, id: TimerId, clock: Option<Clock>, signal: Option<Signal>) {
        let host = self.thread().host;
        self.timers.0.entry(id).or_insert(Timer { host, clock, signal, ..Timer::default() });
    }

    pub(super) fn sys_timerfd_create(&mut self, clock_id: clockid_t) -> Reply {
        let descriptor = self.perform()?;
        let file = self.adopt(Descriptor::from(descriptor), Kind::Timer)?;
        self.add_timer(TimerId::File(file), clock(clock_id), None);
        Ok(descriptor)
    }

    pub(super) fn sys_timerfd_settime(
        &mut self,
        descriptor: Descriptor,
        flags: TimerFlags,
        new: Pointer<itimerspec>,
        old: Option<Pointer<itimerspec>>,
    ) -> Reply {
        let (file, _) = self.find(descriptor)?;
        self.set_timer(TimerId::File(file), flags, Some(new), old)
    }

    pub(super) fn sys_timerfd_gettime(&mut self, descriptor: Descriptor, result: Pointer<itimerspec>) -> Reply {
        let (file, _) = self.find(descriptor)?;
        self.get_timer(TimerId::File(file), result)
    }

    /// The real kernel checks the arguments and chooses the number, but its timer is never started.
    pub(super) fn sys_timer_create(
        &mut self,
        clock_id: clockid_t,
        event: Option<Pointer<sigevent>>,
        result: Pointer<i32>,
    ) -> Reply {
        self.perform()?;
        let number = self.memory.read(result)?;
        self.process().next_timer = number.saturating_add(1);
        let signal = match self.memory.read_optional(event)? {
            None => Some(Signal { number: SIGALRM, value: number.into(), thread: None }),
            Some(event) => (event.sigev_notify != SIGEV_NONE).then(|| Signal {
                number: event.sigev_signo,
                value: event.sigev_value.sival_ptr.addr() as i64,
                thread: (event.sigev_notify == SIGEV_THREAD_ID).then_some(event.sigev_notify_thread_id),
            }),
        };
        let id = self.posix_timer(number);
        self.add_timer(id, clock(clock_id), signal);
        Ok(0)
    }

    pub(super) fn sys_timer_settime(
        &mut self,
        number: i32,
        flags: TimerFlags,
        new: Option<Pointer<itimerspec>>,
        old: Option<Pointer<itimerspec>>,
    ) -> Reply {
        let id = self.posix_timer(number);
        self.set_timer(id, flags, Some(new.ok_or(Errno::EINVAL)?), old)
    }

    pub(super) fn sys_timer_gettime(&mut self, number: i32, result: Pointer<itimerspec>) -> Reply {
        let id = self.posix_timer(number);
        self.get_timer(id, result)
    }

    pub(super) fn sys_timer_delete(&mut self, number: i32) -> Reply {
        let id = self.posix_timer(number);
        self.timers.remove(id);
        Err(Stop::Pass)
    }

    fn posix_timer(&mut self, number: i32) -> TimerId {
        TimerId::Posix(self.thread().pid, number)
    }

    pub(super) fn sys_setitimer(
        &mut self,
        kind: i32,
        new: Option<Pointer<itimerval>>,
        old: Option<Pointer<itimerval>>,
    ) -> Reply {
        let id = self.interval_timer(kind)?;
        self.set_timer(id, TimerFlags::empty(), new, old)
    }

    pub(super) fn sys_getitimer(&mut self, kind: i32, result: Pointer<itimerval>) -> Reply {
        let id = self.interval_timer(kind)?;
        self.get_timer(id, result)
    }

    pub(super) fn sys_alarm(&mut self, seconds: u32) -> Reply {
        let id = self.interval_timer(ITIMER_REAL)?;
        let left = self.setting(id)?.next;
        self.restart_timer(id, TimerFlags::empty(), Setting { next: i64::from(seconds) * SECOND, period: 0 });
        // The result is rounded, but 0 would mean that there was no alarm.
        Ok(((left + SECOND / 2) / SECOND).max(left.min(1)))
    }

    /// Each process has these timers from its start, so they are added at their first use.
    fn interval_timer(&mut self, kind: i32) -> Reply<TimerId> {
        if !(ITIMER_REAL..=ITIMER_PROF).contains(&kind) {
            return error(EINVAL);
        }
        let id = TimerId::Interval(self.thread().pid, kind);
        let signal = Signal { number: SIGALRM, value: 0, thread: None };
        self.add_timer(id, (kind == ITIMER_REAL).then_some(Clock::Monotonic), Some(signal));
        Ok(id)
    }

    fn get_timer<T: Times>(&self, id: TimerId, result: Pointer<T>) -> Reply {
        self.memory.write(result, &T::from_setting(self.setting(id)?))?;
        Ok(0)
    }

    /// Without new times, the timer is stopped.
    fn set_timer<T: Times>(
        &mut self,
        id: TimerId,
        flags: TimerFlags,
        new: Option<Pointer<T>>,
        old: Option<Pointer<T>>,
    ) -> Reply {
        let new = self.memory.read_optional(new)?.map(T::to_setting).transpose()?.unwrap_or_default();
        let before = self.setting(id)?;
        self.restart_timer(id, flags, new);
        self.memory.write_optional(old, &T::from_setting(before))?;
        Ok(0)
    }

    fn setting(&self, id: TimerId) -> Reply<Setting> {
        let timer = self.timers.0.get(&id).ok_or(Errno::EINVAL)?;
        let next = timer.deadline.map_or(0, |(clock, time)| (time - self.time(clock)).max(1));
        Ok(Setting { next, period: timer.period })
    }

    fn restart_timer(&mut self, id: TimerId, flags: TimerFlags, Setting { next, period }: Setting) {
        let relative = (Clock::Monotonic, (self.time(Clock::Monotonic) + next).min(NEVER));
        let timer = self.timers.0.get_mut(&id).expect("the caller has read the old setting");
        let absolute = timer.clock.filter(|_| flags.contains(TimerFlags::TIMER_ABSTIME)).map(|clock| (clock, next));
        timer.deadline = (next != 0).then_some(absolute.unwrap_or(relative));
        timer.period = period;
        if let TimerId::File(file) = id {
            self.file(file).count = 0;
        }
        self.expire(id);
    }

    /// Lets a timer expire if its time has come, and sets its next alarm.
    pub fn expire(&mut self, id: TimerId) {
        let Some(mut timer) = self.timers.0.get(&id).copied().filter(|timer| timer.clock.is_some()) else { return };
        let clocks = self.hosts[timer.host].clocks;
        let mut expirations = 0;
        if let Some((clock, time)) = timer.deadline
            && let late @ 0.. = clocks.read(clock, self.now) - time
        {
            expirations = 1 + late.checked_div(timer.period).unwrap_or(0);
            timer.deadline = (timer.period > 0).then_some((clock, (time + expirations * timer.period).min(NEVER)));
        }
        self.cancel_alarm(timer.alarm);
        timer.alarm =
            timer.deadline.and_then(|deadline| self.set_alarm(clocks.due(deadline, self.now), Alarm::Timer(id)));
        self.timers.0.insert(id, timer);
        match (id, timer.signal) {
            _ if expirations == 0 => {}
            (TimerId::File(file), _) => {
                self.file(file).count += expirations as u64;
                self.notify(file, POLLIN);
            }
            (TimerId::Interval(pid, _), Some(signal))
            | (TimerId::Posix(pid, _), Some(signal @ Signal { number: SIGKILL | SIGSTOP, .. })) => {
                self.send_signal(pid, signal.number);
            }
            (TimerId::Posix(pid, number), Some(signal)) => {
                process::send_for_timer(pid, signal.thread, signal.number, number, signal.value);
                self.note_signal(pid, signal.number);
            }
            (_, None) => {}
        }
    }

    /// Makes all timers and waits of a host follow a change of its clocks.
    pub(super) fn follow_clocks(&mut self, host: HostId) {
        Vec::from_iter(self.timers.0.keys().copied()).into_iter().for_each(|id| self.expire(id));
        let threads = self.processes.values().flat_map(|process| process.threads.iter().copied());
        Vec::from_iter(threads.filter(|tid| self.threads[tid].host == host)).into_iter().for_each(|tid| self.wake(tid));
    }
}
