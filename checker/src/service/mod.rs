//! Checkers and measurements of the service: when and how fast the system served clients, how old the values were that
//! they read, how often leaders were elected, and which situations occurred.

mod availability;
pub(crate) mod availability_rule;
mod coverage;
pub(crate) mod elections;
mod majority;
mod performance;
mod situation_kind;
mod staleness;
mod standstill;
mod stats;
mod survival;

pub use availability::{Availability, AvailabilityWindow, Gap, Recovery, availability, is_served};
pub use availability_rule::AvailabilityRule;
pub use coverage::SURVIVAL;
pub use coverage::{Situation, coverage, protocol_coverage};
pub use elections::ElectionsRule;
pub use performance::{Performance, performance};
pub use situation_kind::SituationKind;
pub use staleness::Staleness;
pub use standstill::standstills;
pub use stats::{Stats, stats};
pub use survival::outlived;

/// The name of the result for the limits that the file of a Maelstrom node states.
pub const LIMITS: &str = "limits";

/// The name of the gate that every assertion was reached.
pub const REACHED: &str = "reached";

/// The names of the checkers that enforce a gate: a system that misses it is safe, but not good enough.
pub const GATES: [&str; 4] = [availability_rule::NAME, elections::NAME, LIMITS, REACHED];
