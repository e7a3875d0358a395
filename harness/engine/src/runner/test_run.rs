//! The procedure of a run, from its plan to its verdict.

use super::{
    Clients, Observer, Phase, RunError, RunEvent,
    check::{facts::Progress, salvage::forget_crashes, troubles},
    error::{no_start, save},
    folder::{Folders, deleted},
    salvage,
    setup::preparation,
    summary, teardown,
    watch::{FaultLog, Watchers},
    workload::{
        actors::{ActorKind, Actors, Setting, kind_of},
        clients::told,
    },
};
use crate::{
    checker::{Results, judge::message},
    client::Endpoint,
    cluster::Cluster,
    disk::NodeDisk,
    exit::Exit,
    machine,
    nemesis::PlannedFault,
    net::{ProxyCost, measure_cost},
    points::Recorder,
    store::RunDir,
    system::{LogRules, System, WrongSetup},
    test::{KeepData, NetworkKind, Pacing, RunSpec},
    verdict::{Evidence, Harm, Trouble},
    warnings,
    workload::Workload,
    world::WorldError,
};
use futures_util::FutureExt as _;
use std::{
    io,
    panic::AssertUnwindSafe,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{sync::watch as flag, time::sleep};

/// The maximum time that an interrupted run waits for its faults to be healed, and then for the cluster to serve again.
pub(super) const INTERRUPTED_RECOVERY_MAX: Duration = Duration::from_secs(3);

/// Runs a test: starts the system, runs clients while the planned faults are injected, heals the faults, and judges the
/// history. When `interrupt` becomes true, the workload ends early and the later phases are shortened.
///
/// A violation is a result, not an error. If the harness or the machine fails while clients work, the events recorded
/// until then are judged, and the results mention the failure. This function makes no control run, so a program that
/// reports a missing file after a fault counts as failed.
///
/// # Errors
/// If the system lacks what the workload or a fault needs, or if the harness or the machine fails before or after the
/// workload. The nodes are stopped in that case, too.
pub async fn run(
    mut test: RunSpec,
    system: Arc<dyn System>,
    workload: Box<dyn Workload>,
    plan: Vec<PlannedFault>,
    observers: &[Arc<dyn Observer>],
    interrupt: flag::Receiver<bool>,
) -> Result<(Results, RunDir), RunError> {
    let workload = preparation::complete(&mut test, &*system, workload, &plan)?;
    machine::raise_open_files();
    let watchers = Watchers::new(observers);
    let run =
        RunDir::create(&test, SystemTime::now()).map_err(|error| RunError::Io { path: test.out.clone(), error })?;
    save(run.test(), &test)?;
    let machine_warnings = warnings::Collector::open(run.path());
    // Only the list of runs needs this, and some network file systems have no locks.
    let _in_progress = run.mark_in_progress();
    preparation::save_inputs(&test, &plan, &run, &watchers)?;
    observers.iter().for_each(|observer| observer.set_open_ended(test.pacing == Some(Pacing::Open)));
    watchers.tell(&RunEvent::Started {
        summary: summary(&test),
        seed: test.seed,
        directory: run.path().to_path_buf(),
        time_limit: Duration::from_millis(test.time_limit_ms),
    });
    let rules = system.spec().log_rules.clone();
    let results = match Box::pin(begin(&test, system, workload.into(), plan, &run, &watchers, interrupt)).await {
        Ok(Some(results)) => Ok(results),
        Ok(None) => never_begun(&test, &run, &rules),
        Err(error) => despite(error, &test, &run, &rules),
    };
    if !keeps_data(&test, results.as_ref().ok())
        && let Err(error) = if test.deterministic { run.discard_data() } else { run.delete_data(&test) }
    {
        watchers.warn(format!("the data of the nodes was not deleted: {error}"));
    }
    machine_warnings.take().into_iter().for_each(|warning| watchers.warn(warning));
    let mut results = results.map_err(|error| if run.path().exists() { error } else { deleted(run.path()) })?;
    if let Err(error) = teardown::save_late_warnings(&run, watchers.warnings(), &mut results) {
        watchers.warn(format!("the last warnings were not saved: {error}"));
    }
    watchers.tell(&RunEvent::Finished { results: Box::new(results.clone()), directory: run.path().to_path_buf() });
    Ok((results, run))
}

/// Runs all phases from the start of the first node to the end of the last one. Returns `None` if the run is interrupted
/// while the nodes start.
async fn begin(
    test: &RunSpec,
    system: Arc<dyn System>,
    workload: Arc<dyn Workload>,
    plan: Vec<PlannedFault>,
    run: &RunDir,
    watchers: &Watchers<'_>,
    interrupt: flag::Receiver<bool>,
) -> Result<Option<Results>, RunError> {
    let refusals = machine::refusals();
    watchers.phase(Phase::Setup);
    // Measure the proxies before the nodes compete for the processors.
    let proxies = match test.network {
        NetworkKind::Proxies if !test.shares_machine && !test.deterministic => measure_cost().await.map(Some),
        _ => Ok(None),
    };
    let proxies = proxies.unwrap_or_else(|error| {
        watchers.warn(format!("what the proxies cost could not be measured: {error}"));
        None
    });
    let awaited = std::sync::Mutex::new(if test.faults_at_start {
        Vec::new()
    } else {
        [test.node_names(), test.job_names()].concat()
    });
    let note_answer = |node: &str| crate::lock(&awaited).retain(|other| other != node);
    let mut reports = Box::pin(super::setup::slow_setup::report(watchers, &awaited));
    let cluster = tokio::select! {
        cluster = Cluster::start_telling(Arc::clone(&system), test, run, &note_answer) => cluster.map_err(not_started)?,
        never = &mut reports => match never {},
        () = told(&interrupt) => return Ok(None),
    };
    let folders = Folders::hold(run, cluster.nodes())?;
    let nodes = cluster.client_endpoints().into();
    let kind = kind_of(test);
    let points = Arc::default();
    let actors = kind.create(Setting { cluster: &cluster, run, watchers, interrupt: &interrupt, points: &points })?;
    let life = TestRun {
        kind,
        actors: &*actors,
        points: &points,
        test,
        system: &system,
        workload,
        cluster: &cluster,
        folders,
        refusals,
        proxies,
        nodes,
        run,
        watchers,
        interrupt: interrupt.clone(),
    };
    let judged = tokio::select! {
        judged = Box::pin(life.live(plan)) => judged,
        never = reports => match never {},
        never = cluster.restart_stopped() => match never {},
        never = actors.serve() => match never {},
        never = cluster.print_logs() => match never {},
        error = cluster.detached(), if cluster.profile().may_detach => Err(error.into()),
    };
    watchers.phase(Phase::Teardown);
    let Ok(Some((mut results, mut evidence))) = judged else {
        cluster.stop().await;
        return judged.map(|_| None);
    };
    if teardown::stop(&cluster, run, &mut results, &mut evidence).await {
        evidence.conclude(&mut results);
        life.save_verdict(&mut results, &mut evidence)?;
    }
    if (!evidence.accusations.is_empty() || cluster.test().saves_file_operations)
        && let Err(error) = super::check::disks::save_file_operations(&cluster, run, results.epoch)
    {
        watchers.warn(format!("the file operations of the nodes were not saved: {error}"));
    }
    if !evidence.accusations.is_empty() && !cluster.nodes_with_kept_setup.is_empty() {
        let nodes = cluster.nodes_with_kept_setup.join(", ");
        watchers.warn(format!(
            "{nodes} began with a copy of the data that `setup` wrote in another run; \
             to rule that out as the cause, search again with `keep_setup = false` in the system file"
        ));
    }
    if test.deterministic && !keeps_data(test, Some(&results)) {
        test.all_node_names().iter().filter_map(|node| cluster.disk(node)).for_each(NodeDisk::abandon);
    }
    Ok(Some(results))
}

fn keeps_data(test: &RunSpec, results: Option<&Results>) -> bool {
    match test.keep_data {
        KeepData::Never => false,
        KeepData::Failed => results.is_none_or(|results| Exit::of(results) != Exit::Valid),
        KeepData::Always => true,
    }
}

fn not_started(error: WorldError) -> RunError {
    if let WorldError::Unprepared(cause) = &error
        && let Some(mistake) = WrongSetup::of(cause)
    {
        return RunError::Refused(mistake.to_string());
    }
    match error.cannot_start() {
        Some(mistake) => RunError::Refused(mistake.to_string()),
        None => error.into(),
    }
}

/// Saves and returns the results of a run that was interrupted while its nodes started.
fn never_begun(test: &RunSpec, run: &RunDir, rules: &LogRules) -> Result<Results, RunError> {
    let evidence = Evidence { is_interrupted: true, ..Evidence::default() };
    let results = salvage(test, run, rules, evidence).map_err(|error| RunError::Io { path: run.results(), error })?;
    Ok(results.expect("an interrupted run has results"))
}

/// Returns the results of a run that has failed, if its programs have reported a violation before.
fn despite(error: RunError, test: &RunSpec, run: &RunDir, rules: &LogRules) -> Result<Results, RunError> {
    let full_disk = troubles::full_disk(run);
    let rules = match &error {
        RunError::Refused(_) | RunError::Deleted { .. } => return Err(error),
        // The end and the output of a node that cannot start, or that detaches, tell of a mistake in the set-up.
        RunError::Cluster(cause) => {
            forget_crashes(run);
            if let Some(no_start) = no_start(cause).filter(|_| full_disk.is_none()) {
                // The error that follows says more than one about this file would.
                let _unsaved = save(run.no_start(), &no_start);
            }
            &LogRules::default()
        }
        _ => rules,
    };
    let trouble = Trouble::of_harness(Harm::Nothing, error.to_string());
    let mut evidence = Evidence { troubles: vec![trouble], ..Evidence::default() };
    evidence.troubles.extend(full_disk);
    salvage(test, run, rules, evidence).ok().flatten().ok_or(error)
}

/// The data that all phases of a run use.
pub(super) struct TestRun<'a> {
    pub(super) test: &'a RunSpec,
    pub(super) system: &'a Arc<dyn System>,
    pub(super) workload: Arc<dyn Workload>,
    pub(super) cluster: &'a Cluster,
    pub(super) kind: &'a dyn ActorKind,
    pub(super) actors: &'a dyn Actors,
    pub(super) points: &'a Arc<Recorder>,
    pub(super) folders: Folders,
    /// The number of connections that the machine had refused to the harness before this run.
    pub(super) refusals: u64,
    pub(super) proxies: Option<ProxyCost>,
    pub(super) nodes: Arc<[Endpoint]>,
    pub(super) run: &'a RunDir,
    pub(super) watchers: &'a Watchers<'a>,
    pub(super) interrupt: flag::Receiver<bool>,
}

impl TestRun<'_> {
    /// Runs all phases between the start of the nodes and their stop. Returns `None` if the run is interrupted before its
    /// workload.
    async fn live(&self, plan: Vec<PlannedFault>) -> Result<Option<(Results, Evidence)>, RunError> {
        let Some(mut progress) = self.set_up().await? else { return Ok(None) };
        let clients = Arc::new(self.begin_history()?);
        let timed = if self.test.pacing.is_some() { &[] } else { plan.as_slice() };
        let log = FaultLog::new(self.watchers, &clients.history, self.run, clients.clock.epoch(), timed);
        let mut lived = Ok(());
        if progress.not_recovered.is_empty() {
            let acted = Box::pin(unless_panic(self.act(&clients, &plan, &log, &mut progress)));
            tokio::select! {
                biased;
                acted = acted => lived = acted,
                _ = self.cluster.await_cannot_start() => {}
                // A few seconds of virtual time can take hours if a program never waits.
                () = told(&self.interrupt), if self.test.deterministic => {}
            }
        }
        // Also after an interruption: only this file tells the failures in a walk from those of the run itself.
        let mut recording = self.points.take_recording();
        if self.test.notes_events && !self.test.deterministic {
            // Only the switch sees the requests of a real trial.
            let sample = self.cluster.links().seen_requests();
            recording.add_sample(&sample, &self.cluster.hosts(), clients.clock.epoch());
        }
        if !recording.passings.is_empty() || !recording.sendings.is_empty() || !recording.unreadable.is_empty() {
            lived = lived.and(save(self.run.points(), &recording));
        }
        let lived = lived.and(clients.history.sync().map_err(|error| self.history_error(error)));
        if lived.is_err() || progress.not_recovered.is_empty() && progress.workload_end.is_none() {
            // The faults have not been returned, so take them from the log.
            progress.faults = log.known();
        }
        self.check(&clients, &plan, &log, progress, lived.err()).await.map(Some)
    }

    /// Runs all phases from the first leader to the final reads. `progress` contains what is known so far, even if a
    /// phase fails.
    async fn act(
        &self,
        clients: &Arc<Clients>,
        plan: &[PlannedFault],
        log: &FaultLog<'_>,
        progress: &mut Progress,
    ) -> Result<(), RunError> {
        if self.test.is_cued() {
            let own = self.cluster.nodes().iter().filter(|node| !self.cluster.is_dependency(node));
            let disks = own.filter_map(|node| Some((node, self.cluster.disk(node)?)));
            let walk = self.test.walk.clone().map(|walk| (walk, self.run.notes()));
            self.points.begin(disks, self.cluster.hosts(), clients.clock.epoch(), walk);
        }
        let worked = Box::pin(self.work(clients, plan, log, progress)).await?;
        if self.cluster.mistake().await.is_some() {
            return Ok(());
        }
        let recovery = Box::pin(self.recover(clients, worked, progress));
        let Some(auditor) = self.auditor() else { return recovery.await };
        tokio::select! {
            biased;
            never = auditor.accompany_recovery() => match never {},
            recovered = recovery => recovered,
        }
    }

    pub(super) async fn interrupted_for(&self, duration: Duration) {
        told(&self.interrupt).await;
        sleep(duration).await;
    }

    pub(super) fn is_interrupted(&self) -> bool {
        *self.interrupt.borrow()
    }

    pub(super) fn history_error(&self, error: io::Error) -> RunError {
        RunError::of_clients(self.run, error)
    }
}

/// Awaits a future and converts a panic into an error.
async fn unless_panic<T>(work: impl Future<Output = Result<T, RunError>>) -> Result<T, RunError> {
    let worked = AssertUnwindSafe(work).catch_unwind().await;
    worked.unwrap_or_else(|panic| Err(RunError::Panic(message(panic.as_ref()))))
}
