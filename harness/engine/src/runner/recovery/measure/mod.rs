//! The one measure of recovery: each kind of request has to do as well after the faults as before them.
//!
//! The actors of the workload go on after the final checks, so they can overwrite no evidence of a lost write. They turn their
//! tries into a [`Series`] for each kind, and `rule` judges all series alike. The load stops as soon as each is decided, and does
//! not begin if the end of the workload has decided them.

mod calm;
mod conflicts;
pub(crate) mod health;
pub(crate) mod left_keys;
pub(crate) mod operations;
mod rule;
mod series;
#[cfg(test)]
mod tests;
pub(crate) mod watchers;

pub(crate) use calm::Calm;
pub(crate) use rule::POOL;
pub(crate) use series::{Answer, Failure, Series, Try};

use crate::{
    future::BoxFuture,
    runner::Clock,
    test::Ability,
    verdict::{Retry, RetryOutcome},
};
use futures_util::future::poll_immediate;
use rule::Standing;
use std::{io, pin::pin, time::Duration};
use tokio::sync::watch;

/// The actors of a run after its final checks.
pub(crate) trait Load: Send + Sync {
    fn series(&self) -> Vec<Series>;

    /// Returns the actors that have no series, because they have never had a success.
    fn unmeasured(&self) -> Vec<Retry> {
        Vec::new()
    }

    /// Returns whether the data may be changed.
    fn may_run(&self) -> bool;

    /// Returns whether the final checks may have taken data that the load needs.
    fn follows_checks(&self) -> bool;

    /// Goes on with the workload until `stop` is true.
    fn run<'a>(&'a self, stop: &'a watch::Receiver<bool>) -> BoxFuture<'a, io::Result<()>>;

    /// Waits until the series may have changed. `waited` is the time since the load began.
    fn changed(&self, waited: Duration) -> BoxFuture<'_, ()>;
}

pub(super) struct Measure<'a> {
    pub load: &'a dyn Load,
    pub calm: &'a Calm,
    pub clock: Clock,
    /// The abilities about which this control run has to decide.
    pub asked: &'a [Ability],
}

impl Measure<'_> {
    /// Lets the load go on until each kind is decided, and then until the requests to the system's operator have been repeated.
    /// Those are faults, too, so the tries beside them do not count.
    pub async fn take(&self, requests: impl Future<Output = Vec<Retry>>) -> io::Result<Vec<Retry>> {
        let mut all = pin!(async {
            let mut retries = self.await_outcomes().await;
            retries.extend(self.load.unmeasured());
            retries.extend(requests.await);
            retries
        });
        if let Some(retries) = poll_immediate(&mut all).await {
            return Ok(retries);
        }
        let (stop, stopped) = watch::channel(false);
        let decided = async {
            let retries = all.await;
            stop.send_replace(true);
            Ok(retries)
        };
        let (mut retries, ()) = tokio::try_join!(biased; decided, self.load.run(&stopped))?;
        // A command that hangs shows that only when the load has stopped.
        for Standing { retry, .. } in self.standings() {
            let is_known = retries.iter().any(|earlier| earlier.ability == retry.ability && is_forbidden(earlier));
            if is_forbidden(&retry) && !is_known {
                retries.retain(|earlier| earlier.ability != retry.ability);
                retries.push(self.unless_checks_explain(retry));
            }
        }
        Ok(retries)
    }

    /// Judges the workload alone. A kind whose last try has failed gets the outcome that says why the load cannot go on.
    pub fn without_load(&self, reason: RetryOutcome) -> Vec<Retry> {
        let all = self.load.series();
        let mut retries = Vec::new();
        for (series, Standing { retry, .. }) in
            all.iter().zip(rule::judge(&all, self.calm, self.clock.now(), |_| false))
        {
            if is_forbidden(&retry) {
                retries.push(retry);
            } else if series.has_ended_with_failure() {
                retries.push(Retry { outcome: reason, sample: None, ..retry });
            }
        }
        retries
    }

    async fn await_outcomes(&self) -> Vec<Retry> {
        let begun = self.clock.now();
        loop {
            let standings = self.standings();
            // One failure decides the verdict. But another kind may fail from another bug, and a control run has to answer each
            // question.
            let has_failure =
                standings.iter().any(|standing| standing.is_final && standing.retry.outcome == RetryOutcome::Failed);
            let is_over = standings.iter().all(|standing| standing.is_final);
            let do_others_work =
                standings.iter().all(|standing| standing.is_final || standing.retry.outcome == RetryOutcome::Worked);
            let is_enough = has_failure && do_others_work && self.asked.is_empty() && !self.load.follows_checks();
            if is_over || is_enough || !self.load.may_run() {
                let decided = standings.into_iter().filter(|standing| standing.is_final).map(|standing| standing.retry);
                let told = decided.filter(|retry| !retry.is_as_before() || self.is_asked(&retry.ability));
                return told.map(|retry| self.unless_checks_explain(retry)).collect();
            }
            self.load.changed(Duration::from_nanos(self.clock.now() - begun)).await;
        }
    }

    fn standings(&self) -> Vec<Standing> {
        rule::judge(&self.load.series(), self.calm, self.clock.now(), |series| self.is_asked(&series.ability))
    }

    fn is_asked(&self, ability: &Ability) -> bool {
        self.asked.iter().any(|asked| asked.key() == ability.key())
    }

    fn unless_checks_explain(&self, retry: Retry) -> Retry {
        let follows_checks = self.load.follows_checks() && retry.time >= Some(self.calm.pause.end);
        if retry.outcome == RetryOutcome::Failed && follows_checks {
            return Retry { outcome: RetryOutcome::Suspect, follows_checks, ..retry };
        }
        Retry { follows_checks, ..retry }
    }
}

/// Returns whether a single try has decided against a kind.
fn is_forbidden(retry: &Retry) -> bool {
    matches!(retry.outcome, RetryOutcome::Failed | RetryOutcome::Suspect) && retry.sample.is_none()
}
