//! The content of a saved test. It is one short run, which `test` repeats with other seeds. Each run ends with the checks,
//! while further rounds in one run would let later writes cover a loss.

use super::{limits::LONG_FAIL_OVERS, saved};
use crate::{
    checker::{AvailabilityRule, Checker},
    exit::Failure,
    history::{Effect, Fault},
    nemesis::{PlannedFault, Round, Wait},
    search::{Finding, Observed, Space, TestRules},
    shrink::cut::by_call_numbers,
    statistics::Rate,
    test::RunSpec,
};
use std::{collections::BTreeSet, path::Path, time::Duration};

/// The chance at which a reliable test may miss its finding in all its runs.
const MISS: f64 = 0.05;
/// The runs of a test should take no more than this time together. Their number is still between these two.
const LENGTH_MAX: Duration = Duration::from_secs(300);
const RUNS_MIN: u32 = 5;
const RUNS_MAX: u32 = 30;
/// The length of a run for a finding that a single round seldom shows.
const LONGER: Duration = Duration::from_secs(20);

#[derive(Clone)]
pub(in crate::search) struct Draft {
    pub observed: Observed,
    pub test: RunSpec,
    pub round: Round,
    /// The number of rounds in the trial that has shown the finding.
    shown_rounds: u32,
    optional_nemeses: Vec<String>,
}

/// The number of runs that a test gets, and whether they are enough.
pub(super) struct Runs {
    pub count: u32,
    pub is_reliable: bool,
}

impl Draft {
    /// `faults` are those of the run that has shown the finding.
    pub fn new(observed: Observed, test: RunSpec, (round, shown_rounds): (&Round, u32), faults: &[Fault]) -> Draft {
        let mut round = Round { faults: by_call_numbers(&round.faults, faults), length: round.length };
        // After a repair, the round could end too soon for the test to judge availability.
        if observed.symptom.checker == AvailabilityRule.name() {
            round.length += test.fail_over() * LONG_FAIL_OVERS;
        }
        // Such a fault may hit the first driver. After a repair, the run must not prove nothing because none has succeeded.
        if test.commands.is_some() && observed.symptom.is_safety() {
            let length = round.length;
            round.faults.iter_mut().filter(|fault| outlasts(fault, length)).for_each(PlannedFault::stop_drivers);
        }
        let optional_nemeses = optional_nemeses(&round.faults, faults);
        Draft { observed, test, round, shown_rounds, optional_nemeses }
    }

    pub(super) fn is_stored_case(&self) -> bool {
        !self.test.cases.is_empty()
    }

    /// Only the first round has a first start, and none can follow a node that stays down until the checks.
    fn allows_rounds(&self) -> bool {
        !self.is_stored_case()
            && !self.test.faults_at_start
            && !self.round.faults.iter().any(|fault| outlasts(fault, self.round.length))
    }

    /// Returns the number of rounds for a test that has not been run.
    pub fn known_rounds(&self) -> u32 {
        if self.allows_rounds() { self.shown_rounds } else { 1 }
    }

    /// Returns the number of rounds to try if one is not enough. Some bugs need earlier faults, or much data.
    pub(super) fn more_rounds(&self) -> Option<u32> {
        let rounds = self.shown_rounds.max(LONGER.div_duration_f64(self.round.length) as u32);
        if self.allows_rounds() && rounds > 1 { Some(rounds) } else { None }
    }

    /// Returns the runs that a test with so many rounds needs, at the lowest rate that fits its failures so far.
    pub(super) fn runs(&self, rounds: u32, failed: Rate) -> Runs {
        // It sends the same statements in the same order with each seed.
        if self.is_stored_case() && failed.shown == failed.trials {
            return Runs { count: 1, is_reliable: failed.shown > 0 };
        }
        let most = (LENGTH_MAX.div_duration_f64(self.round.length * rounds) as u32).clamp(RUNS_MIN, RUNS_MAX);
        let miss_of_one = 1.0 - failed.interval().0;
        match (1..=most).find(|runs| miss_of_one.powf(f64::from(*runs)) <= MISS) {
            Some(count) => Runs { count, is_reliable: true },
            None => Runs { count: most, is_reliable: false },
        }
    }

    /// Writes the test with so many rounds, and with the runs for this rate.
    pub fn write(&self, space: &Space, folder: &Path, rounds: u32, failed: Rate) -> Result<(), Failure> {
        let head = format!("{}\n{}", self.observed.signature, self.observed.summary);
        let rules =
            TestRules { runs: self.runs(rounds, failed).count, optional_nemeses: self.optional_nemeses.clone() };
        saved::write_test(space, folder, &head, &self.test, (&self.round, rounds), &rules)
    }
}

/// Returns whether a fault that waits for a node is still in force at the end of its round.
fn outlasts(fault: &PlannedFault, round: Duration) -> bool {
    fault.awaits_node() && Duration::from_nanos(fault.end_ns - fault.start_ns) >= round
}

/// Returns the nemeses that may have no effect on a repaired system. A repair often removes the very call or message for
/// which a fault waits. Others have had no effect in the first place.
fn optional_nemeses(plan: &[PlannedFault], faults: &[Fault]) -> Vec<String> {
    let mut may_miss = BTreeSet::new();
    for fault in plan {
        if fault.awaits_node() || fault.when.iter().filter_map(Wait::fault).any(|other| may_miss.contains(&other)) {
            may_miss.insert(fault.id);
        }
    }
    let is_needed = |nemesis: &String| {
        plan.iter().any(|fault| fault.kind.family().name == nemesis && !may_miss.contains(&fault.id))
            && faults.iter().any(|fault| fault.nemesis == *nemesis && fault.evidence.effect == Effect::Installed)
    };
    PlannedFault::families(plan).into_iter().filter(|nemesis| !is_needed(nemesis)).collect()
}

/// The drafts of the tests that this search has written. Cases move between findings, so a draft is known by its violation.
#[derive(Default)]
pub(in crate::search) struct Drafts(Vec<Draft>);

impl Drafts {
    /// Adds a draft, and forgets those whose cases are gone.
    pub fn keep(&mut self, draft: Draft, findings: &[Finding]) {
        let has_case = |known: &Draft| {
            findings.iter().flat_map(|finding| &finding.cases).any(|case| case.observed == known.observed)
        };
        self.0.retain(|known| known.observed != draft.observed && has_case(known));
        self.0.push(draft);
    }

    pub fn of(&self, observed: &Observed) -> Option<&Draft> {
        self.0.iter().find(|draft| draft.observed == *observed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{Schedule, Targets},
        test::Test,
    };
    use serde_json::json;

    #[test]
    fn only_a_nemesis_that_hit_at_a_fixed_time_has_to_hit_again() {
        let fault = |nemesis: &str, when: &[&str]| json!({"nemesis": nemesis, "nodes": ["n2"], "start": "1s", "duration": "1s", "when": when});
        let faults = [
            fault("kill", &["n2 has started"]),
            fault("partition", &["fault 1 is healed"]),
            fault("pause", &[]),
            fault("delay", &[]),
        ];
        let schedule: Schedule = serde_json::from_value(json!({"version": 1, "faults": faults})).expect("a schedule");
        let plan = schedule.plan(&Test { time_limit_ms: 9000, ..Test::example() }, Targets::Written).expect("a plan");
        let with_effect = ["kill", "partition", "pause"].map(|nemesis| {
            let mut fault = Fault { nemesis: nemesis.to_owned(), ..Fault::default() };
            fault.evidence.effect = Effect::Installed;
            fault
        });
        assert_eq!(optional_nemeses(&plan, &with_effect), ["delay", "kill", "partition"]);
    }
}
