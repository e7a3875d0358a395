//! Tests whether a replicated system keeps its promises while its network and its processes fail. Most people use the
//! program `whitewater`. With this library, tests in Rust do the same:
//!
//! ```text
//! #[test]
//! fn my_store_survives_partitions() {
//!     whitewater::test("--system mykv.toml --nemesis partition");
//! }
//! ```

/// Replaces the standard macro, which panics if standard error cannot be written. That must not end a run.
macro_rules! eprintln {
    ($($text:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stderr(), $($text)*);
    }};
}

mod cli;
mod commands;
mod failure;
mod interrupt;
mod out_of_memory;
mod program;
mod rust_test;

use failure::Failure;
use harness::exit;

#[doc(hidden)]
pub use out_of_memory::Reporting;
#[doc(hidden)]
pub use program::run;
pub use rust_test::test;
