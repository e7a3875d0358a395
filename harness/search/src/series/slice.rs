//! The part of a series that one machine runs, and its outcomes as a file, so that `merge` can combine those of all.

use super::Outcome;
use crate::{as_text::serde_as_text, words::plural};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fmt,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
    str::FromStr,
};

/// A part of a list of tests: every `of`-th test, starting with the test `number`. Written as `2/5` or `slice:2/5`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slice {
    pub number: usize,
    pub of: usize,
}

impl Slice {
    /// Returns the tests of this slice.
    ///
    /// # Errors
    /// If there are none.
    pub fn select<T>(self, tests: Vec<T>) -> Result<Vec<T>, String> {
        if self.number > tests.len() {
            let tests = plural(tests.len() as u64, "test is", "tests are");
            return Err(format!("--slice {self} is empty: only {tests} planned"));
        }
        Ok(tests.into_iter().skip(self.number - 1).step_by(self.of).collect())
    }
}

impl fmt::Display for Slice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

serde_as_text!(Slice, Slice::from_str);

impl FromStr for Slice {
    type Err = String;

    fn from_str(text: &str) -> Result<Slice, String> {
        let parts = text.strip_prefix("slice:").unwrap_or(text).split_once('/');
        let numbers = parts.and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        match numbers {
            Some((number, of)) if (1..=of).contains(&number) => Ok(Slice { number, of }),
            _ => Err(format!("`{text}` is not a part such as 1/3, the first of three")),
        }
    }
}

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

    /// Returns how many tests there should be, and the slices that are missing.
    pub fn planned(records: &[SliceRecord]) -> (usize, Vec<Slice>) {
        // The folders may belong to several lists of tests, and a list may have been tested several times.
        let mut lists = BTreeMap::<(usize, usize), BTreeMap<usize, usize>>::new();
        for SliceRecord { slice, tests, .. } in records {
            *lists.entry((slice.of, *tests)).or_default().entry(slice.number).or_default() += 1;
        }
        let mut missing = Vec::new();
        let planned = lists.iter().map(|((of, tests), times)| {
            let rounds = times.values().copied().max().unwrap_or_default();
            for number in (1..=*of).filter(|number| times.get(number).is_none_or(|times| *times < rounds)) {
                missing.push(Slice { number, of: *of });
            }
            rounds * tests
        });
        (planned.sum(), missing)
    }
}

fn path(folder: &Path) -> PathBuf {
    folder.join("tests.jsonl")
}
