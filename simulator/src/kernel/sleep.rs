//! The length of a sleep.
//!
//! A sleep takes as long as on Linux, because a program may count its sleeps, or sleep between the steps of a request. The
//! simulator stretches two kinds, which would otherwise cost most of the real time of a run.

use super::Kernel;
use crate::clock::{Deadline, MICROSECOND, MILLISECOND, NEVER};
use nix::libc::SYS_nanosleep;
use rand::RngExt;
use std::ops::Range;

/// A sleep below Linux's timer slack takes little more than that, because the CPU does not enter a deep idle state.
const BRIEF: i64 = 50 * MICROSECOND;
const BRIEF_SLACK: Range<i64> = BRIEF..BRIEF + 5 * MICROSECOND;

/// The monitor thread of Go's runtime sleeps for this time, up to 52 times in a row after each wait. It only preempts
/// goroutines and gives the CPUs of waiting threads to others, so no request waits for the end of such a series.
const MONITOR_SLEEP: i64 = 20 * MICROSECOND;
/// So many of these without work in between have their own length. Each further one is twice as long, up to a limit.
const MONITOR_SLEEPS_FREE: u32 = 8;
/// One tick of a kernel with 250 Hz. Without high-resolution timers, each sleep takes that long.
const MONITOR_PAUSE_MAX: i64 = 4 * MILLISECOND;

/// A process probably polls once its threads have made so many short sleeps, and none of them has done work or printed.
const IDLE_SLEEPS_FREE: i64 = 20_000;
/// Each further sleep takes at least this much longer than the one before, up to the length at which it is no short one.
const IDLE_STEP: i64 = MICROSECOND / 10;
const SHORT: i64 = 500 * MICROSECOND;
/// Once such sleeps were stretched by this sum, the simulator may have made a program miss a time limit.
const NOTABLE_STRETCH: i64 = 100 * MILLISECOND;
/// The same for short timeouts, which are stretched from the first ones on.
const NOTABLE_LATENESS: i64 = 1000 * MILLISECOND;

/// The short sleeps of a process since it last did work or printed.
#[derive(Default)]
pub struct IdleSleeps {
    count: i64,
    /// The sum of the times by which they were stretched, in ns.
    stretched: i64,
    /// The same for the short timeouts of other waits.
    lateness: i64,
}

impl IdleSleeps {
    /// Counts a sleep of this length, and returns by how much it is stretched.
    fn add(&mut self, length: i64) -> i64 {
        if length >= SHORT {
            return 0;
        }
        self.count += 1;
        let least = ((self.count - IDLE_SLEEPS_FREE) * IDLE_STEP).min(SHORT);
        let stretch = (least - length).max(0);
        self.stretched += stretch;
        stretch
    }
}

impl Kernel {
    /// Gives the current call the deadline of a sleep until this time.
    pub fn begin_sleep(&mut self, (clock, end): Deadline) {
        let length = end.saturating_sub(self.time(clock));
        if length <= 0 {
            // This sleep only yields, so a loop of them gets the pauses of one that polls.
            return self.set_deadline((clock, end));
        }
        if self.call.number == SYS_nanosleep && length == MONITOR_SLEEP && self.process().is_go {
            let pause = self.monitor_pause();
            return self.set_deadline((clock, end + pause));
        }

        self.call.is_punctual = true;
        let end = end.min(NEVER) + self.idle_stretch(length);
        if length < BRIEF {
            self.call.deadline = Some((clock, end + self.rng.random_range(BRIEF_SLACK)));
        } else {
            self.set_deadline((clock, end));
        }
    }

    /// Notes that the timeout of the current call ends later by this time. A program may use such a call as a sleep.
    pub(super) fn note_late_timeout(&mut self, late: i64) {
        if !(1..SHORT).contains(&self.call.timeout) {
            return;
        }
        let sleeps = &mut self.process().idle_sleeps;
        sleeps.lateness += late;
        if sleeps.lateness >= NOTABLE_LATENESS && self.recorder.so_far.stretched_sleeper.is_none() {
            self.recorder.so_far.stretched_sleeper = Some(self.describe_thread());
        }
    }

    fn monitor_pause(&mut self) -> i64 {
        let sleeps = &mut self.thread().pace.monitor_sleeps;
        *sleeps = sleeps.saturating_add(1);
        let Some(excess) = sleeps.checked_sub(MONITOR_SLEEPS_FREE + 1) else { return 0 };
        BRIEF.saturating_mul(2_i64.saturating_pow(excess)).min(MONITOR_PAUSE_MAX)
    }

    fn idle_stretch(&mut self, length: i64) -> i64 {
        let sleeps = &mut self.process().idle_sleeps;
        let stretch = sleeps.add(length);
        if sleeps.stretched >= NOTABLE_STRETCH && self.recorder.so_far.stretched_sleeper.is_none() {
            self.recorder.so_far.stretched_sleeper = Some(self.describe_thread());
        }
        stretch
    }
}
