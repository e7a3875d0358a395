//! The calls that start, change, end and await processes.

use super::{argument::registers, error};
use crate::{
    kernel::{Descriptor, Kernel, Reply, Restart, Stop},
    linux::{Plain, Pointer, Tid, field, vdso::SCRATCH},
};
use nix::{libc::*, sched::CloneFlags};

/// The simulator knows each thread by one ID, and each process has one table of descriptors.
const OWN_NUMBERS: Stop = Stop::Unsupported("with a namespace of processes or of time");
const OWN_DESCRIPTORS: Stop = Stop::Unsupported("for descriptors that are not those of one whole process");
const SIGNAL_MAX: u64 = 64;

impl Kernel {
    pub(super) fn sys_clone(&mut self, flags: CloneFlags) -> Reply {
        if flags.intersects(CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNET) {
            return Err(Stop::Unsupported("for a container"));
        }
        let is_thread = flags.contains(CloneFlags::CLONE_THREAD);
        if is_thread != flags.contains(CloneFlags::CLONE_FILES) && !self.starts_inspector() {
            return Err(OWN_DESCRIPTORS);
        }
        // The child inherits this.
        self.process().may_have_own_users |= flags.contains(CloneFlags::CLONE_NEWUSER);
        if flags.contains(CloneFlags::CLONE_UNTRACED) {
            // No thread may run outside of its turn.
            let traced = self.call.arguments[0] & !(CLONE_UNTRACED as u64);
            self.thread().tracee.replace_argument(0, traced);
        }
        Err(Stop::Pass)
    }

    pub(super) fn sys_setns(&mut self, _: Descriptor, flags: CloneFlags) -> Reply {
        self.sys_unshare(flags)
    }

    pub(super) fn sys_unshare(&mut self, flags: CloneFlags) -> Reply {
        if flags.bits() & (CLONE_NEWPID | CLONE_NEWTIME) != 0 {
            return Err(OWN_NUMBERS);
        } else if flags.contains(CloneFlags::CLONE_FILES) && self.process().threads.len() > 1 {
            return Err(OWN_DESCRIPTORS);
        }
        self.perform()?;
        // Without flags, setns(2) enters a namespace of any kind.
        self.process().may_have_own_users |= flags.is_empty() || flags.contains(CloneFlags::CLONE_NEWUSER);
        if flags.contains(CloneFlags::CLONE_NEWUSER) {
            self.thread().credentials = None;
        }
        self.thread().host = self.find_host()?;
        Ok(0)
    }

    pub(super) fn sys_exit_group(&mut self, code: i32) -> Reply {
        self.note_exit_code(code & 0xff);
        let pid = self.thread().pid;
        self.thread().tracee.resume(0);
        self.reap(pid, code & 0xff);
        Err(Stop::Gone)
    }

    pub(super) fn sys_exit(&mut self, code: i32) -> Reply {
        let pid = self.thread().pid;
        if self.process().threads.len() == 1 {
            return self.sys_exit_group(code);
        }
        // The real kernel would report the end of the first thread only after that of all others.
        if self.current == pid {
            return Err(Stop::Park);
        }
        self.thread().tracee.resume(0);
        self.thread().tracee.wait();
        self.remove_thread(self.current);
        self.wake(pid);
        Err(Stop::Gone)
    }

    pub(super) fn sys_wait4(
        &mut self,
        pid: Tid,
        status: Option<Pointer<i32>>,
        options: i32,
        usage: Option<Pointer<rusage>>,
    ) -> Reply {
        if self.take_stop_of_inspected(pid) {
            self.memory.write_optional(status, &W_STOPCODE(SIGSTOP))?;
            return Ok(pid.into());
        }
        // Most calls ask for a child that lives, which needs no help of the real kernel.
        let creator = self.processes.get(&pid).and_then(|child| self.threads.get(&child.creator?));
        let is_alive = creator.map(|creator| creator.pid) == Some(self.thread().pid);
        let child = if is_alive { 0 } else { self.execute(SYS_wait4, registers![pid, status, options | WNOHANG, 0])? };
        self.end_wait(child != 0, options, usage)?;
        Ok(child)
    }

    pub(super) fn sys_waitid(
        &mut self,
        kind: idtype_t,
        id: id_t,
        info: Option<Pointer<siginfo_t>>,
        options: i32,
        usage: Option<Pointer<rusage>>,
    ) -> Reply {
        let info = info.unwrap_or(Pointer::new(SCRATCH));
        self.execute(SYS_waitid, registers![kind, id, info, options | WNOHANG, 0])?;
        let has_child = self.memory.read(field!(info, siginfo_t.si_signo))? == SIGCHLD;
        self.end_wait(has_child, options, usage)?;
        Ok(0)
    }

    /// Waits if no child has news. The end of a child wakes all threads of its parent.
    fn end_wait(&mut self, has_child: bool, options: i32, usage: Option<Pointer<rusage>>) -> Reply<()> {
        if has_child {
            self.memory.write_optional(usage, &rusage::zeroed())?;
        } else if options & WNOHANG == 0 {
            self.wait(Restart::IfAsked)?;
        }
        Ok(())
    }

    /// No program may give the next one other addresses.
    pub(super) fn sys_personality(&mut self, persona: i32) -> Reply {
        const QUERY: i32 = -1;
        match persona {
            QUERY => Err(Stop::Pass),
            _ => self.execute(SYS_personality, registers![persona & !ADDR_COMPAT_LAYOUT | ADDR_NO_RANDOMIZE]),
        }
    }

    pub(super) fn sys_prctl(&mut self, option: i32, value: u64) -> Reply {
        match option {
            // The real kernel would kill a process outside of its turn.
            PR_SET_PDEATHSIG if value <= SIGNAL_MAX => self.process().death_signal = value as i32,
            PR_GET_PDEATHSIG => {
                let signal = self.process().death_signal;
                self.memory.write(Pointer::new(value), &signal)?;
            }
            // This is the answer of a kernel without seccomp.
            PR_SET_SECCOMP | PR_GET_SECCOMP => return error(EINVAL),
            // Only a kernel with Yama knows this option.
            PR_SET_PTRACER => return self.perform_if_known(),
            PR_SET_TSC => return Err(Stop::Unsupported("with PR_SET_TSC")),
            _ => return Err(Stop::Pass),
        }
        Ok(0)
    }
}
