//! Signals. The real kernel keeps and delivers them, but a thread gets one only in its turn. The simulator itself carries out
//! the two that would act at once: SIGKILL and SIGSTOP.

use super::{argument::registers, error, timeout::Timeout};
use crate::{
    kernel::{Descriptor, Kernel, Kind, Reply, Restart, Stop},
    linux::{Pointer, Tid, process},
};
use nix::{
    libc::*,
    unistd::{Pid, getpgid},
};
use std::{fs, mem};

/// The `sigset_t` of the kernel. Bit 0 stands for signal 1.
pub type SignalSet = u64;

pub(super) const fn bit(signal: i32) -> SignalSet {
    1 << (signal - 1)
}

/// The simulator is the first process of its namespace.
const SIMULATOR: Tid = 1;
const IGNORED_BY_DEFAULT: SignalSet = bit(SIGCHLD) | bit(SIGCONT) | bit(SIGURG) | bit(SIGWINCH);
/// The signals that report an event of the process itself, and the two that glibc sends between its threads.
const OWN_EVENTS: SignalSet = bit(SIGSEGV)
    | bit(SIGBUS)
    | bit(SIGFPE)
    | bit(SIGILL)
    | bit(SIGTRAP)
    | bit(SIGSYS)
    | bit(SIGABRT)
    | bit(SIGPIPE)
    | bit(SIGCHLD)
    | bit(32)
    | bit(33);

/// The signals for which a process has a handler, and those that it ignores.
pub struct Dispositions {
    pub caught: SignalSet,
    ignored: SignalSet,
}

impl Dispositions {
    pub fn of(tid: Tid) -> Dispositions {
        let status = fs::read(format!("/proc/{tid}/status")).unwrap_or_default();
        let status = String::from_utf8_lossy(&status);
        let set =
            |name| status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix(name)?, 16).ok()).unwrap_or(0);
        Dispositions { caught: set("SigCgt:\t"), ignored: set("SigIgn:\t") }
    }

    /// Returns whether the process has a handler for a signal that other programs send.
    pub fn catches_others(&self) -> bool {
        self.caught & !OWN_EVENTS != 0
    }
}

impl Kernel {
    /// Serves rt_sigqueueinfo(2), too.
    pub(super) fn sys_kill(&mut self, target: pid_t, signal: i32) -> Reply {
        let own = self.thread().pid;
        let group = |pid| getpgid(Some(Pid::from_raw(pid))).map(Pid::as_raw);
        let is_meant = |pid: &Tid| match target {
            1.. => self.threads.get(&target).is_some_and(|thread| thread.pid == *pid),
            0 => group(*pid) == group(own),
            -1 => *pid != own,
            _ => group(*pid) == Ok(target.wrapping_neg()),
        };
        if target == SIMULATOR {
            return error(EPERM);
        }
        let targets: Vec<Tid> = self.processes.keys().copied().filter(is_meant).collect();
        if matches!(signal, SIGKILL | SIGSTOP) {
            // The real kernel checks the permission.
            self.execute(SYS_kill, registers![target, 0])?;
            return self.kill_or_pause(&targets, signal);
        }
        self.perform()?;
        targets.iter().filter(|_| signal != 0).for_each(|pid| self.note_signal(*pid, signal));
        self.call.ends_turn = targets.contains(&own);
        Ok(0)
    }

    /// Serves rt_tgsigqueueinfo(2), too.
    pub(super) fn sys_tgkill(&mut self, _pid: pid_t, tid: Tid, signal: i32) -> Reply {
        self.sys_tkill(tid, signal)
    }

    pub(super) fn sys_tkill(&mut self, tid: Tid, signal: i32) -> Reply {
        let Some(thread) = self.threads.get_mut(&tid) else {
            return if tid == SIMULATOR { error(EPERM) } else { Err(Stop::Pass) };
        };
        let pid = thread.pid;
        match signal {
            SIGKILL | SIGSTOP => return self.kill_or_pause(&[pid], signal),
            SIGCONT => self.note_signal(pid, signal),
            _ => {
                thread.is_signalled = true;
                self.wake(tid);
                self.notify_signal_files(pid);
            }
        }
        Err(Stop::Pass)
    }

    fn kill_or_pause(&mut self, targets: &[Tid], signal: i32) -> Reply {
        self.call.ends_turn = targets.contains(&self.thread().pid);
        targets.iter().for_each(|pid| self.send_signal(*pid, signal));
        if self.threads.contains_key(&self.current) { Ok(0) } else { Err(Stop::Gone) }
    }

    /// Sends a signal to a process, if that still exists.
    pub fn send_signal(&mut self, pid: Tid, signal: i32) {
        if signal == SIGKILL {
            self.trace_waits(pid);
        }
        let Some(process) = self.processes.get_mut(&pid) else { return };
        if signal == SIGSTOP {
            process.is_paused = true;
        } else if process::send(pid, signal).is_ok() {
            if signal == SIGKILL { self.reap(pid, 128 + SIGKILL) } else { self.note_signal(pid, signal) }
        }
    }

    /// Wakes the threads of a process that has been sent a signal. As on Linux, the first thread gets it if it can.
    pub fn note_signal(&mut self, pid: Tid, signal: i32) {
        let Some(process) = self.processes.get_mut(&pid) else { return };
        process.is_paused &= signal != SIGCONT;
        process.next =
            process.threads.iter().copied().find(|tid| self.threads[tid].tracee.blocked() & bit(signal) == 0);
        for tid in process.threads.clone() {
            self.threads.entry(tid).and_modify(|thread| thread.is_signalled = true);
            self.wake(tid);
        }
        self.notify_signal_files(pid);
    }

    fn notify_signal_files(&mut self, pid: Tid) {
        for file in Vec::from_iter(self.processes[&pid].descriptors.values().copied()) {
            if matches!(self.file(file).kind, Kind::Signals(_)) {
                self.notify(file, POLLIN);
            }
        }
    }

    /// Returns whether a signal ends the wait of the current thread.
    pub fn is_interrupted(&mut self) -> bool {
        let thread = self.thread();
        let blocked = mem::take(&mut thread.is_signalled).then(|| thread.tracee.blocked());
        blocked.is_some_and(|blocked| self.has_signal(blocked))
    }

    /// Returns whether a signal is pending that has an effect. A traced thread also gets those that it ignores.
    fn has_signal(&mut self, blocked: SignalSet) -> bool {
        let pending @ 1.. = self.thread().tracee.pending() & !blocked else { return false };
        let Dispositions { caught, ignored } = Dispositions::of(self.current);
        pending & (caught | !(ignored | IGNORED_BY_DEFAULT)) != 0
    }

    /// Reads the last argument of pselect6(2) and io_pgetevents(2): the address and the size of a signal mask.
    pub(super) fn indirect_mask(&self, argument: Option<Pointer<iovec>>) -> Reply<Option<Pointer<SignalSet>>> {
        Ok(self.memory.read_optional(argument)?.and_then(|mask| Pointer::from_raw(mask.iov_base).non_null()))
    }

    /// Waits as [`Kernel::wait`] does, but with these blocked signals, if there are any.
    pub(super) fn wait_with_mask(&mut self, mask: Option<Pointer<SignalSet>>) -> Reply<()> {
        if let Some(mask) = mask {
            self.thread().is_signalled = false;
            if self.has_signal(self.memory.read(mask)?) {
                // This returns at once, and restores the usual mask after the handler.
                self.execute(SYS_rt_sigsuspend, registers![mask, size_of::<SignalSet>()])?;
            }
        }
        self.wait(Restart::Never)
    }

    pub(super) fn sys_pause(&mut self) -> Reply {
        self.wait_with_mask(None).map(|()| 0)
    }

    pub(super) fn sys_rt_sigsuspend(&mut self, mask: Pointer<SignalSet>) -> Reply {
        self.wait_with_mask(Some(mask)).map(|()| 0)
    }

    pub(super) fn sys_rt_sigtimedwait(
        &mut self,
        set: Pointer<SignalSet>,
        _info: Option<Pointer<siginfo_t>>,
        timeout: Option<Pointer<timespec>>,
    ) -> Reply {
        self.limit(Timeout::Timespec(timeout))?;
        if self.thread().tracee.pending() & self.memory.read(set)? != 0 {
            return Err(Stop::Pass);
        }
        self.wait(Restart::Never).and(error(EAGAIN))
    }

    /// Serves signalfd(2), too.
    pub(super) fn sys_signalfd4(&mut self, _old: Descriptor, set: Pointer<SignalSet>) -> Reply {
        let descriptor = Descriptor::from(self.perform()?);
        let (file, _) = self.find(descriptor)?;
        self.file(file).kind = Kind::Signals(self.memory.read(set)?);
        self.notify(file, POLLIN);
        Ok(descriptor.into())
    }
}
