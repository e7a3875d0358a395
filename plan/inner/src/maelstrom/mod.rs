//! The command line of Maelstrom, translated into a system file and a test.

pub mod challenge;
mod models;
mod options;
pub mod stricter;
mod translation;

pub use options::{MaelstromCommand, MaelstromOptions, NodeTestOptions};
