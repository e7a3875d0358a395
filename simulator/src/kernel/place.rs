//! Finds the files in the memory of a thread, and names the thread and its place in the code for a warning.

use super::{Kernel, real_status};
use crate::linux::{
    Tid,
    maps::{Maps, Region},
};
use std::{
    fs::{self, File},
    ops::Range,
    path::{Path, PathBuf},
};

/// A part of a file in the memory of a process.
#[derive(Clone, PartialEq)]
pub struct Mapping {
    addresses: Range<u64>,
    /// The offset in the file of the first address.
    offset: u64,
    pub is_private_code: bool,
    pub path: String,
}

impl Mapping {
    fn of(region: Region<'_>) -> Option<Mapping> {
        Some(Mapping {
            path: Some(region.name()).filter(|name| name.starts_with('/'))?.to_owned(),
            is_private_code: region.rights.ends_with("xp"),
            offset: region.backing().offset,
            addresses: region.addresses,
        })
    }

    /// Returns the file of a thread's mapping and the path at which that thread sees it, unless it was deleted.
    pub fn open(&self, tid: Tid) -> Option<(File, PathBuf)> {
        // The thread may have its own mounts. After chroot(2), the path of a mapping begins with that of its root.
        let root = format!("/proc/{tid}/root");
        let path = Path::new(&self.path);
        let below_root = path.strip_prefix(fs::read_link(&root).ok()?).ok();
        let file = File::open(below_root.map_or(path.to_owned(), |rest| Path::new(&root).join(rest))).ok()?;
        Some((file, Path::new("/").join(below_root.unwrap_or(path))))
    }

    pub fn address_of(&self, offset: u64) -> Option<u64> {
        Some(self.addresses.start + offset.checked_sub(self.offset)?).filter(|address| self.addresses.contains(address))
    }

    pub fn offset_of(&self, address: u64) -> Option<u64> {
        self.addresses.contains(&address).then(|| self.offset + (address - self.addresses.start))
    }
}

pub fn mappings(tid: Tid) -> Vec<Mapping> {
    Maps::of(tid).regions().filter_map(Mapping::of).collect()
}

impl Kernel {
    pub(super) fn describe_thread(&self) -> String {
        let name = real_status(self.current).map(|fields| format!(" (`{}`)", fields[2].escape_debug()));
        format!("thread {}{} of {}", self.current, name.unwrap_or_default(), self.program())
    }

    /// Names the next instruction of the current thread, which has to be stopped.
    pub(super) fn describe_place(&mut self) -> String {
        let address = self.thread().tracee.position();
        match mappings(self.current).into_iter().find_map(|mapping| Some((mapping.offset_of(address)?, mapping.path))) {
            Some((offset, path)) => format!("at offset {offset:#x} of {path}"),
            None => format!("in generated code at {address:#x}"),
        }
    }
}
