//! Parents, process groups and sessions in a simulation that has checkpoints.
//!
//! The real parent of a restored process is its template, so `calls.rs` simulates the link to its own parent. No process
//! can join a session either. So all stay in the real session of the simulator, where they can join any process group.

mod calls;

pub use calls::Children;

use super::{Ids, Leaders, Result, SIMULATOR};
use crate::{
    branch::{Step, Unsupported},
    calls::argument::registers,
    kernel::{Kernel, real_status},
    linux::{Tid, injector::Injector, request::SignalInfo, vdso::SCRATCH},
};
use nix::{errno::Errno, libc::*};
use std::collections::{BTreeMap, BTreeSet};

/// The numbers of fields in `/proc/PID/stat`.
const NAME: usize = 2;
const PARENT: usize = 4;
const GROUP: usize = 5;
const SESSION: usize = 6;

#[derive(Clone, Default)]
pub struct Family {
    first_template: Tid,
    sessions: BTreeMap<Tid, Tid>,
    subreapers: BTreeSet<Tid>,
    /// The restored processes that their parents have not reaped.
    restored: BTreeMap<Tid, Restored>,
    /// The details of the SIGCHLD that the simulator has sent to each process.
    signals: BTreeMap<Tid, SignalInfo>,
    /// The reason why the run cannot go on as a cold one would.
    pub(super) departure: Option<Unsupported>,
}

#[derive(Clone, Copy)]
struct Restored {
    parent: Tid,
    template: Injector,
    /// The answer of waitid(2), once it has ended.
    end: Option<SignalInfo>,
}

/// A process or a zombie in a checkpoint.
pub struct Member {
    pid: Tid,
    parent: Tid,
    group: Tid,
    name: String,
    end: Option<SignalInfo>,
}

impl Family {
    pub(super) fn new(ids: &Ids) -> Family {
        Family { first_template: ids.first_template, ..Family::default() }
    }
}

/// Asks the real parent of a zombie how that has ended.
fn end_of(parent: Injector, zombie: Tid) -> Result<SignalInfo, Errno> {
    parent.query(SYS_waitid, registers![P_PID, zombie, SCRATCH, WEXITED | WNOWAIT | WNOHANG | __WALL])
}

pub(super) fn save(kernel: &Kernel, ids: &Ids, leaders: &Leaders) -> Result<Vec<Member>> {
    let member = |pid| {
        let status = kernel.shown_status(pid)?;
        let parent = status[PARENT].parse().ok()?;
        let end = match kernel.restored(pid) {
            _ if leaders.contains_key(&pid) => None,
            Some(restored) => restored.end,
            None => Some(end_of(*leaders.get(&parent)?, pid).ok()?),
        };
        Some(Member { pid, parent, group: status[GROUP].parse().ok()?, name: status[NAME].clone(), end })
    };
    let members: Option<_> = ids.of_run()?.into_iter().map(member).collect();
    members.ok_or(Errno::ESRCH).to("find the parent of a process")
}

/// Forks the templates, and returns the living processes.
pub(super) fn restore(kernel: &mut Kernel, members: &[Member], templates: &Leaders, ids: &Ids) -> Result<Leaders> {
    // A process that ends at once needs no memory of its own, so any template serves.
    let any = templates[&kernel.first];
    let mut processes = Leaders::new();
    let mut restored = BTreeMap::new();
    for &Member { pid, parent, end, .. } in members {
        let (template, flags) = templates.get(&pid).map_or((any, CLONE_VM), |own| (*own, 0));
        processes.insert(pid, ids.start(template, pid, flags)?);
        restored.insert(pid, Restored { parent, template, end });
    }

    // Only the process with the ID of a group can create it.
    let mut stand_ins = Vec::new();
    for group in BTreeSet::from_iter(members.iter().map(|member| member.group)) {
        let founder = match processes.get(&group) {
            Some(process) => *process,
            None => ids.start(any, group, CLONE_VM).inspect(|stand_in| stand_ins.push(*stand_in))?,
        };
        founder.call(SYS_setpgid, &[]).to("restore a process group")?;
    }
    for member in members.iter().rev() {
        processes[&member.pid].call(SYS_setpgid, registers![0, member.group]).to("restore a process group")?;
    }
    for stand_in in stand_ins {
        stand_in.kill();
        any.reap(stand_in.tid);
    }

    for member in members.iter().filter(|member| member.end.is_some()) {
        let zombie = processes.remove(&member.pid).expect("each member was started");
        let name = zombie.lend_string(member.name.as_bytes());
        name.and_then(|name| zombie.call(SYS_prctl, registers![PR_SET_NAME, name])).to("restore a zombie")?;
        zombie.kill();
    }
    kernel.family.as_mut().expect("a tree has saved this kernel").restored = restored;
    kernel.mark_subreapers(&processes, true)?;
    Ok(processes)
}

impl Kernel {
    fn restored(&self, pid: Tid) -> Option<&Restored> {
        self.family.as_ref()?.restored.get(&pid)
    }

    /// Tells the real kernel whether the subreapers are such.
    pub(super) fn mark_subreapers(&self, leaders: &Leaders, is_set: bool) -> Result<()> {
        for pid in self.family.iter().flat_map(|family| &family.subreapers) {
            leaders[pid]
                .call(SYS_prctl, registers![PR_SET_CHILD_SUBREAPER, u32::from(is_set)])
                .to("mark a subreaper")?;
        }
        Ok(())
    }

    /// As [`real_status`], with the parent and the session that a cold run has.
    pub fn shown_status(&self, tid: Tid) -> Option<Vec<String>> {
        let mut status = real_status(tid)?;
        let Some(family) = &self.family else { return Some(status) };
        let pid = self.threads.get(&tid).map_or(tid, |thread| thread.pid);
        if let Some(restored) = family.restored.get(&pid) {
            status[PARENT] = restored.parent.to_string();
        }
        if pid == SIMULATOR {
            status[GROUP] = 0.to_string();
        }
        status[SESSION] = family.sessions.get(&pid).unwrap_or(&0).to_string();
        (tid < family.first_template).then_some(status)
    }

    pub fn parent_of(&self, tid: Tid) -> Option<Tid> {
        self.shown_status(tid)?[PARENT].parse().ok()
    }
}
