//! The phase of a run between the start of the nodes and the workload.

pub(super) mod kept;
pub(super) mod offered;
pub(super) mod preparation;
pub(super) mod readiness;
pub(super) mod slow_setup;
pub(super) mod summary;

use super::test_run::TestRun;
use crate::{
    client::{ClientSpec, ReadConsistency},
    runner::{
        Clients, Clock, Counts, NotUp, RunError, await_cluster,
        check::{assertions, facts::Progress},
        workload::clients::told,
    },
    store::HistoryWriter,
    verdict::Shortfall,
};
use std::{sync::Arc, time::Duration};
use tokio::time::sleep;

/// The time that the first faults get to wait for their events, before the nodes have their first start.
const LAUNCH_DELAY: Duration = Duration::from_millis(2);
const POLL: Duration = Duration::from_millis(20);

impl TestRun<'_> {
    /// Waits until the workload can begin, or until it is clear that it cannot. Returns `None` if the run is interrupted.
    pub(crate) async fn set_up(&self) -> Result<Option<Progress>, RunError> {
        let mut progress = Progress::default();
        if self.test.faults_at_start {
            return Ok(Some(progress));
        }
        let obstacle = tokio::select! {
            obstacle = self.come_up(&mut progress) => obstacle?,
            sentence = self.cluster.await_mistake() => Some(sentence),
            mistake = self.cluster.await_cannot_start() => return Err(RunError::Refused(mistake.to_string())),
            () = told(&self.interrupt) => return Ok(None),
        };
        let not_recovered = Vec::from_iter(obstacle.map(|sentence| Shortfall::NoStart.failure(sentence)));
        Ok(Some(Progress { not_recovered, ..progress }))
    }

    /// Waits until the cluster can serve, and prepares the actors. Returns why the workload cannot begin, if it cannot.
    async fn come_up(&self, progress: &mut Progress) -> Result<Option<String>, RunError> {
        let up = self.await_nodes().await;
        if let Some(assertions) = self.cluster.assertions() {
            assertions.catch_up(false).await;
            progress.was_set_up = assertions.so_far().setup.is_some();
        }
        match up {
            Ok(()) => {}
            Err(NotUp::System(sentence)) => return Ok(Some(sentence)),
            Err(NotUp::Description(sentence)) => return Err(RunError::Refused(sentence)),
        }
        progress.digests.read_first(self.cluster, self.workload.kind()).await;
        self.prepare_actors().await
    }

    /// Starts the nodes of a test in which faults may hit that start, and prepares the actors when the cluster is up. If it
    /// does not come up, they begin nevertheless, and the checkers judge the run.
    pub(crate) async fn launch(&self) -> Result<(), RunError> {
        let cluster = self.cluster;
        sleep(LAUNCH_DELAY).await;
        cluster.launch().await?;
        let up = async {
            for node in cluster.nodes() {
                // A fault may keep the node down.
                while cluster.wait_answering(node, cluster.start_limit()).await.is_err() {
                    sleep(POLL).await;
                }
            }
            await_cluster(cluster, self.workload.kind()).await
        };
        let crashed = async {
            while cluster.unexpected_exits().is_empty() {
                sleep(POLL).await;
            }
        };
        tokio::select! {
            biased;
            () = told(&self.interrupt) => {}
            () = sleep(cluster.start_limit()) => {}
            () = crashed => {}
            _ = up => {}
        }
        self.prepare_actors().await?.map_or(Ok(()), |obstacle| Err(RunError::Refused(obstacle)))
    }

    async fn prepare_actors(&self) -> Result<Option<String>, RunError> {
        let new_client = |process| {
            let spec = ClientSpec {
                nodes: Arc::clone(&self.nodes),
                homes: self.nodes.len(),
                process,
                concurrency: self.test.concurrency as u64,
                data: self.workload.kind().data(),
                reads: self.reads(),
            };
            self.system.client(spec, Arc::new(Arc::clone(&self.workload)))
        };
        self.actors.prepare(&new_client).await
    }

    async fn await_nodes(&self) -> Result<(), NotUp> {
        assertions::await_setup(self.cluster, self.kind, self.watchers).await.map_err(NotUp::System)?;
        match await_cluster(self.cluster, self.workload.kind()).await {
            Err(NotUp::System(sentence)) if !self.test.demands_service() => self.watchers.warn(sentence),
            up => up?,
        }
        Ok(())
    }

    /// Starts the clock and the history of the run.
    pub(crate) fn begin_history(&self) -> Result<Clients, RunError> {
        let clock = Clock::start().map_err(RunError::Clock)?;
        let history = HistoryWriter::create(&self.run.history(), move || clock.now());
        // A simulation that is killed leaves no history anyway.
        let history = history.map_err(|error| self.history_error(error))?.buffered(self.test.deterministic);
        let timeout = Duration::from_millis(self.test.operation_timeout_ms);
        let clients = Clients {
            system: Arc::clone(self.system),
            nodes: Arc::clone(&self.nodes),
            homes: self.nodes.len(),
            workload: Arc::clone(&self.workload),
            reads: self.reads(),
            history: Arc::new(history),
            counts: Arc::new(Counts::default()),
            clock,
            concurrency: self.test.concurrency as u64,
            timeouts: [timeout, timeout.min(self.cluster.profile().short_timeout)],
        };
        self.actors.begin(&clients).map_err(|error| self.history_error(error))?;
        Ok(clients)
    }

    fn reads(&self) -> ReadConsistency {
        match self.workload.reads() {
            _ if self.test.has_stale_reads() => ReadConsistency::Stale,
            ReadConsistency::Leader if self.test.reads_at_any_node() => ReadConsistency::AnyNode,
            reads => reads,
        }
    }
}
