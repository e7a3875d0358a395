//! A planner and trials that need neither the crate `plan` nor a cluster.

use super::Said;
use crate::{
    checker::{Aftermath, CheckResult, Obstacles, Results, Verdict, Violation, Witness},
    exit::Exit,
    history::{Effect, Fault},
    nemesis::{self, PlannedFault, Round, Schedule, Targets},
    search::{
        Accepted, Finding, Limits, Listener, Measurements, Planner, Search, Settings, Space, State, TestRules,
        Variants, cost::Cost, merge, read_parts, task::Task,
    },
    series::{Outcome, Proposal},
    span::Span,
    store::{RunDir, read_json, replace_json},
    test::{RunSpec, Test},
    verdict::NoStart,
};
use std::{cell::Cell, collections::BTreeMap, fs, path::Path, rc::Rc, sync::Arc, time::Duration};
use whitewater_systems::raft::RaftSystem;

struct Plain {
    usual: RunSpec,
    /// The settings that the user has chosen, besides the nemeses.
    chosen: &'static [&'static str],
    /// The number of its tests so far.
    planned: Rc<Cell<u64>>,
}

impl Planner for Plain {
    fn is_free(&self, setting: &str) -> bool {
        setting != "nemesis" && !self.chosen.contains(&setting)
    }

    fn plan(&self, settings: Settings) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        self.planned.set(self.planned.get() + 1);
        let time_limit_ms = settings.time_limit.map_or(self.usual.time_limit_ms, |time| time.as_millis() as u64);
        let rate = settings.rate.filter(|rate| *rate > 0.0 && self.is_free("rate")).or(self.usual.rate);
        let test = self.usual.with(|base| Test {
            seed: settings.seed,
            nemesis: settings.nemeses,
            time_limit_ms,
            rate,
            ..base
        });
        Ok((test.clone(), nemesis::plan(&test)))
    }

    fn recorded(&self, run: &Path) -> Result<(RunSpec, Round), String> {
        let mut test: RunSpec = read_json(&RunDir::new(run).test())?;
        test.notes_events = true;
        let faults = read_json::<Schedule>(&RunDir::new(run).schedule())?.plan(&test, Targets::Anew)?;
        let length = Duration::from_millis(test.time_limit_ms);
        Ok((test, Round { faults, length }))
    }

    fn test_file(
        &self,
        comment: &str,
        test: &RunSpec,
        rounds: (&Round, u32),
        rules: &TestRules,
    ) -> Result<String, String> {
        let (runs, nemeses) = (rules.runs, test.nemesis.join(" "));
        Ok(format!("{comment}\nruns: {runs}\nrounds: {}\nnemeses: {nemeses}", rounds.1))
    }

    /// The test has the text of its file as its command.
    fn saved_test(&self, file: &Path, seed: u64) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        let reproduce = fs::read_to_string(file).map_err(|error| error.to_string())?;
        Ok((self.usual.with(|base| Test { seed, reproduce, ..base }), Vec::new()))
    }

    fn start_command(&self) -> &str {
        "whitewater"
    }
}

/// Returns one variant with these nemeses, and the number of tests that were planned for it.
pub fn variants(nemeses: &[&str]) -> (Variants, Rc<Cell<u64>>) {
    variants_of(
        RunSpec::new(Test { nemesis: nemeses.iter().map(ToString::to_string).collect(), ..Test::example() }),
        &[],
    )
}

/// The same for any test, of which the user has also chosen these settings.
pub fn variants_of(usual: RunSpec, chosen: &'static [&'static str]) -> (Variants, Rc<Cell<u64>>) {
    let planned = Rc::default();
    let planner = Plain { usual: usual.clone(), chosen, planned: Rc::clone(&planned) };
    let workloads = vec![usual.workload.clone()];
    let space = Space::new(Box::new(planner), usual, Arc::new(RaftSystem), workloads);
    (Variants { spaces: vec![space.unwrap()], left_out: Vec::new() }, planned)
}

/// A user who interrupts the search when the function says so.
pub struct User<F>(pub F);

impl<F: Fn() -> bool> Listener for User<F> {
    fn say(&self, _now_s: f64, _line: &str) {}

    fn found(&self, _exit: Exit) {}

    fn is_interrupted(&self) -> bool {
        self.0()
    }
}

pub fn accepted(text: &str) -> Result<Accepted, String> {
    toml::from_str::<Accepted>(text).unwrap().checked(|_| Ok(()))
}

/// Returns the text of a file that accepts these findings.
pub fn entries(findings: &[Finding]) -> String {
    toml::to_string(&Accepted::of(findings)).unwrap()
}

/// The end of a trial.
#[derive(Clone, Default)]
pub struct Made {
    pub violations: Vec<Said>,
    pub obstacles: Obstacles,
    pub variant: Option<&'static str>,
    pub is_unbearable: bool,
    pub warnings: Vec<String>,
    /// The nemeses whose faults do not begin.
    pub never_begun: &'static [&'static str],
    /// The exit code of a trial that could not be run.
    pub error: Option<Exit>,
    /// The error of a node that has not come up.
    pub no_start: Option<&'static str>,
}

pub fn with(violations: &[Said]) -> Made {
    Made { violations: violations.to_vec(), ..Made::default() }
}

impl Made {
    /// Returns the results of a run with these faults. Without any, it has one for each nemesis of the test.
    pub fn results(&self, test: &RunSpec, faults: &[PlannedFault]) -> Results {
        let (obstacles, aftermath) = (self.obstacles.clone(), Some(Aftermath::default()));
        let mut results = Results { obstacles, aftermath, warnings: self.warnings.clone(), ..Results::default() };
        results.stats.operations.entry("write".into()).or_default().insert("ok".into(), 9);
        let planned = faults.iter().map(|fault| (fault.id, fault.kind.family().name, fault.kind.name));
        let named = test.nemesis.iter().filter(|_| faults.is_empty()).map(|name| (0, name.as_str(), ""));
        for (id, nemesis, kind) in Vec::from_iter(named).into_iter().chain(Vec::from_iter(planned)) {
            let mut fault = Fault { id, nemesis: nemesis.to_owned(), kind: kind.to_owned(), ..Fault::default() };
            if !self.never_begun.contains(&nemesis) {
                fault.started = Some(1);
                fault.evidence.effect = Effect::Installed;
            }
            results.faults.push(fault);
        }
        for &(checker, property, text) in &self.violations {
            let (summary, explanation) = (text.to_owned(), vec![String::new(), text.to_owned()]);
            let invalid = || CheckResult { verdict: Verdict::Invalid, ..CheckResult::default() };
            let violation =
                Violation { property: property.to_owned(), summary, explanation, time: None, witness: Witness::None };
            results.checkers.entry(checker.to_owned()).or_insert_with(invalid).violations.push(violation);
        }
        if !self.violations.is_empty() {
            results.exit_code = Exit::Violation.into();
        }
        results
    }

    /// Writes the files of that run.
    pub fn run(&self, test: &RunSpec, faults: &[PlannedFault]) -> (Results, RunDir) {
        let results = self.results(test, faults);
        let run = RunDir::new(test.out.join("run"));
        fs::create_dir_all(run.path()).unwrap();
        replace_json(&run.test(), test).unwrap();
        replace_json(&run.results(), &results).unwrap();
        replace_json(&run.schedule(), &Schedule::of(0, faults, &BTreeMap::new())).unwrap();
        if let Some(error) = self.no_start {
            replace_json(&run.no_start(), &NoStart { error: Some(error.to_owned()) }).unwrap();
        }
        (results, run)
    }

    pub fn outcome(&self, test: &RunSpec, results: Results) -> Outcome {
        Outcome {
            workload: test.workload.clone(),
            nemesis: "kill".to_owned(),
            seed: test.seed,
            exit: self.error.unwrap_or(Exit::Valid),
            reason: "the harness panicked".to_owned(),
            symptom: None,
            time_s: None,
            duration: 1,
            operations: 9,
            faults: 1,
            reproduce: String::new(),
            folder: None,
            results: self.error.is_none().then(|| Box::new(results)),
        }
    }

    /// Lets the search observe this trial. It had one kill, unless it is a control.
    pub fn end(&self, search: &mut Search<'_>, task: Task) {
        search.state.trials += 1;
        let variant = self.variant.map(str::to_owned);
        let mut test = search.variants.first().usual.with(|base| Test { out: search.trials_folder(), variant, ..base });
        test.nemesis.retain(|_| !matches!(task, Task::Control(_)));
        let (results, _) = self.run(&test, &[]);
        let outcome = self.outcome(&test, results);
        search.end_trial(task, &Proposal::new("", (test, Vec::new())), &outcome, Cost::default()).unwrap();
    }

    pub fn explore(&self, search: &mut Search<'_>) {
        self.end(search, Task::Explore { number: 0, is_bearable: !self.is_unbearable });
    }

    pub fn control(&self, search: &mut Search<'_>) {
        let (_, control) = search.next_control().unwrap().expect("a control is due");
        self.end(search, Task::Control(Box::new(control)));
        assert!(search.next_control().unwrap().is_none());
    }

    pub fn replay(&self, search: &mut Search<'_>) {
        let replay = search.next_replay().expect("a replay is due");
        search.begin_replay(replay.number);
        self.end(search, Task::Replay { number: replay.number, is_alone: replay.is_alone });
    }
}

pub fn one_job(time: Duration) -> Limits {
    Limits { time, trials: None, jobs: Some(1) }
}

pub fn measurements() -> Measurements {
    let time = Span(Duration::from_millis(500));
    Measurements {
        shows_leader: false,
        is_simulated: false,
        overhead: time,
        fail_over: time,
        is_measured: true,
        restart: None,
        greatest_rate: 5000.0,
        jobs: 1,
    }
}

/// A stored search.
pub struct Stored(pub tempfile::TempDir);

impl Stored {
    /// Returns a search that has measured its system, and has then drawn these trials.
    pub fn of(accepted: &str, trials: &[Made]) -> Stored {
        let stored = Stored(tempfile::tempdir().unwrap());
        State { profile: Some(measurements()), ..State::new("raft".to_owned(), 1) }.save(stored.path()).unwrap();
        stored.resume(accepted, |search| trials.iter().for_each(|trial| trial.explore(search)));
        stored
    }

    pub fn path(&self) -> &Path {
        self.0.path()
    }

    pub fn resume(&self, known: &str, act: impl FnOnce(&mut Search<'_>)) {
        self.take_up(known, |search| {
            act(search);
            search.save().unwrap();
        });
    }

    /// Ends the search, which gathers the findings of each bug.
    pub fn conclude(&self, known: &str) {
        self.take_up(known, |search| search.conclude().unwrap());
    }

    fn take_up(&self, known: &str, act: impl FnOnce(&mut Search<'_>)) {
        let (variants, _) = variants(&["kill"]);
        let stored = (self.state(), self.path().to_owned());
        let limits = one_job(Duration::from_secs(3600));
        let user = User(|| false);
        let mut search = Search::new(&variants, accepted(known).unwrap(), stored, limits, &user).unwrap();
        search.take_up().unwrap();
        act(&mut search);
    }

    pub fn state(&self) -> State {
        State::read(self.path(), None).unwrap()
    }

    /// Returns the warnings about entries that accept too much, and the entries that match nothing.
    pub fn warnings(&self) -> Vec<String> {
        [self.state().warnings, self.state().unused].concat()
    }

    /// Returns the exit code, and the numbers of clean trials, of those with findings, and of undecided ones.
    pub fn ends(&self) -> (u8, [u64; 3]) {
        let state = self.state();
        let counts = [state.account.clean, state.account.with_finding, state.account.undecided];
        assert_eq!(counts.iter().sum::<u64>(), state.trials);
        (state.verdict().0.code(), counts)
    }

    /// Returns the results in a folder. It must have a test, whose command both the search and the results name.
    pub fn kept(&self, folder: &str) -> String {
        let folder = self.path().join(folder);
        let command = format!("whitewater test --schedule {} --seed", folder.join("test.toml").display());
        let is_named =
            self.state().kept(self.path()).iter().any(|(kept, named)| *kept == folder && named.starts_with(&command));
        let results = fs::read_to_string(folder.join("run/results.json")).unwrap();
        assert!(is_named && results.contains(&command) && folder.join("test.toml").exists(), "{command}");
        results
    }

    pub fn merged(parts: &[&Stored]) -> Stored {
        let merged = Stored(tempfile::tempdir().unwrap());
        let folders = Vec::from_iter(parts.iter().map(|part| part.path().to_owned()));
        merge(read_parts(&folders, drop).unwrap(), merged.path(), "whitewater", drop).unwrap();
        merged
    }
}
