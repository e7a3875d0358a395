//! The relation between the time that a clock shows and the true time.

/// The speed of a clock that is right. Speeds are counted in units of 2⁻³².
pub(super) const RIGHT_RATE: i64 = 1 << 32;

/// The relation between the time that a clock shows and the true time. `x86_64.s` reads the fields in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Relation {
    /// The true time at which the clock shows `shown_ns`, without the strobe.
    pub since_ns: i64,
    pub shown_ns: i64,
    pub rate: i64,
    /// The strobe: in the first period after `since_ns`, and in every other one, the clock is ahead by this time.
    pub ahead_ns: i64,
    pub period_ns: i64,
}

impl Relation {
    /// The relation of a clock that is right.
    pub const RIGHT: Relation = Relation { since_ns: 0, shown_ns: 0, rate: RIGHT_RATE, ahead_ns: 0, period_ns: 1 };

    /// Returns the same relation, but with times that count from `now_ns`.
    pub fn counted_from(self, now_ns: i64) -> Relation {
        let passed = i128::from(now_ns - self.since_ns) * i128::from(self.rate);
        Relation { since_ns: now_ns, shown_ns: self.shown_ns + (passed >> 32) as i64, ..self }
    }

    /// Returns by how much the strobe has set the clock ahead at this time.
    pub fn strobe_ns(self, now_ns: i64) -> i64 {
        if (now_ns - self.since_ns) / self.period_ns % 2 == 0 { self.ahead_ns } else { 0 }
    }

    pub fn encode(self) -> [i64; 5] {
        [self.since_ns, self.shown_ns, self.rate, self.ahead_ns, self.period_ns]
    }

    pub fn decode([since_ns, shown_ns, rate, ahead_ns, period_ns]: [i64; 5]) -> Relation {
        Relation { since_ns, shown_ns, rate, ahead_ns, period_ns }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relation_stays_the_same_when_it_is_counted_from_later() {
        let relation = Relation { since_ns: 10, shown_ns: 1000, rate: RIGHT_RATE * 3, ahead_ns: 7, period_ns: 5 };
        assert_eq!(relation.counted_from(20), Relation { since_ns: 20, shown_ns: 1030, ..relation });
        assert_eq!(relation.counted_from(20).counted_from(30), relation.counted_from(30));
        assert_eq!(Relation::RIGHT.counted_from(77).shown_ns, 77);
        assert_eq!(Relation::decode(relation.encode()), relation);
    }
}
