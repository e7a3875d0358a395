//! Tries the user's own transactions, which are scripts in the syntax of pgbench. Each pair of them runs in each order of its
//! statements. The result has to be that of running the two one after the other, and has to keep the user's invariant.
//!
//! [`lexer`], [`expression`], [`script`], [`client`], [`orders`] and [`compare`] are pure. [`workbench`] runs one order in a
//! database of its own, [`pairs`] goes through all, and [`finding`] writes a failure down.

mod client;
mod compare;
mod expression;
mod finding;
mod lexer;
mod orders;
mod pairs;
mod script;
#[cfg(test)]
mod tests;
mod workbench;

pub use pairs::{check_alone, try_all};
pub use script::Application;
