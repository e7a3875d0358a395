//! The phase of a run after the faults: the cluster has to serve again, to show its data, and to work as well as before.

pub(super) mod comeback;
mod consumers;
mod damage;
pub(super) mod digests;
#[cfg(test)]
mod example;
pub(super) mod final_reads;
mod health;
pub(super) mod laggards;
mod last_checks;
mod late_items;
pub(super) mod measure;
mod pacing;
pub(super) mod replicas;
mod requests;
mod restart_loop;
pub(super) mod service;
mod usual_errors;

use super::{
    test_run::{INTERRUPTED_RECOVERY_MAX, TestRun},
    workload::Worked,
};
use crate::{
    checker::{Aftermath, CheckResult, Rounds},
    cluster::activity::Kept,
    generator::Generator,
    history::{Fault, Outcome, ProcessId},
    lock,
    runner::{
        Clients, Phase, RunError,
        check::{facts::Progress, integrity},
        workload::{
            actors::{Core, Ending, Resumption},
            clients::told,
        },
    },
    test::Ability,
    verdict::{Gap, GapKind, RecoveryFailure, Retry, RetryOutcome, Shortfall, Topic, Weight},
};
use measure::{Calm, Measure};
use requests::is_open_change;
use service::{NotServed, Persistence, await_service};
use std::{
    mem,
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{sync::watch, time::timeout};
use usual_errors::UsualErrors;

/// How long the cluster may refuse new clients before some of the workload's own make room.
const ROOM_WAIT: Duration = Duration::from_millis(500);

impl TestRun<'_> {
    pub(crate) async fn recover(
        &self,
        clients: &Arc<Clients>,
        worked: Worked,
        progress: &mut Progress,
    ) -> Result<(), RunError> {
        let Worked { mut generator, mut next_process, core, healing } = worked;
        let core = self.core(core.unwrap_or_else(|| self.certain_members(progress)));
        let kept = mem::take(&mut *lock(&self.cluster.activity.kept_clients));
        let served = Ok(Duration::ZERO);
        let mut recovery = Recovery {
            run: self,
            clients,
            progress,
            core,
            kept,
            served,
            failures: Vec::new(),
            checks: Duration::ZERO,
            passed_checks: Vec::new(),
        };

        recovery.await_service().await;
        if !recovery.await_health().await {
            // The later checks would fail for the same reason.
            recovery.failures.clear();
            recovery.progress.gaps.push(Gap::skipped(Topic::ChecksAfterOutage, ""));
            recovery.conclude();
            return Ok(());
        }
        recovery.await_nodes(healing).await;
        let consumers_begin = clients.clock.now();
        let drain = recovery.end_consumers(&mut next_process).await?;
        drain.removals.iter().for_each(|removal| generator.complete(removal));
        let reads_begin = clients.clock.now();
        recovery.check_finally(&mut *generator, next_process).await?;
        recovery.judge_consumers(&drain, &[consumers_begin..reads_begin, reads_begin..clients.clock.now()]);
        recovery.await_laggards().await;
        recovery.compare_replicas().await;
        recovery.audit().await?;
        Box::pin(recovery.measure_requests(generator)).await?;
        recovery.check_last().await?;
        recovery.confirm_checks().await?;
        recovery.watch_supervised().await;
        Box::pin(recovery.measure_health()).await?;
        recovery.conclude();
        Ok(())
    }

    /// Returns whether each of these faults is shown to be undone, so that all requests have to work again.
    fn are_undone<'f>(&self, faults: impl IntoIterator<Item = &'f Fault>) -> bool {
        !damage::excuses_all(self.cluster, Shortfall::Worse) && are_healed(faults)
    }

    /// Returns all nodes but those that Whitewater may have removed. Such a node rightly refuses clients.
    fn certain_members(&self, progress: &mut Progress) -> Vec<String> {
        let mut nodes = self.cluster.nodes().to_vec();
        for change in progress.faults.iter().filter(|fault| is_open_change(fault)) {
            nodes.retain(|node| !change.nodes.contains(node));
            progress.gaps.push(Gap { weight: Weight::ProvesNothing, ..Gap::skipped(Topic::UnknownMembers, "") });
        }
        nodes
    }

    fn core(&self, names: Vec<String>) -> Core {
        let mut nodes = self.nodes.to_vec();
        nodes.sort_by_key(|node| !names.contains(&node.name));
        let homes = nodes.iter().filter(|node| names.contains(&node.name)).count();
        Core { names, nodes: nodes.into(), homes }
    }

    /// Waits until the healed part of the cluster serves, and returns how long that took.
    async fn await_core(&self, core: &Core, usual: &UsualErrors<'_>) -> Result<Duration, NotServed> {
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
        let (kind, homes) = (self.workload.kind(), core.homes);
        let persistence = Persistence { limit, rate: self.test.limited_rate(), usual: Some(usual) };
        let served = await_service(&**self.system, kind, &core.nodes, homes, timeout, persistence);
        tokio::select! {
            served = served => served.map_err(|error| {
                let (limit, all) = (humantime::format_duration(limit), self.cluster.nodes().len());
                let healed = match core.names.len() {
                    healed if healed == all => "cluster".to_owned(),
                    _ => format!("healed majority, {},", core.names.join(" ")),
                };
                let option = comeback::option(self.cluster);
                let sentence = format!("the {healed} did not serve again within {limit}{option}: {}", error.sentence);
                NotServed { sentence, ..error }
            }),
            // After an interruption, the wait continues for at most this time. A second one ends the whole program
            // immediately.
            () = self.interrupted_for(INTERRUPTED_RECOVERY_MAX) => {
                Err(NotServed { sentence: "interrupted while recovering".to_owned(), ..NotServed::default() })
            }
        }
    }
}

fn are_healed<'f>(faults: impl IntoIterator<Item = &'f Fault>) -> bool {
    faults.into_iter().all(|fault| fault.started.is_none() || fault.healed.is_some())
}

async fn unless_interrupted<T>(interrupt: &watch::Receiver<bool>, step: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        () = told(interrupt) => None,
        result = Box::pin(step) => Some(result),
    }
}

/// The state that the steps share. A step that needs a recovered cluster does nothing after a failure.
struct Recovery<'a> {
    run: &'a TestRun<'a>,
    clients: &'a Arc<Clients>,
    progress: &'a mut Progress,
    core: Core,
    kept: Kept,
    served: Result<Duration, NotServed>,
    failures: Vec<RecoveryFailure>,
    /// The time that the user's last checks have taken.
    checks: Duration,
    passed_checks: Vec<Ability>,
}

impl Recovery<'_> {
    async fn await_service(&mut self) {
        let usual = UsualErrors::of(&self.clients.history);
        let mut served = pin!(self.run.await_core(&self.core, &usual));
        // The idle clients may hold all connections that a server allows. First one for each node makes room, and then all do.
        let recovery = Duration::from_millis(self.run.test.recovery_ms);
        let mut result = None;
        for (wait, count) in [(ROOM_WAIT.min(recovery / 4), self.clients.homes), (recovery / 4, usize::MAX)] {
            if let Ok(served) = timeout(wait, &mut served).await {
                result = Some(served);
                break;
            }
            self.clients.dismiss_unneeded(&mut self.kept, count);
        }
        self.served = match result {
            Some(result) => result,
            None => served.await,
        };
        match &self.served {
            Ok(_) => self.progress.gaps.extend(usual.remark()),
            Err(error) => {
                let outage = Shortfall::NotServing.failure(error.sentence.clone());
                self.failures.push(outage.with_error(&error.error_with_plain_key()));
            }
        }
    }

    /// Returns false if a node is accused of staying unhealthy.
    async fn await_health(&mut self) -> bool {
        let check = health::check(self.run.cluster, &self.core.names, self.clients.clock, self.progress);
        unless_interrupted(&self.run.interrupt, check).await != Some(true)
    }

    async fn await_nodes(&mut self, healing: Instant) {
        if self.run.test.checks_only_health() {
            return;
        }
        let missing = comeback::await_nodes(self.run.cluster, &self.core.names, healing);
        let mut missing = unless_interrupted(&self.run.interrupt, missing).await.unwrap_or_default();
        // Without a majority, the outage is no bug of its own.
        if 2 * missing.len() >= self.core.names.len()
            && let Some(first) = missing.first_mut()
            && let Some(outage) = self.failures.pop()
        {
            first.sentence = format!("{}; {}", outage.sentence, first.sentence);
        }
        self.failures.extend(missing);
    }

    /// Runs the final reads, or the commands that check.
    async fn check_finally(&mut self, generator: &mut dyn Generator, next_process: ProcessId) -> Result<(), RunError> {
        let answers = self.served.as_ref().err().is_none_or(|error| error.outcome == Some(Outcome::Ok));
        let has_recovered = self.failures.is_empty();
        let ending =
            Ending { clients: self.clients, generator, next_process, core: &self.core, has_recovered, answers };
        let unfinished = self.run.actors.finish(ending).await?;
        self.failures.extend(unfinished.failures);
        self.progress.retries.extend(unfinished.retries);
        self.progress.gaps.extend(unfinished.gaps);
        self.checks += unfinished.checks;
        self.passed_checks = unfinished.passed;
        Ok(())
    }

    async fn await_laggards(&mut self) {
        if self.failures.is_empty() {
            let is_healed = are_healed(&self.progress.faults);
            let behind = laggards::find(self.run.cluster, self.run.workload.kind(), is_healed, &mut self.progress.gaps);
            self.failures = unless_interrupted(&self.run.interrupt, behind).await.unwrap_or_default();
        }
    }

    async fn compare_replicas(&mut self) {
        if self.failures.is_empty() {
            let is_healed = are_healed(&self.progress.faults);
            let comparison = replicas::compare(self.run.cluster, self.clients, &self.progress.digests, is_healed);
            let comparison = unless_interrupted(&self.run.interrupt, comparison).await.unwrap_or_default();
            self.progress.replicas = comparison.result;
            self.progress.gaps.extend(comparison.gap);
            self.failures.extend(comparison.failure);
        }
        self.progress.gaps.extend(replicas::unread_servers(self.run.cluster));
    }

    /// Runs the last audit of a database, and the system's own check.
    async fn audit(&mut self) -> Result<(), RunError> {
        let TestRun { cluster, system, run, interrupt, test, .. } = self.run;
        if test.postpones_last_checks {
            return Ok(());
        }
        self.progress.gaps.extend(self.run.audit_finally(&self.core.names).await);
        let first = cluster.spec(&cluster.nodes()[0]);
        let Some(check) = system.capabilities().inspector.own_check(first, &run.history()) else { return Ok(()) };
        let skipped = |why: &str| CheckResult::not_judged(format!("the check did not run: {why}"));
        let begun = cluster.now();
        let result = if self.failures.is_empty() {
            self.clients.history.flush().map_err(|error| self.run.history_error(error))?;
            unless_interrupted(interrupt, check).await.unwrap_or_else(|| skipped("the test was interrupted"))
        } else {
            // It would fail for that reason alone.
            skipped("the cluster had not recovered")
        };
        self.progress.own_check = Some(result);
        self.checks += cluster.now() - begun;
        Ok(())
    }

    async fn measure_requests(&mut self, generator: Box<dyn Generator>) -> Result<(), RunError> {
        if self.failures.is_empty() {
            let retries = self.measure(generator).await?;
            self.progress.retries.extend(retries);
            return Ok(());
        }
        self.progress.gaps.push(Gap::skipped(Topic::ChecksAfterOutage, ""));
        // Users accept an outage by its answer, so each further answer has to be a failure, too.
        if self.failures.iter().any(|failure| failure.answer.is_some()) {
            for outage in self.measure(generator).await?.iter().filter_map(Retry::outage) {
                if self.failures.iter().all(|known| known.answer != outage.answer) {
                    self.failures.push(outage);
                }
            }
        }
        Ok(())
    }

    async fn measure(&mut self, generator: Box<dyn Generator>) -> Result<Vec<Retry>, RunError> {
        let (run, clock, faults) = (self.run, self.clients.clock, &self.progress.faults);
        if run.is_interrupted() {
            return Ok(Vec::new());
        }
        let (asked, end) = (&run.test.abilities_to_repeat, self.progress.workload_end.unwrap_or_default());
        let calm = &mut self.calm(end, Duration::from_millis(run.test.recovery_ms));
        if asked.is_empty() && faults.iter().any(|fault| fault.healed.is_some()) {
            calm.checks = self.checks.as_nanos() as u64;
        }
        // The user needs the data as it is, and the verdict cannot get worse.
        let damage = run.auditor().and_then(|auditor| integrity::failure(auditor.so_far(), run.test, faults));
        let has_violation = damage.is_some() || self.progress.early_stop.is_some();
        let requests = run.retry_requests(faults, clock);
        let kept = mem::take(&mut self.kept);
        let load = run.actors.resume(Resumption { clients: self.clients, calm, kept, generator })?;
        let has_further_load = !asked.is_empty() || faults.iter().any(|fault| fault.started.is_some());
        if has_further_load && load.as_ref().is_some_and(|load| load.follows_checks()) {
            self.progress.checks_end = Some(self.checks_end());
        }
        let measured = async {
            let Some(load) = load.as_deref() else { return Ok(requests.await) };
            let measure = Measure { load, calm, clock, asked };
            if !load.may_run() || has_violation {
                Ok(measure.without_load(RetryOutcome::Withheld))
            } else if !run.are_undone(faults) {
                Ok([measure.without_load(RetryOutcome::NotHealed), requests.await].concat())
            } else {
                measure.take(requests).await
            }
        };
        let retries = unless_interrupted(&run.interrupt, measured).await.unwrap_or_else(|| Ok(Vec::new()));
        retries.map_err(|error| run.history_error(error))
    }

    /// The time from `idle` until now does not count as time for recovery.
    fn calm(&self, idle: u64, recovery: Duration) -> Calm {
        let end = self.progress.workload_end.unwrap_or_default();
        // A control run takes the place of one whose last fault is healed at the end.
        let middle = if self.run.test.abilities_to_repeat.is_empty() { end / 2 } else { end };
        let pause = idle..self.clients.clock.now();
        Calm::new(self.run.test, &self.progress.faults, middle, pause, recovery.as_nanos() as u64)
    }

    async fn watch_supervised(&mut self) {
        if self.failures.is_empty() {
            let failing = comeback::watch_supervised(self.run.cluster, &self.core.names);
            self.failures = unless_interrupted(&self.run.interrupt, failing).await.unwrap_or_default();
        }
    }

    fn conclude(self) {
        let Recovery { run, progress, core, served, failures, .. } = self;
        let others = run.cluster.nodes().iter().filter(|node| !core.names.contains(node));
        progress.aftermath = Some(Aftermath {
            served_after_ms: served.ok().map(|time| time.as_millis() as u64),
            others: others.map(|node| (node.clone(), run.cluster.state(node))).collect(),
            links_cut: run.cluster.links().links_cut(),
            core: core.names,
        });
        let completed = run.cluster.nodes().iter().filter(|node| run.cluster.has_completed(node));
        progress.completed_roles = completed.map(|node| run.test.role_name(node).to_owned()).collect();
        progress.gaps.extend(comeback::ended_after_faults(run.cluster, are_healed(&progress.faults)));
        let compares_nodes = run.workload.checkers().iter().any(|checker| checker.rounds() == Rounds::UntilNodesAgree);
        if run.test.demands_service() || compares_nodes {
            progress.not_recovered = failures;
        } else {
            let remark = |failure: RecoveryFailure| Gap::remark(GapKind::Operations, failure.sentence, false);
            progress.gaps.extend(failures.into_iter().map(remark));
        }
    }
}
