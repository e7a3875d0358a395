//! Runs many tests. A [`Strategy`] proposes the next test and observes each [`Outcome`]. The [`Series`] decides how many
//! run at a time and when no more begin, reports the progress, and keeps or deletes their folders.

mod cost;
mod cpu;
mod keep;
mod outcome;
mod slice;
mod strategy;

pub use cost::{Headroom, JOBS_MAX};
pub use keep::Keep;
pub use outcome::Outcome;
pub use slice::{Slice, SliceLog, SliceRecord};
pub use strategy::{Proposal, Strategy};

use crate::{
    checker::Results,
    exit::Exit,
    future::BoxFuture,
    nemesis::PlannedFault,
    parallel::threads,
    simulation::{Launch, Setups},
    store::RunDir,
    symptom::Symptom,
    test::RunSpec,
};
use cost::Meter;
use futures_util::future::OptionFuture;
use std::{
    io, panic,
    sync::Arc,
    time::{Duration, Instant},
};
use strategy::List;
use tokio::{
    runtime::{Builder, Runtime},
    sync::watch,
    task::JoinSet,
    time::sleep_until,
};

/// The time in which a test that is interrupted at its deadline has to judge what it has recorded.
const LAST_CHANCE: Duration = Duration::from_secs(60);

/// The results of a test, or the exit code and the reason if it could not be run.
pub type Ended = Result<(Results, RunDir), (Exit, String)>;

/// The program in which a series runs. It knows systems and workloads by their names, and talks to the user.
pub trait Host {
    /// Runs one test, as [`crate::runner::run`] does.
    fn run(
        &self,
        test: RunSpec,
        faults: Vec<PlannedFault>,
        interrupt: watch::Receiver<bool>,
    ) -> BoxFuture<'static, Ended>;
    /// As [`Host::run`]. A host with this default cannot vary a simulation.
    fn launch(
        &self,
        test: RunSpec,
        faults: Vec<PlannedFault>,
        interrupt: watch::Receiver<bool>,
        _launch: Launch,
    ) -> BoxFuture<'static, Ended> {
        self.run(test, faults, interrupt)
    }
    /// Shows a line of progress, or a warning.
    fn say(&self, line: &str);
    /// Writes the report of a run that is kept whole.
    fn render(&self, run: &RunDir);
}

/// The engine. Its settings may change between two strategies.
pub struct Series {
    /// The number of tests that run at a time. If it is `None`, the next test runs alone, and its cost decides.
    pub jobs: Option<usize>,
    /// The share of the processors that so many tests may need, by that cost.
    pub processor_share: f64,
    /// The greatest number of tests that this cost can allow.
    pub jobs_max: usize,
    /// The time since the creation of the series after which no test begins.
    pub budget: Duration,
    pub keep: Keep,
    /// Says which symptoms count as findings.
    pub wanted: Box<dyn Fn(&Symptom) -> bool>,
    /// Whether each outcome is reported, and each kept run gets its report.
    pub is_verbose: bool,
    pub setups: Setups,
    pub(crate) host: Arc<dyn Host>,
    interrupt: watch::Receiver<bool>,
    start: Instant,
    runtime: Runtime,
}

impl Series {
    /// Creates a series of one test at a time, without a budget, in which violations of safety are findings. When
    /// `interrupt` becomes true, running tests end early, and no more begin.
    ///
    /// # Errors
    /// If the operating system refuses more threads.
    pub fn new(host: Arc<dyn Host>, interrupt: watch::Receiver<bool>, keep: Keep) -> io::Result<Series> {
        let runtime = Builder::new_current_thread().enable_time().build()?;
        let (wanted, start) = (Box::new(Symptom::is_safety), Instant::now());
        Ok(Series {
            jobs: Some(1),
            processor_share: cost::SHARE,
            jobs_max: JOBS_MAX,
            budget: Duration::MAX,
            keep,
            wanted,
            is_verbose: true,
            setups: Setups::default(),
            host,
            interrupt,
            start,
            runtime,
        })
    }

    /// Returns a silent series with the same host, for tests that a strategy needs before it can go on.
    pub(crate) fn beside(&self) -> io::Result<Series> {
        let series = Series::new(Arc::clone(&self.host), self.interrupt.clone(), Keep::All)?;
        Ok(Series { is_verbose: false, setups: self.setups.clone(), ..series })
    }

    pub fn is_interrupted(&self) -> bool {
        *self.interrupt.borrow()
    }

    /// Runs tests until the strategy has no more, the budget is spent, or the user interrupts. Returns the outcomes in
    /// the order of their proposals, without their results.
    ///
    /// # Errors
    /// If the strategy returns one. Running tests are then abandoned.
    pub fn run<E>(&mut self, strategy: &mut dyn Strategy<Error = E>) -> Result<Vec<Outcome>, E> {
        let (mut running, mut outcomes, meter) = (JoinSet::new(), Vec::new(), Meter::start());
        let mut has_finding = false;
        let (done, is_done) = watch::channel(false);
        loop {
            while running.len() < self.jobs.unwrap_or(1)
                && !self.is_interrupted()
                && self.start.elapsed() < self.budget
                && let Some(proposal) = strategy.propose()?
            {
                let position = outcomes.len() + running.len();
                let (stop, is_stopped) = watch::channel(false);
                let launch = Launch { variation: strategy.variation(), setups: self.setups.clone() };
                let run = self.host.launch(proposal.test.clone(), proposal.faults.clone(), is_stopped, launch);
                let signals = Signals {
                    interrupt: self.interrupt.clone(),
                    is_done: is_done.clone(),
                    deadline: strategy.deadline(&proposal),
                    cpu_limit: strategy.cpu_limit(&proposal),
                    stop,
                };
                let workers = threads().div_ceil(self.jobs.unwrap_or(1));
                let run = move || (position, proposal, run_apart(run, workers, signals), cpu::claim_ended());
                running.spawn_blocking_on(run, self.runtime.handle());
            }
            let patience = strategy.ask_again_after().unwrap_or(Duration::MAX);
            let ended = match self.runtime.block_on(async { tokio::time::timeout(patience, running.join_next()).await })
            {
                Ok(Some(ended)) => ended,
                Ok(None) => break,
                Err(_elapsed) => continue,
            };
            let (position, proposal, ended, cpu) =
                ended.unwrap_or_else(|error| panic::resume_unwind(error.into_panic()));
            if self.jobs.is_none() {
                let fitting = meter.jobs(proposal.test.nodes, self.processor_share, self.jobs_max);
                // A simulation keeps one processor busy, and other work does not disturb it.
                let jobs =
                    *self.jobs.insert(if proposal.test.deterministic { threads().min(self.jobs_max) } else { fitting });
                self.host.say(&format!("{jobs} at a time, by what the first one cost (--jobs)"));
            }
            let mut outcome = Outcome::new(&proposal, ended, &*self.wanted);
            let whole = self.keep.apply(&mut outcome, has_finding, &*self.host);
            has_finding |= outcome.symptom.is_some();
            if self.is_verbose {
                let of = strategy.planned().map(|planned| format!(" of {planned}")).unwrap_or_default();
                let (number, place) =
                    (outcomes.len() + 1, whole.iter().map(|run| format!(" · {}", run.path().display())));
                self.host.say(&format!(
                    "{number}{of}  {}: {}{}",
                    proposal.name(),
                    outcome.phrase(),
                    place.collect::<String>()
                ));
            }
            if proposal.test.deterministic {
                strategy.observe_cpu(&proposal, cpu);
            }
            strategy.observe(&proposal, &outcome)?;
            if strategy.is_done() {
                done.send_replace(true);
            }
            whole.iter().filter(|_| self.is_verbose).for_each(|run| self.host.render(run));
            outcomes.push((position, Outcome { results: None, ..outcome }));
        }
        outcomes.sort_unstable_by_key(|(position, _)| *position);
        Ok(outcomes.into_iter().map(|(_, outcome)| outcome).collect())
    }

    /// As [`Series::run`], for tests that do not depend on each other's outcomes.
    ///
    /// # Errors
    /// If `observe` returns one.
    pub fn run_all<E>(
        &mut self,
        proposals: Vec<Proposal>,
        observe: &mut dyn FnMut(&Outcome) -> Result<(), E>,
    ) -> Result<Vec<Outcome>, E> {
        self.run(&mut List { planned: proposals.len(), proposals: proposals.into_iter(), observe })
    }
}

/// The reasons for which a test ends early.
struct Signals {
    interrupt: watch::Receiver<bool>,
    /// Whether the strategy is done. Its sender is dropped when the series has ended.
    is_done: watch::Receiver<bool>,
    deadline: Option<Instant>,
    cpu_limit: Option<Duration>,
    /// Interrupts the test.
    stop: watch::Sender<bool>,
}

impl Signals {
    /// Interrupts the test if the user or the strategy asks for that, or at its limits. Returns when the series has ended.
    async fn pass_on(mut self) {
        tokio::select! {
            Ok(_) = self.interrupt.wait_for(|is_set| *is_set) => {}
            _ = self.is_done.wait_for(|is_set| *is_set) => {}
            () = until(self.deadline) => {}
            Some(()) = OptionFuture::from(self.cpu_limit.map(cpu::until_used)) => {}
        }
        self.stop.send_replace(true);
        while self.is_done.changed().await.is_ok() {}
    }
}

async fn until(time: Option<Instant>) {
    match time {
        Some(time) => sleep_until(time.into()).await,
        None => std::future::pending().await,
    }
}

/// Runs a test with threads of its own, until the series has ended. A test blocks its thread while it starts a process or a
/// sandbox, which would delay the clients and the faults of the others.
fn run_apart(run: BoxFuture<'static, Ended>, workers: usize, signals: Signals) -> Ended {
    let deadline = signals.deadline;
    let runtime = match workers {
        1 => Builder::new_current_thread().enable_all().build(),
        _ => Builder::new_multi_thread().worker_threads(workers).enable_all().build(),
    };
    runtime.map_err(|error| (Exit::Trouble, format!("the test gets no thread: {error}")))?.block_on(async {
        tokio::select! {
            ended = run => ended,
            () = until(deadline.map(|deadline| deadline + LAST_CHANCE)) => {
                Err((Exit::Interrupted, "it took too much real time".to_owned()))
            }
            () = signals.pass_on() => Err((Exit::Interrupted, "the series has ended".to_owned())),
        }
    })
}

#[cfg(test)]
mod tests;
