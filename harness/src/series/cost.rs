//! Chooses how many tests run at the same time, by what one of them costs.

use crate::{memory::free_bytes, parallel::threads};
use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike,
};
use std::time::{Duration, Instant};

/// The greatest default number of parallel tests. More would help only on a machine without other work.
pub const JOBS_MAX: usize = 8;
/// The share of the processors and of the free memory that the tests may need on average. All clusters start at the same
/// time, and need much more then.
pub const SHARE: f64 = 0.6;

/// The measurement of a test that runs alone.
pub struct Meter {
    start: Instant,
    used: Duration,
}

impl Meter {
    pub fn start() -> Meter {
        Meter { start: Instant::now(), used: processor_time() }
    }

    /// Returns the number of such tests that fit on this machine. All processes of the test must have ended.
    pub fn jobs(&self, nodes: usize, processor_share: f64, most: usize) -> usize {
        let load = (processor_time() - self.used).as_secs_f64() / self.start.elapsed().as_secs_f64();
        let largest_kib = getrusage(UsageWho::RUSAGE_CHILDREN).map_or(0, |usage| usage.max_rss());
        let memory = (largest_kib as f64 * 1024.0 * nodes as f64) / free_bytes().max(1) as f64;
        fitting(load / threads() as f64 * SHARE / processor_share, memory).min(most)
    }
}

/// Returns the processor time of this process, and of those of its children that have ended.
fn processor_time() -> Duration {
    let usages = [UsageWho::RUSAGE_SELF, UsageWho::RUSAGE_CHILDREN].into_iter().filter_map(|who| getrusage(who).ok());
    let micros = usages.map(|usage| (usage.user_time() + usage.system_time()).num_microseconds());
    Duration::from_micros(micros.sum::<i64>().unsigned_abs())
}

/// Returns the number of tests that fit, given the shares of the processors and of the memory that one needs.
fn fitting(processors: f64, memory: f64) -> usize {
    ((SHARE / processors.max(memory)) as usize).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scarcer_resource_decides() {
        assert_eq!([fitting(0.14, 0.01), fitting(0.01, 0.25), fitting(0.9, 0.01)], [4, 2, 1]);
    }
}
