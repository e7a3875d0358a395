//! Chooses the IDs of new threads and processes.

use super::{Result, SIMULATOR};
use crate::{
    branch::{Step, Unsupported},
    linux::{Tid, injector::Injector},
};
use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    path::Path,
};

/// It exists in kernels with CONFIG_CHECKPOINT_RESTORE.
pub const LAST_ID: &str = "/proc/sys/kernel/ns_last_pid";
const TEMPLATES_MAX: Tid = 4096;

pub struct Ids {
    last: File,
    /// Templates have the highest IDs, from this one on.
    pub first_template: Tid,
}

fn read_id(path: &str) -> io::Result<Tid> {
    fs::read_to_string(path)?.trim().parse().map_err(io::Error::other)
}

/// Returns the names in a folder of `/proc` that are numbers, in rising order.
pub fn numbers_in(folder: impl AsRef<Path>) -> Result<Vec<i32>> {
    let entries = fs::read_dir(folder).to("list a folder of /proc")?;
    let mut numbers = Vec::from_iter(entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()));
    numbers.sort_unstable();
    Ok(numbers)
}

impl Ids {
    pub fn open() -> io::Result<Ids> {
        let last = File::options().write(true).open(LAST_ID)?;
        Ok(Ids { last, first_template: read_id("/proc/sys/kernel/pid_max")? - TEMPLATES_MAX })
    }

    pub fn last(&self) -> Result<Tid> {
        read_id(LAST_ID).to("read the last process ID")
    }

    pub fn set_last(&self, id: Tid) -> Result<()> {
        self.last.write_all_at(id.to_string().as_bytes(), 0).to("choose a process ID")
    }

    /// Returns the processes of the run, also the zombies.
    pub fn of_run(&self) -> Result<Vec<Tid>> {
        let mut all = numbers_in("/proc")?;
        all.retain(|pid| (SIMULATOR + 1..self.first_template).contains(pid));
        Ok(all)
    }

    /// Starts a thread or a process with an ID.
    pub fn start(&self, parent: Injector, id: Tid, flags: i32) -> Result<Injector> {
        self.set_last(id - 1)?;
        let child = parent.start(flags).to("restore a process")?;
        if child.tid == id { Ok(child) } else { Err(Unsupported("the ID of a process is still in use".to_owned())) }
    }

    /// Starts a process with an ID that programs do not see.
    pub fn start_hidden(&self, parent: Injector, flags: i32) -> Result<Injector> {
        self.set_last(self.first_template - 1)?;
        let child = parent.start(flags).to("copy a process")?;
        if child.tid < self.first_template {
            child.kill();
            parent.reap(child.tid);
            return Err(Unsupported(format!("the checkpoints would have more than {TEMPLATES_MAX} processes")));
        }
        Ok(child)
    }
}
