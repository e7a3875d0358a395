//! Collects the mistakes in a cluster's set-up and the failures of Whitewater. Neither is the system's violation.

use super::Cluster;
use crate::{
    launch::{CannotStart, FailedStarts, MissingModule},
    own_failure::OwnFailure,
};
use std::time::{Duration, Instant};

/// How often to look for a program that cannot start.
const POLL: Duration = Duration::from_millis(100);

impl Cluster {
    fn all_failed_starts(&self) -> impl Iterator<Item = &FailedStarts> {
        self.world.failed_starts().into_iter().chain(self.system.capabilities().user_programs.failed_starts())
    }

    /// Returns the first program of the user that could not start. Its end is not among the unexpected ones.
    pub fn cannot_start(&self) -> Option<CannotStart> {
        self.all_failed_starts().filter_map(FailedStarts::mistake).min_by_key(|mistake| mistake.time).cloned()
    }

    /// Notes the beginning of a fault that a control run does not have.
    pub(crate) fn note_fault(&self) {
        self.all_failed_starts().for_each(FailedStarts::note_fault);
    }

    /// Returns when a program first ended after such a fault as if it could not start.
    pub(crate) fn failed_start_after_fault(&self) -> Option<(Instant, Option<MissingModule>)> {
        self.all_failed_starts().filter_map(FailedStarts::first_after_fault).min_by_key(|(time, _)| *time)
    }

    pub(crate) async fn await_cannot_start(&self) -> CannotStart {
        loop {
            match self.cannot_start() {
                Some(mistake) => return mistake,
                None => self.sleep(POLL).await,
            }
        }
    }

    /// Returns the failures of Whitewater so far, the earliest first. Before that, it completes the files with the output of
    /// the nodes, which may fail, too.
    pub fn own_failures(&self) -> Vec<OwnFailure> {
        let mut failures = self.world.own_failures();
        failures.extend(self.all_failed_starts().flat_map(FailedStarts::own_failures));
        failures.extend(self.assertions.as_ref().and_then(|assertions| assertions.own_failure()));
        failures.sort_by_key(|failure| failure.time);
        failures
    }
}
