//! A thread under ptrace(2).

use super::{Plain, Tid, request::*};
use nix::{errno::Errno, libc::*};
use std::mem;

/// The length of the instruction `syscall`.
const CALL_BYTES: u64 = 2;
/// The number of a call that the kernel skips.
const NO_CALL: u64 = u64::MAX;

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
    /// The registers at the last [`Tracee::load`].
    pub registers: user_regs_struct,
    /// Whether the thread is at the end of a call, and no longer at its beginning.
    has_returned: bool,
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
        Tracee { tid, registers: user_regs_struct::zeroed(), has_returned: false }
    }

    /// Traces this thread and all that it starts. They end with this process.
    pub fn seize(&self) -> Result<(), Errno> {
        let children = PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK;
        let options = children | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL;
        Command::Seize.send(self.tid, options)
    }

    /// Reads the registers after a stop.
    pub fn load(&mut self) {
        GET_REGISTERS.send(self.tid, &mut self.registers);
        self.has_returned = false;
    }

    pub fn store(&self, mut registers: user_regs_struct) {
        SET_REGISTERS.send(self.tid, &mut registers);
    }

    /// Returns the number and the arguments of the thread's call.
    pub fn call(&self) -> (i64, [u64; 6]) {
        let r = &self.registers;
        (r.orig_rax as i64, [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9])
    }

    /// Returns the registers for floating point and for vectors, without the upper halves of the latter.
    pub fn vectors(&self) -> Vec<u64> {
        let vectors = GET_VECTORS.get(self.tid);
        let halves = [&vectors.st_space[..], &vectors.xmm_space].concat();
        halves.as_chunks().0.iter().map(|[low, high]| u64::from(*high) << 32 | u64::from(*low)).collect()
    }

    /// Returns the ID of the thread that this one has just started.
    pub fn child(&self) -> Tid {
        GET_EVENT_MESSAGE.get(self.tid) as Tid
    }

    pub fn resume(&self, signal: i32) {
        let _killed = Command::Continue.send(self.tid, signal);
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
    fn go(&self, command: Command) -> Event {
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

    /// Stops the running thread, and returns why it has stopped.
    pub fn interrupt(&mut self) -> Event {
        let _killed = Command::Interrupt.send(self.tid, 0);
        let event = self.wait();
        if event != Event::Call {
            return event;
        }
        // The interruption may still be pending, and would disturb the call.
        self.load();
        self.rewind();
        self.go(Command::Continue)
    }

    /// Lets the thread make its call again when it goes on.
    pub fn rewind(&self) {
        let r = self.registers;
        self.store(user_regs_struct { rip: r.rip - CALL_BYTES, rax: r.orig_rax, orig_rax: NO_CALL, ..r });
    }

    /// Brings the thread to the beginning of a call, without the delivery of a signal.
    fn enter(&mut self) -> Option<()> {
        if mem::take(&mut self.has_returned) {
            let mut blocked = self.blocked();
            SET_BLOCKED.send(self.tid, &mut !0);
            self.rewind();
            (self.go(Command::Continue) == Event::Call).then_some(())?;
            SET_BLOCKED.send(self.tid, &mut blocked);
        }
        Some(())
    }

    /// Lets a thread that is in a call make any call that does not wait. Returns its result, or `None` if the thread was killed.
    pub fn execute(&mut self, number: i64, arguments: &[u64]) -> Option<i64> {
        assert!(arguments.len() <= 6, "a call has six registers");
        self.enter()?;
        let [rdi, rsi, rdx, r10, r8, r9] = std::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0));
        let mut registers = user_regs_struct { orig_rax: number as u64, rdi, rsi, rdx, r10, r8, r9, ..self.registers };
        self.store(registers);
        (self.go(Command::FinishCall) == Event::Returned).then_some(())?;
        self.has_returned = true;
        GET_REGISTERS.send(self.tid, &mut registers);
        Some(registers.rax as i64)
    }

    /// Leaves the thread's call to the kernel.
    pub fn pass(&mut self) {
        self.enter();
    }

    /// Ends the thread's call with a result.
    pub fn finish(&self, result: i64) {
        self.store(user_regs_struct { orig_rax: NO_CALL, rax: result as u64, ..self.registers });
    }

    /// Ends the thread's call for a pending signal. The kernel's code, such as ERESTARTSYS, decides whether it is repeated.
    pub fn finish_for_signal(&mut self, code: i64) {
        if !self.has_returned {
            self.execute(SYS_getpid, &[]);
        }
        self.store(user_regs_struct { rax: -code as u64, ..self.registers });
    }

    /// Lets a thread that has loaded a program make calls before its first instruction. `instruction` is the address of a
    /// `syscall`, and `trapped` the number of any call that the filter stops.
    pub fn prepare(
        &mut self,
        instruction: u64,
        trapped: i64,
        calls: impl FnOnce(&mut Tracee) -> Option<()>,
    ) -> Option<()> {
        (self.go(Command::FinishCall) == Event::Returned).then_some(())?;
        self.load();
        let first = self.registers;
        self.registers.rip = instruction + CALL_BYTES;
        self.registers.orig_rax = trapped as u64;
        self.has_returned = true;
        calls(self)?;
        self.store(first);
        Some(())
    }

    /// Returns the blocked signals. Bit 0 stands for signal 1.
    pub fn blocked(&self) -> u64 {
        GET_BLOCKED.get(self.tid)
    }

    /// Returns the signals that wait for the thread or for its process.
    pub fn pending(&self) -> u64 {
        const PTRACE_PEEKSIGINFO_SHARED: u32 = 1;
        let signals = queued_signals(self.tid, 0).chain(queued_signals(self.tid, PTRACE_PEEKSIGINFO_SHARED));
        signals.fold(0, |set, signal| set | 1 << (signal - 1))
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
