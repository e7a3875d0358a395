//! The verdict on the rule that what has worked must work again after the faults.

use super::{Accusation, Evidence, Gap, GapKind, Identity, Topic, Weight};
use crate::{symptom::RECOVERY, test::Ability};
use serde::{Deserialize, Serialize};

/// Something that had not worked again when the workload was over.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Retry {
    pub ability: Ability,
    pub outcome: RetryOutcome,
    /// The error of its last failure.
    pub error: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RetryOutcome {
    Worked,
    /// It has failed until the time for recovery was over.
    Failed,
    /// The same, but it might do so without faults, too. A control run has to decide.
    Suspect,
    /// It cannot be repeated without faults either.
    NotRepeatable,
    /// A fault was not undone, so nothing is demanded.
    NotHealed,
    /// The workload has not come to it again, or too seldom.
    NotTried,
    /// A repetition would have changed data that the test or the user has to examine.
    Withheld,
    /// A request has worked only at another node. It may need the leader.
    WorkedElsewhere,
    /// A request has not failed, but a fault has come after its last try. The user may want no further one.
    NotRequested,
}

impl Retry {
    fn gap(&self) -> Option<Gap> {
        let kind = GapKind::Skipped { topic: Topic::NotWorkingAgain { key: self.ability.key() } };
        let (weight, reason) = match self.outcome {
            RetryOutcome::Worked | RetryOutcome::Failed => return None,
            RetryOutcome::Suspect => (Weight::ProvesNothing, "no control run has shown whether it has to"),
            RetryOutcome::NotRepeatable => (Weight::Remark, "it cannot be repeated without faults either"),
            RetryOutcome::NotHealed => (Weight::Remark, "a fault was not undone"),
            RetryOutcome::NotTried => (Weight::Remark, "it was tried too seldom"),
            RetryOutcome::Withheld => (Weight::Remark, "it was not repeated, so that the data stays as it was"),
            RetryOutcome::WorkedElsewhere => (Weight::Remark, "it worked at another node"),
            RetryOutcome::NotRequested => {
                let sentence = format!("{} was not tried after the last fault", self.ability);
                return Some(Gap::new(kind, Weight::Remark, sentence));
            }
        };
        let sentence = format!("{} did not work at the end ({}), but {reason}", self.ability, self.error);
        Some(Gap::new(kind, weight, sentence))
    }

    fn accusation(&self) -> Accusation {
        let summary = format!("{} did not work again in the time for recovery: {}", self.ability, self.error);
        let mut accusation = Accusation::not_recovered(summary);
        accusation.origin.identity = Identity::Property { checker: RECOVERY.to_owned(), property: self.ability.key() };
        accusation
    }
}

impl Evidence {
    pub fn add_retry(&mut self, retry: Retry) {
        // All tests of a suite may fail for one reason, so the verdict names only the first.
        let is_like = |it: &Retry| it.outcome == retry.outcome && it.ability.key() == retry.ability.key();
        if !self.retries.iter().any(is_like) {
            self.gaps.extend(retry.gap());
            if retry.outcome == RetryOutcome::Failed {
                self.accusations.push(retry.accusation());
            }
        }
        self.retries.push(retry);
    }

    pub fn retried(&self, outcome: RetryOutcome) -> Vec<Ability> {
        self.retries.iter().filter(|it| it.outcome == outcome).map(|it| it.ability.clone()).collect()
    }

    /// Decides these suspects, of which a control run has repeated some. Returns the gaps that this closes.
    pub fn decide_suspects(&mut self, suspects: &[Ability], repeated: &[Ability]) -> Vec<Gap> {
        let decided = Vec::from_iter(self.retries.extract_if(.., |it| suspects.contains(&it.ability)));
        let closed = Vec::from_iter(decided.iter().filter_map(Retry::gap));
        self.gaps.retain(|gap| !closed.contains(gap));
        for retry in decided {
            let is_repeatable = repeated.contains(&retry.ability);
            let outcome = if is_repeatable { RetryOutcome::Failed } else { RetryOutcome::NotRepeatable };
            self.add_retry(Retry { outcome, ..retry });
        }
        closed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{exit::Exit, verdict::judge};

    fn test(name: &str) -> Ability {
        Ability::Command { name: "serial_driver_a".to_owned(), test: Some(name.to_owned()), node: None }
    }

    #[test]
    fn a_suspect_is_neither_valid_nor_accused_until_a_control_run_decides() {
        let suspects = [test("a"), test("b")];
        let mut open = Evidence::default();
        for ability in suspects.clone() {
            open.add_retry(Retry { ability, outcome: RetryOutcome::Suspect, error: "closed".to_owned() });
        }
        assert_eq!(judge(&open).exit, Exit::Nothing);
        for (repeated, exit, named) in [(&suspects[..0], Exit::Valid, "test a"), (&suspects[1..], Exit::Gate, "test b")]
        {
            let mut evidence = open.clone();
            evidence.decide_suspects(&suspects, repeated);
            let judgement = judge(&evidence);
            assert!(judgement.exit == exit && judgement.reason.contains(named), "{judgement:?}");
        }
    }
}
