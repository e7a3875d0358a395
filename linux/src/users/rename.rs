//! Renames a directory that an overlay refuses to rename, by moving its entries one by one. No memory is allocated.
//!
//! An overlay stands for a large bind mount, in which such a call has to succeed. In the root of a container, it fails under
//! Docker, too.

use super::memory::Memory;
use nix::{
    libc,
    sys::signal::{SigSet, SigmaskHow},
};
use rustix::{
    fs::{
        AtFlags, CWD, Mode, OFlags, RawDir, ResolveFlags, StatxFlags, fchmod, fstat, fstatfs, mkdirat, open, openat2,
        readlinkat_raw, renameat, statx, unlinkat,
    },
    io::{Errno, Result},
};
use std::{ffi::CStr, fmt, io::Write, mem::MaybeUninit, os::fd::OwnedFd};

const PATH_BYTES: usize = libc::PATH_MAX as usize;
/// Each level takes two descriptors, and a buffer on the stack.
const DEPTH_MAX: usize = 100;
const DIRECTORY: OFlags = OFlags::DIRECTORY.union(OFlags::CLOEXEC);

/// A path in the memory of a thread, and the descriptor at which it begins if it is relative.
#[derive(Clone, Copy)]
pub(super) struct PathAt {
    pub directory: i32,
    pub address: u64,
}

#[derive(Clone, Copy)]
pub(super) struct Rename {
    pub old: PathAt,
    pub new: PathAt,
    pub is_exchange: bool,
}

#[derive(Clone, Copy)]
struct Entry<'a> {
    parent: &'a OwnedFd,
    name: &'a CStr,
}

impl Rename {
    /// Carries out a call that has failed with EXDEV. It keeps that error unless its target is in the way.
    pub fn complete(self, thread: u32) -> nix::Result<()> {
        // A signal, such as the simulator's timer, would make the overlay give up the copy of a file.
        let mask = SigSet::all().thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
        let renamed = self.carry_out(thread);
        mask.thread_set_mask()?;
        match renamed {
            Ok(()) => Ok(()),
            Err(Errno::NOTEMPTY) => Err(nix::Error::ENOTEMPTY),
            Err(_) => Err(nix::Error::EXDEV),
        }
    }

    fn carry_out(self, thread: u32) -> Result<()> {
        let mut text = [0; 64];
        let root = open(format_into(&mut text, format_args!("/proc/{thread}/root"))?, DIRECTORY, Mode::empty())?;
        let [mut old_path, mut new_path] = [[0; 2 * PATH_BYTES]; 2];
        let (old_parent, old_name) = self.old.resolve(thread, &root, &mut old_path)?;
        let (new_parent, new_name) = self.new.resolve(thread, &root, &mut new_path)?;
        let mount = mount_of(&old_parent)?;
        let is_overlay = fstatfs(&old_parent)?.f_type == libc::OVERLAYFS_SUPER_MAGIC;
        if !is_overlay || mount != mount_of(&new_parent)? || mount == mount_of(&root)? {
            return Err(Errno::XDEV);
        }

        let old = Entry { parent: &old_parent, name: old_name };
        let new = Entry { parent: &new_parent, name: new_name };
        // With this step in between, the new name gets all entries at once.
        let staged = Entry { name: format_into(&mut text, format_args!(".whitewater-rename-{thread}"))?, ..old };
        move_entry(old, staged, 0)?;
        let vacated = if self.is_exchange { move_entry(new, old, 0) } else { Ok(()) };
        let moved = vacated.and_then(|()| move_entry(staged, new, 0));
        if moved.is_err() {
            move_entry(staged, old, 0)?;
        }
        moved
    }
}

impl PathAt {
    /// Returns the parent and the last name. No symbolic link leads out of `root`. `buffer` must be filled with zeros.
    fn resolve<'a>(self, thread: u32, root: &OwnedFd, buffer: &'a mut [u8]) -> Result<(OwnedFd, &'a CStr)> {
        let mut path = [0; PATH_BYTES];
        let mut path = Memory(thread).read_string(self.address, &mut path).map_err(|_| Errno::FAULT)?;
        while let [rest @ .., b'/'] = path {
            path = rest;
        }
        let mut start = 0;
        if !path.starts_with(b"/") {
            let mut link = [0; 64];
            let link = match self.directory {
                libc::AT_FDCWD => format_into(&mut link, format_args!("/proc/{thread}/cwd"))?,
                descriptor => format_into(&mut link, format_args!("/proc/{thread}/fd/{descriptor}"))?,
            };
            start = readlinkat_raw(CWD, link, &mut buffer[..PATH_BYTES])?;
        }
        buffer[start] = b'/';
        buffer[start + 1..][..path.len()].copy_from_slice(path);
        let last_slash = buffer.iter().rposition(|byte| *byte == b'/').unwrap_or(start);
        buffer[last_slash] = 0;
        let parent = openat2(root, until_nul(buffer)?, DIRECTORY, Mode::empty(), ResolveFlags::IN_ROOT)?;
        Ok((parent, until_nul(&buffer[last_slash + 1..])?))
    }
}

impl Entry<'_> {
    fn open(self) -> Result<OwnedFd> {
        openat2(self.parent, self.name, DIRECTORY, Mode::empty(), ResolveFlags::NO_SYMLINKS | ResolveFlags::NO_XDEV)
    }

    fn remove(self) -> Result<()> {
        unlinkat(self.parent, self.name, AtFlags::REMOVEDIR)
    }
}

/// After an error, the entries of a directory are moved back.
fn move_entry(old: Entry, new: Entry, depth: usize) -> Result<()> {
    match renameat(old.parent, old.name, new.parent, new.name) {
        Err(Errno::XDEV) if depth < DEPTH_MAX => {}
        renamed => return renamed,
    }
    let source = old.open()?;
    match new.remove() {
        Ok(()) | Err(Errno::NOENT) => mkdirat(new.parent, new.name, Mode::RWXU)?,
        Err(error) => return Err(error),
    }
    let target = new.open()?;
    let mode = Mode::from_raw_mode(fstat(&source)?.st_mode);
    if let Err(error) = move_entries(&source, &target, depth).and_then(|()| old.remove()) {
        move_entries(&target, &source, depth)?;
        new.remove()?;
        return Err(error);
    }
    fchmod(&target, mode)
}

fn move_entries(source: &OwnedFd, target: &OwnedFd, depth: usize) -> Result<()> {
    let mut buffer = [MaybeUninit::uninit(); 1024];
    let mut entries = RawDir::new(source, &mut buffer);
    while let Some(entry) = entries.next() {
        let entry = entry?;
        let name = entry.file_name();
        if name != c"." && name != c".." {
            move_entry(Entry { parent: source, name }, Entry { parent: target, name }, depth + 1)?;
        }
    }
    Ok(())
}

fn mount_of(directory: &OwnedFd) -> Result<u64> {
    Ok(statx(directory, c"", AtFlags::EMPTY_PATH, StatxFlags::MNT_ID)?.stx_mnt_id)
}

fn format_into<'a>(buffer: &'a mut [u8], text: fmt::Arguments) -> Result<&'a CStr> {
    write!(&mut buffer[..], "{text}\0").map_err(|_| Errno::NAMETOOLONG)?;
    until_nul(buffer)
}

fn until_nul(bytes: &[u8]) -> Result<&CStr> {
    CStr::from_bytes_until_nul(bytes).map_err(|_| Errno::NAMETOOLONG)
}
