//! The crash points in the first start of a cluster. One trial without faults records them, and trials at points repeat it.

use crate::{
    points::Passing,
    search::{Space, State, Trial, calibration::success_times, draw::Draw, sources::Ended, state::Gap},
    system::can_have_faults_at_start,
};

pub(super) fn is_possible(space: &Space) -> bool {
    space.has_points() && space.is_free("faults_at_start") && can_have_faults_at_start(&*space.system, &space.usual)
}

pub(super) fn trial(draw: &Draw<'_>) -> Result<Trial, String> {
    let mut trial = draw.space.calm_trial(draw.seed, draw.profile.start() + 3 * draw.profile.fail_over.0)?;
    trial.test.faults_at_start = true;
    Ok(trial)
}

/// Notes a trial of a server whose first start no trial can strike. Without a server, crash states cover the creation of a store.
pub(super) fn note_spared(Ended { space, trial, number, recording, .. }: &Ended<'_>, state: &mut State) {
    let has_points = number.is_some() && space.has_points() && !recording.passings.is_empty();
    if has_points && space.profile.has_server && !trial.test.faults_at_start && !is_possible(space) {
        state.gaps.add(Gap::FirstStartSpared, 1);
    }
}

/// Returns the calls of such a trial that other trials do not have.
pub(super) fn passings(ended: &Ended<'_>) -> Vec<Passing> {
    if !ended.trial.faults.is_empty() {
        return Vec::new();
    }
    let up = success_times(ended.outcome).first().copied().unwrap_or(u64::MAX);
    let mut passings = Vec::from_iter(ended.recording.passings.iter().filter(|passing| passing.time < up).cloned());
    // A restart may make the same calls, but it finds files.
    passings.iter_mut().for_each(|passing| passing.point.context = !passing.point.context);
    passings
}
