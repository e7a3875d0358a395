//! The calls that would tell about the real machine: random bytes, processors, memory and load.

use super::{error, time::Unit};
use crate::{
    Clock, MEMORY_BYTES_MAX,
    clock::{MILLISECOND, SECOND},
    kernel::{Kernel, Reply, machine::PROCESSORS},
    linux::Buffers,
};
use nix::libc::*;
use rand::RngExt;

/// The unit of times(2) and of `/proc`, in ns.
pub const JIFFY: i64 = 10 * MILLISECOND;
/// The memory that each process seems to use, in KiB.
pub const RESIDENT_KIB: i64 = 64 << 10;

impl Kernel {
    pub fn random_bytes(&mut self, count: usize) -> Vec<u8> {
        let mut bytes = vec![0; count];
        self.entropy.fill(&mut bytes[..]);
        bytes
    }

    pub(super) fn fill_randomly(&mut self, buffers: &Buffers) -> Reply {
        let bytes = self.random_bytes(buffers.length().min(32 << 20));
        self.memory.scatter(buffers, &bytes)?;
        Ok(bytes.len() as i64)
    }

    pub(super) fn describe_machine(&mut self, uptime: i64) -> Reply {
        let ([a, b, c, ..], memory, total) = (self.call.arguments, self.memory, MEMORY_BYTES_MAX as i64);
        match self.call.number {
            SYS_sched_getaffinity if (b as u32) < 8 => return error(EINVAL),
            SYS_sched_getaffinity => return Ok(memory.put_words(c, &[(1 << PROCESSORS) - 1]).map(|()| 8)?),
            SYS_getcpu => memory.put_int(a, 0).and(memory.put_int(b, 0))?,
            SYS_sysinfo => {
                memory.put_words(a, &[uptime / SECOND, 0, 0, 0, total, total / 4 * 3, 0, 0, 0, 0, 1, 0, 0, 1])?
            }
            SYS_times => {
                return Ok(memory.put_words(a, &[self.process().used / JIFFY, 0, 0, 0]).map(|()| uptime / JIFFY)?);
            }
            SYS_getrusage => {
                let used = match a as i32 {
                    RUSAGE_SELF => self.process().used,
                    RUSAGE_THREAD => self.thread().used,
                    RUSAGE_CHILDREN => 0,
                    _ => return error(EINVAL),
                };
                memory.put_words(b, &[&Unit::Microsecond.split(used)[..], &[0, 0, RESIDENT_KIB], &[0; 13]].concat())?;
            }
            SYS_mincore => {
                self.perform()?;
                memory.put(c, &vec![1; b.div_ceil(4096) as usize])?;
            }
            // A `struct timex` of a clock that is synchronised.
            number => {
                let address = if number == SYS_adjtimex { a } else { b };
                if memory.int(address)? != 0 {
                    return error(EPERM);
                }
                let time = Unit::Microsecond.split(self.time(Clock::Wall));
                memory.put_words(
                    address,
                    &[&[0, 0, 0, 1000, 100, 0, 2, 1, 500 << 16], &time[..], &[10_000], &[0; 14]].concat(),
                )?;
            }
        }
        Ok(0)
    }
}
