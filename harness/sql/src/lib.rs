//! Tests a SQL database without a program of the user's.
//!
//! Each key of the workload is a row of one table, with a list to which transactions append. The *features* of a run choose
//! the schema of that table, the forms of the statements, and the maintenance beside them. All forms of a step have the same
//! meaning, so the checkers know no SQL. The files in `features/` have all statements.
//!
//! The feature `interleavings` also tries any SQL, from the files in `grammars/`, on tables of its own.
//!
//! This crate may change with every version. Other projects use the crate `harness`.

mod audit;
mod catalog;
mod client;
mod database;
mod dialect;
mod error;
mod interleaving;
mod journal;
mod maintenance;
mod selection;
mod session;
mod setup;
mod step;
mod template;
mod transaction;
mod wire;

pub use database::{Database, Server, Settings};
pub use dialect::{Dialect, Isolation};
pub use wire::Login;
