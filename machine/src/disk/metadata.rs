//! Copies modes, owners, times and inode numbers between a volume and the file system that it mirrors.
//!
//! They survive power failures, so the simulator does not report their changes. The volume reads them before a file loses a
//! name, before the disk is saved, and when the power fails.

use super::{
    names::ROOT,
    volume::{Metadata, Volume},
};
use nix::{
    libc,
    unistd::{getegid, geteuid},
};
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, utimensat};
use simulator::guest::{FileNumbers, Watch};
use std::{
    collections::BTreeMap,
    fs::{self, Permissions},
    io,
    os::unix::fs::{MetadataExt, PermissionsExt, lchown},
    path::Path,
    sync::LazyLock,
    time::{Duration, SystemTime},
};

/// The user and the group of the files that this process creates.
static CREATOR: LazyLock<(u32, u32)> = LazyLock::new(|| (geteuid().as_raw(), getegid().as_raw()));

/// Gives a file of the volume the metadata of the one at a path. `number` returns the volume's number for an inode.
pub(super) fn adopt(volume: &Volume, path: &Path, number: impl FnOnce(u64) -> Option<u64>) -> io::Result<()> {
    let real = fs::symlink_metadata(path)?;
    let file = number(real.ino()).ok_or(io::ErrorKind::NotFound)?;
    let (accessed, modified) = (real.accessed()?, real.modified()?);
    let changed = SystemTime::UNIX_EPOCH + Duration::new(real.ctime().max(0).cast_unsigned(), real.ctime_nsec() as u32);
    volume.adjust(file, |it| {
        it.mode = real.mode();
        it.user = real.uid();
        it.group = real.gid();
        it.accessed = accessed;
        it.modified = modified;
        it.changed = changed;
    });
    Ok(())
}

/// Gives the new file at a path the metadata of one in the volume.
pub(super) fn export(file: &Metadata, path: &Path) -> io::Result<()> {
    let times = Timestamps { last_access: timespec(file.accessed)?, last_modification: timespec(file.modified)? };
    utimensat(CWD, path, &times, AtFlags::SYMLINK_NOFOLLOW)?;
    // A change of the owner clears the set-user-ID bit, so the mode comes last.
    if (file.user, file.group) != *CREATOR {
        lchown(path, Some(file.user), Some(file.group))?;
    }
    if file.file_type() == libc::S_IFLNK {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(file.mode & 0o7777))
}

/// Gives the numbers that programs see for the new files of a file system.
#[derive(Clone, Copy)]
pub(super) struct Numbering {
    device: u64,
    offset: u64,
}

impl Numbering {
    /// Gives restored files their earlier numbers and their `ctime`, which no system call can set. `files` has the volume's
    /// number for each inode.
    pub fn restore(volume: &Volume, root: &Path, files: &BTreeMap<u64, u64>, watch: &Watch) -> io::Result<Numbering> {
        let device = volume.metadata(ROOT)?.shown.map_or(fs::metadata(root)?.dev(), |shown| shown.device);
        let mut numbering = Numbering { device, offset: 0 };
        for (inode, file) in files {
            let Metadata { shown: Some(shown), changed, .. } = volume.metadata(*file)? else { continue };
            let since_epoch = changed.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
            watch.show_as(*inode, shown, since_epoch.as_nanos() as i64)?;
            numbering.offset = numbering.offset.max(shown.inode);
        }
        for (inode, file) in files {
            volume.adjust(*file, |it| it.shown = it.shown.or(Some(numbering.of(*inode))));
        }
        Ok(numbering)
    }

    pub fn of(self, inode: u64) -> FileNumbers {
        FileNumbers { device: self.device, inode: inode + self.offset }
    }
}

fn timespec(time: SystemTime) -> io::Result<Timespec> {
    let converted = match time.duration_since(SystemTime::UNIX_EPOCH) {
        Ok(since) => Timespec::try_from(since),
        Err(before) => Timespec::try_from(before.duration()).map(|time| -time),
    };
    converted.map_err(io::Error::other)
}
