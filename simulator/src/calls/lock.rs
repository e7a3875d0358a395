//! File locks, and the semaphores and queues of System V. The real kernel has them, and a waiting thread tries them again
//! from time to time.

use super::{
    error, has,
    time::{Timeout, Unit},
};
use crate::{
    kernel::{Kernel, Reply, Restart, Stop},
    linux::vdso::SCRATCH,
};
use nix::libc::*;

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
        self.limit(Timeout::At(timeout, Unit::Nanosecond))?;
        let mut operations = self.memory.bytes(address, 6 * count)?;
        for [.., flags] in operations.as_chunks_mut::<6>().0 {
            self.set_timeout((*flags & NO_WAIT != 0).then_some(0));
            *flags |= NO_WAIT;
        }
        self.memory.put(SCRATCH, &operations)?;
        self.retry(&[set, SCRATCH, count as u64], EAGAIN)
    }
}
