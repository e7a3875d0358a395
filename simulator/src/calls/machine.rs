//! The calls that would tell about the real machine: random bytes, the kernel's version, CPUs, memory and load.

use super::error;
use crate::{
    Clock, MEMORY_BYTES_MAX,
    clock::{MICROSECOND, MILLISECOND, SECOND},
    kernel::{Kernel, Reply},
    linux::{Buffers, Plain, Pointer, Tid, field, page_bytes},
};
use nix::libc::*;
use rand::RngExt;
use std::fs;

/// The unit of times(2) and of `/proc`, in ns.
pub const JIFFY: i64 = 10 * MILLISECOND;
/// The memory that each process seems to use, in KiB.
pub const RESIDENT_KIB: i64 = 64 << 10;
/// The memory that seems to be free.
pub const FREE_BYTES: u64 = MEMORY_BYTES_MAX / 4 * 3;
/// Programs choose their calls by the version, so it is near the oldest one on which the simulator runs.
pub const RELEASE: &str = "5.10.0-whitewater";
pub const VERSION: &str = "#1 SMP";
pub const DOMAIN_NAME: &str = "(none)";
/// The most that one call of getrandom(2) returns.
const RANDOM_BYTES_MAX: usize = 32 << 20;
/// The ID that Linux shows for a group that the user namespace lacks.
const UNMAPPED_GROUP: gid_t = 65534;
/// The commands of membarrier(2) on a kernel without `rseq`.
const BARRIER_COMMANDS: u32 = 0x7f;

fn to_timeval(ns: i64) -> timeval {
    timeval { tv_sec: ns.div_euclid(SECOND), tv_usec: ns.rem_euclid(SECOND) / MICROSECOND }
}

/// Returns the groups in the real `status` of a process, without its own one, and without those of the real user, which that
/// user cannot give up.
pub(super) fn shown_groups(status: &str) -> Vec<gid_t> {
    let numbers = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
        Vec::from_iter(line.split_whitespace().filter_map(|word| word.parse::<gid_t>().ok()))
    };
    let own = numbers("Gid:");
    let mut groups = numbers("Groups:");
    groups.retain(|group| *group != UNMAPPED_GROUP && !own.contains(group));
    groups
}

impl Kernel {
    pub fn random_bytes(&mut self, count: usize) -> Vec<u8> {
        let mut bytes = vec![0; count];
        self.entropy.fill(&mut bytes[..]);
        bytes
    }

    pub(super) fn fill_randomly(&mut self, buffers: &Buffers) -> Reply {
        let bytes = self.random_bytes(buffers.length().min(RANDOM_BYTES_MAX));
        self.memory.scatter(buffers, &bytes)?;
        Ok(bytes.len() as i64)
    }

    pub(super) fn sys_getrandom(&mut self, start: Pointer<u8>, length: usize) -> Reply {
        self.fill_randomly(&Buffers::single(start, length))
    }

    pub(super) fn sys_getgroups(&mut self, capacity: i32, list: Pointer<gid_t>) -> Reply {
        let groups = shown_groups(&fs::read_to_string(format!("/proc/{}/status", self.current))?);
        if capacity != 0 {
            if capacity < groups.len() as i32 {
                return error(EINVAL);
            }
            self.memory.write_array(list, &groups)?;
        }
        Ok(groups.len() as i64)
    }

    /// The real kernel gives the name of the host, which each node has for itself.
    pub(super) fn sys_uname(&mut self, names: Pointer<utsname>) -> Reply {
        self.perform()?;
        let fixed = [
            (field!(names, utsname.release), RELEASE),
            (field!(names, utsname.version), VERSION),
            (field!(names, utsname.domainname), DOMAIN_NAME),
        ];
        for (place, text) in fixed {
            let padded = std::array::from_fn(|index| text.as_bytes().get(index).copied().unwrap_or(0));
            self.memory.write::<[u8; 65]>(place.cast(), &padded)?;
        }
        Ok(0)
    }

    pub(super) fn sys_sched_getaffinity(&mut self, _: Tid, size: u32, mask: Pointer<u64>) -> Reply {
        if (size as usize) < size_of::<u64>() {
            return error(EINVAL);
        }
        self.memory.write(mask, &((1 << self.usable_processors) - 1))?;
        Ok(size_of::<u64>() as i64)
    }

    pub(super) fn sys_getcpu(&mut self, cpu: Option<Pointer<u32>>, node: Option<Pointer<u32>>) -> Reply {
        self.memory.write_optional(cpu, &0)?;
        self.memory.write_optional(node, &0)?;
        Ok(0)
    }

    pub(super) fn sys_sysinfo(&mut self, place: Pointer<sysinfo>) -> Reply {
        self.memory.write_with(place, |info| {
            info.uptime = self.time(Clock::Monotonic) / SECOND;
            info.totalram = MEMORY_BYTES_MAX;
            info.freeram = FREE_BYTES;
            info.procs = self.threads.len() as u16;
            info.mem_unit = 1;
        })?;
        Ok(0)
    }

    pub(super) fn sys_times(&mut self, place: Option<Pointer<tms>>) -> Reply {
        let times = tms { tms_utime: self.process().used / JIFFY, ..Plain::zeroed() };
        self.memory.write_optional(place, &times)?;
        Ok(self.time(Clock::Monotonic) / JIFFY)
    }

    pub(super) fn sys_getrusage(&mut self, who: i32, place: Pointer<rusage>) -> Reply {
        let used = match who {
            RUSAGE_SELF => self.process().used,
            RUSAGE_THREAD => self.thread().used,
            RUSAGE_CHILDREN => 0,
            _ => return error(EINVAL),
        };
        self.memory.write(place, &rusage { ru_utime: to_timeval(used), ru_maxrss: RESIDENT_KIB, ..Plain::zeroed() })?;
        Ok(0)
    }

    /// Only one thread runs at a time, so no barrier has anything to do.
    pub(super) fn sys_membarrier(&mut self, command: u32, flags: u32) -> Reply {
        match (command, flags) {
            (0, 0) => Ok(BARRIER_COMMANDS.into()),
            (_, 0) if command.is_power_of_two() && command & BARRIER_COMMANDS != 0 => Ok(0),
            _ => error(EINVAL),
        }
    }

    /// All pages seem to be in memory.
    pub(super) fn sys_mincore(&mut self, _: Pointer<u8>, length: usize, pages: Pointer<u8>) -> Reply {
        self.perform()?;
        self.memory.write_array(pages, &vec![1; length.div_ceil(page_bytes() as usize)])?;
        Ok(0)
    }

    pub(super) fn sys_clock_adjtime(&mut self, _: clockid_t, place: Pointer<timex>) -> Reply {
        self.sys_adjtimex(place)
    }

    /// Describes a clock that is synchronized, and that no program may change.
    pub(super) fn sys_adjtimex(&mut self, place: Pointer<timex>) -> Reply {
        if self.memory.read(place)?.modes != 0 {
            return error(EPERM);
        }
        self.memory.write_with(place, |clock| {
            // The errors and the precision are in µs.
            clock.maxerror = 1000;
            clock.esterror = 100;
            clock.precision = 1;
            clock.constant = 2;
            // 500 ppm, with 16 bits of fraction.
            clock.tolerance = 500 << 16;
            clock.time = to_timeval(self.time(Clock::Wall));
            clock.tick = JIFFY / MICROSECOND;
        })?;
        Ok(TIME_OK.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_groups_of_the_real_user_are_not_shown() {
        assert_eq!(shown_groups("Gid:\t7\t7\t7\t7\nGroups:\t65534 7 20 65534 \n"), [20]);
    }
}
