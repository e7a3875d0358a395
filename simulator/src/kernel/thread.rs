//! A thread, and the ways in which a call waits.
//!
//! The function that serves a call never blocks. It returns [`Stop::Park`], and runs again from its beginning when the
//! thread is woken. That may happen without a reason.

use super::{Call, Kernel, process::Process, schedule::AlarmKey};
use crate::{
    Clock,
    clock::{Clocks, Deadline, MICROSECOND, MILLISECOND, NEVER},
    linux::{Tid, Tracee},
    net::HostId,
};
use nix::errno::Errno;
use rand::RngExt;
use std::{io, ops::Range};
use whitewater_linux::users::Credentials;

/// By how much a sleep or a timeout is late. Linux's timer slack is 50 µs, and the wake-up takes time, too.
const SLACK: Range<i64> = 50 * MICROSECOND..150 * MICROSECOND;
/// So many polls in a row may find nothing, before each further one takes twice as long, up to a limit.
const FUTILE_MAX: u32 = 8;
/// A thread that reads through a file may look for input before each record. One block has fewer records than this.
const READER_FUTILE_MAX: u32 = 1024;
const BACKOFF_MAX: i64 = 2 * MILLISECOND;
/// The errors from ERESTARTSYS to ERESTART_RESTARTBLOCK, which only a tracer sees.
const RESTART_CODES: Range<i64> = 512..517;
/// A result down to the negative of this number is an error.
const ERRNO_MAX: i64 = 4095;

pub struct Thread {
    pub tracee: Tracee,
    pub pid: Tid,
    pub host: HostId,
    /// Its IDs, if they are emulated.
    pub credentials: Option<Credentials>,
    /// The call in which the thread is, while another thread has its turn.
    pub call: Option<Call>,
    pub(super) is_parked: bool,
    pub(super) alarm: Option<AlarmKey>,
    /// The child that uses this thread's memory, after vfork or as an inspector. The thread gets no turn meanwhile.
    pub(super) borrower: Option<Tid>,
    /// Whether a signal may be pending.
    pub is_signalled: bool,
    /// The polls that have found nothing since the thread last made progress.
    pub futile: u32,
    /// Whether it has read a new part of a file although it seemed idle, and has not waited since.
    reads_between_polls: bool,
    pub pace: super::pace::Pace,
    /// The number of instructions in the loop in which it spins.
    pub(super) lap: Option<usize>,
    pub(super) pause: Option<super::preemption::Paused>,
    /// Whether it has blocked SIGTRAP. That is known only in a simulation with breakpoints, from its first turn on.
    pub(super) blocks_trap: Option<bool>,
    /// Its virtual processor time, in ns.
    pub used: i64,
}

pub type Reply<T = i64> = Result<T, Stop>;

/// The ways in which serving a call ends without a result.
#[derive(Debug, PartialEq)]
pub enum Stop {
    Error(Errno),
    /// A pending signal ends the call, with this code of the kernel.
    Signal(i64),
    /// The real kernel makes the call, which will not wait there.
    Pass,
    Park,
    /// The thread has ended.
    Gone,
    /// The simulator cannot serve the call. The text says which use of it, or is empty.
    Unsupported(&'static str),
    /// The simulator itself has no descriptor or memory left. The program must not get this error.
    Exhausted(Errno),
}

/// Whether a call is repeated after the handler of a signal.
#[derive(Clone, Copy)]
pub enum Restart {
    /// ERESTARTSYS: if the handler has SA_RESTART.
    IfAsked = 512,
    /// ERESTARTNOHAND.
    Never = 514,
}

/// Converts the error of a call that the simulator itself has made.
impl From<Errno> for Stop {
    fn from(error: Errno) -> Stop {
        match error {
            Errno::EMFILE | Errno::ENFILE | Errno::ENOMEM => Stop::Exhausted(error),
            _ => Stop::Error(error),
        }
    }
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Stop {
        error.raw_os_error().map_or(Errno::EIO, Errno::from_raw).into()
    }
}

impl Kernel {
    pub(super) fn add_thread(&mut self, tracee: Tracee, pid: Tid, host: HostId) {
        let tid = tracee.tid;
        let thread = Thread {
            tracee,
            pid,
            host,
            credentials: self.threads.get(&self.current).and_then(|creator| creator.credentials),
            call: None,
            is_parked: true,
            alarm: None,
            borrower: None,
            is_signalled: false,
            futile: 0,
            reads_between_polls: false,
            pace: Default::default(),
            lap: None,
            pause: None,
            blocks_trap: None,
            used: 0,
        };
        let earlier = self.threads.insert(tid, thread);
        assert!(earlier.is_none(), "each thread has its own ID");
        self.processes.entry(pid).and_modify(|process| process.threads.push(tid));
        self.wake(tid);
    }

    pub fn thread(&mut self) -> &mut Thread {
        self.threads.get_mut(&self.current).expect("a thread that has ended has no turn")
    }

    pub fn process(&mut self) -> &mut Process {
        let pid = self.thread().pid;
        self.processes.get_mut(&pid).expect("each thread has a process")
    }

    pub fn clocks(&self) -> &Clocks {
        &self.hosts[self.threads[&self.current].host].clocks
    }

    pub fn time(&self, clock: Clock) -> i64 {
        self.clocks().read(clock, self.now)
    }

    /// Lets the thread make a call in the real kernel, where it must not wait.
    pub fn execute(&mut self, number: i64, arguments: &[u64]) -> Reply {
        match self.thread().tracee.execute(number, arguments) {
            None => {
                self.fail_for_outside_kill();
                Err(Stop::Gone)
            }
            Some(result) if RESTART_CODES.contains(&result.wrapping_neg()) => Err(Stop::Signal(-result)),
            Some(result) if (-ERRNO_MAX..0).contains(&result) => Err(self.real_error(Errno::from_raw(-result as i32))),
            Some(result) => Ok(result),
        }
    }

    /// Lets the real kernel make the thread's own call.
    pub fn perform(&mut self) -> Reply {
        self.execute(self.call.number, &{ self.call.arguments })
    }

    /// Gives the call a deadline, unless it has one.
    pub fn set_deadline(&mut self, (clock, time): Deadline) {
        if self.call.deadline.is_none() {
            self.call.timeout = time.saturating_sub(self.time(clock));
            let late = if self.call.timeout > 0 { self.rng.random_range(SLACK) } else { 0 };
            self.call.deadline = Some((clock, time.min(NEVER) + late));
        }
    }

    pub fn set_timeout(&mut self, timeout: Option<i64>) {
        if let Some(timeout) = timeout {
            self.set_deadline((Clock::Monotonic, self.time(Clock::Monotonic) + timeout));
        }
    }

    /// Returns the time until the deadline.
    pub fn time_left(&self) -> Option<i64> {
        self.call.deadline.map(|(clock, time)| (time - self.time(clock)).max(0))
    }

    /// Parks the thread until its deadline or a signal. Returns `Ok` when the deadline has passed.
    ///
    /// A thread whose short waits keep ending without an event waits longer each time, as it might on a busy machine.
    /// Otherwise, a loop that polls would take most of the real time.
    pub fn wait(&mut self, restart: Restart) -> Reply<()> {
        if self.is_interrupted() {
            return Err(Stop::Signal(if self.call.deadline.is_some() { Restart::Never } else { restart } as i64));
        }
        match self.time_left() {
            Some(0) if self.call.is_punctual => return Ok(()),
            Some(0) => return self.back_off(),
            Some(..BACKOFF_MAX) => {}
            _ => {
                self.thread().futile = 0;
                self.thread().reads_between_polls = false;
            }
        }
        Err(Stop::Park)
    }

    /// Delays a call that has found nothing, if many have before.
    pub fn back_off(&mut self) -> Reply<()> {
        let time = if self.call.delayed_until.is_none() { self.next_backoff() } else { 0 };
        let thread = self.thread();
        thread.reads_between_polls &= thread.futile <= READER_FUTILE_MAX;
        let time = if thread.reads_between_polls { 0 } else { time };
        self.note_late_timeout(time);
        self.delay(time)
    }

    /// Notes that the thread has read a new part of a file, after so many calls that found nothing.
    pub(super) fn note_new_block(&mut self, futile: u32) {
        self.thread().reads_between_polls |= futile > FUTILE_MAX;
    }

    pub(super) fn next_backoff(&mut self) -> i64 {
        let futile = &mut self.thread().futile;
        *futile = futile.saturating_add(1);
        futile.checked_sub(FUTILE_MAX).map_or(0, |excess| ((4 * MICROSECOND) << excess.min(16)).min(BACKOFF_MAX))
    }

    /// Parks the thread for a true time from the first call on, whatever signals come.
    pub fn delay(&mut self, time: i64) -> Reply<()> {
        if *self.call.delayed_until.get_or_insert(self.now + time) > self.now { Err(Stop::Park) } else { Ok(()) }
    }

    /// Parks the thread for a short time, if the simulator cannot see the event for which it waits. Returns `Ok` when the
    /// deadline has passed.
    pub fn try_later(&mut self, restart: Restart) -> Reply<()> {
        if self.time_left() == Some(0) {
            return Ok(());
        }
        let futile = self.thread().futile.max(FUTILE_MAX);
        let waited = self.wait(restart);
        self.thread().futile = futile;
        self.call.delayed_until = Some(self.now + 4 * self.next_backoff());
        waited
    }

    /// Notes that the call has found or changed something, and returns its result.
    pub fn progress(&mut self, result: usize) -> Reply {
        self.thread().futile = 0;
        Ok(result as i64)
    }
}
