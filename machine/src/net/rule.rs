//! Rules: what a link does to its messages besides forwarding them.

use super::fate::{Fate, Flip, Hold};
use crate::lock;
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
use std::{
    num::NonZeroU64,
    sync::{Mutex, MutexGuard},
    time::Duration,
};
use tokio::time::Instant;

/// The longest idle time for which a link with a limited rate can catch up.
const RATE_ALLOWANCE: Duration = Duration::from_millis(10);

/// A change to the way in which a link forwards its messages. Rules can be combined: a message is subject to all rules
/// that are in force when it arrives at the proxy. A rule that is removed releases the messages that it still holds
/// back.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Rule {
    /// Forwards each message this long after its arrival, and never before one that arrived earlier on the same
    /// connection. The times are those of the runtime's timer, which may be a millisecond late.
    Delay {
        delay: Duration,
        /// How much the delay varies from message to message.
        jitter: Duration,
        distribution: Distribution,
    },
    /// Drops single messages, and forwards those around them.
    Loss {
        /// The probability for each message, from 0 to 1.
        probability: f64,
    },
    /// Holds messages back, so that later ones overtake them. If no other message arrives in time, nothing is
    /// reordered.
    Reorder {
        /// The probability for each message, from 0 to 1.
        probability: f64,
        /// The longest time that a message is held back. All times up to this one are equally likely.
        within: Duration,
    },
    /// Forwards messages with one bit of their payload or checksum flipped, which the receiver's checksum has to
    /// reveal. The length field stays correct. A receiver cannot trust what follows on such a connection, so at most
    /// one message of each connection is corrupted. The receivers therefore have to reject exactly as many messages as
    /// were corrupted.
    Corrupt {
        /// The probability for each message, from 0 to 1.
        probability: f64,
    },
    /// Limits the rate of the link, over all its connections together. A message is forwarded whole, and the next one
    /// waits for as long as this one takes at the given rate. After a pause, messages worth 10 ms are forwarded at
    /// once. If too many bytes wait, the proxy stops reading, which blocks the sender.
    Rate {
        /// The rate, including headers.
        bytes_per_second: NonZeroU64,
    },
    /// Sends messages twice. The copy follows the original, and the other rules apply to it separately: it may be lost
    /// alone, or be held back longer.
    Duplicate {
        /// The probability for each message, from 0 to 1.
        probability: f64,
    },
}

/// The distribution of message delays. No delay is negative.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Distribution {
    /// Uniform from `delay - jitter` to `delay + jitter`.
    Uniform,
    /// Normal with mean `delay` and standard deviation `jitter`, limited to four standard deviations from the mean.
    Normal,
    /// `delay` plus an exponentially distributed time with mean `jitter`, which is limited to ten times `jitter`.
    Exponential,
    /// `delay` plus a time with mean `jitter` and a heavy tail (Lomax distribution with shape 2). One message in a
    /// hundred is held at least nine times `jitter` longer, and one in ten thousand a hundred times, which is the
    /// limit.
    Pareto,
}

impl Distribution {
    pub const ALL: [Distribution; 4] =
        [Distribution::Uniform, Distribution::Normal, Distribution::Exponential, Distribution::Pareto];

    /// Returns the name in a schedule.
    pub const fn name(self) -> &'static str {
        match self {
            Distribution::Uniform => "uniform",
            Distribution::Normal => "normal",
            Distribution::Exponential => "exponential",
            Distribution::Pareto => "pareto",
        }
    }

    /// Returns by how much the delay of a message can exceed `delay` at most, as a multiple of `jitter`.
    pub fn jitters_max(self) -> u32 {
        match self {
            Distribution::Uniform => 1,
            Distribution::Normal => 4,
            Distribution::Exponential => 10,
            Distribution::Pareto => 100,
        }
    }

    fn draw(self, rng: &mut Xoshiro256PlusPlus, delay: Duration, jitter: Duration) -> Duration {
        // Above 0, so that the logarithm is finite, and at most 1.
        let mut share = || 1.0 - rng.random::<f64>();
        let jitters = match self {
            Distribution::Uniform => {
                return between(rng, delay.saturating_sub(jitter), delay.saturating_add(jitter));
            }
            // The Box-Muller transform.
            Distribution::Normal => (-2.0 * share().ln()).sqrt() * (std::f64::consts::TAU * share()).cos(),
            Distribution::Exponential => -share().ln(),
            Distribution::Pareto => share().powf(-0.5) - 1.0,
        };
        let most = f64::from(self.jitters_max());
        let nanos = delay.as_nanos() as f64 + jitter.as_nanos() as f64 * jitters.clamp(-most, most);
        // The conversion saturates: negative numbers become 0, and too large ones the maximum.
        Duration::from_nanos(nanos as u64)
    }
}

/// The identifier of a rule that is in force, which is needed to remove it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RuleId(pub(super) u64);

/// A rule in force on one link.
pub(super) struct ActiveRule {
    pub id: RuleId,
    rule: Rule,
    /// Used by all connections of this link, but by no other rule or link, so that random choices elsewhere do not
    /// affect this rule.
    rng: Mutex<Xoshiro256PlusPlus>,
    busy_until: Mutex<Instant>,
}

impl ActiveRule {
    pub fn new(id: RuleId, rule: Rule, seed: u64) -> ActiveRule {
        let rng = Mutex::new(Xoshiro256PlusPlus::seed_from_u64(seed));
        ActiveRule { id, rule, rng, busy_until: Mutex::new(Instant::now()) }
    }

    /// Returns how many copies of a message the rule adds.
    pub fn copies(&self) -> usize {
        let Rule::Duplicate { probability } = self.rule else { return 0 };
        usize::from(happens(&mut self.rng(), probability))
    }

    /// Applies the rule to the fate of a message, or of a copy.
    pub fn decide(&self, fate: &mut Fate) {
        let mut rng = self.rng();
        match self.rule {
            Rule::Delay { delay, jitter, distribution } => {
                let time = distribution.draw(&mut rng, delay, jitter);
                fate.holds.push(Hold { rule: self.id, time, is_overtaken: false });
            }
            Rule::Reorder { probability, within } => {
                let (is_overtaken, time) = (happens(&mut rng, probability), between(&mut rng, Duration::ZERO, within));
                fate.holds.extend(is_overtaken.then_some(Hold { rule: self.id, time, is_overtaken }));
            }
            // A rule draws for every message, even if it is already lost, so that its draws do not depend on other
            // rules.
            Rule::Loss { probability } => fate.is_lost |= happens(&mut rng, probability),
            Rule::Corrupt { probability } => {
                let (is_flipped, random) = (happens(&mut rng, probability), rng.random());
                if is_flipped {
                    fate.flip = Some(Flip { rule: self.id, random });
                }
            }
            Rule::Rate { .. } | Rule::Duplicate { .. } => {}
        }
    }

    /// Returns until when the link is busy with the messages that it has carried, if this rule limits its rate.
    pub fn busy_until(&self) -> Option<Instant> {
        matches!(self.rule, Rule::Rate { .. }).then(|| *lock(&self.busy_until))
    }

    /// Records that the link carries this many bytes.
    pub fn carry(&self, bytes: usize, now: Instant) {
        let Rule::Rate { bytes_per_second } = self.rule else { return };
        let nanos = bytes as u128 * 1_000_000_000 / u128::from(bytes_per_second.get());
        let time = Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX));
        let mut busy_until = lock(&self.busy_until);
        // Without the allowance, the timer would limit the rate of short messages, because its resolution is a
        // millisecond.
        let idle_since = now.checked_sub(RATE_ALLOWANCE).unwrap_or(now);
        *busy_until = idle_since.max(*busy_until) + time;
    }

    fn rng(&self) -> MutexGuard<'_, Xoshiro256PlusPlus> {
        lock(&self.rng)
    }
}

/// Returns true with the given probability: never for 0, and always for 1.
fn happens(rng: &mut Xoshiro256PlusPlus, probability: f64) -> bool {
    rng.random::<f64>() < probability
}

/// Returns a random duration from a range that includes both ends. Durations of more than 2^64 ns (584 years) are
/// shortened to that.
fn between(rng: &mut Xoshiro256PlusPlus, least: Duration, most: Duration) -> Duration {
    let nanos = |duration: Duration| u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX);
    Duration::from_nanos(rng.random_range(nanos(least)..=nanos(most)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn delays(rule: Rule, seed: u64) -> Vec<Duration> {
        let rule = ActiveRule::new(RuleId(0), rule, seed);
        let mut fate = Fate::default();
        (0..1000).for_each(|_| rule.decide(&mut fate));
        fate.holds.iter().map(|hold| hold.time).collect()
    }

    #[test]
    fn delays_fill_the_range_and_come_from_the_seed() {
        let (delay, jitter) = (Duration::from_millis(50), Duration::from_millis(20));
        let rule = Rule::Delay { delay, jitter, distribution: Distribution::Uniform };
        let drawn = delays(rule, 1);
        assert!(drawn.iter().all(|drawn| (delay - jitter..=delay + jitter).contains(drawn)));
        assert!(drawn.iter().any(|drawn| *drawn < delay - jitter / 2));
        assert!(drawn.iter().any(|drawn| *drawn > delay + jitter / 2));
        assert_eq!(drawn, delays(rule, 1));
        assert_ne!(drawn, delays(rule, 2));
    }

    #[test]
    fn every_distribution_has_the_mean_and_the_tail_that_it_says() {
        let (delay, jitter) = (Duration::from_millis(100), Duration::from_millis(10));
        let ms = |time: Duration| time.as_secs_f64() * 1e3;
        for (distribution, mean, beyond_nine) in [
            (Distribution::Uniform, 100.0, 0..=0),
            (Distribution::Normal, 100.0, 0..=0),
            (Distribution::Exponential, 110.0, 0..=30),
            (Distribution::Pareto, 110.0, 700..=1300),
        ] {
            let rule = ActiveRule::new(RuleId(0), Rule::Delay { delay, jitter, distribution }, 1);
            let mut fate = Fate::default();
            (0..100_000).for_each(|_| rule.decide(&mut fate));
            let drawn: Vec<Duration> = fate.holds.iter().map(|hold| hold.time).collect();
            let found = drawn.iter().copied().map(ms).sum::<f64>() / drawn.len() as f64;
            assert!((found - mean).abs() < 0.3, "{distribution:?}: {found} ms");
            let tail = drawn.iter().filter(|time| **time >= delay + 9 * jitter).count();
            assert!(beyond_nine.contains(&tail), "{distribution:?}: {tail} of 100000");
            assert!(drawn.iter().all(|time| *time <= delay + jitter * distribution.jitters_max()));
            assert!(drawn.iter().any(|time| *time > delay + jitter * distribution.jitters_max() / 2));
        }
    }

    #[test]
    fn rate_is_kept_in_the_long_run_and_a_pause_is_made_up_for_a_little() {
        let bytes_per_second = NonZeroU64::new(1_000_000).unwrap();
        let rule = ActiveRule::new(RuleId(0), Rule::Rate { bytes_per_second }, 1);
        let start = Instant::now() + Duration::from_secs(1);
        let mut now = start;
        let mut carried = 0;
        // The timer is late by more time than a message takes.
        while now < start + Duration::from_secs(1) {
            while rule.busy_until() <= Some(now) {
                rule.carry(100, now);
                carried += 100;
            }
            now += Duration::from_millis(3);
        }
        assert!((1_000_000..=1_011_000).contains(&carried), "{carried} bytes in a second");
        let later = now + Duration::from_secs(60);
        rule.carry(10_100, later);
        assert_eq!(rule.busy_until(), Some(later + Duration::from_micros(100)));
    }

    #[test]
    fn chance_is_what_it_says() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut share = |probability| (0..10_000).filter(|_| happens(&mut rng, probability)).count();
        assert_eq!((share(0.0), share(1.0)), (0, 10_000));
        assert!((2_800..3_200).contains(&share(0.3)));
    }

    #[test]
    fn no_delay_is_negative_and_the_longest_is_no_overflow() {
        let jitter = Duration::from_millis(20);
        let delayed = |delay, jitter, distribution| delays(Rule::Delay { delay, jitter, distribution }, 1);
        let drawn = delayed(Duration::from_millis(5), jitter, Distribution::Uniform);
        assert!(drawn.iter().all(|drawn| *drawn <= Duration::from_millis(25)));
        for distribution in Distribution::ALL {
            assert!(delayed(Duration::ZERO, jitter, distribution).iter().all(|drawn| *drawn <= 100 * jitter));
            let longest = delayed(Duration::MAX, Duration::ZERO, distribution);
            assert_eq!(longest[0].as_nanos(), u64::MAX.into(), "{distribution:?}");
        }
    }
}
