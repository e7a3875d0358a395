//! Finds the facts behind a violation in the replays of a deterministic run.
//!
//! This crate may change with every version. Other projects use the crate `harness`.

pub mod cause;
pub mod mention;
pub mod source_lines;
pub mod timeline;

use whitewater_engine::{binaries, net, simulation};
use whitewater_model::{checker, disk, store, verdict, view};
