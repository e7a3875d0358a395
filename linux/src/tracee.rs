//! The requests of ptrace(2). Those of `nix` cannot pass on real-time signals, which C libraries and JVMs use.

use crate::cpu::register;
use nix::{errno::Errno, libc};
use std::{mem, ptr};

/// A thread that this process traces.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Tracee(pub u32);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Event {
    Ended,
    Executed,
    BeforeCall,
    AfterCall,
    /// A signal has stopped the process.
    Paused,
    /// The thread is about to receive this signal, or none for 0.
    Signal(i32),
}

impl Tracee {
    /// Returns a thread that has ended, or waits for its tracer: this one, or any.
    pub fn next(wanted: Option<Tracee>) -> Option<(Tracee, Event)> {
        Tracee::report(wanted, libc::WNOHANG)
    }

    /// Waits for the next event of any thread. Returns `None` if none is traced. All signals must be blocked.
    #[doc(hidden)]
    pub fn wait() -> Option<(Tracee, Event)> {
        Tracee::report(None, 0)
    }

    fn report(wanted: Option<Tracee>, flags: i32) -> Option<(Tracee, Event)> {
        // A report that is not taken stays in `/proc`, where the harness tells a pause from other stops.
        let flags = flags | libc::WEXITED | libc::WNOWAIT | libc::__WALL;
        let (kind, wanted) = wanted.map_or((libc::P_ALL, 0), |Tracee(id)| (libc::P_PID, id));
        // SAFETY: the structure consists of integers, and the kernel fills it with a report on a child or with zeros.
        let (id, code, status) = unsafe {
            let mut report: libc::siginfo_t = mem::zeroed();
            libc::waitid(kind, wanted, &raw mut report, flags);
            (report.si_pid(), report.si_code, report.si_status())
        };
        let event = match (status >> 8, status & 0xff) {
            _ if id == 0 => return None,
            _ if code != libc::CLD_TRAPPED => {
                // SAFETY: the call writes nothing. Only after it does the parent learn of the end.
                unsafe { libc::waitpid(id, ptr::null_mut(), libc::__WALL | libc::WNOHANG) };
                Event::Ended
            }
            (libc::PTRACE_EVENT_EXEC, _) => {
                // SAFETY: as above. A thread whose ID has changed accepts requests only after its report was taken.
                unsafe { libc::waitpid(id, ptr::null_mut(), libc::__WALL | libc::WNOHANG) };
                Event::Executed
            }
            (libc::PTRACE_EVENT_SECCOMP, _) => Event::BeforeCall,
            (libc::PTRACE_EVENT_STOP, signal) if signal != libc::SIGTRAP => Event::Paused,
            (0, signal) if signal == libc::SIGTRAP | 0x80 => Event::AfterCall,
            (0, signal) => Event::Signal(signal),
            _ => Event::Signal(0),
        };
        Some((Tracee(id.cast_unsigned()), event))
    }

    /// Returns whether [`Event::Ended`] is still to come.
    #[doc(hidden)]
    pub fn is_traced(self) -> bool {
        let flags = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT | libc::__WALL;
        // SAFETY: the structure consists of integers, and the kernel fills it.
        unsafe { libc::waitid(libc::P_PID, self.0, &mut mem::zeroed(), flags) == 0 }
    }

    /// Returns whether the thread has stopped because it has started a thread or a process. That event has the signal 0.
    #[doc(hidden)]
    pub fn has_cloned(self) -> bool {
        // SAFETY: the structure consists of integers.
        let mut report: libc::siginfo_t = unsafe { mem::zeroed() };
        let starts = [libc::PTRACE_EVENT_CLONE, libc::PTRACE_EVENT_FORK, libc::PTRACE_EVENT_VFORK];
        self.request(libc::PTRACE_GETSIGINFO, 0, &raw mut report as i64).is_ok()
            && starts.contains(&(report.si_code >> 8))
    }

    /// Returns the new thread if this one has cloned, and this one with its former ID after [`Event::Executed`].
    #[doc(hidden)]
    pub fn named_in_event(self) -> nix::Result<Tracee> {
        let mut id = 0_u64;
        self.request(libc::PTRACE_GETEVENTMSG, 0, &raw mut id as i64)?;
        Ok(Tracee(id as u32))
    }

    /// Attaches to a process and to all that it starts.
    pub fn follow(self) -> nix::Result<()> {
        let starts = libc::PTRACE_O_TRACECLONE | libc::PTRACE_O_TRACEFORK | libc::PTRACE_O_TRACEVFORK;
        let calls = libc::PTRACE_O_TRACEEXEC | libc::PTRACE_O_TRACESECCOMP | libc::PTRACE_O_TRACESYSGOOD;
        self.request(libc::PTRACE_SEIZE, 0, (starts | calls | libc::PTRACE_O_EXITKILL).into())
    }

    /// Attaches to a thread, and causes an event, at which the tracer can detach.
    pub fn visit(self) -> nix::Result<()> {
        self.request(libc::PTRACE_SEIZE, 0, 0)?;
        self.request(libc::PTRACE_INTERRUPT, 0, 0)
    }

    pub fn detach(self, signal: i32) -> nix::Result<()> {
        self.request(libc::PTRACE_DETACH, 0, signal.into())
    }

    pub fn resume(self, signal: i32) -> nix::Result<()> {
        self.request(libc::PTRACE_CONT, 0, signal.into())
    }

    pub fn resume_until_after_call(self) -> nix::Result<()> {
        self.request(libc::PTRACE_SYSCALL, 0, 0)
    }

    pub fn leave_paused(self) -> nix::Result<()> {
        self.request(libc::PTRACE_LISTEN, 0, 0)
    }

    pub fn registers(self) -> nix::Result<[i64; register::COUNT]> {
        let mut registers = [0; register::COUNT];
        self.transfer(libc::PTRACE_GETREGSET, &mut registers)?;
        Ok(registers)
    }

    pub fn set_register(self, position: usize, value: i64) -> nix::Result<()> {
        if register::CAN_BE_POKED {
            return self.request(libc::PTRACE_POKEUSER, 8 * position as i64, value);
        }
        let mut registers = self.registers()?;
        registers[position] = value;
        self.transfer(libc::PTRACE_SETREGSET, &mut registers)
    }

    fn transfer(self, request: impl Into<i64>, registers: &mut [i64]) -> nix::Result<()> {
        let mut room = libc::iovec { iov_base: registers.as_mut_ptr().cast(), iov_len: size_of_val(registers) };
        self.request(request, libc::NT_PRSTATUS.into(), &raw mut room as i64)
    }

    pub fn read(self, address: i64, words: &mut [i64]) -> nix::Result<()> {
        words.iter_mut().zip(0..).try_for_each(|(word, at)| {
            self.request(libc::PTRACE_PEEKDATA, address + 8 * at, ptr::from_mut(word) as i64)
        })
    }

    pub fn write(self, address: i64, words: &[i64]) -> nix::Result<()> {
        words.iter().zip(0..).try_for_each(|(word, at)| self.request(libc::PTRACE_POKEDATA, address + 8 * at, *word))
    }

    fn request(self, request: impl Into<i64>, address: i64, data: i64) -> nix::Result<()> {
        // SAFETY: each caller that lets the kernel write to this process passes room for it.
        Errno::result(unsafe { libc::syscall(libc::SYS_ptrace, request.into(), i64::from(self.0), address, data) })
            .map(drop)
    }
}
