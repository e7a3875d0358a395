//! The connections of clients that are open now, for `CLIENT LIST`.

use super::lock;
use bytes::Bytes;
use std::{collections::BTreeMap, net::SocketAddr, sync::Mutex, time::Instant};

/// The open connections by their number.
#[derive(Debug, Default)]
pub struct Connections(Mutex<BTreeMap<i64, Connected>>);

#[derive(Debug)]
struct Connected {
    /// The client's address.
    from: SocketAddr,
    /// The address at which the client reached this node.
    to: SocketAddr,
    since: Instant,
    /// The name that the client has given to the connection.
    name: Bytes,
}

impl Connections {
    pub fn add(&self, id: i64, from: SocketAddr, to: SocketAddr) {
        lock(&self.0).insert(id, Connected { from, to, since: Instant::now(), name: Bytes::new() });
    }

    pub fn remove(&self, id: i64) {
        lock(&self.0).remove(&id);
    }

    pub fn rename(&self, id: i64, name: &[u8]) {
        if let Some(connected) = lock(&self.0).get_mut(&id) {
            // Copy the name, because it is a part of the input buffer, which should not stay in memory for it.
            connected.name = Bytes::copy_from_slice(name);
        }
    }

    pub fn name(&self, id: i64) -> Bytes {
        lock(&self.0).get(&id).map(|connected| connected.name.clone()).unwrap_or_default()
    }

    /// Returns a line for the connection with this number, or for each connection if it is `None`.
    pub fn describe(&self, id: Option<i64>) -> String {
        let connections = lock(&self.0);
        let wanted = connections.iter().filter(|(other, _)| id.is_none_or(|id| id == **other));
        let line = |(id, Connected { from, to, since, name }): (&i64, &Connected)| {
            let (name, age) = (String::from_utf8_lossy(name), since.elapsed().as_secs());
            format!("id={id} addr={from} laddr={to} name={name} age={age} db=0\n")
        };
        wanted.map(line).collect()
    }
}
