//! Opens the files of a checkpoint again. Their contents are not rolled back yet.

use super::Result;
use crate::{
    branch::Step,
    kernel::{Inode, Kernel},
    linux::Tid,
};
use nix::{
    fcntl::{OFlag, open},
    sys::stat::Mode,
};
use std::{fs::File, io, os::fd::AsRawFd, path::Path};

pub struct FileSystems;
pub struct SavedFiles(Vec<File>);
#[derive(Clone, Copy)]
pub struct FileRef(usize);

fn reopen(file: &File, flags: OFlag) -> Result<File> {
    open(format!("/proc/self/fd/{}", file.as_raw_fd()).as_str(), flags, Mode::empty()).map(File::from).to("open a file")
}

impl SavedFiles {
    pub fn bytes(&self) -> u64 {
        0
    }
}

impl FileSystems {
    pub fn new() -> io::Result<FileSystems> {
        Ok(FileSystems)
    }
    pub fn bytes(&self) -> u64 {
        0
    }
    pub fn save(&mut self, _: &Kernel) -> Result<SavedFiles> {
        Ok(SavedFiles(Vec::new()))
    }
    pub fn remember(&mut self, saved: &mut SavedFiles, _: Tid, file: &File) -> Result<FileRef> {
        saved.0.push(reopen(file, OFlag::O_PATH)?);
        Ok(FileRef(saved.0.len() - 1))
    }
    pub fn restore(&mut self, _: &SavedFiles) -> Result<()> {
        Ok(())
    }
    pub fn open(&self, saved: &SavedFiles, file: FileRef, flags: i32) -> Result<File> {
        reopen(&saved.0[file.0], OFlag::from_bits_retain(flags))
    }
    pub fn alias(&mut self, _: &File, _: Inode) -> Result<()> {
        Ok(())
    }
    pub fn replace(&mut self, _: &mut Kernel, path: &Path, bytes: &[u8]) -> Result<()> {
        std::fs::write(path, bytes).to("replace a file")
    }
    pub fn finish(&mut self, _: &SavedFiles) -> Result<()> {
        Ok(())
    }
}
