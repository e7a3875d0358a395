//! The verdict on the rule that each kind of request must do as well after the faults as before them.

use super::{
    Accusation, Evidence, Gap, GapKind, RecoveryFailure, Sample, Shortfall, Topic, Weight,
    identity::notation::{after_line, with_answer},
    sample::sum,
};
use crate::{
    mask::{HttpError, masked},
    span::Span,
    statistics::Rate,
    test::Ability,
};
use serde::{Deserialize, Serialize};

/// The size of a backlog depends on chance. So queues are late only if they need this many times as long as in a control run.
const DRAIN_FACTOR: u64 = 3;

/// How one kind of request has done after the faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Retry {
    pub ability: Ability,
    pub outcome: RetryOutcome,
    /// The error of its last failure.
    pub error: String,
    /// The key that has not accepted a change again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The time of its last failure, in ns since the start of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<u64>,
    /// The counts that decide. Without them, it has had a failure that it must never have without faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sample: Option<Sample>,
    /// Whether a try has taken longer than the time for recovery. For a suspect without a sample, that is its only failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_slow: bool,
    /// Whether its last failure came after the last checks, so that these may have caused it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub follows_checks: bool,
    /// How long the queues have needed to give out their last item, in ns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drain_ns: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slowdown: Option<Slowdown>,
}

/// The median times of a request that succeeds, but has become much slower. A busy machine may cause that, too.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Slowdown {
    pub before: Span,
    pub late: Span,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RetryOutcome {
    Worked,
    /// It still did worse when the time for recovery was over.
    Failed,
    /// The same, but it might do so without faults, too. A control run has to decide.
    Suspect,
    /// It does no better in a control run.
    NotRepeatable,
    /// The queues have been slow, but not much slower than in a control run.
    SlowAnyway,
    /// It has failed more often than in a control run, but chance may explain that.
    Undecided,
    /// It has failed more often than before, but only beside changes of the same keys.
    Contended,
    /// It has worked only after the last checks, and was failing before them, or would be late if their time counted. A run
    /// that postpones them has to decide.
    Unobserved,
    /// It has worked, but was not tried between the last fault and the last checks. An earlier fault of that kind had
    /// load after it, so this causes no second run.
    FollowedChecks,
    /// The same, but the checks have seen no work after any fault of some kind.
    OnlyAfterChecks,
    /// A last check has had an expected error, and was started again. Its first try may have cleaned up, and
    /// no later start after new work has ruled that out.
    Repeated,
    /// A last check has passed, but has taken longer than the time for recovery. `error` has that time.
    Waited,
    /// A fault was not undone, so nothing is demanded.
    NotHealed,
    /// The workload has not come to it again, or too seldom.
    NotTried,
    /// It has not worked before the faults either.
    NeverWorked,
    /// A repetition would have changed data that the test or the user has to examine.
    Withheld,
    /// A request has worked only at another node. It may need the leader.
    WorkedElsewhere,
    /// A request has not failed, but a fault has come after its last try. The user may want no further one.
    NotRequested,
}

impl Retry {
    pub fn new(ability: Ability, outcome: RetryOutcome, error: impl Into<String>) -> Retry {
        Retry {
            ability,
            outcome,
            error: error.into(),
            key: None,
            time: None,
            sample: None,
            is_slow: false,
            follows_checks: false,
            drain_ns: None,
            slowdown: None,
        }
    }

    /// Returns whether the verdict has nothing to say about it.
    pub fn is_as_before(&self) -> bool {
        self.outcome == RetryOutcome::Worked && self.slowdown.is_none()
    }

    /// Returns the counts in words, if some late tries have succeeded.
    fn counts(&self) -> Option<String> {
        let Sample { before, late } = self.sample?;
        if late.shown == late.trials {
            return None;
        }
        let words = |Rate { shown, trials }| format!("{shown} of {trials}");
        Some(format!("{} tries failed, and {} without faults", words(late), words(before)))
    }

    /// The key depends on the seed, so messages have it and identities do not.
    fn error_with_key(&self) -> String {
        match &self.key {
            Some(key) => format!("{}, for the key {key}", self.error),
            None => self.error.clone(),
        }
    }

    fn gap(&self) -> Option<Gap> {
        let kind = GapKind::Skipped { topic: Topic::NotWorkingAgain { key: self.ability.key() } };
        let (ability, error) = (&self.ability, self.error_with_key());
        let remark = |sentence: String| Some(Gap::new(kind.clone(), Weight::Remark, sentence));
        let (weight, reason) = match self.outcome {
            RetryOutcome::Failed => return None,
            RetryOutcome::Worked => {
                let Slowdown { before, late } = self.slowdown?;
                let sentence = format!(
                    "{ability} stayed slow: it took {late} at the end, and {before} before the faults; \
                     in a real run, a busy machine can cause that"
                );
                return Some(Gap::new(
                    GapKind::Skipped { topic: Topic::StaysSlow { key: ability.key() } },
                    Weight::Remark,
                    sentence,
                ));
            }
            RetryOutcome::Suspect => (Weight::ProvesNothing, "no control run has shown whether it has to"),
            RetryOutcome::NotRepeatable => (Weight::Remark, "it does no better without faults"),
            RetryOutcome::SlowAnyway => {
                return remark(format!("{ability} was slow at the end ({error}), but it is slow without faults, too"));
            }
            RetryOutcome::Unobserved => {
                return remark(format!(
                    "{ability} worked again only after the last checks, which may have hidden an outage; \
                     if this was a real run, --deterministic can decide that"
                ));
            }
            RetryOutcome::FollowedChecks | RetryOutcome::OnlyAfterChecks => {
                return Some(Gap::skipped(Topic::RecoveryAfterChecks, ""));
            }
            RetryOutcome::Repeated => {
                return remark(format!(
                    "{ability} passed only when it was started again ({error}); \
                     that proves nothing if it cleans up when it fails"
                ));
            }
            RetryOutcome::Waited => {
                let topic = Topic::SlowCheck { command: ability.key() };
                let advice =
                    "; if it waits for your system, let it give up with an expected error, so that --recovery applies";
                return Some(Gap::skipped(topic, &format!(": it ran for {error}{advice}")));
            }
            RetryOutcome::Undecided => (Weight::Remark, "its tries are too few to rule out chance"),
            RetryOutcome::Contended => (Weight::Remark, "its failures may be conflicts between clients; lower --rate"),
            RetryOutcome::NotHealed => (Weight::Remark, "a fault was not undone"),
            RetryOutcome::NotTried => (Weight::Remark, "it was tried too seldom"),
            RetryOutcome::NeverWorked => (Weight::Remark, "it did not work earlier either"),
            RetryOutcome::Withheld => (Weight::Remark, "it was not repeated, so that the data stays as it was"),
            RetryOutcome::WorkedElsewhere => (Weight::Remark, "it worked at another node"),
            RetryOutcome::NotRequested => return remark(format!("{ability} was not tried after the last fault")),
        };
        let sentence = match self.counts() {
            Some(counts) => format!("{ability} did not always work at the end ({counts}: {error}), but {reason}"),
            None => format!("{ability} did not work at the end ({error}), but {reason}"),
        };
        Some(Gap::new(kind, weight, sentence))
    }

    fn accusation(&self) -> Accusation {
        let counts = self.counts().map(|counts| format!(" ({counts})")).unwrap_or_default();
        let sentence = format!(
            "{} did not work again in the time for recovery: {}{counts}; if it only needs longer, raise --recovery",
            self.ability,
            self.error_with_key()
        );
        // One script may have many checks.
        let (key, error) = (self.ability.key(), &self.error);
        let subject = match self.ability {
            Ability::Command { .. } => after_line(&key, &masked(error)),
            Ability::Operation { .. } | Ability::Health { .. } | Ability::Request { .. } => {
                with_answer(&key, HttpError::find(error).as_ref())
            }
            Ability::Watcher { .. } | Ability::Consumers => key,
        };
        Shortfall::Worse.failure_of(&subject, sentence).accusation()
    }

    /// Returns the outage that an operation shows in a cluster that does not serve, if HTTP answers each late try with an error.
    pub fn outage(&self) -> Option<RecoveryFailure> {
        let Retry { ability: ability @ Ability::Operation { .. }, error, .. } = self else { return None };
        let late = self.sample?.late;
        let has_failed = matches!(self.outcome, RetryOutcome::Failed | RetryOutcome::Suspect);
        if !has_failed || late.shown < late.trials {
            return None;
        }
        let sentence = format!("the cluster did not serve again, and {ability} had another error: {error}");
        Some(Shortfall::NotServing.failure(sentence).with_error(error)).filter(|outage| outage.answer.is_some())
    }

    /// Returns this suspect as the retries of a control run decide it.
    fn decided_by(mut self, control: &[Retry]) -> Retry {
        let Some(own) = self.sample else {
            let other = control.iter().find(|other| other.ability == self.ability);
            if let Some((own, usual)) = self.drain_ns.zip(other.and_then(|other| other.drain_ns)) {
                let outcome = if own > DRAIN_FACTOR * usual { RetryOutcome::Failed } else { RetryOutcome::SlowAnyway };
                return Retry { outcome, ..self };
            }
            self.outcome = match other {
                Some(other) if self.is_slow && other.is_slow => RetryOutcome::Worked,
                Some(other) if other.outcome == RetryOutcome::Worked => RetryOutcome::Failed,
                Some(_) => RetryOutcome::NotRepeatable,
                None => RetryOutcome::Suspect,
            };
            return self;
        };
        let alike = control.iter().filter(|other| self.ability.includes(&other.ability));
        let alike = Vec::from_iter(alike.filter_map(|other| other.sample));
        // The run has shown by itself that the request has become worse. Only time could explain that without the faults.
        if own.is_surely_worse() && !alike.is_empty() && alike.iter().all(|other| other.is_tolerable()) {
            return Retry { outcome: RetryOutcome::Failed, ..self };
        }
        let sample = Sample { before: sum(alike.into_iter().map(Sample::as_control)), late: own.late };
        self.outcome = if sample.is_surely_worse() {
            RetryOutcome::Failed
        } else if sample.before.trials == 0 || !sample.is_tolerable() {
            RetryOutcome::Undecided
        } else if own.is_surely_worse() || own.late.shown == own.late.trials {
            RetryOutcome::NotRepeatable
        } else {
            RetryOutcome::Worked
        };
        if sample.before.trials > 0 {
            self.sample = Some(sample);
        }
        self
    }
}

impl Evidence {
    pub fn add_retry(&mut self, retry: Retry) {
        // All tests of a suite may fail for one reason, so the verdict names only the first.
        let is_like = |it: &Retry| {
            (it.outcome, it.is_as_before(), it.ability.key())
                == (retry.outcome, retry.is_as_before(), retry.ability.key())
        };
        if !self.retries.iter().any(is_like) {
            let gap = retry.gap().filter(|gap| !self.gaps.contains(gap));
            self.gaps.extend(gap);
            if retry.outcome == RetryOutcome::Failed {
                self.accusations.push(retry.accusation());
            }
        }
        self.retries.push(retry);
    }

    /// Takes back the notes about the recoveries that a run with postponed checks has observed. If that run has a failure,
    /// its accusation takes their place. Unless it repeats this run exactly, its faults may have missed what has failed here.
    pub fn decide_unobserved(&mut self, control: &Evidence, is_exact: bool) {
        let is_left_out = |gap: &Gap| match &gap.kind {
            GapKind::Faults | GapKind::IdleNemesis { .. } | GapKind::Skipped { topic: Topic::FinallyNotRun { .. } } => {
                self.gaps.iter().all(|own| own.kind != gap.kind)
            }
            _ => false,
        };
        if control.gaps.iter().any(is_left_out) {
            return;
        }
        let is_clear = |other: &Retry| matches!(other.outcome, RetryOutcome::Worked | RetryOutcome::Failed);
        let is_decided = |retry: &mut Retry| {
            let mut alike = control.retries.iter().filter(|other| other.ability.key() == retry.ability.key());
            match retry.outcome {
                RetryOutcome::Unobserved if !is_exact => alike.any(|other| other.outcome == RetryOutcome::Failed),
                RetryOutcome::Unobserved | RetryOutcome::FollowedChecks | RetryOutcome::OnlyAfterChecks => {
                    alike.all(is_clear)
                }
                _ => false,
            }
        };
        let mut closed = Vec::from_iter(self.retries.extract_if(.., is_decided).filter_map(|retry| retry.gap()));
        // Several kinds may share one note.
        closed.retain(|gap| self.retries.iter().all(|retry| retry.gap().as_ref() != Some(gap)));
        self.gaps.retain(|gap| !closed.contains(gap));
    }

    /// Decides the suspects among these abilities by the retries of a control run.
    pub fn decide_suspects(&mut self, abilities: &[Ability], control: &[Retry]) {
        let is_open = |retry: &mut Retry| retry.outcome == RetryOutcome::Suspect && abilities.contains(&retry.ability);
        let suspects = Vec::from_iter(self.retries.extract_if(.., is_open));
        let closed = Vec::from_iter(suspects.iter().filter_map(Retry::gap));
        self.gaps.retain(|gap| !closed.contains(gap));
        for suspect in suspects {
            self.add_retry(suspect.decided_by(control));
        }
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
            open.add_retry(Retry::new(ability, RetryOutcome::Suspect, "closed"));
        }
        assert_eq!(judge(&open).exit, Exit::Nothing);
        let (fails, works) = (RetryOutcome::Suspect, RetryOutcome::Worked);
        for (second, exit, named) in [(fails, Exit::Valid, "test a"), (works, Exit::Gate, "test b")] {
            let mut evidence = open.clone();
            evidence.decide_suspects(&suspects, &[Retry::new(test("a"), fails, ""), Retry::new(test("b"), second, "")]);
            let judgement = judge(&evidence);
            assert!(judgement.exit == exit && judgement.reason.contains(named), "{judgement:?}");
        }
    }

    #[test]
    fn only_a_second_run_with_the_same_faults_takes_back_a_note_about_the_last_checks() {
        let idle = Gap::new(GapKind::IdleNemesis { nemesis: "kill".to_owned() }, Weight::ProvesNothing, "no kill");
        for (gaps, is_exact, notes) in [(vec![], true, 0), (vec![idle], true, 1), (vec![], false, 1)] {
            let mut evidence = Evidence::default();
            evidence.add_retry(Retry::new(test("a"), RetryOutcome::Unobserved, ""));
            evidence.decide_unobserved(&Evidence { gaps, ..Evidence::default() }, is_exact);
            assert_eq!(evidence.gaps.len(), notes);
        }
    }

    #[test]
    fn a_slow_queue_is_late_only_if_it_is_much_faster_in_a_control_run() {
        let with = |outcome, time| Retry { drain_ns: Some(time), ..Retry::new(Ability::Consumers, outcome, "") };
        for (usual, outcome) in [(13, RetryOutcome::Failed), (60, RetryOutcome::SlowAnyway)] {
            assert_eq!(
                with(RetryOutcome::Suspect, 110).decided_by(&[with(RetryOutcome::Worked, usual)]).outcome,
                outcome
            );
        }
    }

    #[test]
    fn each_error_of_a_script_is_another_bug_and_a_stored_entry_is_any_of_them() {
        let with = |error| Retry::new(test("a"), RetryOutcome::Failed, error).accusation().origin.identity;
        assert!(with("order 7 is stuck").covers(&with("order 812 is stuck")));
        assert!(!with("order 7 is stuck").covers(&with("the pool is empty")));
        let stored = Shortfall::Worse.failure_of("serial_driver_a", String::new()).accusation().origin.identity;
        assert!(stored.covers(&with("the pool is empty")));
    }

    #[test]
    fn a_control_run_supplies_the_tries_that_were_missing_before_the_first_fault() {
        let with = |[early, late]: [(u32, u32); 2]| {
            let rate = |(shown, trials)| Rate { shown, trials };
            let sample = Some(Sample { before: rate(early), late: rate(late) });
            Retry { sample, ..Retry::new(test("a"), RetryOutcome::Suspect, "") }
        };
        let decided = |own, control| with(own).decided_by(&[with(control)]).outcome;
        let (short, long, often) = ((0, 5), (0, 500), (60, 200));
        assert_eq!(decided([short, often], [long, (0, 200)]), RetryOutcome::Failed);
        assert_eq!(decided([short, often], [(150, 500), often]), RetryOutcome::Worked);
        assert_eq!(decided([long, often], [long, often]), RetryOutcome::NotRepeatable, "worse with time alone");
        assert_eq!(decided([short, (3, 10)], [(0, 10), (0, 10)]), RetryOutcome::Undecided);
    }
}
