//! Health checks as the actors of a run. They go on during the faults, because nothing else makes the services use each
//! other.

use super::{
    actors::{ActorKind, Actors, CommandEnds, Ending, NewClient, Setting, Unfinished, Work},
    clients::told,
};
use crate::{
    checker::{Record, Remark, Situation},
    cluster::{Cluster, health::CHECK_INTERVAL},
    future::BoxFuture,
    generator::Generator,
    history::{Outcome, Process, ProcessId},
    outcome::Completion,
    runner::RunError,
    test::Test,
    verdict::{Gap, Topic},
};
use futures_util::future::try_join_all;
use serde_json::Value;
use std::io;

const FUNCTION: &str = "health-check";

pub(super) struct HealthKind;

impl ActorKind for HealthKind {
    fn create<'a>(&'a self, setting: Setting<'a>) -> Result<Box<dyn Actors + 'a>, RunError> {
        Ok(Box::new(HealthActors { cluster: setting.cluster }))
    }

    fn awaits_setup(&self) -> bool {
        false
    }

    fn shows_service(&self) -> bool {
        false
    }

    fn rate(&self, _test: &Test) -> Option<f64> {
        None
    }

    fn coverage(&self, _record: &Record) -> Vec<Situation> {
        Vec::new()
    }

    fn gaps(&self, _record: &Record, _ends: &CommandEnds, _remarks: Vec<Remark>) -> Vec<Gap> {
        Vec::new()
    }
}

struct HealthActors<'a> {
    cluster: &'a Cluster,
}

impl Actors for HealthActors<'_> {
    fn prepare<'a>(&'a self, _new_client: &'a NewClient<'a>) -> BoxFuture<'a, Result<Option<String>, RunError>> {
        Box::pin(async { Ok(None) })
    }

    fn work<'a>(&'a self, work: Work<'a>) -> BoxFuture<'a, io::Result<(Box<dyn Generator>, ProcessId)>> {
        let Work { clients, generator, end, stop, abort, .. } = work;
        let cluster = self.cluster;
        cluster.activity.end_of_setup.get_or_init(|| cluster.now());
        let repeat_check = move |(process, node): (ProcessId, &'a String)| async move {
            let (process, role) = (Process::Client(process), Value::from(cluster.test().role_name(node)));
            // The first round may only record the check with which the node got ready.
            // A further fault could repair the node, or overwrite the signs of its failure.
            while !cluster.has_completed(node) && !cluster.has_unhealthy_node() && !cluster.has_crashed_node() {
                clients.history.invoke(process, FUNCTION, role.clone())?;
                let error = tokio::select! {
                    biased;
                    checked = cluster.check_health(node) => checked.err(),
                    () = told(abort) => Some("the test has ended early".to_owned()),
                };
                let outcome = if error.is_none() { Outcome::Ok } else { Outcome::Fail };
                clients.counts.add(outcome);
                let completion = Completion { outcome, value: role.clone(), error, found: None };
                clients.history.complete(process, FUNCTION, completion, Some(node.clone()))?;
                let pause = async {
                    cluster.sleep(CHECK_INTERVAL).await;
                    cluster.await_next_check(node).await;
                };
                tokio::select! {
                    biased;
                    () = told(stop) => break,
                    () = cluster.sleep_until(clients.clock.instant(end)) => break,
                    () = pause => {}
                }
            }
            io::Result::Ok(())
        };
        let checks = try_join_all((0..).zip(cluster.nodes()).map(repeat_check));
        Box::pin(async move {
            checks.await?;
            Ok((generator, cluster.nodes().len() as ProcessId))
        })
    }

    fn finish<'a>(&'a self, _ending: Ending<'a>) -> BoxFuture<'a, Result<Unfinished, RunError>> {
        Box::pin(async { Ok(Unfinished::default()) })
    }

    fn gaps(&self) -> Vec<Gap> {
        let cluster = self.cluster;
        let is_unchecked = |node: &&String| {
            let role = cluster.role_spec(node);
            !role.can_repeat_check() && role.health_schedule.is_none() && !cluster.has_completed(node)
        };
        let unchecked = cluster.nodes().iter().filter(is_unchecked);
        let mut roles = Vec::from_iter(unchecked.map(|node| cluster.test().role_name(node).to_owned()));
        roles.dedup();
        let mut gaps = vec![Gap::skipped(Topic::OnlyHealth, "")];
        if !roles.is_empty() {
            gaps.push(Gap::skipped(Topic::NoHealthCheck { roles }, ""));
        }
        gaps
    }
}
