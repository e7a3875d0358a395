//! The descriptors of all processes and of the simulator. Those that share an opening share it again after a restore.
//!
//! A checkpoint keeps an opening only if no program can notice that. Others would hold locks, or keep pipes from ending.

mod epoll;
mod lock;
mod opening;
mod options;
mod pipe;
mod table;
mod unix;

pub use table::give;

use super::{FileRef, Leaders, Restoring, Result, SIMULATOR, Saving, ids::numbers_in, read_proc};
use crate::{
    branch::Step,
    kernel::{Handle, Kernel},
    linux::{Tid, descriptor},
};
use epoll::Instance;
use opening::{Opening, Source};
use std::{
    collections::BTreeMap,
    fs::{File, Metadata},
    os::{fd::RawFd, unix::fs::MetadataExt},
};
use table::{Slot, Table};

/// A position in the list of openings.
type OpeningId = usize;

/// The new files of a restore.
type Opened = BTreeMap<OpeningId, File>;

/// An opening while a checkpoint is saved.
struct Found {
    /// The first process that has it.
    pid: Tid,
    file: File,
    status: Metadata,
    /// The text of `/proc/PID/fdinfo/N`.
    info: String,
}

/// The distinct openings so far.
#[derive(Default)]
struct Survey {
    found: Vec<Found>,
    by_inode: BTreeMap<[u64; 2], Vec<OpeningId>>,
}

impl Survey {
    fn add(&mut self, pid: Tid, file: File, info: &str) -> Result<OpeningId> {
        let status = file.metadata().to("look at an open file")?;
        let alike = self.by_inode.entry([status.dev(), status.ino()]).or_default();
        if let Some(id) = alike.iter().find(|id| descriptor::is_same_opening(&self.found[**id].file, &file)) {
            return Ok(*id);
        }
        alike.push(self.found.len());
        self.found.push(Found { pid, file, status, info: info.to_owned() });
        Ok(self.found.len() - 1)
    }
}

pub struct Descriptors {
    openings: Vec<Opening>,
    tables: BTreeMap<Tid, Table>,
    /// The opening behind each [`Handle`].
    handles: BTreeMap<RawFd, OpeningId>,
    pipes: Vec<pipe::Pipe>,
    sockets: unix::Sockets,
    instances: Vec<Instance>,
}

impl Descriptors {
    pub fn save(kernel: &mut Kernel, leaders: &Leaders, files: &mut Saving<'_>) -> Result<Descriptors> {
        let mut survey = Survey::default();
        let mut tables = BTreeMap::new();
        for (&pid, process) in &kernel.processes {
            let mut table = Table::new();
            for number in numbers_in(format!("/proc/{pid}/fd"))? {
                let info = read_proc(pid, &format!("fdinfo/{number}"))?;
                let file = descriptor::borrow(&process.handle, number).to("copy a descriptor")?;
                table.insert(number, Slot::new(survey.add(pid, file, &info)?, &info)?);
            }
            tables.insert(pid, table);
        }
        let mut handles = BTreeMap::new();
        for handle in kernel.handles() {
            let info = read_proc(SIMULATOR, &format!("fdinfo/{}", handle.number()))?;
            handles.insert(handle.number(), survey.add(SIMULATOR, handle.try_clone().to("copy a descriptor")?, &info)?);
        }

        let found = survey.found;
        let openings = found.iter().map(|it| Opening::save(kernel, it, files)).collect::<Result<Vec<_>>>()?;
        let all = |is_meant: fn(&Source) -> bool| {
            Vec::from_iter(found.iter().enumerate().filter(|(id, _)| is_meant(&openings[*id].source)))
        };
        let pipes = pipe::save_all(&all(|it| matches!(it, Source::Pipe)), files)?;
        let sockets = unix::Sockets::save(kernel, &all(|it| matches!(it, Source::Unix)), leaders)?;
        let instances = all(|it| matches!(it, Source::Epoll)).into_iter();
        let instances = instances.map(|(id, _)| Instance::save(id, &found, &tables, leaders)).collect::<Result<_>>()?;
        Ok(Descriptors { openings, tables, handles, pipes, sockets, instances })
    }

    /// Returns an open file by the real numbers that it had when the checkpoint was saved.
    pub fn file_with(&self, device: u64, inode: u64) -> Option<FileRef> {
        self.openings.iter().find_map(|opening| match opening.source {
            Source::File { file, numbers } if numbers == [device, inode] => Some(file),
            _ => None,
        })
    }

    pub fn ipc_namespaces(&self) -> impl Iterator<Item = &File> {
        self.openings.iter().filter_map(|opening| match &opening.source {
            Source::IpcNamespace(file) => Some(file),
            _ => None,
        })
    }

    /// The processes must have their threads and working directories, and no descriptors.
    pub fn restore(&self, kernel: &mut Kernel, leaders: &Leaders, files: &mut Restoring<'_>) -> Result<()> {
        let mut opened = self.sockets.restore(leaders, files)?;
        for pipe in &self.pipes {
            opened.extend(pipe.restore(files)?);
        }
        for (id, opening) in self.openings.iter().enumerate() {
            opened.extend(opening.open(files)?.map(|file| (id, file)));
        }
        for (id, opening) in self.openings.iter().enumerate() {
            opening.adjust(&opened[&id])?;
        }
        for (pid, table) in &self.tables {
            table::restore(table, leaders[pid], &opened)?;
        }
        for instance in &self.instances {
            instance.restore(leaders, &opened)?;
        }
        for handle in kernel.handles() {
            *handle = Handle::Open(opened[&self.handles[&handle.number()]].try_clone().to("copy a descriptor")?);
        }
        Ok(())
    }
}
