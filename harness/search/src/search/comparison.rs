//! Compares simulations with real runs, if the search has chosen the simulator by itself. What fails in every simulation
//! without faults, and in no real run, is a limit of the simulator. It is no finding, and the trials become real.

use super::{Search, branches::start_of, cost::Cost, ending::evidence_of, first_trials, task::Task};
use crate::{
    exit::{Exit, Failure},
    history,
    series::{Outcome, Proposal, Series},
    simulation::Start,
    store::{RunDir, replace_json},
    test::{Equipment, NetworkKind, RunSpec, Test},
    verdict::{Accusation, Evidence, Harm, Identity, Trouble, TroubleKind, has_outcome},
};
use std::{fs, time::Duration};

/// The numbers of runs that stand for all simulations, and for all real runs.
const SIMULATIONS: u64 = 3;
const REAL_RUNS: usize = 2;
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
    /// A short real trial that is still to come.
    pub real_run: Option<Proposal>,
}

impl Comparison {
    pub fn new(series: Series, network: NetworkKind) -> Comparison {
        Comparison { series, network, known: Vec::new(), count: 0, runs: 0, real_run: None }
    }

    fn has_compared(&self, accusation: &Accusation) -> bool {
        self.known.iter().any(|(identity, _)| identity.is_shown_by(&accusation.origin.identity))
    }

    fn real(&self, test: &RunSpec) -> RunSpec {
        let mut real = test.with(|base| Test {
            deterministic: false,
            later_seed: None,
            awaits_files: false,
            network: self.network,
            ..base
        });
        // A shared start has clocks for the faults of other trials, and the machine may be unable to change real ones.
        real.equipment.remove(&Equipment::Clocks);
        real.branch_seed = None;
        real.has_one_cpu = false;
        real.branching = None;
        real
    }

    /// Runs a test without its faults. Each simulation has its own chance, but the seed that chooses the commands stays.
    fn run(&mut self, test: &RunSpec, simulations: std::ops::Range<u64>, real_runs: usize) -> Vec<Run> {
        let calm = test.with(|base| Test { nemesis: Vec::new(), walk: None, ..base });
        let simulated = simulations.map(|number| {
            calm.with(|base| Test {
                later_seed: (number > 0).then(|| (0, test.seed.wrapping_add(number << 48))),
                ..base
            })
        });
        let real = vec![self.real(&calm); real_runs];
        let mut runs = Vec::new();
        for mut test in simulated.chain(real) {
            self.runs += 1;
            test.out.set_file_name(format!("comparison-{}", self.runs));
            let proposal = Proposal::new("trial", (test, Vec::new()));
            let Ok(_) = self.series.run_all(vec![proposal.clone()], &mut |outcome| {
                let evidence = evidence_of(outcome, outcome.folder.as_ref().unwrap_or(&proposal.test.out));
                runs.push(Run { proposal: proposal.clone(), outcome: outcome.clone(), evidence });
                Ok::<_, std::convert::Infallible>(())
            });
        }
        runs
    }
}

struct Run {
    proposal: Proposal,
    outcome: Outcome,
    evidence: Evidence,
}

impl Run {
    fn is_failed_branch(&self) -> bool {
        let has_failed = self.outcome.exit == Exit::Trouble
            || !self.evidence.accusations.is_empty()
            || !self.evidence.troubles.is_empty();
        has_failed && start_of(&self.proposal.test, &self.outcome) != Start::Cold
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
        let runs = comparison.run(&shortened(test), 0..1, 1);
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
        // Operations and messages prove a violation in whatever world they are recorded.
        let suspects = evidence.standing().into_iter().filter(|it| it.is_of_program() || it.is_limit());
        if let Some(comparison) = self.comparison.as_mut().filter(|_| needs_fault) {
            let new = Vec::from_iter(suspects.clone().filter(|bug| !comparison.has_compared(bug)));
            comparison.known.extend(new.into_iter().map(|bug| (bug.origin.identity.clone(), None)));
        }
        self.compare(&proposal.test, suspects.cloned().collect())?;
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

    /// Finds out which of the new bugs of a deterministic test are limits of the simulator.
    fn compare(&mut self, test: &RunSpec, mut suspects: Vec<Accusation>) -> Result<(), Failure> {
        let is_ended = self.is_ended();
        let mut branch = test.clone();
        self.reuse_start(&mut branch, Duration::ZERO);
        let mut cold = test.clone();
        cold.branching = None;
        let test = &cold;
        let Some(comparison) = self.comparison.as_mut().filter(|_| !is_ended) else { return Ok(()) };
        suspects.retain(|it| !comparison.has_compared(it));
        if suspects.is_empty() || comparison.count == COMPARISONS_MAX {
            return Ok(());
        }
        comparison.count += 1;
        let is_in_all = |runs: &[Run], bug: &Accusation| !runs.is_empty() && runs.iter().all(|run| run.shows(bug));
        // Most bugs need their faults, so one simulation usually decides.
        let mut simulated = comparison.run(&branch, 0..1, 0);
        if simulated.iter().any(Run::is_failed_branch) {
            simulated = comparison.run(test, 0..1, 0);
        }
        if suspects.iter().any(|bug| is_in_all(&simulated, bug)) {
            simulated.extend(comparison.run(test, 1..SIMULATIONS, 0));
        }
        let is_needed = suspects.iter().any(|bug| is_in_all(&simulated, bug));
        let real = comparison.run(test, 0..0, if is_needed { REAL_RUNS } else { 0 });
        for bug in suspects {
            let is_refuted = real.iter().any(|run| run.refutes(&bug)) && !real.iter().any(|run| run.shows(&bug));
            let identity = bug.origin.identity.clone();
            let sentence = format!(
                "the simulator has a limit: all simulations without faults showed `{identity}`, and no real run did"
            );
            let trouble = Trouble::new(TroubleKind::Simulator, Harm::Bug { identity: identity.clone() }, sentence);
            comparison.known.push((identity, (is_refuted && is_in_all(&simulated, &bug)).then_some(trouble)));
        }
        self.keep_violations(simulated.into_iter().chain(real))
    }

    /// Counts the runs with a violation as trials, and deletes the others.
    fn keep_violations(&mut self, runs: impl IntoIterator<Item = Run>) -> Result<(), Failure> {
        for Run { proposal, outcome, .. } in runs {
            let outcome = self.excused(&proposal, &outcome)?;
            if outcome.exit == Exit::Violation {
                self.state.count_start(&proposal.test);
                let task = Task::Measure { is_bearable: false };
                self.count_branching(&task, &proposal.test, &outcome);
                self.end_trial(task, &proposal, &outcome, Cost::default())?;
            }
            let _absent = fs::remove_dir_all(&proposal.test.out);
        }
        Ok(())
    }
}
