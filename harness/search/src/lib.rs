//! Chooses further tests from the outcomes of earlier ones: to find, confirm and shrink a bug.
//!
//! This crate may change with every version. Other projects use the crate `harness`.

pub mod control;
pub mod replays;
pub mod search;
pub mod series;
pub mod shrink;

use whitewater_engine::{nemesis, points, runner, simulation, system};
use whitewater_explain::source_lines;
use whitewater_model::{
    as_text, checker, copy, disk, exit, future, history, launch, lock, memory, nearest, parallel, pattern, seed, shell,
    span, statistics, store, symptom, test, verdict, words,
};
