//! The scripts of a test. They share their addresses with each other and with nodes, so only the owner of a socket tells them apart.

use crate::{lock, threads};
use std::{collections::BTreeMap, net::SocketAddr, sync::Mutex};

/// Returns the local and the remote address of each connection of a process.
type Connections = fn(u32) -> Vec<[SocketAddr; 2]>;

/// By the first process of each. All tests of this process share the IDs.
static SCRIPTS: Mutex<BTreeMap<u32, (Purpose, Connections)>> = Mutex::new(BTreeMap::new());

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// No rule hits its requests.
    Check,
    Driver,
}

/// A process and its descendants count as one script, until this is dropped.
pub struct KnownScript(u32);

impl KnownScript {
    pub(crate) fn new(pid: u32, purpose: Purpose, connections: Connections) -> KnownScript {
        lock(&SCRIPTS).insert(pid, (purpose, connections));
        KnownScript(pid)
    }
}

impl Drop for KnownScript {
    fn drop(&mut self) {
        lock(&SCRIPTS).remove(&self.0);
    }
}

/// Returns the first process of the script with this purpose that has the socket with this local address.
pub(super) fn owner(address: SocketAddr, purpose: Purpose) -> Option<u32> {
    let scripts = lock(&SCRIPTS).clone();
    let mut scripts = scripts.into_iter().filter(|(_, (own, _))| *own == purpose);
    let found = scripts.find(|(first, (_, connections))| {
        let processes = threads::family(*first, threads::all().collect());
        processes.into_iter().flat_map(connections).any(|[local, _]| local == address)
    });
    found.map(|(first, _)| first)
}
