//! Finds an open file again after a restore.

use super::{
    mounts::SavedMounts,
    namespace::Namespace,
    path::{link_to, locate, open, path_of, refusal},
};
use crate::{
    kernel::Inode,
    linux::{descriptor, mount},
};
use nix::libc::*;
use std::{
    fs::File,
    io,
    os::unix::fs::{FileTypeExt, MetadataExt},
    path::{Path, PathBuf},
    rc::Rc,
};

/// A path, with the file to which it has led.
pub struct Place {
    namespace: Rc<Namespace>,
    path: PathBuf,
    pub inode: Inode,
}

impl Place {
    /// Returns `None` unless the path leads to the mount of `file`.
    pub fn on_mount_of(file: &File, path: &Path, all: &[SavedMounts]) -> Option<Place> {
        let id = mount::id_of(file).ok()?;
        let namespace = &all.iter().find(|saved| saved.mounts.iter().any(|mount| mount.id == id))?.namespace;
        let inode = Inode::from(&namespace.locate_on(id, path)?.metadata().ok()?);
        Some(Place { namespace: Rc::clone(namespace), path: path.to_owned(), inode })
    }

    /// Returns the simulator's path for the file.
    pub fn reach(&self) -> io::Result<PathBuf> {
        let path = self.namespace.reach(&self.path);
        match locate(&path) {
            Ok(file) if Inode::from(&file.metadata()?) == self.inode => Ok(path),
            _ => Err(refusal(&self.path, "was replaced or removed")),
        }
    }
}

/// A file to which no path leads, such as one below a mount point. It cannot be made anew.
pub struct Held {
    handle: File,
    path: PathBuf,
    links: u64,
}

impl Held {
    pub fn new(file: &File) -> io::Result<Held> {
        Ok(Held { handle: open(&link_to(file), O_PATH)?, path: path_of(file)?, links: file.metadata()?.nlink() })
    }

    pub fn open(&self, flags: i32) -> io::Result<File> {
        if path_of(&self.handle)? != self.path || self.links > 0 && self.handle.metadata()?.nlink() == 0 {
            return Err(refusal(&self.path, "was replaced or removed"));
        }
        open_existing(&link_to(&self.handle), flags & !O_NOFOLLOW)
    }
}

pub enum Reference {
    Named(Place),
    Held(Held),
    Unnamed(Inode),
}

/// Opens a file without changing it, and does not wait for the other end of a named pipe.
pub fn open_existing(path: &Path, flags: i32) -> io::Result<File> {
    let unnamed = if flags & O_TMPFILE == O_TMPFILE { O_TMPFILE } else { 0 };
    let flags = flags & !(O_CREAT | O_EXCL | O_TRUNC | unnamed);
    let first_flags = flags & !O_DIRECT | O_NONBLOCK | O_NOCTTY;
    let file = match open(path, first_flags) {
        Err(error) if error.raw_os_error() == Some(ENXIO) && path.metadata()?.file_type().is_fifo() => {
            let _reader = open(path, O_RDONLY | O_NONBLOCK)?;
            open(path, first_flags)?
        }
        opened => opened?,
    };
    descriptor::set_flags(&file, flags);
    Ok(file)
}
