//! A search for unknown bugs: a series of short tests, its *trials*, each with its own load and its own faults.
//!
//! [`Search`] is the strategy of that series. Its first trials measure the system, and the lengths of all later faults are
//! multiples of its failover. Then the `scheduler` divides the time between the `sources`, each of which is one technique.
//! They `draw` their trials from a [`Space`], whose [`Planner`] makes the test. `triage` turns failures into findings, and
//! [`State`] counts all outcomes and gives the verdict.
//!
//! # Real or deterministic trials
//!
//! Unless the user chooses, the search simulates one short trial twice. Its trials are real if the budget is under a
//! minute, if a simulation costs too much CPU time, or if the fingerprints differ. A failure that shows without faults in
//! three simulations, and in neither of two real runs, is a limit of the simulator and no finding. A long search ends
//! with real trials, because a simulation cannot show everything.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

#[allow(clippy::disallowed_methods)]
mod budget;
mod calibration;
mod checked;
mod comparison;
mod corpus;
mod cost;
pub mod deprecated;
mod draw;
mod ending;
mod feedback;
mod first_trials;
mod functions;
mod jobs;
mod judge;
mod planner;
#[allow(clippy::disallowed_methods)]
mod run;
mod scheduler;
mod sources;
mod space;
mod state;
#[allow(clippy::disallowed_methods)]
mod strategy;
mod task;
mod triage;
mod trial;
mod variants;
#[allow(clippy::disallowed_methods)]
mod worlds;

use crate::{
    shrink::{
        cut::episode_at,
        reduction::{Attempt, Reduction},
    },
    verdict::Identity,
};
pub use budget::Limits;
pub use calibration::Measurements;
pub use functions::reached_in;
pub use planner::{Planner, Settings, TestRules};
pub use run::{Listener, Search};
pub use sources::source_names;
pub use space::Space;
pub use state::{
    Account, Case, Coverage, Finding, Group, Moments, PointRow, Points, SavedTest, SourceRow, State, Tally, Undecided,
    merge, read_parts,
};
pub use triage::{Accepted, MESSAGES_MAX, Observed, PRINTED_MAX, Signature, cause, printed_folder};
pub use trial::Trial;
pub use variants::Variants;
pub use worlds::SIMULATING_MIN;

#[cfg(test)]
#[allow(clippy::disallowed_methods)]
mod tests;
