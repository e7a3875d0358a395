//! `whitewater bench`: measures the throughput and latency of the store, alone or compared with another system, how
//! long it takes to replace a crashed leader or to restart a follower, how much delays and the harness's own proxies and
//! switch cost, and how fast the checkers are. So anyone can reproduce a claim about speed with one command.

mod check;
mod delay;
mod deterministic;
mod election;
mod growth;
mod histories;
mod options;
mod pair;
mod pipes;
mod place;
mod restart;
mod speed;
mod table;

pub use options::{BenchOptions, Experiment};
pub use pipes::ring_node;

use crate::Wiring;
use serde::Serialize;
use std::time::Duration;
use whitewater_model::{exit::Failure, test::Test};
use whitewater_plan::{
    Options, TestOptions,
    config::{Span, SpanRange},
};

/// The defaults of etcd. With shorter timeouts, a busy machine could cause elections during the measurement.
const HEARTBEAT: Duration = Duration::from_millis(100);
/// The shortest timeout is etcd's default, for the same reason.
const ELECTION_TIMEOUT: SpanRange = SpanRange(Duration::from_millis(1000), Duration::from_millis(2000));

/// The result of a measurement, for programs and for people.
pub struct Measured {
    pub json: String,
    pub text: String,
}

impl Measured {
    fn new(report: &impl Serialize, text: String) -> Result<Measured, Failure> {
        Ok(Measured { json: serde_json::to_string(report).map_err(Failure::trouble)?, text })
    }
}

/// Runs the chosen measurement, and shows its progress on standard error. Dropping the future ends the nodes and removes
/// their data.
///
/// # Errors
/// If an option is invalid, or a cluster fails.
pub async fn measure(options: &BenchOptions) -> Result<Measured, Failure> {
    match &options.experiment {
        None => speed::run(&options.speed).await,
        Some(Experiment::Election(options)) => election::run(options).await,
        Some(Experiment::Restart(options)) => restart::run(options).await,
        Some(Experiment::Growth(options)) => Box::pin(growth::run(options)).await,
        Some(Experiment::Check(options)) => check::run(options),
        Some(Experiment::Delay(options)) => Box::pin(delay::run(options)).await,
        Some(Experiment::Proxies(options)) => pair::run(options, Wiring::Proxies).await,
        Some(Experiment::Switch(options)) => pair::run(options, Wiring::Switch).await,
        Some(Experiment::Disks(options)) => pair::run(options, Wiring::SwitchAndDisks).await,
        Some(Experiment::Pipes(options)) => pipes::run(options).await,
        Some(Experiment::Deterministic(options)) => deterministic::run(options).await,
        Some(Experiment::RingNode { .. }) => Err(Failure::bad_input("a node of a ring measures nothing")),
    }
}

/// Returns the plan that `whitewater test` would make from these options, so that the same rules and error messages
/// apply.
fn plan(nodes: usize, seed: Option<u64>, times: Option<(SpanRange, Duration)>) -> Result<Test, Failure> {
    let (timeout, heartbeat) = times.unwrap_or((ELECTION_TIMEOUT, HEARTBEAT));
    let (election_timeout, heartbeat) = (Some(timeout), Some(Span(heartbeat)));
    let test = whitewater_plan::test(&Options::new(TestOptions {
        nodes: Some(nodes),
        election_timeout,
        heartbeat,
        seed,
        ..TestOptions::default()
    }));
    // Tests use a very small snapshot threshold, which would distort the measurement.
    test.map(|test| Test { snapshot_bytes: None, ..test.base }).map_err(Failure::bad_input)
}
