//! The load of a trial.

use super::{Rng, multiple};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// The share of the greatest rate that an ordinary trial uses at most. Several trials share the processors.
const ORDINARY_SHARE: f64 = 0.25;

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Load {
    pub clients: usize,
    /// Operations per second; 0 for no limit.
    pub rate: f64,
    /// How long a client waits for an answer; `None` for the default.
    pub patience: Option<Duration>,
}

impl Load {
    /// Draws a load. `usual` is that of a test with default settings, `greatest_rate` what the system has borne, and
    /// `fail_over` the time that it needs to replace its leader. A client that is a program costs too much to have many, or
    /// to be replaced often.
    pub fn draw(rng: &mut Rng, usual: Load, greatest_rate: f64, fail_over: Duration, has_programs: bool) -> Load {
        let ordinary = usual.rate.min(greatest_rate * ORDINARY_SHARE).max(1.0);
        let factors: &[usize] = if has_programs { &[1] } else { &[1, 1, 3, 3, 6] };
        let rates = [(ordinary / 4.0).ceil(), ordinary.round(), ordinary.round(), ordinary.round(), 0.0];
        let least_patience = if has_programs { 0.5 } else { 0.05 };
        Load {
            clients: usual.clients * factors.choose(rng).expect("there are factors"),
            rate: *rates.choose(rng).expect("there are rates"),
            patience: rng.random_bool(0.4).then(|| multiple(rng, fail_over, least_patience, 10.0)),
        }
    }

    /// Returns whether a correct system has to be available under this load.
    pub fn is_bearable(&self, usual_patience: Duration) -> bool {
        self.rate > 0.0 && self.patience.is_none_or(|patience| patience >= usual_patience)
    }
}
