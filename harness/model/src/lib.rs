//! The data that all parts of the harness share: the settings of a run, its files, its evidence and its verdict.
//!
//! This crate may change with every version. Other projects use the crate `harness`.

pub mod as_text;
pub mod crash;
pub mod exit;
pub mod features;
pub mod generator;
pub mod labels;
pub mod log_rules;
pub mod mask;
pub mod nearest;
pub mod outcome;
pub mod shell;
pub mod span;
pub mod statistics;
pub mod store;
pub mod symptom;
pub mod test;
pub mod verdict;
pub mod words;

pub use mask::plain;
pub use nearest::{nearest, similar};
pub use whitewater_checker::{self as checker, history, memory, number, parallel, seed, synthetic};
pub use whitewater_machine::{
    clock, copy, disk, future, launch, lock, machine, mounts, output, output_times, own_failure, pattern, program,
    threads, view, warnings,
};

/// Replaces the standard macro, which panics if standard error cannot be written. That must not end a run.
#[macro_export]
macro_rules! eprintln {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), $($text)*);
    }};
}
