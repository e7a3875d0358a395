//! The scripts of a test. They share their addresses with each other and with nodes, so only the owner of a socket tells them apart.

use crate::{lock, threads};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex},
};

/// Returns the local and the remote address of each connection of a process.
type Connections = fn(u32) -> Vec<[SocketAddr; 2]>;

/// Returns the name of the call that a driver has begun last, unless it has ended.
type OpenCall = Arc<dyn Fn() -> Option<String> + Send + Sync>;

#[derive(Clone)]
struct Script {
    purpose: Purpose,
    connections: Connections,
    open_call: Option<OpenCall>,
}

/// By the first process of each. All tests of this process share the IDs.
static SCRIPTS: Mutex<BTreeMap<u32, Script>> = Mutex::new(BTreeMap::new());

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
        lock(&SCRIPTS).insert(pid, Script { purpose, connections, open_call: None });
        KnownScript(pid)
    }

    /// Lets a fault learn the call to which a request belongs. The function runs while the request waits.
    pub fn tell_calls(&self, open_call: impl Fn() -> Option<String> + Send + Sync + 'static) {
        lock(&SCRIPTS).entry(self.0).and_modify(|script| script.open_call = Some(Arc::new(open_call)));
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
    let mut scripts = scripts.into_iter().filter(|(_, script)| script.purpose == purpose);
    let found = scripts.find(|(first, Script { connections, .. })| {
        let processes = threads::family(*first, threads::all().collect());
        processes.into_iter().flat_map(connections).any(|[local, _]| local == address)
    });
    found.map(|(first, _)| first)
}

pub(super) fn open_call(driver: u32) -> Option<String> {
    let open_call = lock(&SCRIPTS).get(&driver)?.open_call.clone()?;
    open_call()
}
