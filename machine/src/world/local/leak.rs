//! Detects nodes that are connected to each other without a proxy. A cut would not affect such a connection, so no
//! verdict that relies on the cut would be valid.
//!
//! If a node has a socket whose remote address is one at which another node listens, the two are connected directly:
//! connections through a proxy are opened by this process.

use crate::{history::Link, world::kernel::kernel};
use std::{collections::BTreeSet, io, net::SocketAddr};

/// A node to be checked.
pub(super) struct Suspect {
    pub name: String,
    pub pids: Vec<u32>,
    /// The addresses at which the node listens.
    pub addresses: [SocketAddr; 2],
}

/// Returns the pairs of nodes that are connected directly at this moment. A process that ends in the meantime has no
/// connections.
pub(super) fn find(suspects: &[Suspect]) -> io::Result<BTreeSet<Link>> {
    let peers = kernel().peers()?;
    let mut leaks = BTreeSet::new();
    for from in suspects {
        for remote in from.pids.iter().copied().flat_map(&peers) {
            let to = suspects.iter().find(|to| to.name != from.name && to.addresses.contains(&remote));
            leaks.extend(to.map(|to| Link { from: from.name.clone(), to: to.name.clone() }));
        }
    }
    Ok(leaks)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{TcpListener, TcpStream};

    #[test]
    fn connection_is_seen_while_it_lasts_from_the_side_that_dialled() {
        let pids = vec![std::process::id()];
        let listener = TcpListener::bind("127.0.0.1:0").expect("a listener");
        let address = listener.local_addr().expect("an address");
        let nowhere = "127.0.0.1:1".parse().expect("an address");
        let suspects = [
            Suspect { name: "n1".to_owned(), pids, addresses: [nowhere, nowhere] },
            Suspect { name: "n2".to_owned(), pids: vec![], addresses: [nowhere, address] },
        ];
        let found = || find(&suspects).expect("a list of sockets").into_iter().map(|link| link.to_string());
        assert_eq!(found().count(), 0, "who listens is not connected");
        let stream = TcpStream::connect(address).expect("a connection");
        assert!(found().eq(["n1→n2"]));
        drop(stream);
        assert_eq!(found().count(), 0);
    }
}
