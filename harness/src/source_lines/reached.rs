//! The functions of a system that have run in the trials of a search, and their names and lines.

use super::find;
use crate::{
    binaries::{self, Frame, Line},
    simulation::Record,
    store::{RunDir, read_json},
};
use serde::{Deserialize, Serialize};
use simulator::{CodeFile, Observations, Stacks};
use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

/// The offsets of the functions that have run, for each binary by its hash.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Reached {
    /// The number of trials that have measured this.
    pub trials: u64,
    binaries: BTreeMap<u64, Binary>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Binary {
    file: CodeFile,
    /// The paths at which it may be on this machine.
    paths: Vec<PathBuf>,
    offsets: BTreeSet<u64>,
}

pub struct Function {
    pub name: String,
    pub line: Option<Line>,
    pub binary: PathBuf,
    pub has_run: bool,
}

#[derive(Default)]
pub struct Functions {
    pub named: Vec<Function>,
    /// The binaries that are left out, because they have changed, or most of their functions have no name.
    pub left_out: Vec<PathBuf>,
}

impl Reached {
    pub(crate) fn add_run(&mut self, run: &RunDir, observations: &Observations) {
        let (Ok(record), Ok(stacks)) = (Record::read(run), read_json::<Stacks>(&run.stacks())) else { return };
        self.trials += 1;
        for (position, offsets) in &observations.reached {
            let Some(file) = stacks.files.get(*position) else { continue };
            let new = || Binary { file: file.clone(), paths: record.real_paths(&file.path), offsets: BTreeSet::new() };
            self.binaries.entry(file.hash).or_insert_with(new).offsets.extend(offsets);
        }
    }

    pub(crate) fn add(&mut self, other: Reached) {
        self.trials += other.trials;
        for (hash, binary) in other.binaries {
            self.binaries.entry(hash).and_modify(|known| known.offsets.extend(&binary.offsets)).or_insert(binary);
        }
    }

    pub(crate) fn offsets(&self) -> BTreeMap<u64, BTreeSet<u64>> {
        self.binaries.iter().map(|(hash, binary)| (*hash, binary.offsets.clone())).collect()
    }

    /// Reads the binaries, which takes a second for a large one.
    pub fn functions(&self) -> Functions {
        let mut all = Functions::default();
        for binary in self.binaries.values() {
            match binary.functions() {
                Some(named) => all.named.extend(named),
                None => all.left_out.push(binary.file.path.clone()),
            }
        }
        all.left_out.sort();
        all
    }
}

impl Binary {
    fn functions(&self) -> Option<Vec<Function>> {
        let (path, bytes) = find(&self.file, &self.paths).ok()?;
        let entries = BTreeSet::from_iter((binaries::READER.functions)(&bytes).ok()?.iter().map(|it| it.start));
        // The last frame is the function itself, and the others are inlined into it.
        let frames = binaries::frames(path, &self.file.path, Ok(&bytes), &entries).into_values();
        let named = Vec::from_iter(frames.filter_map(|mut frames| frames.pop()).filter(|it| it.function.is_some()));
        // A stripped program still names the few functions that it exports.
        let has_names = 4 * named.len() >= entries.len();
        let function = |Frame { function, line, binary, offset, .. }| Function {
            name: function.unwrap_or_default(),
            line: line.ok(),
            binary,
            has_run: self.offsets.contains(&offset),
        };
        has_names.then(|| named.into_iter().filter(|frame| !frame.is_runtime).map(function).collect())
    }
}
