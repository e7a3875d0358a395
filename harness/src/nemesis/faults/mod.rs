//! The kinds of faults. Each file defines what its faults do, how they are undone, and what counts as evidence that they
//! took effect.

pub(super) mod action;
pub(super) mod at_rest;
pub(super) mod clients;
pub(super) mod clock;
pub(super) mod corrupt;
pub(super) mod crash;
pub(super) mod delay;
pub(super) mod disk;
pub(super) mod duplicate;
pub(super) mod file_crash;
pub(super) mod file_damage;
pub(super) mod flap;
pub(super) mod kill;
pub(super) mod loss;
pub(super) mod membership;
pub(super) mod partition;
pub(super) mod pause;
pub(super) mod power;
pub(super) mod rate;
mod rejoin;
pub(super) mod reorder;
pub(super) mod reset;
pub(super) mod restart;
pub(super) mod starve;
pub(super) mod upgrade;

use super::{
    Aim, Aims, Domain, FaultKind, Need, Parameter, Parameters, PlannedFault, Target,
    injection::{NemesisContext, POLL_NS, Victim, rule},
    plan::role::PROCESS,
};
use crate::cluster::reservation::Reservation;

/// The shortest time that a node can notice: nodes measure time in milliseconds.
const NOTICEABLE: std::time::Duration = std::time::Duration::from_millis(1);
