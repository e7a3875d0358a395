//! `whitewater bench`: measures the throughput and latency of the store, alone or compared with another system, how
//! long it takes to replace a crashed leader or to restart a follower, how much delays and the harness's own proxies and
//! switch cost, and how fast the checkers are. So anyone can reproduce a claim about speed with one command.

mod check;
mod delay;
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

pub use options::BenchOptions;

use crate::{Failure, exit::Exit, interrupt};
use bench::Wiring;
use harness::{test::Test, world::sandbox};
use options::Experiment;
use plan::{
    TestOptions,
    config::{Span, SpanRange},
};
use std::time::Duration;

/// Runs the chosen measurement and prints the result.
pub fn run(options: &BenchOptions) -> Result<Exit, Failure> {
    if let Some(Experiment::RingNode { own, next, messages }) = options.experiment {
        return pipes::ring_node(own, next, messages).map(|()| Exit::Valid).map_err(Failure::machine);
    }
    if cfg!(debug_assertions) {
        eprintln!("warning: this is a development build; for numbers that mean something, use `cargo run --release`");
    }
    if matches!(options.experiment, Some(Experiment::Switch(_) | Experiment::Disks(_))) {
        sandbox::enter().map_err(Failure::trouble)?;
    }
    let mut interrupt = interrupt::listen()?;
    // All clients share one thread, so that the other processors are free for the servers.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(Failure::trouble)?;
    let local = tokio::task::LocalSet::new();
    local.block_on(&runtime, async {
        let work = async {
            match &options.experiment {
                None => speed::run(&options.speed).await,
                Some(Experiment::Election(options)) => election::run(options).await,
                Some(Experiment::Restart(options)) => restart::run(options).await,
                Some(Experiment::Growth(options)) => growth::run(options).await,
                Some(Experiment::Check(options)) => check::run(options),
                Some(Experiment::Delay(options)) => delay::run(options).await,
                Some(Experiment::Proxies(options)) => pair::run(options, Wiring::Proxies).await,
                Some(Experiment::Switch(options)) => pair::run(options, Wiring::Switch).await,
                Some(Experiment::Disks(options)) => pair::run(options, Wiring::SwitchAndDisks).await,
                Some(Experiment::Pipes(options)) => pipes::run(options).await,
                Some(Experiment::RingNode { .. }) => unreachable!("a node needs no runtime, and has run above"),
            }
        };
        // A signal drops the future, which ends the nodes and removes their data.
        tokio::select! {
            biased;
            _ = interrupt.wait_for(|is_interrupted| *is_interrupted) => Ok(Exit::Interrupted),
            outcome = work => outcome,
        }
    })
}

/// Returns the plan that `whitewater test` would make from these options, so that the same rules and error messages
/// apply.
fn plan(nodes: usize, timeout: SpanRange, heartbeat: Duration, seed: Option<u64>) -> Result<Test, Failure> {
    let (election_timeout, heartbeat) = (Some(timeout), Some(Span(heartbeat)));
    let test =
        plan::test(&TestOptions { nodes: Some(nodes), election_timeout, heartbeat, seed, ..TestOptions::default() });
    // Tests use a very small snapshot threshold, which would distort the measurement.
    test.map(|test| Test { snapshot_bytes: None, ..test }).map_err(Failure::bad_input)
}
