//! Series of released tests.

use super::wraps;
use std::{io, sync::Arc, time::Instant};
use tokio::sync::watch;
use whitewater_engine::nemesis::PlannedFault;
use whitewater_model::{
    future::BoxFuture,
    store::RunDir,
    test::{RunSpec, Test},
};
use whitewater_search::series as inner;

pub use whitewater_search::series::{Ended, Headroom, JOBS_MAX, Keep, Outcome, Slice, SliceLog, SliceRecord};

#[derive(Clone, Debug)]
pub struct Proposal {
    pub label: String,
    pub nemesis: String,
    pub test: Test,
    pub faults: Vec<PlannedFault>,
}

impl Proposal {
    pub fn new(label: impl Into<String>, (test, faults): (Test, Vec<PlannedFault>)) -> Proposal {
        inner::Proposal::new(label, (RunSpec::new(test), faults)).into()
    }
}

impl From<inner::Proposal> for Proposal {
    fn from(inner::Proposal { label, nemesis, test, faults }: inner::Proposal) -> Proposal {
        Proposal { label, nemesis, test: test.base, faults }
    }
}

impl From<Proposal> for inner::Proposal {
    fn from(Proposal { label, nemesis, test, faults }: Proposal) -> inner::Proposal {
        inner::Proposal { label, nemesis, test: RunSpec::new(test), faults }
    }
}

pub trait Strategy {
    type Error;

    fn propose(&mut self) -> Result<Option<Proposal>, Self::Error>;
    fn observe(&mut self, proposal: &Proposal, outcome: &Outcome) -> Result<(), Self::Error>;
    fn is_done(&self) -> bool {
        false
    }
    fn deadline(&self, _proposal: &Proposal) -> Option<Instant> {
        None
    }
    fn planned(&self) -> Option<usize> {
        None
    }
}

/// Defines the methods of one trait `Strategy` as calls of the other one, which `self.0` implements.
macro_rules! forward_strategy {
    ($proposal:ty) => {
        fn propose(&mut self) -> Result<Option<$proposal>, Self::Error> {
            Ok(self.0.propose()?.map(Into::into))
        }
        fn observe(&mut self, proposal: &$proposal, outcome: &Outcome) -> Result<(), Self::Error> {
            self.0.observe(&proposal.clone().into(), outcome)
        }
        fn is_done(&self) -> bool {
            self.0.is_done()
        }
        fn deadline(&self, proposal: &$proposal) -> Option<Instant> {
            self.0.deadline(&proposal.clone().into())
        }
        fn planned(&self) -> Option<usize> {
            self.0.planned()
        }
    };
}
pub(super) use forward_strategy;

struct Adapter<T>(T);

impl<S: Strategy + ?Sized> inner::Strategy for Adapter<&mut S> {
    type Error = S::Error;
    forward_strategy!(inner::Proposal);
}

pub trait Host {
    fn run(&self, test: Test, faults: Vec<PlannedFault>, interrupt: watch::Receiver<bool>)
    -> BoxFuture<'static, Ended>;
    fn say(&self, line: &str);
    fn render(&self, run: &RunDir);
}

impl inner::Host for Adapter<Arc<dyn Host>> {
    fn run(&self, test: RunSpec, faults: Vec<PlannedFault>, stop: watch::Receiver<bool>) -> BoxFuture<'static, Ended> {
        self.0.run(test.base, faults, stop)
    }
    fn say(&self, line: &str) {
        self.0.say(line);
    }
    fn render(&self, run: &RunDir) {
        self.0.render(run);
    }
}

pub struct Series(pub(super) inner::Series);
wraps!(Series, inner::Series);

impl Series {
    #[allow(clippy::arc_with_non_send_sync)]
    pub fn new(host: Arc<dyn Host>, interrupt: watch::Receiver<bool>, keep: Keep) -> io::Result<Series> {
        inner::Series::new(Arc::new(Adapter(host)), interrupt, keep).map(Series)
    }

    pub fn run<E>(&mut self, strategy: &mut dyn Strategy<Error = E>) -> Result<Vec<Outcome>, E> {
        self.0.run(&mut Adapter(strategy))
    }

    pub fn run_all<E>(
        &mut self,
        proposals: Vec<Proposal>,
        observe: &mut dyn FnMut(&Outcome) -> Result<(), E>,
    ) -> Result<Vec<Outcome>, E> {
        self.0.run_all(proposals.into_iter().map(Into::into).collect(), observe)
    }
}
