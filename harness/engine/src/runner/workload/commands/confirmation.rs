//! Starts a last check again, so that it sees work of the recovered system.
//!
//! Each driver runs once, and the check follows after a pause, which grows until it passes. If the system has not recovered, the
//! check fails on the new work each time, even if it cleans up. The checks may have removed any data by now, so these starts are
//! not part of the history, and a control run decides about their failures.

use super::{CommandRunner, unless};
use crate::{
    history::Outcome,
    lock,
    runner::recovery::measure::POOL,
    test::{
        Ability,
        CommandKind::{self, Finally, Parallel, Serial},
    },
    verdict::{Retry, RetryOutcome},
};
use std::{io, mem, sync::atomic::Ordering::Relaxed, time::Duration};

/// Each connection of a pool may fail once. The pause before the last start is the time for recovery.
const FAILURES_MAX: u32 = POOL as u32 + 1;
/// After a failure, a check has to meet each connection of a pool, or to pass so often if that takes the time for recovery.
const PASSES_MIN: usize = 3;

enum Ended {
    Passed,
    ExpectedError(String),
    OtherError(String),
    NotRun,
}

impl CommandRunner<'_> {
    pub(super) async fn confirm_check(&self, check: &Ability, has_failed: bool) -> io::Result<Option<Retry>> {
        let Ability::Command { name, node, .. } = check else { return Ok(None) };
        let needs_finished_drivers = CommandKind::is(name, &[Finally]);
        if !self.may_go_on() || (needs_finished_drivers && lock(&self.state).has_unfinished) {
            return Ok(None);
        }
        self.is_resumed.store(true, Relaxed);
        let recovery = Duration::from_millis(self.cluster.test().recovery_ms);
        let (mut failures, mut passes, mut needs_work, mut last_failure) = (0, 0, true, self.cluster.now());
        loop {
            if needs_work {
                if !self.run_each_driver().await? && needs_finished_drivers {
                    return Ok(None);
                }
                self.cluster.sleep(recovery * (failures + 1) / FAILURES_MAX).await;
            }
            match self.run_aside(name, node.as_deref()).await? {
                Ended::Passed => {
                    (passes, needs_work) = (passes + 1, false);
                    let is_slow = passes >= PASSES_MIN && self.cluster.now() - last_failure >= recovery;
                    if (!has_failed && failures == 0) || passes == POOL || is_slow {
                        return Ok(Some(Retry::new(check.clone(), RetryOutcome::Worked, "")));
                    }
                }
                Ended::ExpectedError(error) => {
                    (failures, passes, last_failure) = (failures + 1, 0, self.cluster.now());
                    if failures == FAILURES_MAX {
                        return Ok(Some(Retry::new(check.clone(), RetryOutcome::Suspect, error)));
                    }
                }
                Ended::OtherError(error) => {
                    if self.has_had_faults() {
                        lock(&self.state).tries.unexpected.insert(check.clone(), error);
                    }
                    return Ok(None);
                }
                Ended::NotRun => return Ok(None),
            }
        }
    }

    /// Returns whether all of them have succeeded.
    async fn run_each_driver(&self) -> io::Result<bool> {
        let mut have_passed = true;
        for driver in self.commands.of(&[Parallel, Serial]) {
            let can_end = {
                let state = lock(&self.state);
                state.succeeded.contains(driver) && !state.tries.endless.contains(driver)
            };
            if can_end {
                have_passed &= matches!(self.run_aside(driver, None).await?, Ended::Passed);
            }
        }
        Ok(have_passed)
    }

    /// Runs a command without an effect on the verdict.
    async fn run_aside(&self, name: &str, node: Option<&str>) -> io::Result<Ended> {
        let nodes = self.open_nodes(&self.places[name]);
        let node = nodes.into_iter().find(|open| node.is_none_or(|node| node == *open));
        let Some(node) = node.filter(|_| !*self.interrupt.borrow()) else { return Ok(Ended::NotRun) };
        let Some(started) = self.start(name, node)? else { return Ok(Ended::NotRun) };
        let (tries, suites) = {
            let mut state = lock(&self.state);
            (mem::take(&mut state.tries), mem::take(&mut state.suites))
        };
        let finished = started.end(unless(self.interrupt, self.timeout())).await;
        let mut state = lock(&self.state);
        state.suites = suites;
        let own = mem::replace(&mut state.tries, tries);
        let completion = finished?.completion;
        Ok(match (completion.outcome, own.error_of_check) {
            (Outcome::Ok, _) => Ended::Passed,
            _ if *self.interrupt.borrow() => Ended::NotRun,
            (_, Some(error)) => Ended::ExpectedError(error),
            (_, None) => {
                Ended::OtherError(own.unexpected.into_values().next().or(completion.error).unwrap_or_default())
            }
        })
    }
}
