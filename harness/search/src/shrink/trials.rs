//! Runs trials: short tests of a candidate, several at the same time and without reports.

use super::{Batch, Scenario, Step, Symptom, Tempo, Trial, TrialRunner};
use crate::{
    exit::{Exit, Failure},
    series::{Outcome, Proposal, Series},
    statistics::Rate,
    store::RunDir,
    test::RunSpec,
    verdict::{Accusation, Evidence},
};
use std::{collections::BTreeMap, fs, path::PathBuf, time::Instant};

/// The runner of trials.
pub struct Trials {
    pub series: Series,
    /// The settings that all trials share.
    pub test: RunSpec,
    pub bug: Accusation,
    pub wanted: Vec<Symptom>,
    /// For each scenario that may be the result, the last run that showed a symptom.
    pub shown: Vec<(Scenario, PathBuf)>,
    /// The trials that showed no wanted symptom, by their exit code: how many there were, and the reason of the last one.
    pub failures: BTreeMap<u8, (u64, String)>,
    pub tell_failure: fn(&str),
    /// The scenario of each deterministic trial so far.
    pub tried: Vec<Scenario>,
}

/// Returns the wanted symptoms with which a run shows the bug.
fn shown(evidence: &Evidence, bug: &Accusation, wanted: &[Symptom]) -> Trial {
    let of_bug = evidence.standing().into_iter().filter(|it| it.is_same_bug(bug) && wanted.contains(&it.symptom()));
    // The earliest violation of a symptom is inserted last.
    Trial { shown: of_bug.rev().map(|it| (it.symptom(), it.time)).collect() }
}

impl Trials {
    /// Notes why a trial has not shown a wanted symptom. The first one that could not show it is reported at once.
    fn note_failure(&mut self, Outcome { exit, reason, .. }: Outcome) {
        let (count, last) = self.failures.entry(exit.code()).or_default();
        if *count == 0 && ![Exit::Valid, Exit::Violation, Exit::Interrupted].contains(&exit) {
            (self.tell_failure)(&reason);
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
        let propose = |_| {
            let mut test = self.test.with(|base| scenario.test(&base));
            // With the first seed, a simulation begins like the recorded one. Its second use would only repeat a trial.
            if test.deterministic {
                let others = if self.tried.contains(scenario) { self.tried.len() } else { 0 };
                test.seed = test.seed.wrapping_add(others as u64);
                self.tried.push(scenario.clone());
            }
            Proposal::new("trial", (test, scenario.faults.clone()))
        };
        let proposals = (0..count).map(propose).collect();
        let mut ended = Vec::new();
        self.series.run_all(proposals, &mut |outcome| {
            ended.push(outcome.clone());
            Ok::<_, Failure>(())
        })?;
        let proposed = ended.len();
        for outcome in ended {
            let results = match outcome.judged() {
                // The clusters may have kept each other from starting.
                Err(failure) if count > 1 && failure.exit == Exit::Trouble => {
                    self.note_failure(outcome);
                    continue;
                }
                results => results?,
            };
            let run = RunDir::new(outcome.folder.clone().unwrap_or_default());
            let trial = shown(&Evidence::read(&run, results), &self.bug, &self.wanted);
            if trial.shown.is_empty() {
                let _removed_in_the_end = fs::remove_dir_all(run.path());
                self.note_failure(outcome);
            } else {
                self.forget(scenario);
                self.shown.push((scenario.clone(), run.path().to_owned()));
            }
            trials.push(trial);
        }
        let have_all_started = trials.len() == proposed;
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

    fn is_exact(&self) -> bool {
        self.test.deterministic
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
        let line = format!("{spent:>7.1} s  {sign} {change:<34} shown in {shown} of {trials:<2}  {}", step.scenario);
        self.series.host.say(&line);
    }
}
