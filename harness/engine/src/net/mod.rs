//! The networks between nodes, and the faults of their links: proxies, a switch for packets, and pipes.

mod pipes;

pub use pipes::{Mistake, Passed, Pipes, Post, Traffic};
pub use whitewater_machine::net::*;
