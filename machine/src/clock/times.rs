//! What all clocks of a node show.

use super::{RIGHT_RATE, Relation, read_ns};
use nix::time::ClockId;

/// The clocks that share a relation, which applies to the first one. The assembly has their numbers as bits.
const WALL: &[ClockId] =
    &[ClockId::CLOCK_REALTIME, ClockId::CLOCK_REALTIME_COARSE, ClockId::CLOCK_REALTIME_ALARM, ClockId::CLOCK_TAI];
const MONOTONIC: &[ClockId] = &[
    ClockId::CLOCK_MONOTONIC,
    ClockId::CLOCK_MONOTONIC_COARSE,
    ClockId::CLOCK_MONOTONIC_RAW,
    ClockId::CLOCK_BOOTTIME,
    ClockId::CLOCK_BOOTTIME_ALARM,
];
/// How often a wait looks at a slow clock at most. It can end that much too late when the clock is mended.
const LOOK_AGAIN_NS: i64 = 10_000_000;

/// The assembly reads the fields in this order.
#[derive(Clone, Copy)]
pub(super) struct Times {
    /// The counter of `code.rs`. It is even.
    pub counter: u64,
    wall: Relation,
    /// It never jumps, so it stays behind or ahead after a fault.
    monotonic: Relation,
    /// How far each clock was ahead of the first one of its kind when they became wrong, by its number.
    offsets_ns: [i64; 12],
}

impl Times {
    pub const RIGHT: Times =
        Times { counter: 0, wall: Relation::RIGHT, monotonic: Relation::RIGHT, offsets_ns: [0; 12] };

    /// No process may read the time from now until it has the new times: its monotonic clock could go back otherwise.
    pub fn change(&mut self, wall: Relation, monotonic_rate: i64) {
        for (clocks, relation) in [(WALL, self.wall), (MONOTONIC, self.monotonic)] {
            // The coarse clock, which comes second, shows the same time as the first one.
            for clock in clocks[2..].iter().filter(|_| relation == Relation::RIGHT) {
                let offset_ns = || -read_ns(clocks[0]) + read_ns(*clock);
                // An interruption between the readings makes the result too great.
                self.offsets_ns[clock.as_raw() as usize] = offset_ns().min(offset_ns());
            }
        }
        if monotonic_rate != self.monotonic.rate {
            self.monotonic = Relation { rate: monotonic_rate, ..self.monotonic.counted_from(read_ns(MONOTONIC[0])) };
        }
        (self.counter, self.wall) = (self.counter + 2, wall);
    }

    /// Returns the time that a clock of the node shows now.
    pub fn shown_ns(&self, clock: ClockId) -> i64 {
        let Some((relation, now_ns)) = self.wrong(clock) else { return read_ns(clock) };
        relation.counted_from(now_ns).shown_ns + relation.strobe_ns(now_ns) + self.offsets_ns[clock.as_raw() as usize]
    }

    /// Returns the true time until which to wait for a deadline, or `None` if the clock is right. It may be too early
    /// for a slow clock, which can be mended at any moment.
    pub fn true_deadline_ns(&self, clock: ClockId, deadline_ns: i64) -> Option<i64> {
        let (relation, now_ns) = self.wrong(clock)?;
        let left_ns = deadline_ns.saturating_sub(self.shown_ns(clock)).max(0);
        let next_jump_ns = relation.ahead_ns - relation.strobe_ns(now_ns);
        let left_ns = left_ns.min((left_ns - next_jump_ns).max(relation.period_ns));
        let exact_ns = i128::from(left_ns) * i128::from(RIGHT_RATE) / i128::from(relation.rate.max(1));
        Some(read_ns(clock).saturating_add(exact_ns.min(left_ns.max(LOOK_AGAIN_NS).into()) as i64))
    }

    /// Returns whether a wait has to go on although the kernel has ended it. One for a time of day never does: the end
    /// of a fault can set that clock back by an hour.
    pub fn is_early(&self, clock: ClockId, deadline_ns: i64) -> bool {
        MONOTONIC.contains(&clock) && self.shown_ns(clock) < deadline_ns
    }

    /// Returns the relation of a clock that is wrong, and the true time to which it applies.
    fn wrong(&self, clock: ClockId) -> Option<(Relation, i64)> {
        let (clocks, relation) =
            [(WALL, self.wall), (MONOTONIC, self.monotonic)].into_iter().find(|(clocks, _)| clocks.contains(&clock))?;
        (relation != Relation::RIGHT).then(|| (relation, read_ns(clocks[0])))
    }

    /// Returns all fields but the counter.
    pub fn encode(&self) -> [[u8; 8]; 22] {
        let mut numbers = self.wall.encode().into_iter().chain(self.monotonic.encode()).chain(self.offsets_ns);
        std::array::from_fn(|_| numbers.next().unwrap_or_default().to_ne_bytes())
    }
}
