//! The phase of a run that collects its facts, has them judged, and saves the verdict.

pub(super) mod assertions;
pub(super) mod crashes;
pub(super) mod disks;
pub(super) mod exit;
pub(super) mod facts;
pub(super) mod fail_over;
pub(super) mod gaps;
pub(super) mod integrity;
pub(super) mod judging;
pub(super) mod logs;
pub(super) mod messages;
pub(super) mod network;
pub(super) mod observed;
pub(super) mod overload;
pub(super) mod raft_messages;
pub(super) mod record;
mod requested;
pub(super) mod salvage;
pub(super) mod shown;
pub(super) mod traffic;
pub(super) mod troubles;
pub(super) mod warnings;

use super::test_run::TestRun;
use crate::{
    checker::Results,
    cluster::end::NodeEnd,
    exit::Exit,
    nemesis::{self, PlannedFault},
    net::Traffic,
    runner::{Clients, Counts, Phase, RunError, RunEvent, error::save, is_irrelevant, watch::FaultLog},
    verdict::{Evidence, Harm, Trouble, judge},
};
use facts::{Facts, Progress, Sources};
use fail_over::Leaders;
use tokio::task::spawn_blocking;

impl TestRun<'_> {
    /// `error` is the one that has ended the earlier phases, if there was one.
    pub(crate) async fn check(
        &self,
        clients: &Clients,
        plan: &[PlannedFault],
        log: &FaultLog<'_>,
        progress: Progress,
        error: Option<RunError>,
    ) -> Result<(Results, Evidence), RunError> {
        self.folders.look()?;
        let mut facts = self.facts(clients, plan, progress, error).await?;
        disks::weigh(self.cluster, &mut facts);
        log.revise(&facts.progress.faults);
        let (mut results, mut evidence) = spawn_blocking(|| judging::judge(facts)).await.map_err(RunError::Judging)?;
        if Exit::of(&results) == Exit::BadInput {
            return Err(RunError::Refused(judge(&Evidence { promise: None, ..evidence }).reason));
        }
        Box::pin(self.reproduce_violations(&mut results)).await;
        for (name, result) in results.checkers.iter().filter(|(name, result)| !is_irrelevant(self.test, name, result)) {
            self.watchers.tell(&RunEvent::Judged { name: name.clone(), result: result.clone() });
        }
        if let Err(error) = messages::save(self.run, self.cluster, clients.clock, &results).await {
            self.watchers.warn(format!("the messages between the nodes were not saved: {error}"));
        }
        self.save_verdict(&mut results, &mut evidence)?;
        Ok((results, evidence))
    }

    async fn facts(
        &self,
        clients: &Clients,
        plan: &[PlannedFault],
        mut progress: Progress,
        error: Option<RunError>,
    ) -> Result<Facts, RunError> {
        let clock = clients.clock;
        let profile = self.cluster.profile();
        self.cluster.note_deadlocks();
        self.cluster.note_child_crashes();
        let node_ends = self.cluster.node_ends();
        let exits = Vec::from_iter(node_ends.iter().filter_map(NodeEnd::crash));
        let traffic = self.traffic(&clients.counts).await;
        let mut troubles = Vec::from_iter(error.map(|it| Trouble::of_harness(Harm::Nothing, it.to_string())));
        troubles.extend(traffic.as_ref().and_then(troubles::of_pipes));
        troubles.extend(troubles::full_disk(self.run));
        troubles.extend(troubles::of_cluster(self.cluster, clock));
        troubles.extend(troubles::refused_connection(self.refusals));
        troubles.extend(troubles::ended_from_outside(&exits, clock));
        troubles.extend(self.actors.troubles());
        progress.gaps.extend(self.actors.gaps());
        progress.gaps.extend(gaps::of_images(self.cluster));
        progress.gaps.extend(gaps::of_exemptions(self.cluster));
        progress.gaps.extend(self.cluster.hook_failures());
        progress.gaps.extend(gaps::of_spared_data(self.cluster, &progress.faults));
        progress.gaps.extend(gaps::of_spared_roles(self.cluster, &progress.faults));

        self.watchers.phase(Phase::Check);
        let assertions = assertions::collect(self.cluster, self.kind, progress.was_set_up, self.watchers)
            .await
            .map_err(RunError::Refused)?;
        let leaders = Leaders::of(self.cluster, clock);
        let test = self.as_observed(clients, &leaders, &progress);
        self.revise(&test);
        let sources =
            Sources { test, run: self.run.clone(), epoch: clock.epoch(), trace_end: clock.epoch() + clock.now() };
        Ok(Facts {
            sources,
            recorded: clients.history.recorded(),
            checkers: judging::checkers(&*self.workload, self.test, (!profile.has_trace).then_some(self.run)),
            conditional_functions: self.workload.conditional_functions(),
            profile: profile.clone(),
            are_scheduled: self.test.is_cued() || plan != nemesis::plan_for(&**self.system, self.test),
            is_leader_exempt: gaps::is_leader_exempt(self.cluster),
            are_named: nemesis::are_named(self.test, &**self.system),
            leaders: (profile.names_leader || !leaders.0.is_empty()).then_some(leaders),
            node_ends,
            command_ends: self.actors.ends(),
            failed_start: self.cluster.failed_start_after_fault().map(|(time, module)| (clock.time(time), module)),
            assertions,
            audit: self.auditor().map(|auditor| auditor.so_far()),
            raft_messages: raft_messages::judge(self.cluster, clock, &mut progress.gaps).await,
            log_rules: self.system.spec().log_rules.clone(),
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
        })
    }

    pub(crate) fn save_verdict(&self, results: &mut Results, evidence: &mut Evidence) -> Result<(), RunError> {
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
}
