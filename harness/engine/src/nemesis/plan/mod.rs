//! The faults of a run as data: drawn from the seed, or read from a schedule. This module is pure.

pub(super) mod answer;
pub(super) mod call;
mod contract;
pub(super) mod cue;
pub(super) mod draw;
pub(super) mod event;
pub(super) mod message;
pub(super) mod point;
pub(super) mod role;
pub(super) mod round;
pub(super) mod schedule;
pub(super) mod step;
pub(super) mod struck;
pub(super) mod swarm;
pub(super) mod wait;

use super::{
    Aim, Aims, Domain, EPISODE, Event, Exemptions, FAMILIES, Family, FaultKind, Need, Parameter, Parameters,
    PlannedFault, Target, Value, Wait, is_suitable, possible_actions,
};
