//! Faults: how they are planned, injected, undone and judged.
//!
//! The faults of a run are known before it starts, as data: drawn from the seed ([`plan`]) or read from a file
//! ([`Schedule`]). Targets that depend on the current leader are determined when the fault begins ([`run`]), from a
//! random number that is part of the plan. Each [`FaultKind`] has its own file, which defines what the fault does, how it is
//! undone, and what counts as evidence that it took effect. The table [`FAMILIES`] is the only place that lists the
//! kinds.
//!
//! For other systems than the own store, `paced.rs` times the faults during the run, unless the user has set their times.

mod action;
mod at_rest;
mod clients;
mod clock;
mod contract;
mod core;
mod corrupt;
mod crash;
mod delay;
mod disk;
mod duplicate;
mod episode;
mod event;
mod family;
mod file_crash;
mod file_damage;
mod flap;
mod inside;
mod kill;
mod kind;
mod links;
mod loss;
mod membership;
mod need;
mod paced;
mod parameter;
mod partition;
mod pause;
mod plan;
mod power;
mod rate;
mod rejoin;
mod reorder;
mod reset;
mod restart;
mod role;
mod round;
mod rule;
mod run;
mod schedule;
mod starve;
mod step;
mod swarm;
mod target;
mod turn;
mod upgrade;
mod wait;

/// The shortest time that a node can notice: nodes measure time in milliseconds.
const NOTICEABLE: std::time::Duration = std::time::Duration::from_millis(1);

use crate::cluster::reservation;
pub(crate) use action::failed_actions;
pub(crate) use clock::clock_warning;
pub(crate) use corrupt::UNEXPLAINED;
pub(crate) use episode::EPISODE;
pub use event::{Event, Sighting};
pub use family::{FAMILIES, Family, are_all, usual_families};
pub use kill::ANSWERING_AFTER;
pub use kind::{Aim, Aims, FaultKind};
pub(crate) use need::are_named;
pub use need::{Need, is_suitable, refusal, refusal_of_schedule, suitable};
pub(crate) use paced::{PacedRun, run_paced};
pub use parameter::{Domain, Parameter, Parameters, Value};
pub use plan::{PlannedFault, plan, plan_for};
pub(crate) use power::STORED_NOTHING;
pub use role::nodes_of_role;
pub use round::Round;
pub use run::{Sink, run, run_requested};
pub(crate) use schedule::earliest;
pub use schedule::{Number, Schedule, ScheduledFault, Targets};
pub(crate) use step::FAIL_OVER_NEMESES;
pub use swarm::swarm;
pub use target::Target;
pub use upgrade::UPGRADE;
pub use wait::Wait;
