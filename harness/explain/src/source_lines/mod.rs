//! Turns the stacks of a deterministic run into functions, files and lines.
//!
//! The run has only offsets in programs and libraries, with a hash of each such *binary*. So lines come from the binaries
//! of this machine, and only from those that still have that hash.

mod reached;
#[cfg(test)]
mod tests;

pub use crate::binaries::{Frame, Line, NoLine};
#[doc(hidden)]
pub use reached::{Function, Functions, Reached};
#[doc(hidden)]
pub use simulator::{Activity, ActivityKind, Observations};

use crate::{
    binaries,
    simulation::Record,
    store::{RunDir, read_json},
};
use simulator::{CodeFile, Stacks};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

/// Returns the frames of each of these stacks that the run has, from the system call to its outermost caller. Reading a
/// large binary takes a second, so ask for all stacks at once.
pub fn frames(run: &RunDir, stacks: &[u64]) -> BTreeMap<u64, Vec<Frame>> {
    let mut all = unmarked_frames(run, stacks);
    // A static program has the C library's function for the system call in its own file.
    for first in all.values_mut().filter_map(|frames| frames.first_mut()) {
        first.is_runtime |= first.line.is_err();
    }
    all
}

/// As [`frames`], for stacks that need not begin with a system call.
#[doc(hidden)]
pub fn unmarked_frames(run: &RunDir, stacks: &[u64]) -> BTreeMap<u64, Vec<Frame>> {
    let Stacks { files, frames: mut places } = read_json(&run.stacks()).unwrap_or_default();
    places.retain(|number, _| stacks.contains(number));
    let record = Record::read(run).ok();

    let mut found = BTreeMap::new();
    for (position, file) in files.iter().enumerate() {
        let in_file = places.values().flatten().filter(|place| place.file == position);
        let offsets = BTreeSet::from_iter(in_file.map(|place| place.offset));
        if !offsets.is_empty() {
            let paths = record.as_ref().map_or_else(|| vec![file.path.clone()], |it| it.real_paths(&file.path));
            found.insert(position, frames_in_file(file, &paths, &offsets));
        }
    }

    let mut result = BTreeMap::new();
    for (number, places) in places {
        let known = places.iter().filter_map(|place| found.get(&place.file)?.get(&place.offset));
        result.insert(number, known.flatten().cloned().collect());
    }
    result
}

/// Returns the frames at each offset of a file, which may be at any of these paths.
fn frames_in_file(file: &CodeFile, paths: &[PathBuf], offsets: &BTreeSet<u64>) -> BTreeMap<u64, Vec<Frame>> {
    let found = find(file, paths);
    let path = found.as_ref().map_or(file.path.as_path(), |(path, _)| path);
    let bytes = found.as_ref().map(|(_, bytes)| bytes.as_slice()).map_err(|reason| *reason);
    binaries::frames(path, &file.path, bytes, offsets)
}

/// Returns the first of these paths whose file is the one of the run, with its content.
fn find<'a>(file: &CodeFile, paths: &'a [PathBuf]) -> Result<(&'a Path, Vec<u8>), NoLine> {
    let mut reason = NoLine::BinaryMissing;
    for path in paths.iter().filter(|path| path.is_file()) {
        match read_if_same(file, path) {
            Ok(Some(bytes)) => return Ok((path, bytes)),
            Ok(None) => reason = NoLine::BinaryChanged,
            Err(_) => {}
        }
    }
    Err(reason)
}

fn read_if_same(file: &CodeFile, path: &Path) -> io::Result<Option<Vec<u8>>> {
    let mut opened = File::open(path)?;
    let mut bytes = Vec::new();
    opened.read_to_end(&mut bytes)?;
    // The hash comes second, so that it also shows a change while the bytes were read.
    Ok((CodeFile::of(file.path.clone(), &opened)? == *file).then_some(bytes))
}
