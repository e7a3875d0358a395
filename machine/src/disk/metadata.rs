//! Copies modes, owners and times between a volume and the file system that it mirrors.
//!
//! They survive power failures, so the simulator does not report their changes. The volume reads them before a file loses a
//! name, before the disk is saved, and when the power fails.

use super::volume::{Metadata, Volume};
use nix::libc;
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, utimensat};
use std::{
    fs::{self, Permissions},
    io,
    os::unix::fs::{MetadataExt, PermissionsExt, lchown},
    path::Path,
    time::SystemTime,
};

/// Gives a file of the volume the metadata of the one at a path. `number` returns the volume's number for an inode.
pub(super) fn adopt(volume: &Volume, path: &Path, number: impl FnOnce(u64) -> Option<u64>) -> io::Result<()> {
    let real = fs::symlink_metadata(path)?;
    let file = number(real.ino()).ok_or(io::ErrorKind::NotFound)?;
    let (accessed, modified) = (real.accessed()?, real.modified()?);
    volume.adjust(file, |it| {
        it.mode = real.mode();
        it.user = real.uid();
        it.group = real.gid();
        it.accessed = accessed;
        it.modified = modified;
    });
    Ok(())
}

/// Gives the file at a path the metadata of one in the volume.
pub(super) fn export(file: &Metadata, path: &Path) -> io::Result<()> {
    let times = Timestamps { last_access: timespec(file.accessed)?, last_modification: timespec(file.modified)? };
    utimensat(CWD, path, &times, AtFlags::SYMLINK_NOFOLLOW)?;
    // A change of the owner clears the set-user-ID bit, so the mode comes last.
    lchown(path, Some(file.user), Some(file.group))?;
    if file.file_type() == libc::S_IFLNK {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(file.mode & 0o7777))
}

fn timespec(time: SystemTime) -> io::Result<Timespec> {
    let converted = match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => Timespec::try_from(since),
        Err(before) => Timespec::try_from(before.duration()).map(|time| -time),
    };
    converted.map_err(io::Error::other)
}
