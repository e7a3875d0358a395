//! Saves a whole simulation while it runs, and restores it any number of times.
//!
//! | state | treatment | in |
//! | --- | --- | --- |
//! | time, the network, futexes, timers | the [`Kernel`] is copied | `state` |
//! | private memory, signal handlers, namespaces, credentials | a stopped fork, the template, keeps them | `process` |
//! | threads and pending signals | created again, with the same IDs | `thread`, `ids` |
//! | parents and sessions | simulated, because a fork of a template cannot have them | `family` |
//! | shared memory | mapped again, or rolled back in place | `memory`, `segments` |
//! | open files, pipes, Unix sockets, epoll, locks | opened again | `descriptors` |
//! | files and mounts | rolled back in place | `file_systems` |
//!
//! Saving leaves no trace in the run, also if it fails. Any state that cannot be restored makes it fail.

mod descriptors;
mod family;
pub(super) mod file_systems;
mod ids;
mod memory;
mod namespace;
mod process;
mod segments;
mod state;
mod thread;
mod tree;

pub use family::{Children, Family};
pub(super) use ids::LAST_ID;
pub use tree::Tree;

use super::{Handle, Kernel};
use crate::{
    branch::{Branch, Step, Unsupported},
    linux::{Tid, descriptor, injector::Injector},
};
use descriptors::Descriptors;
use family::Member;
use file_systems::{FileRef, FileSystems, SavedFiles};
use ids::Ids;
use process::SavedProcess;
use segments::Segments;
use std::{collections::BTreeMap, fs::File};
use thread::Seized;

type Result<T, E = Unsupported> = std::result::Result<T, E>;

/// The first thread of each process.
type Leaders = BTreeMap<Tid, Injector>;

/// The simulator is the first process of its namespace.
const SIMULATOR: Tid = 1;

/// Returns an error about a process. `state` continues its name.
fn unsupported<T>(pid: Tid, state: &str) -> Result<T> {
    let name = super::real_status(pid).map(|fields| format!("`{}`", fields[2].escape_debug()));
    Err(Unsupported(format!("{} {state}", name.as_deref().unwrap_or("a program"))))
}

/// Returns the value of a line such as `pos:\t12` in a file of `/proc`.
fn value_of<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).map(str::trim)
}

/// Reads a file of `/proc/PID`. The names of threads and files need not be UTF-8.
fn read_proc(pid: Tid, name: &str) -> Result<String> {
    let bytes = std::fs::read(format!("/proc/{pid}/{name}")).to("read the state of a process")?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// The files while a checkpoint is saved.
struct Saving<'a> {
    systems: &'a mut FileSystems,
    saved: SavedFiles,
}

impl Saving<'_> {
    fn remember(&mut self, pid: Tid, file: &File) -> Result<FileRef> {
        self.systems.remember(&mut self.saved, pid, file)
    }
}

/// The files while a checkpoint is restored.
struct Restoring<'a> {
    systems: &'a mut FileSystems,
    saved: &'a SavedFiles,
}

impl Restoring<'_> {
    fn open(&self, file: FileRef, flags: i32) -> Result<File> {
        self.systems.open(self.saved, file, flags)
    }
}

struct Checkpoint {
    kernel: Kernel,
    last_id: Tid,
    members: Vec<Member>,
    processes: BTreeMap<Tid, SavedProcess>,
    descriptors: Descriptors,
    segments: Segments,
    files: SavedFiles,
}

impl Checkpoint {
    fn save(kernel: &mut Kernel, ids: &Ids, systems: &mut FileSystems) -> Result<Checkpoint> {
        let last_id = ids.last()?;
        let seized = Seized::all(kernel)?;
        let leaders = seized.leaders();
        let members = family::save(kernel, ids, &leaders)?;
        let mut files = Saving { saved: systems.save(kernel)?, systems };
        let descriptors = Descriptors::save(kernel, &leaders, &mut files)?;
        let segments = Segments::save(&leaders, descriptors.ipc_namespaces())?;
        let processes = process::save_all(kernel, &seized, ids, &descriptors, &mut files);
        ids.set_last(last_id)?;
        let processes = processes?;
        Ok(Checkpoint {
            kernel: kernel.duplicate(),
            last_id,
            members,
            processes,
            descriptors,
            segments,
            files: files.saved,
        })
    }

    /// No process may exist besides the templates.
    fn restore(&self, branch: &Branch, ids: &Ids, systems: &mut FileSystems) -> Result<Kernel> {
        let mut kernel = self.kernel.duplicate();
        systems.restore(&self.files)?;
        for (path, bytes) in &branch.files {
            systems.replace(&mut kernel, path, bytes)?;
        }
        let mut files = Restoring { systems, saved: &self.files };
        self.segments.restore()?;

        let leaders = family::restore(&mut kernel, &self.members, &self.templates(), ids)?;
        let mut threads = Vec::new();
        for (pid, process) in &self.processes {
            threads.extend(process.restore(leaders[pid], ids, &files)?);
        }
        self.segments.remove_marked()?;
        self.descriptors.restore(&mut kernel, &leaders, &mut files)?;
        for (pid, process) in &mut kernel.processes {
            process.handle = Handle::Open(descriptor::of_process(*pid).to("open a process")?);
        }
        for (thread, context) in threads {
            thread.finish(context).to("restore the registers of a thread")?;
        }
        ids.set_last(self.last_id)?;
        systems.finish(&self.files)?;
        Ok(kernel)
    }

    fn templates(&self) -> Leaders {
        self.processes.iter().map(|(pid, process)| (*pid, process.template())).collect()
    }

    /// Returns the most memory that it can come to hold, without that of files.
    fn bytes(&self) -> u64 {
        self.kernel.bytes() + self.segments.bytes() + self.processes.values().map(SavedProcess::bytes).sum::<u64>()
    }
}
