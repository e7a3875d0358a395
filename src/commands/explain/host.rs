//! Runs the simulations of `explain`. They need no control runs, because the verdict of the original run stands.

use crate::{Failure, commands::carry_out::render, exit::Exit};
use std::time::{Duration, Instant};
use tokio::{sync::watch, time::timeout};
use whitewater_engine::{
    nemesis::PlannedFault,
    simulation::{Launch, Simulated},
};
use whitewater_model::{
    future::BoxFuture,
    store::{RunDir, read_json},
    test::RunSpec,
};
use whitewater_search::series::{Ended, Host};

/// Ends each simulation at once when the budget is spent.
#[derive(Clone, Copy)]
pub struct TimedHost {
    pub begun: Instant,
    pub budget: Duration,
}

impl TimedHost {
    pub fn time_left(self) -> Duration {
        self.budget.saturating_sub(self.begun.elapsed())
    }
}

impl Host for TimedHost {
    fn run(
        &self,
        test: RunSpec,
        faults: Vec<PlannedFault>,
        interrupt: watch::Receiver<bool>,
    ) -> BoxFuture<'static, Ended> {
        self.launch(test, faults, interrupt, Launch::default())
    }

    fn launch(
        &self,
        test: RunSpec,
        faults: Vec<PlannedFault>,
        interrupt: watch::Receiver<bool>,
        launch: Launch,
    ) -> BoxFuture<'static, Ended> {
        let simulate = async move {
            let mut simulated = Simulated::launch(test, &faults, &launch)?;
            simulated.follow(&[], interrupt).await?;
            Ok((read_json(&simulated.run.results()).map_err(Failure::trouble)?, simulated.run))
        };
        let time_left = self.time_left();
        Box::pin(async move {
            match timeout(time_left, simulate).await {
                Ok(ended) => ended.map_err(|Failure { exit, text }| (exit, text)),
                Err(_) => Err((Exit::Interrupted, "the budget is spent".to_owned())),
            }
        })
    }

    fn say(&self, line: &str) {
        eprintln!("{line}");
    }

    fn render(&self, run: &RunDir) {
        render(run);
    }
}
