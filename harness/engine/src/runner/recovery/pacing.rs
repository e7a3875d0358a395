//! Decides when the next round of final reads begins, and when their time is over.

use std::time::{Duration, Instant};

/// The pause before a further round. It doubles after each round without progress.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The number of rounds after the deadline. Usually the first decides, but a lease may last for its TTL longer.
const LATE_ROUNDS_MAX: u32 = 5;

pub(super) struct Pacing {
    recovery: Duration,
    deadline: Option<Instant>,
    progress: u64,
    late_rounds: u32,
    pause: Duration,
}

impl Pacing {
    pub fn new(recovery: Duration) -> Pacing {
        Pacing { recovery, deadline: None, progress: 0, late_rounds: 0, pause: PAUSE_MIN }
    }

    /// Takes the progress of the checkers after a round. Returns the pause before the next one, or `None` if the time is over.
    pub fn next_pause(&mut self, progress: u64) -> Option<Duration> {
        let now = Instant::now();
        if progress > self.progress {
            // A queue may take the time for recovery to repeat an item, and then has to stay empty for as long.
            *self = Pacing { deadline: Some(now + 2 * self.recovery), progress, ..Pacing::new(self.recovery) };
        }
        if *self.deadline.get_or_insert(now + self.recovery) < now {
            self.late_rounds += 1;
        }
        let pause = self.pause;
        self.pause = PAUSE_MAX.min(2 * pause);
        (self.late_rounds <= LATE_ROUNDS_MAX).then_some(pause)
    }
}
