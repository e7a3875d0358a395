//! The first start of the nodes, in the order that their roles demand, and the jobs that run during it.

use super::{Cluster, POLL};
use crate::{
    future::within,
    span::Span,
    system::{Condition, WrongSetup},
    world::WorldError,
};
use futures_util::future::try_join_all;
use std::{collections::BTreeMap, io, net::IpAddr, time::Duration};
use tokio::sync::watch;

/// The pause before a supervised job is started again.
const JOB_PAUSE: Duration = Duration::from_millis(500);

/// The stage that each node has reached.
type Stages = watch::Sender<BTreeMap<String, Condition>>;
/// Gets the name of each node that is ready, or whose job is complete.
type Tell<'a> = &'a (dyn Fn(&str) + Sync);

impl Cluster {
    /// Starts the processes of all nodes for the first time.
    pub(crate) async fn launch(&self) -> Result<(), WorldError> {
        for node in self.nodes() {
            self.restart(node)?;
            self.sleep(self.profile.first_start_interval).await;
        }
        Ok(())
    }

    /// Starts and prepares the nodes. Returns how long they took to answer.
    pub(super) async fn start_nodes(&self, tell: Tell<'_>) -> Result<Duration, WorldError> {
        for node in self.nodes().iter().filter(|node| self.test.deterministic && self.is_dependency(node)) {
            if let IpAddr::V4(host) = self.client_address(node).ip() {
                simulator::guest::spare(host).map_err(WorldError::Unprepared)?;
            }
        }
        let started = async {
            let has_order = self.system.spec().role_specs().any(|role| !role.depends_on.is_empty());
            let time = if has_order || !self.test.job_names().is_empty() {
                self.start_in_order(tell).await?
            } else {
                self.start_together(tell).await?
            };
            Ok(time + self.settle(self.nodes()).await?)
        };
        let started = tokio::select! {
            started = Box::pin(started) => started,
            sentence = self.await_mistake() => return Err(WorldError::Protocol(sentence)),
            never = self.restart_stopped() => match never {},
        };
        let start_time = match started {
            Ok(time) => time,
            Err(error) => return Err(self.explain_start(error).await),
        };
        if let Some(sentence) = self.mistake().await {
            return Err(WorldError::Protocol(sentence));
        }
        self.prepare(self.start_limit()).await?;
        self.learn_ports();
        self.settle_disks();
        Ok(start_time)
    }

    /// Asks one node at a time, so that the checks of a large cluster do not slow its start.
    async fn start_together(&self, tell: Tell<'_>) -> Result<Duration, WorldError> {
        self.launch().await?;
        let start = self.now();
        for node in self.nodes() {
            self.wait_answering_since(node, start, self.start_limit()).await?;
            tell(node);
        }
        Ok(self.now() - start)
    }

    async fn start_in_order(&self, tell: Tell<'_>) -> Result<Duration, WorldError> {
        let (start, stages) = (self.now(), Stages::default());
        let nodes = [self.nodes(), &self.test.job_names()].concat();
        try_join_all(nodes.iter().map(|node| self.start_in_turn(node, &stages, tell))).await?;
        Ok(self.now() - start)
    }

    async fn start_in_turn(&self, node: &str, stages: &Stages, tell: Tell<'_>) -> Result<(), WorldError> {
        let mut needed_ready = Vec::new();
        for (role, condition) in &self.role_spec(node).depends_on {
            for other in self.test.nodes_of(role).unwrap_or_default() {
                drop(stages.subscribe().wait_for(|stages| stages.get(&other) >= Some(condition)).await);
                if *condition == Condition::Ready && !self.is_job(&other) {
                    needed_ready.push(other);
                }
            }
        }
        self.settle(&needed_ready).await?;

        let reach = |stage| stages.send_modify(|stages| _ = stages.insert(node.to_owned(), stage));
        let pid = self.restart(node)?;
        self.await_post_start(node).await?;
        reach(Condition::Started);
        if self.is_job(node) {
            self.await_job(node, pid).await?;
            reach(Condition::Completed);
        } else {
            self.wait_answering(node, self.start_limit()).await?;
            reach(Condition::Ready);
        }
        tell(node);
        Ok(())
    }

    async fn await_job(&self, node: &str, mut pid: u32) -> Result<(), WorldError> {
        let deadline = self.now() + self.start_limit();
        let failure = loop {
            let left = deadline.saturating_duration_since(self.now());
            let Some(ended) = self.await_own_end(node, pid, left).await else {
                break format!("did not end within {}; `start_limit` can allow more time", Span(self.start_limit()));
            };
            self.end_remains(node);
            if ended.status.success() {
                return Ok(());
            }
            if !self.role_spec(node).is_supervised() || self.now() + 2 * JOB_PAUSE >= deadline {
                break format!("has failed ({})", ended.status);
            }
            self.sleep(JOB_PAUSE).await;
            pid = self.restart(node)?;
        };
        let (role, output) = (self.test.role_name(node).to_owned(), self.last_output(node));
        Err(WorldError::Unprepared(WrongSetup::error(format!("the job `{role}` {failure}; its last words:\n{output}"))))
    }

    async fn prepare(&self, limit: Duration) -> Result<(), WorldError> {
        let (nodes, start) = (self.endpoints(), self.now());
        let mut earlier = None;
        loop {
            let left = limit.saturating_sub(self.now() - start);
            match within(left + POLL, self.system.capabilities().startup.prepare(&nodes)).await {
                Ok(()) => return Ok(()),
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => return Err(WorldError::Unprepared(error)),
                Err(error) if self.now() - start >= limit => {
                    // The last attempt has had little time, so its timeout would hide the cause.
                    let error = earlier.filter(|_| error.kind() == io::ErrorKind::TimedOut).unwrap_or(error);
                    return Err(WorldError::NotPrepared { limit, error });
                }
                Err(error) => earlier = Some(error),
            }
            self.sleep(self.poll_pause(start)).await;
        }
    }
}
