//! The programs that judge a system. They share their addresses with its users, so only the owner of a socket tells them apart.

use crate::{lock, threads};
use std::{collections::BTreeMap, net::SocketAddr, sync::Mutex};

/// Returns the local and the remote address of each connection of a process.
type Connections = fn(u32) -> Vec<[SocketAddr; 2]>;

/// By the first process of each. All tests of this process share the IDs.
static SPARED: Mutex<BTreeMap<u32, Connections>> = Mutex::new(BTreeMap::new());

/// Keeps all rules from the requests of a process and its descendants, until it is dropped.
pub struct Spared(u32);

impl Spared {
    pub(crate) fn new(pid: u32, connections: Connections) -> Spared {
        lock(&SPARED).insert(pid, connections);
        Spared(pid)
    }
}

impl Drop for Spared {
    fn drop(&mut self) {
        lock(&SPARED).remove(&self.0);
    }
}

/// Returns whether such a process has the socket with this local address.
pub(super) fn owns(address: SocketAddr) -> bool {
    let programs = lock(&SPARED).clone();
    programs.into_iter().any(|(first, connections)| {
        let processes = threads::family(first, threads::all().collect());
        processes.into_iter().flat_map(connections).any(|[local, _]| local == address)
    })
}
