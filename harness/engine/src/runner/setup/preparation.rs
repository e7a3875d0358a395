//! The steps of a run before its nodes start: it checks and completes the test, and creates its directory.

use super::offered::offered;
use crate::{
    nemesis::{self, PlannedFault, Schedule},
    runner::{RunError, error::save, watch::Watchers, workload::long_values::with_long_values},
    store::{RunDir, reserve},
    system::{self, System},
    test::{NetworkKind, RunSpec},
    workload::Workload,
};
use std::{collections::BTreeMap, fs};

/// The disk space that is reserved for the verdict at the start, in bytes.
const RESULTS_BYTES: usize = 256 << 10;

/// Adds what follows from the system and the plan to the test. Returns the part of the workload that the system offers.
///
/// # Errors
/// If the system lacks what the workload or a fault needs.
pub(crate) fn complete(
    test: &mut RunSpec,
    system: &dyn System,
    workload: Box<dyn Workload>,
    plan: &[PlannedFault],
) -> Result<Box<dyn Workload>, RunError> {
    if test.deterministic && !simulator::guest::is_inside() {
        return Err(RunError::Refused("a deterministic test has to be started with `simulation::run`".to_owned()));
    }
    let profile = system.profile(test);
    test.adopt(profile.conventions);
    let workload = offered(workload, system).map_err(RunError::Refused)?;
    let workload = with_long_values(workload, test.value_bytes).map_err(RunError::Refused)?;
    if let Some(refusal) = nemesis::refusal(plan, system, test) {
        return Err(RunError::Refused(refusal));
    }
    if !profile.network.map_or(NetworkKind::ALL.contains(&test.network), |only| only == test.network) {
        return Err(RunError::Refused(match profile.network {
            Some(NetworkKind::Sandbox) => {
                format!("{} runs only in a sandbox: use --network sandbox", system.spec().name)
            }
            _ => format!("{} cannot run in the network `{}`", system.spec().name, test.network.name()),
        }));
    }
    if test.faults_at_start && !system::can_have_faults_at_start(system, test) {
        return Err(RunError::Refused(format!(
            "{} cannot have faults in its first start: --faults-at-start needs a system file with a server, and without `setup`, `setup_complete`, `first_command`, `post_start`, `dependency`, `depends_on`, `job`, `ready = \"running\"` and a command `first_`",
            system.spec().name
        )));
    }
    if let Some(missing) = system::missing(system.spec().programs, test) {
        return Err(RunError::Refused(missing));
    }
    // A replay keeps what its run has observed, if the system's own time is only assumed.
    let observed = test.fail_over_ms.filter(|_| !profile.states_fail_over);
    test.fail_over_ms = observed.max(Some(profile.fail_over.as_millis() as u64));
    if !test.is_cued() {
        test.equipment = nemesis::equipment(test);
    }
    test.awaits_files |= plan.iter().any(PlannedFault::awaits_file);
    Ok(workload)
}

/// Writes the files with which a run can be replayed however it ends.
pub(crate) fn save_inputs(
    test: &RunSpec,
    plan: &[PlannedFault],
    run: &RunDir,
    watchers: &Watchers<'_>,
) -> Result<(), RunError> {
    if let Some(file) = &test.system_file {
        let path = run.system_file();
        fs::write(&path, &file.text).map_err(|error| RunError::Io { path, error })?;
    }
    let is_in_time = |fault: &&PlannedFault| test.pacing.is_none() || fault.start_ns < test.time_limit_ms * 1_000_000;
    let in_time: Vec<_> = plan.iter().filter(is_in_time).cloned().collect();
    save(run.schedule(), &Schedule { epoch: None, ..Schedule::of(0, &in_time, &BTreeMap::new()) })?;
    reserve(&run.results(), RESULTS_BYTES).map_err(|error| RunError::Io { path: run.results(), error })?;
    if test.replay_of.is_none()
        && let Err(error) = run.link_latest()
    {
        watchers.warn(format!("no link to the latest run was made: {error}"));
    }
    Ok(())
}
