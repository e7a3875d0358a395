//! Adds the calls on files in memory to the timeline. Accesses through memory maps are missing.

use crate::{
    Change, Name,
    kernel::{FileId, Inode, Kernel},
    linux::Tid,
    timeline::{Action, FileCall, FileNumber},
};
use bytes::Bytes;
use std::{collections::BTreeMap, io::Seek, ops::Range, os::unix::fs::FileExt};

#[derive(Default)]
pub(super) struct Files {
    /// The inode of each name, by its directory.
    names: BTreeMap<(FileNumber, Bytes), u64>,
    known: BTreeMap<FileNumber, Known>,
    /// By their tickets.
    syncs: BTreeMap<u32, OpenSync>,
}

#[derive(Default)]
struct Known {
    path: String,
    links: u32,
}

struct OpenSync {
    pid: Tid,
    stack: u64,
    action: Action,
}

impl Files {
    fn path(&self, file: FileNumber) -> String {
        self.known.get(&file).map(|known| known.path.clone()).unwrap_or_default()
    }

    /// Returns the calls that a change of names or of a length stands for, each with its inode.
    fn follow(&mut self, device: u64, change: &Change) -> Vec<(u64, FileCall)> {
        let key = |name: &Name| ([device, name.0], name.1.clone());
        let text = |name: &Name| name.text().display().to_string();
        let mut calls = Vec::new();
        let mut unlinked = None;
        match change {
            Change::Make { name, file, .. } => {
                self.names.insert(key(name), *file);
                self.known.insert([device, *file], Known { path: text(name), links: (!name.1.is_empty()).into() });
                calls.push((*file, FileCall::Create));
            }
            Change::Link { name, file } => {
                self.names.insert(key(name), *file);
                self.known.entry([device, *file]).or_default().links += 1;
            }
            Change::Remove(name) => unlinked = self.names.remove(&key(name)),
            Change::Rename { from, to, is_exchange } => {
                let [moved, replaced] = [from, to].map(|name| self.names.remove(&key(name)));
                for (file, name) in moved.zip(Some(to)).into_iter().chain(replaced.zip(is_exchange.then_some(from))) {
                    self.names.insert(key(name), file);
                    calls.push((file, FileCall::Rename { name: text(name) }));
                }
                unlinked = replaced.filter(|_| !is_exchange);
            }
            Change::SetLength { file, length } => calls.push((*file, FileCall::Truncate { length: *length })),
            _ => {}
        }
        if let Some(file) = unlinked {
            let links = &mut self.known.entry([device, file]).or_default().links;
            *links = links.saturating_sub(1);
            calls.extend((*links == 0).then_some((file, FileCall::Delete)));
        }
        calls
    }
}

impl Kernel {
    pub fn trace_change(&mut self, device: u64, change: &Change) {
        let Some(timeline) = &mut self.timeline else { return };
        let mut actions = Vec::new();
        for (inode, call) in timeline.files.follow(device, change) {
            let file = [device, inode];
            let path = timeline.files.path(file);
            if let FileCall::Rename { name } = &call {
                timeline.files.known.entry(file).or_default().path.clone_from(name);
            }
            actions.push(Action::File { file, path, call });
        }
        actions.into_iter().for_each(|action| self.trace_call(action));
    }

    /// The files of the first process are the records of the run, and no part of the system.
    fn traces_content(&mut self) -> bool {
        self.timeline.is_some() && self.thread().pid != self.first
    }

    pub fn trace_write(&mut self, id: FileId, inode: Inode, offset: u64, bytes: &Bytes) {
        if !self.traces_content() {
            return;
        }
        match self.appended.has(inode) {
            true => self.trace_call(Action::Print(bytes.clone())),
            false => self.trace_content(id, inode, FileCall::Write { offset, bytes: bytes.clone() }),
        }
    }

    /// The real kernel is about to serve this read.
    pub fn trace_read(&mut self, id: FileId, inode: Inode, offset: Option<u64>, most: usize) {
        if !self.traces_content() {
            return;
        }
        let mut file = &self.file(id).duplicate;
        let (Ok(offset), Ok(status)) = (offset.map_or_else(|| file.stream_position(), Ok), file.metadata()) else {
            return;
        };
        let mut bytes = vec![0; most.min(status.len().saturating_sub(offset) as usize)];
        if !bytes.is_empty() && file.read_exact_at(&mut bytes, offset).is_ok() {
            self.trace_content(id, inode, FileCall::Read { offset, bytes: bytes.into() });
        }
    }

    fn trace_content(&mut self, id: FileId, Inode { device, number }: Inode, call: FileCall) {
        let path = self.file(id).path().display().to_string();
        let file = [device, number];
        if let Some(timeline) = &mut self.timeline {
            timeline.files.known.entry(file).or_default().path.clone_from(&path);
        }
        self.trace_call(Action::File { file, path, call });
    }

    pub fn trace_sync(&mut self, ticket: u32, device: u64, file: Option<u64>, range: Option<Range<u64>>) {
        if !self.traces_content() {
            return;
        }
        let pid = self.thread().pid;
        let stack = self.stack_in_call();
        let Some(timeline) = &mut self.timeline else { return };
        let path = file.map(|file| timeline.files.path([device, file])).unwrap_or_default();
        let action = Action::Sync { device, file, path, range, begun: self.now.cast_unsigned(), is_done: false };
        timeline.files.syncs.insert(ticket, OpenSync { pid, stack, action });
    }

    /// Ends the sync with this ticket, if there is one. A process that was killed never learns the result.
    pub fn trace_answer(&mut self, ticket: u32, is_ok: bool) {
        let open = self.timeline.as_mut().and_then(|timeline| timeline.files.syncs.remove(&ticket));
        if let Some(OpenSync { pid, stack, mut action }) = open.filter(|it| self.processes.contains_key(&it.pid)) {
            if let Action::Sync { is_done, .. } = &mut action {
                *is_done = is_ok;
            }
            self.trace(pid, stack, action);
        }
    }
}
