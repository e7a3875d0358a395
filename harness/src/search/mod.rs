//! A search for unknown bugs: a series of short tests, its *trials*, each with its own load and its own faults.
//!
//! [`Search`] is the strategy of that series. It draws each trial from a [`Space`], whose [`Planner`] makes the test. It
//! counts each outcome in its [`State`], which gives the verdict. A violation becomes a [`Finding`] at once, and is then
//! shrunk and replayed. A missed limit becomes one only if replays confirm it.
//!
//! # Real or deterministic trials
//!
//! Unless the user chooses, the search simulates one short trial twice. Its trials are real if the budget is under a
//! minute, if a simulation costs too much CPU time, or if the fingerprints differ. A failure that shows without faults in
//! three simulations, and in neither of two real runs, is a limit of the simulator and no finding. A long search ends
//! with real trials, because a simulation cannot show everything.
//!
//! The first trials measure the system, and the lengths of all later faults are multiples of its failover. If simulations
//! are expensive, their rates fall and they get shorter. Settings that the user has given hold at any cost.
//!
//! # Episodes
//!
//! An episode is a few overlapping faults, and then time to recover. The first episodes try each kind of fault. Later
//! ones are of three kinds:
//!
//! - A *story* follows a fixed outline, such as a follower that falls behind and is then needed for a majority. Disks or
//!   links are usually slow meanwhile, so that a second fault hits in the middle of a step.
//! - A *strike* repeats the faults that came before an event of an earlier trial, such as a log line, waits for that
//!   event, and then hits a node. The least tried event comes next.
//! - If the messages of Raft show votes, some episodes cut the power of all nodes at a vote.
//!
//! In a simulation, a *branch* repeats a clean trial exactly up to an event, so that the event comes for certain.
//! Branches can begin in other branches, so a rare situation has to be reached only once.
//!
//! Some mistakes show only for a few milliseconds, such as the reads of a leader that was replaced. So a share of the
//! simulations repeats one *scenario* each: a fixed sequence of faults, with bursts of operations at those moments.
//!
//! A healthy majority can hide a damaged node. So some trials end with a restart of all nodes, or let each node take a
//! turn in a smallest majority. Nodes with a trace get less of this, because a trace shows most damage at once.
//!
//! # Crash points
//!
//! A crash point is a system call that changes a disk, with its file and its stack. Each is tried with a kill, with power
//! failures and with an error, and each has one try before any has two. With a server, a trial repeats an earlier one up
//! to the point, strikes there, and then makes the cluster depend on that node. One trial begins with the first start of
//! the nodes, so that this has points, too.
//!
//! On a machine without a server, a *walk* is cheaper. One trial saves the disk and the notes at each point, builds the
//! states that a crash could have left, and runs the checking commands on each. A state that fails becomes a finding only
//! if a run of its own brings it about with a real fault, because the checks may use files that the walk did not save.
//!
//! # Races
//!
//! If threads or processes of the system share memory, a share of the deterministic trials only pauses them inside of their
//! code. Other faults would take the time in which they work.
//!
//! # From a violation to a finding
//!
//! 1. A proved violation is saved at once. A missed limit may be chance, so it has to come back in replays, unless the
//!    trial had a load that the system need not bear; such a trial is undecided.
//! 2. Subsets of the faults are tried, within a share of the budget. The nemeses that remain are part of the finding's
//!    [`Signature`]. Consequences are no findings: wrong answers after a broken rule in a trace, or an outage after a crash.
//! 3. The saved test repeats the faults in rounds, the more the rarer the finding is.
//! 4. In a simulation, the search bisects the run for the moment from which other seeds all show the violation.
//! 5. Later trials leave out the nemeses of known findings more and more often, so that these hide no others.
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
mod functions;
mod judge;
mod learning;
mod load;
mod longer;
mod merge;
mod moments;
mod observed;
mod outages;
mod planner;
mod point_trials;
mod points;
mod printed;
mod races;
mod reveal;
#[allow(clippy::disallowed_methods)]
mod run;
#[allow(clippy::disallowed_methods)]
mod saved;
mod scenario_trials;
mod scenarios;
#[allow(clippy::disallowed_methods)]
mod sequel;
mod share;
mod signature;
mod space;
mod state;
mod story;
mod strike;
mod suspicions;
#[allow(clippy::disallowed_methods)]
mod time_shares;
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
#[doc(hidden)]
pub use functions::reached_in;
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
