//! Tries whether a system gives the same run twice in a simulation.

use crate::{
    exit::Exit,
    history::Outcome,
    simulation::{self, Record},
    store::RunDir,
    test::{RunSpec, Test},
    verdict::has_outcome,
};
use tokio::sync::watch;

const LENGTH_MS: u64 = 1000;

/// Returns a line for the user, and whether it reports a mistake. It is one only if the test is deterministic.
pub async fn determinism(test: &RunSpec, run: &RunDir) -> (String, bool) {
    let (is_needed, word) = (test.deterministic, if test.deterministic { "wrong" } else { "note" });
    let out = run.path().join("simulations");
    let test = test.with(|base| Test { deterministic: true, time_limit_ms: LENGTH_MS, pacing: None, out, ..base });
    match compare(&test).await {
        Ok(()) => ("ok       deterministic: two short simulations of one seed were the same".to_owned(), false),
        Err(why) => (format!("{word:8} not deterministic: {}", why.trim_end().replace('\n', "\n         ")), is_needed),
    }
}

async fn compare(test: &RunSpec) -> Result<(), String> {
    let simulate = async || {
        let (_never, interrupt) = watch::channel(false);
        let (results, run) =
            simulation::run(test.clone(), &[], &[], interrupt).await.map_err(|failure| failure.text)?;
        let has_success = results.stats.operations.keys().any(|name| has_outcome(&results, name, Outcome::Ok));
        if Exit::of(&results) == Exit::Trouble || !has_success {
            return Err(format!("it does not work in a simulation: {}", results.reason));
        }
        Ok((Record::read(&run)?, results.epoch))
    };
    let ((first, epoch), (second, _)) = (simulate().await?, simulate().await?);
    second.repeats(&first, Some(epoch)).map(drop)
}
