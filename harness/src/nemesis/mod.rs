//! Faults: how they are planned, injected, undone and judged.
//!
//! The faults of a run are known before it starts, as data: drawn from the seed ([`plan`]) or read from a file
//! ([`Schedule`]). Targets that depend on the current leader are determined when the fault begins ([`run`]), from a
//! random number that is part of the plan. Each [`FaultKind`] has its own file, which defines what the fault does, how it is
//! undone, and what counts as evidence that it took effect. The table [`FAMILIES`] is the only place that lists the
//! kinds.
//!
//! For other systems than the own store, `paced.rs` times the faults during the run, unless the user has set their times.

mod family;
mod faults;
mod injection;
mod kind;
mod need;
mod parameter;
mod plan;
mod target;

pub use family::{FAMILIES, Family, are_all, usual_families};
pub(crate) use faults::{action::failed_actions, clock::clock_warning, corrupt::UNEXPLAINED, power::STORED_NOTHING};
pub use faults::{kill::ANSWERING_AFTER, upgrade::UPGRADE};
pub use injection::run::{Sink, run, run_requested};
pub(crate) use injection::{
    episode::EPISODE,
    paced::{PacedRun, run_paced},
};
pub use kind::{Aim, Aims, FaultKind};
pub(crate) use need::are_named;
pub use need::{Need, is_suitable, refusal, refusal_of_schedule, suitable};
pub use parameter::{Domain, Parameter, Parameters, Value};
pub use plan::{
    draw::{PlannedFault, plan, plan_for},
    event::{Event, Sighting},
    role::nodes_of_role,
    round::Round,
    schedule::{Number, Schedule, ScheduledFault, Targets},
    swarm::swarm,
    wait::Wait,
};
pub(crate) use plan::{schedule::earliest, step::FAIL_OVER_NEMESES};
pub use target::Target;
