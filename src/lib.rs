//! Tests whether a replicated system keeps its promises while its network and its processes fail. Most people use the
//! program `whitewater`. With this library, tests in Rust do the same. Begin with [`test()`]:
//!
//! ```text
//! #[test]
//! fn my_store_survives_partitions() {
//!     whitewater::test("--system mykv.toml --nemesis partition");
//! }
//! ```

#[macro_use(eprintln)]
extern crate whitewater_model;

mod cli;
mod commands;
mod interrupt;
mod out_of_memory;
mod program;
mod rust_test;

use whitewater_model::exit::{self, Failure};

#[doc(hidden)]
pub use out_of_memory::Reporting;
#[doc(hidden)]
pub use program::run;
pub use rust_test::test;
