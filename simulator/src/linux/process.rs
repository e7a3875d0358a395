//! Starts and signals processes, and receives the signals of this one.

use super::{Plain, Tid, Tracee};
use crate::{Refusal, cpu::ALWAYS_TRAPS_COUNTER};
use nix::{errno::Errno, libc::*};
use std::{
    io::{self, Read},
    mem,
    os::unix::process::CommandExt,
    process::Command,
    ptr,
    sync::atomic::{AtomicBool, AtomicI32, Ordering::Relaxed},
    time::Duration,
};
pub use whitewater_linux::process::ensure_single_thread;
use whitewater_linux::seccomp::{Action, Condition, Filter, Rule};

static HAS_TICKED: AtomicBool = AtomicBool::new(false);
static IS_ASKED_TO_END: AtomicBool = AtomicBool::new(false);
/// The process to which SIGTERM is passed on.
static CHILD: AtomicI32 = AtomicI32::new(0);

extern "C" fn note(signal: i32) {
    match CHILD.load(Relaxed) {
        0 => (if signal == SIGALRM { &HAS_TICKED } else { &IS_ASKED_TO_END }).store(true, Relaxed),
        child => drop(send(child, signal)),
    }
}

fn catch(signal: i32) {
    // SAFETY: the handler only uses atomics, and sends a signal. Without SA_RESTART, it ends a wait.
    unsafe {
        sigaction(signal, &sigaction { sa_sigaction: note as *const () as usize, ..mem::zeroed() }, ptr::null_mut())
    };
}

/// Interrupts the waits of this process at this interval, which is below a second. An interval of zero ends that.
pub fn tick(interval: Duration) {
    catch(SIGALRM);
    let time = timeval { tv_sec: 0, tv_usec: interval.as_micros() as i64 };
    // SAFETY: the kernel only reads the structure.
    unsafe { syscall(SYS_setitimer, ITIMER_REAL, &itimerval { it_interval: time, it_value: time }, 0_u64) };
}

/// Returns whether there was a tick since the last call.
pub fn has_ticked() -> bool {
    HAS_TICKED.load(Relaxed) && HAS_TICKED.swap(false, Relaxed)
}

/// Returns whether SIGTERM has come since the last call.
pub fn is_asked_to_end() -> bool {
    IS_ASKED_TO_END.swap(false, Relaxed)
}

/// Returns in a child process, which is killed when the caller ends. The caller passes SIGTERM on to it, and ends with its
/// exit code.
pub fn continue_in_child() -> io::Result<()> {
    ensure_single_thread()?;
    let (reader, writer) = io::pipe()?;
    catch(SIGTERM);
    // SAFETY: with a single thread, no other one can hold a lock. The other calls take numbers, or a local set.
    unsafe {
        sigprocmask(SIG_SETMASK, &mem::zeroed(), ptr::null_mut());
        signal(SIGCHLD, SIG_DFL);
        let child = Errno::result(fork())?;
        if child == 0 {
            drop(writer);
            prctl(PR_SET_PDEATHSIG, SIGKILL);
            let is_orphan = super::descriptor::events(&std::os::fd::OwnedFd::from(reader).into()) != 0;
            return if is_orphan { _exit(1) } else { Ok(()) };
        }
        CHILD.store(child, Relaxed);
        match Tracee::new(child).wait() {
            super::Event::Ended(code) => _exit(code),
            _ => _exit(1),
        }
    }
}

/// Sends a signal to a process.
pub fn send(pid: Tid, signal: i32) -> Result<(), Errno> {
    // SAFETY: the call takes numbers.
    Errno::result(unsafe { kill(pid, signal) }).map(drop)
}

/// A `siginfo_t` with the fields of a timer, which `libc` cannot set.
#[derive(Clone, Copy)]
#[repr(C)]
pub(super) struct TimerSignal {
    number: i32,
    error: i32,
    code: i32,
    padding: i32,
    timer: i32,
    overruns: i32,
    value: i64,
    rest: [u64; 12],
}

/// Sends the signal of a timer, with its value, to a process or to one of its threads.
pub fn send_for_timer(pid: Tid, tid: Option<Tid>, signal: i32, timer: i32, value: i64) {
    let info = TimerSignal { number: signal, code: SI_TIMER, timer, value, ..TimerSignal::zeroed() };
    // SAFETY: the kernel reads a `siginfo_t`, which has the size of the structure.
    unsafe {
        match tid {
            Some(tid) => syscall(SYS_rt_tgsigqueueinfo, pid, tid, signal, &info),
            None => syscall(SYS_rt_sigqueueinfo, pid, signal, &info),
        }
    };
}

/// Returns how long a process has run its own code.
pub fn user_time(pid: Tid) -> Duration {
    // The kernel's CPUCLOCK_VIRT of that process.
    nix::time::ClockId::from_raw(!pid << 3 | 1).now().map_or(Duration::ZERO, Duration::from)
}

/// A call that the filter lets pass, unless one of its arguments has certain bits or is too great.
pub struct Unseen {
    pub number: i64,
    /// The positions of such arguments, each with the bits.
    pub unless: Vec<(usize, i32)>,
    /// The position of an argument, and its greatest value.
    pub up_to: Option<(usize, u32)>,
}

fn filter(unseen: &[Unseen]) -> Filter {
    let mut rules = Vec::new();
    for &Unseen { number, ref unless, .. } in unseen {
        for &(argument, bits) in unless {
            let conditions = vec![Condition::HasAny { argument, bits: bits as u32 }];
            rules.push(Rule { call: number, conditions, action: Action::Trace });
        }
        rules.push(Rule { call: number, conditions: Vec::new(), action: Action::Allow });
    }
    let mut filter = Filter::new(&rules, Action::Trace, Action::Trap);
    for call in unseen {
        if let Some((argument, limit)) = call.up_to {
            filter.trace_above(call.number, argument, limit);
        }
    }
    filter
}

/// Starts a traced program with the same addresses and signal actions in each run. A seccomp filter stops the program at
/// each system call that is not in `unseen`.
pub fn start(command: &mut Command, unseen: &[Unseen]) -> io::Result<Tracee> {
    ensure_single_thread()?;
    let filter = filter(unseen);
    let (mut is_traced, tracing) = io::pipe()?;
    // SAFETY: with a single thread, no other one can hold a lock. The kernel only reads the structures that it gets.
    unsafe {
        // The child inherits this. It has no effect on a process that is already running.
        Errno::result(personality(ADDR_NO_RANDOMIZE as u64))
            .map_err(Refusal::to("turn off address randomization with `personality`"))?;
        let child = Errno::result(fork())?;
        if child != 0 {
            let tracee = Tracee::new(child);
            tracee.seize().inspect_err(|_| _ = send(child, SIGKILL)).map_err(Refusal::to(Refusal::TRACE))?;
            return Ok(tracee);
        }
        drop(tracing);
        let _closed = is_traced.read(&mut [0]);
        (1..=64).for_each(|signal| _ = syscall(SYS_rt_sigaction, signal, &[0_u64; 4], 0_u64, 8_u64));
        // Only root can give up its other groups. `shown_groups` hides those of an ordinary user.
        syscall(SYS_setgroups, 0_u64, 0_u64);
        let is_ready = setsid() >= 0
            && syscall(SYS_close_range, 3, u32::MAX, 0) == 0
            && (!ALWAYS_TRAPS_COUNTER || prctl(PR_SET_TSC, PR_TSC_SIGSEGV) == 0)
            && filter.install().is_ok();
        let error = if is_ready { command.exec() } else { io::Error::last_os_error() };
        _exit(error.raw_os_error().unwrap_or(EINVAL))
    }
}
