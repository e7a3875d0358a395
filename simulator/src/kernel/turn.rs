//! The turn of a thread: it runs from call to call, until it waits, ends, or has to make way for another one.

use super::{Call, Kernel, Reply, Stop};
use crate::{
    Clock, START_NS, calls,
    clock::{MICROSECOND, NEVER},
    cpu::Emulated,
    digest,
    linux::{
        Event, Invocation, Memory, Tid,
        vdso::{self, READING_TIME, Reading},
    },
};
use nix::libc::{
    PROT_WRITE, SI_KERNEL, SI_USER, SIGCHLD, SIGIO, SIGSYS, STDERR_FILENO, SYS_close, SYS_execve, SYS_execveat,
    SYS_mmap, SYS_shmat,
};
use rand::RngExt;
use std::{fmt::Arguments, io::Write, mem};

/// The virtual time of a call, in ns.
pub const CALL_TIME: i64 = MICROSECOND;
/// A turn ends at one of so many calls, on average.
const CALLS_PER_TURN: u32 = 16;
/// A thread that only changes its signal mask so often in a row probably spins.
const SILENT_STOPS_MAX: u32 = 2_000_000;
/// After so many stops in a row that leave no trace, a thread makes way, because it may wait for another one.
const TRACELESS_STOPS_MAX: u64 = 20_000;
/// The `si_code` of a SIGSYS from a filter.
const SYS_SECCOMP: i32 = 1;

/// A step of a thread, as the fingerprint has it.
pub(super) enum Entry {
    /// `error` is 0, or the negated number of an error.
    Call {
        number: i64,
        error: i64,
    },
    Signal(i32),
    Bytes {
        digest: u64,
    },
    Path,
    Rdtsc,
    Spin,
    Rdrand,
    Pause {
        offset: u64,
    },
}

impl Entry {
    /// Returns a kind and a value. The kind of a call is its number, and the others are negative.
    fn encode(self) -> [i64; 2] {
        match self {
            Entry::Call { number, error } => [number, error],
            Entry::Signal(number) => [-1, number.into()],
            Entry::Bytes { digest } => [-2, digest.cast_signed()],
            Entry::Path => [-3, 0],
            Entry::Rdtsc => [-4, 0],
            Entry::Spin => [-5, 0],
            Entry::Rdrand => [-6, 0],
            Entry::Pause { offset } => [-7, offset.cast_signed()],
        }
    }
}

impl Kernel {
    pub(super) fn take_turn(&mut self, tid: Tid) {
        self.trace_waits_if_due();
        self.current = tid;
        self.memory = Memory(tid);
        let mut signal = 0;
        let mut traceless = 0;
        while self.end.is_none() {
            self.call = Call::default();
            if let Some(pause) = self.threads[&self.current].pause.filter(|pause| pause.until > self.now) {
                return self.park(pause.until);
            }
            if let Some(call) = self.thread().call.take() {
                self.call = call;
                if !self.holds.is_empty() && !self.call.is_resumed && self.is_held() {
                    self.thread().call = Some(mem::take(&mut self.call));
                    return self.park(NEVER);
                }
                if !self.continue_call() {
                    return;
                }
            }
            let earlier = mem::take(&mut traceless);
            if earlier == 0 {
                self.show_clocks();
            }
            let Some(event) = self.with_repeated_id(|kernel| kernel.run_code(mem::take(&mut signal))) else { continue };
            let emulated = if let Event::Signal(number) = event { self.emulate_instruction(number) } else { None };
            // These stops leave no trace, not even in the steps of the clocks. A run would otherwise depend on when a heap
            // grows, and on whether the CPU can trap `cpuid`.
            if matches!(emulated, Some(Emulated::Model)) || event == Event::Call && self.take_traceless_call() {
                traceless = earlier + 1;
                if traceless == TRACELESS_STOPS_MAX && !self.is_exempt() {
                    let pause = self.spin_pause();
                    return self.park(self.now + pause);
                }
                continue;
            }
            let pause = match event {
                Event::Call => self.begin_call(),
                Event::Cloned { is_vfork } => self.add_child(is_vfork),
                Event::Executed => {
                    self.begin_program();
                    None
                }
                Event::Signal(_) if let Some(emulated) = emulated => self.pause_after_instruction(emulated),
                Event::Signal(number) => {
                    self.note_crash_signal(number);
                    signal = self.deliver(number);
                    self.show_signal_to_gdb(number);
                    None
                }
                Event::Halted | Event::Returned => Some(self.spin_pause()),
                Event::Ended(code) => return self.note_death(code),
            };
            if let Some(pause) = pause {
                return self.park(self.now + pause);
            }
        }
    }

    fn show_clocks(&mut self) {
        let readings_max = self.readings_without_call();
        let clocks = self.clocks();
        let show = |clock| Reading { time: clocks.read(clock, self.now), step: clocks.advance(clock, READING_TIME) };
        self.vdso.set(show(Clock::Monotonic), show(Clock::Wall), readings_max);
    }

    /// Lets the thread run until its next event. [`Event::Halted`] means that it spins, and `None` that it has begun a pause.
    fn run_code(&mut self, signal: i32) -> Option<Event> {
        let earlier = self.vdso.readings();
        let event = match self.breakpoints.are_possible {
            true => self.run_through_breakpoints(signal),
            false => Some(self.still_spins().unwrap_or_else(|| self.resume(signal))),
        };
        let readings = self.vdso.readings().max(earlier);
        self.thread().pace.count_readings(readings - earlier);
        self.spend(vdso::time_of(readings) - vdso::time_of(earlier));
        event
    }

    /// Reads the call that has stopped the thread. Serves it and returns true if it leaves no trace.
    fn take_traceless_call(&mut self) -> bool {
        let Invocation { number, arguments } = self.thread().tracee.begin_call();
        let Some(handler) = calls::of_traceless(number, arguments) else { return false };
        self.call = Call { number, arguments, ..Call::default() };
        let reply = handler(self);
        self.give(&reply);
        true
    }

    fn resume(&mut self, mut signal: i32) -> Event {
        self.resume_for_gdb(&mut signal).unwrap_or_else(|| {
            self.thread().tracee.resume(signal);
            self.await_resumed(signal)
        })
    }

    /// Waits for a thread that has gone on with this signal.
    pub(super) fn await_resumed(&mut self, signal: i32) -> Event {
        self.await_event(signal != 0 || [SYS_execve, SYS_execveat].contains(&self.call.number))
    }

    /// Goes on after each stop that only a simulation with breakpoints has. The page of the clocks stays as it is meanwhile,
    /// because the run would otherwise depend on these stops.
    fn run_through_breakpoints(&mut self, mut signal: i32) -> Option<Event> {
        self.thread().pause = None;
        if self.thread().blocks_trap.is_none() {
            self.read_trap_mask();
        }
        self.update_breakpoints();
        let mut early = self.still_spins();
        if early.is_none()
            && let Some(event) = self.enter_handler(signal)
        {
            early = event;
            signal = 0;
        }
        for _ in 0..SILENT_STOPS_MAX {
            let event = early.take().unwrap_or_else(|| self.resume(mem::take(&mut signal)));
            if event == Event::Halted && self.thread().lap.is_some() {
                self.restore_trap_signal();
            }
            if !self.take_hit(event) && !self.follow_signal_call(event) {
                return Some(event);
            }
            if self.thread().pause.is_some() {
                return None;
            }
        }
        self.mark_inexact(&format!("{} kept changing its signals without another call", self.describe_thread()));
        Some(Event::Halted)
    }

    pub(super) fn spend(&mut self, time: i64) {
        self.now += time;
        self.thread().used += time;
        self.process().used += time;
    }

    /// Returns for how long the thread has to pause before its call is served, if at all.
    fn begin_call(&mut self) -> Option<i64> {
        let begun = self.now;
        let thread = self.thread();
        let Invocation { number, arguments } = thread.tracee.last_call();
        thread.call = Some(Call { number, arguments, begun, ..Call::default() });
        if number == SYS_close {
            self.patch_code();
            if mem::take(&mut self.process().own_code.is_loading) {
                self.process().own_code.is_stale = true;
                self.patch_all_code();
            }
        }
        if number == SYS_shmat || number == SYS_mmap && arguments[2] & PROT_WRITE as u64 != 0 {
            self.process().own_code.has_shared_memory = true;
            self.note_sharing();
        }
        if self.breakpoints.probes.may_preempt {
            self.note_call_in_pauses(number);
            self.earn_credit();
            self.reset_hints();
        }
        self.recorder.so_far.calls += 1;
        self.spend(CALL_TIME);
        self.pause_before_call()
    }

    pub(super) fn draw_end_of_turn(&mut self) -> Option<i64> {
        let is_due = self.rng.random_ratio(1, CALLS_PER_TURN) || self.cues.due() <= self.now;
        (is_due && !self.call.keeps_turn).then_some(0)
    }

    /// Serves the call. Returns whether the turn goes on.
    fn continue_call(&mut self) -> bool {
        let now = self.now;
        self.thread().pace.end_wait(now);
        let reply: Reply = self.serve();
        let Call { number, arguments, .. } = self.call;
        self.give(&reply);
        if reply == Err(Stop::Park) {
            return false;
        }
        let reply = if self.call.counts_as_passed { Err(Stop::Pass) } else { reply };
        let error = match reply {
            Err(Stop::Error(error)) => -(error as i64),
            // A number of bytes may be the length of a secret.
            _ => 0,
        };
        let name = self.log.as_ref().map(|_| calls::name(number)).unwrap_or_default();
        self.record(Entry::Call { number, error }, format_args!("{name} {reply:?} {arguments:x?}"));
        if reply != Err(Stop::Gone) {
            self.note_reply(&reply);
        }
        if let Some(file) = self.call.file.take() {
            self.release(file);
        }
        self.deliver_packets();
        if self.end.is_some() || reply == Err(Stop::Gone) {
            return false;
        }
        let Some(pause) = self.pause_after_call() else { return true };
        self.park(self.now + pause);
        false
    }

    /// Carries out the reply to the current call.
    fn give(&mut self, reply: &Reply) {
        match *reply {
            Ok(result) => self.thread().tracee.finish(result),
            Err(Stop::Error(error)) => self.thread().tracee.finish(-(error as i64)),
            Err(Stop::Signal(code)) => self.thread().tracee.finish_for_signal(code),
            Err(Stop::Pass) => self.thread().tracee.pass(),
            Err(Stop::Gone) => {}
            Err(Stop::Unsupported(detail)) => {
                let call = format!("{} {detail}", calls::name(self.call.number));
                self.fail(format!(
                    "{} made the call {}, which the simulator does not support; \
                     turn off the feature of the program that needs this call, or test without --deterministic",
                    self.program(),
                    call.trim_end()
                ));
            }
            Err(Stop::Exhausted(error)) => self.fail_for_limit(error),
            Err(Stop::Park) => self.park_call(),
        }
    }

    fn park_call(&mut self) {
        let call = Call { is_resumed: true, ..mem::take(&mut self.call) };
        let deadline = call.deadline.map(|deadline| self.clocks().due(deadline, self.now));
        let until = [deadline, call.delayed_until].into_iter().flatten().filter(|time| *time > self.now).min();
        let now = self.now;
        let thread = self.thread();
        thread.call = Some(call);
        thread.pace.begin_wait(now);
        self.park(until.unwrap_or(NEVER));
    }

    /// Prepares the delivery of a signal, and returns its number.
    fn deliver(&mut self, number: i32) -> i32 {
        self.record(Entry::Signal(number), format_args!("signal {number}"));
        let mut signal = self.thread().tracee.signal();
        if number == SIGCHLD {
            // These are the real processor times of the child.
            signal.user_time = 0;
            signal.system_time = 0;
            self.thread().tracee.set_signal(signal);
        } else if number == SIGIO && signal.code <= SI_USER && signal.sender == std::process::id().cast_signed() {
            // The simulator has sent it for a socket.
            signal.code = SI_KERNEL;
            signal.sender = 0;
            self.thread().tracee.set_signal(signal);
        } else if number == SIGSYS && signal.code == SYS_SECCOMP {
            self.fail(format!("{} made a 32-bit call, which the simulator does not support", self.program()));
        }
        number
    }

    /// Adds a step of the current thread to the fingerprint and to the log.
    pub(super) fn record(&mut self, entry: Entry, text: Arguments<'_>) {
        let [kind, value] = entry.encode();
        self.recorder.add(self.now, &[self.current as u64, kind as u64, value as u64]);
        if let Some(log) = &mut self.log {
            let _optional = writeln!(log, "{:.9} {} {text}", (self.now - START_NS) as f64 / 1e9, self.current);
        }
    }

    /// Records that the current thread writes or sends bytes. They may have a secret, so the fingerprint leaves them out:
    /// whoever has it could otherwise try values until one gives the same.
    pub fn record_output(&mut self, bytes: &[u8]) {
        self.record_bytes(bytes, 0);
    }

    /// Records bytes that the reader of the fingerprint gets to see anyway.
    pub fn record_report(&mut self, bytes: &[u8]) {
        self.record_bytes(bytes, digest(bytes));
    }

    fn record_bytes(&mut self, bytes: &[u8], value: u64) {
        if self.call.arguments[0] == STDERR_FILENO as u64 {
            self.thread().pace.note_error_message(bytes);
        }
        let logged = if self.log.is_some() { digest(bytes) } else { 0 };
        let start = bytes[..bytes.len().min(200)].escape_ascii();
        self.record(Entry::Bytes { digest: value }, format_args!("bytes {logged:x} {start}"));
    }

    /// Writes a path of the current call to the log.
    pub fn log_path(&mut self, path: &[u8]) {
        self.record(Entry::Path, format_args!("path {}", path.escape_ascii()));
    }
}
