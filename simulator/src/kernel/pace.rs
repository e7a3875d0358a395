//! The virtual time that a thread takes for its calls and its readings of the clock, if it does not wait.
//!
//! `schedule.rs` gives the reasons. Only the calls of the thread count here, and never real time.

use super::{Kernel, Kind, Reply, Stop, sleep::IdleSleeps};
use crate::{
    clock::{MICROSECOND, MILLISECOND, SECOND},
    cpu::libc::*,
    digest,
    fingerprint::mix,
    linux::{
        Pointer,
        vdso::{READING_TIME, READINGS_MAX},
    },
};
use rustc_hash::FxHashSet;
use std::{io::Seek, mem, ops::RangeInclusive};

/// The growth of the pause before each call of a streak.
struct Ramp {
    /// The number of calls without a pause.
    free: i64,
    /// The number of further calls that make the pause 1 µs longer.
    calls_per_microsecond: i64,
}

/// The pauses add up to 1 s after 42,000 calls, and to 10 s after 110,000.
const POLLING: Ramp = Ramp { free: 10_000, calls_per_microsecond: 500 };
/// The pauses add up to 1 s after 73,000 calls, and to 10 s after 210,000.
const PRINTING: Ramp = Ramp { free: 10_000, calls_per_microsecond: 2000 };
/// The pauses add up to 1 s after 650,000 calls, and to 10 s after 1,600,000.
const WORKING: Ramp = Ramp { free: 200_000, calls_per_microsecond: 100_000 };
/// This one counts only error messages that the thread has printed before. The pauses add up to 1 s after 8,000 of them.
const REPEATING: Ramp = Ramp { free: 1000, calls_per_microsecond: 25 };
/// A shorter text may be a part of different messages.
const MESSAGE_BYTES_MIN: usize = 32;
const PAUSE_MAX: i64 = 500 * MICROSECOND;
/// The simulator needs about as long to copy so many bytes as to serve a call.
const BYTES_PER_CALL: i64 = 16 << 10;
/// A shorter wait is one for a thread that works, too. Each sleep, sync and packet to another node and back takes longer.
const REST_MIN: i64 = 50 * MICROSECOND;
/// A thread that goes through more paths and offsets than these is not polling. A database comes back to its pages.
const PLACES_MAX: usize = 16;
/// A thread that goes through more messages than these does not repeat itself.
const MESSAGES_MAX: usize = 1024;
/// After pauses of this total length, a run that is not valid names the thread.
const NOTABLE_PAUSES: i64 = SECOND;

/// After so many calls without work, the simulator reads the paths and offsets of further ones, which takes real time.
const UNEXAMINED_CALLS: i64 = 64;

/// Among the readings of the clock in a row, these take twice as long as the one before, from 41 µs to 10 ms.
const LONG_READINGS: RangeInclusive<usize> = 10..=18;
/// A process spends at most one of so many parts of its time in long readings, apart from its first ones.
const LONG_READINGS_SHARE: i64 = 100;
const LONG_READINGS_FIRST: i64 = 25 * MILLISECOND;
/// A thread that keeps reading the clock sleeps so often, for 1 s in all. After that, it probably has work to do.
const CLOCK_SLEEPS_MAX: u32 = 500;

/// The calls of a thread since it last rested.
#[derive(Default)]
pub struct Pace {
    calls: i64,
    /// The last of these that have done no work, and the last of those that have not printed either.
    workless: i64,
    silent: i64,
    /// The error messages that it has repeated since it last did work.
    repeats: i64,
    /// Its sleeps as Go's monitor since a call last did work or printed. A wait does not start this count again.
    pub(super) monitor_sleeps: u32,
    /// The bytes of the last call, as a number of further calls.
    weight: i64,
    /// The sum of the pauses, in ns.
    paused: i64,
    /// The true time at which the current call began to wait.
    waits_since: Option<i64>,
    /// The paths and file offsets that the thread has looked at, and the error messages that it has printed.
    places: Recent<PLACES_MAX>,
    messages: Recent<MESSAGES_MAX>,
    /// The readings of the clock since the last other call.
    readings: usize,
    /// Whether the thread has paused in a loop since its last call.
    pub(super) has_spun: bool,
}

/// The hashes of the last things of one kind.
#[derive(Default)]
struct Recent<const MAX: usize>(FxHashSet<u64>);

impl<const MAX: usize> Recent<MAX> {
    /// Returns whether the thing is a new one.
    fn insert(&mut self, hash: u64) -> bool {
        if self.0.len() > MAX {
            self.0.clear();
        }
        self.0.insert(hash)
    }
}

/// The achievement of a call.
enum Effect {
    None,
    Print,
    Work,
}

impl Ramp {
    fn pause(&self, calls: i64) -> i64 {
        ((calls - self.free) / self.calls_per_microsecond * MICROSECOND).clamp(0, PAUSE_MAX)
    }
}

impl Pace {
    /// Counts a call, and returns the pause before it.
    fn count_call(&mut self) -> i64 {
        let count = 1 + mem::take(&mut self.weight);
        self.calls += count;
        self.workless += count;
        self.silent += 1;
        let without_work =
            PRINTING.pause(self.workless).max(POLLING.pause(self.silent)).max(REPEATING.pause(self.repeats));
        count * WORKING.pause(self.calls).max(without_work)
    }

    fn note(&mut self, effect: Effect) {
        match effect {
            Effect::None => return,
            Effect::Print => self.silent = 0,
            Effect::Work => self.note_work(),
        }
        self.monitor_sleeps = 0;
    }

    pub(super) fn note_work(&mut self) {
        self.silent = 0;
        self.workless = 0;
        self.repeats = 0;
    }

    pub(super) fn begin_wait(&mut self, now: i64) {
        self.waits_since = Some(now);
    }

    pub(super) fn end_wait(&mut self, now: i64) {
        let Some(since) = self.waits_since.take() else { return };
        self.note_work();
        if now - since >= REST_MIN {
            self.calls = 0;
            self.paused = 0;
        }
    }

    pub(super) fn count_readings(&mut self, count: usize) {
        self.readings += count;
    }

    /// Notes the bytes of a write to the standard error.
    pub(super) fn note_error_message(&mut self, bytes: &[u8]) {
        if bytes.len() >= MESSAGE_BYTES_MIN && !self.messages.insert(digest(bytes)) {
            self.repeats += 1;
        }
    }
}

#[allow(non_upper_case_globals, reason = "the numbers of the calls have their names from C")]
impl Kernel {
    /// Counts a call that the current thread begins. Returns for how long it has to pause first, if at all.
    pub(super) fn pause_before_call(&mut self) -> Option<i64> {
        let keeps_turn = self.call.keeps_turn;
        let pace = &mut self.thread().pace;
        let pause = pace.count_call();
        if pause == 0 || keeps_turn {
            return self.draw_end_of_turn();
        }
        pace.paused += pause;
        let Pace { calls, paused, .. } = *pace;
        if paused >= NOTABLE_PAUSES && self.recorder.so_far.slowed.is_none() {
            self.recorder.so_far.slowed = Some(format!("{} made {calls} calls without a wait", self.describe_thread()));
        }
        Some(pause)
    }

    /// Returns for how long the current thread has to pause after its call, if at all.
    pub(super) fn pause_after_call(&mut self) -> Option<i64> {
        // A thread that has paused with a lock now wakes one that waits for it. It must not take the lock again first.
        if mem::take(&mut self.thread().pace.has_spun) && self.call.number == SYS_futex {
            return Some(REST_MIN);
        }
        self.call.ends_turn.then_some(0)
    }

    /// Notes what the current call has achieved.
    pub(super) fn note_reply(&mut self, reply: &Reply) {
        if ![SYS_clock_gettime, SYS_gettimeofday, SYS_time].contains(&self.call.number) {
            self.thread().pace.readings = 0;
        }
        let count = *reply.as_ref().unwrap_or(&0);
        let is_passed = *reply == Err(Stop::Pass);
        let [first, second, _, fourth, ..] = self.call.arguments;
        let thread = self.thread();
        let may_poll = thread.futile > 0 || thread.pace.workless >= UNEXAMINED_CALLS;
        let effect = match self.call.number {
            SYS_write | SYS_writev | SYS_pwrite64 | SYS_pwritev | SYS_pwritev2 | SYS_sendto | SYS_sendmsg
                if count > 0 || is_passed =>
            {
                self.thread().pace.weight = count / BYTES_PER_CALL;
                if first == STDERR_FILENO as u64 || self.writes_log() { Effect::Print } else { Effect::Work }
            }
            // The real kernel reads files, so their bytes are not known here.
            SYS_read | SYS_readv | SYS_preadv2 if is_passed && may_poll => {
                let position = self.call.file.and_then(|file| self.file(file).duplicate.stream_position().ok());
                let offset = if self.call.number == SYS_preadv2 { fourth } else { 0 };
                self.visit_block(mix(mix(first, offset), position.unwrap_or(0)))
            }
            SYS_pread64 | SYS_preadv if is_passed && may_poll => self.visit_block(mix(first, fourth)),
            SYS_read | SYS_readv | SYS_preadv2 | SYS_recvfrom | SYS_recvmsg | SYS_recvmmsg | SYS_sendmmsg
            | SYS_sendfile | SYS_copy_file_range | SYS_splice | SYS_tee | SYS_vmsplice | SYS_io_submit
            | SYS_getrandom | SYS_accept | SYS_accept4 | SYS_msgrcv | SYS_futex
                if count > 0 =>
            {
                Effect::Work
            }
            SYS_open | SYS_creat | SYS_stat | SYS_lstat | SYS_access | SYS_readlink | SYS_mkdir | SYS_rmdir
            | SYS_unlink | SYS_rename | SYS_link | SYS_chmod | SYS_chown | SYS_lchown | SYS_chdir | SYS_truncate
            | SYS_utimes | SYS_getxattr | SYS_lgetxattr
                if may_poll =>
            {
                self.visit_path(Pointer::new(first))
            }
            SYS_openat | SYS_newfstatat | SYS_statx | SYS_faccessat | SYS_faccessat2 | SYS_readlinkat | SYS_mkdirat
            | SYS_unlinkat | SYS_renameat | SYS_renameat2 | SYS_linkat | SYS_symlink | SYS_fchmodat | SYS_fchownat
            | SYS_utimensat
                if may_poll =>
            {
                self.visit_path(Pointer::new(second))
            }
            _ => Effect::None,
        };
        if !matches!(effect, Effect::None) {
            self.process().idle_sleeps = IdleSleeps::default();
        }
        self.thread().pace.note(effect);
    }

    fn writes_log(&mut self) -> bool {
        match self.call.file.map(|file| self.file(file).kind) {
            Some(Kind::Private(inode)) => self.appended.has(inode),
            // The usual plain file to write to is `/dev/null`.
            kind => matches!(kind, Some(Kind::Output | Kind::Plain)),
        }
    }

    fn visit_path(&mut self, path: Pointer<u8>) -> Effect {
        self.memory.read_string(path).map_or(Effect::None, |path| self.visit(digest(&path)))
    }

    fn visit_block(&mut self, place: u64) -> Effect {
        let futile = self.thread().futile;
        let effect = self.visit(place);
        if matches!(effect, Effect::Work) {
            self.note_new_block(futile);
        }
        effect
    }

    fn visit(&mut self, place: u64) -> Effect {
        let thread = self.thread();
        if !thread.pace.places.insert(place) {
            return Effect::None;
        }
        thread.futile = 0;
        Effect::Work
    }

    fn may_read_long(&mut self) -> bool {
        let has_credit = self.process().long_readings_paid_at < self.now + LONG_READINGS_SHARE * LONG_READINGS_FIRST;
        has_credit && !self.is_exempt()
    }

    /// Returns how often the current thread may read the clock before it has to make a call for that.
    pub(super) fn readings_without_call(&mut self) -> usize {
        let readings = self.thread().pace.readings;
        if readings <= *LONG_READINGS.end() && self.may_read_long() {
            LONG_READINGS.start().saturating_sub(readings)
        } else {
            READINGS_MAX
        }
    }

    /// Counts a reading of the clock that has stopped the current thread. Returns its time if it is a long one.
    fn long_reading(&mut self) -> Option<i64> {
        let pace = &mut self.thread().pace;
        let number = pace.readings;
        pace.readings += 1;
        if !LONG_READINGS.contains(&number) || !self.may_read_long() {
            return None;
        }
        let time = READING_TIME << number;
        let now = self.now;
        let paid_at = &mut self.process().long_readings_paid_at;
        *paid_at = now.max(*paid_at) + LONG_READINGS_SHARE * time;
        Some(time)
    }

    fn clock_sleep(&mut self) -> Option<i64> {
        (self.thread().futile < CLOCK_SLEEPS_MAX).then(|| self.next_backoff())
    }

    /// Returns the time of a call that reads the clock.
    pub fn reading_delay(&mut self) -> i64 {
        self.long_reading().or_else(|| self.clock_sleep()).unwrap_or(0)
    }

    /// Returns for how long the current thread has to pause after `rdtsc`, if at all.
    pub(super) fn pause_after_rdtsc(&mut self) -> Option<i64> {
        self.long_reading().or_else(|| {
            let pause = self.pause_before_call()?;
            Some(self.clock_sleep().unwrap_or(pause))
        })
    }
}
