//! Chooses the next thread, and advances the time when none can run.
//!
//! # The policy of scheduling and time
//!
//! The aims, in their order: a seed gives the same run on every machine; a correct program is not made to fail; and a
//! virtual second costs little real time.
//!
//! **One thread runs at a time, and only a call ends its turn.** A call is the only point in a program that can be found
//! again without performance counters, which most virtual machines lack. The turn ends if the call waits, and otherwise at
//! one of 16 calls. The seed then draws the next thread from all that are ready. There are no priorities, so each order is
//! possible and no thread starves. The two exceptions are a thread that has to get a signal, and the first process after
//! a cue (`cue.rs`). Only a preemption also ends turns at breakpoints (`preemption.rs`).
//!
//! **Computing takes no time,** because its length cannot be measured in a way that repeats. A call takes 1 µs, and a
//! reading of the clock 40 ns or more. All threads share this time, as on one CPU. If none is ready, the time jumps to the
//! next alarm or packet. That jump makes simulations fast, and a thread that never waits prevents it: its virtual second
//! would cost a million calls. So such a thread gets pauses, in which the time can jump. A busy machine pauses threads,
//! too, but long pauses make a program miss its time limits. The simulator cannot know whether a loop will end, so the
//! pauses begin later and grow more slowly, the more the loop achieves:
//!
//! | a thread that keeps | pauses | see |
//! | --- | --- | --- |
//! | yielding, or polling with a short timeout in vain | after 8 calls, up to 2 ms | [`Kernel::back_off`] |
//! | sleeping for 20 µs as the monitor of Go's runtime, also with waits in between | after 8 sleeps, up to 4 ms | `sleep.rs` |
//! | sleeping briefly while its whole process does no work | after 20,000 sleeps, up to 0.5 ms | `sleep.rs` |
//! | repeating an error message | after 1,000 times, for 1 s in the first 8,000 | `pace.rs` |
//! | making other calls that find nothing new | after 10,000 calls, for 1 s in the first 42,000 | `pace.rs` |
//! | printing | after 10,000 calls, for 1 s in the first 73,000 | `pace.rs` |
//! | moving data, or looking at new paths and offsets | after 200,000 calls, for 1 s in the first 650,000 | `pace.rs` |
//! | reading the clock | for 1 s in the first 100,000 readings, and then much less | `pace.rs` |
//! | spinning on memory, with or without a counter | for 1 to 21 ms at a time | `spin.rs` |
//!
//! **Readings of the clock in a row take longer and longer.** A program that measures its own speed does more work until
//! the clock has advanced enough. With steps of one length, that work would grow without a limit. Steps of up to 20 µs are
//! always there (`vdso.rs`). Those of up to 10 ms delay only the thread, and are limited to 1 % of the time of its process.
//!
//! **Real time decides nothing that a program can see.** It only says when to look at a thread that makes no call, and
//! `spin.rs` explains why that leaves no trace. If the simulator has to stop a thread anywhere, the run says that it is not
//! exact.

use super::{Kernel, TICK};
use crate::{
    End, MEMORY_BYTES_MAX,
    calls::TimerId,
    clock::NEVER,
    linux::{Tid, page_bytes, process},
};
use nix::libc::SIGTERM;
use rand::RngExt;
use std::{collections::BTreeMap, fs, mem, time::Duration};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct AlarmKey {
    /// The true time, in ns.
    time: i64,
    /// Keeps the alarms of one time in the order of their creation.
    number: u64,
}

pub enum Alarm {
    Thread(Tid),
    Timer(TimerId),
    Sync(crate::calls::PendingSync),
    /// The mapped files of this watch are written back.
    WriteBack(super::FileId),
}

pub struct Schedule {
    ready: Vec<Tid>,
    alarms: BTreeMap<AlarmKey, Alarm>,
    alarms_set: u64,
    stop_at: i64,
}

impl Schedule {
    pub fn new(stop_at: i64) -> Schedule {
        Schedule { ready: Vec::new(), alarms: BTreeMap::new(), alarms_set: 0, stop_at }
    }
}

impl Kernel {
    pub(super) fn simulate(&mut self) -> End {
        process::tick(TICK);
        let end = self.take_turns();
        process::tick(Duration::ZERO);
        end
    }

    fn take_turns(&mut self) -> End {
        loop {
            if process::has_ticked() {
                self.look_outside();
            }
            if self.now >= self.schedule.stop_at
                && self.end.is_none()
                && let Some(debugging) = self.breakpoints.probes.debugging.clone()
            {
                self.schedule.stop_at = NEVER;
                self.begin_debugging(&debugging);
            }
            if let Some(end) = self.end.take().or((self.now >= self.schedule.stop_at).then_some(End::Stopped)) {
                return end;
            }
            while let Some(first) = self.schedule.alarms.first_entry().filter(|first| first.key().time <= self.now) {
                match first.remove() {
                    Alarm::Thread(tid) => self.wake(tid),
                    Alarm::Timer(timer) => self.expire(timer),
                    Alarm::Sync(sync) => self.end_sync(sync),
                    Alarm::WriteBack(watch) => self.write_back_regularly(watch),
                }
            }
            self.give_cues();
            self.deliver_packets();
            self.poll_streams();
            if let Some(tid) = self.choose() {
                self.take_turn(tid);
                continue;
            }
            let alarm = self.schedule.alarms.first_key_value().map_or(NEVER, |(key, _)| key.time);
            match alarm.min(self.network.due()).min(self.cues.due()) {
                NEVER.. => self.fail("all threads wait for each other".to_owned()),
                next => {
                    assert!(next >= self.now, "the time never goes back");
                    self.now = next;
                }
            }
        }
    }

    pub fn deliver_packets(&mut self) {
        self.network().advance();
        for (file, events) in mem::take(&mut self.network.news) {
            self.notify(file, events);
            self.send_sigio(file);
        }
    }

    fn choose(&mut self) -> Option<Tid> {
        let ready = &mut self.schedule.ready;
        if self.cues.is_alert {
            match ready.iter().position(|tid| self.threads[tid].pid == self.first) {
                Some(position) => return Some(ready.remove(position)),
                None => self.cues.is_alert = false,
            }
        }
        while !ready.is_empty() {
            let drawn = self.rng.random_range(0..ready.len());
            let thread = self.threads.get_mut(&ready[drawn])?;
            let process = self.processes.get_mut(&thread.pid)?;
            if process.is_paused {
                thread.is_parked = true;
                ready.swap_remove(drawn);
                continue;
            }
            let preferred = process.next.take().and_then(|next| ready.iter().position(|tid| *tid == next));
            return Some(ready.swap_remove(preferred.unwrap_or(drawn)));
        }
        None
    }

    /// Ends the turn of the current thread until a time, or until it is woken.
    pub(super) fn park(&mut self, until: i64) {
        let thread = self.thread();
        assert!(thread.alarm.is_none(), "a thread that runs has no alarm");
        thread.is_parked = true;
        if until <= self.now {
            self.wake(self.current);
        } else {
            self.thread().alarm = self.set_alarm(until, Alarm::Thread(self.current));
        }
    }

    pub fn wake(&mut self, tid: Tid) {
        if let Some(thread) = self.threads.get_mut(&tid).filter(|thread| thread.is_parked && thread.borrower.is_none())
        {
            assert!(!self.schedule.ready.contains(&tid), "a parked thread is not ready");
            thread.is_parked = false;
            self.schedule.ready.push(tid);
            let alarm = thread.alarm.take();
            self.cancel_alarm(alarm);
        }
    }

    pub(super) fn unschedule(&mut self, tid: Tid) {
        self.wake(tid);
        self.schedule.ready.retain(|other| *other != tid);
    }

    pub fn set_alarm(&mut self, time: i64, alarm: Alarm) -> Option<AlarmKey> {
        self.schedule.alarms_set += 1;
        (time < NEVER)
            .then_some(AlarmKey { time, number: self.schedule.alarms_set })
            .inspect(|key| _ = self.schedule.alarms.insert(*key, alarm))
    }

    pub fn cancel_alarm(&mut self, key: Option<AlarmKey>) {
        if let Some(key) = key {
            self.schedule.alarms.remove(&key);
        }
    }

    fn look_outside(&mut self) {
        if process::is_asked_to_end() {
            self.mark_inexact(crate::fingerprint::INTERRUPTED);
            self.send_signal(self.first, SIGTERM);
        }
        self.check_memory();
        self.heed_gdb();
    }

    /// Counts a tick. Once in a real second, ends the simulation if it needs too much memory.
    pub(super) fn check_memory(&mut self) {
        self.ticks += 1;
        let private_pages = |pid: &Tid| {
            let text = fs::read_to_string(format!("/proc/{pid}/statm")).ok()?;
            let mut resident_and_shared = text.split(' ').skip(1).map(|number| number.parse::<u64>().ok());
            resident_and_shared.next()??.checked_sub(resident_and_shared.next()??)
        };
        if self.ticks.is_multiple_of(1000 / TICK.as_millis() as u64)
            && self.processes.keys().filter_map(private_pages).sum::<u64>() * page_bytes() > MEMORY_BYTES_MAX
        {
            self.fail(format!("the programs use more than {} GiB of memory", MEMORY_BYTES_MAX >> 30));
        }
    }
}
