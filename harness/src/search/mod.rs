//! The choices of a search for unknown bugs, and what it remembers. All of it is pure: `whitewater search` runs the tests.
//!
//! A search is a series of short tests, its *trials*. Each has its own load and its own faults.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod coverage;
mod episodes;
mod load;
mod signature;

pub use coverage::{Coverage, Tally};
pub use episodes::{Episodes, weight};
pub use load::Load;
pub use signature::{Signature, Suspect};

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use std::time::Duration;

pub type Rng = Xoshiro256PlusPlus;

/// Draws a multiple of a time, in whole milliseconds. Each order of magnitude is equally likely.
pub fn multiple(rng: &mut Rng, time: Duration, least: f64, most: f64) -> Duration {
    let factor = least * (most / least).powf(rng.random());
    Duration::from_millis((time.mul_f64(factor).as_millis() as u64).max(1))
}
