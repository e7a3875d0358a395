//! The released types that cannot grow, and their adapters to those of the engine.

pub(crate) mod nemesis;
mod profile;
pub(crate) mod runner;
mod system;
mod system_adapter;
mod workload;

pub use profile::Profile;
pub use system::System;
pub use system_adapter::{SystemAdapter, released_system};
pub use workload::{Workload, WorkloadAdapter, released_workload};
