//! Reduces a run that shows a violation to a smaller one that still shows it. The method is delta debugging (A. Zeller,
//! R. Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002), adapted to violations that do not occur
//! in every trial.
//!
//! The search has these steps:
//! 1. Try only the last faults before the violation.
//! 2. If they do not show it, take the whole run, without the part after the violation, which cannot have caused it.
//!    Then remove as many faults as possible.
//! 3. Shorten the time, and then reduce the nodes, the clients and the operations (and with them the keys).
//! 4. Try the smallest scenario again, so that its rate comes from trials that had no influence on choosing it.
//!
//! If the run has paused threads inside of their code, `pauses.rs` reduces these pauses first. If it has features,
//! `features.rs` comes before that.
//!
//! Each candidate is tried until [`Sequential`] decides whether it shows the violation about as often as the scenario
//! from which it was made, or at most a quarter as often. A single lucky trial is not enough. A short run with few
//! faults is compared with a long run by the time until the violation shows. In deterministic trials, the first one with
//! the violation is enough, because it can be repeated. A candidate gets the seed of the run, and then others.
//!
//! The search neither starts a cluster nor reads a clock. Both are the task of the [`TrialRunner`], which also reports
//! the cost of each trial. [`Shrinking`] applies the search to a recorded run, with the trials in a series.
//!
//! [`Sequential`]: crate::statistics::Sequential
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod candidate;
pub(crate) mod cause;
pub(crate) mod cut;
pub(crate) mod features;
mod needed;
#[allow(clippy::disallowed_methods)]
mod pause_trials;
mod pauses;
mod reducer;
pub(crate) mod reduction;
mod run;
mod scenario;
mod search;
mod suspects;
mod tempo;
mod trial;
#[allow(clippy::disallowed_methods)]
mod trials;

pub use crate::symptom::{RECOVERY, Symptom};
#[doc(hidden)]
#[doc(hidden)]
pub use cause::in_named_calls;
pub use cut::by_call_numbers;
pub use features::NeededFeatures;
pub use needed::{FaultSearch, FaultTrial, NeededFaults, Recurrence};
pub use pause_trials::Controls;
pub use run::Shrinking;
pub use scenario::Scenario;
pub use search::{Ending, Settings, Shrunk, shrink};
pub use tempo::Tempo;
pub use trial::{Batch, Step, Trial, TrialRunner};

/// Returns a scenario of ten seconds with one kill for each pair of start and end times, in ms.
#[cfg(test)]
fn scene(times_ms: &[(u64, u64)]) -> Scenario {
    use crate::nemesis::{PlannedFault, plan};
    let kill = plan(&crate::test::Test { nemesis: vec!["kill".to_owned()], ..crate::test::Test::example() }).remove(0);
    let faults = times_ms.iter().enumerate().map(|(place, &(start, end))| PlannedFault {
        id: place as u64,
        start_ns: start * 1_000_000,
        end_ns: end * 1_000_000,
        random: 100 + place as u64,
        ..kill.clone()
    });
    Scenario { faults: faults.collect(), nodes: 5, clients: 10, rate: Some(500.0), time_limit_ns: 10_000_000_000 }
}

#[cfg(test)]
mod tests;
