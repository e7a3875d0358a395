//! A run without a workload, which saves the results of the nodes' setups for other runs.

use crate::{
    cluster::Cluster,
    store::RunDir,
    system::System,
    test::{RunSpec, SetupUse, Test},
    world::sandbox,
};
use std::{fs, io, path::PathBuf, sync::Arc, time::SystemTime};

/// The folder in such a run.
pub const SAVED_SETUPS: &str = "setups";

/// Saves the setups of the wanted nodes that can be kept, and checks that a new cluster starts with them. Returns their folder.
///
/// # Errors
/// If that cluster does not start, or if the harness or the machine fails.
pub async fn save_setups(
    mut test: RunSpec,
    system: Arc<dyn System>,
    is_wanted: &(dyn Fn(&str) -> bool + Sync),
) -> io::Result<PathBuf> {
    let conventions = system.profile(&test).conventions;
    test.adopt(conventions);
    let is_varied = test.setups == SetupUse::Varied;
    if is_varied {
        sandbox::skip_subnet();
    }
    let run = RunDir::create(&test, SystemTime::now())?;
    let unchecked = run.path().join("unchecked");
    fs::create_dir(&unchecked)?;
    let unstarted = test.with(|base| Test { faults_at_start: true, ..base });
    let cluster =
        Cluster::start_telling(Arc::clone(&system), &unstarted, &run, &|_| ()).await.map_err(io::Error::other)?;
    let saved = cluster.save_setups(is_wanted, &unchecked).await;
    cluster.stop().await;
    drop(cluster);
    saved?;

    if !is_varied && fs::read_dir(&unchecked)?.next().is_some() {
        test.kept_setups = Some(unchecked.clone());
        let second_run = RunDir::create(&test, SystemTime::now())?;
        Cluster::start(system, &test, &second_run).await.map_err(io::Error::other)?.stop().await;
    }
    let checked = run.path().join(SAVED_SETUPS);
    fs::rename(unchecked, &checked)?;
    if test.deterministic {
        // The supervisor copies this run out of the simulation.
        run.discard_data()?;
        run.link_latest()?;
    }
    Ok(checked)
}
