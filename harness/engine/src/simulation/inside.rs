//! The first program of a simulation.

use super::{JOB, Message, SETUPS, job::Job};
use crate::{
    exit::{Exit, Failure},
    nemesis::PlannedFault,
    runner::{Observer, RunEvent, SetupProgress},
    store::read_json,
    test::{RunSpec, SetupUse},
};
use std::{path::Path, sync::Arc, time::Instant};

struct Forwarder {
    start: Instant,
}

impl Observer for Forwarder {
    fn observe(&self, event: &RunEvent) {
        // The caller reads the results from their file.
        if !matches!(event, RunEvent::Finished { .. }) {
            Message::Event(Box::new(event.clone()), self.start.elapsed()).send();
        }
    }

    fn observe_setup(&self, progress: &SetupProgress) {
        Message::Setup(progress.clone()).send();
    }
}

/// Lets a function run the test of this simulation, with an observer that tells the caller outside.
///
/// # Errors
/// If this process is not in a simulation.
pub fn inside(
    run: impl FnOnce(RunSpec, Vec<PlannedFault>, Arc<dyn Observer>) -> Result<(), Failure>,
) -> Result<Exit, Failure> {
    if !simulator::guest::is_inside() {
        return Err(Failure::bad_input("this command is a part of `test --deterministic`".to_owned()));
    }
    let job = read_json::<Job>(Path::new(JOB)).inspect(|job| job.marks.clone().install());
    let mut job = job.and_then(|job| job.open()).map_err(Failure::trouble);
    if let Ok((test, _)) = &mut job {
        test.kept_setups = (test.setups == SetupUse::Kept).then(|| SETUPS.into());
    }
    if job.as_ref().is_ok_and(|(test, _)| test.has_one_cpu) {
        simulator::guest::use_one_processor().map_err(Failure::trouble)?;
    }
    if let Err(Failure { exit, text }) =
        job.and_then(|(test, faults)| run(test, faults, Arc::new(Forwarder { start: Instant::now() })))
    {
        Message::Failed(exit.into(), text).send();
    }
    Ok(Exit::Valid)
}
