//! The time that the proxies between the nodes add to each message.

use serde::{Deserialize, Serialize};

/// The median times of a round trip between two nodes, measured just before the run.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct ProxyCost {
    /// Without proxies, in µs.
    pub direct_us: f64,
    /// Through two proxies, one in each direction, in µs.
    pub through_us: f64,
    /// The number of round trips of which each time is the median.
    pub round_trips: u32,
}
