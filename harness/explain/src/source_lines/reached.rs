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
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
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
    pub fn add_run(&mut self, run: &RunDir, observations: &Observations) {
        let (Ok(record), Ok(stacks)) = (Record::read(run), read_json::<Stacks>(&run.stacks())) else { return };
        self.trials += 1;
        for (position, offsets) in &observations.reached {
            let Some(file) = stacks.files.get(*position) else { continue };
            let new = || Binary { file: file.clone(), paths: record.real_paths(&file.path), offsets: BTreeSet::new() };
            self.binaries.entry(file.hash).or_insert_with(new).offsets.extend(offsets);
        }
    }

    pub fn add(&mut self, other: Reached) {
        self.trials += other.trials;
        for (hash, binary) in other.binaries {
            self.binaries.entry(hash).and_modify(|known| known.offsets.extend(&binary.offsets)).or_insert(binary);
        }
    }

    pub fn offsets(&self) -> BTreeMap<u64, BTreeSet<u64>> {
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
        (4 * named.len() >= entries.len()).then_some(())?;

        // A compiler moves the rare branches of a function into a part of their own, and copies it for constant arguments.
        let mut functions = BTreeMap::new();
        for Frame { function, line, binary, offset, .. } in named.into_iter().filter(|frame| !frame.is_runtime) {
            let line = line.ok();
            let name = function?;
            // Only symbols have such endings, and a name in Go may look like one.
            let name = if line.is_some() { name } else { without_part(&name).to_owned() };
            let key = (line.as_ref().map(|line| line.file.clone()), name.clone());
            let part = Function { name, line, binary, has_run: self.offsets.contains(&offset) };
            match functions.entry(key) {
                Entry::Vacant(entry) => _ = entry.insert(part),
                Entry::Occupied(mut entry) => entry.get_mut().add_part(part),
            }
        }
        Some(functions.into_values().collect())
    }
}

impl Function {
    fn add_part(&mut self, part: Function) {
        self.has_run |= part.has_run;
        if let Some((line, other)) = self.line.as_mut().zip(part.line) {
            line.number = line.number.min(other.number);
        }
    }
}

/// Removes the endings that GCC and Clang give to the symbols of parts and copies.
fn without_part(name: &str) -> &str {
    let is_ending = |ending: &&str| name.ends_with(*ending) || name.contains(&format!("{ending}."));
    let endings = [".cold", ".part", ".isra", ".constprop"].into_iter().filter(is_ending);
    let end = endings.chain([" [clone "]).filter_map(|ending| name.find(ending)).min();
    &name[..end.unwrap_or(name.len())]
}
