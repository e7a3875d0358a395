//! Trials that end during an outage. Only the time under load counts as an outage, so such a trial runs again with a longer
//! load. Until that has settled the matter, the verdict line names it.

use crate::{
    checker::{AvailabilityRule, CheckResult, Checker, Verdict, judge::is_judged},
    nemesis::Round,
    search::{
        Search,
        state::Gap,
        task::Task,
        triage::{limits::LONG_FAIL_OVERS, saved},
    },
    series::{Outcome, Proposal},
    test::RunSpec,
};
use std::time::Duration;

fn availability(outcome: &Outcome) -> Option<&CheckResult> {
    outcome.results.as_ref()?.checkers.get(AvailabilityRule.name())
}

/// Returns the length of the last outage, if only its time after the load makes it longer than a fail-over may take.
pub(in crate::search) fn late_service(test: &RunSpec, outcome: &Outcome) -> Option<Duration> {
    let after_load = outcome.results.as_ref()?.aftermath.as_ref()?.served_after_ms.unwrap_or(test.recovery_ms);
    AvailabilityRule::last_outage(availability(outcome)?, after_load).filter(|outage| *outage > test.fail_over())
}

impl Search<'_> {
    pub(in crate::search) fn plan_longer(
        &mut self,
        Proposal { test, faults, .. }: &Proposal,
        outcome: &Outcome,
        source: &str,
    ) {
        let Some(results) = outcome.results.as_ref().filter(|_| !self.state.has_open_finding()) else { return };
        let healed = results.faults.iter().filter_map(|fault| fault.healed).max().unwrap_or(0);
        self.state.gaps.add(Gap::LateOutage, 1);
        if self.variants.spaces.iter().any(|space| space.usual.variant == test.variant && space.varies_length()) {
            let length =
                Duration::from_millis(test.time_limit_ms.max(healed / 1_000_000)) + test.fail_over() * LONG_FAIL_OVERS;
            let trial = saved::trial(test, &Round { faults: faults.clone(), length }, 1);
            self.triage.longer.push((trial, source.to_owned()));
        }
    }

    pub(in crate::search) fn next_longer(&mut self) -> Option<(Proposal, Task)> {
        let (trial, source) = self.triage.longer.pop()?;
        (self.cost(&trial) <= self.budget.left()).then_some((trial, Task::Longer(source)))
    }

    pub(in crate::search) fn end_longer(&mut self, test: &RunSpec, outcome: &Outcome) {
        let judged = availability(outcome).filter(|result| result.verdict != Verdict::Unknown && is_judged(result));
        let Some(result) = judged.filter(|_| late_service(test, outcome).is_none()) else { return };
        self.state.gaps.close(Gap::LateOutage);
        // Only a simulation has the same outage again, and so shows that it is short enough under load.
        if result.violations.is_empty() && !test.deterministic {
            self.state.gaps.add(Gap::LateOutageNotRepeated, 1);
        }
    }
}
