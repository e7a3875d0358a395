//! Threads that make no call for a long time.
//!
//! Such a thread either computes, or spins until another one changes some memory. The simulator stops it at an instruction
//! that differs from run to run, and steps through its code. Real time decides when that happens, so it must leave no trace:
//!
//! - If the steps are no [`Loop`], the thread computes, and goes on where it is.
//! - A loop that only counts up to a limit is moved to its end, which it would have reached by itself.
//! - In any other loop, the thread is moved to a state that is the same in each run: a fixed instruction, in a lap so far
//!   ahead that no processor has reached it yet. Then the others run. If the loop ends before that lap, it computes.
//!
//! After [`COMPUTING_MAX`], a thread is stopped anywhere, and the run says that it is not exact.

use super::{
    Kernel, TICK,
    lap::{Counter, LAPS, Loop},
    step::Step,
    turn::Entry,
};
use crate::{
    clock::MILLISECOND,
    linux::{Event, Tid, Tracee, process},
};
use nix::{errno::Errno, libc::SIGKILL};
use std::{mem, time::Duration};

/// A look at a thread that makes no call.
#[derive(Clone, Copy)]
struct Examination {
    /// The CPU time of the thread since it last stopped.
    after: Duration,
    /// The number of instructions to look at. Each one takes some microseconds.
    steps: usize,
}

const EXAMINATIONS: [Examination; 5] = [
    Examination { after: Duration::from_millis(40), steps: 300 },
    Examination { after: Duration::from_millis(160), steps: 3000 },
    Examination { after: Duration::from_millis(640), steps: 12_000 },
    Examination { after: Duration::from_millis(2500), steps: 48_000 },
    Examination { after: Duration::from_secs(10), steps: 48_000 },
];
/// The CPU time after which a thread is stopped anywhere.
const COMPUTING_MAX: Duration = Duration::from_secs(20);
/// How long a call may take in the real kernel.
const BLOCKING_MAX: Duration = Duration::from_secs(120);
/// The distance between the laps at which a counting loop may pause, in instructions. A CPU needs seconds for so many.
const STOP_DISTANCE: i64 = 1 << 36;
/// The instructions by which a counting loop advances in a pause, so that it still ends if it has a limit.
const PAUSE_DISTANCE: i64 = 1 << 24;
/// A loop that ends only after more laps tests for an overflow, and has no limit of its own.
const LIMIT_MAX: i64 = 1 << 60;
/// The search for the end of a loop runs about 100 laps, so they have to be short.
const SKIPPED_LENGTH_MAX: usize = 100;
/// A skip of so many laps has saved more time than an examination takes.
const LONG_SKIP: i64 = 1 << 24;

enum Finding {
    Computes,
    /// The thread was moved to the end of a long loop, and the next one may follow.
    Skipped,
    /// The thread stands at the fixed state of a loop with this length.
    Spins(usize),
}

impl Kernel {
    /// Waits until the running thread stops. If the other threads of its process may end, they have to be reaped first.
    pub(super) fn await_event(&mut self, may_end_others: bool) -> Event {
        let pid = self.thread().pid;
        let mut awaited: Tid = if may_end_others { -1 } else { self.current };
        let mut first_used = None;
        let mut last_used = Duration::ZERO;
        let mut blocked = Duration::ZERO;
        let mut examined = 0;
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
                    blocked = if used == mem::replace(&mut last_used, used) { blocked + TICK } else { Duration::ZERO };
                    if blocked > BLOCKING_MAX {
                        let call = crate::calls::name(self.thread().tracee.last_call().number);
                        self.fail(format!("{} waits in the real kernel, in or after the call {call}", self.program()));
                    } else if blocked > 50 * TICK && self.is_zombie(self.current) {
                        awaited = -1;
                    }
                    let computed = used.saturating_sub(*first_used.get_or_insert(used));
                    if !self.is_exempt()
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

    /// Returns whether the current thread is known to wait only in calls.
    pub(super) fn is_exempt(&mut self) -> bool {
        self.first_never_spins && self.thread().pid == self.first
    }

    /// Looks at the running thread if it is time for that. Returns `None` if it runs on.
    fn examine(&mut self, computed: Duration, examined: &mut usize) -> Option<Event> {
        let limit = if self.recorder.so_far.inexact.is_some() { TICK / 2 } else { COMPUTING_MAX };
        let examination = EXAMINATIONS.get(*examined).filter(|next| computed >= next.after);
        if computed < limit && examination.is_none() {
            return None;
        }
        let tracee = &mut self.thread().tracee;
        let event = tracee.interrupt();
        if event != Event::Halted {
            return Some(event);
        }
        let Some(examination) = examination.filter(|_| computed < limit) else {
            let place = self.describe_place();
            let seconds = COMPUTING_MAX.as_secs();
            self.mark_inexact(&format!(
                "{} ran for {seconds} s without a system call, {place}",
                self.describe_thread()
            ));
            return Some(event);
        };
        match examine_anywhere(tracee, examination.steps) {
            Err(event) => return Some(event),
            Ok(Finding::Spins(length)) => {
                self.thread().lap = Some(length);
                return Some(Event::Halted);
            }
            Ok(Finding::Skipped) => {}
            Ok(Finding::Computes) => *examined += 1,
        }
        tracee.resume(0);
        None
    }

    /// Examines a thread that has paused in a loop. Returns `None` if it has to run.
    pub(super) fn still_spins(&mut self) -> Option<Event> {
        let thread = self.thread();
        let length = thread.lap.take()?;
        match examine_again(&mut thread.tracee, length) {
            Err(event) => Some(event),
            Ok(Finding::Spins(length)) => {
                thread.lap = Some(length);
                Some(Event::Halted)
            }
            Ok(Finding::Computes | Finding::Skipped) => None,
        }
    }

    /// Returns for how long a thread pauses that spins, or that was stopped anywhere.
    pub(super) fn spin_pause(&mut self) -> i64 {
        self.record(Entry::Spin, format_args!("spins"));
        self.thread().pace.has_spun = true;
        self.release_for_spin();
        if self.thread().lap.is_some() { MILLISECOND + 10 * self.next_backoff() } else { 5 * TICK.as_nanos() as i64 }
    }
}

/// Makes so many steps, and returns their loop. Fails with an event that happens before.
fn find_loop(tracee: &mut Tracee, count: usize) -> Result<Option<Loop>, Event> {
    let mut steps = Vec::with_capacity(count);
    while steps.len() < count {
        let Some(step) = Step::observe(tracee) else { return Ok(None) };
        steps.push(step);
        if let Some(event) = tracee.step() {
            return Err(event);
        }
    }
    Ok(Loop::find(steps))
}

/// Examines a thread that has run for a time that depends on the machine.
fn examine_anywhere(tracee: &mut Tracee, steps: usize) -> Result<Finding, Event> {
    let Some(mut found) = find_loop(tracee, steps)? else { return Ok(Finding::Computes) };
    if found.tests_counter()
        && !found.may_wait()
        && found.length <= SKIPPED_LENGTH_MAX
        && let Some(laps) = skip_to_end(&mut found, tracee)?
    {
        return Ok(if laps >= LONG_SKIP { Finding::Skipped } else { Finding::Computes });
    }
    found.step_to_start(tracee)?;
    let spins = match found.next_counter() {
        Some(counter) => found.try_lap(tracee, next_stop(&found, counter))?,
        None => true,
    };
    Ok(if spins { Finding::Spins(found.length) } else { Finding::Computes })
}

/// Examines a thread whose state is the same in each run.
fn examine_again(tracee: &mut Tracee, length: usize) -> Result<Finding, Event> {
    let Some(mut found) = find_loop(tracee, LAPS * length)? else { return Ok(Finding::Computes) };
    let spins = !found.tests_counter() || found.try_lap(tracee, PAUSE_DISTANCE / length as i64)?;
    Ok(if spins { Finding::Spins(found.length) } else { Finding::Computes })
}

/// Returns a lap in which a counter has the same value, whatever its value in lap 0 is.
fn next_stop(found: &Loop, Counter { value, change }: Counter) -> i64 {
    let laps_until = |value: i64| i128::from(value).div_euclid(change.into());
    let laps_so_far = laps_until(value.cast_signed());
    if !found.is_wide() && !found.tests_counter() {
        // A counter of 32 bits comes back to each value within seconds, so an earlier lap stands for a later one.
        return (laps_until(if change > 0 { 1 << 30 } else { 3 << 30 }) - laps_so_far) as i64;
    }
    // Counters start near 0, or right after their last stop. Both are far from the next one.
    let distance = i128::from(STOP_DISTANCE / found.length.next_power_of_two() as i64);
    (distance / 4 * 3 - laps_so_far).rem_euclid(distance) as i64
}

/// Moves the thread to one of the last laps of a loop, and returns its number. Returns `None` if the loop has no end.
fn skip_to_end(found: &mut Loop, tracee: &mut Tracee) -> Result<Option<i64>, Event> {
    if found.try_lap(tracee, LIMIT_MAX)? {
        found.try_lap(tracee, 0)?;
        return Ok(None);
    }
    let mut reached = 0;
    for bit in (0..LIMIT_MAX.ilog2()).rev() {
        if found.try_lap(tracee, reached | 1 << bit)? {
            reached |= 1 << bit;
        }
    }
    // A failed try changes the position, so the last lap may now reach beyond the end.
    found.try_lap(tracee, (reached - 1).max(0))?;
    Ok(Some(reached))
}
