//! Proves that a process and its descendants can never go on.

use super::Kernel;
use crate::{calls::Dispositions, guest::Deadlock, linux::Tid};
use nix::libc::{SYS_wait4, SYS_waitid};

/// The value of the futex of a mutex that is locked and has waiters, in glibc and in Rust. Semaphores wait at 0.
const CONTENDED: u32 = 2;

impl Kernel {
    /// A descendant that waits for a mutex for ever counts alone. Its parent may be a shell with a pipe, or `timeout`.
    pub fn deadlock(&self, root: Tid) -> Option<Deadlock> {
        let mut family = self.processes.iter().filter(|(_, process)| process.lineage.contains(&root));
        match family.any(|(pid, _)| self.deadlock_of_all(*pid) == Some(Deadlock::AtLock)) {
            true => Some(Deadlock::AtLock),
            false => self.deadlock_of_all(root),
        }
    }

    /// Finds out whether each of their threads waits without a timeout, for a child or for a futex that only another one of
    /// them could wake. The signal of a timer would end such a wait. The handler of any other signal might, too, but it may
    /// not unlock a mutex.
    fn deadlock_of_all(&self, root: Tid) -> Option<Deadlock> {
        let family = Vec::from_iter(self.processes.iter().filter(|(_, process)| process.lineage.contains(&root)));
        let mut at_futexes = Vec::new();
        for (pid, process) in &family {
            if process.is_paused || self.timers.has_any_of(**pid) {
                return None;
            }
            for tid in &process.threads {
                let thread = &self.threads[tid];
                if !thread.is_parked || thread.alarm.is_some() {
                    return None;
                }
                if !thread.call.as_ref().is_some_and(|call| [SYS_wait4, SYS_waitid].contains(&call.number)) {
                    at_futexes.push((*tid, self.awaited_private_futex(*tid)?));
                }
            }
        }
        let has_handler = || at_futexes.iter().any(|(tid, _)| Dispositions::of(*tid).catches_others());
        // A thread that a handler wakes may hold the mutex. One that waits for the end of a thread has that thread's ID.
        let is_deaf = |value: u32| value == CONTENDED || at_futexes.iter().any(|(tid, _)| tid.cast_unsigned() == value);
        if at_futexes.is_empty() || !at_futexes.iter().all(|(_, value)| is_deaf(*value)) && has_handler() {
            return None;
        }
        let is_at_lock = at_futexes.iter().any(|(_, value)| *value == CONTENDED);
        Some(if is_at_lock { Deadlock::AtLock } else { Deadlock::Elsewhere })
    }
}
