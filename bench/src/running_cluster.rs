//! A running cluster, filled with data, that measurements can be made on.

use crate::{BenchError, CallError, Connection, Operation, cpu_time};
use rand::Rng;
use std::{
    cell::Cell,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{task::JoinSet, time::sleep};
use whitewater_engine::{cluster::Cluster, net::ProxyThread, system::System, world::sandbox::Served};
use whitewater_model::{
    seed,
    store::RunDir,
    test::{RunSpec, Test},
};
use whitewater_systems::{etcd::EtcdSystem, raft::RaftSystem};

/// The number of clients that write all keys at the start.
const LOADERS: u32 = 64;
/// The minimum number of keys per second that they are assumed to write. It determines the time limit.
const KEYS_PER_SECOND_MIN: u64 = 500;
/// The time limit for a cluster to agree on a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(20);

/// A system that can be measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// This project's Raft node.
    Raft,
    Etcd,
}

impl Target {
    /// Returns the system's name in tables.
    pub fn name(self) -> &'static str {
        match self {
            Target::Raft => "whitewater",
            Target::Etcd => "etcd",
        }
    }

    fn system(self) -> Arc<dyn System> {
        match self {
            Target::Raft => Arc::new(RaftSystem),
            Target::Etcd => Arc::new(EtcdSystem),
        }
    }
}

/// The way from one node of a cluster to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wiring {
    Direct,
    /// Through proxies, which delays need.
    Proxies,
    /// Through the switch of a sandbox, in which this process must be.
    Switch,
    /// As [`Wiring::Switch`], but through a kernel bridge.
    Bridge,
    /// As [`Wiring::Switch`]. The harness also serves the disks of the nodes.
    SwitchAndDisks,
}

/// The parameters of a [`RunningCluster`]: the data that it holds while it is measured, and what connects its nodes.
#[derive(Clone, Copy, Debug)]
pub struct ClusterSetup {
    /// The number of keys. All are written before any measurement, so that every read finds a value.
    pub keys: u32,
    /// The length of each value, in bytes.
    pub value_bytes: usize,
    pub wiring: Wiring,
}

/// A running cluster without traces. Dropping it kills its nodes.
pub struct RunningCluster {
    pub target: Target,
    /// The value that every put writes.
    pub(super) value: Vec<u8>,
    /// The number of keys.
    pub(super) keys: u32,
    pub(super) cluster: Cluster,
    /// The client address of the last known leader.
    pub(super) leader: Cell<SocketAddr>,
    /// The proxies run on their own thread, because they would delay the clients, which measure the time, on a shared
    /// one.
    _proxies: Option<ProxyThread>,
}

impl RunningCluster {
    /// Starts the nodes, waits for a leader, and writes every key once.
    ///
    /// # Errors
    /// If the cluster does not start or does not elect a leader.
    pub async fn start(
        target: Target,
        test: &Test,
        run: &RunDir,
        setup: ClusterSetup,
    ) -> Result<RunningCluster, BenchError> {
        let ClusterSetup { keys, value_bytes, wiring } = setup;
        // Random bytes cannot be compressed by any system.
        let mut value = vec![0; value_bytes];
        seed::rng(test.seed, "bench/value").fill_bytes(&mut value);
        let (system, mut proxies) = (target.system(), None);
        let test = &RunSpec::new(test.clone());
        let cluster = match wiring {
            Wiring::Direct => Cluster::start_direct(system, test, run).await?,
            Wiring::Proxies => {
                let thread = proxies.insert(ProxyThread::start().map_err(BenchError::Thread)?);
                Cluster::start_untraced(thread, system, test, run).await?
            }
            Wiring::Switch => Cluster::start_in_sandbox(false, Served::default(), system, test, run).await?,
            Wiring::Bridge => Cluster::start_in_sandbox(true, Served::default(), system, test, run).await?,
            Wiring::SwitchAndDisks => {
                let served = Served { disks: true, clocks: false };
                Cluster::start_in_sandbox(false, served, system, test, run).await?
            }
        };
        let leader = Cell::new(cluster.client_address(&cluster.nodes()[0]));
        let running = RunningCluster { target, value, keys, cluster, leader, _proxies: proxies };
        running.find_leader().await?;
        running.write_all_keys().await?;
        Ok(running)
    }

    /// Finds the current leader. Clients of a Raft node would also be redirected by `MOVED`, but every etcd node serves
    /// its clients, and a follower does so more slowly.
    pub(super) async fn find_leader(&self) -> Result<(), BenchError> {
        let start = Instant::now();
        while start.elapsed() < LEADER_TIMEOUT {
            if let Some((leader, _)) = self.cluster.leader().await {
                self.leader.set(self.cluster.client_address(&leader));
                return Ok(());
            }
            sleep(POLL).await;
        }
        Err(BenchError::NoLeader { system: self.target.name(), limit: LEADER_TIMEOUT })
    }

    /// Returns a connector to the leader. It does not borrow from `self`, so a spawned task can own it.
    pub(super) fn connector(&self) -> Connector {
        Connector { target: self.target, address: self.leader.get(), value: self.value.clone() }
    }

    /// Returns the processor time that all nodes together have used.
    pub(super) fn cpu_time(&self) -> Result<Duration, BenchError> {
        let pids = self.cluster.nodes().iter().filter_map(|node| self.cluster.pid(node));
        pids.map(|pid| cpu_time(pid).map_err(|source| BenchError::Cpu { pid, source })).sum()
    }

    /// Stops all nodes.
    pub async fn stop(self) {
        self.cluster.stop().await;
    }

    async fn write_all_keys(&self) -> Result<(), BenchError> {
        let keys = self.keys;
        let mut loaders = JoinSet::new();
        for loader in 0..LOADERS {
            let mut connector = self.connector();
            loaders.spawn_local(async move {
                let mut connection = None;
                for key in (loader..keys).step_by(LOADERS as usize) {
                    while connector.call(&mut connection, Operation::Put, key).await.is_err() {
                        sleep(POLL).await;
                    }
                }
            });
        }
        let all = async { while loaders.join_next().await.is_some() {} };
        let limit = 2 * LEADER_TIMEOUT + Duration::from_secs(u64::from(keys) / KEYS_PER_SECOND_MIN);
        let no_leader = |_| BenchError::NoLeader { system: self.target.name(), limit };
        tokio::time::timeout(limit, all).await.map_err(no_leader)
    }
}

/// Opens connections to the leader and follows it when it changes.
pub(super) struct Connector {
    target: Target,
    address: SocketAddr,
    value: Vec<u8>,
}

impl Connector {
    /// Sends a request over `connection`, or over a new one if there is none. After an error that makes the connection
    /// unusable, it is dropped. After `MOVED` it is dropped too, and the next call connects to the node that the reply
    /// named.
    pub async fn call(
        &mut self,
        connection: &mut Option<Connection>,
        operation: Operation,
        key: u32,
    ) -> Result<(), CallError> {
        let open = match connection {
            Some(open) => open,
            None => connection.insert(Connection::open(self.target, self.address, &self.value).await?),
        };
        let result = open.call(operation, key).await;
        match &result {
            Ok(()) | Err(CallError::Refused(_)) => {}
            Err(CallError::Moved(leader)) => {
                self.address = *leader;
                *connection = None;
            }
            Err(_) => *connection = None,
        }
        result
    }
}
