//! Faults: how they are planned, injected, undone and judged.
//!
//! The faults of a run are known before it starts, as data: drawn from the seed ([`plan`]) or read from a file
//! ([`Schedule`]). Targets that depend on the current leader are determined when the fault begins ([`run`]), from a
//! random number that is part of the plan. Each [`FaultKind`] describes itself in its file in `faults/`. The table
//! [`FAMILIES`] is the only place that lists them.
//!
//! For other systems than the own store, `paced.rs` times the faults during the run, unless the user has set their times.

mod exemption;
mod family;
mod faults;
mod injection;
mod kind;
mod need;
mod parameter;
pub mod pauses;
mod plan;
mod target;
mod traits;

pub use exemption::{ALL_FAULTS, Exemptions, exemption_words};
pub use family::{Family, aiming_at_processes, are_all, equipment, usual_families};
pub(crate) use family::{gaps, warnings};
pub(crate) use faults::UNEXPLAINED;
pub use faults::{ANSWERING_AFTER, FAMILIES, UPGRADE};
pub use injection::message::sent_at;
pub use injection::run::{Sink, run, run_requested};
pub(crate) use injection::turn::counted_events;
pub use injection::{episode::EPISODE, message::stack_of_message};
pub(crate) use injection::{
    paced::{PacedRun, run_paced},
    run::run_cued,
};
pub use kind::{Aim, Aims, FaultKind};
pub(crate) use need::are_named;
pub use need::{
    Need, for_schedule, is_suitable, leave_out_exempt, possible_actions, refusal, refusal_of_schedule, suitable,
};
pub use parameter::{Domain, Parameter, Parameters, Value};
pub(crate) use plan::call::has_stopped_drivers;
pub use plan::{
    call::{AwaitedCall, is_turn_of_short_write},
    cue::Cue,
    point::has_hit_point,
    role::ACTION,
    schedule::earliest,
    struck::{StepPlace, StruckStep},
};
pub use plan::{
    draw::{PlannedFault, plan, plan_for},
    event::{Event, Sighting},
    role::nodes_of_role,
    round::Round,
    schedule::{Number, Schedule, ScheduledFault, Targets},
    swarm::swarm,
    wait::Wait,
};
pub use target::Target;
pub use traits::{AtCall, Variation, Whom};
pub use traits::{Purpose, Traits, Words};
