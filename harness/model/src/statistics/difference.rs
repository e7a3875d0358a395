//! The difference between two subjects that were measured in pairs, such as two programs that ran in turns.

use super::Z;
use serde::Serialize;
use std::cmp::Ordering;

/// The 97.5 % quantiles of Student's t distribution with 1 to 10 degrees of freedom.
const T: [f64; 10] = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228];

/// The relative difference between the second and the first values of pairs.
///
/// The logarithm of the ratio is averaged over the pairs, because whatever slows a machine down multiplies latencies.
/// It cancels if it concerns both values of a pair.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Difference {
    /// The number of pairs.
    pub pairs: usize,
    /// The geometric means of the first and of the second values.
    pub means: [f64; 2],
    /// The second mean divided by the first: 1.3 if the second values are 30 % greater.
    pub ratio: f64,
    /// The 95 % confidence interval of the true ratio. A single pair has none.
    pub interval: Option<(f64, f64)>,
}

impl Difference {
    /// Returns the difference between positive values; `None` if there are none.
    pub fn of(pairs: &[(f64, f64)]) -> Option<Difference> {
        if pairs.is_empty() {
            return None;
        }
        let count = pairs.len() as f64;
        let mean = |log: &dyn Fn(&(f64, f64)) -> f64| pairs.iter().map(log).sum::<f64>() / count;
        let log_ratio = |(first, second): &(f64, f64)| (second / first).ln();
        let middle = mean(&log_ratio);
        let interval = (pairs.len() > 1).then(|| {
            let variance = mean(&|pair| (log_ratio(pair) - middle).powi(2)) * count / (count - 1.0);
            let half = student(pairs.len() - 1) * (variance / count).sqrt();
            ((middle - half).exp(), (middle + half).exp())
        });
        let means = [mean(&|pair| pair.0.ln()).exp(), mean(&|pair| pair.1.ln()).exp()];
        Some(Difference { pairs: pairs.len(), means, ratio: middle.exp(), interval })
    }

    /// Returns whether the second values are greater or less than the first ones, or `Equal` if the interval allows
    /// both.
    pub fn direction(&self) -> Ordering {
        match self.interval {
            Some((low, _)) if low > 1.0 => Ordering::Greater,
            Some((_, high)) if high < 1.0 => Ordering::Less,
            _ => Ordering::Equal,
        }
    }
}

/// Returns the 97.5 % quantile of Student's t distribution. Above the table, the first terms of its expansion are exact
/// to three digits.
fn student(freedom: usize) -> f64 {
    let n = freedom as f64;
    let expansion =
        || Z + (Z.powi(3) + Z) / (4.0 * n) + (5.0 * Z.powi(5) + 16.0 * Z.powi(3) + 3.0 * Z) / (96.0 * n * n);
    T.get(freedom - 1).copied().unwrap_or_else(expansion)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
    use std::f64::consts::TAU;

    const SAMPLES: usize = 10_000;
    /// Three standard deviations of the number of intervals that contain the true ratio.
    const TOLERANCE: usize = 65;

    /// Returns a random number of the standard normal distribution (Box and Muller, 1958).
    fn normal(rng: &mut Xoshiro256PlusPlus) -> f64 {
        let [radius, angle]: [f64; 2] = [rng.random(), rng.random()];
        (-2.0 * (1.0 - radius).ln()).sqrt() * (TAU * angle).cos()
    }

    /// Returns how many of 10,000 samples have an interval that contains the true ratio. The machine is slower for some
    /// pairs than for others. A share of all runs is also disturbed alone, and takes up to twice as long.
    fn hits(pairs: usize, disturbed: f64) -> usize {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let sample = |_: &usize| {
            let pair = |_| {
                let load = normal(&mut rng);
                let mut run = |median: f64| {
                    let noise = load + 0.1 * normal(&mut rng);
                    let extra = if rng.random_bool(disturbed) { rng.random() } else { 0.0 };
                    median * noise.exp() * (1.0 + extra)
                };
                (run(10.0), run(13.0))
            };
            let pairs: Vec<(f64, f64)> = (0..pairs).map(pair).collect();
            let (low, high) = Difference::of(&pairs).and_then(|found| found.interval).expect("an interval");
            (low..=high).contains(&1.3)
        };
        (0..SAMPLES).filter(sample).count()
    }

    #[test]
    fn the_interval_contains_the_true_difference_as_often_as_it_says() {
        let expected = SAMPLES * 95 / 100;
        for pairs in [2, 5, 10, 20] {
            let (calm, busy) = (hits(pairs, 0.0), hits(pairs, 0.2));
            assert!(calm.abs_diff(expected) <= TOLERANCE, "{pairs} pairs: {calm} of {SAMPLES}");
            assert!(busy + TOLERANCE >= expected, "{pairs} pairs on a busy machine: {busy} of {SAMPLES}");
        }
    }

    #[test]
    fn a_difference_is_told_from_noise_or_not() {
        assert_eq!(Difference::of(&[]), None);
        let alone = Difference::of(&[(10.0, 20.0)]).expect("a pair");
        assert_eq!((alone.pairs, alone.interval, alone.direction()), (1, None, Ordering::Equal));
        assert!((alone.ratio - 2.0).abs() < 1e-9);
        let direction = |pairs: &[(f64, f64)]| Difference::of(pairs).expect("pairs").direction();
        assert_eq!(direction(&[(10.0, 13.0), (20.0, 25.0), (10.0, 13.5)]), Ordering::Greater);
        assert_eq!(direction(&[(13.0, 10.0), (25.0, 20.0), (13.5, 10.0)]), Ordering::Less);
        assert_eq!(direction(&[(10.0, 13.0), (10.0, 9.0), (10.0, 11.0)]), Ordering::Equal);
    }

    #[test]
    fn quantiles_are_those_of_the_tables() {
        for (freedom, quantile) in [(1, 12.706), (4, 2.776), (11, 2.201), (20, 2.086), (30, 2.042), (1000, 1.962)] {
            assert!((student(freedom) - quantile).abs() < 2.5e-3, "{freedom}: {}", student(freedom));
        }
    }
}
