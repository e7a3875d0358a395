//! The load of a trial.

use super::{Rng, multiple};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// The share of the greatest rate that a trial with a limited rate uses at most. Several trials share the processors.
const BUSY_SHARE: f64 = 0.25;

/// A rate that needs little of the processors. A system that bears no more spends its time waiting.
const CHEAP_RATE: f64 = 100.0;
pub(super) const QUIET_RATE: f64 = 10.0;

/// The share of the cheap simulations that keep their drawn load, and the fail-over beyond which the rate of the others falls.
const UNLOWERED: f64 = 0.15;
const FAST_FAIL_OVER: Duration = Duration::from_millis(500);
/// One client stays at each node. Each further one looks for the leader, with a new program for each node that it tries.
pub(super) const MOVING_CLIENTS: usize = 2;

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
        let busy = (greatest_rate * BUSY_SHARE).max(greatest_rate.min(CHEAP_RATE)).min(usual.rate).max(1.0).round();
        let (calm, quiet) =
            ((busy / 4.0).max(busy.min(CHEAP_RATE / 2.0)).ceil(), (busy / 40.0).max(busy.min(QUIET_RATE)).ceil());
        let least = if has_programs { 0.5 } else { 0.06 };
        let (short, long) = (multiple(rng, fail_over, least, 4.0 * least), multiple(rng, fail_over, 3.0, 15.0));
        let medium = multiple(rng, fail_over, least.max(0.4), 1.2);
        // Each has its weight, its rate, the factor for the number of clients, and their patience. Operations take most
        // of the processors' time, and slow faults leave room for them anyway, so high rates are rare.
        let loads = [
            (6, quiet, 1, None),
            (6, calm, 3, None),
            (2, busy, 2, None),
            // Clients leave a node that does not answer, and find the next leader while the last one still has clients.
            (5, calm, 1, Some(medium)),
            (6, calm, 3, Some(medium)),
            (3, busy, 2, Some(medium)),
            // Clients wait until a leader that was cut off is back, and others still send meanwhile.
            (6, calm, 6, Some(long)),
            // A leader that is cut off collects many requests.
            (6, calm, 4, Some(short)),
            (2, busy, 4, Some(short)),
            (1, 0.0, 3, None),
        ];
        let (_, rate, factor, patience) = *loads.choose_weighted(rng, |load| load.0).expect("there are loads");
        Load { clients: usual.clients * if has_programs { 1 } else { factor }, rate, patience }
    }

    /// Lowers most loads for a simulation, whose real time goes into operations and into starts of programs. `homes` is the
    /// number of nodes if the clients are programs. `share` is the part of the load that the search can afford.
    pub(super) fn simulated(self, rng: &mut Rng, fail_over: Duration, homes: Option<usize>, share: f64) -> Load {
        let rate = (self.rate * share * FAST_FAIL_OVER.div_duration_f64(fail_over).sqrt().min(1.0)).ceil();
        let clients = homes.map_or(self.clients, |homes| self.clients.min(homes + MOVING_CLIENTS));
        if rng.random_bool(1.0 - UNLOWERED * share) {
            Load { clients, rate: rate.max(self.rate.min(QUIET_RATE)), ..self }
        } else {
            self
        }
    }

    /// Returns whether a correct system has to be available under this load.
    pub fn is_bearable(&self, usual_patience: Duration) -> bool {
        self.rate > 0.0 && self.patience.is_none_or(|patience| patience >= usual_patience)
    }
}
