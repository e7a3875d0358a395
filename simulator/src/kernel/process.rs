//! The beginning and the end of processes and threads.

use super::{
    FileId, Host, Kernel, breakpoint::ProcessCode, inspector::Inspection, layout::Layout, machine::SHARED_MEMORY,
    preemption::Preempted, sleep::IdleSleeps, stack::Code, turn::CALL_TIME,
};
use crate::{
    End,
    calls::{Limits, argument::registers},
    clock::NEVER,
    cpu,
    linux::{self, Event, Memory, Pointer, Tid, Tracee, descriptor, vdso},
    net::HostId,
    timeline::Action,
};
use nix::libc::*;
use std::{collections::BTreeMap, fs, fs::File, io, os::unix::fs::MetadataExt};

/// The processor time in which a program reports an error and ends.
const LAST_STEPS: i64 = 30 * CALL_TIME;
/// A program that waits for longer after an error has gone on without what it missed, in ns.
const LAST_WAIT: i64 = 20_000_000;

pub struct Process {
    pub handle: File,
    /// The first thread comes first.
    pub threads: Vec<Tid>,
    /// The descriptors that the simulator has met so far.
    pub descriptors: BTreeMap<i32, FileId>,
    /// Whether it has had SIGSTOP. The real process never gets that signal.
    pub is_paused: bool,
    /// The thread that has to run before the others, so that it gets a signal.
    pub next: Option<Tid>,
    /// The thread that has started the process, and the signal for the time when that thread ends.
    pub creator: Option<Tid>,
    pub death_signal: i32,
    /// The process, after those from which it descends.
    pub lineage: Vec<Tid>,
    /// Whether it is the first process, or a copy of it that has yet to load a program. The first one waits for that.
    pub(super) has_first_program: bool,
    /// The true time of the start, and the virtual processor time, in ns.
    pub started: i64,
    pub used: i64,
    pub missed: Option<Missed>,
    /// The true time by which it has earned the long readings of the clock that it has had.
    pub(super) long_readings_paid_at: i64,
    pub(super) idle_sleeps: IdleSleeps,
    /// Whether its program has Go's runtime.
    pub(super) is_go: bool,
    /// Whether it shares its memory or its working directory with the process that has started it.
    pub(super) shares_with_parent: bool,
    /// The number that the real kernel gives its next POSIX timer.
    pub next_timer: i32,
    pub limits: Limits,
    pub layout: Layout,
    /// Whether it may be in another user namespace than the simulator, and so see other owners of files.
    pub may_have_own_users: bool,
    /// The host on which it, or an ancestor, has asked for emulated IDs, as each command of a container does.
    pub container: Option<HostId>,
    /// The host of the container whose main process it is, or descends from.
    pub(super) repeats_ids_of: Option<HostId>,
    pub(super) inspection: Option<Inspection>,
    /// The files that it can execute, if a stack has needed them since it last mapped code.
    pub(super) code: Option<Vec<Code>>,
    pub(super) own_code: ProcessCode,
    pub(super) preempted: Preempted,
    /// The number of trailed pauses for which it has got its breakpoints.
    pub(super) trails_seen: u64,
}

/// The last file or call of the machine that a process has missed.
pub struct Missed {
    pub name: String,
    /// The CPU time of the process, and the true time by then.
    pub used: i64,
    pub time: i64,
}

/// Returns the fields of `/proc/TID/stat`, with their numbers in proc(5) as indices.
pub fn real_status(tid: Tid) -> Option<Vec<String>> {
    let text = String::from_utf8_lossy(&fs::read(format!("/proc/{tid}/task/{tid}/stat")).ok()?).into_owned();
    let (start, rest) = text.trim_end().rsplit_once(") ")?;
    let (tid, name) = start.split_once(" (")?;
    Some(["", tid, name].into_iter().chain(rest.split(' ')).map(str::to_owned).collect())
}

pub fn parent_of(tid: Tid) -> Option<Tid> {
    real_status(tid)?[4].parse().ok()
}

impl Kernel {
    pub(super) fn is_zombie(&self, tid: Tid) -> bool {
        real_status(tid).is_some_and(|fields| fields[3] == "Z")
    }

    /// Names the current program for a message.
    pub(super) fn program(&self) -> String {
        let pid = self.threads.get(&self.current).map_or(self.current, |thread| thread.pid);
        real_status(pid).map_or("a program".to_owned(), |fields| format!("`{}`", fields[2].escape_debug()))
    }

    /// Returns the host of the current thread's network namespace.
    pub fn find_host(&mut self) -> io::Result<HostId> {
        let file = File::open(format!("/proc/{}/ns/net", self.current))?;
        let inode = file.metadata()?.ino();
        Ok(self.hosts.iter().position(|host| host.namespace.0 == inode).unwrap_or_else(|| {
            let boot_id = format!("00000000-0000-4000-8000-{:012x}\n", self.hosts.len());
            self.hosts.push(Host {
                clocks: self.right_clocks,
                boot_id,
                namespace: (inode, file.into()),
                repeated_ids: Default::default(),
            });
            self.network.hosts.push(Default::default());
            self.hosts.len() - 1
        }))
    }

    pub(super) fn add_process(&mut self, pid: Tid, creator: Option<Tid>) -> io::Result<()> {
        let mut process = Process {
            handle: descriptor::of_process(pid)?,
            threads: Vec::new(),
            descriptors: BTreeMap::new(),
            is_paused: false,
            next: None,
            creator,
            death_signal: 0,
            lineage: Vec::new(),
            started: self.now,
            used: 0,
            missed: None,
            long_readings_paid_at: 0,
            idle_sleeps: IdleSleeps::default(),
            is_go: false,
            shares_with_parent: self.call.number == SYS_clone
                && self.call.argument::<i32>(0) & (CLONE_VM | CLONE_FS) != 0,
            next_timer: 0,
            has_first_program: creator.is_none(),
            limits: Limits::default(),
            layout: Layout::default(),
            may_have_own_users: false,
            container: None,
            repeats_ids_of: None,
            inspection: None,
            code: None,
            own_code: ProcessCode::default(),
            preempted: Preempted::default(),
            trails_seen: 0,
        };
        self.keep_spare_descriptors(&process.handle);
        if creator.is_some() {
            process.lineage.clone_from(&self.process().lineage);
            process.own_code = self.process().own_code.clone();
            process.layout = self.process().layout.clone();
            process.limits = self.process().limits;
            process.has_first_program = self.process().has_first_program;
            process.may_have_own_users = self.process().may_have_own_users;
            process.container = self.process().container;
            process.repeats_ids_of = self.note_id(pid);
            self.forget_crashes(pid);
            // An inspector shares the real descriptors of its parent, so a copy of the known ones could become wrong.
            if self.starts_inspector() {
                process.inspection = Some(Inspection::of(self.thread().pid));
            } else {
                process.descriptors.clone_from(&self.process().descriptors);
            }
        }
        process.lineage.push(pid);
        process.descriptors.values().for_each(|file| self.retain(*file));
        assert!(!self.processes.contains_key(&pid), "the real kernel has given a second process the ID {pid}");
        self.processes.insert(pid, process);
        Ok(())
    }

    /// Adds what the current thread has just started. Returns for how long that thread has to pause, if at all.
    pub(super) fn add_child(&mut self, is_vfork: bool) -> Option<i64> {
        let is_thread = self.call.number == SYS_clone && self.call.arguments[0] & CLONE_THREAD as u64 != 0;
        let parent = self.thread();
        let child = Tracee::new(parent.tracee.child());
        child.wait();
        parent.borrower = is_vfork.then_some(child.tid);
        let pid = if is_thread { parent.pid } else { child.tid };
        let host = parent.host;
        if !is_thread && let Err(error) = self.add_process(pid, Some(self.current)) {
            self.fail(format!("the simulator cannot follow a new process: {error}"));
        }
        self.add_thread(child, pid, host);
        if !is_thread {
            let parent = self.thread().pid;
            self.trace(parent, 0, Action::Fork { child: pid.cast_unsigned() });
        }
        if !is_vfork {
            self.note_sharing();
        }
        is_vfork.then_some(NEVER)
    }

    /// Prepares a process that has just loaded a program.
    pub(super) fn begin_program(&mut self) {
        let pid = self.thread().pid;
        let old = self.current;
        for other in self.process().threads.clone().into_iter().filter(|other| *other != old) {
            self.remove_thread(other);
        }
        // The remaining thread has become the first one.
        if let Some(mut thread) = self.threads.remove(&old) {
            thread.tracee.tid = pid;
            if let Some(credentials) = &mut thread.credentials {
                credentials.begin_program();
            }
            self.threads.insert(pid, thread);
        }
        self.current = pid;
        self.memory = Memory(pid);
        self.process().threads = vec![pid];
        self.process().code = None;
        self.process().is_go = false;
        self.process().shares_with_parent = false;
        self.process().has_first_program = pid == self.first;
        let trap_action = self.process().own_code.trap_action.in_new_program();
        self.process().own_code = ProcessCode { is_stale: true, trap_action, ..ProcessCode::default() };
        self.process().preempted = Preempted::default();
        self.forget_closed(0..=i32::MAX);
        self.leave_program(pid, false);
        self.end_session(pid, 0);
        self.trace_program(pid);
        if let Ok(program) = File::open(format!("/proc/{pid}/exe"))
            && let Ok(status) = program.metadata()
        {
            self.process().is_go = linux::elf::has_go(&program);
            self.note_input(&program, &status);
            self.patch_code();
        }
        self.patch_all_code();
        if self.prepare_memory().is_none() {
            self.fail(format!("the simulator cannot give {} its clock; is that a 64-bit program?", self.program()));
        }
    }

    /// Notes that the current thread maps code.
    pub fn note_new_code(&mut self) {
        self.process().code = None;
        self.process().own_code.is_loading = true;
    }

    /// Gives a new program its clock, its addresses and its random bytes.
    fn prepare_memory(&mut self) -> Option<()> {
        let memory = self.memory;
        let hides_rdrand = self.recorder.so_far.hides_rdrand;
        let mut layout = Layout::of(self.current)?;
        if let Some(credentials) = &self.thread().credentials {
            layout.set(credentials.auxiliary_entries());
        }
        let vdso = layout.get(AT_SYSINFO_EHDR);
        let random = Pointer::<u8>::new(layout.get(AT_RANDOM));
        self.vdso.replace(self.current, vdso).ok()?;
        // The place of the 16 random bytes is free until the program starts.
        memory.write_array(random, format!("{SHARED_MEMORY}\0").as_bytes()).ok()?;
        let instruction = vdso + self.vdso.call_offset;
        self.process().own_code.call_instruction = instruction;
        self.thread().tracee.prepare(instruction, SYS_getcpu, |tracee| {
            let file = tracee.execute(SYS_openat, registers![AT_FDCWD, random, O_RDWR])? as u64;
            let rights = PROT_READ | PROT_WRITE | PROT_EXEC;
            let flags = MAP_SHARED | MAP_FIXED_NOREPLACE;
            let address = tracee.execute(SYS_mmap, registers![vdso::ADDRESS, vdso::BYTES, rights, flags, file, 0])?;
            tracee.execute(SYS_close, &[file])?;
            cpu::prepare_program(tracee, hides_rdrand)?;
            (address as u64 == vdso::ADDRESS).then_some(())?;
            layout.place_maps(tracee)
        })?;
        layout.place_stack(&self.thread().tracee)?;
        self.process().layout = layout;
        memory.write_array(random, &self.random_bytes(16)).ok()
    }

    /// Ends what belongs to the old program of a process, which has ended or has loaded another one.
    fn leave_program(&mut self, pid: Tid, has_ended: bool) {
        self.timers.remove_of(pid, has_ended);
        self.remove_contexts(pid);
        self.files.are_streams_touched = true;
        self.lenders_of(pid).into_iter().for_each(|tid| self.give_back(tid, pid));
    }

    /// Forgets a thread that the real kernel has ended.
    pub fn remove_thread(&mut self, tid: Tid) {
        self.unschedule(tid);
        let Some(thread) = self.threads.remove(&tid) else { return };
        self.processes.entry(thread.pid).and_modify(|process| process.threads.retain(|other| *other != tid));
        if let Some(file) = thread.call.and_then(|call| call.file) {
            self.release(file);
        }
        self.wake_after_exit(tid);
        let orphans = self.processes.iter().filter(|(_, it)| it.creator == Some(tid) && it.death_signal != 0);
        for (pid, signal) in Vec::from_iter(orphans.map(|(pid, process)| (*pid, process.death_signal))) {
            self.send_signal(pid, signal);
        }
    }

    /// Handles the end of the current thread by a signal.
    pub(super) fn note_death(&mut self, code: i32) {
        // The simulator itself carries out each SIGKILL of a program.
        if code == 128 + SIGKILL {
            return self.fail_for_outside_kill();
        }
        let pid = self.thread().pid;
        self.reap(pid, code);
    }

    pub(super) fn fail_for_outside_kill(&mut self) {
        self.fail("a process was killed from outside: by another program, or for want of memory".to_owned());
    }

    /// Notes that a process has failed right after it had missed a file or a call. A script may fail for its child's call.
    fn note_failure_after(&mut self, name: String, lineage: &[Tid]) {
        let so_far = &mut self.recorder.so_far;
        match *lineage {
            [_first, pid] => {
                so_far.missing_files.entry(name.clone()).and_modify(|is_fatal| *is_fatal = true);
                so_far.failed_after.insert(pid as u32, name);
            }
            [.., parent, _] if so_far.missing_calls.contains(&name) => {
                if let Some(parent) = self.processes.get_mut(&parent) {
                    parent.missed = Some(Missed { name, used: parent.used, time: self.now });
                }
            }
            _ => {}
        }
    }

    /// Waits until a dying process is gone, so that all its files are closed.
    pub fn reap(&mut self, pid: Tid, code: i32) {
        let threads = self.processes[&pid].threads.clone();
        // The first thread can only be reaped last.
        for tracee in threads.iter().rev().map(|tid| &self.threads[tid].tracee) {
            while !matches!(tracee.wait(), Event::Ended(_)) {
                tracee.resume(0);
            }
        }
        self.leave_program(pid, true);
        self.end_session(pid, code);
        self.trace(pid, 0, Action::Exit(code));
        let Some(process) = self.processes.remove(&pid) else { return };
        let has_failed = ![0, 128 + SIGKILL, 128 + SIGTERM].contains(&code);
        let is_recent = |missed: &Missed| process.used - missed.used < LAST_STEPS && self.now - missed.time < LAST_WAIT;
        if let Some(missed) = process.missed.filter(|missed| has_failed && is_recent(missed)) {
            self.note_failure_after(missed.name, &process.lineage);
        }
        if code == 0 {
            self.missing_for.values_mut().for_each(|processes| _ = processes.remove(&pid));
        }
        self.note_end_by_signal(&process.lineage, &threads, code);
        self.judge_suspect(&process.lineage, has_failed);
        self.end_openings(false);
        process.descriptors.into_values().for_each(|file| self.release(file));
        threads.into_iter().for_each(|tid| self.remove_thread(tid));
        self.end_openings(code > 128);
        // There is no status if the parent ignores SIGCHLD, but that parent may wait for the end of all its children.
        let creator = process.creator.and_then(|creator| self.threads.get(&creator)).map(|thread| thread.pid);
        if let Some(parent) = parent_of(pid).or(creator) {
            self.note_signal(parent, SIGCHLD);
        }
        // This process adopts the children that were left without being reaped.
        while Event::next(-1, WNOHANG).is_ok_and(|(tid, _)| tid > 0) {}
        if pid == self.first {
            self.end.get_or_insert(End::Exited(code));
        }
    }

    pub(super) fn kill_all(&self) {
        assert_eq!(std::process::id(), 1, "the signal must stay in the namespace of the simulation");
        let _none = linux::process::send(-1, SIGKILL);
        while Event::next(-1, 0) != Err(nix::errno::Errno::ECHILD) {}
    }

    pub(super) fn detach_all(&mut self) {
        for thread in self.threads.values_mut() {
            if thread.call.is_some() {
                thread.tracee.rewind();
            }
            thread.tracee.detach();
        }
    }
}
