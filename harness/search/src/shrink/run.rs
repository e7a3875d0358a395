//! Shrinks a recorded run: chooses the symptoms and the starts, and keeps a run of the result.

use super::{
    Controls, Ending, NeededFeatures, Scenario, Settings, Shrunk, Symptom, Tempo, TrialRunner,
    features::FeatureReduction, pause_trials::PauseTrials, pauses, shrink, trials::Trials,
};
use crate::{
    checker::Results,
    exit::Failure,
    nearest,
    nemesis::PlannedFault,
    parallel,
    replays::Replays,
    series::{JOBS_MAX, Series},
    store::{RunDir, replace_json},
    system::Profile,
    test::RunSpec,
    verdict::{Accusation, Evidence},
};
use std::{collections::BTreeMap, fs, path::Path, time::Duration};

/// Up to this number of operations per second, a cluster leaves its processor partly idle.
const CALM: f64 = 1000.0;
/// The default budget for the own store.
const BUDGET: Duration = Duration::from_secs(120);

/// The greatest share of the budget for reducing pauses.
const PAUSES_SHARE: f64 = 0.8;
/// The same for removing features.
const FEATURES_SHARE: f64 = 0.6;

/// The shrinking of a recorded run.
#[derive(Clone)]
pub struct Shrinking {
    /// The settings that all trials share.
    pub test: RunSpec,
    pub wanted: Vec<Symptom>,
    pub budget: Duration,
    /// The number of trials that run at the same time, or `None` if the cost of a cluster has to be measured first.
    pub jobs: Option<usize>,
    /// The result for the features, if the run has any.
    pub features: Option<NeededFeatures>,
    /// Only violations of the same bug count, also among the wanted symptoms.
    bug: Accusation,
    starts: Vec<Scenario>,
    seen_ns: Option<u64>,
}

/// The result with a run that shows its symptom. Or else each way in which trials have ended: their number, and the reason
/// of the last one.
type Found = Result<(Shrunk, Option<RunDir>), Vec<(u64, String)>>;

impl Shrinking {
    /// Prepares for a run with these faults: with targets that are chosen anew, and with the recorded ones.
    ///
    /// # Errors
    /// If the run shows no violation, or none of the given property.
    pub fn new(
        (mut test, profile): (RunSpec, &Profile),
        faults: [Vec<PlannedFault>; 2],
        (folder, results): (&Path, &Results),
        property: Option<&str>,
    ) -> Result<Shrinking, String> {
        let evidence = Evidence::read(&RunDir::new(folder), results);
        let shown = violations(&evidence, (folder, results), property)?;
        let (bug, seen_ns) = (shown[0].clone(), shown.iter().filter_map(|it| it.time).min());
        let mut wanted = Vec::new();
        for symptom in shown.iter().map(|it| it.symptom()) {
            if !wanted.contains(&symptom) {
                wanted.push(symptom);
            }
        }
        // A trial of a search comes back for certain if nothing is changed, so that is tried before any part of it.
        let seen_ns = seen_ns.filter(|_| !test.is_cued());
        if profile.recovers_in_fail_over && !test.is_cued() && !wanted.iter().any(Symptom::is_of_recovery) {
            test.recovery_ms = test.recovery_ms.min(test.fail_over().as_millis() as u64);
        }
        let each = if !test.deterministic && test.rate.is_some_and(|rate| rate <= CALM) { 2 } else { 1 };
        let jobs = (profile.is_light || test.deterministic).then(|| JOBS_MAX.min(each * parallel::threads()));
        let budget = Tempo::of(test.fail_over()).scaled(BUDGET);
        Ok(Shrinking {
            starts: starts(&test, faults, seen_ns),
            test,
            wanted,
            bug,
            budget,
            jobs,
            seen_ns,
            features: None,
        })
    }

    /// Returns the scenario of the recorded run.
    pub fn whole(&self) -> &Scenario {
        &self.starts[self.starts.len() - 1]
    }

    fn trials(&mut self, folder: &Path, mut series: Series, tell_failure: fn(&str)) -> Trials {
        self.test.out = folder.join("trials");
        series.jobs = self.jobs;
        series.budget = self.budget;
        Trials {
            replays: Replays::new(series),
            test: self.test.clone(),
            bug: self.bug.clone(),
            wanted: self.wanted.clone(),
            shown: Vec::new(),
            failures: BTreeMap::new(),
            tell_failure,
            tried: Vec::new(),
        }
    }

    /// Reduces only the pauses inside of the code, and keeps the result as `run` in this folder. Returns whether there is one.
    ///
    /// # Errors
    /// As for [`Shrinking::run`].
    #[doc(hidden)]
    pub fn reduce_pauses(&mut self, folder: &Path, series: Series) -> Result<bool, Failure> {
        fs::create_dir_all(folder.join("trials")).map_err(Failure::trouble)?;
        let mut trials = self.trials(folder, series, |_| {});
        let mut replays = PauseTrials::new(&mut trials, self.budget);
        replays.controls = Some(Controls::default());
        let reduced = pauses::reduce(self.whole(), &mut replays)?;
        replace_json(&folder.join(Controls::FILE), &replays.controls).map_err(Failure::trouble)?;
        let reduced = reduced.filter(|_| !trials.replays.series.is_interrupted());
        let replay = reduced.and_then(|reduced| trials.take_witness(&reduced.scenario));
        let run = replay.map(|replay| replay.keep_as(&folder.join("run"))).transpose().map_err(Failure::trouble)?;
        fs::remove_dir_all(&self.test.out).map_err(Failure::trouble)?;
        Ok(run.is_some())
    }

    /// Runs the trials in this new folder, which is removed if there is no result. `tell_failure` gets the reason of the
    /// first trial of each kind that could not show a symptom.
    ///
    /// # Errors
    /// If a trial cannot be run, or the folder cannot be changed.
    pub fn run(&mut self, folder: &Path, series: Series, tell_failure: fn(&str)) -> Result<Found, Failure> {
        let mut trials = self.trials(folder, series, tell_failure);
        let (spent, count) = self.remove_features(&mut trials)?;
        let budget = self.budget.saturating_sub(spent);
        let Some(mut shrunk) = self.reduce(&mut trials, budget)? else {
            trials.shown.clear();
            fs::remove_dir_all(folder).map_err(Failure::trouble)?;
            return Ok(Err(trials.failures.into_values().collect()));
        };
        let replay = trials.take_witness(&shrunk.scenario);
        shrunk.spent += spent;
        shrunk.trials += count;
        // The search takes any trial that does not begin for an interruption.
        if shrunk.ending == Ending::Interrupted && !trials.replays.series.is_interrupted() {
            shrunk.ending = Ending::Budget;
        }
        if let Some(replay) = &replay {
            self.test.seed = replay.proposal.test.seed;
            self.test.branch_seed = replay.proposal.test.branch_seed;
        }
        let run = replay.map(|replay| replay.keep_as(&folder.join("run"))).transpose().map_err(Failure::trouble)?;
        fs::remove_dir_all(&self.test.out).map_err(Failure::trouble)?;
        Ok(Ok((shrunk, run)))
    }

    /// Returns the time and the number of its trials.
    fn remove_features(&mut self, trials: &mut Trials) -> Result<(Duration, u32), Failure> {
        let mut reduction = FeatureReduction::new(&self.test.features);
        let mut spent = Duration::ZERO;
        while let Some(features) = reduction.next().filter(|_| spent < self.budget.mul_f64(FEATURES_SHARE)) {
            trials.test.features.clone_from(&features);
            trials.test.fail_fast |= !self.test.deterministic;
            let batch = trials.try_out(self.whole(), 1)?;
            spent += batch.cost;
            if batch.trials.is_empty() {
                break;
            }
            let shown = trials.shown.pop().map(|(_, replay)| replay.proposal.test.clone());
            let sign = if shown.is_some() { '✓' } else { '·' };
            let names = if features.is_empty() { "no feature".to_owned() } else { features.join(", ") };
            trials.replays.series.host.say(&format!("{:>7.1} s  {sign} with {names}", spent.as_secs_f64()));
            if let (true, Some(test)) = (reduction.end(&features, shown.is_some()), shown) {
                (self.test.seed, self.test.branch_seed) = (test.seed, test.branch_seed);
                self.test.features = features;
            }
            self.features = Some(reduction.result());
        }
        trials.test = self.test.clone();
        trials.tried.clear();
        Ok((spent, reduction.trials() as u32))
    }

    fn reduce(&self, trials: &mut Trials, budget: Duration) -> Result<Option<Shrunk>, Failure> {
        let mut starts = self.starts.clone();
        let mut settings = Settings { budget, side_by_side: self.jobs.unwrap_or(JOBS_MAX), seen_ns: self.seen_ns };
        if pauses::has_pauses(self.whole()) {
            let mut replays = PauseTrials::new(trials, budget.mul_f64(PAUSES_SHARE));
            if let Some(reduced) = pauses::reduce(self.whole(), &mut replays)? {
                starts = vec![reduced.scenario];
                settings.seen_ns = None;
            }
            settings.budget = budget.saturating_sub(replays.spent());
        }
        shrink(&starts, &self.wanted, settings, trials)
    }
}

/// Returns the violations of the bug to shrink, at least one. It is the bug for which a search has kept the run, or else
/// the one that the run's verdict names.
fn violations<'a>(
    evidence: &'a Evidence,
    (folder, results): (&Path, &Results),
    property: Option<&str>,
) -> Result<Vec<&'a Accusation>, String> {
    let mut all = evidence.standing();
    if all.is_empty() {
        return Err(format!("{} shows no violation that could be shrunk: {}", folder.display(), results.reason));
    }
    if let Some(property) = property {
        let known = nearest(property, all.iter().map(|it| it.property.as_str()));
        all.retain(|it| it.property == property);
        if all.is_empty() {
            return Err(format!("--property {property}: the run does not show that it is violated{known}"));
        }
    }
    let bug = evidence.subject(&RunDir::new(folder)).filter(|subject| all.contains(subject)).unwrap_or(all[0]);
    Ok([bug].into_iter().chain(all.into_iter().filter(|it| it.is_same_bug(bug))).collect())
}

/// Returns the scenarios from which the search may start, the best first. The first ones contain only the faults before
/// the violation: one selects the targets by role, such as the leader, again, and one uses the recorded nodes. The last
/// one contains all faults.
fn starts(test: &RunSpec, faults: [Vec<PlannedFault>; 2], seen_ns: Option<u64>) -> Vec<Scenario> {
    let time_limit_ns = test.time_limit_ms * 1_000_000;
    let whole =
        |faults| Scenario { faults, nodes: test.nodes, clients: test.concurrency, rate: test.rate, time_limit_ns };
    let [roles, names] = faults.map(whole);
    if test.is_cued() {
        return vec![names];
    }
    let [roles, names] = [roles.rounded(), names.rounded()];
    let seen_ns = seen_ns.filter(|seen_ns| *seen_ns < time_limit_ns);
    let cut = |scenario| seen_ns.map(|seen_ns| Tempo::of(test.fail_over()).until_seen(scenario, seen_ns));
    let mut starts = Vec::new();
    for start in [cut(&roles), cut(&names), Some(roles)].into_iter().flatten() {
        if !starts.contains(&start) {
            starts.push(start);
        }
    }
    starts
}
