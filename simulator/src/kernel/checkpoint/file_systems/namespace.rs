//! A mount namespace that the simulator keeps alive and enters.

use super::path::{below, locate};
use crate::linux::mount::{self, Mount};
use nix::{
    fcntl::{OFlag, openat},
    sched::{CloneFlags, setns},
    sys::stat::Mode,
    unistd::fchdir,
};
use std::{
    fs::File,
    io::{self, Read, Seek},
    path::{Path, PathBuf},
};

pub const OWN_NAMESPACE: &str = "/proc/self/ns/mnt";

pub struct Namespace {
    file: File,
    root: File,
    mountinfo: File,
}

/// Runs a function that leaves the simulator's mount namespace, and goes back.
pub fn leave<T>(work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let own = File::open(OWN_NAMESPACE)?;
    let folder = locate(Path::new("."));
    let result = work();
    setns(own, CloneFlags::CLONE_NEWNS)?;
    // The user may lack the right to enter the working directory, but then no relative path works anyway.
    if let Ok(folder) = folder {
        fchdir(folder)?;
    }
    result
}

impl Namespace {
    pub fn open(file: File) -> io::Result<Namespace> {
        // The namespace may have no `/proc`.
        let process = File::open("/proc/self")?;
        leave(|| {
            setns(&file, CloneFlags::CLONE_NEWNS)?;
            let mountinfo = openat(process, "mountinfo", OFlag::O_CLOEXEC, Mode::empty())?.into();
            Ok(Namespace { file, root: locate(Path::new("/"))?, mountinfo })
        })
    }

    /// Runs a function inside, where it cannot rely on `/proc`.
    pub fn run<T>(&self, work: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        leave(|| {
            setns(&self.file, CloneFlags::CLONE_NEWNS)?;
            work()
        })
    }

    pub fn has_same_root(&self) -> io::Result<bool> {
        let present = self.run(|| locate(Path::new("/")))?;
        Ok(mount::id_of(&present)? == mount::id_of(&self.root)?)
    }

    pub fn mounts(&self) -> io::Result<Vec<Mount>> {
        let mut text = Vec::with_capacity(32 << 10);
        (&self.mountinfo).rewind()?;
        (&self.mountinfo).read_to_end(&mut text)?;
        Mount::parse_all(&text)
    }

    /// Returns the simulator's path for one of this namespace, which must not lead through a symbolic link.
    pub fn reach(&self, path: &Path) -> PathBuf {
        below(&self.root, path)
    }

    /// Returns the file at a path if it is on the mount with this ID, so that no other mount covers it.
    pub fn locate_on(&self, id: u64, path: &Path) -> Option<File> {
        let file = locate(&self.reach(path)).ok()?;
        (mount::id_of(&file).ok()? == id).then_some(file)
    }
}
