//! The clocks of a host, as functions of the true time of the simulation. All times are in ns.

use serde::{Deserialize, Serialize};

pub(crate) const MICROSECOND: i64 = 1000;
pub(crate) const MILLISECOND: i64 = 1_000_000;
pub(crate) const SECOND: i64 = 1_000_000_000;
/// The true time at the start, which a right monotonic clock shows. Some programs subtract hours from that clock.
pub const START_NS: i64 = 100_000 * SECOND;
/// The wall time at the start unless another one is given, in seconds since 1970: 1 January 2027.
pub const DEFAULT_START_S: u64 = 1_798_761_600;
/// A time that never comes. The sum of two such times does not overflow.
pub(crate) const NEVER: i64 = i64::MAX / 2;
/// The rate of a clock that is neither fast nor slow. Rates count in units of 2⁻³².
pub const RIGHT_RATE: i64 = 1 << 32;

/// The relation between the time that a clock shows and the time of a right one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relation {
    /// The right time at which the clock shows `shown_ns`, without the strobe.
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
        if self.ahead_ns != 0 && (now_ns - self.since_ns) / self.period_ns % 2 == 0 { self.ahead_ns } else { 0 }
    }

    /// Returns the fields in their order, as code in assembly reads them.
    pub fn encode(self) -> [i64; 5] {
        [self.since_ns, self.shown_ns, self.rate, self.ahead_ns, self.period_ns]
    }

    pub fn decode([since_ns, shown_ns, rate, ahead_ns, period_ns]: [i64; 5]) -> Relation {
        Relation { since_ns, shown_ns, rate, ahead_ns, period_ns }
    }

    fn read(self, now: i64) -> i64 {
        self.counted_from(now).shown_ns + self.strobe_ns(now)
    }

    /// Returns the first right time from `now` on at which the clock shows at least `shown`.
    fn reaches(self, shown: i64, now: i64) -> i64 {
        let without_strobe = |shown: i64| match self.rate {
            _ if shown <= self.shown_ns => now,
            0 => NEVER,
            rate => {
                let time = (((shown - self.shown_ns) as u128) << 32).div_ceil(rate as u128);
                (self.since_ns + time.min(NEVER as u128) as i64).clamp(now, NEVER)
            }
        };
        let early = without_strobe(shown - self.ahead_ns);
        if self.strobe_ns(early) == self.ahead_ns {
            return early;
        }
        without_strobe(shown).min(early + self.period_ns - (early - self.since_ns) % self.period_ns)
    }
}

/// One of the two clocks of a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    Monotonic,
    Wall,
}

/// A time on a clock of a host.
pub(crate) type Deadline = (Clock, i64);

#[derive(Clone, Copy)]
pub(crate) struct Clocks {
    relations: [Relation; 2],
    /// The lead of a right wall clock over the true time.
    pub wall_lead: i64,
}

impl Clocks {
    /// Returns right clocks, whose wall time at the start is so many seconds after 1970.
    pub fn starting_at(start_s: u64) -> Clocks {
        Clocks { relations: [Relation::RIGHT; 2], wall_lead: start_s as i64 * SECOND - START_NS }
    }

    fn lead(&self, clock: Clock) -> i64 {
        if clock == Clock::Wall { self.wall_lead } else { 0 }
    }

    pub fn read(&self, clock: Clock, now: i64) -> i64 {
        self.relations[clock as usize].read(now + self.lead(clock))
    }

    /// Returns how far a clock advances in some true time, rounded down.
    pub fn advance(&self, clock: Clock, time: i64) -> i64 {
        (time * self.relations[clock as usize].rate) >> 32
    }

    /// Returns the true time of a deadline, unless the clocks change before.
    pub fn due(&self, (clock, shown): Deadline, now: i64) -> i64 {
        match self.relations[clock as usize].reaches(shown, now + self.lead(clock)) {
            NEVER.. => NEVER,
            time => time - self.lead(clock),
        }
    }

    pub fn change(&mut self, wall: Relation, monotonic_rate: i64, now: i64) {
        let monotonic = self.relations[Clock::Monotonic as usize].counted_from(now);
        self.relations = [Relation { rate: monotonic_rate, ..monotonic }, wall];
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_deadline_is_due_when_the_clock_first_shows_it(
            rate in RIGHT_RATE / 4..4 * RIGHT_RATE, ahead_ns in 0..50_i64, period_ns in 1..30_i64, now in 10..99_i64, shown in 0..300_i64,
        ) {
            let clock = Relation { since_ns: 10, shown_ns: 20, rate, ahead_ns, period_ns };
            prop_assert_eq!(Some(clock.reaches(shown, now)), (now..9999).find(|time| clock.read(*time) >= shown));
        }
    }

    #[test]
    fn a_relation_stays_the_same_when_it_is_counted_from_later() {
        let relation = Relation { since_ns: 10, shown_ns: 1000, rate: RIGHT_RATE * 3, ahead_ns: 7, period_ns: 5 };
        assert_eq!(relation.counted_from(20), Relation { since_ns: 20, shown_ns: 1030, ..relation });
        assert_eq!(relation.counted_from(20).counted_from(30), relation.counted_from(30));
        assert_eq!(Relation::RIGHT.counted_from(77).shown_ns, 77);
        assert_eq!(Relation::decode(relation.encode()), relation);
    }

    #[test]
    fn a_frozen_clock_reaches_no_deadline_and_goes_on_where_it_stood() {
        let mut clocks = Clocks::starting_at(DEFAULT_START_S);
        clocks.change(Relation::RIGHT, 0, 100);
        assert_eq!(clocks.due((Clock::Monotonic, 150), 200), NEVER);
        clocks.change(Relation::RIGHT, RIGHT_RATE, 300);
        assert_eq!(clocks.due((Clock::Monotonic, 150), 300), 350);
    }
}
