//! Runs trials: short tests of a candidate, several at the same time and without reports.

use super::cost::Meter;
use crate::{Failure, commands::carry_out::carry_out_quietly, config::Span, exit::Exit, plan};
use harness::{
    checker::Results,
    shrink::{Batch, Scenario, Step, Symptom, Tempo, Trial, TrialRunner},
    statistics::Rate,
    store::RunDir,
    test::Test,
};
use reports::{text::plural, wrap::beside};
use std::{
    collections::BTreeMap,
    fs,
    time::{Duration, Instant},
};
use tokio::{runtime::Runtime, sync::watch, task::JoinSet};

/// The runner of trials.
pub struct Trials<'a> {
    runtime: &'a Runtime,
    /// The settings that all trials share.
    test: Test,
    /// The symptoms to look for.
    pub wanted: Vec<Symptom>,
    interrupt: watch::Receiver<bool>,
    /// For each scenario that may be the result, the last run that showed a symptom. The others are removed, because
    /// there are many.
    shown: Vec<(Scenario, RunDir)>,
    /// The number of trials that run at the same time; `None` until the first one has been measured.
    jobs: Option<usize>,
    /// The trials that showed no wanted symptom, by their exit code: how many there were, and the reason of the last one.
    failures: BTreeMap<u8, (u64, String)>,
}

impl<'a> Trials<'a> {
    pub fn new(
        runtime: &'a Runtime,
        test: Test,
        wanted: Vec<Symptom>,
        jobs: Option<usize>,
        interrupt: watch::Receiver<bool>,
    ) -> Trials<'a> {
        Trials { runtime, test, wanted, interrupt, shown: Vec::new(), jobs, failures: BTreeMap::new() }
    }

    pub fn is_interrupted(&self) -> bool {
        *self.interrupt.borrow()
    }

    /// Returns the last run of each scenario that showed one of the wanted symptoms.
    pub fn into_shown(self) -> Vec<(Scenario, RunDir)> {
        self.shown
    }

    /// Returns a line for each way in which trials have ended without a wanted symptom.
    pub fn failures(&self) -> String {
        let line =
            |(count, reason): &(u64, String)| beside(&format!("  {}: ", plural(*count, "trial", "trials")), reason);
        self.failures.values().map(line).collect()
    }

    /// Notes why a trial has not shown a wanted symptom. The first one that could not show it is reported at once.
    fn note_failure(&mut self, exit: Exit, reason: String) {
        let (count, last) = self.failures.entry(exit.code()).or_default();
        if *count == 0 && ![Exit::Valid, Exit::Violation, Exit::Interrupted].contains(&exit) {
            eprint!("{}", beside("a trial failed: ", &reason));
        }
        (*count, *last) = (*count + 1, reason);
    }

    /// Keeps the run if it shows a wanted symptom, in place of an earlier one of the same scenario. Otherwise, removes
    /// the run.
    fn keep(&mut self, scenario: &Scenario, trial: &Trial, results: Results, run: RunDir) {
        if self.wanted.iter().any(|symptom| trial.shown.contains_key(symptom)) {
            self.forget(scenario);
            self.shown.push((scenario.clone(), run));
        } else {
            self.note_failure(Exit::from_code(results.exit_code), results.reason);
            remove(&run);
        }
    }

    /// Removes the run of a scenario, if one is kept.
    fn forget(&mut self, scenario: &Scenario) {
        self.shown.extract_if(.., |(known, _)| known == scenario).for_each(|(_, run)| remove(&run));
    }
}

fn remove(run: &RunDir) {
    // If the folder cannot be removed now, it is removed with its parent folder at the end.
    let _ = fs::remove_dir_all(run.path());
}

impl TrialRunner for Trials<'_> {
    type Error = Failure;

    fn try_out(&mut self, scenario: &Scenario, count: usize) -> Result<Batch, Failure> {
        let (start, meter) = (Instant::now(), Meter::start());
        let (test, count) = (test(&self.test, scenario), count.min(self.jobs.unwrap_or(1)));
        let runs = self.runtime.block_on(async {
            let mut running = JoinSet::new();
            for _ in 0..count {
                let interrupt = self.interrupt.clone();
                running.spawn(carry_out_quietly(test.clone(), scenario.faults.clone(), interrupt));
            }
            running.join_all().await
        });
        let mut trials = Vec::new();
        for run in runs {
            match run {
                Ok((results, run)) => {
                    let trial = Trial { shown: Symptom::all(&results).into_iter().collect() };
                    self.keep(scenario, &trial, results, run);
                    trials.push(trial);
                }
                // The clusters may have kept each other from starting.
                Err(failure) if count > 1 && failure.exit == Exit::Trouble => {
                    self.note_failure(failure.exit, failure.to_string());
                    self.jobs = Some(count / 2);
                }
                Err(failure) => return Err(failure),
            }
        }
        if self.jobs.is_none() {
            let jobs = *self.jobs.insert(meter.jobs(scenario.nodes));
            eprintln!("{} at a time, by what the first one cost (--jobs)", plural(jobs as u64, "trial", "trials"));
        }
        if trials.is_empty() && !self.is_interrupted() {
            return self.try_out(scenario, count).map(|batch| Batch { cost: start.elapsed(), ..batch });
        }
        if self.is_interrupted() {
            trials.clear();
        }
        Ok(Batch { trials, cost: start.elapsed() })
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
        nemesis: plan::families(&scenario.faults),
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
