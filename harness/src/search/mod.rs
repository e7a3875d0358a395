//! A search for unknown bugs: a series of short tests, its *trials*, each with its own load and its own faults.
//!
//! [`Search`] is the strategy of that series. It draws each trial from a [`Space`], whose [`Planner`] makes the test. It
//! counts each outcome in its [`State`], which gives the verdict. A violation becomes a [`Finding`] at once, and is then
//! shrunk and replayed. A missed limit becomes one only if replays confirm it.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod accepted;
mod account;
mod aim;
mod branches;
mod certainty;
#[allow(clippy::disallowed_methods)]
mod comparison;
mod controls;
mod coverage;
mod earlier;
mod effort;
mod episodes;
mod finding;
mod findings;
mod first_start;
mod judge;
mod learning;
mod load;
mod longer;
mod merge;
mod moments;
mod observed;
mod outages;
mod planner;
#[allow(clippy::disallowed_methods)]
mod point_share;
mod point_trials;
mod points;
mod printed;
mod reveal;
#[allow(clippy::disallowed_methods)]
mod run;
#[allow(clippy::disallowed_methods)]
mod saved;
#[allow(clippy::disallowed_methods)]
mod share;
mod signature;
mod space;
mod state;
mod story;
mod strike;
mod suspicions;
mod timeline;
#[allow(clippy::disallowed_methods)]
mod trials;
mod variants;
mod votes;
mod walks;
#[allow(clippy::disallowed_methods)]
mod worlds;

pub use crate::{
    nemesis::Purpose,
    shrink::{
        cut::episode_at,
        reduction::{Attempt, Reduction},
    },
    verdict::Identity,
};
pub use accepted::Accepted;
pub use account::{Account, Group, Undecided};
pub use coverage::{Coverage, Tally};
pub use finding::{Case, Finding};
pub use findings::MESSAGES_MAX;
pub use learning::Measurements;
pub use load::Load;
pub use merge::{merge, read_parts};
pub use moments::{Moments, Seen};
pub use observed::Observed;
pub use planner::{Planner, Settings};
#[doc(hidden)]
pub use points::{PointRow, Points};
pub use printed::{PRINTED_MAX, printed_folder};
pub use run::{Listener, Search};
pub use signature::{Signature, Suspect, cause};
pub use space::Space;
pub use state::State;
pub use timeline::Episodes;
pub use variants::Variants;
pub use worlds::SIMULATING_MIN;

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use std::time::Duration;

pub type Rng = Xoshiro256PlusPlus;

/// Draws a multiple of a time, in whole milliseconds. Each order of magnitude is equally likely.
pub fn multiple(rng: &mut Rng, time: Duration, least: f64, most: f64) -> Duration {
    let factor = least * (most / least).powf(rng.random());
    Duration::from_millis((time.mul_f64(factor).as_millis() as u64).max(1))
}

#[cfg(test)]
#[allow(clippy::disallowed_methods)]
mod tests;
