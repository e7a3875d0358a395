//! Decides whether each kind of request does as well as before the faults. It is a pure function of the tries.
//!
//! A kind passes as soon as its last tries are good enough, so that a healthy system costs little. If it has not passed when the
//! time for recovery is over, its later tries are a sample, which is compared once with the tries without faults. Only that
//! comparison can accuse, so its chance of an error is that of the whole rule.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use super::{
    Calm,
    conflicts::CONFLICT_SHARE,
    series::{Answer, Failure, Series, Try, failures, median},
};
use crate::{
    span::Span,
    test::Ability,
    verdict::{Retry, RetryOutcome, Sample, Slowdown},
};
use std::time::Duration;

/// The usual size of a pool of connections. So many tries meet each connection, and so many may fail to replace them all.
pub(crate) const POOL: usize = 10;
/// The successes that the most frequent kind needs are this part of its tries in the workload, within limits.
const QUOTA_PARTS: usize = 16;
const QUOTA_MAX: usize = 50;
/// A kind with few tries is slow, so it needs at most this part of them. One success is never enough.
const SLOW_PARTS: usize = 3;
const QUOTA_MIN: usize = 2;
/// After successes that did not last, a kind needs this many times their number besides its quota, up to a multiple of the quota.
const RELAPSE_FACTOR: f64 = 3.0;
const QUOTAS_MAX: f64 = 6.0;
/// So many refusals without a success show that a function works. Earlier clients may rightly hold all locks.
const REFUSALS_MIN: usize = 50;
/// A sample ends with so many tries, or with the second number if they have all failed.
const SAMPLE: u32 = 200;
const SAMPLE_OF_FAILURES: u32 = 20;
/// Conflicts accuse no system, so they must not keep the load running if each comes with so many successes. More of them may
/// be the failures of a broken service under full load.
const SUCCESSES_PER_CONFLICT: u32 = 5;
/// A sample also ends after this many times the time for recovery.
const OVERTIME: u64 = 4;

/// A kind is slow if it takes this many times as long as before, and so many ns more. Less may come from cold caches, from more
/// data, or from other programs on the machine.
const SLOWDOWN_FACTOR: u64 = 10;
const SLOWDOWN_MIN: u64 = 100_000_000;

/// The outcome of a kind so far.
pub(super) struct Standing {
    pub retry: Retry,
    /// Whether further load would not change it.
    pub is_final: bool,
}

/// Judges all kinds at the time `now`. Those for which `is_sampled` holds do not pass early, because another run needs their counts.
pub(super) fn judge(all: &[Series], calm: &Calm, now: u64, is_sampled: impl Fn(&Series) -> bool) -> Vec<Standing> {
    let Some(busiest) = all.iter().max_by_key(|series| series.count) else { return Vec::new() };
    let least = (busiest.count / SLOW_PARTS).clamp(QUOTA_MIN, POOL);
    let quota = (busiest.count / QUOTA_PARTS).clamp(least, QUOTA_MAX);
    // A rare kind that has not failed must not keep the load running for long.
    let is_load_enough = busiest.since(calm.last_heal()).len() >= 2 * quota;
    let mut standings = Vec::new();
    for series in all {
        let own_quota = (quota * series.count / busiest.count.max(1)).max(QUOTA_MIN);
        let judge = Judge { series, calm, now, quota: own_quota };
        let mut standing = match judge.forbidden_failure() {
            Some(failure) => {
                let is_delay = failure.failure() == Some(Failure::Delay);
                let outcome = if is_delay { RetryOutcome::Suspect } else { RetryOutcome::Failed };
                Standing { retry: Retry { is_slow: is_delay, ..retry(series, outcome, Some(failure)) }, is_final: true }
            }
            None if is_sampled(series) => judge.sample(),
            None if series.left_key.is_none()
                && judge.has_passed(is_load_enough)
                && judge.slowdown(|_| true).is_none() =>
            {
                Standing { retry: judge.passed(), is_final: true }
            }
            None => judge.sample(),
        };
        if standing.is_final
            && standing.retry.is_as_before()
            && let Some(outcome) = judge.doubt_from_checks()
        {
            standing.retry = retry(series, outcome, None);
        }
        standings.push(standing);
    }
    standings
}

fn retry(series: &Series, outcome: RetryOutcome, failure: Option<&Try>) -> Retry {
    let error = failure.map_or("it has not run since the last fault", Try::error);
    Retry {
        time: failure.map(|failure| failure.ended),
        key: failure.and(series.left_key.clone()),
        ..Retry::new(series.ability.clone(), outcome, error)
    }
}

fn has_only_rare_conflicts(tries: &[Try]) -> bool {
    let failed = failures(tries);
    failed.shown * SUCCESSES_PER_CONFLICT <= failed.trials - failed.shown
        && tries.iter().filter_map(Try::failure).all(|failure| failure == Failure::Conflict)
}

struct Judge<'a> {
    series: &'a Series,
    calm: &'a Calm,
    now: u64,
    quota: usize,
}

impl<'a> Judge<'a> {
    /// Returns the first forbidden failure that came too long after a fault, which need not be the last one.
    fn forbidden_failure(&self) -> Option<&'a Try> {
        let (mut last_heal, mut earlier_tries) = (None, 0);
        let delay = self.series.tries.iter().find(|attempt| attempt.failure() == Some(Failure::Delay));
        for attempt in &self.series.tries {
            let Some(heal) = self.calm.heal_before(attempt.begun, attempt.ended) else { continue };
            if last_heal.replace(heal) != Some(heal) {
                earlier_tries = 0;
            }
            // At a low rate, the first tries may only make a program notice its broken connections.
            let waited = self.calm.load_between(heal, attempt.begun);
            let is_late = (earlier_tries >= POOL && waited > self.calm.recovery)
                || (earlier_tries >= QUOTA_MIN && waited > OVERTIME * self.calm.recovery);
            match attempt.failure() {
                Some(Failure::Stall) => return Some(attempt),
                Some(Failure::Forbidden) if is_late => return Some(attempt),
                _ => earlier_tries += 1,
            }
        }
        delay
    }

    fn after_faults(&self) -> &'a [Try] {
        self.series.since(self.calm.last_heal())
    }

    fn is_late(&self, attempt: &Try) -> bool {
        self.calm.load_between(self.calm.last_heal(), attempt.begun) > self.calm.recovery
    }

    fn has_passed(&self, is_load_enough: bool) -> bool {
        let tries = self.after_faults();
        let is_open = |attempt: &Try| attempt.answer == Answer::Open;
        if is_load_enough && !self.series.is_awaited && has_only_rare_conflicts(tries) {
            // The last tries are always open, but an earlier one may never end.
            let first_open = tries.iter().position(is_open).unwrap_or(tries.len());
            if tries[first_open..].iter().all(is_open) {
                return true;
            }
        }
        let mut credit = Credit::new(self.quota, Sample { before: self.series.before, ..Sample::default() });
        let mut was_in_time = false;
        for attempt in tries.iter().take_while(|attempt| !is_open(attempt)) {
            credit.add(attempt);
            was_in_time |= credit.is_enough() && !self.is_late(attempt);
        }
        credit.is_enough() && (was_in_time || self.counts().is_tolerable())
    }

    /// Returns the outcome of a kind that has passed only after the last checks, if these may have helped it: with their time,
    /// or by a repair.
    fn doubt_from_checks(&self) -> Option<RetryOutcome> {
        let (tries, Calm { pause, checks, recovery, .. }) = (self.after_faults(), self.calm);
        if *checks == 0 || tries.last()?.begun < pause.end {
            return None;
        }
        let mut credit = Credit::new(self.quota, Sample { before: self.series.before, ..Sample::default() });
        let (mut doubtful_until, mut has_passed_earlier) = (pause.end, false);
        for attempt in tries.iter().filter(|attempt| attempt.answer != Answer::Open) {
            credit.add(attempt);
            if credit.balance == 0.0 {
                doubtful_until = doubtful_until.max(attempt.begun);
                has_passed_earlier = false;
            } else {
                has_passed_earlier |= credit.is_enough() && attempt.begun < pause.end;
            }
        }
        let waited = self.calm.load_between(self.calm.last_heal(), doubtful_until);
        let would_be_late = waited <= *recovery && waited + checks > *recovery;
        if has_passed_earlier {
            None
        } else if would_be_late || self.series.was_failing_before_checks(self.calm) {
            Some(RetryOutcome::Unobserved)
        } else if tries[0].begun < pause.end {
            None
        } else if self.has_missed_kind_of_fault() {
            Some(RetryOutcome::OnlyAfterChecks)
        } else {
            Some(RetryOutcome::FollowedChecks)
        }
    }

    /// Returns whether a command has not run between some kind of fault and the checks. Other series lack their earlier tries.
    fn has_missed_kind_of_fault(&self) -> bool {
        let earlier = self.series.tries.iter().filter(|attempt| attempt.begun < self.calm.pause.end);
        let mut heals = earlier.filter_map(|attempt| self.calm.heal_before(attempt.begun, attempt.ended));
        matches!(self.series.ability, Ability::Command { .. }) && heals.all(|heal| heal < self.calm.last_new_heal)
    }

    /// Conflicts do not keep the load running, but the verdict names them if they have become more frequent.
    fn passed(&self) -> Retry {
        let tries = self.after_faults().iter();
        let late = failures(tries.filter(|attempt| matches!(attempt.failure(), None | Some(Failure::Conflict))));
        let sample = Sample { before: self.series.before, late };
        if !sample.is_surely_worse() {
            return retry(self.series, RetryOutcome::Worked, None);
        }
        let last = self.after_faults().iter().rfind(|attempt| attempt.failure() == Some(Failure::Conflict));
        Retry { sample: Some(sample), ..retry(self.series, RetryOutcome::Contended, last) }
    }

    /// Compares the last successes among some of the tries after the faults with those before them.
    fn slowdown(&self, is_wanted: impl Fn(&Try) -> bool) -> Option<Slowdown> {
        let times =
            self.after_faults().iter().rev().filter(|attempt| is_wanted(attempt)).filter_map(Try::time_of_success);
        let (before, late) = (self.series.usual_time?, median(times.take(self.quota.max(POOL)))?);
        let rounded = |ns: u64| Span(Duration::from_millis(ns.div_ceil(1_000_000)));
        let is_slow = late > SLOWDOWN_FACTOR * before + SLOWDOWN_MIN;
        is_slow.then(|| Slowdown { before: rounded(before), late: rounded(late) })
    }

    fn counts(&self) -> Sample {
        let tries = self.after_faults();
        let has_silence = tries.iter().any(|attempt| attempt.failure() == Some(Failure::Silence));
        let late = tries.iter().filter(|attempt| self.is_late(attempt));
        let certain = late.filter(|attempt| has_silence || attempt.failure() != Some(Failure::Impatience));
        Sample { before: self.series.before, late: failures(certain) }
    }

    /// Returns whether nearly all late failures may be conflicts. Those of a broken service also come at other times.
    fn has_only_conflicts(&self) -> bool {
        let late = self.counts().late;
        let count = |failure| {
            let tries = self.after_faults().iter().filter(|attempt| self.is_late(attempt));
            tries.filter(|attempt| attempt.failure() == Some(failure)).count()
        };
        let mut conflicts = count(Failure::Collision);
        if late.shown < late.trials {
            conflicts += count(Failure::Conflict);
        }
        conflicts as f64 >= CONFLICT_SHARE * f64::from(late.shown)
    }

    fn sample(&self) -> Standing {
        let (tries, sample) = (self.after_faults(), self.counts());
        let has_only_failures = sample.late.shown == sample.late.trials;
        let has_failure = failures(tries).shown > 0 || self.series.has_ended_with_failure();
        let outcome = if sample.late.trials == 0 && !has_failure && !(tries.is_empty() && self.series.is_awaited) {
            RetryOutcome::Worked
        } else if sample.late.trials == 0 || (has_only_failures && !self.series.has_reached_server) {
            RetryOutcome::NotTried
        } else if sample.is_tolerable() {
            RetryOutcome::Worked
        } else if self.has_only_conflicts() {
            RetryOutcome::Contended
        } else if has_only_failures && sample.is_surely_worse() && self.series.left_key.is_none() {
            RetryOutcome::Failed
        } else {
            // The tries before the faults may be too few, the share of failures may grow with time alone, or a key may be full.
            RetryOutcome::Suspect
        };
        let waited = self.calm.load_between(self.calm.last_heal(), self.now);
        let is_absent = !self.series.is_awaited
            && !tries.iter().any(|attempt| self.is_late(attempt) || attempt.answer == Answer::Open);
        let is_full = sample.late.trials >= if has_only_failures { SAMPLE_OF_FAILURES } else { SAMPLE };
        // The tries of a short time may all meet one election, or one pause of the machine.
        let is_long_enough = waited >= self.calm.recovery * 3 / 2;
        // A slow kind gets the time for one more try than the least quota.
        let longest = self.series.tries.iter().map(|attempt| attempt.ended - attempt.begun).max().unwrap_or_default();
        let overtime = if tries.len() > QUOTA_MIN + 1 { 0 } else { (QUOTA_MIN as u64 + 1) * longest };
        let is_final = (is_long_enough && (is_full || is_absent)) || waited >= OVERTIME * self.calm.recovery + overtime;
        Standing {
            retry: Retry {
                sample: Some(sample),
                is_slow: longest > self.calm.recovery,
                slowdown: self.slowdown(|attempt| self.is_late(attempt)).filter(|_| outcome == RetryOutcome::Worked),
                ..retry(self.series, outcome, self.series.last_failure())
            },
            is_final,
        }
    }
}

/// Each success adds one, and a failure takes as many as make the tolerated share of failures break even.
struct Credit {
    quota: f64,
    cost_of_failure: f64,
    balance: f64,
    /// The highest balance since it was last zero.
    peak: f64,
    /// The highest one that failures have used up.
    lost_peak: f64,
    successes: usize,
    refusals: usize,
}

impl Credit {
    fn new(quota: usize, sample: Sample) -> Credit {
        let cost_of_failure = 1.0 / sample.tolerated_odds();
        Credit {
            quota: quota as f64,
            cost_of_failure,
            balance: 0.0,
            peak: 0.0,
            lost_peak: 0.0,
            successes: 0,
            refusals: 0,
        }
    }

    fn add(&mut self, attempt: &Try) {
        self.successes += usize::from(attempt.answer == Answer::Success);
        self.refusals += usize::from(attempt.answer == Answer::Refusal);
        self.balance = match attempt.failure() {
            None => (self.balance + 1.0).min(QUOTAS_MAX * self.quota),
            Some(Failure::Forbidden | Failure::Stall) => 0.0,
            Some(Failure::Conflict) => {
                (self.balance - self.cost_of_failure.min(f64::from(SUCCESSES_PER_CONFLICT))).max(0.0)
            }
            Some(_) => (self.balance - self.cost_of_failure).max(0.0),
        };
        self.peak = self.peak.max(self.balance);
        if self.balance == 0.0 {
            self.lost_peak = self.lost_peak.max(self.peak);
            self.peak = 0.0;
        }
    }

    fn is_enough(&self) -> bool {
        let needed = (self.quota + RELAPSE_FACTOR * self.lost_peak).min(QUOTAS_MAX * self.quota);
        self.balance >= needed && (self.successes > 0 || self.refusals >= REFUSALS_MIN)
    }
}
