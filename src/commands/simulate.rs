//! `whitewater simulate`: the two processes that `test --deterministic` starts. Users do not call it.

use super::carry_out::{enter_network, run_here};
use crate::{Failure, exit::Exit};
use std::path::PathBuf;
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::watch,
};
use whitewater_engine::{runner, simulation};
use whitewater_model::{store::RunDir, test::SetupUse};
use whitewater_plan::system_file;

#[derive(Debug, clap::Args)]
pub struct SimulateOptions {
    /// The prepared folder of the run. Without it, this process is the first one in the simulation
    run: Option<PathBuf>,
    /// The time of the simulation's monotonic clock at which it stops, in ns
    stop_at: Option<i64>,
}

pub fn run(options: &SimulateOptions) -> Result<Exit, Failure> {
    if let Some(run) = &options.run {
        simulation::supervise(&RunDir::new(run), options.stop_at);
        return Ok(Exit::Valid);
    }
    simulation::inside(|test, faults, observer| {
        enter_network(test.network)?;
        // Only one thread runs at a time, so more of them would only make more calls.
        tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(Failure::machine)?.block_on(async {
            if matches!(test.setups, SetupUse::Saving | SetupUse::Varied) {
                let system = system_file::system(&test).map_err(Failure::bad_input)?;
                return runner::save_setups(test, system, &|_| true).await.map(drop).map_err(Failure::trouble);
            }
            let mut signals = signal(SignalKind::terminate()).map_err(Failure::machine)?;
            let (flag, interrupt) = watch::channel(false);
            tokio::spawn(async move {
                while signals.recv().await.is_some() {
                    flag.send_replace(true);
                }
            });
            run_here(test, faults, Some(observer), interrupt).await.map(drop)
        })
    })
}
