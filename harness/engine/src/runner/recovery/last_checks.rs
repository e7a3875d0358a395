//! The steps that keep the user's last checks from hiding an outage, or from causing one.

use super::Recovery;
use crate::{
    runner::{
        RunError,
        check::{facts::ChecksEnd, logs},
    },
    test::CommandKind::{self, Eventually, Finally},
    verdict::{Retry, RetryOutcome},
};

impl Recovery<'_> {
    /// Runs the checks that have let the load go first.
    pub(super) async fn check_last(&mut self) -> Result<(), RunError> {
        // After an outage, a second run has answered its question, and the first one has made the checks.
        if self.run.is_interrupted() || (self.run.test.postpones_last_checks && !self.has_recovered()) {
            return Ok(());
        }
        let mut unfinished = self.run.actors.check_last(self.clients, &self.core).await?;
        unfinished.failures.retain(|failure| !self.failures.contains(failure));
        self.failures.extend(unfinished.failures);
        self.progress.retries.extend(unfinished.retries);
        self.progress.gaps.extend(unfinished.gaps);
        Ok(())
    }

    /// A check that was started again may have removed the very work on which it had failed. So it gets new work to check.
    pub(super) async fn confirm_checks(&mut self) -> Result<(), RunError> {
        let repeated = self.progress.retries.iter().filter(|retry| retry.outcome == RetryOutcome::Repeated);
        let asked = self.run.test.abilities_to_repeat.iter();
        let asked = asked.filter(|ability| CommandKind::is(&ability.key(), &[Finally, Eventually]));
        let checks = Vec::from_iter(repeated.map(|retry| &retry.ability).chain(asked).cloned());
        let is_control = !self.run.test.abilities_to_repeat.is_empty();
        if checks.is_empty() || !(is_control || self.has_recovered()) || !self.run.are_undone(&self.progress.faults) {
            return Ok(());
        }
        if self.progress.checks_end.is_none() {
            self.progress.checks_end = Some(self.checks_end());
        }
        for check in checks {
            // Without faults, no error is expected.
            let failed = is_control.then(|| Retry::new(check.clone(), RetryOutcome::NotRepeatable, "it failed"));
            if let Some(outcome) = self.run.actors.confirm(&check).await?.or(failed) {
                self.progress.retries.retain(|retry| retry.ability != check);
                self.progress.retries.push(outcome);
            }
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
