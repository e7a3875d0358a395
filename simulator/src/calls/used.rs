//! Notes the paths that programs ask for, so that a caller can take all files that a run needs to another machine.

use crate::{cpu::libc::*, kernel::Kernel, linux::Pointer};
use std::{
    ffi::OsString,
    fs,
    os::unix::ffi::OsStringExt,
    path::{Path, PathBuf},
};

impl Kernel {
    /// Notes the path of the current call, if it has one that may lead to a file of the machine.
    pub(super) fn note_path(&mut self) {
        let [first, second, ..] = self.call.arguments;
        let (directory, path) = match self.call.number {
            SYS_open | SYS_execve | SYS_stat | SYS_lstat | SYS_access | SYS_readlink | SYS_chdir | SYS_statfs
            | SYS_getxattr | SYS_lgetxattr | SYS_mkdir | SYS_mount => (AT_FDCWD, first),
            SYS_openat | SYS_execveat | SYS_newfstatat | SYS_statx | SYS_faccessat | SYS_faccessat2
            | SYS_readlinkat | SYS_mkdirat => (first as i32, second),
            SYS_rename => (AT_FDCWD, first),
            SYS_renameat | SYS_renameat2 => (first as i32, second),
            _ => return,
        };
        let Some(path) = self.path_argument(directory, path) else { return };
        let is_opened = [SYS_open, SYS_openat, SYS_execve, SYS_execveat].contains(&self.call.number);
        if let Some(used) = self.used.as_mut().filter(|_| path.is_absolute()) {
            if [SYS_rename, SYS_renameat, SYS_renameat2].contains(&self.call.number) {
                // The program may read these files under their new names, which the machine does not have.
                let root = format!("/proc/{}/root", self.current);
                used.paths.extend(paths_below(Path::new(&root), &path).into_iter().map(|path| (path, true)));
            }
            *used.paths.entry(path).or_default() |= is_opened;
        }
    }

    /// Returns the path at this address. A relative one follows the path of a directory's descriptor.
    pub(super) fn path_argument(&mut self, directory: i32, address: u64) -> Option<PathBuf> {
        let path = self.read_path(address)?;
        if path.is_absolute() {
            return Some(path);
        }
        let link = if directory == AT_FDCWD { "cwd".to_owned() } else { format!("fd/{directory}") };
        Some(fs::read_link(format!("/proc/{}/{link}", self.current)).ok()?.join(path))
    }

    pub(super) fn read_path(&mut self, address: u64) -> Option<PathBuf> {
        Some(OsString::from_vec(self.memory.read_string(Pointer::new(address)).ok()?).into())
    }
}

/// Returns an absolute path in another root folder, and all paths below it.
fn paths_below(root: &Path, top: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    let mut pending = vec![top.to_owned()];
    while let Some(path) = pending.pop() {
        let real = PathBuf::from_iter(root.iter().chain(path.iter().skip(1)));
        if !real.is_symlink()
            && let Ok(entries) = fs::read_dir(real)
        {
            pending.extend(entries.flatten().map(|entry| path.join(entry.file_name())));
        }
        paths.push(path);
    }
    paths
}
