//! Trials that end during an outage. Only the time under load counts as an outage, so such a trial runs again with a longer
//! load. Until then, the verdict line names it.

use super::{Search, saved};
use crate::{
    checker::{AvailabilityRule, Checker},
    nemesis::Round,
    series::{Outcome, Proposal},
};
use std::time::Duration;

const GAP: &str = "an outage that outlasted the load was not checked";
/// The additional load, in times that a fail-over may take.
pub(super) const MORE_FAIL_OVERS: u32 = 2;
/// A cluster that serves within one of so many parts of that time after the load had no outage at its end.
const PROMPT_PARTS: u32 = 5;

impl Search<'_> {
    /// Notes a trial whose cluster may have needed more than a fail-over after its last fault.
    pub(super) fn note_late_service(&mut self, Proposal { test, faults, .. }: &Proposal, outcome: &Outcome) {
        let Some(results) = &outcome.results else { return };
        let is_open = results.checkers.get(AvailabilityRule.name()).is_some_and(|it| it.violations.is_empty());
        let Some(aftermath) = results.aftermath.as_ref().filter(|_| is_open && !self.has_finding()) else { return };
        let healed = results.faults.iter().filter_map(|fault| fault.healed).max().unwrap_or(0);
        let calm = Duration::from_nanos(outcome.duration.saturating_sub(healed));
        let (wait, limit) =
            (Duration::from_millis(aftermath.served_after_ms.unwrap_or(test.recovery_ms)), test.fail_over());
        if wait * PROMPT_PARTS < limit || calm + wait <= limit {
            return;
        }
        *self.state.unchecked.entry(GAP.to_owned()).or_default() += 1;
        if self.variants.spaces.iter().any(|space| space.usual.variant == test.variant && space.varies_length()) {
            let length = Duration::from_millis(test.time_limit_ms.max(healed / 1_000_000)) + limit * MORE_FAIL_OVERS;
            self.longer.push(saved::trial(test, &Round { faults: faults.clone(), length }, 1));
        }
    }

    pub(super) fn next_longer(&mut self) -> Option<Proposal> {
        self.longer.pop().filter(|trial| self.cost(&trial.test) <= self.left())
    }

    pub(super) fn end_longer(&mut self) {
        self.state.unchecked.entry(GAP.to_owned()).and_modify(|trials| *trials -= 1);
        self.state.unchecked.retain(|_, trials| *trials > 0);
    }
}
