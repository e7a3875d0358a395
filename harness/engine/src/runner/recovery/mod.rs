//! The phase of a run after the faults: the cluster has to serve again, and to show its data.

pub(super) mod comeback;
pub(super) mod digests;
pub(super) mod final_reads;
mod health;
pub(super) mod laggards;
mod pacing;
pub(super) mod replicas;
mod restart_loop;
pub(super) mod retry;
pub(super) mod service;

use super::{
    test_run::{INTERRUPTED_RECOVERY_MAX, TestRun},
    workload::Worked,
};
use crate::{
    checker::{Aftermath, CheckResult, Rounds},
    history::{Fault, Outcome},
    runner::{
        Clients, Phase, RunError,
        check::facts::Progress,
        workload::{
            actors::{Core, Ending},
            clients::told,
        },
    },
    verdict::{Gap, GapKind, Topic, Weight},
};
use retry::requests::is_open_change;
use service::{NotServed, await_service};
use std::time::Duration;

impl TestRun<'_> {
    pub(crate) async fn recover(
        &self,
        clients: &Clients,
        worked: Worked,
        progress: &mut Progress,
    ) -> Result<(), RunError> {
        let Worked { mut generator, next_process, core, healing } = worked;
        let core = &self.core(core.unwrap_or_else(|| self.certain_members(progress)));
        let served = self.await_core(core).await;
        let mut failures = Vec::from_iter(served.clone().err().map(|error| error.sentence));
        let is_unhealthy = tokio::select! {
            biased;
            () = told(&self.interrupt) => false,
            is_accused = Box::pin(health::check(self.cluster, &core.names, clients.clock, progress)) => is_accused,
        };
        if is_unhealthy {
            // The later checks would fail for the same reason.
            progress.aftermath = Some(self.aftermath(core, served.as_ref().ok()));
            return Ok(());
        }
        if !self.test.checks_only_health() {
            tokio::select! {
                biased;
                () = told(&self.interrupt) => {}
                missing = comeback::await_nodes(self.cluster, &core.names, healing) => failures.extend(missing),
            }
        }
        let answers = served.as_ref().err().is_none_or(|error| error.outcome == Some(Outcome::Ok));
        let ending = Ending {
            clients,
            generator: &mut *generator,
            next_process,
            core,
            has_recovered: failures.is_empty(),
            answers,
        };
        let unfinished = self.actors.finish(ending).await?;
        failures.extend(unfinished.failures);
        progress.gaps.extend(unfinished.gaps);
        let is_healed = progress.faults.iter().all(|fault| fault.started.is_none() || fault.healed.is_some());
        if failures.is_empty() {
            tokio::select! {
                biased;
                () = told(&self.interrupt) => {}
                behind = laggards::find(self.cluster, self.workload.kind(), is_healed, &mut progress.gaps) => failures = behind,
            }
        }
        if failures.is_empty() {
            let comparison = tokio::select! {
                biased;
                () = told(&self.interrupt) => Default::default(),
                comparison = replicas::compare(self.cluster, clients, &progress.digests, is_healed) => comparison,
            };
            progress.replicas = comparison.result;
            progress.gaps.extend(comparison.gap);
            failures.extend(comparison.failure);
        }
        progress.gaps.extend(replicas::unread_servers(self.cluster));
        progress.gaps.extend(self.audit_finally(&core.names).await);
        progress.own_check = self.own_check(clients, served.is_ok() && failures.is_empty()).await?;
        if failures.is_empty() {
            tokio::select! {
                biased;
                () = told(&self.interrupt) => {}
                retried = Box::pin(self.retry(clients, generator, &progress.faults)) => progress.retries = retried?,
            }
        }
        if failures.is_empty() {
            tokio::select! {
                biased;
                () = told(&self.interrupt) => {}
                failing = comeback::watch_supervised(self.cluster, &core.names) => failures = failing,
            }
        }
        progress.aftermath = Some(self.aftermath(core, served.as_ref().ok()));
        let compares_nodes = self.workload.checkers().iter().any(|checker| checker.rounds() == Rounds::UntilNodesAgree);
        if !self.test.demands_service() && !compares_nodes {
            let remark = |sentence| Gap::remark(GapKind::Operations, sentence, false);
            progress.gaps.extend(failures.drain(..).map(remark));
        }
        progress.not_recovered = (!failures.is_empty()).then(|| failures.join("; "));
        Ok(())
    }

    /// Returns the time since which none of these faults is in force, unless one is not shown to be undone.
    fn last_heal<'f>(&self, faults: impl IntoIterator<Item = &'f Fault>) -> Option<u64> {
        if self.cluster.nodes().iter().any(|node| self.cluster.has_damaged_data(node)) {
            return None;
        }
        let mut begun = faults.into_iter().filter(|fault| fault.started.is_some());
        begun.try_fold(0, |last, fault| Some(fault.healed?.max(last)))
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
    async fn await_core(&self, core: &Core) -> Result<Duration, NotServed> {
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
        let served = await_service(&**self.system, kind, &core.nodes, homes, timeout, limit);
        tokio::select! {
            served = served => served.map_err(|error| {
                let (limit, all) = (humantime::format_duration(limit), self.cluster.nodes().len());
                let healed = match core.names.len() {
                    healed if healed == all => "cluster".to_owned(),
                    _ => format!("healed majority, {},", core.names.join(" ")),
                };
                let sentence = format!("the {healed} did not serve again within {limit}: {}", error.sentence);
                NotServed { sentence, ..error }
            }),
            // After an interruption, the wait continues for at most this time. A second one ends the whole program
            // immediately.
            () = self.interrupted_for(INTERRUPTED_RECOVERY_MAX) => {
                Err(NotServed { sentence: "interrupted while recovering".to_owned(), ..NotServed::default() })
            }
        }
    }

    /// Runs the system's own check, if it has one. A cluster that has not recovered would fail it for that reason alone.
    async fn own_check(&self, clients: &Clients, has_recovered: bool) -> Result<Option<CheckResult>, RunError> {
        let first = self.cluster.spec(&self.cluster.nodes()[0]);
        let Some(check) = self.system.capabilities().inspector.own_check(first, &self.run.history()) else {
            return Ok(None);
        };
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
}
