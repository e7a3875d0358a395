//! The phase of a run in which clients work under faults.

pub(super) mod actors;
pub(super) mod client_actors;
mod client_load;
pub(super) mod clients;
pub(super) mod commands;
pub(super) mod early;
mod health_actors;
pub(super) mod long_values;
pub(super) mod roles;
pub(super) mod sightings;
pub(super) mod traces;

use super::{
    RunError,
    check::facts::Progress,
    error::save,
    test_run::{INTERRUPTED_RECOVERY_MAX, TestRun},
};
use crate::{
    generator::{Generator, Idle, Stagger},
    history::ProcessId,
    nemesis::{self, Cue, PacedRun, PlannedFault},
    runner::{
        Clients, Counts, Phase, RunEvent,
        watch::{FaultLog, watch},
    },
    test::{Pacing, Test},
};
use actors::Work;
use clients::told;
use std::{
    future::pending,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    sync::{mpsc, watch as flag},
    time::sleep,
};

/// The time limit of a workload that ends when its faults do, in ns.
const UNLIMITED_NS: u64 = 365 * 24 * 3600 * 1_000_000_000;

/// The state that the phases after the workload continue with.
pub(crate) struct Worked {
    pub generator: Box<dyn Generator>,
    pub next_process: ProcessId,
    /// The nodes that were healed; `None` if all were.
    pub core: Option<Vec<String>>,
    /// The time at which the faults began to be healed.
    pub healing: Instant,
}

/// The parts of a run that its paced faults need.
struct Pace<'a> {
    life: &'a TestRun<'a>,
    log: &'a FaultLog<'a>,
    counts: &'a Counts,
    is_finished: flag::Sender<bool>,
}

impl PacedRun for Pace<'_> {
    fn served(&self) -> u64 {
        self.counts.read().0
    }

    fn timed(&self, fault: &PlannedFault) {
        self.log.plan(fault);
        // If the harness is killed, the test must still be long enough to replay its schedule.
        let start_ms = fault.start_ns / 1_000_000;
        if start_ms >= self.life.test.time_limit_ms {
            let time_limit_ms = (self.log.last_start() / 1_000_000) + self.life.test.fail_over().as_millis() as u64;
            self.life.revise(&self.life.test.with(|base| Test { time_limit_ms, ..base }));
        }
    }

    fn finish(&self) {
        self.is_finished.send_replace(true);
    }
}

impl TestRun<'_> {
    /// Runs clients under faults until the time limit, and then heals the faults.
    pub(crate) async fn work(
        &self,
        clients: &Arc<Clients>,
        plan: &[PlannedFault],
        log: &FaultLog<'_>,
        progress: &mut Progress,
    ) -> Result<Worked, RunError> {
        self.watchers.phase(Phase::Workload);
        let (clock, planned) = (clients.clock, self.test.time_limit_ms * 1_000_000);
        let limit = if self.test.pacing == Some(Pacing::Open) || self.test.is_cued() { UNLIMITED_NS } else { planned };
        let unreadable = |error| RunError::Io { path: Cue::FILE.into(), error };
        // The simulator counts the calls before this one as the start, so runs without cues make it, too.
        let counter = self.test.deterministic.then(|| simulator::guest::open_cues(clock.epoch()));
        let counter = counter.transpose().map_err(unreadable)?;
        let mut generator = self.workload.generator(self.test);
        if self.test.is_idle() {
            generator = Box::new(Idle(generator));
        } else if let Some(rate) = self.kind.rate(self.test) {
            generator = Box::new(Stagger::new(generator, rate, self.test.seed));
        }

        let (stop, stopped) = flag::channel(false);
        let (end_early, ended_early) = flag::channel(false);
        let ((are_healed, healed), (abort, aborted)) = (flag::channel(false), flag::channel(false));
        let heal = || {
            self.watchers.phase(Phase::Heal);
            self.points.stop();
            stop.send_replace(true);
        };
        let (are_launched, launched) = flag::channel(!self.test.faults_at_start);
        let work = async {
            told(&launched).await;
            let work = Work {
                clients,
                generator,
                end: limit,
                stop: &ended_early,
                heal: &heal,
                healed: &healed,
                abort: &aborted,
            };
            let worked = self.actors.work(work).await;
            // Stop the clients before the faults, so that all their operations take place under faults.
            if !*stop.borrow() {
                heal();
            }
            (worked, Instant::now())
        };
        let over = stopped.clone();
        let end = async {
            tokio::select! {
                () = tokio::time::sleep_until(clock.instant(limit).into()) => limit,
                () = told(&ended_early) => clock.now().min(limit),
                () = told(&over) => clock.now().min(limit),
            }
        };
        let (is_finished, finished) = flag::channel(false);
        let pace = Pace { life: self, log, counts: &clients.counts, is_finished };
        let after_faults = async {
            let Some(ms) = self.test.end_after_faults_ms else { return pending().await };
            told(&healed).await;
            sleep(Duration::from_millis(ms)).await;
        };
        let early = async {
            let time_over = tokio::time::sleep_until(clock.instant(planned).into());
            tokio::select! {
                _ = async { tokio::join!(time_over, told(&finished)) }, if limit > planned => {}
                () = after_faults => {}
                () = told(&self.interrupt) => {}
                _ = self.cluster.await_mistake() => {}
                stop = self.await_violation(clients, log) => {
                    self.watchers.tell(&RunEvent::Warning(stop.sentence()));
                    progress.early_stop = Some(stop);
                    abort.send_replace(true);
                }
            }
            end_early.send_replace(true);
            told(&self.interrupt).await;
            abort.send_replace(true);
            pending::<!>().await
        };
        let (cluster, epoch) = (self.cluster, clock.instant(0));
        let (cue, cues) = mpsc::unbounded_channel();
        let injected = async {
            match self.test.pacing {
                Some(_) => nemesis::run_paced(plan, cluster, epoch, stopped, log, &pace).await,
                None if self.test.is_cued() => nemesis::run_cued(cues, cluster, epoch, stopped, log).await,
                None => nemesis::run(plan.to_vec(), cluster, epoch, stopped, log).await,
            }
        };
        let cued = async {
            let Some(counter) = counter.filter(|_| self.test.is_cued()) else { return Ok(()) };
            let each = move |fault| {
                log.plan(&fault);
                let _is_over = cue.send(fault);
            };
            let followed = tokio::select! {
                followed = Cue::follow(cluster, counter, each) => followed,
                () = told(&over) => Ok(()),
            };
            pace.finish();
            followed
        };
        let hurt = async {
            tokio::select! {
                faults = injected => {
                    are_healed.send_replace(true);
                    faults
                }
                // A node may take long to start again.
                () = self.interrupted_for(INTERRUPTED_RECOVERY_MAX) => log.known(),
            }
        };
        let launch = async {
            if self.test.faults_at_start {
                self.launch().await?;
                are_launched.send_replace(true);
            }
            pending::<Result<!, RunError>>().await
        };
        let audits = self.auditor().map_or_else(|| Box::pin(pending()) as _, |auditor| auditor.accompany_load(epoch));
        let mut seen = Vec::new();
        let ((worked, healing), faults, end, cued) = tokio::select! {
            all = async { tokio::join!(work, hurt, end, cued) } => all,
            never = watch(self.cluster, &clients.counts, clock, log) => match never {},
            never = sightings::note(cluster, clock, log, &mut seen) => match never {},
            never = progress.load.measure(clock), if !self.test.deterministic => match never {},
            never = progress.digests.follow(cluster, self.workload.kind(), log) => match never {},
            never = audits => match never {},
            never = early => match never {},
            Err(error) = launch => return Err(error),
            gone = self.folders.gone() => return Err(gone),
        };
        cued.map_err(unreadable)?;
        if self.test.notes_events {
            save(self.run.events(), &seen)?;
        }
        (progress.faults, progress.workload_end) = (faults, Some(end));
        let (generator, next_process) = worked.map_err(|error| self.history_error(error))?;
        Ok(Worked { generator, next_process, core: log.core(), healing })
    }
}
