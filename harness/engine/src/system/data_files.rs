//! The files in which a node keeps its data.

use std::{
    io,
    ops::Range,
    path::{Path, PathBuf},
};

/// A system whose data files the harness can damage.
pub trait DataFiles: Sync {
    /// Returns the newest file in the data directory that contains this part of the data, and the range of its bytes in
    /// which damage affects this part. `part` is a value of the parameter `file` of the faults that damage files.
    ///
    /// # Errors
    /// Returns an error if there is no such part, or if the directory or a file cannot be read.
    fn locate(&self, data: &Path, part: &str) -> io::Result<(PathBuf, Range<u64>)>;
}
