//! Keeps a process as a template: a fork that never runs its code, and that is forked again for each branch.

use super::{
    Descriptors, FileRef, Ids, Restoring, Result, Saving,
    descriptors::give,
    memory::{SavedMemory, SharedParts},
    read_proc,
    thread::{SavedThread, Seized},
    unsupported,
};
use crate::{
    branch::Step,
    calls::argument::registers,
    kernel::Kernel,
    linux::{
        Plain, Tid,
        injector::{Context, Injector},
        request::{OF_PROCESS, SignalInfo, queued_signals},
        vdso::SCRATCH,
    },
};
use nix::{errno::Errno, libc::*};
use std::{collections::BTreeMap, fs::File, os::unix::fs::OpenOptionsExt};

const THREAD: i32 = CLONE_VM | CLONE_FS | CLONE_FILES | CLONE_SIGHAND | CLONE_THREAD | CLONE_SYSVSEM;
/// Linux numbers the timers of a process in order, so a restore has to create the deleted ones, too.
const TIMERS_MAX: i32 = 2000;

/// Dropping it ends its process.
struct Template(Injector);

impl Template {
    /// Forks a process through a short-lived child, so that the simulator becomes the parent of the fork.
    fn of(leader: Injector, ids: &Ids) -> Result<Template> {
        let child = ids.start_hidden(leader, CLONE_VM | CLONE_FILES)?;
        let fork = ids.start_hidden(child, 0);
        child.kill();
        leader.reap(child.tid);
        let template = Template(fork?);
        template.release().to("prepare the copy of a process")?;
        Ok(template)
    }

    /// Gives up the process group, the open files and the working directory, which programs would find in use.
    fn release(&self) -> Result<(), Errno> {
        self.0.call(SYS_setpgid, &[])?;
        self.0.call(SYS_close_range, registers![0, u32::MAX])?;
        self.0.call(SYS_chdir, &[self.0.lend_string(b"/")?]).map(drop)
    }
}

impl Drop for Template {
    fn drop(&mut self) {
        self.0.kill();
    }
}

pub struct SavedProcess {
    template: Template,
    memory: SavedMemory,
    /// The first thread comes first.
    threads: Vec<SavedThread>,
    working_directory: FileRef,
    pending: Vec<SignalInfo>,
    /// Says for each number of a POSIX timer so far whether the timer still exists.
    timers: Vec<bool>,
}

pub fn save_all(
    kernel: &Kernel,
    seized: &Seized,
    ids: &Ids,
    descriptors: &Descriptors,
    files: &mut Saving<'_>,
) -> Result<BTreeMap<Tid, SavedProcess>> {
    let leaders = seized.leaders();
    let mut shared = SharedParts::default();
    let save = |(&pid, threads): (&Tid, &Vec<(Injector, Context)>)| {
        let leader = leaders[&pid];
        let timers = timers_of(pid, kernel.processes[&pid].next_timer)?;
        let directory = File::options().read(true).custom_flags(O_PATH).open(format!("/proc/{pid}/cwd"));
        let working_directory = files.remember(pid, &directory.to("open a working directory")?)?;
        let threads = threads.iter().map(|(thread, context)| SavedThread::save(*thread, context));
        let threads = threads.collect::<Result<_, _>>().to("read the state of a thread")?;
        let memory = SavedMemory::save(kernel, leader, descriptors, files, &mut shared)?;
        let template = memory.while_inherited(leader, || Template::of(leader, ids))?;
        memory.unmap_files(template.0)?;
        let pending = queued_signals(pid, OF_PROCESS);
        Ok((pid, SavedProcess { template, memory, threads, working_directory, pending, timers }))
    };
    // A subreaper would become the parent of the templates.
    kernel.mark_subreapers(&leaders, false)?;
    let saved = seized.0.iter().map(save).collect();
    kernel.mark_subreapers(&leaders, true)?;
    saved
}

fn timers_of(pid: Tid, next: i32) -> Result<Vec<bool>> {
    if next > TIMERS_MAX {
        return unsupported(pid, &format!("has created more than {TIMERS_MAX} POSIX timers"));
    }
    let list = read_proc(pid, "timers")?;
    let existing = Vec::<i32>::from_iter(list.lines().filter_map(|line| line.strip_prefix("ID: ")?.parse().ok()));
    Ok((0..next).map(|number| existing.contains(&number)).collect())
}

impl SavedProcess {
    pub fn template(&self) -> Injector {
        self.template.0
    }

    pub fn bytes(&self) -> u64 {
        self.memory.bytes
    }

    /// Completes a fork of the template, except for its descriptors. Returns its threads, with the contexts that they need.
    pub fn restore(&self, leader: Injector, ids: &Ids, files: &Restoring<'_>) -> Result<Vec<(Injector, &Context)>> {
        give(leader, &[&files.open(self.working_directory, O_PATH)?])?;
        leader.call(SYS_fchdir, &[0]).and(leader.call(SYS_close, &[0])).to("restore a working directory")?;
        self.memory.restore(leader, self.template(), files)?;
        self.restore_timers(leader).to("restore a POSIX timer")?;
        let mut threads = Vec::new();
        for saved in &self.threads {
            let thread = if saved.tid == leader.tid { leader } else { ids.start(leader, saved.tid, THREAD)? };
            saved.restore(thread, &self.threads[0]).to("restore a thread")?;
            threads.push((thread, &saved.context));
        }
        for signal in &self.pending {
            let queue = |details: u64| leader.call(SYS_rt_sigqueueinfo, registers![leader.tid, signal.number, details]);
            leader.lend(*signal).and_then(queue).to("restore a pending signal")?;
        }
        Ok(threads)
    }

    /// The real timers only hold their numbers.
    fn restore_timers(&self, leader: Injector) -> Result<(), Errno> {
        let mut silent = sigevent::zeroed();
        silent.sigev_notify = SIGEV_NONE;
        for (number, exists) in self.timers.iter().enumerate() {
            leader.call(SYS_timer_create, registers![CLOCK_MONOTONIC, leader.lend(silent)?, SCRATCH])?;
            if !exists {
                leader.call(SYS_timer_delete, registers![number])?;
            }
        }
        Ok(())
    }
}
