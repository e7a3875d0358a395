//! The test harness: it runs a replicated system, injects faults, and checks whether the system keeps its guarantees.

pub mod client;
pub mod clock;
pub mod cluster;
mod crash;
pub mod disk;
pub mod doctor;
pub mod exit;
pub mod future;
pub mod generator;
pub mod machine;
mod mask;
mod nearest;
pub mod nemesis;
pub mod net;
pub mod outcome;
mod pattern;
pub mod program;
pub mod runner;
pub mod search;
pub mod series;
pub mod shell;
pub mod shrink;
pub mod span;
pub mod statistics;
pub mod store;
pub mod system;
pub mod test;
mod threads;
mod view;
pub mod words;
pub mod workload;
pub mod world;

pub use nearest::nearest;
pub use whitewater_checker::{self as checker, history, memory, number, parallel, seed, synthetic};

/// Replaces the standard macro, which panics if standard error cannot be written. That must not end a run.
#[doc(hidden)]
#[macro_export]
macro_rules! eprintln {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), $($text)*);
    }};
}
