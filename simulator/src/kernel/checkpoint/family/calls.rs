//! Gives programs the answers about their relatives that they get in a cold run.

#![allow(non_upper_case_globals, reason = "the numbers of the calls have their names from C")]

use super::{Family, SIMULATOR, end_of};
use crate::{
    branch::Unsupported,
    calls::{Dispositions, argument::registers},
    cpu::libc::*,
    kernel::{Kernel, Reply, Stop},
    linux::{Plain, Pointer, Tid, process, request::SignalInfo},
};
use nix::{
    errno::Errno,
    unistd::{Pid, getpgid},
};
use std::{fs, iter, mem::offset_of};

/// The restored children for which a call waits.
pub enum Children {
    None,
    Living,
    Ended(SignalInfo),
}

fn group_of(pid: Tid) -> Option<Tid> {
    getpgid(Some(Pid::from_raw(pid))).ok().map(Pid::as_raw)
}

impl Family {
    fn children_of(&self, parent: Tid) -> Vec<Tid> {
        self.restored.iter().filter(|(_, child)| child.parent == parent).map(|(pid, _)| *pid).collect()
    }

    fn reap(&mut self, pid: Tid) {
        if let Some(zombie) = self.restored.remove(&pid) {
            zombie.template.reap(pid);
        }
    }

    /// Replaces the details of a SIGCHLD that the simulator has sent to a process.
    pub fn correct_signal(&mut self, pid: Tid, signal: &mut SignalInfo) {
        if signal.sender == SIMULATOR
            && let Some(details) = self.signals.remove(&pid)
        {
            *signal = details;
        }
    }
}

impl Kernel {
    /// Ends a run of a tree, because only a cold run can go on correctly.
    fn depart(&mut self, reason: &str) {
        if let Some(family) = &mut self.family {
            family.departure.get_or_insert(Unsupported(reason.to_owned()));
            self.fail(reason.to_owned());
        }
    }

    /// Notes a thread or a process that the current thread has started.
    pub(in crate::kernel) fn add_relative(&mut self, tid: Tid, pid: Tid) {
        let Some(family) = &mut self.family else { return };
        if tid == pid {
            let session = self.threads.get(&self.current).map_or(pid, |creator| family.sessions[&creator.pid]);
            family.sessions.insert(pid, session);
        }
        if tid >= family.first_template {
            self.depart("the programs use all process IDs");
        }
    }

    /// Serves the current call if the real kernel would answer it differently in a cold run.
    pub fn serve_for_family(&mut self) -> Option<Reply> {
        let family = self.family.as_mut()?;
        let own = self.threads[&self.current].pid;
        let [first, second]: [i32; 2] = [0, 1].map(|position| self.call.argument(position));
        let target = || if first == 0 { own } else { self.threads.get(&first).map_or(first, |thread| thread.pid) };
        let reply = match self.call.number {
            SYS_getppid => Ok(family.restored.get(&own)?.parent.into()),
            SYS_getsid => {
                group_of(target()).map(|_| Ok(family.sessions.get(&target()).copied().unwrap_or(0).into()))?
            }
            SYS_setsid if self.processes.keys().any(|pid| group_of(*pid) == Some(own)) => {
                Err(Stop::Error(Errno::EPERM))
            }
            SYS_setsid => {
                family.sessions.insert(own, own);
                self.execute(SYS_setpgid, registers![0, 0]).map(|_| own.into())
            }
            SYS_setpgid => self.change_group(target(), second)?,
            SYS_prctl if first == PR_SET_CHILD_SUBREAPER => {
                family.subreapers.remove(&own);
                family.subreapers.extend((second != 0).then_some(own));
                return None;
            }
            // The real kernel serves it, with the order and the numbers of the restored files.
            SYS_getdents => {
                self.depart(&format!("{} lists a folder with the old call `getdents`", self.program()));
                return None;
            }
            // Each user of a pseudoterminal has to unlock it.
            SYS_ioctl if second as u64 == TIOCSPTLCK => {
                self.depart(&format!("{} uses a pseudoterminal", self.program()));
                return None;
            }
            _ => return None,
        };
        self.files.are_streams_touched = true;
        self.call.counts_as_passed = true;
        Some(reply)
    }

    /// Returns `None` if the real kernel answers setpgid(2) correctly.
    fn change_group(&mut self, target: Tid, group: Tid) -> Option<Reply> {
        let own = self.thread().pid;
        if target != own && self.parent_of(target) != Some(own) {
            return None;
        }
        let family = self.family.as_ref()?;
        let session = family.sessions[&own];
        let is_foreign = |pid: &Tid| family.sessions.get(pid) != Some(&session);
        let mut members = self.processes.keys().filter(|pid| group_of(**pid) == Some(group));
        if target == session || is_foreign(&target) || members.any(is_foreign) {
            return Some(Err(Stop::Error(Errno::EPERM)));
        }
        if target != own && family.restored.contains_key(&target) {
            self.depart(&format!("{} changes the process group of a child from before the checkpoint", self.program()));
        }
        None
    }

    /// Looks for the restored children of the current process, with the arguments of waitid(2). They are older than the
    /// real ones, so Linux would report them first.
    pub fn wait_for_restored(&mut self, kind: idtype_t, id: Tid, options: i32) -> Children {
        let own = self.thread().pid;
        let Some(family) = &mut self.family else { return Children::None };
        let mut children = family.children_of(own);
        children.retain(|child| match kind {
            P_PID => *child == id,
            P_PGID if id == 0 => group_of(*child) == group_of(own),
            P_PGID => group_of(*child) == Some(id),
            _ => kind == P_ALL,
        });
        match children.iter().find_map(|child| family.restored[child].end) {
            Some(end) if options & WEXITED != 0 => {
                if options & WNOWAIT == 0 {
                    family.reap(end.sender);
                }
                Children::Ended(end)
            }
            _ if children.is_empty() => Children::None,
            _ => Children::Living,
        }
    }

    /// Does for restored processes what Linux does at the end of a process.
    pub(in crate::kernel) fn note_end_in_family(&mut self, pid: Tid) {
        let adopter = self.adopter_of_orphans(pid);
        let Some(family) = &mut self.family else { return };
        family.subreapers.remove(&pid);
        family.signals.remove(&pid);
        let orphans = family.children_of(pid);
        for orphan in &orphans {
            family.restored.entry(*orphan).and_modify(|orphan| orphan.parent = adopter);
        }
        if let Some(ended) = family.restored.get_mut(&pid) {
            ended.end = end_of(ended.template, pid).ok();
            if ended.end.is_none() {
                return self.depart("a program that ignores SIGCHLD has loaded another one after the checkpoint");
            }
        }
        for child in orphans.into_iter().chain([pid]) {
            self.tell_parent(child);
        }
    }

    fn adopter_of_orphans(&mut self, pid: Tid) -> Tid {
        let Some(family) = self.family.as_ref().filter(|family| !family.subreapers.is_empty()) else {
            return SIMULATOR;
        };
        let line = Vec::from_iter(iter::successors(Some(pid), |pid| self.parent_of(*pid)));
        let Some(position) = (1..line.len()).find(|it| family.subreapers.contains(&line[*it])) else {
            return SIMULATOR;
        };
        let is_restored = |pid: &Tid| family.restored.contains_key(pid);
        let mut children = self.processes.iter().filter(|(child, it)| it.lineage.ends_with(&[pid, **child]));
        if line[..position].iter().any(is_restored) && children.any(|(child, _)| !is_restored(child)) {
            self.depart("a subreaper from before the checkpoint would adopt a later process");
        }
        line[position]
    }

    /// Sends SIGCHLD for a restored zombie, or reaps it if its parent does not wait for children.
    fn tell_parent(&mut self, child: Tid) {
        let Some(family) = &mut self.family else { return };
        let Some((parent, Some(end))) = family.restored.get(&child).map(|it| (it.parent, it.end)) else { return };
        match self.threads.get(&parent) {
            Some(thread) if !Dispositions::of(parent).ignores(SIGCHLD) => {
                if thread.tracee.pending() & 1 << (SIGCHLD - 1) == 0 {
                    family.signals.insert(parent, end);
                }
                let _killed = process::send(parent, SIGCHLD);
            }
            _ => family.reap(child),
        }
    }

    /// Returns the content of `/proc/PID/task/TID/children` for a thread of a program.
    pub fn list_children(&self, tid: Tid) -> Option<String> {
        let pid = self.threads.get(&tid)?.pid;
        let mut children = self.family.as_ref().map(|family| family.children_of(pid)).unwrap_or_default();
        children.retain(|child| {
            let creator = self.processes.get(child).and_then(|child| child.creator);
            creator.filter(|creator| self.processes[&pid].threads.contains(creator)).unwrap_or(pid) == tid
        });
        let real = fs::read_to_string(format!("/proc/{pid}/task/{tid}/children")).ok()?;
        Some(children.iter().map(|child| format!("{child} ")).chain([real]).collect())
    }

    /// Serves getdents64(2) for `/proc`, where the templates come last.
    pub fn list_without_templates(&mut self, buffer: Pointer<u8>) -> Reply {
        let first_template = self.family.as_ref().ok_or(Stop::Pass)?.first_template;
        self.call.counts_as_passed = true;
        let length = self.perform()?;
        let records = self.memory.read_array(buffer, length as usize)?;
        let mut rest = &records[..];
        while let Some(record_bytes) = rest.get(offset_of!(dirent64, d_reclen)..).and_then(u16::from_prefix) {
            let name = rest[offset_of!(dirent64, d_name)..].split(|byte| *byte == 0).next().unwrap_or_default();
            if String::from_utf8_lossy(name).parse().is_ok_and(|pid: Tid| pid >= first_template) {
                break;
            }
            rest = &rest[record_bytes.into()..];
        }
        Ok(length - rest.len() as i64)
    }
}
