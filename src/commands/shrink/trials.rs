//! Runs trials: short tests of a candidate, several at the same time and without reports.

use crate::{
    Failure,
    commands::carry_out::{results, series},
    exit::Exit,
};
use harness::{
    nemesis::PlannedFault,
    series::{Keep, Outcome, Proposal, Series},
    shrink::{Batch, Scenario, Step, Symptom, Tempo, Trial, TrialRunner},
    statistics::Rate,
    test::Test,
};
use plan::config::Span;
use reports::{text::plural, wrap::beside};
use std::{
    collections::BTreeMap,
    fs,
    path::PathBuf,
    time::{Duration, Instant},
};

/// The runner of trials.
pub struct Trials {
    series: Series,
    /// The settings that all trials share.
    test: Test,
    /// For each scenario that may be the result, the last run that showed a symptom.
    pub shown: Vec<(Scenario, PathBuf)>,
    /// The trials that showed no wanted symptom, by their exit code: how many there were, and the reason of the last one.
    failures: BTreeMap<u8, (u64, String)>,
}

impl Trials {
    /// Creates a runner that looks for the `wanted` symptoms. Without a number of jobs, it measures the first trial.
    pub fn new(test: Test, wanted: Vec<Symptom>, jobs: Option<usize>, budget: Duration) -> Result<Trials, Failure> {
        let mut series = series(Keep::FirstFinding, 1)?;
        (series.jobs, series.budget, series.is_verbose) = (jobs, budget, false);
        series.wanted = Box::new(move |symptom| wanted.contains(symptom));
        Ok(Trials { series, test, shown: Vec::new(), failures: BTreeMap::new() })
    }

    /// Returns a line for each way in which trials have ended without a wanted symptom.
    pub fn failures(&self) -> String {
        let line =
            |(count, reason): &(u64, String)| beside(&format!("  {}: ", plural(*count, "trial", "trials")), reason);
        self.failures.values().map(line).collect()
    }

    /// Notes why a trial has not shown a wanted symptom. The first one that could not show it is reported at once.
    fn note_failure(&mut self, Outcome { exit, reason, .. }: Outcome) {
        let (count, last) = self.failures.entry(exit.code()).or_default();
        if *count == 0 && ![Exit::Valid, Exit::Violation, Exit::Interrupted].contains(&exit) {
            eprint!("{}", beside("a trial failed: ", &reason));
        }
        (*count, *last) = (*count + 1, reason);
    }

    /// Removes the run of a scenario, if one is kept. If that fails, it is removed with its parent folder at the end.
    fn forget(&mut self, scenario: &Scenario) {
        self.shown.extract_if(.., |(known, _)| known == scenario).for_each(|(_, run)| drop(fs::remove_dir_all(run)));
    }
}

impl TrialRunner for Trials {
    type Error = Failure;

    fn try_out(&mut self, scenario: &Scenario, count: usize) -> Result<Batch, Failure> {
        let (start, count, mut trials) = (Instant::now(), count.min(self.series.jobs.unwrap_or(1)), Vec::new());
        let proposal = Proposal::new("trial", (test(&self.test, scenario), scenario.faults.clone()));
        let outcomes = self.series.run_all(vec![proposal; count], &mut |outcome| match results(outcome) {
            // The clusters may have kept each other from starting.
            Err(failure) if count > 1 && failure.exit == Exit::Trouble => Ok(()),
            results => results.map(|results| trials.push(Trial { shown: Symptom::all(results).into_iter().collect() })),
        })?;
        let have_all_started = trials.len() == outcomes.len();
        for outcome in outcomes {
            if let Some(run) = outcome.folder {
                self.forget(scenario);
                self.shown.push((scenario.clone(), run));
            } else if outcome.symptom.is_none() {
                self.note_failure(outcome);
            }
        }
        if self.series.is_interrupted() {
            trials.clear();
        } else if !have_all_started {
            self.series.jobs = Some(count / 2);
            if trials.is_empty() {
                trials = self.try_out(scenario, count)?.trials;
            }
        }
        Ok(Batch { trials, cost: start.elapsed() })
    }

    fn are_nodes_alike(&self) -> bool {
        self.test.roles.len() <= 1
    }

    fn tempo(&self) -> Tempo {
        Tempo::of(self.test.fail_over())
    }

    fn tell(&mut self, step: &Step) {
        if !step.is_accepted {
            self.forget(&step.scenario);
        }
        let sign = if step.is_accepted { '✓' } else { '·' };
        let Rate { shown, trials } = step.rate;
        let (spent, change) = (step.spent.as_secs_f64(), &step.change);
        eprintln!("{spent:>7.1} s  {sign} {change:<34} shown in {shown} of {trials:<2}  {}", size(&step.scenario));
    }
}

/// Returns the test for a scenario, with all other settings from `template`.
pub fn test(template: &Test, scenario: &Scenario) -> Test {
    Test {
        nemesis: PlannedFault::families(&scenario.faults),
        nodes: scenario.nodes,
        concurrency: scenario.clients,
        rate: scenario.rate,
        time_limit_ms: scenario.time_limit_ns.div_ceil(1_000_000),
        ..template.clone()
    }
}

/// Returns the size of a scenario as text, such as `3 faults · 5 nodes · 10 clients · 500/s · 2s300ms`.
pub fn size(scenario: &Scenario) -> String {
    let faults = scenario.faults.len();
    let plural = if faults == 1 { "" } else { "s" };
    let rate = scenario.rate.map_or("any rate".to_owned(), |rate| format!("{rate}/s"));
    let limit = Span(Duration::from_nanos(scenario.time_limit_ns));
    format!("{faults} fault{plural} · {} nodes · {} clients · {rate} · {limit}", scenario.nodes, scenario.clients)
}
