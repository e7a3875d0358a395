//! File locks, and the semaphores and queues of System V. The real kernel has them, and a waiting thread tries them again
//! from time to time.

use super::{argument::registers, error, timeout::Timeout};
use crate::{
    kernel::{Descriptor, Kernel, Progress, Reply, Restart, Stop},
    linux::{Pointer, Tid, vdso::SCRATCH},
};
use nix::libc::*;
use std::iter;

/// So many tries take longer than the longest pause between two.
const DEADLOCKS_MAX: u32 = 16;
/// Linux finds no deadlock of more processes either.
const CYCLE_LENGTH_MAX: usize = 10;
/// SEMOPM of Linux.
const OPERATIONS_MAX: u32 = 500;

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

    pub(super) fn sys_flock(&mut self, descriptor: Descriptor, operation: i32) -> Reply {
        if operation & LOCK_NB != 0 {
            return Err(Stop::Pass);
        }
        self.retry(registers![descriptor, operation | LOCK_NB], EAGAIN)
    }

    /// Serves fcntl(2) with F_SETLKW.
    pub(super) fn lock_range(&mut self, descriptor: Descriptor, lock: Pointer<flock>) -> Reply {
        let reply = self.retry(registers![descriptor, F_SETLK, lock], EAGAIN);
        if reply != Err(Stop::Park) {
            return reply;
        }
        let holder = self.holder_of(descriptor, lock)?;
        let own = self.thread().pid;
        let mut chain = iter::successors(Some(holder), |pid| self.awaited_by(*pid)).take(CYCLE_LENGTH_MAX);
        // The others note their holders anew with each try, so a cycle counts only if it lasts.
        let deadlocks = match self.call.progress {
            Progress::AwaitsLock { deadlocks, .. } if chain.any(|pid| pid == own) => deadlocks + 1,
            _ => 0,
        };
        self.call.progress = Progress::AwaitsLock { holder, deadlocks };
        if deadlocks > DEADLOCKS_MAX { error(EDEADLK) } else { reply }
    }

    /// Returns a process whose lock conflicts with this one.
    fn holder_of(&mut self, descriptor: Descriptor, lock: Pointer<flock>) -> Reply<Tid> {
        // F_GETLK overwrites its argument.
        let copy = Pointer::<flock>::new(SCRATCH);
        let wanted = self.memory.read(lock)?;
        self.memory.write_with(copy, |copy| {
            copy.l_type = wanted.l_type;
            copy.l_whence = wanted.l_whence;
            copy.l_start = wanted.l_start;
            copy.l_len = wanted.l_len;
        })?;
        self.execute(SYS_fcntl, registers![descriptor, F_GETLK, copy])?;
        Ok(self.memory.read(copy)?.l_pid)
    }

    /// Returns the process for whose lock a process waits.
    fn awaited_by(&self, pid: Tid) -> Option<Tid> {
        self.processes.get(&pid)?.threads.iter().find_map(|tid| match self.threads[tid].call.as_ref()?.progress {
            Progress::AwaitsLock { holder, .. } => Some(holder),
            _ => None,
        })
    }

    pub(super) fn sys_msgsnd(&mut self, queue: i32, message: Pointer<u8>, length: usize, flags: i32) -> Reply {
        if flags & IPC_NOWAIT != 0 {
            return Err(Stop::Pass);
        }
        self.retry(registers![queue, message, length, flags | IPC_NOWAIT], EAGAIN)
    }

    pub(super) fn sys_msgrcv(&mut self, queue: i32, message: Pointer<u8>, room: usize, kind: i64, flags: i32) -> Reply {
        if flags & IPC_NOWAIT != 0 {
            return Err(Stop::Pass);
        }
        self.retry(registers![queue, message, room, kind, flags | IPC_NOWAIT], ENOMSG)
    }

    pub(super) fn sys_semop(&mut self, set: i32, operations: Pointer<sembuf>, count: u32) -> Reply {
        self.sys_semtimedop(set, operations, count, None)
    }

    pub(super) fn sys_semtimedop(
        &mut self,
        set: i32,
        operations: Pointer<sembuf>,
        count: u32,
        timeout: Option<Pointer<timespec>>,
    ) -> Reply {
        const NO_WAIT: i16 = IPC_NOWAIT as i16;
        if count > OPERATIONS_MAX {
            return error(E2BIG);
        }
        self.limit(Timeout::Timespec(timeout))?;
        let mut operations = self.memory.read_array(operations, count as usize)?;
        for operation in &mut operations {
            if operation.sem_flg & NO_WAIT != 0 {
                self.set_timeout(Some(0));
            }
            operation.sem_flg |= NO_WAIT;
        }
        let copy = Pointer::new(SCRATCH);
        self.memory.write_array(copy, &operations)?;
        self.retry(registers![set, copy, count, 0], EAGAIN)
    }
}
