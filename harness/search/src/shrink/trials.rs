//! Runs trials: short tests of a candidate, several at the same time and without reports.

use super::{Batch, Scenario, Step, Symptom, Tempo, Trial, TrialRunner};
use crate::{
    exit::{Exit, Failure},
    replays::{Replay, Replays},
    series::{Outcome, Proposal},
    simulation::Variation,
    statistics::Rate,
    test::RunSpec,
    verdict::{Accusation, Evidence},
};
use std::{collections::BTreeMap, time::Instant};

/// The runner of trials.
pub struct Trials {
    pub replays: Replays,
    /// The settings that all trials share.
    pub test: RunSpec,
    pub bug: Accusation,
    pub wanted: Vec<Symptom>,
    /// For each scenario that may be the result, the last run that showed a symptom.
    pub shown: Vec<(Scenario, Replay)>,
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
    fn note_failure(&mut self, Outcome { exit, reason, .. }: &Outcome) {
        let (count, last) = self.failures.entry(exit.code()).or_default();
        if *count == 0 && ![Exit::Valid, Exit::Violation, Exit::Interrupted].contains(exit) {
            (self.tell_failure)(reason);
        }
        (*count, *last) = (*count + 1, reason.clone());
    }

    fn forget(&mut self, scenario: &Scenario) {
        self.shown.retain(|(known, _)| known != scenario);
    }

    pub fn proposal(&self, scenario: &Scenario) -> Proposal {
        Proposal::new("trial", (self.test.with(|base| scenario.test(&base)), scenario.faults.clone()))
    }

    /// With the first seed, a simulation begins like the recorded one. Its second use would only repeat a trial.
    fn next_proposal(&mut self, scenario: &Scenario) -> Proposal {
        let mut proposal = self.proposal(scenario);
        let test = &mut proposal.test;
        if self.tried.contains(scenario) {
            let others = self.tried.len() as u64;
            if test.is_cued() {
                test.branch_seed = Some(test.branch_seed.unwrap_or(0).wrapping_add(others));
            } else {
                test.seed = test.seed.wrapping_add(others);
            }
        }
        if test.deterministic {
            self.tried.push(scenario.clone());
        }
        proposal
    }

    /// Keeps the run if it shows a symptom.
    pub fn judge(&mut self, scenario: &Scenario, replay: Replay) -> Result<Trial, Failure> {
        let trial = shown(&Evidence::read(&replay.run(), replay.outcome.judged()?), &self.bug, &self.wanted);
        if replay.outcome.is_interrupted() && replay.proposal.test.deterministic {
            // No run can repeat it.
            return Ok(Trial::default());
        }
        if trial.shown.is_empty() {
            self.note_failure(&replay.outcome);
        } else {
            self.forget(scenario);
            self.shown.push((scenario.clone(), replay));
        }
        Ok(trial)
    }

    /// Returns the last run that has shown a symptom with this scenario, and deletes the others.
    pub fn take_witness(&mut self, scenario: &Scenario) -> Option<Replay> {
        self.shown.drain(..).find(|(known, _)| known == scenario).map(|(_, replay)| replay)
    }
}

impl TrialRunner for Trials {
    type Error = Failure;

    fn try_out(&mut self, scenario: &Scenario, count: usize) -> Result<Batch, Failure> {
        let start = Instant::now();
        let count = count.min(self.replays.series.jobs.unwrap_or(1));
        let proposals = (0..count).map(|_| self.next_proposal(scenario)).collect();
        let ended = self.replays.run_all(proposals, &Variation::None);
        let proposed = ended.len();
        let mut trials = Vec::new();
        for replay in ended {
            // The clusters may have kept each other from starting.
            let may_be_crowded = count > 1 && replay.outcome.exit == Exit::Trouble;
            if replay.outcome.results.is_none() && (may_be_crowded || replay.outcome.is_interrupted()) {
                self.note_failure(&replay.outcome);
            } else {
                trials.push(self.judge(scenario, replay)?);
            }
        }
        let have_all_started = trials.len() == proposed;
        if self.replays.series.is_interrupted() {
            trials.clear();
        } else if !have_all_started {
            self.replays.series.jobs = Some(count / 2);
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
        self.replays.series.host.say(&line);
    }
}
