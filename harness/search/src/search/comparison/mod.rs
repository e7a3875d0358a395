//! Compares simulations with real runs, if the search has chosen the simulator by itself. What fails in every simulation
//! without faults, and in no real run, is a limit of the simulator. It is no finding, and the trials become real.
//!
//! The runs of a comparison share the jobs with new trials. A trial with a new failure waits for them before it is judged.

mod inquiry;

use super::{Search, cost::Cost, ending::evidence_of, first_trials, task::Task};
use crate::{
    exit::{Exit, Failure},
    history,
    series::{Outcome, Proposal, Series},
    store::{RunDir, replace_json},
    test::{Equipment, NetworkKind, RunSpec, SetupUse, Test},
    verdict::{Accusation, Evidence, Identity, Trouble, has_outcome},
};
use inquiry::{Inquiry, calm_simulations};
use std::fs;

/// A system that prints ever new lines must not spend the search on comparisons.
const COMPARISONS_MAX: u32 = 20;

pub(super) struct Comparison {
    series: Series,
    /// The network of real runs.
    network: NetworkKind,
    /// The bugs that were compared, each with the trouble that excuses it if it is a limit of the simulator.
    known: Vec<(Identity, Option<Trouble>)>,
    count: u32,
    /// The number of runs so far.
    runs: u64,
    /// The comparison that runs beside the trials.
    inquiry: Option<Inquiry>,
    /// A short real trial that is still to come.
    pub real_run: Option<Proposal>,
}

impl Comparison {
    pub fn new(series: Series, network: NetworkKind) -> Comparison {
        Comparison { series, network, known: Vec::new(), count: 0, runs: 0, inquiry: None, real_run: None }
    }

    fn has_compared(&self, accusation: &Accusation) -> bool {
        self.known.iter().any(|(identity, _)| identity.is_shown_by(&accusation.origin.identity))
    }

    fn real(&self, test: &RunSpec) -> RunSpec {
        let mut real = test.with(|base| Test {
            deterministic: false,
            nemesis: Vec::new(),
            walk: None,
            later_seed: None,
            awaits_files: false,
            network: self.network,
            ..base
        });
        // The test has no faults, and the machine may be unable to change real clocks.
        real.equipment.remove(&Equipment::Clocks);
        real.setups = SetupUse::Own;
        real.has_one_cpu = false;
        real
    }

    /// Returns the next run of the comparison that runs beside the trials.
    pub fn next_run(&mut self) -> Option<Proposal> {
        let run = self.inquiry.as_mut()?.begin_run(self.runs + 1)?;
        self.runs += 1;
        Some(run)
    }

    /// Returns `None` after an interruption.
    fn run_alone(&mut self, proposal: Proposal) -> Option<Run> {
        let mut run = None;
        let Ok(_) = self.series.run_all(vec![proposal.clone()], &mut |outcome| {
            run = Some(Run::new(&proposal, outcome));
            Ok::<_, !>(())
        });
        run
    }
}

struct Run {
    proposal: Proposal,
    outcome: Outcome,
    evidence: Evidence,
}

impl Run {
    fn new(proposal: &Proposal, outcome: &Outcome) -> Run {
        let evidence = evidence_of(outcome, outcome.folder.as_ref().unwrap_or(&proposal.test.out));
        Run { proposal: proposal.clone(), outcome: outcome.clone(), evidence }
    }

    fn shows(&self, bug: &Accusation) -> bool {
        self.evidence.standing().iter().any(|it| it.is_same_bug(bug))
    }

    /// Returns whether the run had the chance to show a bug, and did not.
    fn refutes(&self, bug: &Accusation) -> bool {
        let Some(results) = self.outcome.results.as_ref() else { return false };
        let has_run = match &bug.origin.identity {
            Identity::Command { command, .. } => has_outcome(results, command, history::Outcome::Ok),
            _ => self.outcome.operations > 0,
        };
        has_run && self.outcome.exit < Exit::Trouble && !self.shows(bug)
    }
}

fn shortened(test: &RunSpec) -> RunSpec {
    let time_limit_ms =
        (first_trials::LENGTH.as_millis() as u64).min(test.time_limit_ms).max(test.election_timeout_ms_min + 1);
    test.with(|base| Test { time_limit_ms, nemesis: Vec::new(), ..base })
}

impl Search<'_> {
    /// Plans a short real form of this test, because a system may fail at once if its threads run at the same time.
    pub(super) fn plan_real_run(&mut self, test: &RunSpec) {
        if let Some(comparison) = &mut self.comparison {
            comparison.real_run = Some(Proposal::new("trial", (comparison.real(&shortened(test)), Vec::new())));
        }
    }

    /// Runs a short form of this deterministic test in both ways. Returns why the search cannot trust simulations.
    pub(super) fn compare_first(&mut self, test: &RunSpec) -> Result<Option<String>, Failure> {
        let Some(comparison) = &mut self.comparison else { return Ok(None) };
        let short = shortened(test);
        let tests = calm_simulations(&short, 0..1).chain([comparison.real(&short)]);
        let runs = Vec::from_iter(tests.filter_map(|mut test| {
            comparison.runs += 1;
            test.out.set_file_name(format!("comparison-{}", comparison.runs));
            comparison.run_alone(Proposal::new("trial", (test, Vec::new())))
        }));
        let mut reason = None;
        if let [simulated, real] = &runs[..] {
            let is_undecided = [Exit::Nothing, Exit::Unknown, Exit::Trouble].contains(&simulated.outcome.exit);
            if is_undecided && real.outcome.exit == Exit::Valid {
                reason = Some(format!(
                    "a real run was valid, but its simulation ended like this: {}",
                    simulated.outcome.reason
                ));
            } else if real.outcome.results.is_none() && !self.is_ended() {
                self.say(&format!("simulations were not compared with a real run: {}", real.outcome.reason));
            }
        }
        self.keep_violations(runs)?;
        Ok(self.state.real_because.take().or(reason))
    }

    /// Returns the outcome of a deterministic trial without what only simulations show, and its evidence.
    pub(super) fn compared(
        &mut self,
        proposal: &Proposal,
        outcome: &Outcome,
        needs_fault: bool,
    ) -> Result<(Outcome, Evidence), Failure> {
        let run = RunDir::new(outcome.folder.as_ref().unwrap_or(&proposal.test.out));
        let (mut outcome, mut evidence) = (outcome.clone(), evidence_of(outcome, run.path()));
        if let Some(inquiry) = self.inquiry_into(&proposal.test, &evidence, needs_fault) {
            self.compare_alone(inquiry)?;
        }
        let known = self.comparison.iter().flat_map(|comparison| &comparison.known);
        let limits = known.filter_map(|(_, trouble)| trouble.clone());
        let limits = Vec::from_iter(limits.filter(|it| evidence.standing().iter().any(|bug| it.harm.may_cause(bug))));
        if let Some(results) = outcome.results.as_mut().filter(|_| !limits.is_empty()) {
            evidence.troubles.extend(limits);
            evidence.conclude(results);
            replace_json(&run.evidence(), &evidence).map_err(Failure::trouble)?;
            replace_json(&run.results(), &results).map_err(Failure::trouble)?;
            outcome.exit = Exit::of(results);
            outcome.reason.clone_from(&results.reason);
        }
        Ok((outcome, evidence))
    }

    /// Returns the comparison that the new bugs of a deterministic test need.
    fn inquiry_into(&mut self, test: &RunSpec, evidence: &Evidence, needs_fault: bool) -> Option<Inquiry> {
        let is_ended = self.is_ended();
        let comparison = self.comparison.as_mut()?;
        // Operations and messages prove a violation in whatever world they are recorded.
        let suspects = evidence.standing().into_iter().filter(|it| it.is_of_program() || it.is_limit());
        let suspects = Vec::from_iter(suspects.filter(|bug| !comparison.has_compared(bug)).cloned());
        if needs_fault {
            comparison.known.extend(suspects.into_iter().map(|bug| (bug.origin.identity, None)));
            return None;
        }
        if is_ended || suspects.is_empty() || comparison.count >= COMPARISONS_MAX {
            return None;
        }
        Some(Inquiry::new(suspects, test, comparison.real(test)))
    }

    /// Makes a comparison that cannot wait for the jobs, such as one of the first simulations.
    fn compare_alone(&mut self, mut inquiry: Inquiry) -> Result<(), Failure> {
        let Some(comparison) = &mut self.comparison else { return Ok(()) };
        while let Some(run) = inquiry.begin_run(comparison.runs + 1).and_then(|next| comparison.run_alone(next)) {
            comparison.runs += 1;
            inquiry.add(run);
        }
        self.conclude_inquiry(inquiry)
    }

    fn conclude_inquiry(&mut self, inquiry: Inquiry) -> Result<(), Failure> {
        let Some(comparison) = &mut self.comparison else { return Ok(()) };
        comparison.count += 1;
        let runs = inquiry.conclude(&mut comparison.known);
        self.keep_violations(runs)
    }

    /// Returns whether a trial has to wait for a comparison, and begins that unless another one runs.
    pub(super) fn awaits_comparison(&mut self, task: &Task, proposal: &Proposal, outcome: &Outcome) -> bool {
        if self.simulated.is_none() || !proposal.test.deterministic || outcome.exit == Exit::Valid {
            return false;
        }
        let Run { evidence, .. } = Run::new(proposal, outcome);
        let Some(inquiry) = self.inquiry_into(&proposal.test, &evidence, task.needs_fault(outcome)) else {
            return false;
        };
        if let Some(comparison) = &mut self.comparison {
            comparison.inquiry.get_or_insert(inquiry);
        }
        true
    }

    /// Takes a run of the comparison that runs beside the trials.
    pub(super) fn observe_comparison(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Failure> {
        let Some(comparison) = &mut self.comparison else { return Ok(()) };
        let inquiry = comparison.inquiry.as_mut().filter(|it| it.has_begun(proposal)).expect("it was proposed");
        inquiry.add(Run::new(proposal, outcome));
        match comparison.inquiry.take_if(|inquiry| inquiry.is_complete()) {
            Some(inquiry) => self.conclude_inquiry(inquiry),
            None => Ok(()),
        }
    }

    /// Counts the runs with a violation as trials, and deletes the others.
    fn keep_violations(&mut self, runs: impl IntoIterator<Item = Run>) -> Result<(), Failure> {
        for Run { proposal, outcome, .. } in runs {
            let outcome = self.excused(&proposal, &outcome)?;
            if outcome.exit == Exit::Violation {
                self.state.count_start(&proposal.test);
                let task = Task::Measure { is_bearable: false };
                self.end_trial(task, &proposal, &outcome, Cost::default())?;
            }
            let _absent = fs::remove_dir_all(&proposal.test.out);
        }
        Ok(())
    }
}
