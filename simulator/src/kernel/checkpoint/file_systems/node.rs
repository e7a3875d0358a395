//! One saved file of any type, without its names.

use super::{
    content::{Chunks, Content},
    path::link_to,
};
use crate::{
    kernel::{
        Inode,
        identity::{self, RealTime},
    },
    linux::attribute::{self, Attributes},
};
use nix::{
    libc::{S_IFDIR, S_IFLNK, S_IFMT},
    sys::stat::{Mode, SFlag, mknod},
    time::ClockId,
};
use std::{
    ffi::CStr,
    fs::{self, File, Metadata, Permissions},
    io,
    os::unix::fs::{MetadataExt, PermissionsExt, chown, lchown, symlink},
    path::{Path, PathBuf},
    thread,
    time::{Duration, SystemTime},
};

/// An overlay sets this attribute of a folder only once while the folder is in use. It does no harm where it is not needed.
const IMPURE: &CStr = c"user.overlay.impure";

pub fn changed(status: &Metadata) -> RealTime {
    (status.ctime(), status.ctime_nsec())
}

/// Returns whether the next change of a file gets a later time than this one. The clock of files has steps of some ms.
pub fn is_past(time: RealTime) -> bool {
    ClockId::CLOCK_REALTIME_COARSE.now().is_ok_and(|now| time < (now.tv_sec(), now.tv_nsec()))
}

/// Waits until no change of a file can get this time. A time in the future needs no waiting.
pub fn outwait(time: RealTime) -> io::Result<()> {
    let now = ClockId::CLOCK_REALTIME.now()?;
    while time <= (now.tv_sec(), now.tv_nsec()) && !is_past(time) {
        thread::sleep(Duration::from_micros(500));
    }
    Ok(())
}

/// Lets a real file stand for an earlier one.
pub fn alias(status: &Metadata, old: Inode) {
    if Inode::from(status) != old {
        identity::edit(status.dev(), |device| device.aliases.insert(status.ino(), old));
    }
}

/// Lets a file count as one of the machine until its next change.
pub fn mark_unchanged(status: &Metadata) {
    let inode = Inode::from(status);
    identity::edit(inode.device, |device| device.unchanged.insert(inode.number, changed(status)));
}

#[derive(Clone, Copy, PartialEq)]
pub struct Access {
    /// With the type of the file.
    pub mode: u32,
    user: u32,
    group: u32,
}

impl Access {
    pub fn of(status: &Metadata) -> Access {
        Access { mode: status.mode(), user: status.uid(), group: status.gid() }
    }

    /// Returns the new status of the file.
    pub fn restore(self, path: &Path) -> io::Result<Metadata> {
        let status = fs::symlink_metadata(path)?;
        if Access::of(&status) == self {
            return Ok(status);
        }
        if (status.uid(), status.gid()) != (self.user, self.group) {
            lchown(path, Some(self.user), Some(self.group))?;
        }
        if !status.is_symlink() {
            fs::set_permissions(path, Permissions::from_mode(self.mode))?;
        }
        fs::symlink_metadata(path)
    }

    /// The file must not be a symbolic link.
    pub fn restore_open(self, file: &File) -> io::Result<()> {
        let path = link_to(file);
        if Access::of(&file.metadata()?) != self {
            chown(&path, Some(self.user), Some(self.group))?;
            fs::set_permissions(path, Permissions::from_mode(self.mode))?;
        }
        Ok(())
    }
}

pub struct Node {
    pub access: Access,
    /// The target of a symbolic link.
    target: PathBuf,
    /// The number of a device file.
    device: u64,
    attributes: Attributes,
    pub content: Option<Content>,
    /// The time that programs see, if the content is from the machine. The simulator keeps the times of all other files.
    pub modified: Option<SystemTime>,
    pub is_of_machine: bool,
}

impl Node {
    pub fn save(path: &Path, status: &Metadata, chunks: &mut Chunks) -> io::Result<Node> {
        let mut node = Node {
            access: Access::of(status),
            target: if status.is_symlink() { fs::read_link(path)? } else { PathBuf::new() },
            device: status.rdev(),
            attributes: Attributes::new(),
            content: None,
            modified: None,
            is_of_machine: false,
        };
        if status.is_file() || status.is_dir() {
            let file = File::open(path)?;
            node.attributes = attribute::all(&file)?;
            node.content = status.is_file().then(|| Content::save(&file, status, chunks)).transpose()?;
        }
        Ok(node)
    }

    pub fn file_type(&self) -> u32 {
        self.access.mode & S_IFMT
    }

    /// Returns whether an existing file can become this one. Two branches give the same number to different files.
    pub fn fits(&self, path: &Path, kind: fs::FileType) -> io::Result<bool> {
        if kind.is_file() {
            return Ok(self.content.is_some());
        }
        if kind.is_symlink() {
            return Ok(fs::read_link(path)?.as_os_str() == self.target.as_os_str());
        }
        let status = fs::symlink_metadata(path)?;
        Ok(status.mode() & S_IFMT == self.file_type() && status.rdev() == self.device)
    }

    /// Creates an empty file of this type.
    pub fn create(&self, path: &Path) -> io::Result<()> {
        let mode = Mode::from_bits_truncate(self.access.mode);
        match self.file_type() {
            S_IFDIR => fs::create_dir(path),
            S_IFLNK => symlink(&self.target, path),
            kind => Ok(mknod(path, SFlag::from_bits_truncate(kind), mode, self.device)?),
        }
    }

    /// Restores all but the [`Access`].
    pub fn fill(&self, path: &Path, status: &Metadata, chunks: &mut Chunks) -> io::Result<()> {
        if !status.is_file() && !status.is_dir() {
            return Ok(());
        }
        let file = File::open(path)?;
        if let Some(content) = &self.content {
            content.restore(&file, status, chunks)?;
        }
        let present = attribute::all(&file)?;
        for name in present.keys().filter(|name| !self.attributes.contains_key(*name) && name.as_c_str() != IMPURE) {
            attribute::remove(&file, name)?;
        }
        for (name, value) in self.attributes.iter().filter(|(name, value)| present.get(*name) != Some(value)) {
            attribute::set(&file, name, value)?;
        }
        match self.modified {
            Some(time) if file.metadata()?.modified()? != time => file.set_modified(time),
            _ => Ok(()),
        }
    }
}
