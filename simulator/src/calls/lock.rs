//! File locks, and the semaphores and queues of System V. The real kernel has them, and a waiting thread tries them again
//! from time to time.

use super::{error, has, timeout::Timeout};
use crate::{
    kernel::{Descriptor, Kernel, Progress, Reply, Restart, Stop},
    linux::{Pointer, vdso::SCRATCH},
};
use nix::libc::*;

/// So many tries take longer than the longest pause between two.
const CYCLES_MAX: u32 = 16;

impl Kernel {
    /// Makes the current call with these arguments, until it no longer fails with `busy`.
    pub(super) fn retry(&mut self, arguments: &[u64], busy: i32) -> Reply {
        let reply = self.execute(self.call.number, arguments);
        if reply == error(busy) {
            let is_lock = [SYS_flock, SYS_fcntl].contains(&self.call.number);
            self.try_later(if is_lock { Restart::IfAsked } else { Restart::Never })?;
        }
        self.progress(reply? as usize)
    }

    /// F_SETLKW. While it waits, the progress of the call is the process that has the lock.
    pub(super) fn lock_range(&mut self, descriptor: Descriptor, lock: Pointer<flock>) -> Reply {
        let (descriptor, lock) = (descriptor.0 as u64, lock.address());
        let reply = self.retry(&[descriptor, F_SETLK as u64, lock], EAGAIN);
        if reply != Err(Stop::Park) {
            return reply;
        }
        self.memory.put_words(SCRATCH, &self.memory.words::<4>(lock)?)?;
        self.execute(SYS_fcntl, &[descriptor, F_GETLK as u64, SCRATCH])?;
        let (own, holder) = (self.thread().pid, self.memory.int(SCRATCH + 24)?);
        // The others note their holders anew with each try, so a cycle counts only if it lasts.
        let awaited = |pid: &i32| {
            let mut calls = self.processes.get(pid)?.threads.iter().filter_map(|tid| self.threads[tid].call.as_ref());
            calls.find_map(|call| match call.progress {
                Progress::AwaitsLock { holder, .. } => Some(holder),
                _ => None,
            })
        };
        let is_cycle = std::iter::successors(Some(holder), awaited).take(10).any(|pid| pid == own);
        let deadlocks = match self.call.progress {
            Progress::AwaitsLock { deadlocks, .. } if is_cycle => deadlocks + 1,
            _ => 0,
        };
        self.call.progress = Progress::AwaitsLock { holder, deadlocks };
        if deadlocks > CYCLES_MAX { error(EDEADLK) } else { reply }
    }

    /// Serves a call that fails with `busy` instead of waiting, if one of its arguments has a flag.
    pub(super) fn retry_without_waiting(&mut self, position: usize, flag: i32, busy: i32) -> Reply {
        let mut arguments = self.call.arguments;
        if has(arguments[position], flag) {
            return Err(Stop::Pass);
        }
        arguments[position] |= flag as u64;
        self.retry(&arguments, busy)
    }

    pub(super) fn change_semaphores(&mut self, set: u64, address: u64, count: u64, timeout: u64) -> Reply {
        /// The high byte of the flags of a `struct sembuf`.
        const NO_WAIT: u8 = (IPC_NOWAIT >> 8) as u8;
        let count @ ..=500 = count as u32 as usize else { return error(E2BIG) };
        self.limit(Timeout::Timespec(Pointer::new(timeout).non_null()))?;
        let mut operations = self.memory.bytes(address, 6 * count)?;
        for [.., flags] in operations.as_chunks_mut::<6>().0 {
            self.set_timeout((*flags & NO_WAIT != 0).then_some(0));
            *flags |= NO_WAIT;
        }
        self.memory.put(SCRATCH, &operations)?;
        self.retry(&[set, SCRATCH, count as u64], EAGAIN)
    }
}
