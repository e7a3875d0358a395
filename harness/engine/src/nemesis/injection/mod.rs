//! Executes a plan, and offers the faults the steps that they share.

mod core;
pub(super) mod episode;
mod inside;
mod links;
pub(super) mod message;
pub(super) mod paced;
pub(super) mod request;
pub(super) mod rule;
pub(super) mod run;
pub(super) mod turn;

use super::{
    Aim, Domain, Event, Exemptions, FAMILIES, Parameter, PlannedFault, Sink, Target, Wait, are_named,
    plan::{role, step, wait},
};
use crate::cluster::reservation::{Reservation, Reservations};
pub(super) use inside::Victim;
pub(super) use run::{Choice, NemesisContext, POLL_NS};
