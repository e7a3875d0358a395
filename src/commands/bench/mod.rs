//! `whitewater bench`: measures the throughput and latency of the store, alone or compared with another system, how
//! long it takes to replace a crashed leader or to restart a follower, how much delays and the harness's own proxies and
//! switch cost, and how fast the checkers are. So anyone can reproduce a claim about speed with one command.

mod check;
mod delay;
mod disks;
mod election;
mod growth;
mod histories;
mod options;
mod pair;
mod place;
mod proxies;
mod restart;
mod speed;
mod switch;
mod table;

pub use options::BenchOptions;

use crate::{
    Failure,
    cli::{Cli, Command},
    config::SpanRange,
    exit::Exit,
    plan,
};
use clap::Parser as _;
use harness::{test::Test, world::sandbox};
use options::Experiment;
use std::time::Duration;

/// Runs the chosen measurement and prints the result.
pub fn run(options: &BenchOptions) -> Result<Exit, Failure> {
    if cfg!(debug_assertions) {
        eprintln!("warning: this is a development build; for numbers that mean something, use `cargo run --release`");
    }
    if matches!(options.experiment, Some(Experiment::Switch(_) | Experiment::Disks(_))) {
        sandbox::enter().map_err(Failure::trouble)?;
    }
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
                Some(Experiment::Proxies(options)) => proxies::run(options).await,
                Some(Experiment::Switch(options)) => switch::run(options).await,
                Some(Experiment::Disks(options)) => disks::run(options).await,
            }
        };
        // A signal drops the future, which ends the nodes and removes their data. The handlers must be there before the
        // first node is started: without them, a signal would end the program at once.
        tokio::select! {
            biased;
            () = interrupted() => Ok(Exit::Interrupted),
            outcome = work => outcome,
        }
    })
}

async fn interrupted() {
    use tokio::signal::unix::{SignalKind, signal};
    let wait = |kind| async move {
        match signal(kind) {
            Ok(mut signal) => drop(signal.recv().await),
            Err(_) => std::future::pending().await,
        }
    };
    tokio::select! {
        () = wait(SignalKind::interrupt()) => {}
        () = wait(SignalKind::terminate()) => {}
    }
    eprintln!("interrupted: ending the nodes");
}

/// Returns the plan that `whitewater test` would make from these options, so that the same rules and error messages
/// apply.
fn plan(nodes: usize, timeout: SpanRange, heartbeat: Duration, seed: Option<u64>) -> Result<Test, Failure> {
    let ms = |duration: Duration| format!("{}ms", duration.as_millis());
    let (nodes, heartbeat) = (nodes.to_string(), ms(heartbeat));
    let timeout = format!("{}..{}", ms(timeout.0), ms(timeout.1));
    let mut words =
        vec!["whitewater", "test", "--nodes", &nodes, "--election-timeout", &timeout, "--heartbeat", &heartbeat];
    let seed = seed.map(|seed| seed.to_string());
    if let Some(seed) = &seed {
        words.extend(["--seed", seed]);
    }
    match Cli::try_parse_from(words) {
        // Tests use a very small snapshot threshold, which would distort the measurement.
        Ok(Cli { command: Command::Test(options) }) => {
            plan::test(&options.test).map(|test| Test { snapshot_bytes: None, ..test }).map_err(Failure::bad_input)
        }
        Ok(_) => Err(Failure::bad_input("these are not the options of a test")),
        Err(error) => Err(Failure::bad_input(error.to_string())),
    }
}
