//! Shows whether a last check that was started again has only passed because it had cleaned up.
//!
//! Each driver runs once, and the check follows after a pause. If the system has recovered, some pause is long enough. If it
//! has not, the check fails on the new work each time. The checks may have removed any data by now, so these starts are not part
//! of the history, and only an expected error of the check has a meaning.

use super::{CommandRunner, unless};
use crate::{
    history::Outcome,
    lock,
    test::{
        Ability,
        CommandKind::{Parallel, Serial},
    },
    verdict::{Retry, RetryOutcome},
};
use std::{io, mem, sync::atomic::Ordering::Relaxed, time::Duration};

/// The pauses are these parts of the time for recovery.
const PAUSE_PARTS: [u32; 4] = [16, 4, 2, 1];

enum Ended {
    Passed,
    ExpectedError(String),
    Otherwise,
}

impl CommandRunner<'_> {
    pub(super) async fn confirm_check(&self, check: &Ability) -> io::Result<Option<Retry>> {
        let Ability::Command { name, node, .. } = check else { return Ok(None) };
        let mut drivers = self.commands.of(&[Parallel, Serial]);
        drivers.retain(|driver| {
            let state = lock(&self.state);
            state.succeeded.contains(*driver) && !state.tries.endless.contains(*driver)
        });
        if drivers.is_empty() || !self.may_go_on() {
            return Ok(None);
        }
        self.is_resumed.store(true, Relaxed);
        let mut last_error = String::new();
        for parts in PAUSE_PARTS {
            for driver in &drivers {
                self.run_aside(driver, None).await?;
            }
            self.cluster.sleep(Duration::from_millis(self.cluster.test().recovery_ms) / parts).await;
            match self.run_aside(name, node.as_deref()).await? {
                Ended::Passed => return Ok(Some(Retry::new(check.clone(), RetryOutcome::Worked, ""))),
                Ended::ExpectedError(error) => last_error = error,
                Ended::Otherwise => return Ok(None),
            }
        }
        Ok(Some(Retry::new(check.clone(), RetryOutcome::Suspect, last_error)))
    }

    /// Runs a command without an effect on the verdict.
    async fn run_aside(&self, name: &str, node: Option<&str>) -> io::Result<Ended> {
        let nodes = self.open_nodes(&self.places[name]);
        let node = nodes.into_iter().find(|open| node.is_none_or(|node| node == *open));
        let Some(node) = node.filter(|_| !*self.interrupt.borrow()) else { return Ok(Ended::Otherwise) };
        let Some(started) = self.start(name, node)? else { return Ok(Ended::Otherwise) };
        let (tries, suites) = {
            let mut state = lock(&self.state);
            (mem::take(&mut state.tries), mem::take(&mut state.suites))
        };
        let finished = started.end(unless(self.interrupt, self.timeout())).await;
        let mut state = lock(&self.state);
        state.suites = suites;
        let error = mem::replace(&mut state.tries, tries).error_of_check;
        Ok(match (finished?.completion.outcome, error) {
            (Outcome::Ok, _) => Ended::Passed,
            (_, Some(error)) => Ended::ExpectedError(error),
            (_, None) => Ended::Otherwise,
        })
    }
}
