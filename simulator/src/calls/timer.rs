//! Timers that send a signal or make a file readable. Those of processor time never expire, because computing takes no time.

use super::{
    error, has,
    time::{Unit, clock},
};
use crate::{
    Clock,
    clock::{Deadline, NEVER, SECOND},
    kernel::{Alarm, AlarmKey, FileId, Kernel, Kind, Reply, Stop},
    linux::{Tid, process},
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
    clock: Option<Clock>,
    deadline: Option<Deadline>,
    period: i64,
    alarm: Option<AlarmKey>,
    /// The signal, its value, and the thread that gets it.
    signal: Option<(i32, i64, Option<Tid>)>,
}

impl Timers {
    pub fn remove(&mut self, id: TimerId) {
        self.0.remove(&id);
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
    fn add_timer(&mut self, id: TimerId, clock: Option<Clock>, signal: Option<(i32, i64, Option<Tid>)>) {
        let host = self.thread().host;
        self.timers.0.entry(id).or_insert(Timer { host, clock, signal, ..Timer::default() });
    }

    pub(super) fn create_timer_file(&mut self, clock_id: i32) -> Reply {
        let descriptor = self.perform()?;
        let file = self.adopt(descriptor, Kind::Timer)?;
        self.add_timer(TimerId::File(file), clock(clock_id), None);
        Ok(descriptor)
    }

    /// The real kernel checks the arguments and chooses the number, but its timer is never started.
    pub(super) fn create_timer(&mut self, clock_id: i32, event: u64, result: u64) -> Reply {
        self.perform()?;
        let (number, pid) = (self.memory.int(result)?, self.thread().pid);
        let [value, both, thread] =
            if event == 0 { [number.into(), SIGALRM.into(), 0] } else { self.memory.words(event)? };
        let (signal, way) = (both as i32, (both >> 32) as i32);
        let signal = (way != SIGEV_NONE).then_some((signal, value, (way == SIGEV_THREAD_ID).then_some(thread as Tid)));
        self.add_timer(TimerId::Posix(pid, number), clock(clock_id), signal);
        Ok(0)
    }

    pub(super) fn delete_timer(&mut self, number: u64) -> Reply {
        let pid = self.thread().pid;
        self.timers.remove(TimerId::Posix(pid, number as i32));
        Err(Stop::Pass)
    }

    pub(super) fn set_timer(&mut self, number: u64, flags: u64, new: u64, old: u64) -> Reply {
        let id = match self.call.number {
            SYS_timerfd_settime | SYS_timerfd_gettime => TimerId::File(self.find(number)?.0),
            _ => TimerId::Posix(self.thread().pid, number as i32),
        };
        self.exchange_times(id, has(flags, TIMER_ABSTIME), [new, old], Unit::Nanosecond)
    }

    pub(super) fn interval_timer(&mut self, first: u64, second: u64, third: u64) -> Reply {
        let kind = if self.call.number == SYS_alarm { ITIMER_REAL } else { first as i32 };
        if !(ITIMER_REAL..=ITIMER_PROF).contains(&kind) {
            return error(EINVAL);
        }
        let id = TimerId::Interval(self.thread().pid, kind);
        self.add_timer(id, (kind == ITIMER_REAL).then_some(Clock::Monotonic), Some((SIGALRM, 0, None)));
        match self.call.number {
            SYS_setitimer => self.exchange_times(id, false, [second, third], Unit::Microsecond),
            SYS_getitimer => self.exchange_times(id, false, [0, second], Unit::Microsecond),
            _ => {
                let [_, left] = self.restart_timer(id, false, Some([0, i64::from(first as u32) * SECOND]))?;
                Ok(((left + SECOND / 2) / SECOND).max(left.min(1)))
            }
        }
    }

    fn exchange_times(&mut self, id: TimerId, is_absolute: bool, [new, old]: [u64; 2], unit: Unit) -> Reply {
        let read = |address| unit.join(self.memory.words(address)?);
        let new = if new == 0 { None } else { Some([read(new)?, read(new + 16)?]) };
        let times = self.restart_timer(id, is_absolute, new)?;
        self.memory.put_words(old, times.map(|time| unit.split(time)).as_flattened())?;
        Ok(0)
    }

    /// Sets the period and the first time of a timer, if there are new ones. Returns the old period and the time left.
    fn restart_timer(&mut self, id: TimerId, is_absolute: bool, new: Option<[i64; 2]>) -> Reply<[i64; 2]> {
        let old = *self.timers.0.get(&id).ok_or(Errno::EINVAL)?;
        if let Some([period, time]) = new {
            let after = (Clock::Monotonic, (self.time(Clock::Monotonic) + time).min(NEVER));
            let deadline = old.clock.filter(|_| is_absolute).map_or(after, |clock| (clock, time));
            self.timers.0.insert(id, Timer { deadline: (time != 0).then_some(deadline), period, ..old });
            if let TimerId::File(file) = id {
                self.file(file).count = 0;
            }
            self.expire(id);
        }
        Ok([old.period, old.deadline.map_or(0, |(clock, time)| (time - self.time(clock)).max(1))])
    }

    /// Lets a timer expire if its time has come, and sets its next alarm.
    pub fn expire(&mut self, id: TimerId) {
        let Some(mut timer) = self.timers.0.get(&id).copied().filter(|timer| timer.clock.is_some()) else { return };
        let (clocks, mut times) = (self.hosts[timer.host].clocks, 0);
        if let Some((clock, time)) = timer.deadline
            && let late @ 0.. = clocks.read(clock, self.now) - time
        {
            times = 1 + late.checked_div(timer.period).unwrap_or(0);
            timer.deadline = (timer.period > 0).then_some((clock, (time + times * timer.period).min(NEVER)));
        }
        self.cancel_alarm(timer.alarm);
        timer.alarm =
            timer.deadline.and_then(|deadline| self.set_alarm(clocks.due(deadline, self.now), Alarm::Timer(id)));
        self.timers.0.insert(id, timer);
        match (id, timer.signal) {
            _ if times == 0 => {}
            (TimerId::File(file), _) => {
                self.file(file).count += times as u64;
                self.notify(file, POLLIN);
            }
            (TimerId::Interval(pid, _), Some((signal, ..)))
            | (TimerId::Posix(pid, _), Some((signal @ (SIGKILL | SIGSTOP), ..))) => {
                self.send_signal(pid, signal);
            }
            (TimerId::Posix(pid, number), Some((signal, value, thread))) => {
                process::send_for_timer(pid, thread, signal, number, value);
                self.note_signal(pid, signal);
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
