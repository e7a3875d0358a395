//! Compares how often a request fails after the faults with how often it fails without them.

use crate::statistics::Rate;
use serde::{Deserialize, Serialize};

/// A comparison accuses a request that fails as often as ever with at most this probability. A request has two comparisons,
/// with its own run and with a control run, so the manual's one in a million holds with room to spare.
const CHANCE_MAX: f64 = 1e-7;
/// The load and the data change during a run, so the odds of a failure may grow by this factor, and by this amount.
const TOLERATED_FACTOR: f64 = 1.5;
const TOLERATED_ODDS: f64 = 0.05;
/// A few successes do not show that a request never fails. So one further try counts, with this share of a failure.
const ASSUMED_FAILURES: f64 = 0.05;

/// The failures of one kind of request among its tries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Sample {
    /// The tries without faults.
    pub before: Rate,
    /// The tries that began after the time for recovery.
    pub late: Rate,
}

impl Sample {
    /// Returns the number of failures for each success up to which the request does as well as before.
    pub fn tolerated_odds(self) -> f64 {
        let failures = f64::from(self.before.shown) + ASSUMED_FAILURES;
        let successes = f64::from(self.before.trials + 1) - failures;
        TOLERATED_FACTOR * failures / successes + TOLERATED_ODDS
    }

    pub fn is_tolerable(self) -> bool {
        f64::from(self.late.shown) <= self.tolerated_odds() * f64::from(self.late.trials - self.late.shown)
    }

    pub fn is_surely_worse(self) -> bool {
        !self.is_tolerable() && self.chance() <= CHANCE_MAX
    }

    /// Returns the tries of a run without faults with which the late ones of another run can be compared. If the request gets
    /// worse with time alone, only the late ones can.
    pub(super) fn as_control(self) -> Rate {
        if self.is_tolerable() { sum([self.before, self.late]) } else { self.late }
    }

    /// Returns the probability that at least so many of all failures are late ones, if each try is as likely to fail as any
    /// other (Fisher's exact test).
    fn chance(self) -> f64 {
        let (all, late) = (sum([self.before, self.late]), self.late);
        let successes = all.trials - all.shown;
        // The logarithm of the probability of exactly `count` late failures.
        let mut exactly = ln_choose(all.shown, late.shown) + ln_choose(successes, late.trials - late.shown)
            - ln_choose(all.trials, late.trials);
        let mut chance = exactly.exp();
        for count in late.shown..all.shown.min(late.trials) {
            let early_successes = successes - (late.trials - count);
            exactly += f64::from(all.shown - count).ln() + f64::from(late.trials - count).ln();
            exactly -= f64::from(count + 1).ln() + f64::from(early_successes + 1).ln();
            chance += exactly.exp();
        }
        chance
    }
}

pub(super) fn sum(rates: impl IntoIterator<Item = Rate>) -> Rate {
    let mut sum = Rate::default();
    for rate in rates {
        sum.shown += rate.shown;
        sum.trials += rate.trials;
    }
    sum
}

fn ln_choose(all: u32, chosen: u32) -> f64 {
    assert!(chosen <= all, "{chosen} of {all}");
    (0..chosen).map(|taken| (f64::from(all - taken) / f64::from(taken + 1)).ln()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample([early_failures, early]: [u32; 2], [late_failures, late]: [u32; 2]) -> Sample {
        Sample {
            before: Rate { shown: early_failures, trials: early },
            late: Rate { shown: late_failures, trials: late },
        }
    }

    #[test]
    fn the_chance_is_that_of_all_orders_of_the_tries() {
        const TRIES: u32 = 10;
        for late in 0..=TRIES {
            for order in 0..1_u32 << TRIES {
                let late_failures = |order: u32| (order & ((1 << late) - 1)).count_ones();
                let orders = (0..1_u32 << TRIES).filter(|other| other.count_ones() == order.count_ones());
                let as_bad = orders.clone().filter(|other| late_failures(*other) >= late_failures(order));
                let expected = as_bad.count() as f64 / orders.count() as f64;
                let early = [order.count_ones() - late_failures(order), TRIES - late];
                let chance = sample(early, [late_failures(order), late]).chance();
                assert!((chance - expected).abs() < 1e-9, "{order:b}, {late} late: {chance}, not {expected}");
            }
        }
    }

    #[test]
    fn a_request_is_worse_only_by_a_margin_and_with_enough_tries() {
        assert!(sample([0, 100], [50, 100]).is_surely_worse());
        assert!(sample([300, 1000], [120, 200]).is_surely_worse());
        assert!(!sample([0, 8], [100, 200]).is_surely_worse(), "few early tries");
        assert!(!sample([0, 100_000], [300, 10_000]).is_surely_worse(), "within the margin");
        assert!(!sample([0, 0], [200, 200]).is_surely_worse(), "nothing to compare with");
    }
}
