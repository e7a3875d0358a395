//! The reports with which a watcher follows a file system, and its answers.
//!
//! A change has up to two reports. The one before it lets the watcher refuse or delay it. The one after it lets the watcher
//! make the same change to its own copy. The call waits for each answer, so the copy is never behind a finished call.

use super::{error, map::MappedFile};
use crate::{
    Change, FILE_BYTES_MAX, Moment, Report, Subject,
    kernel::{FileId, Inode, Kernel, Question, Reply, Stop},
    linux::Tid,
    net::HostId,
};
use nix::{errno::Errno, libc::*};
use std::collections::{BTreeMap, BTreeSet};

/// The watched file systems, by their device.
#[derive(Default)]
pub struct Disks(pub(super) BTreeMap<u64, Disk>);

#[derive(Default)]
pub struct Disk {
    pub watch: FileId,
    /// The reports that the watcher has not read, each after its length.
    reports: Vec<u8>,
    pub has_ended: bool,
    pub asks_before_writes: bool,
    pub reports_maps_early: bool,
    pub asks_for_stacks: bool,
    /// The hosts that have changed a file.
    pub users: BTreeSet<HostId>,
    /// The files that were written since they were last closed.
    written: BTreeSet<u64>,
    pub mapped: BTreeMap<u64, MappedFile>,
    /// The cost of the files that were added to these since the unmapped ones were last removed.
    pub newly_mapped_bytes: u64,
}

/// The call or the asynchronous request that gets the answer to a report.
#[derive(Clone, Copy)]
pub struct Asker {
    /// The ID of the thread for a call. A request has a number above all such IDs.
    pub ticket: u32,
    pub thread: Tid,
}

impl Disks {
    pub fn has(&self, device: u64) -> bool {
        self.watch(device).is_some()
    }

    pub(super) fn watch(&self, device: u64) -> Option<FileId> {
        self.0.get(&device).filter(|disk| !disk.has_ended).map(|disk| disk.watch)
    }

    /// Returns whether a read of the watch would not wait.
    pub fn has_reports(&self, device: u64) -> bool {
        self.0.get(&device).is_none_or(|disk| disk.has_ended || !disk.reports.is_empty())
    }

    pub(super) fn take_reports(&mut self, device: u64, most: usize) -> Reply<Vec<u8>> {
        if !self.has_reports(device) {
            return error(EAGAIN);
        }
        let Some(Disk { reports, .. }) = self.0.get_mut(&device) else { return Ok(Vec::new()) };
        Ok(reports.drain(..most.min(reports.len())).collect())
    }
}

impl Kernel {
    pub(super) fn add_watch(&mut self, device: u64, watch: FileId) {
        self.disks.0.insert(device, Disk { watch, ..Disk::default() });
    }

    pub fn remove_watch(&mut self, device: u64, watch: FileId) {
        // The device may belong to a later file system by now.
        if self.disks.0.get(&device).is_some_and(|disk| disk.watch == watch) {
            self.forget_device(device);
        }
    }

    /// Forgets a file system, whose number the real kernel gives to another one.
    pub(super) fn forget_device(&mut self, device: u64) {
        self.disks.0.remove(&device);
        self.inodes.forget_device(device);
    }

    pub(super) fn current_asker(&self) -> Asker {
        Asker { ticket: self.current as u32, thread: self.current }
    }

    /// Returns the stack of the current call if the watcher of a device asks for stacks, and otherwise 0.
    pub(super) fn stack_for(&mut self, device: u64) -> u64 {
        let is_wanted = self.disks.0.get(&device).is_some_and(|disk| disk.asks_for_stacks && !disk.has_ended);
        if is_wanted { self.stack_of_call() } else { 0 }
    }

    /// Reports a change of the current call to the watcher of a device, if there is one.
    pub(super) fn report(&mut self, device: u64, asker: Asker, moment: Moment, subject: Subject) {
        let stack = self.stack_for(device);
        self.report_with_stack(device, asker, moment, subject, stack);
    }

    pub(super) fn report_with_stack(
        &mut self,
        device: u64,
        asker: Asker,
        moment: Moment,
        subject: Subject,
        stack: u64,
    ) {
        if moment == Moment::Before && self.disks.0.get(&device).is_some_and(|disk| disk.reports_maps_early) {
            self.write_back(device, None, super::map::WHOLE);
        }
        let Some(disk) = self.disks.0.get_mut(&device).filter(|disk| !disk.has_ended) else { return };
        if let Subject::Change(Change::Write { file, .. }) = subject {
            disk.written.insert(file);
        }
        if let Subject::Change(change) = &subject {
            self.storage.count(moment, change);
        }
        // The watcher reads this one together with the next.
        let can_wait = matches!(subject, Subject::SyncBegins { .. });
        let report = Report { ticket: asker.ticket, thread: asker.thread as u32, moment, subject, stack };
        let report = postcard::to_stdvec(&report).expect("a report has only plain data");
        disk.reports.extend_from_slice(&(report.len() as u64).to_le_bytes());
        disk.reports.extend_from_slice(&report);
        let watch = disk.watch;
        if !can_wait {
            self.notify(watch, POLLIN);
        }
    }

    /// Reports a change of the current call that needs no answer.
    pub(super) fn tell(&mut self, device: u64, moment: Moment, subject: impl Into<Subject>) {
        assert!(matches!(moment, Moment::Past | Moment::Never));
        self.report(device, self.current_asker(), moment, subject.into());
    }

    /// Reports a change that may have happened outside of the current call, so its stack is not known.
    pub(super) fn tell_past(&mut self, device: u64, change: Change) {
        self.report_with_stack(device, self.current_asker(), Moment::Past, change.into(), 0);
    }

    /// Parks the thread until [`Kernel::answer`]. If the call has a result, the answer ends it.
    pub(super) fn await_answer<T>(&mut self, result: Option<i64>) -> Reply<T> {
        assert!(matches!(self.call.question, Question::NotAsked | Question::Answered(_)), "one question at a time");
        self.call.question = Question::Open { result };
        Err(Stop::Park)
    }

    /// Asks the watcher, if there is one, whether a change may happen. Returns its answer when the handler runs again.
    pub(super) fn ask_before(&mut self, device: u64, subject: impl Into<Subject>) -> Reply<()> {
        if let Question::Answered(answer) = self.call.question {
            return Ok(answer?);
        }
        if !self.disks.has(device) {
            return Ok(());
        }
        self.report(device, self.current_asker(), Moment::Before, subject.into());
        self.await_answer(None)
    }

    /// Ends the call with this result, once the watcher, if there is one, has followed its change.
    pub(super) fn ask_after(&mut self, device: u64, subject: impl Into<Subject>, result: i64) -> Reply {
        if !self.disks.has(device) {
            return Ok(result);
        }
        self.report(device, self.current_asker(), Moment::After, subject.into());
        self.await_answer(Some(result))
    }

    /// Passes an answer to the asker with this ticket, unless it was killed.
    pub(super) fn answer(&mut self, ticket: u32, answer: Result<(), Errno>) {
        self.trace_answer(ticket, answer.is_ok());
        let tid = ticket as Tid;
        let Some(call) = self.threads.get_mut(&tid).and_then(|thread| thread.call.as_mut()) else {
            return self.complete_request(ticket, answer);
        };
        call.question = match call.question {
            Question::Open { result: Some(result) } => Question::Decided(answer.map(|()| result)),
            Question::Open { result: None } => Question::Answered(answer),
            // Any program can send an answer.
            _ => return,
        };
        self.wake(tid);
    }

    /// Allows a part of the write of a thread, unless it was killed.
    pub(super) fn cut_write(&mut self, ticket: u32, count: u64) {
        if let Some(call) = self.threads.get_mut(&(ticket as Tid)).and_then(|thread| thread.call.as_mut()) {
            call.write_limit = Some(count as usize);
            self.answer(ticket, Ok(()));
        }
    }

    /// Makes a change between two questions to the watcher, if there is one. `perform` completes its description.
    pub(super) fn change(
        &mut self,
        device: u64,
        mut change: Change,
        perform: impl FnOnce(&mut Kernel, &mut Change) -> Reply,
    ) -> Reply {
        self.ask_before(device, change.clone())?;
        if let Change::SetLength { file, .. } | Change::Allocate { file, .. } = change {
            self.write_back(device, Some(file), super::map::WHOLE);
        }
        let reply = perform(self, &mut change);
        let result = self.check_space(reply).inspect_err(|_| self.tell(device, Moment::Never, change.clone()))?;
        self.note_change(device, &change);
        self.trace_change(device, &change);
        self.ask_after(device, change, result)
    }

    /// Updates the times of the changed files, and the copy of a mapped one.
    pub(super) fn note_change(&mut self, device: u64, change: &Change) {
        let files = match *change {
            Change::Make { ref name, file, .. } => &[name.0, file][..],
            Change::Link { ref name, .. } | Change::Remove(ref name) => &[name.0],
            Change::Rename { ref from, ref to, .. } => &[from.0, to.0],
            Change::Write { file, .. } | Change::SetLength { file, .. } | Change::Allocate { file, .. } => &[file],
            Change::Close(_) | Change::Sync { .. } | Change::Space => unreachable!("{change:?} changes no file"),
        };
        for &file in files {
            self.touch(Inode { device, number: file });
            if let Some(disk) = self.disks.0.get_mut(&device) {
                disk.mapped.entry(file).and_modify(|mapped| mapped.follow(change));
            }
        }
        self.note_user(device);
    }

    /// Notes that the current thread has changed something on a device.
    pub(super) fn note_user(&mut self, device: u64) {
        let host = self.thread().host;
        if let Some(disk) = self.disks.0.get_mut(&device) {
            disk.users.insert(host);
        }
        // inotify reports changes through a stream.
        self.files.are_streams_touched = true;
    }

    /// Ends the simulation if the real file system is full. A program must not be blamed for that limit.
    pub(super) fn check_space<T: PartialEq>(&mut self, reply: Reply<T>) -> Reply<T> {
        if reply == error(ENOSPC) {
            self.fail(format!("the files of the programs need more than {} GiB", FILE_BYTES_MAX >> 30));
        }
        reply
    }

    pub fn note_close(&mut self, Inode { device, number: file }: Inode) {
        if self.disks.0.get_mut(&device).is_some_and(|disk| disk.written.remove(&file)) {
            self.tell_past(device, Change::Close(file));
        }
    }
}
