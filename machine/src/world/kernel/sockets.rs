//! The TCP connections of a process, on the real kernel.

use std::{
    collections::BTreeMap,
    fs,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
};

/// Returns the local and the remote address of each connection that a process has established over IPv4.
pub(super) fn of(pid: u32) -> Vec<[SocketAddr; 2]> {
    let inodes = inodes(pid);
    let tables = ["tcp", "tcp6"].map(|name| fs::read_to_string(format!("/proc/{pid}/net/{name}")).unwrap_or_default());
    let all = BTreeMap::from_iter(tables.iter().flat_map(|table| established(table)));
    inodes.iter().filter_map(|inode| all.get(inode).copied()).collect()
}

/// Returns the addresses of each established connection in a table of the kernel, by the inode of its socket.
pub(super) fn established(table: &str) -> BTreeMap<u64, [SocketAddr; 2]> {
    const ESTABLISHED: &str = "01";
    let connection = |line: &str| {
        let mut fields = line.split_ascii_whitespace();
        let (local, remote, state) = (fields.nth(1)?, fields.next()?, fields.next()?);
        // Most connections on a busy machine are closed ones, so these are skipped early.
        (state == ESTABLISHED).then_some(())?;
        Some((fields.nth(5)?.parse().ok()?, [address(local)?, address(remote)?]))
    };
    table.lines().skip(1).filter_map(connection).collect()
}

/// Parses an address such as `0100007F:1F90`: the IP address as integers in the machine's byte order, and a port. Java
/// reaches IPv4 through sockets for IPv6.
fn address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..ip.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(ip.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(bytes) {
        Ok(bytes) => Ipv4Addr::from(bytes),
        Err(bytes) => Ipv6Addr::from(<[u8; 16]>::try_from(bytes).ok()?).to_ipv4_mapped()?,
    };
    Some((ip, u16::from_str_radix(port, 16).ok()?).into())
}

pub(super) fn inodes(pid: u32) -> Vec<u64> {
    let Ok(entries) = fs::read_dir(format!("/proc/{pid}/fd")) else { return Vec::new() };
    let targets = entries.flatten().filter_map(|entry| fs::read_link(entry.path()).ok());
    targets.filter_map(|target| target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()).collect()
}
