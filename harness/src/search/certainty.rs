//! Measures from which moment on a deterministic finding was certain. Trials repeat its run up to a time, and go on with other
//! seeds and without new faults. Halving finds the time from which they all show the violation.

use super::{Observed, Search, branches::beginning, saved};
use crate::{
    exit::Failure,
    nemesis::Round,
    series::Proposal,
    store::{Certainty, RunDir, replace_json},
    test::Test,
};

/// The number of trials that have to show the violation.
const RUNS: u32 = 4;

pub(super) struct Halving {
    test: Test,
    round: Round,
    /// The time by which the violation had happened, in ns.
    end: u64,
    found: Certainty,
    /// The trials from the present time that have shown the violation.
    shown: u32,
    is_running: bool,
}

impl Halving {
    /// `time` is that of the violation, if it is known.
    pub fn new(kind: String, time: Option<u64>, (test, round): (Test, Round)) -> Halving {
        Halving {
            test,
            end: (round.length.as_nanos() as u64).min(time.unwrap_or(u64::MAX)),
            round,
            found: Certainty { kind, runs: RUNS, ..Certainty::default() },
            shown: 0,
            is_running: false,
        }
    }

    /// Returns the time from which the next trial goes on, unless the result is known.
    fn time(&self) -> Option<u64> {
        let Some(open) = self.found.open else { return self.found.certain.is_none().then_some(0) };
        let certain = self.found.certain.unwrap_or(self.end);
        if certain - open > Certainty::PERIOD_NS {
            return Some(open.midpoint(certain));
        }
        // The moment may lie just before the violation.
        (self.found.certain.is_none() && open < self.end).then_some(self.end)
    }

    fn note(&mut self, has_shown: bool) {
        (self.shown, self.is_running) = (self.shown + 1, false);
        if !has_shown {
            (self.found.open, self.shown) = (self.time(), 0);
        } else if self.shown == RUNS {
            (self.found.certain, self.shown) = (self.time(), 0);
        }
    }
}

impl Search<'_> {
    /// Begins the next such trial, if there is time. Also returns the number of its finding.
    pub(super) fn next_continuation(&mut self) -> Option<(u32, Proposal)> {
        let mut waiting = self.halvings.iter().filter(|(_, halving)| !halving.is_running);
        let (number, trial) = waiting.find_map(|(number, halving @ Halving { test, round, .. })| {
            let time = halving.time()?;
            let mut trial = saved::trial(test, &Round { faults: beginning(&round.faults, time), ..*round }, 1);
            trial.test.later_seed = Some((time, self.next_seed()));
            (self.cost(test) <= self.share_left()).then_some((*number, trial))
        })?;
        self.halvings.get_mut(&number)?.is_running = true;
        Some((number, trial))
    }

    /// Notes the violations of such a trial, and returns those of other kinds. One without a verdict ends the measurement.
    pub(super) fn end_continuation(
        &mut self,
        number: u32,
        mut violations: Vec<Observed>,
        is_judged: bool,
    ) -> Result<Vec<Observed>, Failure> {
        let Some(halving) = self.halvings.get_mut(&number) else { return Ok(violations) };
        let finding = self.state.finding(number);
        let has_shown = violations.extract_if(.., |it| finding.first().identity.is_shown_by(&it.identity)).count() > 0;
        if has_shown || is_judged {
            halving.note(has_shown);
            let run = RunDir::new(finding.folder(&self.folder, 0).join(saved::RUN));
            replace_json(&run.certainty(), &halving.found).map_err(Failure::trouble)?;
        }
        Ok(violations)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// Before the moment, every second trial shows the violation.
    fn measured(moment: u64, violation: Option<u64>) -> (Option<u64>, Option<u64>) {
        let round = Round { faults: Vec::new(), length: Duration::from_secs(8) };
        let (mut halving, mut is_lucky) = (Halving::new(String::new(), violation, (Test::example(), round)), false);
        while let Some(time) = halving.time() {
            is_lucky = !is_lucky;
            halving.note(time >= moment || is_lucky);
        }
        (halving.found.open, halving.found.certain)
    }

    #[test]
    fn the_moment_lies_between_the_two_times() {
        assert_eq!(measured(2_510_000_000, None), (Some(2_500_000_000), Some(2_515_625_000)));
        assert_eq!(measured(0, None), (None, Some(0)));
        assert_eq!(measured(u64::MAX, None).1, None);
    }

    #[test]
    fn the_moment_is_not_after_the_violation() {
        assert_eq!(measured(1_999_000_000, Some(2_000_000_000)), (Some(1_984_375_000), Some(2_000_000_000)));
    }
}
