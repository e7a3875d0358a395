//! The workloads: what clients do to a system under test. Each has a file of its own, with the generator of its
//! operations, and the checkers that judge the history.
//!
//! Begin with [`Register`], the default workload, and pass it to `harness::runner::run`. To write your own, implement
//! [`harness::workload::Workload`]; the first page of [`harness`] has an example.

mod additions;
pub mod append;
pub mod bank;
mod broadcast;
mod commands;
pub mod counter;
mod deletions;
mod echo;
pub mod follower_reads;
mod health;
mod jobs;
mod kafka;
mod keys;
mod lease;
pub mod lock;
pub mod long_fork;
mod maelstrom;
mod part;
mod promised;
pub mod queue;
pub mod register;
mod rows;
pub mod rw_register;
pub mod session;
pub mod set;
pub mod stale_read;
mod sum;
#[cfg(test)]
mod testing;
mod transactions;
pub mod unique_ids;
mod updates;
mod watch;

pub use append::Append;
pub use bank::Bank;
pub use broadcast::Broadcast;
#[doc(hidden)]
pub use commands::CommandFiles;
pub use counter::Counter;
pub use echo::Echo;
pub use follower_reads::FollowerReads;
pub use kafka::Kafka;
pub use lock::Lock;
pub use long_fork::LongFork;
#[doc(hidden)]
pub use maelstrom::AsMaelstrom;
pub use promised::{AlsoChecked, Promised};
pub use queue::Queue;
pub use register::Register;
pub use rw_register::{RwRegister, WeakRwRegister};
pub use session::Session;
pub use set::Set;
pub use stale_read::StaleRead;
pub use sum::Sum;
pub use unique_ids::UniqueIds;
#[doc(hidden)]
pub use {
    deletions::Deletions, health::HealthChecks, jobs::Jobs, lease::Lease, rows::Rows, updates::Items, watch::Watch,
};
