//! Notes the paths that programs ask for, so that a caller can take all files that a run needs to another machine.

use crate::{cpu::libc::*, kernel::Kernel, linux::Pointer};
use std::{ffi::OsString, fs, os::unix::ffi::OsStringExt, path::PathBuf};

impl Kernel {
    /// Notes the path of the current call, if it has one that may lead to a file of the machine.
    pub(super) fn note_path(&mut self) {
        let [first, second, ..] = self.call.arguments;
        let (directory, path) = match self.call.number {
            SYS_open | SYS_execve | SYS_stat | SYS_lstat | SYS_access | SYS_readlink | SYS_chdir | SYS_statfs
            | SYS_getxattr | SYS_lgetxattr | SYS_mkdir | SYS_mount => (AT_FDCWD, first),
            SYS_openat | SYS_execveat | SYS_newfstatat | SYS_statx | SYS_faccessat | SYS_faccessat2
            | SYS_readlinkat | SYS_mkdirat => (first as i32, second),
            _ => return,
        };
        let Ok(path) = self.memory.read_string(Pointer::new(path)) else { return };
        let mut path = PathBuf::from(OsString::from_vec(path));
        if path.is_relative() {
            let link = if directory == AT_FDCWD { "cwd".to_owned() } else { format!("fd/{directory}") };
            let Ok(start) = fs::read_link(format!("/proc/{}/{link}", self.current)) else { return };
            path = start.join(path);
        }
        let is_opened = [SYS_open, SYS_openat, SYS_execve, SYS_execveat].contains(&self.call.number);
        if let Some(used) = self.used.as_mut().filter(|_| path.is_absolute()) {
            *used.paths.entry(path).or_default() |= is_opened;
        }
    }
}
