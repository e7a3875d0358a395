//! The stacks behind the numbers in [`Report::stack`](crate::Report::stack).

use crate::input::hash_of;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fs::File, io, path::PathBuf};

#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stacks {
    pub files: Vec<CodeFile>,
    /// The frames of each stack. The first one has made the system call.
    pub frames: BTreeMap<u64, Vec<CodePlace>>,
}

/// A program or a library.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeFile {
    /// The path as the first process with this file in a stack has seen it.
    pub path: PathBuf,
    pub length: u64,
    /// The hash of the content.
    pub hash: u64,
}

impl CodeFile {
    /// Describes the present content of a file that programs see at this path.
    pub fn of(path: PathBuf, file: &File) -> io::Result<CodeFile> {
        let length = file.metadata()?.len();
        Ok(CodeFile { path, length, hash: hash_of(file, length) })
    }
}

/// The last byte of an instruction that calls a function or the kernel, or the first byte of one with a breakpoint.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodePlace {
    /// The position in [`Stacks::files`].
    pub file: usize,
    pub offset: u64,
}
