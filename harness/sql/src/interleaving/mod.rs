//! Runs two or three short transactions in a chosen order, and judges them without knowing what their statements mean.
//!
//! A *case* has a few rows, the transactions, the order of their steps, and one or two *twins*: forms of the tables and the
//! statements that must all mean the same. Two twins have to give the same result. A case with one twin runs at SERIALIZABLE,
//! and some serial order of its committed transactions has to give the same result.
//!
//! [`grammar`], [`case`], [`plan`] and [`judge`] are pure. [`sessions`] enforces an order, [`bench`] runs a case, [`explorer`]
//! chooses and reduces the cases, and [`finding`] writes one down. [`stored`] runs it again in a later test. [`scripts`] uses
//! the same sessions for the user's own transactions, and [`proof`] for those of the usual workload. Races inside of a statement are out of reach.

mod bench;
mod case;
mod explorer;
mod finding;
mod grammar;
mod judge;
mod plan;
pub(crate) mod proof;
pub(crate) mod scripts;
mod sessions;
pub(crate) mod stored;
mod tally;
#[cfg(test)]
mod tests;
mod tree;

pub(crate) use explorer::Explorer;
pub(crate) use plan::WrittenCase;
pub(crate) use tally::Tally;
