//! A thread under ptrace(2).

use super::{Tid, call::CallState, request::*};
use crate::cpu::{BREAKPOINT_ADVANCE, BREAKPOINT_CODE, registers};
use nix::{errno::Errno, libc::*};

/// The reason why a thread no longer runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The filter has stopped it before a call.
    Call,
    Returned,
    /// It has started a thread or a process. After vfork, it must not go on while that one uses its memory.
    Cloned {
        is_vfork: bool,
    },
    Executed,
    /// It is about to get this signal.
    Signal(i32),
    /// It is new, or was interrupted.
    Halted,
    /// With this exit code, or with 128 plus its signal.
    Ended(i32),
}

/// A stopped thread. If it was killed, requests have no effect, and the next wait reports its end.
pub struct Tracee {
    pub tid: Tid,
    pub(super) call: CallState,
}

impl Event {
    /// Waits for a thread, or for any one with -1. Fails with EINTR if this process gets a signal.
    pub fn next(tid: Tid, flags: i32) -> Result<(Tid, Event), Errno> {
        let mut status = 0;
        // SAFETY: the kernel writes only the status.
        let tid = Errno::result(unsafe { waitpid(tid, &mut status, __WALL | flags) })?;
        let event = match status >> 16 {
            _ if WIFEXITED(status) => Event::Ended(WEXITSTATUS(status)),
            _ if WIFSIGNALED(status) => Event::Ended(128 + WTERMSIG(status)),
            PTRACE_EVENT_SECCOMP => Event::Call,
            PTRACE_EVENT_EXEC => Event::Executed,
            PTRACE_EVENT_STOP => Event::Halted,
            0 if WSTOPSIG(status) == SIGTRAP | 0x80 => Event::Returned,
            0 => Event::Signal(WSTOPSIG(status)),
            kind => Event::Cloned { is_vfork: kind == PTRACE_EVENT_VFORK },
        };
        Ok((tid, event))
    }
}

impl Tracee {
    pub fn new(tid: Tid) -> Tracee {
        Tracee { tid, call: CallState::default() }
    }

    /// Traces this thread and all that it starts. They end with this process.
    pub fn seize(&self) -> Result<(), Errno> {
        let children = PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK;
        let options = children | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL;
        Command::Seize.send(self.tid, options)
    }

    pub fn read_registers(&self) -> user_regs_struct {
        read_set(self.tid, NT_PRSTATUS)
    }

    pub fn store(&self, registers: user_regs_struct) {
        write_set(self.tid, NT_PRSTATUS, registers);
    }

    /// Returns the address of the next instruction.
    pub fn position(&self) -> u64 {
        registers::frame(&self.read_registers()).instruction
    }

    pub fn jump(&self, address: u64) {
        registers::set_position(self.tid, address);
    }

    /// Returns the address of the breakpoint that has caused the thread's SIGTRAP, if one has.
    pub fn hit(&self) -> Option<u64> {
        (self.signal().code == BREAKPOINT_CODE).then(|| self.position().wrapping_sub(BREAKPOINT_ADVANCE))
    }

    /// Returns the ID of the thread that this one has just started.
    pub fn child(&self) -> Tid {
        GET_EVENT_MESSAGE.get(self.tid) as Tid
    }

    pub fn resume(&self, signal: i32) {
        let _killed = Command::Continue.send(self.tid, signal);
    }

    pub fn begin_step(&self, signal: i32) {
        let _killed = Command::Step.send(self.tid, signal);
    }

    pub fn wait(&self) -> Event {
        loop {
            match Event::next(self.tid, 0) {
                Err(Errno::EINTR) => {}
                result => return result.map_or(Event::Ended(128 + SIGKILL), |(_, event)| event),
            }
        }
    }

    /// Runs until the next event besides a late effect of [`Tracee::interrupt`].
    pub(super) fn go(&self, command: Command) -> Event {
        loop {
            if command.send(self.tid, 0).is_err() {
                return Event::Ended(128 + SIGKILL);
            }
            match self.wait() {
                Event::Halted => {}
                event => return event,
            }
        }
    }

    /// Runs one instruction. Returns the event that it has caused, if any.
    pub fn step(&self) -> Option<Event> {
        Some(self.go(Command::Step)).filter(|event| *event != Event::Signal(SIGTRAP))
    }

    /// Delivers a signal that has a handler, and runs no instruction. Returns the event that this has caused, if any.
    pub fn step_into_handler(&self, signal: i32) -> Option<Event> {
        self.begin_step(signal);
        match self.wait() {
            Event::Halted => self.step(),
            event => Some(event).filter(|event| *event != Event::Signal(SIGTRAP)),
        }
    }

    /// Replaces aligned bytes of code, and returns the old ones.
    pub fn replace_code<const N: usize>(&self, address: u64, bytes: [u8; N]) -> Option<[u8; N]> {
        replace_bytes(self.tid, address, bytes)
    }

    /// Stops the running thread, and returns why it has stopped.
    pub fn interrupt(&mut self) -> Event {
        let _killed = Command::Interrupt.send(self.tid, 0);
        let event = self.wait();
        if event != Event::Call {
            return event;
        }
        // The interruption may still be pending, and would disturb the call.
        self.begin_call();
        self.rewind();
        self.go(Command::Continue)
    }

    /// Returns the blocked signals. Bit 0 stands for signal 1.
    pub fn blocked(&self) -> u64 {
        GET_BLOCKED.get(self.tid)
    }

    pub fn set_blocked(&self, mut signals: u64) {
        SET_BLOCKED.send(self.tid, &mut signals);
    }

    /// Returns the signals that wait for the thread or for its process.
    pub fn pending(&self) -> u64 {
        let signals = queued_signals(self.tid, 0).into_iter().chain(queued_signals(self.tid, OF_PROCESS));
        signals.fold(0, |set, signal| set | 1 << (signal.number - 1))
    }

    /// Returns the signal that the thread is about to get.
    pub fn signal(&self) -> SignalInfo {
        GET_SIGNAL.get(self.tid)
    }

    pub fn set_signal(&self, mut signal: SignalInfo) {
        SET_SIGNAL.send(self.tid, &mut signal);
    }

    /// Ends the tracing, and leaves the thread stopped.
    pub fn detach(&self) {
        // SAFETY: the call takes numbers.
        unsafe { syscall(SYS_tkill, self.tid, SIGSTOP) };
        let _killed = Command::Detach.send(self.tid, 0);
    }
}
