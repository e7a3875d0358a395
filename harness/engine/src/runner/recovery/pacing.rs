//! Decides when the next round of final reads begins, and when their time is over.

use std::time::{Duration, Instant};

/// The pause before a further round. It doubles after each round without progress.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The number of rounds after the deadline. Usually the first decides, but a lease may last for its TTL longer.
const LATE_ROUNDS_MAX: u32 = 5;
/// Overdue items get so many further times for recovery to show that they are late, and not lost.
const OVERDUE_FACTOR: u32 = 3;

pub(super) struct Pacing {
    recovery: Duration,
    deadline: Option<Instant>,
    progress: u64,
    late_rounds: u32,
    pause: Duration,
    overdue_since: Option<Instant>,
}

impl Pacing {
    pub fn new(recovery: Duration) -> Pacing {
        Pacing { recovery, deadline: None, progress: 0, late_rounds: 0, pause: PAUSE_MIN, overdue_since: None }
    }

    /// Takes the progress of the checkers after a round. Returns the pause before the next one, or `None` if the time is over.
    pub fn next_pause(&mut self, progress: u64) -> Option<Duration> {
        let now = Instant::now();
        if progress > self.progress {
            self.progress = progress;
            self.extend(now);
        }
        if *self.deadline.get_or_insert(now + self.recovery) < now {
            self.late_rounds += 1;
        }
        let pause = self.pause;
        self.pause = PAUSE_MAX.min(2 * pause);
        (self.late_rounds <= LATE_ROUNDS_MAX).then_some(pause)
    }

    /// As [`Pacing::next_pause`], before a round that asks only for overdue items.
    pub fn next_pause_for_overdue(&mut self) -> Option<Duration> {
        let now = Instant::now();
        self.extend(now);
        let waited = now - *self.overdue_since.get_or_insert(now);
        (waited < OVERDUE_FACTOR * self.recovery).then_some(PAUSE_MAX.min(self.recovery / 4))
    }

    pub fn has_met_overdue(&self) -> bool {
        self.overdue_since.is_some()
    }

    /// A queue may take the time for recovery to repeat an item, and then has to stay empty for as long.
    fn extend(&mut self, now: Instant) {
        (self.deadline, self.late_rounds, self.pause) = (Some(now + 2 * self.recovery), 0, PAUSE_MIN);
    }
}
