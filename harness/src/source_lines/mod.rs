//! Turns the stacks of a deterministic run into functions, files and lines.
//!
//! The run has only offsets in programs and libraries, with a hash of each such *binary*. So lines come from the binaries
//! of this machine, and only from those that still have that hash.

mod binary;
mod debug_file;
mod dwarf;
mod go;
mod runtime;
#[cfg(test)]
mod tests;

use crate::{
    simulation::Record,
    store::{RunDir, read_json},
};
use simulator::{CodeFile, Stacks};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

/// A function at the moment at which it calls another one, or the kernel.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Frame {
    /// The demangled name; `None` without symbols.
    pub function: Option<String>,
    pub line: Result<Line, NoLine>,
    /// Whether the compiler has put this function into its caller.
    pub is_inlined: bool,
    /// Whether it belongs to the runtime or to the standard library of its language, and not to the program.
    pub is_runtime: bool,
    /// The program or library: its path on this machine, or else the one that it had in the run.
    pub binary: PathBuf,
    /// The offset of the call in that file.
    pub offset: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Line {
    /// The path that the compiler has recorded.
    pub file: PathBuf,
    pub number: u32,
}

/// The reason why a frame has no line. Its text follows the name of the binary, and says how to get lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum NoLine {
    BinaryMissing,
    BinaryChanged,
    /// Code in C or C++ has no debug information.
    NeedsCompilerFlag,
    /// Code in Rust has no debug information.
    NeedsCargoProfile,
    /// An installed program has no debug information.
    NeedsDebugPackage,
    /// The information is damaged, is compressed with zstd, or is that of Go before 1.18.
    Unreadable,
    /// The function has debug information, but the compiler has given this instruction no line.
    Optimized,
}

impl fmt::Display for NoLine {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            NoLine::BinaryMissing => "is not on this machine, or cannot be read",
            NoLine::BinaryChanged => "has changed since the run; restore it, or test again",
            NoLine::NeedsCompilerFlag => {
                "has no debug information; compile it with -g, do not strip it, and test again"
            }
            NoLine::NeedsCargoProfile => {
                "has no debug information; set `debug = true` and `strip = false` in Cargo's profile, and test again"
            }
            NoLine::NeedsDebugPackage => "has no debug information; install its -dbgsym or -debuginfo package",
            NoLine::Unreadable => {
                "has debug information that cannot be read; use zlib and not zstd, and Go 1.18 or later"
            }
            NoLine::Optimized => "has no line for this call; compile it with less optimization, and test again",
        })
    }
}

/// The knowledge of a binary about one function at an address.
struct Source {
    function: Option<String>,
    line: Result<Line, NoLine>,
}

/// Returns the frames of each of these stacks that the run has, from the system call to its outermost caller. Reading a
/// large binary takes a second, so ask for all stacks at once.
pub fn frames(run: &RunDir, stacks: &[u64]) -> BTreeMap<u64, Vec<Frame>> {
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
        let mut frames = Vec::from_iter(known.flatten().cloned());
        // A static program has the C library's function for the system call in its own file.
        if let Some(first) = frames.first_mut() {
            first.is_runtime |= first.line.is_err();
        }
        result.insert(number, frames);
    }
    result
}

/// Returns the frames at each offset of a file, which may be at any of these paths.
fn frames_in_file(file: &CodeFile, paths: &[PathBuf], offsets: &BTreeSet<u64>) -> BTreeMap<u64, Vec<Frame>> {
    let found = find(file, paths);
    let path = found.as_ref().map_or(file.path.as_path(), |(path, _)| path);
    let described = match &found {
        Ok((_, bytes)) => binary::frames(path, &file.path, bytes, offsets),
        Err(reason) => Err(*reason),
    };
    described.unwrap_or_else(|reason| {
        let is_runtime = runtime::has_binary(&file.path);
        let unknown = |offset| Frame {
            function: None,
            line: Err(reason),
            is_inlined: false,
            is_runtime,
            binary: path.to_owned(),
            offset,
        };
        offsets.iter().map(|offset| (*offset, vec![unknown(*offset)])).collect()
    })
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
