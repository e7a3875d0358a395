//! A closed loop of clients: each sends its next request as soon as it has the last reply.

use crate::{BenchError, Connection, Operation, RunningCluster, cpu_time, running_cluster::Connector};
use hdrhistogram::Histogram;
use rand::RngExt;
use serde::Serialize;
use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::{task::JoinSet, time::sleep};
use whitewater_model::seed;

/// The time that a client waits after an error, so that errors do not increase the load on a cluster in trouble.
const AFTER_ERROR: Duration = Duration::from_millis(10);
/// A measurement without a success is extended by at most this time. On a busy disk, one sync can outlast a short round.
const EXTENSION_MAX: Duration = Duration::from_secs(30);
/// Latencies are recorded with three significant digits, up to one minute.
const LATENCY_NS_MAX: u64 = 60_000_000_000;
const LATENCY_DIGITS: u8 = 3;

/// The parameters of a measurement.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    pub operation: Operation,
    /// The number of clients. Each has its own connection.
    pub connections: usize,
    /// How long the clients work before the measurement begins.
    pub warm_up: Duration,
    /// The duration of the measurement.
    pub duration: Duration,
    /// The seed from which the keys are drawn.
    pub seed: u64,
}

/// The results of a measurement.
#[derive(Clone, Debug, Serialize)]
pub struct Measurement {
    /// The number of successful operations.
    pub operations: u64,
    /// The number of failed operations.
    pub errors: u64,
    /// Successful operations per second.
    pub throughput: f64,
    /// The median latency of the successful operations, in ms.
    pub latency_ms_p50: f64,
    /// The 90th percentile, in ms.
    pub latency_ms_p90: f64,
    /// The 99th percentile, in ms.
    pub latency_ms_p99: f64,
    /// The greatest latency, in ms.
    pub latency_ms_max: f64,
    /// Processor time of all nodes per operation, in µs.
    pub server_cpu_us: f64,
    /// Processor time of the clients per operation, in µs.
    pub client_cpu_us: f64,
}

/// The counters that all clients of a measurement update. The clients share one thread, so no locks are needed.
struct Tally {
    counts: Cell<bool>,
    errors: Cell<u64>,
    last_error: RefCell<String>,
    latencies: RefCell<Histogram<u64>>,
}

impl Load {
    /// Runs the clients and returns the measurement. Must be called in a `LocalSet`.
    ///
    /// # Errors
    /// If there is no leader, or no operation succeeds.
    pub async fn drive(&self, cluster: &RunningCluster) -> Result<Measurement, BenchError> {
        cluster.find_leader().await?;
        let latencies = Histogram::new_with_max(LATENCY_NS_MAX, LATENCY_DIGITS).expect("the bounds are good");
        let tally = Rc::new(Tally {
            counts: Cell::new(false),
            errors: Cell::new(0),
            last_error: RefCell::default(),
            latencies: RefCell::new(latencies),
        });
        let mut clients = JoinSet::new();
        for client in 0..self.connections {
            clients.spawn_local(work(*self, client, cluster.keys, cluster.connector(), tally.clone()));
        }
        sleep(self.warm_up).await;
        let own = || cpu_time(std::process::id()).map_err(|source| BenchError::Cpu { pid: std::process::id(), source });
        let (start, server_before, client_before) = (Instant::now(), cluster.cpu_time()?, own()?);
        tally.counts.set(true);
        sleep(self.duration).await;
        while tally.latencies.borrow().is_empty() && start.elapsed() < self.duration + EXTENSION_MAX {
            sleep(AFTER_ERROR).await;
        }
        tally.counts.set(false);
        let (time, server, client) =
            (start.elapsed(), cluster.cpu_time()?.saturating_sub(server_before), own()?.saturating_sub(client_before));
        // Dropping the set aborts the clients and closes their connections.
        drop(clients);

        let latencies = tally.latencies.borrow();
        if latencies.is_empty() {
            let last = tally.last_error.borrow().clone();
            let (system, operation, connections) = (cluster.target.name(), self.operation, self.connections);
            return Err(BenchError::NotServed { system, operation, connections, last });
        }
        let operations = latencies.len();
        let ms = |ns: u64| ns as f64 / 1e6;
        let us_each = |time: Duration| time.as_secs_f64() * 1e6 / operations as f64;
        Ok(Measurement {
            operations,
            errors: tally.errors.get(),
            throughput: operations as f64 / time.as_secs_f64(),
            latency_ms_p50: ms(latencies.value_at_quantile(0.5)),
            latency_ms_p90: ms(latencies.value_at_quantile(0.9)),
            latency_ms_p99: ms(latencies.value_at_quantile(0.99)),
            latency_ms_max: ms(latencies.max()),
            server_cpu_us: us_each(server),
            client_cpu_us: us_each(client),
        })
    }
}

async fn work(load: Load, client: usize, keys: u32, mut connector: Connector, tally: Rc<Tally>) {
    let mut random = seed::rng(load.seed, &format!("bench/{}/{client}", load.operation));
    let mut connection: Option<Connection> = None;
    loop {
        let key = random.random_range(0..keys);
        let start = Instant::now();
        let result = connector.call(&mut connection, load.operation, key).await;
        match result {
            Ok(()) if tally.counts.get() => {
                tally.latencies.borrow_mut().saturating_record(start.elapsed().as_nanos() as u64);
            }
            Ok(()) => {}
            Err(error) => {
                if tally.counts.get() {
                    tally.errors.set(tally.errors.get() + 1);
                }
                tally.last_error.replace(error.to_string());
                sleep(AFTER_ERROR).await;
            }
        }
    }
}
