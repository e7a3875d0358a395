//! The runs in a folder.

use super::running::Progress;
use crate::Headline;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
};
use whitewater_engine::runner::summary;
use whitewater_model::{
    checker::Results,
    store::{RunDir, read_json},
    test::Test,
};

/// How many folders lie between the folder and a run at most, as in `findings/redis/old/RUN`.
const DEPTH_MAX: usize = 4;

/// A run, as the list shows it.
#[derive(Clone, Debug)]
pub struct ListedRun {
    /// The path within the folder.
    pub name: String,
    /// The test in short. Runs with the same summary can be compared.
    pub summary: String,
    pub state: State,
    pub has_report: bool,
}

#[derive(Clone, Debug)]
pub enum State {
    Running(Progress),
    Ended {
        headline: Headline,
        speed: Speed,
    },
    /// The run ended without a verdict.
    Broken,
}

/// The median latency outside faults in ms, averaged over all functions; the operations per second; and the average
/// length of an outage in ms.
pub type Speed = [Option<f64>; 3];

pub struct Runs {
    folder: PathBuf,
    /// The runs that have ended, by their names. They do not change any more.
    ended: Mutex<BTreeMap<String, ListedRun>>,
}

impl Runs {
    pub fn new(folder: &Path) -> Runs {
        Runs { folder: folder.to_owned(), ended: Mutex::default() }
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns all runs, the oldest first.
    pub fn list(&self) -> Vec<ListedRun> {
        let mut names = self.names();
        // The last part of a name begins with the time.
        names.sort_by_cached_key(|name| name.rsplit('/').next().map(str::to_owned));
        let mut ended = self.ended.lock().unwrap_or_else(PoisonError::into_inner);
        let known: BTreeSet<&String> = names.iter().collect();
        ended.retain(|name, _| known.contains(name));
        let runs = names.into_iter().filter_map(|name| {
            let folder = RunDir::new(self.folder.join(&name));
            // The report is written after the results, and can be written again later.
            let has_report = folder.report().is_file();
            if let Some(run) = ended.get(&name) {
                return Some(ListedRun { has_report, ..run.clone() });
            }
            let run = ListedRun { has_report, ..listed(&folder, name)? };
            if matches!(run.state, State::Ended { .. }) {
                ended.insert(run.name.clone(), run.clone());
            }
            Some(run)
        });
        runs.collect()
    }

    /// Opens the report of a run. Only a name that [`Runs::list`] returns leads to a file.
    pub fn report(&self, name: &str) -> Option<File> {
        let path = RunDir::new(self.folder.join(self.names().iter().find(|run| *run == name)?)).report();
        // A symbolic link could lead out of the folder.
        fs::symlink_metadata(&path).ok().filter(fs::Metadata::is_file)?;
        File::open(path).ok()
    }

    fn names(&self) -> Vec<String> {
        let mut names = Vec::new();
        find(&self.folder, "", DEPTH_MAX, &mut names);
        names
    }
}

/// Finds the runs in a folder, and in the folders within it. Symbolic links are not followed.
fn find(folder: &Path, prefix: &str, depth: usize, names: &mut Vec<String>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let (true, Ok(name)) = (entry.file_type().is_ok_and(|kind| kind.is_dir()), entry.file_name().into_string())
        else {
            continue;
        };
        if RunDir::new(entry.path()).test().is_file() {
            names.push(format!("{prefix}{name}"));
        } else if depth > 0 {
            find(&entry.path(), &format!("{prefix}{name}/"), depth - 1, names);
        }
    }
}

fn listed(run: &RunDir, name: String) -> Option<ListedRun> {
    let test: Test = read_json(&run.test()).ok()?;
    // A run that ends in this moment is in progress first, and then has results.
    let is_in_progress = run.is_in_progress();
    let state = match read_json::<Results>(&run.results()) {
        Ok(results) => State::Ended { headline: Headline::new(&results), speed: speed(&results) },
        Err(_) if is_in_progress => State::Running(Progress::read(run, &test)),
        Err(_) => State::Broken,
    };
    Some(ListedRun { name, summary: summary(&test), state, has_report: false })
}

fn speed(results: &Results) -> Speed {
    let latencies = results.performance.as_ref().map(|performance| &performance.latency_ms);
    let latencies = latencies.filter(|latencies| !latencies.is_empty());
    let latency = latencies.map(|latencies| latencies.values().sum::<f64>() / latencies.len() as f64);
    [latency, Some(results.stats.rate), results.performance.as_ref().and_then(|performance| performance.recovery_ms)]
}
