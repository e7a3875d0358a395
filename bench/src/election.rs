//! Measures how long a cluster takes to detect and replace a crashed leader. This is the experiment of section 9.3 of
//! the Raft paper, whose results are its Figure 16.
//!
//! As in the paper, the leader crashes at a random moment between two heartbeats. A trial ends when a client sees a new
//! leader: when a write is acknowledged. So the times include one replicated write more than the paper's. In the paper,
//! some of the servers also cannot win because their logs are too short, which makes its elections harder than these.

use crate::{BenchError, CallError, Connection, Operation, Target};
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use std::{
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};
use whitewater_engine::cluster::Cluster;
use whitewater_model::{
    seed,
    store::RunDir,
    test::{RunSpec, Test},
};
use whitewater_systems::raft::RaftSystem;

/// The time limit for the restarted cluster to agree on a leader and to catch up.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(60);
const SETTLE_POLL: Duration = Duration::from_millis(5);
/// The time between two write attempts at each live node.
const ASK_INTERVAL: Duration = Duration::from_millis(1);
/// The number of consecutive trials that may fail because another node led before the crash. After that, the cluster
/// counts as one without a stable leader.
const FALSE_STARTS_MAX: u32 = 50;

/// A cluster of Raft nodes whose leader is killed in each trial.
pub struct Electorate {
    cluster: Cluster,
    heartbeat: Duration,
    random: Xoshiro256PlusPlus,
}

/// The result of a leader's crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replacement {
    /// A new leader acknowledged a write this long after the crash.
    After(Duration),
    /// No new leader acknowledged a write within this limit.
    NotWithin(Duration),
}

impl Electorate {
    /// Starts a cluster without proxies and traces.
    ///
    /// # Errors
    /// If the cluster does not start.
    pub async fn start(test: &Test, run: &RunDir) -> Result<Electorate, BenchError> {
        let cluster = Cluster::start_direct(Arc::new(RaftSystem), &RunSpec::new(test.clone()), run).await?;
        let heartbeat = Duration::from_millis(test.heartbeat_ms);
        Ok(Electorate { cluster, heartbeat, random: seed::rng(test.seed, "bench/election") })
    }

    /// Waits until all nodes are up and agree on a leader, kills the leader at a random moment, waits at most `limit`
    /// until another one acknowledges a write, and restarts the killed node. Must be called in a `LocalSet`.
    ///
    /// # Errors
    /// If the cluster does not settle, or a node cannot be killed or started.
    pub async fn trial(&mut self, limit: Duration) -> Result<Replacement, BenchError> {
        for _ in 0..FALSE_STARTS_MAX {
            let leader = self.settle().await?;
            let mut askers = self.ask_all_but(&leader);
            // The tasks need one heartbeat interval to connect. The random part makes every moment between two
            // heartbeats equally likely.
            sleep(self.heartbeat + self.heartbeat.mul_f64(self.random.random::<f64>())).await;
            let crash = Instant::now();
            let (killed, acknowledged) = tokio::join!(self.cluster.kill(&leader), timeout(limit, askers.join_next()));
            killed?;
            self.cluster.restart(&leader)?;
            match acknowledged {
                // Another node was already the leader before the crash, so the trial is repeated.
                Ok(Some(Ok(at))) if at < crash => {}
                Ok(Some(Ok(at))) => return Ok(Replacement::After(at - crash)),
                Ok(_) | Err(_) => return Ok(Replacement::NotWithin(limit)),
            }
        }
        Err(BenchError::NoLeader { system: Target::Raft.name(), limit: SETTLE_TIMEOUT })
    }

    /// Stops all nodes.
    pub async fn stop(self) {
        self.cluster.stop().await;
    }

    /// Waits until all nodes name the same leader and have applied everything that it has committed. Returns the
    /// leader.
    async fn settle(&self) -> Result<String, BenchError> {
        let start = Instant::now();
        while start.elapsed() < SETTLE_TIMEOUT {
            let statuses: Vec<_> = self
                .cluster
                .statuses()
                .await
                .into_iter()
                .filter_map(|(node, status)| Some((node, status.ok()?)))
                .collect();
            if let Some((leader, of_leader)) = statuses.iter().find(|(_, status)| status.role == "leader")
                && statuses.len() == self.cluster.nodes().len()
                && statuses.iter().all(|(_, status)| {
                    status.term == of_leader.term
                        && status.leader.as_ref() == Some(leader)
                        && status.applied >= of_leader.commit
                })
            {
                return Ok(leader.clone());
            }
            sleep(SETTLE_POLL).await;
        }
        Err(BenchError::NoLeader { system: Target::Raft.name(), limit: SETTLE_TIMEOUT })
    }

    /// Starts a task for each node other than `leader`. The task repeats a write until the node acknowledges it, and
    /// returns the time of the acknowledgement.
    fn ask_all_but(&self, leader: &str) -> JoinSet<Instant> {
        let mut askers = JoinSet::new();
        for node in self.cluster.nodes().iter().filter(|node| *node != leader) {
            askers.spawn_local(ask(self.cluster.client_address(node)));
        }
        askers
    }
}

async fn ask(node: SocketAddr) -> Instant {
    let mut connection = None;
    loop {
        let open = match &mut connection {
            Some(open) => open,
            None => match Connection::open(Target::Raft, node, b"election").await {
                Ok(open) => connection.insert(open),
                Err(_) => {
                    sleep(ASK_INTERVAL).await;
                    continue;
                }
            },
        };
        match open.call(Operation::Put, 0).await {
            Ok(()) => return Instant::now(),
            Err(CallError::Moved(_) | CallError::Refused(_)) => {}
            Err(_) => connection = None,
        }
        sleep(ASK_INTERVAL).await;
    }
}
