//! A thread under ptrace(2).

use super::Tid;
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
        // SAFETY: the structure consists of integers.
        Tracee { tid, registers: unsafe { mem::zeroed() }, has_returned: false }
    }

    /// Traces this thread and all that it starts. They end with this process.
    pub fn seize(&self) -> Result<(), Errno> {
        let children = PTRACE_O_TRACECLONE | PTRACE_O_TRACEFORK | PTRACE_O_TRACEVFORK;
        let options = children | PTRACE_O_TRACEEXEC | PTRACE_O_TRACESECCOMP | PTRACE_O_TRACESYSGOOD | PTRACE_O_EXITKILL;
        Errno::result(self.command(PTRACE_SEIZE, options)).map(drop)
    }

    /// Makes a request that uses no memory of this process.
    fn command(&self, request: c_uint, number: i32) -> i64 {
        // SAFETY: the callers pass only requests that take a number.
        unsafe { ptrace(request, self.tid, 0_u64, number as u64) }
    }

    /// Makes a request that reads or fills a value.
    fn exchange<T>(&self, request: c_uint, address: usize, value: &mut T) -> i64 {
        // SAFETY: each caller passes integers of the size that its request uses.
        unsafe { ptrace(request, self.tid, address, value as *mut T) }
    }

    /// Reads the registers after a stop.
    pub fn load(&mut self) {
        let mut registers = self.registers;
        self.exchange(PTRACE_GETREGS, 0, &mut registers);
        (self.registers, self.has_returned) = (registers, false);
    }

    pub fn store(&self, mut registers: user_regs_struct) {
        self.exchange(PTRACE_SETREGS, 0, &mut registers);
    }

    /// Returns the number and the arguments of the thread's call.
    pub fn call(&self) -> (i64, [u64; 6]) {
        let r = &self.registers;
        (r.orig_rax as i64, [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9])
    }

    /// Returns the registers for floating point and for vectors, without the upper halves of the latter.
    pub fn vectors(&self) -> Vec<u64> {
        let mut vectors = [0_u64; 64];
        self.exchange(PTRACE_GETFPREGS, 0, &mut vectors);
        vectors[4..52].to_vec()
    }

    /// Returns the ID of the thread that this one has just started.
    pub fn child(&self) -> Tid {
        let mut tid = 0_u64;
        self.exchange(PTRACE_GETEVENTMSG, 0, &mut tid);
        tid as Tid
    }

    pub fn resume(&self, signal: i32) {
        self.command(PTRACE_CONT, signal);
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
    fn go(&self, request: c_uint) -> Event {
        loop {
            if self.command(request, 0) < 0 {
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
        Some(self.go(PTRACE_SINGLESTEP)).filter(|event| *event != Event::Signal(SIGTRAP))
    }

    /// Stops the running thread, and returns why it has stopped.
    pub fn interrupt(&mut self) -> Event {
        self.command(PTRACE_INTERRUPT, 0);
        let event = self.wait();
        if event != Event::Call {
            return event;
        }
        // The interruption may still be pending, and would disturb the call.
        self.load();
        self.rewind();
        self.go(PTRACE_CONT)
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
            self.exchange(PTRACE_SETSIGMASK, 8, &mut !0_u64);
            self.rewind();
            (self.go(PTRACE_CONT) == Event::Call).then_some(())?;
            self.exchange(PTRACE_SETSIGMASK, 8, &mut blocked);
        }
        Some(())
    }

    /// Lets a thread that is in a call make any call that does not wait. Returns its result, or `None` if the thread was killed.
    pub fn execute(&mut self, number: i64, arguments: &[u64]) -> Option<i64> {
        self.enter()?;
        let [rdi, rsi, rdx, r10, r8, r9] = std::array::from_fn(|index| arguments.get(index).copied().unwrap_or(0));
        let mut registers = user_regs_struct { orig_rax: number as u64, rdi, rsi, rdx, r10, r8, r9, ..self.registers };
        self.store(registers);
        (self.go(PTRACE_SYSCALL) == Event::Returned).then_some(())?;
        self.has_returned = true;
        self.exchange(PTRACE_GETREGS, 0, &mut registers);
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
        (self.go(PTRACE_SYSCALL) == Event::Returned).then_some(())?;
        self.load();
        let first = self.registers;
        (self.registers.rip, self.registers.orig_rax, self.has_returned) =
            (instruction + CALL_BYTES, trapped as u64, true);
        calls(self)?;
        self.store(first);
        Some(())
    }

    /// Returns the blocked signals. Bit 0 stands for signal 1.
    pub fn blocked(&self) -> u64 {
        let mut mask = 0;
        self.exchange(PTRACE_GETSIGMASK, 8, &mut mask);
        mask
    }

    /// Returns the signals that wait for the thread or for its process.
    pub fn pending(&self) -> u64 {
        let of_queue = |flags| {
            let (query, mut signals) = (ptrace_peeksiginfo_args { off: 0, flags, nr: 64 }, [[0_i32; 32]; 64]);
            let count = self.exchange(PTRACE_PEEKSIGINFO, (&raw const query).expose_provenance(), &mut signals);
            signals[..count.max(0) as usize].iter().fold(0, |set, signal| set | 1 << (signal[0] - 1))
        };
        of_queue(0) | of_queue(1)
    }

    /// Returns the `siginfo_t` of the signal that the thread is about to get.
    pub fn signal(&self) -> [i32; 32] {
        let mut signal = [0; 32];
        self.exchange(PTRACE_GETSIGINFO, 0, &mut signal);
        signal
    }

    pub fn set_signal(&self, mut signal: [i32; 32]) {
        self.exchange(PTRACE_SETSIGINFO, 0, &mut signal);
    }

    /// Ends the tracing, and leaves the thread stopped.
    pub fn detach(&self) {
        // SAFETY: the call takes numbers.
        unsafe { syscall(SYS_tkill, self.tid, SIGSTOP) };
        self.command(PTRACE_DETACH, 0);
    }
}
