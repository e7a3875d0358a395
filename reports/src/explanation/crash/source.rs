//! Gives the file operations their functions, files and lines.

use super::Step;
use crate::run::Run;
use serde::Serialize;
use std::{
    collections::BTreeSet,
    fmt,
    path::{Path, PathBuf},
};
use whitewater_explain::source_lines::{self, Frame};

/// The number of names at the end of a path that stand for a source file. Compilers record long absolute paths.
const PATH_NAMES: usize = 2;
const HINTS_MAX: usize = 2;

/// A function in the stack of a file operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Caller {
    pub function: Option<String>,
    pub file: Option<String>,
    pub line: Option<u32>,
    /// The program or library, and the offset of the call in it.
    pub binary: String,
    pub offset: u64,
    /// Whether it belongs to the runtime or the standard library of its language.
    pub is_runtime: bool,
}

impl Caller {
    /// Returns whether more is known than its offset.
    pub fn is_named(&self) -> bool {
        self.function.is_some() || self.line.is_some()
    }

    pub(in crate::explanation) fn of(frame: &Frame) -> Caller {
        let line = frame.line.as_ref().ok();
        Caller {
            function: frame.function.clone(),
            file: line.map(|line| line.file.display().to_string()),
            line: line.map(|line| line.number),
            binary: frame.binary.display().to_string(),
            offset: frame.offset,
            is_runtime: frame.is_runtime,
        }
    }
}

/// Formats it as `src/store.rs:63 in replace`, or without a line as `libgit.so+0x1f2e in replace`.
impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.file.as_ref().zip(self.line) {
            Some((file, line)) => write!(f, "{}:{line}", end_of(file, PATH_NAMES).display())?,
            None => write!(f, "{}+{:#x}", end_of(&self.binary, 1).display(), self.offset)?,
        }
        self.function.iter().try_for_each(|function| write!(f, " in {function}"))
    }
}

fn end_of(path: &str, names: usize) -> PathBuf {
    let all = Path::new(path).iter();
    all.clone().skip(all.count().saturating_sub(names)).collect()
}

/// Returns sentences that say how to get the lines that are missing.
pub(super) fn add_frames(run: &Run, steps: &mut [Step]) -> Vec<String> {
    let stacks = Vec::from_iter(steps.iter().flat_map(|step| &step.operation).map(|operation| operation.stack));
    if stacks.iter().all(|stack| *stack == 0) {
        return Vec::new();
    }
    let known = source_lines::frames(&run.dir, &stacks);
    let mut hints = BTreeSet::new();
    for step in steps {
        let Some(frames) = step.operation.as_ref().and_then(|operation| known.get(&operation.stack)) else { continue };
        step.frames = frames.iter().map(Caller::of).collect();
        step.frames.sort_by_key(|frame| frame.is_runtime);
        if let Some(Frame { line: Err(reason), binary, .. }) = frames.iter().find(|frame| !frame.is_runtime) {
            hints.insert(format!("{} {reason}.", binary.display()));
        }
    }
    hints.into_iter().take(HINTS_MAX).collect()
}
