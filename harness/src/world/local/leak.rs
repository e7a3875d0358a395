//! Detects nodes that are connected to each other without a proxy. A cut would not affect such a connection, so no
//! verdict that relies on the cut would be valid.
//!
//! The kernel lists all TCP sockets (`/proc/net/tcp`), and the sockets of each process (`/proc/PID/fd`). If a node has
//! a socket whose remote address is one at which another node listens, the two are connected directly: connections
//! through a proxy are opened by this process.

use crate::history::Link;
use simulator::guest;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    net::{Ipv4Addr, SocketAddr, SocketAddrV4},
};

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
    let sockets = if guest::is_inside() { None } else { Some(established(&fs::read_to_string("/proc/net/tcp")?)) };
    let peers = |pid| match &sockets {
        Some(sockets) => inodes(pid).iter().filter_map(|inode| sockets.get(inode).copied()).collect(),
        None => guest::peers(pid),
    };
    let mut leaks = BTreeSet::new();
    for from in suspects {
        for remote in from.pids.iter().copied().flat_map(peers) {
            let to = suspects.iter().find(|to| to.name != from.name && to.addresses.contains(&remote));
            leaks.extend(to.map(|to| Link { from: from.name.clone(), to: to.name.clone() }));
        }
    }
    Ok(leaks)
}

/// Returns the remote address of each established connection, by the inode of its socket.
fn established(table: &str) -> BTreeMap<u64, SocketAddr> {
    const ESTABLISHED: &str = "01";
    let connection = |line: &str| {
        let mut fields = line.split_ascii_whitespace();
        let (remote, state) = (fields.nth(2)?, fields.next()?);
        // Most connections on a busy machine are closed ones, so these are skipped early.
        (state == ESTABLISHED).then_some(())?;
        Some((fields.nth(5)?.parse().ok()?, address(remote)?))
    };
    table.lines().skip(1).filter_map(connection).collect()
}

/// Parses an address such as `0100007F:1F90`: an IPv4 address as an integer in the machine's byte order, and a port.
fn address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let ip = Ipv4Addr::from(u32::from_str_radix(ip, 16).ok()?.to_ne_bytes());
    Some(SocketAddrV4::new(ip, u16::from_str_radix(port, 16).ok()?).into())
}

fn inodes(pid: u32) -> Vec<u64> {
    let Ok(entries) = fs::read_dir(format!("/proc/{pid}/fd")) else { return Vec::new() };
    let targets = entries.flatten().filter_map(|entry| fs::read_link(entry.path()).ok());
    targets.filter_map(|target| target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()).collect()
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
