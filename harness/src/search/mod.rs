//! The choices of a search for unknown bugs, and what it remembers. All of it is pure: `whitewater search` runs the tests.
//!
//! A search is a series of short tests, its *trials*. Each has its own load and its own faults.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod coverage;
mod episodes;
mod identity;
mod load;
mod moments;
mod observed;
mod reduction;
mod reveal;
mod signature;
mod story;
mod strike;
mod timeline;

pub use crate::pattern::matches;
pub use coverage::{Coverage, Tally};
pub use identity::Identity;
pub use load::Load;
pub use moments::{Moments, Seen};
pub use observed::Observed;
pub use reduction::{Attempt, Reduction, beginning_before, episode_at, without};
pub use signature::{Signature, Suspect, cause};
pub use story::Purpose;
pub use timeline::Episodes;

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use std::time::Duration;

pub type Rng = Xoshiro256PlusPlus;

/// Draws a multiple of a time, in whole milliseconds. Each order of magnitude is equally likely.
pub fn multiple(rng: &mut Rng, time: Duration, least: f64, most: f64) -> Duration {
    let factor = least * (most / least).powf(rng.random());
    Duration::from_millis((time.mul_f64(factor).as_millis() as u64).max(1))
}
