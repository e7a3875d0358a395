//! The outcomes of a slice as a file, so that `merge` can combine those of several machines.

use super::Slice;
use harness::series::Outcome;
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// The first line of the file. Each further line is the outcome of a test.
#[derive(Debug, Serialize, Deserialize)]
struct Heading {
    /// The version of this format: 1.
    version: u32,
    slice: Slice,
    /// The number of tests in all slices together.
    tests: usize,
}

/// Writes the outcomes while the tests run, so that those of an interrupted slice are known, too.
pub struct SliceLog(File);

impl SliceLog {
    pub fn create(folder: &Path, slice: Slice, tests: usize) -> io::Result<SliceLog> {
        let mut log = SliceLog(File::create(path(folder))?);
        log.push(&Heading { version: 1, slice, tests })?;
        Ok(log)
    }

    pub fn push(&mut self, value: &impl Serialize) -> io::Result<()> {
        let mut line = serde_json::to_vec(value)?;
        line.push(b'\n');
        self.0.write_all(&line)
    }
}

/// The results of a slice.
pub struct SliceRecord {
    pub slice: Slice,
    /// The number of tests in all slices together.
    pub tests: usize,
    pub outcomes: Vec<Outcome>,
}

impl SliceRecord {
    /// Reads the record from the folder of a slice, which may have been copied from another machine.
    ///
    /// # Errors
    /// If the folder has no record. The error names the folder.
    pub fn read(folder: &Path) -> Result<SliceRecord, String> {
        let refuse = |error: String| format!("{} is not a folder that test-all has made: {error}", folder.display());
        let text = fs::read_to_string(path(folder)).map_err(|error| refuse(error.to_string()))?;
        let mut lines = text.lines();
        let heading = serde_json::from_str(lines.next().unwrap_or_default());
        let Heading { slice, tests, .. } = heading.map_err(|error| refuse(error.to_string()))?;
        // The last line may be incomplete.
        let outcomes = lines.filter_map(|line| serde_json::from_str(line).ok());
        let here = |outcome: Outcome| {
            let run = outcome.folder.as_ref().and_then(|run| Some(folder.join(run.file_name()?)));
            Outcome { folder: run.filter(|run| run.is_dir()), ..outcome }
        };
        Ok(SliceRecord { slice, tests, outcomes: outcomes.map(here).collect() })
    }
}

fn path(folder: &Path) -> PathBuf {
    folder.join("tests.jsonl")
}
