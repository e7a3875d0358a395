//! The use of the budget. The trials end at once, and the tests move the clock of the search by their made-up cost.

use super::{
    LOST,
    made_up::{Made, Stored, User, one_job, variants_of, with},
    whole::Cluster,
};
use crate::{
    checker::Obstacles,
    exit::{Exit, Failure},
    search::{Accepted, Search, Tally, budget::TRIAGE_SHARE, cost::Cost, state::Gap, task::Task},
    series::{Outcome, Proposal, Strategy},
    test::{KeepData, RunSpec, Test},
};
use std::time::{Duration, Instant};

const MINUTE: Duration = Duration::from_secs(60);
const TRIALS_MAX: usize = 30;

struct Scene {
    budget: Duration,
    is_simulated: bool,
    /// The settings that the user has chosen, besides the nemeses.
    chosen: &'static [&'static str],
    /// The only source of trials.
    source: Option<&'static str>,
    system: fn(&RunSpec) -> Made,
    /// The CPU seconds for a second of a trial.
    cost: fn(&RunSpec) -> f64,
    /// The wall time for a second of CPU time.
    crowding: u32,
}

const CHEAP: Scene = Scene {
    budget: Duration::from_secs(120),
    is_simulated: true,
    chosen: &[],
    source: Some("episodes"),
    system: |_| Made::default(),
    cost: |_| 0.05,
    crowding: 1,
};

/// A system whose trials cost about ten seconds with the full effort.
const COSTLY: Scene = Scene { cost: |test| 0.4 + 0.02 * test.rate.unwrap(), ..CHEAP };

struct Trial {
    test: RunSpec,
    is_for_finding: bool,
    took: Duration,
}

struct Timed<'a> {
    search: Search<'a>,
    scene: &'a Scene,
    trials: Vec<Trial>,
}

impl Strategy for Timed<'_> {
    type Error = Failure;

    fn propose(&mut self) -> Result<Option<Proposal>, Failure> {
        self.search.budget.start = Instant::now() - self.trials.iter().map(|trial| trial.took).sum::<Duration>();
        if self.trials.len() < TRIALS_MAX { self.search.propose() } else { Ok(None) }
    }

    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        let test = proposal.test.clone();
        let cpu = Duration::from_millis(test.time_limit_ms).mul_f64((self.scene.cost)(&test));
        let took = cpu * self.scene.crowding;
        let running = self.search.running.get_mut(&test.out).unwrap();
        running.start = Instant::now() - took;
        self.trials.push(Trial { test, is_for_finding: running.task.is_refining(), took });
        if self.scene.is_simulated {
            self.search.observe_cpu(proposal, cpu);
        }
        self.search.observe(proposal, outcome)
    }
}

impl Scene {
    fn search(&self) -> (Stored, Vec<Trial>) {
        let stored = Stored::of("", &[]);
        let nemesis = ["kill", "partition", "pause", "delay", "loss"].map(String::from).into();
        let (variants, _) = variants_of(
            RunSpec::new(Test { nemesis, deterministic: self.is_simulated, ..Test::example() }),
            self.chosen,
        );
        let state = (stored.state(), stored.path().to_owned());
        let user = User(|| false);
        let mut search = Search::new(&variants, Accepted::default(), state, one_job(self.budget), &user).unwrap();
        search.sources.extend(self.source.map(str::to_owned));
        search.list_choices();
        let mut timed = Timed { search, scene: self, trials: Vec::new() };
        Cluster::new(self.system).series().run(&mut timed).unwrap();
        timed.search.save().unwrap();
        (stored, timed.trials)
    }

    /// Returns the mean rate and the mean length in seconds of the trials, without the first five.
    fn means(&self) -> (f64, f64) {
        let trials = &self.search().1[5..];
        let mean = |of: fn(&RunSpec) -> f64| trials.iter().map(|it| of(&it.test)).sum::<f64>() / trials.len() as f64;
        (mean(|test| test.rate.unwrap()), mean(|test| test.time_limit_ms as f64 / 1000.0))
    }
}

/// Shrinking this finding takes many trials, because few parts of the faults show it.
fn fails_under_three_nemeses(test: &RunSpec) -> Made {
    if test.nemesis.len() > 2 { with(&[LOST]) } else { Made::default() }
}

#[test]
fn findings_get_their_share_of_the_budget_and_no_more() {
    for is_simulated in [true, false] {
        let scene =
            Scene { budget: 3 * MINUTE, is_simulated, system: fails_under_three_nemeses, cost: |_| 1.0, ..CHEAP };
        let (stored, trials) = scene.search();
        let spent: Duration = trials.iter().filter(|it| it.is_for_finding).map(|it| it.took).sum();
        let share = scene.budget.mul_f64(TRIAGE_SHARE);
        assert!(spent > share / 3 && spent <= share, "{spent:?}");
        assert!(stored.state().findings.iter().any(|finding| !finding.is_shrunk), "the share was not enough");
    }
}

#[test]
fn triage_never_gets_far_beyond_a_quarter_of_the_time_while_a_fault_is_untried() {
    let system = |test: &RunSpec| Made { never_begun: &["loss"], ..fails_under_three_nemeses(test) };
    let scene = Scene { budget: 6 * MINUTE, system, cost: |_| 1.0, ..CHEAP };
    let (mut elapsed, mut triage) = (Duration::ZERO, Duration::ZERO);
    for trial in scene.search().1 {
        if trial.is_for_finding {
            assert!(4 * triage <= elapsed.max(scene.budget / 4) + Duration::from_secs(1), "{triage:?} of {elapsed:?}");
            triage += trial.took;
        }
        elapsed += trial.took;
    }
    assert!(8 * triage > elapsed && 4 * triage <= scene.budget, "{triage:?} of {elapsed:?}");
}

#[test]
fn plain_faults_come_first_and_then_sources_get_time_by_their_weights() {
    let (stored, trials) = Scene { cost: |_| 0.01, source: None, ..CHEAP }.search();
    assert_eq!(trials[0].test.nemesis, ["kill"]);
    assert_eq!(trials[1].test.nemesis, ["partition", "pause"], "no restart repairs what these have caused");
    assert_eq!(
        Vec::from_iter(stored.state().coverage.plain_faults.keys()),
        ["kill node", "partition node", "pause node"]
    );
    let sources = stored.state().sources;
    let ratio = sources["failovers"].cpu_s / sources["episodes"].cpu_s;
    assert!((1.25..2.25).contains(&ratio) && sources["breadth"].trials == 1, "{sources:?}");
    assert!(trials.iter().any(|trial| trial.test.time_limit_ms > 30_000), "one fault is long");
}

#[test]
fn an_interrupted_trial_does_not_count_as_shrinking() {
    let stored = Stored::of("", &[with(&[LOST])]);
    stored.resume("", |search| {
        let (number, attempt, _) = search.next_attempt().unwrap();
        Made { error: Some(Exit::Interrupted), ..Made::default() }.end(search, Task::Attempt(number, attempt));
        assert!(search.next_attempt().is_none());
    });
    assert_eq!(stored.state().findings[0].replays, None);
}

#[test]
fn shrinking_begins_without_the_faults_that_never_began() {
    let system = |test: &RunSpec| Made {
        violations: Vec::from_iter(test.nemesis.iter().any(|name| name == "kill").then_some(LOST)),
        never_begun: &["partition", "pause", "delay", "loss"],
        ..Made::default()
    };
    let (stored, trials) = Scene { system, is_simulated: false, cost: |_| 1.0, budget: 5 * MINUTE, ..CHEAP }.search();
    let first = trials.iter().position(|trial| trial.is_for_finding).unwrap();
    assert!(trials[first - 1].test.nemesis.len() > 1);
    for trial in trials.iter().filter(|trial| trial.is_for_finding) {
        assert!(trial.test.nemesis.iter().all(|name| name == "kill"), "{:?}", trial.test.nemesis);
    }
    assert_eq!(stored.state().findings[0].title(), "wrong answers (lost) under kill");
}

#[test]
fn costly_trials_get_a_lower_load_and_a_short_budget_also_shortens_them() {
    let (full_rate, full_length) = CHEAP.means();
    let (rate, length) = Scene { budget: 20 * MINUTE, ..COSTLY }.means();
    assert!(rate < 0.6 * full_rate && length > 0.8 * full_length, "{rate} {full_rate} {length} {full_length}");
    let (_, short) = Scene { cost: |_| 1.0, ..COSTLY }.means();
    assert!(short < 0.8 * full_length, "{short} {full_length}");
}

#[test]
fn cheap_trials_keep_their_effort_also_on_a_busy_machine() {
    let loads = |scene: Scene| Vec::from_iter(scene.search().1[..20].iter().map(|trial| trial.test.rate));
    let free = loads(Scene { cost: |_| 0.0, crowding: 1, ..CHEAP });
    assert_eq!(loads(Scene { crowding: 20, budget: 20 * MINUTE, ..CHEAP }), free);
    assert_ne!(loads(Scene { budget: 20 * MINUTE, ..COSTLY }), free);
}

#[test]
fn a_rate_and_a_length_that_the_user_has_chosen_hold_whatever_they_cost() {
    let (_, trials) =
        Scene { chosen: &["rate", "time_limit", "keep_data"], cost: |_| 10.0, source: None, ..CHEAP }.search();
    let usual = RunSpec::example();
    assert!(trials.len() > 5);
    for Trial { test, .. } in trials {
        assert_eq!(
            (test.rate, test.time_limit_ms, test.keep_data),
            (usual.rate, usual.time_limit_ms, KeepData::Always)
        );
    }
}

#[test]
fn a_trial_that_costs_far_more_than_expected_is_cut_short() {
    let stored = Stored::of("", &[]);
    let (variants, _) = variants_of(
        RunSpec::new(Test { deterministic: true, nemesis: vec!["kill".to_owned()], ..Test::example() }),
        &[],
    );
    let user = User(|| false);
    let state = (stored.state(), stored.path().to_owned());
    let mut search = Search::new(&variants, Accepted::default(), state, one_job(8 * MINUTE), &user).unwrap();
    let trial = search.propose().unwrap().unwrap();
    assert_eq!(search.cpu_limit(&trial), Some(MINUTE));
    search.running.clear();
    let cost = Cost { wall: MINUTE, cpu: Duration::from_secs(1) };
    search.checkpoint.costs.note(&crate::search::Trial::new(trial.test, trial.faults), cost, 0);
    let trial = search.propose().unwrap().unwrap();
    assert_eq!(search.cpu_limit(&trial), Some(8 * search.cost(&trial)), "all are slow");
}

#[test]
fn the_verdict_counts_the_trials_that_were_cut_short_and_needs_most_others() {
    fn cut_if(is_cut: bool) -> Made {
        Made { obstacles: Obstacles { interrupted: is_cut, ..Obstacles::default() }, ..Made::default() }
    }
    let verdict = |system| Scene { system, cost: |_| 0.5, ..CHEAP }.search().0.state().verdict();
    let (exit, reason) = verdict(|test| cut_if(test.seed.is_multiple_of(4)));
    assert!(exit == Exit::Valid && reason.contains("too much CPU time"), "{reason}");
    let (exit, reason) = verdict(|test| cut_if(!test.seed.is_multiple_of(4)));
    assert!(exit == Exit::Nothing && reason.contains("gave no verdict"), "{reason}");
}

/// Returns a search of 30 s with one clean trial, which has tried these of five nemeses.
fn having_tried(nemeses: &[&str]) -> Stored {
    let stored = Stored::of("", &[Made::default()]);
    let mut state = stored.state();
    for kind in ["kill", "pause", "power torn", "power whole", "delay", "loss"] {
        let tried = u64::from(nemeses.contains(&kind));
        state.coverage.faults.insert(kind.to_owned(), Tally { tried, worked: tried });
    }
    state.spent_s = 30.0;
    state.seed = nemeses.len() as u64;
    state.save(stored.path()).unwrap();
    stored
}

#[test]
fn a_search_without_time_for_most_nemeses_names_the_budget_that_it_needs() {
    let (two, one) = (having_tried(&["kill", "pause"]), having_tried(&["kill"]));
    for stored in [&two, &Stored::merged(&[&two, &one])] {
        let (exit, reason) = stored.state().verdict();
        assert_eq!(exit, Exit::Nothing);
        assert!(
            reason.starts_with("the budget is too short: 3 of 5 nemeses had too few tries; a verdict needs 1m15s"),
            "{reason}"
        );
    }
    assert_eq!(Stored::merged(&[&two, &having_tried(&["power torn"])]).ends().0, 0, "the slices have tried most");
}

#[test]
fn a_search_with_chosen_sources_does_not_blame_its_budget_alone() {
    let mut state = having_tried(&["kill", "pause"]).state();
    state.gaps.add(Gap::ChosenSources { sources: vec!["crash-points".to_owned()] }, 1);
    let (exit, reason) = state.verdict();
    assert_eq!(exit, Exit::Nothing);
    assert!(reason.starts_with("3 of 5 nemeses had too few tries; search without --sources"), "{reason}");
}

#[test]
fn nemeses_that_no_trial_can_have_are_no_lack_of_time() {
    let mut state = having_tried(&["kill"]).state();
    state.account.passed = 6;
    let (exit, reason) = state.verdict();
    assert!(exit == Exit::Valid && reason.contains("delay, loss, pause, power were not tested"), "{reason}");
}
