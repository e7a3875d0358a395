//! Finds the processes of a node, and those that can race with another thread.

use super::Kernel;
use crate::{linux::Tid, net::HostId};

/// A process with its descendants, and perhaps all others on a host.
#[derive(Clone, Copy)]
pub struct Scope {
    root: Tid,
    host: Option<HostId>,
}

impl Scope {
    pub fn of_family(root: Tid) -> Scope {
        Scope { root, host: None }
    }
}

impl Kernel {
    /// Includes the host of the process, unless that is the host of the first process, which all nodes may share.
    pub fn scope_of_node(&self, root: Tid) -> Scope {
        let host_of = |pid| self.threads.get(&pid).map(|thread| thread.host);
        Scope { root, host: host_of(root).filter(|host| Some(*host) != host_of(self.first)) }
    }

    /// Returns whether the current thread belongs to a scope.
    pub(super) fn is_in(&self, scope: Scope) -> bool {
        let thread = &self.threads[&self.current];
        let process = &self.processes[&thread.pid];
        scope.host == Some(thread.host) && !process.has_first_program || process.lineage.contains(&scope.root)
    }

    pub(super) fn is_spared(&self) -> bool {
        self.spared_hosts.contains(&self.threads[&self.current].host)
    }

    /// Returns whether the current process has several threads, or may share a map with another process of its host.
    pub(super) fn shares_memory(&self) -> bool {
        let thread = &self.threads[&self.current];
        let process = &self.processes[&thread.pid];
        let mut others = self.processes.iter().filter(|(pid, other)| {
            other.own_code.has_shared_memory
                && **pid != thread.pid
                && self.threads.get(pid).is_some_and(|first| first.host == thread.host)
        });
        process.threads.len() > 1 || process.own_code.has_shared_memory && others.next().is_some()
    }

    /// Notes that the current process has got a thread, a child or a shared map.
    pub(super) fn note_sharing(&mut self) {
        // A process with many threads is examined only at its second one.
        let is_news = self.process().threads.len() <= 2 && self.thread().pid != self.first && !self.is_spared();
        if is_news && !self.breakpoints.so_far.can_race && self.shares_memory() {
            let program = self.foreign_program();
            self.breakpoints.so_far.can_race = !self.own_mappings().is_empty();
            self.breakpoints.so_far.foreign_programs.extend(program);
        }
    }
}
