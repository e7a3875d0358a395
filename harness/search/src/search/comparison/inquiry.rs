//! One comparison, as a sequence of runs without faults. Each step depends on the runs before it.

use super::Run;
use crate::{
    series::Proposal,
    test::{RunSpec, Test},
    verdict::{Accusation, Harm, Identity, Trouble, TroubleKind},
};
use std::{collections::VecDeque, mem, ops::Range, path::PathBuf};

/// The numbers of runs that stand for all simulations, and for all real runs.
const SIMULATIONS: u64 = 3;
const REAL_RUNS: usize = 2;

#[derive(Clone, Copy)]
enum Step {
    /// Most bugs need their faults, so one simulation usually decides.
    First,
    Further,
    Real,
}

pub(super) struct Inquiry {
    suspects: Vec<Accusation>,
    /// The test, and its real form.
    test: RunSpec,
    real: RunSpec,
    step: Step,
    waiting: VecDeque<RunSpec>,
    /// The folders of the runs that have not ended.
    running: Vec<PathBuf>,
    runs: Vec<Run>,
}

/// Returns simulations of a test without its faults. Each has its own chance, but the seed that chooses the commands stays.
pub(super) fn calm_simulations(test: &RunSpec, numbers: Range<u64>) -> impl Iterator<Item = RunSpec> {
    numbers.map(|number| {
        let later_seed = (number > 0).then(|| (0, test.seed.wrapping_add(number << 48)));
        test.with(|base| Test { nemesis: Vec::new(), walk: None, later_seed, ..base })
    })
}

impl Inquiry {
    pub fn new(suspects: Vec<Accusation>, test: &RunSpec, real: RunSpec) -> Inquiry {
        let waiting = calm_simulations(test, 0..1).collect();
        Inquiry {
            suspects,
            test: test.clone(),
            real,
            step: Step::First,
            waiting,
            running: Vec::new(),
            runs: Vec::new(),
        }
    }

    /// Returns a run that can begin now. Its folder gets this number.
    pub fn begin_run(&mut self, number: u64) -> Option<Proposal> {
        let mut test = self.waiting.pop_front()?;
        test.out.set_file_name(format!("comparison-{number}"));
        self.running.push(test.out.clone());
        Some(Proposal::new("trial", (test, Vec::new())))
    }

    pub fn has_begun(&self, proposal: &Proposal) -> bool {
        self.running.contains(&proposal.test.out)
    }

    pub fn is_complete(&self) -> bool {
        self.waiting.is_empty() && self.running.is_empty()
    }

    pub fn add(&mut self, run: Run) {
        self.running.retain(|out| *out != run.proposal.test.out);
        self.runs.push(run);
        if !self.is_complete() {
            return;
        }
        let has_suspect = self.suspects.iter().any(|bug| self.is_in_all_simulations(bug));
        match self.step {
            Step::First if has_suspect => {
                self.waiting.extend(calm_simulations(&self.test, 1..SIMULATIONS));
                self.step = Step::Further;
            }
            Step::Further if has_suspect => {
                self.waiting.extend(vec![self.real.clone(); REAL_RUNS]);
                self.step = Step::Real;
            }
            Step::First | Step::Further | Step::Real => {}
        }
    }

    fn runs(&self, are_simulated: bool) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(move |run| run.proposal.test.deterministic == are_simulated)
    }

    fn is_in_all_simulations(&self, bug: &Accusation) -> bool {
        self.runs(true).count() > 0 && self.runs(true).all(|run| run.shows(bug))
    }

    /// Adds each suspect to the known bugs, with the trouble that excuses it if it is a limit of the simulator. Returns the runs.
    pub fn conclude(mut self, known: &mut Vec<(Identity, Option<Trouble>)>) -> Vec<Run> {
        for bug in mem::take(&mut self.suspects) {
            let is_refuted =
                self.runs(false).any(|run| run.refutes(&bug)) && !self.runs(false).any(|it| it.shows(&bug));
            let identity = bug.origin.identity.clone();
            let sentence = format!(
                "the simulator has a limit: all simulations without faults showed `{identity}`, and no real run did"
            );
            let trouble = Trouble::new(TroubleKind::Simulator, Harm::Bug { identity: identity.clone() }, sentence);
            known.push((identity, (is_refuted && self.is_in_all_simulations(&bug)).then_some(trouble)));
        }
        self.runs
    }
}
