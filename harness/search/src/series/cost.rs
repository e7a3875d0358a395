//! Chooses how many tests run at the same time, by what one of them costs.

use crate::{memory::free_bytes, parallel::threads, simulation::cpu};
use nix::sys::resource::{UsageWho, getrusage};
use std::time::{Duration, Instant};

/// The greatest default number of parallel tests. More would help only on a machine without other work.
pub const JOBS_MAX: usize = 8;
/// The share of the processors and of the free memory that the tests may need on average. All clusters start at the same
/// time, and need much more then.
pub const SHARE: f64 = 0.6;

/// The share of the time that the processors must be idle to have room, and the time over which it is measured.
const IDLE_MIN: f64 = 0.12;
const WINDOW: Duration = Duration::from_secs(2);

/// The measurement of a test that runs alone.
pub struct Meter {
    start: Instant,
    used: Duration,
}

impl Meter {
    pub fn start() -> Meter {
        Meter { start: Instant::now(), used: cpu::total() }
    }

    /// Returns the number of processors that were in use on average.
    fn load(&self) -> f64 {
        cpu::total().saturating_sub(self.used).as_secs_f64() / self.start.elapsed().as_secs_f64()
    }

    /// Returns the number of such tests that fit on this machine. All processes of the test must have ended.
    pub fn jobs(&self, nodes: usize, processor_share: f64, most: usize) -> usize {
        let largest_kib = getrusage(UsageWho::RUSAGE_CHILDREN).map_or(0, |usage| usage.max_rss());
        let memory = (largest_kib as f64 * 1024.0 * nodes as f64) / free_bytes().max(1) as f64;
        fitting(self.load() / threads() as f64 * SHARE / processor_share, memory).min(most)
    }
}

/// Tells whether the processors have time for more tests.
pub struct Headroom {
    meter: Meter,
    ticks: Option<(u64, u64)>,
    has_room: bool,
}

impl Default for Headroom {
    fn default() -> Headroom {
        Headroom { meter: Meter::start(), ticks: machine_ticks(), has_room: false }
    }
}

impl Headroom {
    /// Returns whether the processors were partly idle of late. A container may use only some of the machine's.
    pub fn has_room(&mut self) -> bool {
        if self.meter.start.elapsed() >= WINDOW {
            let (own, now) = (self.meter.load() / threads() as f64, Headroom::default());
            let idle = self.ticks.zip(now.ticks).map_or(0.0, |((idle_before, all_before), (idle, all))| {
                idle.saturating_sub(idle_before) as f64 / all.saturating_sub(all_before).max(1) as f64
            });
            *self = Headroom { has_room: idle.min(1.0 - own) > IDLE_MIN, ..now };
        }
        self.has_room
    }
}

/// Returns the ticks for which the machine's processors were idle, and all their ticks.
fn machine_ticks() -> Option<(u64, u64)> {
    let text = std::fs::read_to_string("/proc/stat").ok()?;
    let ticks: Vec<u64> = text.lines().next()?.split_whitespace().filter_map(|word| word.parse().ok()).collect();
    Some((*ticks.get(3)?, ticks.iter().take(8).sum()))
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
