//! Whole searches whose made-up simulations have a costly start, and checkpoints that may be wrong.

use super::{
    LOST, OUTAGE,
    made_up::{Made, Stored, User, variants_of, with},
};
use crate::{
    exit::Exit,
    future::BoxFuture,
    lock,
    nemesis::PlannedFault,
    search::{Accepted, Limits, Search, State, state::Cause},
    series::{Ended, Host, Keep, Series},
    simulation::{Job, Record, Start},
    store::{RunDir, replace_json},
    test::{RunSpec, Test},
};
use serde_json::json;
use simulator::{Fingerprint, Observations};
use std::{
    collections::BTreeSet,
    fs,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::sync::watch;

const TRIALS: u64 = 40;
const REFUSAL: &str = "the kernel is too old";

struct Run {
    test: RunSpec,
    /// All its inputs besides the cues.
    inputs: String,
    start: Start,
    /// Whether an earlier run has saved its start.
    has_checkpoint: bool,
    /// The numbers of runs and of branches before it.
    position: usize,
    branches: usize,
}

impl Run {
    fn is_branch(&self) -> bool {
        matches!(self.start, Start::Branch { .. })
    }

    fn is_tenth_branch(&self) -> bool {
        self.is_branch() && self.branches == 9
    }
}

/// Returns the end of a run, and its fingerprint.
type System = fn(&Run) -> (Made, usize);

struct Machine {
    system: System,
    has_checkpoints: bool,
    runs: Mutex<Vec<Run>>,
}

impl Host for Machine {
    fn run(&self, test: RunSpec, faults: Vec<PlannedFault>, _: watch::Receiver<bool>) -> BoxFuture<'static, Ended> {
        let mut runs = lock(&self.runs);
        let inputs = serde_json::to_string(&Job::before_cues(&test, &faults)).unwrap();
        let has_checkpoint = runs.iter().any(|run| run.start == Start::Saving && run.inputs == inputs);
        let start = if test.branching.is_none() || !self.has_checkpoints {
            Start::Cold
        } else if has_checkpoint {
            Start::Branch { from_ns: 0, calls: 150_000 }
        } else {
            Start::Saving
        };
        let branches = runs.iter().filter(|run| run.is_branch()).count();
        let run = Run { test, inputs, start, has_checkpoint, position: runs.len(), branches };
        let (made, hash) = (self.system)(&run);
        let (mut results, folder) = made.run(&run.test, &faults);
        results.exit_code = (!made.violations.is_empty()).into();
        replace_json(&folder.results(), &results).unwrap();
        let record = json!({
            "version": 1, "is_stopped": false, "machine": "", "environment": {"saved": {}, "hashed": {}},
            "fingerprint": Fingerprint { hash: hash.to_string(), calls: 300_000, step_ns: 1, ..Fingerprint::default() },
            "job": Job::new(&run.test, &faults), "start": start,
            "no_checkpoint": (run.test.branching.is_some() && !self.has_checkpoints).then_some(REFUSAL),
        });
        replace_json(&folder.simulation(), &record).unwrap();
        let mut observations = Observations::default();
        observations.start_percent += 50;
        replace_json(&folder.observations(), &observations).unwrap();
        runs.push(run);
        Box::pin(async move { made.error.map_or(Ok((results, folder)), |exit| Err((exit, "it broke".to_owned()))) })
    }

    fn say(&self, _line: &str) {}

    fn render(&self, _run: &RunDir) {}
}

impl Machine {
    fn new(system: System) -> Machine {
        Machine { system, has_checkpoints: true, runs: Mutex::default() }
    }

    /// Continues a search, which the user interrupts after a run that `is_last`.
    fn resume(self, stored: &Stored, trials: u64, is_last: fn(&Run) -> bool) -> Vec<Run> {
        let machine = Arc::new(self);
        let nemesis = ["kill", "partition", "pause"].map(String::from).into();
        let (variants, _) = variants_of(RunSpec::new(Test { nemesis, deterministic: true, ..Test::example() }), &[]);
        let user = User(|| lock(&machine.runs).last().is_some_and(is_last));
        let limits = Limits { time: Duration::from_secs(3600), trials: Some(trials), jobs: Some(1) };
        let state = (stored.state(), stored.path().to_owned());
        let mut search = Search::new(&variants, Accepted::default(), state, limits, &user).unwrap();
        search.run(&mut Series::new(machine.clone(), watch::channel(false).1, Keep::All).unwrap()).unwrap();
        std::mem::take(&mut lock(&machine.runs))
    }

    fn search(self) -> (Stored, Vec<Run>) {
        let stored = Stored::of("", &[]);
        let runs = self.resume(&stored, TRIALS, |_| false);
        (stored, runs)
    }
}

fn correct(_: &Run) -> (Made, usize) {
    (Made::default(), 0)
}

/// Only a trial with a shared start shows this bug, but also if it starts cold.
fn broken(run: &Run) -> (Made, usize) {
    let shows = run.test.branch_seed.is_some() && run.test.nemesis.iter().any(|name| name == "kill");
    if shows { (with(&[LOST]), 1) } else { correct(run) }
}

fn fails_cold_and_is_cut_short(run: &Run) -> (Made, usize) {
    if !run.has_checkpoint || run.start != Start::Cold {
        return correct(run);
    }
    let mut made = with(&[LOST]);
    made.obstacles.interrupted = true;
    (made, 1)
}

fn log(stored: &Stored) -> String {
    fs::read_to_string(stored.path().join("trials.jsonl")).unwrap()
}

fn cause(state: &State) -> Option<Cause> {
    state.branching.difference.as_ref().map(|difference| difference.cause)
}

#[test]
fn most_trials_share_a_costly_start_and_each_has_its_own_seed() {
    let (stored, runs) = Machine::new(correct).search();
    assert_eq!(stored.ends(), (0, [TRIALS, 0, 0]));
    let account = stored.state().branching;
    assert_eq!(account.branched + account.cold_because.values().sum::<u64>(), TRIALS);
    assert!((TRIALS / 2..TRIALS - 3).contains(&account.branched), "{account:?}");
    assert!((1..=3).contains(&account.confirmed), "{account:?}");
    assert_eq!(runs.len() as u64, TRIALS + account.confirmed);
    assert_eq!(BTreeSet::from_iter(runs.iter().map(|run| (run.test.seed, run.test.branch_seed))).len() as u64, TRIALS);
    assert_eq!(BTreeSet::from_iter(runs[2..].iter().map(|run| run.test.has_one_cpu)).len(), 2);
}

#[test]
fn a_number_of_trials_gives_the_same_ones_without_checkpoints_and_after_a_resume() {
    let (without, _) = Machine { has_checkpoints: false, ..Machine::new(broken) }.search();
    assert_eq!(log(&without), log(&Machine::new(broken).search().0));
    assert_eq!(without.state().branching.refusal.as_deref(), Some(REFUSAL));

    let parts = Stored::of("", &[]);
    for _ in 0..2 {
        Machine::new(correct).resume(&parts, TRIALS / 2, |_| false);
    }
    assert_eq!(log(&parts), log(&Machine::new(correct).search().0));
}

#[test]
fn the_run_of_a_finding_is_a_cold_one() {
    let (stored, _) = Machine::new(broken).search();
    let state = stored.state();
    assert_eq!((stored.ends().0, state.findings.len(), cause(&state)), (1, 1, None));
    let run = RunDir::new(state.findings[0].folder(stored.path(), 0).join("run"));
    assert_eq!(Record::read(&run).unwrap().start, Start::Cold);
    assert!(state.findings[0].repeats_branch && !stored.path().join("branches").exists());
}

#[test]
fn a_wrong_checkpoint_accuses_no_correct_system_and_its_branches_do_not_count() {
    let systems: [System; 2] = [
        |run| if run.is_tenth_branch() { (with(&[LOST]), 1) } else { correct(run) },
        |run| if run.is_tenth_branch() { (with(&[OUTAGE]), 1) } else { correct(run) },
    ];
    for system in systems {
        let (stored, runs) = Machine::new(system).search();
        let (before, after) = runs.split_at(runs.iter().position(Run::is_tenth_branch).unwrap());
        assert!(after[1..].iter().all(|run| run.start == Start::Cold));
        let state = stored.state();
        let unchecked = before.iter().filter(|run| run.start != Start::Cold).count() as u64 - state.branching.confirmed;
        assert_eq!(stored.ends(), (0, [TRIALS - unchecked, 0, unchecked]));
        assert!(state.coverage.workloads.values().all(|tally| tally.worked <= after.len() as u64));
        assert!(cause(&state) == Some(Cause::Checkpoint) && state.verdict().1.contains("do not count as tested"));
    }
}

#[test]
fn a_search_that_ends_right_after_a_difference_proves_nothing() {
    let system: System = |run| if run.is_tenth_branch() { (with(&[LOST]), 1) } else { correct(run) };
    let (_, runs) = Machine::new(system).search();
    let wrong = runs.iter().find(|run| run.is_tenth_branch()).unwrap();
    let trials = wrong.test.out.file_name().unwrap().to_str().unwrap().parse().unwrap();
    let stored = Stored::of("", &[]);
    Machine::new(system).resume(&stored, trials, |_| false);
    assert_eq!(stored.ends().0, 4);
}

#[test]
fn a_violation_that_a_checkpoint_hides_is_found_by_the_sample() {
    let (stored, _) = Machine::new(|run| {
        if run.start == Start::Cold && run.test.branch_seed.is_some() { (with(&[LOST]), 1) } else { correct(run) }
    })
    .search();
    assert_eq!((stored.ends().0, cause(&stored.state())), (1, Some(Cause::Checkpoint)));
}

#[test]
fn a_search_that_ends_after_its_first_checkpoint_replays_that_trial() {
    let (_, runs) = Machine::new(correct).search();
    let trials = 1 + runs.iter().position(|run| run.start == Start::Saving).unwrap() as u64;
    let stored = Stored::of("", &[]);
    Machine::new(correct).resume(&stored, trials, |_| false);
    assert_eq!((stored.ends().1, stored.state().branching.confirmed), ([trials, 0, 0], 1));

    let stored = Stored::of("", &[]);
    Machine::new(|run| (Made::default(), usize::from(run.start == Start::Saving))).resume(&stored, trials, |_| false);
    assert_eq!((stored.ends().0, cause(&stored.state())), (4, Some(Cause::Checkpoint)));

    let stored = Stored::of("", &[]);
    Machine::new(fails_cold_and_is_cut_short).resume(&stored, trials, |_| false);
    assert_eq!((stored.ends().0, stored.state().findings.len()), (1, 1));
}

#[test]
fn a_branch_that_breaks_is_run_cold() {
    let system: System = |run| (Made { error: run.is_tenth_branch().then_some(Exit::Trouble), ..Made::default() }, 0);
    assert_eq!(Machine::new(system).search().0.ends(), (0, [TRIALS, 0, 0]));
}

#[test]
fn a_system_that_does_not_repeat_keeps_its_trials_and_a_failure_of_its_branch() {
    let (stored, _) = Machine::new(|run| (Made::default(), run.position)).search();
    assert_eq!((stored.ends(), cause(&stored.state())), ((0, [TRIALS, 0, 0]), Some(Cause::System)));

    let (stored, _) =
        Machine::new(|run| (if run.is_branch() { with(&[LOST]) } else { Made::default() }, run.position)).search();
    let (exit, reason) = stored.state().verdict();
    assert!(exit == Exit::Nothing && reason.contains("took another course: 7 is lost"), "{reason}");
}

#[test]
fn a_failed_branch_waits_for_its_cold_replay_in_a_resumed_or_merged_search() {
    let stored = Stored::of("", &[]);
    Machine::new(broken).resume(&stored, TRIALS, |run| broken(run).1 == 1);
    for stored in [&Stored::merged(&[&stored]), &stored] {
        let state = stored.state();
        assert!(state.findings.is_empty() && state.verdict().1.contains("not replayed cold") && stored.ends().0 != 0);
        let runs = Machine::new(broken).resume(stored, 1, |run| run.test.branch_seed.is_some());
        assert!(runs.iter().all(|run| run.start == Start::Cold));
        assert_eq!((stored.ends().0, stored.state().branching.suspects.len()), (1, 0));
    }
}
