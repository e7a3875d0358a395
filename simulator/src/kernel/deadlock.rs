//! Proves that a process and its descendants can never go on.

use super::Kernel;
use crate::{calls::Dispositions, linux::Tid};
use nix::libc::{SYS_wait4, SYS_waitid};

impl Kernel {
    /// Returns whether each of their threads waits without a timeout, for a child or for a futex that only another one of them
    /// could wake. The signal of a timer would end such a wait, and so might the handler of any other signal.
    pub fn is_deadlocked(&self, root: Tid) -> bool {
        let family = Vec::from_iter(self.processes.iter().filter(|(_, process)| process.lineage.contains(&root)));
        let threads = || family.iter().flat_map(|(_, process)| &process.threads);
        let is_stuck = |tid: &Tid| {
            let thread = &self.threads[tid];
            let awaits_child = thread.call.as_ref().is_some_and(|call| [SYS_wait4, SYS_waitid].contains(&call.number));
            let awaits_thread = || self.awaits_private_futex(*tid) && !Dispositions::of(*tid).catches_others();
            thread.is_parked && thread.alarm.is_none() && (awaits_child || awaits_thread())
        };
        threads().any(|tid| self.awaits_private_futex(*tid))
            && threads().all(is_stuck)
            && family.iter().all(|(pid, process)| !process.is_paused && !self.timers.has_any_of(**pid))
    }
}
