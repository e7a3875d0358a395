//! Lets the sources learn from a trial, and counts it for the source that has proposed it.

use super::{
    Search, Trial,
    calibration::{fail_over_in, restart_in, success_times},
    checked::Checked,
    cost::Cost,
    judge::Judged,
    scheduler::Open,
    sources::Ended,
    task::Task,
    worlds::record,
};
use crate::{
    exit::Failure,
    nemesis::Sighting,
    points::Recording,
    series::{Outcome, Proposal},
    span::Span,
    store::{RunDir, read_json},
    test::RunSpec,
};
use simulator::Observations;
use std::{fs::OpenOptions, io::Write, path::Path};

/// The names under which the trials without a source are counted.
const CALIBRATION: &str = "calibration";
const TRIAGE: &str = "triage";
const LOG: &str = "trials.jsonl";

/// A trial that has ended, before it is judged.
pub(super) struct Finished<'a> {
    pub proposal: &'a Proposal,
    pub outcome: &'a Outcome,
    pub run: &'a Path,
    pub recording: Recording,
    pub cost: Cost,
}

impl Search<'_> {
    fn open_trial(&self, task: &Task, test: &RunSpec) -> Option<&Open> {
        self.checkpoint.schedulers.get(&self.variants.of(&test.variant).id)?.open(task.number()?)
    }

    fn source_of(&self, task: &Task, test: &RunSpec) -> String {
        let other = if matches!(task, Task::Measure { .. }) { CALIBRATION } else { TRIAGE };
        self.open_trial(task, test).map_or(other, |open| &open.source).to_owned()
    }

    /// Returns the source for which a finding of this trial counts. A confirmation counts for the trial that it repeats.
    pub(super) fn finder_of(&self, task: &Task, test: &RunSpec) -> String {
        let earlier = match task {
            Task::Longer(source) => Some(source.clone()),
            Task::Confirm(state) => Some(state.source.clone()),
            Task::Replay { number, .. } => {
                self.state.doubts.iter().find(|it| it.number == *number).and_then(|it| it.source.clone())
            }
            _ => None,
        };
        earlier.unwrap_or_else(|| self.source_of(task, test))
    }

    /// Counts a trial for its source, and adds it to the log.
    pub(super) fn log(
        &mut self,
        task: &Task,
        Finished { proposal, outcome, cost, .. }: &Finished<'_>,
    ) -> Result<(), Failure> {
        let test = &proposal.test;
        let source = self.source_of(task, test);
        let line = serde_json::json!({
            "source": source,
            "variant": test.variant,
            "seed": test.seed,
            "branch_seed": test.branch_seed,
            "workload": test.workload,
            "features": test.features,
            "faults": Vec::from_iter(proposal.faults.iter().map(|fault| fault.kind.full_name())),
            "time_limit_ms": test.time_limit_ms,
            "exit_code": outcome.exit.code(),
            "fingerprint": record(outcome).and_then(|record| Some(record.fingerprint?.hash)),
        });
        let row = self.state.sources.entry(source).or_default();
        row.trials += 1;
        row.wall_s += cost.wall.as_secs_f64();
        row.cpu_s += cost.cpu.as_secs_f64();
        let log = OpenOptions::new().create(true).append(true).open(self.folder.join(LOG));
        log.and_then(|mut log| log.write_all(format!("{line}\n").as_bytes())).map_err(Failure::trouble)
    }

    /// Shows a trial to the sources of its variant. Those of triage only repeat known faults.
    pub(super) fn learn_from(
        &mut self,
        task: &Task,
        finished: &Finished<'_>,
        judged: &Judged,
        checked: Checked,
    ) -> Result<(), Failure> {
        let Finished { proposal: proposal @ Proposal { test, faults, .. }, outcome, recording, .. } = finished;
        let run = RunDir::new(finished.run);
        let observations: Observations = read_json(&run.observations()).unwrap_or_default();
        self.note_functions(&run, &observations).map_err(Failure::trouble)?;
        let space = self.variants.of(&test.variant);
        if !matches!(task, Task::Explore { .. } | Task::Measure { .. })
            || space.usual.deterministic != test.deterministic
        {
            return Ok(());
        }
        let prefix_ns = self.open_trial(task, test).and_then(|open| open.trial.prefix_ns);
        let trial = Trial { test: test.clone(), faults: faults.clone(), is_bearable: task.is_bearable(), prefix_ns };
        let cost = self.counted(finished.cost, outcome);
        if test.deterministic && test.walk.is_none() && !trial.pauses_threads() && !cost.cpu.is_zero() {
            self.checkpoint.costs.note(&trial, cost, observations.start_percent);
        }
        let is_usual = judged.is_clean && trial.is_bearable && test.fail_over() == space.usual.fail_over();
        if let Some(profile) = self.state.profile.as_mut().filter(|profile| !profile.is_measured && is_usual)
            && let Some(time) = fail_over_in(proposal, outcome)
        {
            profile.fail_over = Span(time);
            profile.is_measured = true;
        }
        if let Some(profile) = self.state.profile.as_mut().filter(|profile| profile.restart.is_none() && is_usual) {
            profile.restart = restart_in(outcome).map(Span);
        }
        // The last lines of a node that has crashed would lead later trials to the same crash.
        let events: Vec<Sighting> =
            if judged.has_crash { Vec::new() } else { read_json(&run.events()).unwrap_or_default() };
        let has_points = !recording.passings.is_empty() || !recording.sendings.is_empty();
        let successes = if has_points { success_times(outcome) } else { Vec::new() };
        let is_repeatable = judged.is_clean && test.pacing.is_none() && !trial.pauses_threads();
        let ended = Ended {
            space,
            trial: &trial,
            number: task.number(),
            is_own: false,
            in_corpus: None,
            outcome,
            checked,
            events: &events,
            successes: &successes,
            recording,
            observations: &observations,
            cost: if test.deterministic { cost.cpu } else { cost.wall },
            now_s: self.budget.now_s(),
        };
        self.checkpoint.schedulers.entry(space.id).or_default().observe(ended, is_repeatable, &mut self.state);
        Ok(())
    }
}
