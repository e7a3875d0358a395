//! Paths and descriptors that stand for each other.

use nix::{
    fcntl::{self, OFlag},
    libc::{O_CLOEXEC, O_NOFOLLOW, O_PATH},
    sys::stat::Mode,
};
use std::{
    fs::{self, File},
    io,
    os::fd::AsRawFd,
    path::{Path, PathBuf},
};

/// The kernel adds this to the path of a file that has lost its name.
pub const DELETED: &str = " (deleted)";
/// The name that a restore uses for a moment.
pub const ASIDE: &str = ".whitewater-restore";

/// Returns a path that leads to an open file.
pub fn link_to(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// Returns the path of a file in the namespace of its mount.
pub fn path_of(file: &File) -> io::Result<PathBuf> {
    fs::read_link(link_to(file))
}

/// Returns a path that begins in an open folder, even if it is absolute.
pub fn below(folder: &File, path: impl AsRef<Path>) -> PathBuf {
    let path = path.as_ref();
    link_to(folder).join(".").join(path.strip_prefix("/").unwrap_or(path))
}

pub fn open(path: &Path, flags: i32) -> io::Result<File> {
    Ok(fcntl::open(path, OFlag::from_bits_retain(flags | O_CLOEXEC), Mode::S_IRWXU)?.into())
}

/// Opens a file of any type without an effect on it.
pub fn locate(path: &Path) -> io::Result<File> {
    open(path, O_PATH | O_NOFOLLOW)
}

/// Returns an error whose text begins with a path.
pub fn refusal(path: &Path, reason: &str) -> io::Error {
    io::Error::other(format!("{} {reason}", path.display()))
}
