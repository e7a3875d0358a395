//! Reads the timeline that the simulator records in a replay: the messages, files and output of all programs.
//!
//! - `parties`: the node of each process and of each connection.
//! - `scan`: finds byte strings in the payloads.
//! - `payload`: the readable text of a message.
//! - `capture`: writes the packets as a file for Wireshark.

mod capture;
mod parties;
mod payload;
mod scan;

pub use capture::write_capture;
pub use parties::{Parties, Party};
pub use payload::{CUT, readable};
pub use scan::{Found, Scanner, excerpt};
pub use simulator::timeline::*;
pub use whitewater_engine::{marks::Marks, simulation::Request};

/// Returns the path of a file from the data directory of its node on, if it is in one.
pub fn in_data(path: &str) -> Option<&str> {
    let from_node = path.strip_prefix(crate::view::NODES).or_else(|| Some(path.split_once("/nodes")?.1))?;
    from_node.strip_prefix('/')?.split_once('/')?.1.strip_prefix("data/")
}

/// Returns whether programs write to a file only for Whitewater, as to that for the messages of Raft.
pub fn is_for_whitewater(path: &str) -> bool {
    path.contains("/.whitewater/") && in_data(path).is_none()
}
