//! Tries the commands of a test in a short run without faults.

use crate::{
    checker::SituationKind,
    exit::Exit,
    runner,
    store::RunDir,
    system::System,
    test::{RunSpec, Test},
    workload::Workload,
};
use std::sync::Arc;
use tokio::sync::watch;

const LENGTH_MS: u64 = 3000;

/// Returns the commands that have succeeded, or what went wrong.
pub async fn try_all(
    test: &RunSpec,
    system: Arc<dyn System>,
    workload: Box<dyn Workload>,
    run: &RunDir,
) -> Result<String, String> {
    let out = run.path().to_owned();
    let test = test.with(|base| Test {
        time_limit_ms: LENGTH_MS,
        deterministic: false,
        requires_assertions: false,
        out,
        ..base
    });
    let (_never, interrupt) = watch::channel(false);
    let (results, _) =
        Box::pin(runner::run(test, system, workload, Vec::new(), &[], interrupt)).await.map_err(|it| it.to_string())?;
    let tried = results.coverage.iter().filter_map(|situation| {
        let SituationKind::Command(name) = situation.kind() else { return None };
        Some(if situation.count > 0 { format!("{name} {}×", situation.count) } else { format!("{name} not tried") })
    });
    // This short run need not reach each check.
    let lacks_only_checks = Exit::of(&results) == Exit::Nothing && results.obstacles.not_judged.is_none();
    if Exit::of(&results) == Exit::Valid || lacks_only_checks {
        Ok(Vec::from_iter(tried).join(", "))
    } else {
        Err(results.reason)
    }
}
