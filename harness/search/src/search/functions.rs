//! Measures which functions of the system run. Breakpoints in each new process take real time, so a trial measures that only
//! while the cost so far is a small share of the search.

use super::{Search, state::Gap};
use crate::{
    source_lines::Reached,
    store::{REACHED_BEFORE, RunDir, read_json, replace_json, save_json},
    test::RunSpec,
};
use simulator::Observations;
use std::{fs, io, path::Path, time::Duration};

const FILE: &str = "functions.json";
const SHARE: f64 = 0.03;

/// Returns the functions that the search in this folder has reached.
#[doc(hidden)]
pub fn reached_in(folder: &Path) -> Reached {
    read_json(&folder.join(FILE)).unwrap_or_default()
}

/// Adds the functions of a search to those of another one.
pub(super) fn merge(part: &Path, whole: &Path) -> io::Result<()> {
    let mut reached = reached_in(whole);
    reached.add(reached_in(part));
    if reached.trials == 0 { Ok(()) } else { replace_json(&whole.join(FILE), &reached) }
}

pub(super) struct Functions {
    reached: Reached,
    cost: Duration,
}

impl Functions {
    pub fn of(folder: &Path) -> Functions {
        Functions { reached: reached_in(folder), cost: Duration::ZERO }
    }
}

impl Search<'_> {
    /// Lets a trial measure if there is time for that. A trial whose file cannot be written does not.
    pub(super) fn ask_for_functions(&self, test: &RunSpec) {
        let has_time = self.functions.cost <= self.budget.start.elapsed().mul_f64(SHARE * self.jobs());
        if test.deterministic && has_time {
            let known = self.functions.reached.offsets();
            let _optional =
                fs::create_dir_all(&test.out).and_then(|()| save_json(&test.out.join(REACHED_BEFORE), &known));
        }
    }

    pub(super) fn note_functions(&mut self, run: &RunDir, observations: &Observations) -> io::Result<()> {
        self.functions.cost += observations.coverage_cost;
        for (path, reason) in &observations.unreadable {
            let gap = Gap::NoBreakpoints { file: path.file_name().unwrap_or_default().display().to_string() };
            let sentence = format!("{gap}: {reason}");
            self.state.gaps.add_with_sentence(gap, 1, sentence);
        }
        if observations.reached.is_empty() {
            return Ok(());
        }
        self.functions.reached.add_run(run, observations);
        replace_json(&self.folder.join(FILE), &self.functions.reached)
    }
}
