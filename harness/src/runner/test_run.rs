//! The complete procedure of a run, from its plan to its verdict.

mod workload_phase;

use super::{
    Clients, Clock, Counts, Observer, Phase, RunEvent, assertions,
    clients::told,
    comeback::{self, Shortfalls},
    commands::CommandRunner,
    disks,
    facts::{Facts, Progress, Sources},
    fail_over::Leaders,
    folder::{Folders, deleted},
    judging, laggards,
    long_values::with_long_values,
    messages,
    offered::offered,
    raft_messages,
    recovery::{NotServed, await_service},
    salvage,
    setup::{NotUp, await_cluster},
    teardown, troubles,
    watch::{FaultLog, Watchers},
};
use crate::{
    checker::{Aftermath, CheckResult, Results, Rounds, judge::message},
    client::{Client, ClientSpec, Endpoint, ReadConsistency},
    cluster::Cluster,
    exit::Exit,
    future::join_all,
    generator::Generator,
    history::{Outcome, ProcessId, Processes},
    machine::{self, Mend},
    nemesis::{self, PlannedFault, Schedule},
    net::{ProxyCost, Traffic, measure_cost},
    span::Span,
    store::{HistoryWriter, RunDir, replace_json, reserve, save_json},
    system::{self, LogRules, Profile, System},
    test::{KeepData, NetworkKind, Pacing, Test},
    verdict::{Evidence, Gap, GapKind, Harm, Trouble, judge},
    words::plural,
    workload::Workload,
    world::WorldError,
};
use futures_util::{FutureExt as _, future::OptionFuture};
use serde::Serialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    panic::AssertUnwindSafe,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use tokio::{
    sync::watch as flag,
    task::{JoinError, spawn_blocking},
    time::sleep,
};

/// The maximum time that an interrupted run waits for its faults to be healed, and then for the cluster to serve again.
const INTERRUPTED_RECOVERY_MAX: Duration = Duration::from_secs(3);

/// The disk space that is reserved for the verdict at the start, in bytes.
const RESULTS_BYTES: usize = 256 << 10;

/// The reason why a run has no results, or results for only a part of it. Except for [`RunError::Refused`], it is a
/// failure of the harness or the machine.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// A file or directory of the run cannot be written.
    #[error("{path}: {}", Mend(.error))]
    Io {
        /// The path of the file or directory.
        path: PathBuf,
        error: io::Error,
    },
    /// A directory of the run was deleted or moved, and with it the data of the nodes.
    #[error(
        "{path}: deleted or moved while the run lasted, and with it what the nodes had stored; so there is no verdict"
    )]
    Deleted {
        /// The original path of the directory.
        path: PathBuf,
    },
    /// The system under test lacks something that the test needs, or its description is wrong.
    #[error("{0}")]
    Refused(String),
    /// The nodes cannot be started.
    #[error(transparent)]
    Cluster(#[from] WorldError),
    /// The monotonic clock cannot be read.
    #[error("the machine's monotonic clock cannot be read: {0}")]
    Clock(nix::Error),
    /// The harness panicked.
    #[error("the harness panicked: {0}")]
    Panic(String),
    /// A checker panicked.
    #[error("judging failed: {0}")]
    Judging(JoinError),
}

/// Runs a test: starts the system, runs clients while the planned faults are injected, heals the faults, and judges the
/// history. When `interrupt` becomes true, the workload ends early and the later phases are shortened.
///
/// A violation is a result, not an error. If the harness or the machine fails while clients work, the events recorded
/// until then are judged, and the results mention the failure.
///
/// # Errors
/// If the system lacks what the workload or a fault needs, or if the harness or the machine fails before or after the
/// workload. The nodes are stopped in that case, too.
pub async fn run(
    mut test: Test,
    system: Arc<dyn System>,
    workload: Box<dyn Workload>,
    plan: Vec<PlannedFault>,
    observers: &[Arc<dyn Observer>],
    interrupt: flag::Receiver<bool>,
) -> Result<(Results, RunDir), RunError> {
    if test.deterministic && !simulator::guest::is_inside() {
        return Err(RunError::Refused("a deterministic test has to be started with `simulation::run`".to_owned()));
    }
    let profile = Profile::of(&*system, &test);
    test.adopt(profile.conventions);
    let workload = offered(workload, &*system).map_err(RunError::Refused)?;
    let workload = with_long_values(workload, test.value_bytes).map_err(RunError::Refused)?;
    if let Some(refusal) = nemesis::refusal(&plan, &*system, &test) {
        return Err(RunError::Refused(refusal));
    }
    if !profile.network.map_or(NetworkKind::ALL.contains(&test.network), |only| only == test.network) {
        return Err(RunError::Refused(match profile.network {
            Some(NetworkKind::Sandbox) => format!("{} runs only in a sandbox: use --network sandbox", system.name()),
            _ => format!("{} cannot run in the network `{}`", system.name(), test.network.name()),
        }));
    }
    if let Some(missing) = system::missing(system.programs(), &test) {
        return Err(RunError::Refused(missing));
    }
    // A replay keeps what its run has observed, if the system's own time is only assumed.
    let observed = test.fail_over_ms.filter(|_| !profile.states_fail_over);
    test.fail_over_ms = observed.max(Some(profile.fail_over.as_millis() as u64));
    if !test.is_cued() {
        test.equipment = nemesis::equipment(&test);
    }
    test.awaits_files |= plan.iter().any(PlannedFault::awaits_file);
    machine::raise_open_files();
    let watchers = Watchers::new(observers);
    let run =
        RunDir::create(&test, SystemTime::now()).map_err(|error| RunError::Io { path: test.out.clone(), error })?;
    save(run.test(), &test)?;
    // Only the list of runs needs this, and some network file systems have no locks.
    let _in_progress = run.mark_in_progress();
    if let Some(file) = &test.system_file {
        let path = run.system_file();
        fs::write(&path, &file.text).map_err(|error| RunError::Io { path, error })?;
    }
    // Save the plan at the start, so that the run can be replayed however it ends.
    let is_in_time = |fault: &&PlannedFault| test.pacing.is_none() || fault.start_ns < test.time_limit_ms * 1_000_000;
    let in_time: Vec<_> = plan.iter().filter(is_in_time).cloned().collect();
    save(run.schedule(), &Schedule { epoch: None, ..Schedule::of(0, &in_time, &BTreeMap::new()) })?;
    reserve(&run.results(), RESULTS_BYTES).map_err(|error| RunError::Io { path: run.results(), error })?;
    if test.replay_of.is_none()
        && let Err(error) = run.link_latest()
    {
        watchers.warn(format!("no link to the latest run was made: {error}"));
    }
    watchers.tell(&RunEvent::Started {
        summary: summary(&test),
        seed: test.seed,
        directory: run.path().to_path_buf(),
        time_limit: Duration::from_millis(test.time_limit_ms),
    });
    let rules = system.log_rules();
    let results = match Box::pin(begin(&test, system, workload.into(), plan, &run, &watchers, interrupt)).await {
        Ok(Some(results)) => Ok(results),
        Ok(None) => never_begun(&test, &run, &rules),
        Err(error) => despite(error, &test, &run, &rules),
    };
    let is_valid = results.as_ref().is_ok_and(|results| Exit::of(results) == Exit::Valid);
    if (test.keep_data == KeepData::Never || test.keep_data == KeepData::Failed && is_valid)
        && let Err(error) = run.delete_data(&test)
    {
        watchers.warn(format!("the data of the nodes was not deleted: {error}"));
    }
    let results = results.map_err(|error| if run.path().exists() { error } else { deleted(run.path()) })?;
    watchers.tell(&RunEvent::Finished { results: Box::new(results.clone()), directory: run.path().to_path_buf() });
    Ok((results, run))
}

/// Runs all phases from the start of the first node to the end of the last one. Returns `None` if the run is interrupted
/// while the nodes start.
async fn begin(
    test: &Test,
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
    let awaited = std::sync::Mutex::new(test.node_names());
    let note_answer = |node: &str| crate::lock(&awaited).retain(|other| other != node);
    let mut reports = Box::pin(super::slow_setup::report(watchers, &awaited));
    let cluster = tokio::select! {
        cluster = Cluster::start_telling(Arc::clone(&system), test, run, &note_answer) => cluster.map_err(not_started)?,
        never = &mut reports => match never {},
        () = told(&interrupt) => return Ok(None),
    };
    let folders = Folders::hold(run, cluster.nodes())?;
    let nodes = cluster.client_endpoints().into();
    let commands = test.commands.as_ref().map(|commands| CommandRunner::new(commands, &cluster, run)).transpose();
    let commands = commands.map_err(|error| RunError::Io { path: run.commands(), error })?;
    let life = TestRun {
        commands: commands.as_ref(),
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
        interrupt,
    };
    let judged = tokio::select! {
        judged = Box::pin(life.live(plan)) => judged,
        never = reports => match never {},
        never = cluster.restart_stopped() => match never {},
        Some(never) = OptionFuture::from(commands.as_ref().map(CommandRunner::grant_quiet)) => match never {},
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
    Ok(Some(results))
}

fn not_started(error: WorldError) -> RunError {
    match error.cannot_start() {
        Some(mistake) => RunError::Refused(mistake.to_string()),
        None => error.into(),
    }
}

/// Saves and returns the results of a run that was interrupted while its nodes started.
fn never_begun(test: &Test, run: &RunDir, rules: &LogRules) -> Result<Results, RunError> {
    let evidence = Evidence { is_interrupted: true, ..Evidence::default() };
    let results = salvage(test, run, rules, evidence).map_err(|error| RunError::Io { path: run.results(), error })?;
    Ok(results.expect("an interrupted run has results"))
}

/// Returns the results of a run that has failed, if its programs have reported a violation before.
fn despite(error: RunError, test: &Test, run: &RunDir, rules: &LogRules) -> Result<Results, RunError> {
    let rules = match error {
        RunError::Refused(_) | RunError::Deleted { .. } => return Err(error),
        // The end and the output of a node that cannot start, or that detaches, tell of a mistake in the set-up.
        RunError::Cluster(_) => {
            salvage::forget_crashes(run);
            &LogRules::default()
        }
        _ => rules,
    };
    let trouble = Trouble::of_harness(Harm::Nothing, error.to_string());
    let mut evidence = Evidence { troubles: vec![trouble], ..Evidence::default() };
    evidence.troubles.extend(troubles::full_disk(run));
    salvage(test, run, rules, evidence).ok().flatten().ok_or(error)
}

fn save(path: PathBuf, value: &impl Serialize) -> Result<(), RunError> {
    save_json(&path, value).map_err(|error| RunError::Io { path, error })
}

/// The end of the [`summary`] of a test whose workload may go on after its time limit.
pub const OR_MORE: &str = " or more";

/// Returns a summary of the test: `raft · register · partition · 5 nodes · 10 clients · 20s`.
pub fn summary(test: &Test) -> String {
    let nemesis = match test.nemesis.join(",") {
        names if test.swarm => format!("swarm of {names}"),
        _ if nemesis::are_all(&test.nemesis) => "all".to_string(),
        names if names.is_empty() => "none".to_string(),
        names => names,
    };
    let limit = humantime::format_duration(Duration::from_millis(test.time_limit_ms));
    let system = test.variant.as_ref().map_or(test.system.clone(), |variant| format!("{} ({variant})", test.system));
    let workload =
        test.consistency.as_ref().map_or(test.workload.clone(), |name| format!("{} as {name}", test.workload));
    let roles = test.nodes_by_role().into_iter().map(|(role, nodes)| format!("{} {}", role.name, nodes.join(" ")));
    let roles =
        if test.roles.len() > 1 { format!(" ({})", roles.collect::<Vec<_>>().join(", ")) } else { String::new() };
    let (nodes, clients) =
        (plural(test.nodes as u64, "node", "nodes"), plural(test.concurrency as u64, "client", "clients"));
    let more = if test.pacing == Some(Pacing::Open) { OR_MORE } else { "" };
    let time = if test.deterministic { "virtual time · " } else { "" };
    format!("{system} · {workload} · {nemesis} · {nodes}{roles} · {clients} · {time}{limit}{more}")
}

/// The data that all phases of a run use.
struct TestRun<'a> {
    test: &'a Test,
    system: &'a Arc<dyn System>,
    workload: Arc<dyn Workload>,
    cluster: &'a Cluster,
    /// It takes the place of the clients, if the test has commands.
    commands: Option<&'a CommandRunner<'a>>,
    folders: Folders,
    /// The number of connections that the machine had refused to the harness before this run.
    refusals: u64,
    proxies: Option<ProxyCost>,
    nodes: Arc<[Endpoint]>,
    run: &'a RunDir,
    watchers: &'a Watchers<'a>,
    interrupt: flag::Receiver<bool>,
}

/// The state that the phases after the workload continue with.
struct Worked {
    generator: Box<dyn Generator>,
    next_process: ProcessId,
    core: Core,
    /// The time at which the faults began to be healed.
    healing: Instant,
}

/// The nodes that must serve after the faults have been healed.
struct Core {
    names: Vec<String>,
    /// The nodes that clients use, starting with those in `names`.
    nodes: Arc<[Endpoint]>,
    /// The number of these that are in `names`.
    homes: usize,
}

impl TestRun<'_> {
    /// Runs all phases between the start of the nodes and their stop.
    async fn live(&self, plan: Vec<PlannedFault>) -> Result<Option<(Results, Evidence)>, RunError> {
        let (mut not_recovered, mut first_clients) = (None, Vec::new());
        tokio::select! {
            up = self.come_up() => match up {
                Ok(clients) => first_clients = clients,
                Err(NotUp::System(sentence)) => not_recovered = Some(sentence),
                Err(NotUp::Description(sentence)) => return Err(RunError::Refused(sentence)),
            },
            sentence = self.cluster.await_mistake() => not_recovered = Some(sentence),
            mistake = self.cluster.await_cannot_start() => return Err(RunError::Refused(mistake.to_string())),
            () = told(&self.interrupt) => return Ok(None),
        }
        let has_waited = self.cluster.assertions().is_some_and(|all| all.so_far().setup.is_some());
        if let Some(commands) = self.commands.filter(|_| not_recovered.is_none()) {
            tokio::select! {
                begun = commands.begin() => not_recovered = begun.map_err(|error| self.commands_error(error))?,
                mistake = self.cluster.await_cannot_start() => return Err(RunError::Refused(mistake.to_string())),
                () = told(&self.interrupt) => return Ok(None),
            }
        }
        let clock = Clock::start().map_err(RunError::Clock)?;
        let history = HistoryWriter::create(&self.run.history(), move || clock.now());
        // A simulation that is killed leaves no history anyway.
        let history = Arc::new(history.map_err(|error| self.history_error(error))?.buffered(self.test.deterministic));
        let timeout = Duration::from_millis(self.test.operation_timeout_ms);
        let profile = self.cluster.profile();
        let clients = Arc::new(Clients {
            system: Arc::clone(self.system),
            nodes: Arc::clone(&self.nodes),
            homes: self.nodes.len(),
            workload: Arc::clone(&self.workload),
            reads: self.reads(),
            history: Arc::clone(&history),
            counts: Arc::new(Counts::default()),
            clock,
            concurrency: self.test.concurrency as u64,
            timeouts: [timeout, timeout.min(profile.short_timeout)],
        });
        self.commands.map_or(Ok(()), |it| it.record_first(&clients)).map_err(|error| self.history_error(error))?;
        let timed = if self.test.pacing.is_some() { &[] } else { plan.as_slice() };
        let log = FaultLog::new(self.watchers, &history, self.run, clock.epoch(), timed);
        let mut progress = Progress { not_recovered, ..Progress::default() };
        let mut lived = Ok(());
        if progress.not_recovered.is_none() {
            let acted = Box::pin(unless_panic(self.act((&clients, first_clients), &plan, &log, &mut progress)));
            tokio::select! {
                biased;
                acted = acted => lived = acted,
                _ = self.cluster.await_cannot_start() => {}
                // A few seconds of virtual time can take hours if a program never waits.
                () = told(&self.interrupt), if self.test.deterministic => {}
            }
        }
        let lived = lived.and(history.sync().map_err(|error| self.history_error(error)));
        if lived.is_err() || progress.not_recovered.is_none() && progress.workload_end.is_none() {
            // The faults have not been returned, so take them from the log.
            progress.faults = log.known();
        }
        self.folders.look()?;
        let exits = self.cluster.unexpected_exits();
        let traffic = self.traffic(&clients.counts).await;
        let mut troubles = Vec::from_iter(lived.err().map(|it| Trouble::of_harness(Harm::Nothing, it.to_string())));
        troubles.extend(traffic.as_ref().and_then(troubles::of_pipes));
        troubles.extend(troubles::full_disk(self.run));
        troubles.extend(troubles::of_cluster(self.cluster, clock));
        troubles.extend(troubles::refused_connection(self.refusals));
        troubles.extend(troubles::ended_from_outside(&exits, clock));
        progress.gaps.extend(self.commands.into_iter().flat_map(CommandRunner::excused));

        self.watchers.phase(Phase::Check);
        let assertions =
            assertions::collect(self.cluster, has_waited, self.watchers).await.map_err(RunError::Refused)?;
        let leaders = self.leaders(clock);
        let test = self.as_observed(&clients, &leaders, &progress);
        self.revise(&test);
        let sources =
            Sources { test, run: self.run.clone(), epoch: clock.epoch(), trace_end: clock.epoch() + clock.now() };
        let mut facts = Facts {
            sources,
            recorded: history.recorded(),
            checkers: judging::checkers(&*self.workload, self.test, (!profile.has_trace).then_some(self.run)),
            profile: profile.clone(),
            are_scheduled: self.test.is_cued() || plan != nemesis::plan_for(&**self.system, self.test),
            are_named: nemesis::are_named(self.test, &**self.system),
            leaders: (profile.names_leader || !leaders.0.is_empty()).then_some(leaders),
            exits,
            ended_processes: self.cluster.ended_processes(),
            failed_commands: self.commands.map(CommandRunner::failed).unwrap_or_default(),
            assertions,
            raft_messages: raft_messages::judge(self.cluster, clock, &mut progress.gaps).await,
            log_rules: self.system.log_rules(),
            clock,
            scans: self.watchers.scans(),
            workload_end: progress.workload_end.unwrap_or_else(|| clock.now()),
            proxies: self.proxies,
            traffic,
            interrupted: self.is_interrupted(),
            troubles,
            file_system: None,
            warnings: self.watchers.warnings(),
            progress,
        };
        disks::weigh(self.cluster, &mut facts);
        log.revise(&facts.progress.faults);
        let (mut results, mut evidence) = spawn_blocking(|| judging::judge(facts)).await.map_err(RunError::Judging)?;
        if Exit::of(&results) == Exit::BadInput {
            return Err(RunError::Refused(judge(&Evidence { promise: None, ..evidence }).reason));
        }
        for (name, result) in &results.checkers {
            self.watchers.tell(&RunEvent::Judged { name: name.clone(), result: result.clone() });
        }
        if let Err(error) = messages::save(self.run, self.cluster, clock, &results).await {
            self.watchers.warn(format!("the messages between the nodes were not saved: {error}"));
        }
        self.save_verdict(&mut results, &mut evidence)?;
        Ok(Some((results, evidence)))
    }

    fn save_verdict(&self, results: &mut Results, evidence: &mut Evidence) -> Result<(), RunError> {
        salvage::forget_crashes(self.run);
        // Only the results have reserved space, so they come first.
        if let Err(error) = save(self.run.results(), results).and_then(|()| save(self.run.evidence(), evidence)) {
            self.folders.look()?;
            // The verdict can still be printed.
            let unsaved = format!("the verdict was not saved: {error}");
            self.watchers.warn(unsaved.clone());
            evidence.troubles.push(Trouble::of_harness(Harm::Nothing, unsaved));
            let verdict = results.verdict;
            evidence.conclude(results);
            // All was judged before this failure.
            results.verdict = verdict;
        }
        Ok(())
    }

    /// Runs all phases from the first leader to the final reads. `progress` contains what is known so far, even if a
    /// phase fails.
    async fn act(
        &self,
        (clients, first_clients): (&Arc<Clients>, Vec<Box<dyn Client>>),
        plan: &[PlannedFault],
        log: &FaultLog<'_>,
        progress: &mut Progress,
    ) -> Result<(), RunError> {
        let mut worked = self.work((clients, first_clients), plan, log, progress).await?;
        if self.cluster.mistake().await.is_some() {
            return Ok(());
        }
        let served = self.recover(&worked.core).await;
        let mut failures = Vec::from_iter(served.clone().err().map(|error| error.sentence));
        tokio::select! {
            biased;
            () = told(&self.interrupt) => {}
            missing = comeback::await_nodes(self.cluster, &worked.core.names, worked.healing) => failures.extend(missing),
        }
        let remark = |sentence| Gap::remark(GapKind::Operations, sentence, false);
        let compares_nodes = self.workload.checkers().iter().any(|checker| checker.rounds() == Rounds::UntilNodesAgree);
        // A cluster that drops writes still answers, and its final reads show what it has lost.
        let answers = served.as_ref().err().is_none_or(|error| error.outcome == Some(Outcome::Ok));
        if let Some(commands) = self.commands {
            if failures.is_empty() && !self.is_interrupted() {
                let ended = commands.end(clients, worked.next_process, &worked.core.names, &self.interrupt).await;
                failures.extend(ended.map_err(|error| self.commands_error(error))?);
                progress.gaps.extend(commands.await_children().await);
            }
        } else if answers && self.has_waited().await {
            let shortfalls = self.read_finally(clients, &mut worked).await?;
            if !self.is_interrupted() {
                failures.extend(shortfalls.failures);
                progress.gaps.extend(shortfalls.remarks.into_iter().map(remark));
            }
        }
        let is_healed = progress.faults.iter().all(|fault| fault.started.is_none() || fault.healed.is_some());
        if failures.is_empty() {
            tokio::select! {
                biased;
                () = told(&self.interrupt) => {}
                behind = laggards::find(self.cluster, self.workload.data(), is_healed, &mut progress.gaps) => failures = behind,
            }
        }
        progress.own_check = self.own_check(clients, served.is_ok() && failures.is_empty()).await?;
        progress.aftermath = Some(self.aftermath(&worked.core, served.as_ref().ok()));
        if !self.test.demands_service() && !compares_nodes {
            progress.gaps.extend(failures.drain(..).map(remark));
        }
        progress.not_recovered = (!failures.is_empty()).then(|| failures.join("; "));
        Ok(())
    }

    /// Waits until the final reads are due. Returns `false` if the run is interrupted before that.
    async fn has_waited(&self) -> bool {
        tokio::select! {
            biased;
            () = told(&self.interrupt) => false,
            () = self.cluster.wait_for_final_reads() => true,
        }
    }

    /// Returns the record of the pipes, if the nodes are on pipes. Then ends these nodes: many go on sending for ever, and
    /// would take the processors from the checkers.
    async fn traffic(&self, counts: &Counts) -> Option<Traffic> {
        let (post, (ok, fail, _)) = (self.cluster.post()?, counts.read());
        if ok + fail == 0 && !self.is_interrupted() {
            post.end_silent_nodes().await;
        }
        let traffic = post.traffic().await;
        self.cluster.stop().await;
        Some(traffic)
    }

    /// Runs the system's own check, if it has one. A cluster that has not recovered would fail it for that reason alone.
    async fn own_check(&self, clients: &Clients, has_recovered: bool) -> Result<Option<CheckResult>, RunError> {
        let first = self.cluster.spec(&self.cluster.nodes()[0]);
        let Some(check) = self.system.own_check(first, &self.run.history()) else { return Ok(None) };
        let skipped = |why: &str| CheckResult::not_judged(format!("the check did not run: {why}"));
        if !has_recovered {
            return Ok(Some(skipped("the cluster had not recovered")));
        }
        clients.history.flush().map_err(|error| self.history_error(error))?;
        Ok(Some(tokio::select! {
            biased;
            () = told(&self.interrupt) => skipped("the test was interrupted"),
            result = check => result,
        }))
    }

    fn reads(&self) -> ReadConsistency {
        match self.workload.reads() {
            _ if self.test.has_stale_reads() => ReadConsistency::Stale,
            ReadConsistency::Leader if self.test.reads_at_any_node() => ReadConsistency::AnyNode,
            reads => reads,
        }
    }

    fn leaders(&self, clock: Clock) -> Leaders {
        Leaders(self.cluster.leaders().into_iter().map(|(since, node)| (clock.time(since), node)).collect())
    }

    /// Returns the test with what the run has observed, so that it can be replayed and judged again.
    fn as_observed(&self, clients: &Clients, leaders: &Leaders, progress: &Progress) -> Test {
        let announced = self.cluster.stops().into_iter().filter(|stop| stop.is_announced);
        let time = |instant| clients.clock.time(instant);
        let stops = announced.map(|stop| (stop.exit.node, time(stop.exit.noticed), stop.back.map_or(u64::MAX, time)));
        let crashes = self.cluster.unexpected_exits().into_iter().map(|exit| {
            let (node, from) = (exit.node, time(exit.noticed));
            let restarts = progress.faults.iter().filter(|fault| {
                fault.nodes_down.contains(&node)
                    && matches!(fault.processes(), Processes::Killed | Processes::Restarted)
            });
            let back = restarts.filter_map(|fault| fault.healed).filter(|healed| *healed > from).min();
            (node, from, back.unwrap_or(u64::MAX))
        });
        let stops = stops.chain(crashes);
        let mut test = Test { clients: Some(clients.counts.observed()), stops: stops.collect(), ..self.test.clone() };
        if test.is_cued() {
            let nemeses = BTreeSet::from_iter(progress.faults.iter().map(|fault| fault.nemesis.clone()));
            (test.nemesis, test.time_limit_ms) =
                (Vec::from_iter(nemeses), progress.workload_end.unwrap_or(0) / 1_000_000);
        }
        if test.pacing.is_none() {
            return test;
        }
        test.time_limit_ms = test.time_limit_ms.max(progress.workload_end.unwrap_or(0) / 1_000_000);
        if self.cluster.profile().states_fail_over || test.commands.is_some() {
            return test;
        }
        let successes = clients.history.so_far().into_iter().filter(|operation| operation.outcome == Outcome::Ok);
        let successes: Vec<_> = successes.filter_map(|success| Some((success.call_time, success.end_time?))).collect();
        let slowest = leaders.slowest(&progress.faults, &test.first_nodes(), &successes).unwrap_or_default();
        // The next fail-over may take a little longer.
        let needed = Duration::from_secs((slowest * 3 / 2).as_secs());
        if needed > test.fail_over() {
            test.fail_over_ms = Some(needed.as_millis() as u64);
            self.watchers.warn(format!(
                "a fail-over took {:.1} s, so outages of up to {} were allowed; set `fail_over` in the system's file",
                slowest.as_secs_f64(),
                Span(needed)
            ));
        }
        test
    }

    fn revise(&self, test: &Test) {
        if let Err(error) = replace_json(&self.run.test(), test) {
            self.watchers.warn(format!("test.json cannot be written: {error}"));
        }
    }

    /// Waits until the cluster can serve, and returns the clients of the first processes, ready for their operations.
    async fn come_up(&self) -> Result<Vec<Box<dyn Client>>, NotUp> {
        let (data, concurrency) = (self.workload.data(), self.test.concurrency as u64);
        assertions::await_setup(self.cluster, self.watchers).await.map_err(NotUp::System)?;
        match await_cluster(self.cluster, data).await {
            Err(NotUp::System(sentence)) if !self.test.demands_service() => self.watchers.warn(sentence),
            up => up?,
        }
        let prepared = (0..concurrency).filter(|_| self.commands.is_none()).map(|process| async move {
            let (nodes, homes, reads) = (Arc::clone(&self.nodes), self.nodes.len(), self.reads());
            let spec = ClientSpec { nodes, homes, process, concurrency, data, reads };
            let mut client = self.system.client(spec, Arc::new(Arc::clone(&self.workload)));
            client.prepare().await;
            client
        });
        Ok(join_all(prepared).await)
    }

    fn core(&self, chosen: Option<Vec<String>>) -> Core {
        let names = chosen.unwrap_or_else(|| self.cluster.nodes().to_vec());
        let mut nodes = self.nodes.to_vec();
        nodes.sort_by_key(|node| !names.contains(&node.name));
        let homes = nodes.iter().filter(|node| names.contains(&node.name)).count();
        Core { names, nodes: nodes.into(), homes }
    }

    /// Returns the final state of the cluster.
    fn aftermath(&self, core: &Core, served: Option<&Duration>) -> Aftermath {
        let others = self.cluster.nodes().iter().filter(|node| !core.names.contains(node));
        Aftermath {
            core: core.names.clone(),
            served_after_ms: served.map(|time| time.as_millis() as u64),
            others: others.map(|node| (node.clone(), self.cluster.state(node))).collect(),
            links_cut: self.cluster.links().links_cut(),
        }
    }

    /// Waits until the healed part of the cluster serves, and returns how long that took.
    async fn recover(&self, core: &Core) -> Result<Duration, NotServed> {
        if self.test.has_probes() || !self.test.wait().is_zero() {
            self.watchers.phase(Phase::Recovery);
        }
        if !self.test.has_probes() {
            return Ok(Duration::ZERO);
        }
        let mut limit = Duration::from_millis(self.test.recovery_ms);
        if self.is_interrupted() {
            limit = limit.min(INTERRUPTED_RECOVERY_MAX);
        }
        let timeout = Duration::from_millis(self.test.operation_timeout_ms);
        let (data, homes) = (self.workload.data(), core.homes);
        let served = await_service(&**self.system, data, &core.nodes, homes, timeout, limit);
        tokio::select! {
            served = served => served.map_err(|error| {
                let (limit, all) = (humantime::format_duration(limit), self.cluster.nodes().len());
                let healed = match core.names.len() {
                    healed if healed == all => "cluster".to_owned(),
                    _ => format!("majority, {},", core.names.join(" ")),
                };
                let sentence = format!("the healed {healed} did not serve again within {limit}: {}", error.sentence);
                NotServed { sentence, ..error }
            }),
            // After an interruption, the wait continues for at most this time. A second one ends the whole program
            // immediately.
            () = self.interrupted_for(INTERRUPTED_RECOVERY_MAX) => {
                Err(NotServed { sentence: "interrupted while recovering".to_owned(), ..NotServed::default() })
            }
        }
    }

    async fn interrupted_for(&self, duration: Duration) {
        told(&self.interrupt).await;
        sleep(duration).await;
    }

    /// Runs the final reads with new processes. They show whether operations with an unknown outcome took effect.
    async fn read_finally(&self, clients: &Clients, worked: &mut Worked) -> Result<Shortfalls, RunError> {
        let reads = worked.generator.final_operations(clients.clock.now());
        if !reads.is_empty() {
            self.watchers.phase(Phase::FinalReads);
        }
        let clients = Clients {
            system: Arc::clone(&clients.system),
            nodes: Arc::clone(&worked.core.nodes),
            homes: worked.core.homes,
            workload: Arc::clone(&clients.workload),
            history: Arc::clone(&clients.history),
            counts: Arc::clone(&clients.counts),
            ..*clients
        };
        let (leaders, reads) = (self.leaders(clients.clock), (reads.as_slice(), worked.next_process));
        let read = comeback::read_finally(self.cluster, &clients, &leaders, reads, &self.interrupt).await;
        read.map_err(|error| self.history_error(error))
    }

    fn is_interrupted(&self) -> bool {
        *self.interrupt.borrow()
    }

    fn commands_error(&self, error: io::Error) -> RunError {
        RunError::Io { path: self.run.commands(), error }
    }

    /// Converts an error of the client processes: either the history could not be written, or a process panicked.
    fn history_error(&self, error: io::Error) -> RunError {
        match error.get_ref().and_then(|inner| inner.downcast_ref::<JoinError>()) {
            Some(panicked) => RunError::Panic(panicked.to_string()),
            None => RunError::Io { path: self.run.history(), error },
        }
    }
}

/// Awaits a future and converts a panic into an error.
async fn unless_panic<T>(work: impl Future<Output = Result<T, RunError>>) -> Result<T, RunError> {
    let worked = AssertUnwindSafe(work).catch_unwind().await;
    worked.unwrap_or_else(|panic| Err(RunError::Panic(message(panic.as_ref()))))
}
