//! The calls that start, change, end and await processes.

use super::{error, has};
use crate::kernel::{Kernel, Reply, Restart, Stop};
use nix::libc::*;

/// The simulator knows each thread by one ID, and each process has one table of descriptors.
const OWN_NUMBERS: Stop = Stop::Unsupported("with a namespace of processes or of time");
const OWN_DESCRIPTORS: Stop = Stop::Unsupported("for descriptors that are not those of one whole process");

impl Kernel {
    pub(super) fn check_clone(&self, flags: u64) -> Reply {
        match flags {
            _ if has(flags, CLONE_NEWPID | CLONE_NEWNET | CLONE_UNTRACED) => Err(Stop::Unsupported("for a container")),
            _ if has(flags, CLONE_THREAD) != has(flags, CLONE_FILES) => Err(OWN_DESCRIPTORS),
            _ => Err(Stop::Pass),
        }
    }

    pub(super) fn change_namespaces(&mut self, flags: u64) -> Reply {
        if has(flags, CLONE_NEWPID | CLONE_NEWTIME) {
            return Err(OWN_NUMBERS);
        } else if has(flags, CLONE_FILES) && self.process().threads.len() > 1 {
            return Err(OWN_DESCRIPTORS);
        }
        self.perform()?;
        self.thread().host = self.find_host()?;
        Ok(0)
    }

    pub(super) fn exit(&mut self, code: i32) -> Reply {
        let (pid, is_last) =
            (self.thread().pid, self.call.number == SYS_exit_group || self.process().threads.len() == 1);
        // The real kernel would report the end of the first thread only after that of all others.
        if !is_last && self.current == pid {
            return Err(Stop::Park);
        }
        self.thread().tracee.resume(0);
        if is_last {
            self.reap(pid, code & 0xff);
        } else {
            self.thread().tracee.wait();
            self.remove_thread(self.current);
            self.wake(pid);
        }
        Err(Stop::Gone)
    }

    /// The end of a child wakes all threads of its parent.
    pub(super) fn await_child(&mut self) -> Reply {
        let (mut arguments, is_wait4) = (self.call.arguments, self.call.number == SYS_wait4);
        let position = if is_wait4 { 2 } else { 3 };
        let (options, usage) = (arguments[position], std::mem::take(&mut arguments[position + 1]));
        arguments[position] |= WNOHANG as u64;
        if !is_wait4 && arguments[2] == 0 {
            arguments[2] = crate::linux::vdso::SCRATCH;
        }
        // Most calls ask for a child that lives, which needs no help of the real kernel.
        let creator = self.processes.get(&(arguments[0] as i32)).and_then(|child| self.threads.get(&child.creator?));
        let is_alive = is_wait4 && creator.map(|creator| creator.pid) == Some(self.thread().pid);
        let result = if is_alive { 0 } else { self.execute(self.call.number, &arguments)? };
        // waitid(2) returns the child in `si_pid`.
        if result != 0 || !is_wait4 && self.memory.int(arguments[2] + 16)? != 0 {
            self.memory.put_words(usage, &[0; 18])?;
        } else if !has(options, WNOHANG) {
            self.wait(Restart::IfAsked)?;
        }
        Ok(result)
    }

    pub(super) fn control_process(&mut self, option: i32, value: u64) -> Reply {
        match option {
            // The real kernel would kill a process outside of its turn.
            PR_SET_PDEATHSIG if value <= 64 => self.process().death_signal = value as i32,
            PR_GET_PDEATHSIG => { self.memory }.put_int(value, self.process().death_signal)?,
            // This is the answer of a kernel without seccomp.
            PR_SET_SECCOMP | PR_GET_SECCOMP => return error(EINVAL),
            PR_SET_TSC => return Err(Stop::Unsupported("with PR_SET_TSC")),
            _ => return Err(Stop::Pass),
        }
        Ok(0)
    }
}
