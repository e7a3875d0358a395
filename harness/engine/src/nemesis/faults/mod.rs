//! The nemeses, one file each. A file says what its faults do, how they are undone, and what counts as evidence that they
//! took effect. No code outside this folder knows their names.

mod at_rest;
mod fail_call;
mod rejoin;

/// Declares the modules, and lists the `FAMILY` of each. It has the name and the syntax of `cfg_if!`, because rustfmt
/// finds modules in no other macro.
macro_rules! cfg_if {
    (if #[cfg(all())] { $(mod $name:ident;)* }) => {
        $(mod $name;)*
        /// All nemeses. The faults that a seed gives depend on their order.
        pub static FAMILIES: &[Family] = &[$($name::FAMILY),*];
    };
}

cfg_if! { if #[cfg(all())] {
    mod partition;
    mod kill;
    mod pause;
    mod restart;
    mod upgrade;
    mod starve;
    mod delay;
    mod loss;
    mod duplicate;
    mod reorder;
    mod corrupt;
    mod rate;
    mod reset;
    mod flap;
    mod clients;
    mod membership;
    mod action;
    mod clock;
    mod power;
    mod crash;
    mod file_crash;
    mod file_damage;
    mod disk;
    mod hold;
    mod burst;
    mod preempt;
    mod stop;
    mod message;
    mod answer;
    mod broker;
}}

pub(crate) use corrupt::UNEXPLAINED;
pub use {kill::ANSWERING_AFTER, upgrade::UPGRADE};

// Each file imports these with `use super::*`.
use super::{
    Aim, Aims, AtCall, Domain, Family, FaultKind, Need, Parameter, Parameters, PlannedFault,
    Purpose::*,
    Target::*,
    Traits, Variation, Whom, Words,
    injection::{
        Choice, NemesisContext, POLL_NS, Victim,
        rule::{self, LinkEffect, LinkEvidence, SHAPES, left_note},
    },
    plan::{
        call::{CALL, DRIVERS, ERROR, FILE, NO_SPACE, PASSING, SHORT},
        role::PROCESS,
    },
};
use crate::{
    cluster::reservation::Reservation,
    future::join_all,
    history::{Effect, Fault, Processes},
    test::Test,
};
use std::time::Duration;

/// The shortest time that a node can notice: nodes measure time in milliseconds.
const NOTICEABLE: Duration = Duration::from_millis(1);
