//! Keeps the data that the setups of nodes write, so that many runs pay for a setup once.
//!
//! The data for a simulation comes from another simulation, which has a fixed seed and only the settings that a setup can
//! see. So a replay without this store makes the same data again. That simulation also shows which setups change nothing else.
//! A second one has to write the same data, although it [varies](SetupUse::Varied) what a copy cannot keep.
//! Real runs have other times and paths, so they get data from a real run of those setups.

use super::{Record, job::Job, supervisor};
use crate::{
    lock,
    runner::{SAVED_SETUPS, save_setups},
    store::{RunDir, save_json},
    system::{Setup, System},
    test::{HEALTH, RunSpec, SetupUse, Test},
};
use std::{
    collections::BTreeMap,
    env, fs, io, mem,
    path::{Path, PathBuf},
    process::Stdio,
    sync::{Arc, Mutex, OnceLock},
    thread,
    time::{Duration, Instant},
};
use tempfile::TempDir;

/// A setup may write something that expires, such as a token. So real runs get no older data.
const REAL_AGE_MAX: Duration = Duration::from_secs(5 * 60);
/// The wall time for the simulation of the setups, on behalf of a simulation and of a real run. In the second case, the
/// system may be one that the simulator cannot run.
const SIMULATED_LIMIT: Duration = Duration::from_secs(5 * 60);
const REAL_LIMIT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(10);

/// Its clones share the data, which is deleted with the last one.
#[derive(Clone, Default)]
pub struct Setups {
    /// The folder of a search. Other series have too few real runs to gain time.
    search_folder: Option<PathBuf>,
    /// By the inputs of the run that makes the data.
    simulated: Arc<Mutex<BTreeMap<String, Slot>>>,
    real: Arc<tokio::sync::Mutex<BTreeMap<String, RealData>>>,
}

/// The first run that needs the data makes it, and others wait for that.
type Slot = Arc<OnceLock<Option<Kept>>>;

struct RealData {
    made: Instant,
    kept: Option<Kept>,
}

/// A folder with an entry for each node whose setup is kept.
#[derive(Clone)]
pub struct Kept(Arc<TempDir>);

impl Kept {
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    fn has(&self, node: &str) -> bool {
        self.path().join(node).exists()
    }
}

impl Setups {
    /// Returns a store in this folder, which also serves real runs.
    pub fn of_search(folder: PathBuf) -> Setups {
        Setups { search_folder: Some(folder), ..Setups::default() }
    }

    /// Returns the data for the simulation with this record. The first call for its settings blocks until the data is made.
    pub(super) fn for_simulation(&self, test: &RunSpec, record: &Record) -> Option<Kept> {
        self.simulated(test, record, SIMULATED_LIMIT)
    }

    /// Lets a real test use kept data if it asks for that, while the result lives. Its replays run their own setups.
    pub async fn for_real_run(&self, test: &mut RunSpec, system: Arc<dyn System>) -> Option<Kept> {
        if mem::take(&mut test.setups) != SetupUse::Kept || self.search_folder.is_none() {
            return None;
        }
        let saving = saving_test(test);
        let simulation = saving.with(|base| Test { deterministic: true, ..base }.completed());
        let simulated = self.simulated(&simulation, &Record::new(&simulation, &[]).ok()?, REAL_LIMIT)?;
        if !saving.node_names().iter().any(|node| simulated.has(node)) {
            return None;
        }
        let key = serde_json::to_string(&Job::new(&saving, &[])).ok()?;
        let mut real = self.real.lock().await;
        if real.get(&key).is_none_or(|data| data.made.elapsed() > REAL_AGE_MAX) {
            let made = Instant::now();
            let kept = Box::pin(self.run_really(saving, system, &simulated)).await.ok();
            real.insert(key.clone(), RealData { made, kept });
        }
        let kept = real[&key].kept.clone()?;
        test.kept_setups = Some(kept.path().to_owned());
        Some(kept)
    }

    fn simulated(&self, test: &RunSpec, record: &Record, limit: Duration) -> Option<Kept> {
        let mut saving = saving_test(test);
        let usual = record.for_job(Job::new(&saving, &[]));
        saving.setups = SetupUse::Varied;
        let varied = record.for_job(Job::new(&saving, &[]));
        let slot = Arc::clone(lock(&self.simulated).entry(serde_json::to_string(&usual).ok()?).or_default());
        slot.get_or_init(|| self.make([&usual, &varied], &test.program, limit).ok()).clone()
    }

    /// The folder is empty if nothing can be kept, for whatever reason. Each node then runs its own setup.
    fn make(&self, [usual, varied]: [&Record; 2], program: &Path, limit: Duration) -> io::Result<Kept> {
        let kept = self.simulate(usual, program, limit)?;
        let nodes = Vec::from_iter(fs::read_dir(kept.path())?.flatten().map(|entry| entry.file_name()));
        if !nodes.is_empty() {
            let other = self.simulate(varied, program, limit)?;
            let data = |folder: &TempDir, node| fs::read(folder.path().join(node).join(Setup::DATA)).ok();
            if nodes.iter().any(|node| data(&kept, node) != data(&other, node)) {
                return Ok(Kept(Arc::new(self.new_folder()?)));
            }
        }
        Ok(Kept(Arc::new(kept)))
    }

    /// Returns a folder with the setups that a simulation has saved.
    fn simulate(&self, record: &Record, program: &Path, limit: Duration) -> io::Result<TempDir> {
        let (scratch, saved) = (self.new_folder()?, self.new_folder()?);
        let run = RunDir::new(scratch.path());
        save_json(&run.simulation(), record)?;
        let start = Instant::now();
        let mut supervisor = supervisor::command(program, &run).stdout(Stdio::null()).spawn()?;
        while supervisor.try_wait()?.is_none() {
            if start.elapsed() > limit {
                supervisor.kill()?;
            }
            thread::sleep(POLL);
        }
        let is_exact = Record::read(&run).ok().and_then(|it| it.fingerprint).is_some_and(|it| it.inexact.is_none());
        if is_exact && start.elapsed() <= limit {
            let _nothing_was_saved = fs::rename(run.path().join(SAVED_SETUPS), saved.path());
        }
        Ok(saved)
    }

    async fn run_really(&self, mut test: RunSpec, system: Arc<dyn System>, simulated: &Kept) -> io::Result<Kept> {
        let (scratch, kept) = (self.new_folder()?, self.new_folder()?);
        test.out = scratch.path().to_owned();
        fs::rename(save_setups(test, system, &|node| simulated.has(node)).await?, kept.path())?;
        Ok(Kept(Arc::new(kept)))
    }

    fn new_folder(&self) -> io::Result<TempDir> {
        let parent = self.search_folder.clone().unwrap_or_else(env::temp_dir);
        fs::create_dir_all(&parent)?;
        TempDir::with_prefix_in("whitewater-setups-", std::path::absolute(parent)?)
    }
}

/// Returns the test that saves the setups of another one. It has only the settings that describe the nodes.
fn saving_test(test: &RunSpec) -> RunSpec {
    let of = test.base.clone();
    let mut saving = RunSpec::new(Test {
        version: of.version,
        system: of.system,
        system_file: of.system_file,
        stated_conventions: of.stated_conventions,
        variant: of.variant,
        roles: of.roles,
        nodes: of.nodes,
        commands: of.commands,
        binaries: of.binaries,
        network: of.network,
        deterministic: of.deterministic,
        start_time: of.start_time,
        user: of.user,
        recovery_ms: of.recovery_ms,
        operation_timeout_ms: of.recovery_ms,
        program: of.program,
        workload: HEALTH.to_owned(),
        ..Test::default()
    });
    saving.setups = SetupUse::Saving;
    saving
}
