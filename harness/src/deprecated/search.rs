//! A search on a released system.

use super::{
    series::{Proposal, Series, Strategy, forward_strategy},
    wraps,
};
use crate::released::{System, SystemAdapter, released_system};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};
use whitewater_engine::nemesis::{PlannedFault, Round};
use whitewater_model::{
    exit::Failure,
    span::Span,
    test::{RunSpec, Test},
};
use whitewater_search::{
    search::{self as inner, Limits},
    series::{Outcome, Strategy as _},
};

pub use whitewater_engine::nemesis::Purpose;
pub use whitewater_model::verdict::Identity;
pub use whitewater_search::search::deprecated::*;
pub use whitewater_search::search::{
    Accepted, Account, Case, Coverage, Finding, Group, Listener, MESSAGES_MAX, Measurements, Moments, Observed,
    PRINTED_MAX, SIMULATING_MIN, Settings, Signature, State, Tally, Undecided, cause, merge, printed_folder,
    read_parts,
};

pub trait Planner {
    fn is_free(&self, setting: &str) -> bool;
    fn plan(&self, settings: Settings) -> Result<(Test, Vec<PlannedFault>), String>;
    fn recorded(&self, run: &Path) -> Result<(Test, Round), String>;
    fn test_file(&self, comment: &str, test: &Test, rounds: (&Round, u32)) -> Result<String, String>;
    fn start_command(&self) -> &str;
}

struct Adapter(Box<dyn Planner>);

impl inner::Planner for Adapter {
    fn is_free(&self, setting: &str) -> bool {
        self.0.is_free(setting)
    }
    fn plan(&self, settings: Settings) -> Result<(RunSpec, Vec<PlannedFault>), String> {
        self.0.plan(settings).map(|(test, faults)| (RunSpec::new(test), faults))
    }
    fn recorded(&self, run: &Path) -> Result<(RunSpec, Round), String> {
        self.0.recorded(run).map(|(test, round)| (RunSpec::new(test), round))
    }
    fn test_file(
        &self,
        comment: &str,
        test: &RunSpec,
        rounds: (&Round, u32),
        _rules: &inner::TestRules,
    ) -> Result<String, String> {
        self.0.test_file(comment, test, rounds)
    }
    fn start_command(&self) -> &str {
        self.0.start_command()
    }
}

pub struct Space {
    pub usual: Test,
    pub system: Arc<dyn System>,
    pub workloads: Vec<String>,
    original: inner::Space,
}

impl From<inner::Space> for Space {
    fn from(original: inner::Space) -> Space {
        let inner::Space { usual, system, workloads, .. } = original.clone();
        Space { usual: usual.base, system: released_system(system), workloads, original }
    }
}

impl Space {
    pub fn new(
        planner: Box<dyn Planner>,
        usual: Test,
        system: Arc<dyn System>,
        workloads: Vec<String>,
    ) -> Result<Space, String> {
        let system = Arc::new(SystemAdapter::new(system));
        inner::Space::new(Box::new(Adapter(planner)), RunSpec::new(usual), system, workloads).map(Space::from)
    }

    pub fn fail_over_trial(&self, seed: u64) -> Result<Proposal, Failure> {
        self.inner().fail_over_trial(seed).map(Proposal::from)
    }

    pub fn rate_trial(&self, seed: u64) -> Result<Proposal, Failure> {
        self.inner().rate_trial(seed).map(Proposal::from)
    }

    #[deprecated(note = "a `Search` draws its own trials")]
    #[allow(deprecated)]
    pub fn draw(
        &self,
        trial: (u64, usize, Duration),
        longest: Duration,
        measurements: &Measurements,
        avoided: &[String],
        moments: &mut Moments,
    ) -> Result<(Proposal, bool), String> {
        let (proposal, is_bearable) = self.inner().draw(trial, longest, measurements, avoided, moments)?;
        Ok((proposal.into(), is_bearable))
    }

    /// The caller may have changed the public fields.
    fn inner(&self) -> inner::Space {
        let mut space = self.original.clone();
        space.usual.base = self.usual.clone();
        space.system = Arc::new(SystemAdapter::new(Arc::clone(&self.system)));
        space.workloads = self.workloads.clone();
        space
    }
}

pub struct Variants {
    pub spaces: Vec<Space>,
    pub left_out: Vec<(String, String)>,
}

impl Variants {
    pub fn first(&self) -> &Space {
        let all = self.inner();
        self.counterpart(&all, all.first())
    }

    pub fn due(&self, state: &State) -> Vec<&Space> {
        let all = self.inner();
        all.due(state).into_iter().map(|space| self.counterpart(&all, space)).collect()
    }

    pub fn check_budget(&self, option: &str, budget: Span, has_learned: bool) -> Result<(), Failure> {
        self.inner().check_budget(option, budget, has_learned)
    }

    fn inner(&self) -> inner::Variants {
        inner::Variants { spaces: self.spaces.iter().map(Space::inner).collect(), left_out: self.left_out.clone() }
    }

    fn counterpart(&self, all: &inner::Variants, space: &inner::Space) -> &Space {
        &self.spaces[all.spaces.element_offset(space).expect("the space is one of these")]
    }

    /// A search borrows its variants, and this struct can get no field that would own them. They take a few KiB.
    fn leaked(&self) -> &'static inner::Variants {
        Box::leak(Box::new(self.inner()))
    }
}

pub struct Search<'a>(inner::Search<'a>);
wraps!(Search<'a>, inner::Search<'a>);

impl<'a> Search<'a> {
    pub fn new(
        variants: &'a Variants,
        accepted: Accepted,
        stored: (State, PathBuf),
        (time, jobs): (Duration, Option<usize>),
        listener: &'a dyn Listener,
    ) -> Result<Search<'a>, Failure> {
        let limits = Limits { time, trials: None, jobs };
        inner::Search::new(variants.leaked(), accepted, stored, limits, listener).map(Search)
    }

    pub fn may_simulate(&mut self, variants: &'a Variants) {
        self.0.may_simulate(variants.leaked());
    }

    pub fn run(&mut self, series: &mut Series) -> Result<(), Failure> {
        self.0.run(series)
    }

    pub fn result(self) -> Result<State, Failure> {
        self.0.result()
    }
}

impl Strategy for Search<'_> {
    type Error = Failure;
    forward_strategy!(Proposal);
}
