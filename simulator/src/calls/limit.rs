//! The limits of resources. Programs see the same ones on each machine, whatever the real ones are.

use super::error;
use crate::{
    kernel::{Kernel, Reply, Stop},
    linux::{self, Pointer, Tid},
};
use nix::{errno::Errno, libc::*};

const UNLIMITED: u64 = RLIM_INFINITY;
/// The hard limit of open files, as in a container of Docker.
pub const OPEN_FILES_MAX: u64 = 1 << 20;
pub const THREADS_MAX: u64 = 1 << 16;

/// The soft limit that the real process gets, as far as the real hard limit allows. That one never changes.
#[derive(Clone, Copy)]
enum Real {
    AsShown,
    /// The limit would count real time, or the processes or the memory of the whole machine.
    Highest,
    Zero,
}

struct Resource {
    /// The name and the unit in `/proc/PID/limits`.
    name: &'static str,
    unit: &'static str,
    default: rlimit,
    real: Real,
}

const fn resource(name: &'static str, unit: &'static str, soft: u64, hard: u64, real: Real) -> Resource {
    Resource { name, unit, default: rlimit { rlim_cur: soft, rlim_max: hard }, real }
}

/// The resources, in the order of their numbers. Some programs close each descriptor up to the soft limit, so that is low.
const RESOURCES: [Resource; 16] = [
    resource("cpu time", "seconds", UNLIMITED, UNLIMITED, Real::Highest),
    resource("file size", "bytes", UNLIMITED, UNLIMITED, Real::AsShown),
    resource("data size", "bytes", UNLIMITED, UNLIMITED, Real::AsShown),
    resource("stack size", "bytes", 8 << 20, UNLIMITED, Real::AsShown),
    resource("core file size", "bytes", 0, UNLIMITED, Real::Zero),
    resource("resident set", "bytes", UNLIMITED, UNLIMITED, Real::AsShown),
    resource("processes", "processes", THREADS_MAX, UNLIMITED, Real::Highest),
    resource("open files", "files", 16384, OPEN_FILES_MAX, Real::AsShown),
    resource("locked memory", "bytes", 8 << 20, UNLIMITED, Real::Highest),
    resource("address space", "bytes", UNLIMITED, UNLIMITED, Real::AsShown),
    resource("file locks", "locks", UNLIMITED, UNLIMITED, Real::AsShown),
    resource("pending signals", "signals", THREADS_MAX, THREADS_MAX, Real::Highest),
    resource("msgqueue size", "bytes", 819_200, 819_200, Real::AsShown),
    resource("nice priority", "", 0, 0, Real::AsShown),
    resource("realtime priority", "", 0, 0, Real::AsShown),
    resource("realtime timeout", "us", UNLIMITED, UNLIMITED, Real::Highest),
];

/// The limits of a process, by the number of the resource.
#[derive(Clone, Copy)]
pub struct Limits([rlimit; RESOURCES.len()]);

impl Default for Limits {
    fn default() -> Limits {
        Limits(RESOURCES.map(|resource| resource.default))
    }
}

impl Limits {
    /// Gives a real process all these limits. Its children inherit them.
    pub fn enforce_all(&self, pid: Tid) -> Result<(), Errno> {
        (0..RESOURCES.len()).try_for_each(|number| self.enforce(pid, number))
    }

    fn enforce(&self, pid: Tid, number: usize) -> Result<(), Errno> {
        let wanted = match RESOURCES[number].real {
            Real::AsShown => self.0[number].rlim_cur,
            Real::Highest => UNLIMITED,
            Real::Zero => 0,
        };
        let hard = linux::limit::hard(number as u32);
        linux::limit::set(pid, number as u32, rlimit { rlim_cur: wanted.min(hard), rlim_max: hard })
    }

    /// Returns the text of `/proc/PID/limits`.
    pub fn table(&self) -> String {
        let line =
            |name: &str, soft: &str, hard: &str, unit: &str| format!("{name:25} {soft:20} {hard:20} {unit:10}\n");
        let show = |limit: u64| if limit == UNLIMITED { "unlimited".to_owned() } else { limit.to_string() };
        let mut table = line("Limit", "Soft Limit", "Hard Limit", "Units");
        for (Resource { name, unit, .. }, limit) in RESOURCES.iter().zip(self.0) {
            table += &line(&format!("Max {name}"), &show(limit.rlim_cur), &show(limit.rlim_max), unit);
        }
        table
    }
}

impl Kernel {
    pub(super) fn sys_getrlimit(&mut self, resource: u32, old: Pointer<rlimit>) -> Reply {
        self.sys_prlimit64(0, resource, None, Some(old))
    }

    pub(super) fn sys_setrlimit(&mut self, resource: u32, new: Pointer<rlimit>) -> Reply {
        self.sys_prlimit64(0, resource, Some(new), None)
    }

    pub(super) fn sys_prlimit64(
        &mut self,
        tid: Tid,
        resource: u32,
        new: Option<Pointer<rlimit>>,
        old: Option<Pointer<rlimit>>,
    ) -> Reply {
        let new = self.memory.read_optional(new)?;
        let pid = self.threads.get(if tid == 0 { &self.current } else { &tid }).ok_or(Errno::ESRCH)?.pid;
        let limits = &mut self.processes.get_mut(&pid).expect("each thread has a process").limits;
        let before = *limits.0.get(resource as usize).ok_or(Errno::EINVAL)?;
        if let Some(new) = new {
            if new.rlim_cur > new.rlim_max {
                return error(EINVAL);
            } else if new.rlim_max > before.rlim_max {
                return error(EPERM);
            }
            limits.0[resource as usize] = new;
            limits.enforce(pid, resource as usize)?;
        }
        self.memory.write_optional(old, &before)?;
        Ok(0)
    }

    /// Converts an error of the real kernel. A program must not get one that only the limit of this machine has caused.
    pub fn real_error(&mut self, error: Errno) -> Stop {
        let is_of_machine = error == Errno::ENFILE
            || error == Errno::EMFILE && self.is_beyond_machine(linux::limit::hard(RLIMIT_NOFILE))
            || error == Errno::ENOMEM && self.has_less_memory_than_shown();
        if is_of_machine { Stop::Exhausted(error) } else { Stop::Error(error) }
    }

    fn has_less_memory_than_shown(&mut self) -> bool {
        let shown = self.process().limits.0;
        [RLIMIT_AS, RLIMIT_DATA].iter().any(|&it| linux::limit::hard(it) < shown[it as usize].rlim_cur)
    }

    /// Returns whether the current process may have a descriptor with this number, but the machine does not allow it.
    pub(super) fn is_beyond_machine(&mut self, descriptor: u64) -> bool {
        descriptor < self.process().limits.0[RLIMIT_NOFILE as usize].rlim_cur
            && descriptor >= linux::limit::hard(RLIMIT_NOFILE)
    }
}
