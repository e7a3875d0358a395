//! Reads programs and libraries: the places of their functions for breakpoints, and the names and lines at their offsets.
//! A file may have any content.

mod binary;
mod debug_file;
mod dwarf;
mod functions;
mod go;
mod runtime;

use simulator::CodeReader;
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::{Path, PathBuf},
};

pub const READER: CodeReader = CodeReader { is_own: runtime::may_be_own, functions: functions::of };

/// A function at the moment at which it calls another one, or the kernel.
#[derive(Clone, Debug, PartialEq, Eq)]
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
pub struct Line {
    /// The path that the compiler has recorded.
    pub file: PathBuf,
    pub number: u32,
}

/// The reason why a frame has no line. Its text follows the name of the binary, and says how to get lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

/// Returns the frames at each offset, with inlined functions first. `path` is the place of the bytes on this machine, and
/// `seen` the one in the run.
pub fn frames(
    path: &Path,
    seen: &Path,
    bytes: Result<&[u8], NoLine>,
    offsets: &BTreeSet<u64>,
) -> BTreeMap<u64, Vec<Frame>> {
    bytes.and_then(|bytes| binary::frames(path, seen, bytes, offsets)).unwrap_or_else(|reason| {
        let is_runtime = runtime::has_binary(seen, bytes.unwrap_or_default());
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
