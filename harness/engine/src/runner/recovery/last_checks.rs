//! The steps that keep the user's last checks from hiding an outage, or from causing one.

use super::Recovery;
use crate::{
    runner::{
        RunError,
        check::{facts::ChecksEnd, logs},
    },
    verdict::{Retry, RetryOutcome},
};
use std::mem;

impl Recovery<'_> {
    /// Runs the checks that have let the load go first.
    pub(super) async fn check_last(&mut self) -> Result<(), RunError> {
        // After an outage, a second run has answered its question, and the first one has made the checks.
        if self.run.is_interrupted() || !self.has_recovered() {
            return Ok(());
        }
        let unfinished = self.run.actors.check_last(self.clients, &self.core).await?;
        self.failures.extend(unfinished.failures);
        self.progress.retries.extend(unfinished.retries);
        self.progress.gaps.extend(unfinished.gaps);
        self.passed_checks.extend(unfinished.passed);
        Ok(())
    }

    /// Gives new work to the checks that may have seen none of the recovered system. One that was started again may even have
    /// removed the work on which it had failed.
    pub(super) async fn confirm_checks(&mut self) -> Result<(), RunError> {
        let (asked, faults) = (&self.run.test.abilities_to_repeat, &self.progress.faults);
        if (asked.is_empty() && !self.has_recovered()) || !self.run.are_undone(faults) {
            return Ok(());
        }
        let has_had_faults = faults.iter().any(|fault| fault.started.is_some());
        // The other trials of a search have load after their faults.
        let has_missed_load = !self.run.test.confirms_outages
            && self.progress.retries.iter().any(|retry| retry.outcome == RetryOutcome::FollowedChecks);
        for check in mem::take(&mut self.passed_checks) {
            let has = |outcome| self.progress.retries.iter().any(|it| it.ability == check && it.outcome == outcome);
            let (was_repeated, is_asked) = (has(RetryOutcome::Repeated), asked.contains(&check));
            if !(was_repeated || is_asked || has_missed_load || has(RetryOutcome::Waited)) {
                continue;
            }
            if self.progress.checks_end.is_none() {
                self.progress.checks_end = Some(self.checks_end());
            }
            let mut retry = match self.run.actors.confirm(&check, was_repeated).await? {
                Some(retry) => retry,
                None if is_asked => Retry::new(check.clone(), RetryOutcome::NotRepeatable, "it failed"),
                None => continue,
            };
            // It has never passed on work that it had not seen before, and no control run could excuse that.
            if retry.outcome == RetryOutcome::Suspect && was_repeated && !has_had_faults {
                retry.outcome = RetryOutcome::Failed;
            }
            self.progress.retries.retain(|it| it.ability != check || it.outcome != RetryOutcome::Repeated);
            self.progress.retries.push(retry);
        }
        Ok(())
    }

    pub(super) fn checks_end(&self) -> ChecksEnd {
        let run = self.run;
        let lines = logs::identities_so_far(&run.system.spec().log_rules, run.run, run.cluster.nodes());
        ChecksEnd { time: self.clients.clock.now(), lines }
    }

    fn has_recovered(&self) -> bool {
        let mut outcomes = self.progress.retries.iter().map(|retry| retry.outcome);
        self.failures.is_empty() && !outcomes.any(|it| matches!(it, RetryOutcome::Failed | RetryOutcome::Suspect))
    }
}
