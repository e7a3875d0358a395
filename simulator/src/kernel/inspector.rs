//! Serves ptrace(2) for an inspector: a child that shares the memory of its parent, stops the parent's threads, and reads
//! their registers. LeakSanitizer starts one to find the pointers that a program still has.
//!
//! The real kernel allows one tracer for each thread, and that is the simulator. But all threads are stopped outside of their
//! turns anyway, so attaching only has to keep a thread from getting another one.

use super::{Kernel, Reply, Stop};
use crate::{
    cpu::registers::OLD_REQUEST,
    linux::{Pointer, Tid, Unpadded, field},
};
use nix::{errno::Errno, libc::*};

/// The flags of clone(2) that start an inspector, unless it is a thread.
const FLAGS: u64 = (CLONE_VM | CLONE_FILES | CLONE_UNTRACED) as u64;

pub struct Inspection {
    /// The process that has started the inspector.
    target: Tid,
    /// The threads whose stop wait4(2) has not reported yet.
    unreported: Vec<Tid>,
}

impl Inspection {
    pub(super) fn of(target: Tid) -> Inspection {
        Inspection { target, unreported: Vec::new() }
    }
}

impl Kernel {
    /// Returns whether the current call starts an inspector.
    pub fn starts_inspector(&self) -> bool {
        self.call.number == SYS_clone && self.call.arguments[0] & (FLAGS | CLONE_THREAD as u64) == FLAGS
    }

    /// Returns the process whose memory the current thread uses. An inspector shares futexes with it.
    pub fn memory_owner(&mut self) -> Tid {
        let pid = self.thread().pid;
        self.process().inspection.as_ref().map_or(pid, |inspection| inspection.target)
    }

    pub fn sys_ptrace(&mut self, request: u32, tid: Tid, kind: u64, data: Pointer<u8>) -> Reply {
        let inspector = self.thread().pid;
        let target = self.process().inspection.as_ref().map(|inspection| inspection.target);
        let thread = match self.threads.get_mut(&tid) {
            None if request != PTRACE_TRACEME => return Err(Errno::ESRCH.into()),
            Some(thread) if Some(thread.pid) == target => thread,
            _ => return Err(Stop::Unsupported("")),
        };
        match request {
            PTRACE_ATTACH if thread.borrower.is_some() => return Err(Errno::EPERM.into()),
            PTRACE_ATTACH => self.attach(tid),
            _ if thread.borrower != Some(inspector) => return Err(Errno::ESRCH.into()),
            PTRACE_DETACH => self.give_back(tid, inspector),
            _ if Some(request) == OLD_REQUEST => self.memory.write(data.cast(), &self.registers_of(tid))?,
            PTRACE_GETREGSET if kind == NT_PRSTATUS as u64 => {
                let place = data.cast::<iovec>();
                let buffer = self.memory.read(place)?;
                let length = buffer.iov_len.min(size_of::<user_regs_struct>());
                let registers = self.registers_of(tid);
                self.memory.write_array(Pointer::from_raw(buffer.iov_base), &registers.as_bytes()[..length])?;
                self.memory.write(field!(place, iovec.iov_len), &length)?;
            }
            // This is the answer for a CPU without such registers. Compilers keep no pointer there across a call.
            PTRACE_GETREGSET => return Err(Errno::EINVAL.into()),
            _ => return Err(Stop::Unsupported("")),
        }
        Ok(0)
    }

    fn attach(&mut self, tid: Tid) {
        let inspector = self.thread().pid;
        self.unschedule(tid);
        let thread = self.threads.get_mut(&tid).expect("the caller has found the thread");
        thread.is_parked = true;
        thread.borrower = Some(inspector);
        self.process().inspection.as_mut().expect("only an inspector attaches").unreported.push(tid);
    }

    /// Lets a thread go on, if this process has kept it from running.
    pub(super) fn give_back(&mut self, tid: Tid, borrower: Tid) {
        if self.threads.get_mut(&tid).is_some_and(|thread| thread.borrower.take_if(|it| *it == borrower).is_some()) {
            self.wake(tid);
        }
    }

    /// Returns the threads that a process may have kept from running, as an inspector or after vfork(2).
    pub(super) fn lenders_of(&self, pid: Tid) -> Vec<Tid> {
        let process = &self.processes[&pid];
        match process.inspection.as_ref().and_then(|inspection| self.processes.get(&inspection.target)) {
            Some(target) => target.threads.clone(),
            None => Vec::from_iter(process.creator),
        }
    }

    pub(super) fn registers_of(&self, tid: Tid) -> user_regs_struct {
        let thread = &self.threads[&tid];
        // During a call, the real registers may be those of another call that the simulator has made.
        if thread.call.is_some() { thread.tracee.registers_in_call() } else { thread.tracee.read_registers() }
    }

    /// Returns whether the current process has attached to this thread, and has not waited for it since.
    pub fn take_stop_of_inspected(&mut self, tid: Tid) -> bool {
        let Some(Inspection { unreported, .. }) = &mut self.process().inspection else { return false };
        unreported.iter().position(|other| *other == tid).map(|position| unreported.remove(position)).is_some()
    }
}
