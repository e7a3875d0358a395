//! Gives the processes of a container the same IDs after each start, as a new PID namespace would.
//!
//! All processes of a simulation share one namespace. So the simulator notes the IDs that the real kernel gives to the main
//! process and its descendants, in the order of their starts, and asks for the same ones after the next start.

use super::Kernel;
use crate::{
    cpu::libc::{CLONE_THREAD, SYS_clone, SYS_fork, SYS_vfork},
    linux::Tid,
    net::HostId,
};
use std::{fs, io};

/// It exists in kernels with CONFIG_CHECKPOINT_RESTORE.
const LAST_ID: &str = "/proc/sys/kernel/ns_last_pid";

/// A server starts among the first processes. Later ones get new IDs, which is faster.
const IDS_MAX: usize = 1024;

#[derive(Default)]
pub struct RepeatedIds {
    /// The thread whose next child is the main process.
    starter: Option<Tid>,
    ids: Vec<Tid>,
    /// The number of processes since the last start. It is at most the length of `ids`.
    used: usize,
}

impl Kernel {
    /// Declares that the next child of the current thread is the main process of the container on a host.
    pub fn repeat_ids(&mut self, host: HostId) {
        let repeated = &mut self.hosts[host].repeated_ids;
        repeated.starter = Some(self.current);
        repeated.used = 0;
    }

    /// Returns the host among whose IDs a child of the current thread counts.
    fn host_of_child(&self) -> Option<HostId> {
        let started = self.hosts.iter().position(|host| host.repeated_ids.starter == Some(self.current));
        started.or(self.processes[&self.threads[&self.current].pid].repeats_ids_of)
    }

    fn starts_process(&self) -> bool {
        let is_thread = self.call.number == SYS_clone && self.call.arguments[0] & CLONE_THREAD as u64 != 0;
        [SYS_clone, SYS_fork, SYS_vfork].contains(&self.call.number) && !is_thread
    }

    /// Lets the current thread run. If its call starts a process that had an ID before, that process gets it again.
    pub(super) fn with_repeated_id<T>(&mut self, run: impl FnOnce(&mut Kernel) -> T) -> T {
        let Some(id) = self.earlier_id() else { return run(self) };
        let last = replace_last_id(id - 1);
        let result = run(self);
        if let Err(error) = last.and_then(replace_last_id) {
            self.mark_inexact(&format!("a container could not get its earlier process IDs ({LAST_ID}: {error})"));
        }
        result
    }

    fn earlier_id(&self) -> Option<Tid> {
        if !self.starts_process() {
            return None;
        }
        let repeated = &self.hosts[self.host_of_child()?].repeated_ids;
        repeated.ids.get(repeated.used).copied()
    }

    /// Notes the ID of a new child of the current thread. Returns the host among whose IDs it counts.
    pub(super) fn note_id(&mut self, pid: Tid) -> Option<HostId> {
        let host = self.host_of_child()?;
        let RepeatedIds { starter, ids, used } = &mut self.hosts[host].repeated_ids;
        assert!(*used <= ids.len());
        *starter = None;
        if *used < ids.len() {
            ids[*used] = pid;
            *used += 1;
        } else if ids.len() < IDS_MAX {
            ids.push(pid);
            *used += 1;
        }
        Some(host)
    }
}

/// The real kernel gives out the first free ID after this one. Returns the one that it had.
fn replace_last_id(id: Tid) -> io::Result<Tid> {
    let last = fs::read_to_string(LAST_ID)?.trim().parse().map_err(io::Error::other)?;
    fs::write(LAST_ID, id.to_string())?;
    Ok(last)
}
