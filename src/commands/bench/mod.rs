//! `whitewater bench`: runs a measurement, and prints its result.

mod branches;

use super::print;
use crate::{Failure, cli::Format, exit::Exit, interrupt};
use bench::experiment::{self, Experiment};
use whitewater_engine::world::sandbox;

/// Options of `bench`.
#[derive(Debug, clap::Args)]
pub struct BenchCommandOptions {
    #[command(flatten)]
    measurement: experiment::BenchOptions,
    #[command(subcommand)]
    earlier: Option<EarlierExperiment>,
    /// How to print the result
    #[arg(long, global = true, value_name = "FORMAT", default_value = "human")]
    format: Format,
}

/// The measurements of earlier versions.
#[derive(Debug, clap::Subcommand)]
enum EarlierExperiment {
    #[command(hide = true)]
    Branches(Box<branches::BranchesOptions>),
}

pub fn run(BenchCommandOptions { measurement, earlier, format }: &BenchCommandOptions) -> Result<Exit, Failure> {
    if let Some(Experiment::RingNode { own, next, messages }) = measurement.experiment {
        return experiment::ring_node(own, next, messages).map(|()| Exit::Valid).map_err(Failure::machine);
    }
    if cfg!(debug_assertions) {
        eprintln!("warning: this is a development build; for numbers that mean something, use `cargo run --release`");
    }
    if let Some(EarlierExperiment::Branches(_)) = earlier {
        return branches::run(*format);
    }
    if matches!(measurement.experiment, Some(Experiment::Switch(_) | Experiment::Disks(_))) {
        sandbox::enter().map_err(Failure::trouble)?;
    }
    let mut interrupt = interrupt::listen()?;
    // All clients share one thread, so that the other processors are free for the servers.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(Failure::trouble)?;
    tokio::task::LocalSet::new().block_on(&runtime, async {
        let measured = tokio::select! {
            biased;
            _ = interrupt.wait_for(|is_interrupted| *is_interrupted) => return Ok(Exit::Interrupted),
            measured = Box::pin(experiment::measure(measurement)) => measured?,
        };
        print(if *format == Format::Json { &measured.json } else { &measured.text });
        Ok(Exit::Valid)
    })
}
