//! The calls that create, change and remove the names of files.
//!
//! The calling thread looks paths up for the simulator, because it may have its own mounts and its own folder.

use super::has;
use crate::{
    Change, Name,
    kernel::{Inode, Kernel, Reply},
    linux::vdso::SCRATCH,
};
use bytes::Bytes;
use nix::libc::*;
use std::os::unix::fs::MetadataExt;

/// The descriptor of a directory, and the address of a path from there. With the address 0, the descriptor itself is meant.
#[derive(Clone, Copy)]
pub struct Place(pub u64, pub u64);

/// The shared memory has a `struct stat` first, and then a path.
const PATH: u64 = SCRATCH + 256;

#[derive(Clone, Copy)]
pub struct Found {
    pub inode: Inode,
    pub mode: u32,
    /// The real times of the last access and modification, each in seconds and ns.
    pub times: [[i64; 2]; 2],
}

impl Kernel {
    /// Puts a path where the current thread can read it.
    pub(super) fn lend_path(&self, path: &[u8]) -> Reply<u64> {
        Ok(self.memory.put(PATH, &[path, &[0]].concat()).map(|()| PATH)?)
    }

    /// The flags are those of fstatat(2).
    pub(super) fn look_up(&mut self, Place(descriptor, path): Place, flags: i32) -> Reply<Found> {
        if path == 0 {
            let (file, _) = self.find(descriptor)?;
            let it = self.file(file).duplicate.metadata()?;
            let times = [[it.atime(), it.atime_nsec()], [it.mtime(), it.mtime_nsec()]];
            return Ok(Found { inode: (it.dev(), it.ino()), mode: it.mode(), times });
        }
        self.execute(SYS_newfstatat, &[descriptor, path, SCRATCH, flags as u64])?;
        let [device, number, _, mode, .., a, b, c, d] = self.memory.words::<13>(SCRATCH)?;
        Ok(Found { inode: (device as u64, number as u64), mode: mode as u32, times: [[a, b], [c, d]] })
    }

    /// Returns the last name of a path with its directory, and the device of that.
    pub(super) fn split(&mut self, Place(descriptor, address): Place) -> Reply<(u64, Name)> {
        let path = self.memory.path(address)?;
        self.log_path(&path);
        let path = &path[..path.iter().rposition(|byte| *byte != b'/').map_or(0, |last| last + 1)];
        let (parent, name) = path.split_at(path.iter().rposition(|byte| *byte == b'/').map_or(0, |slash| slash + 1));
        let (device, directory) = self.look_up(Place(descriptor, self.lend_path(parent)?), AT_EMPTY_PATH)?.inode;
        Ok((device, Name(directory, Bytes::copy_from_slice(name))))
    }

    /// Creates a directory, a special file, or a symbolic link to the path at `target`.
    pub(super) fn make(&mut self, place: Place, target: Option<u64>) -> Reply {
        let target = target.map(|target| self.memory.path(target)).transpose()?.unwrap_or_default().into();
        self.add_name(place, &|name, file, mode| Change::Make { name, file, mode, target: Bytes::clone(&target) })
    }

    pub(super) fn link(&mut self, place: Place) -> Reply {
        self.add_name(place, &|name, file, _| Change::Link { name, file })
    }

    fn add_name(&mut self, place: Place, change: &dyn Fn(Name, u64, u32) -> Change) -> Reply {
        let (device, name) = self.split(place)?;
        // A name that exists is no change, so it must not fail for lack of space.
        if self.look_up(place, AT_SYMLINK_NOFOLLOW).is_ok() {
            return self.pass();
        }
        self.change(device, change(name.clone(), 0, 0), &mut |kernel, done| {
            kernel.perform()?;
            let Found { inode, mode, .. } = kernel.look_up(place, AT_SYMLINK_NOFOLLOW)?;
            *done = change(name.clone(), inode.1, mode);
            Ok(0)
        })
    }

    pub(super) fn remove(&mut self, place: Place) -> Reply {
        let removed = self.look_up(place, AT_SYMLINK_NOFOLLOW)?.inode;
        let (device, name) = self.split(place)?;
        if self.appended.has_suffix(&name.1) {
            return Ok(0);
        }
        self.change(device, Change::Remove(name), &mut |kernel, _| kernel.perform_removal(Some(removed)))
    }

    pub(super) fn rename(&mut self, from: Place, to: Place, flags: u64) -> Reply {
        // Linux does nothing if both names are those of one file.
        let moved = self.look_up(from, AT_SYMLINK_NOFOLLOW)?.inode;
        let replaced = self.look_up(to, AT_SYMLINK_NOFOLLOW).ok().map(|found| found.inode);
        if replaced == Some(moved) {
            return self.pass();
        }
        let ((_, from), (device, to)) = (self.split(from)?, self.split(to)?);
        let change = Change::Rename { from, to, is_exchange: has(flags, RENAME_EXCHANGE as i32) };
        self.change(device, change, &mut |kernel, _| kernel.perform_removal(replaced))
    }

    /// Makes a call that may take the last name of a file.
    fn perform_removal(&mut self, file: Option<Inode>) -> Reply {
        self.perform()?;
        file.into_iter().for_each(|file| self.forget_if_deleted(file));
        Ok(0)
    }
}
