//! Nodes that share the loopback network of this machine, behind proxies.

pub use whitewater_machine::world::local::{Port, Wiring};

use super::{ProcessWorld, WorldError, site};
use crate::{
    store::RunDir,
    test::{Equipment, Test},
};

/// Opens the proxies, and reserves the ports of every node. No node is started.
///
/// # Errors
/// Returns an error if a proxy, a port or a directory is not available.
pub async fn open(wiring: Wiring<'_>, test: &Test, run: &RunDir) -> Result<ProcessWorld, WorldError> {
    whitewater_machine::world::local::open(wiring, test.has(Equipment::ClientProxies), &site(test, run)).await
}
