//! The files of `/proc/net`, with the interfaces, routes and sockets of a host. Tools read them by columns.

use crate::{
    kernel::{FileId, Inode, Kernel},
    linux::Tid,
    net::{Family, Host, HostId, Identity, Listed, Traffic},
};
use nix::libc::{RTF_HOST, RTF_UP, RTN_UNICAST};
use std::{
    fs::{self, File},
    net::{IpAddr, SocketAddr},
    os::{
        fd::OwnedFd,
        unix::{fs::MetadataExt, net::UnixDatagram},
    },
};

const DEVICES_HEAD: &str = "Inter-|   Receive                                                |  Transmit\n \
    face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed\n";
const ROUTES_HEAD: &str = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";
const SOCKETS_HEAD: &str = "st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode";
/// IPv6 has only `::1`, on the loopback interface.
const V6_ADDRESSES: &str = "00000000000000000000000000000001 01 80 10 80       lo\n";
const V6_GROUPS: &str = "1    lo              ff020000000000000000000000000001     1 0000000C 0\n\
    1    lo              ff010000000000000000000000000001     1 00000008 0\n";
const V6_ROUTES: &str = "00000000000000000000000000000001 80 00000000000000000000000000000000 00 \
    00000000000000000000000000000000 00000000 00000002 00000000 80200001       lo\n";

/// Linux prints each four bytes of an address as a number in the byte order of the CPU.
pub(super) fn hexadecimal(ip: IpAddr) -> String {
    let bytes = match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    bytes.as_chunks().0.iter().map(|word| format!("{:08X}", u32::from_ne_bytes(*word))).collect()
}

fn endpoint(address: Option<SocketAddr>, family: Family) -> String {
    let ip = match address.map(|address| address.ip()) {
        Some(IpAddr::V4(ip)) if family == Family::V6 => ip.to_ipv6_mapped().into(),
        ip => ip.unwrap_or(family.unspecified()),
    };
    format!("{}:{:04X}", hexadecimal(ip), address.map_or(0, |address| address.port()))
}

fn devices(host: &Host) -> String {
    let mut text = DEVICES_HEAD.to_owned();
    for interface in host.interfaces() {
        let Traffic { received, sent } = host.traffic(interface);
        let [received, sent] =
            [received, sent].map(|it| format!("{:8} {:7}{}", it.bytes, it.packets, "    0".repeat(6)));
        text += &format!("{:>6}:{received} {sent}\n", interface.name);
    }
    text
}

fn routes(host: &Host) -> String {
    let mut text = ROUTES_HEAD.to_owned();
    for route in host.routes().into_iter().filter(|route| route.kind == RTN_UNICAST) {
        let flags = if route.destination.length == 32 { RTF_UP | RTF_HOST } else { RTF_UP };
        let [destination, mask] = [route.destination.ip, route.destination.mask().into()].map(hexadecimal);
        text += &format!("{}\t{destination}\t00000000\t{flags:04X}\t0\t0\t0\t{mask}\t0\t0\t0\n", route.interface.name);
    }
    text
}

fn sockets_head(family: Family) -> String {
    match family {
        Family::V6 => format!("  sl  {:38}{:38}{SOCKETS_HEAD}\n", "local_address", "remote_address"),
        _ => format!("  sl  local_address rem_address   {SOCKETS_HEAD}\n"),
    }
}

impl Kernel {
    pub(super) fn file_of_network(&mut self, tid: Tid, name: &str) -> Option<String> {
        let host = self.threads.get(&tid)?.host;
        let family = if name.ends_with('6') { Family::V6 } else { Family::V4 };
        Some(match name {
            "dev" => devices(&self.network().hosts[host]),
            "route" => routes(&self.network().hosts[host]),
            "if_inet6" => V6_ADDRESSES.to_owned(),
            "ipv6_route" => V6_ROUTES.to_owned(),
            "tcp" | "tcp6" => self.ip_sockets(host, family, true),
            "udp" | "udp6" => self.ip_sockets(host, family, false),
            "unix" => self.unix_sockets(tid)?,
            "netlink" => self.netlink_sockets(host),
            "sockstat" | "sockstat6" => self.socket_counts(tid, host, family)?,
            "snmp" => self.protocol_counters(host),
            "igmp" => self.groups(host),
            "igmp6" => V6_GROUPS.to_owned(),
            // No interface has multicast addresses of Ethernet.
            "dev_mcast" => String::new(),
            // Programs can open no such sockets, and no interface uses ARP.
            "raw" | "raw6" | "udplite" | "udplite6" => sockets_head(family),
            "arp" => "IP address       HW type     Flags       HW address            Mask     Device\n".to_owned(),
            _ => return None,
        })
    }

    fn ip_sockets(&mut self, host: HostId, family: Family, is_stream: bool) -> String {
        let mut text = sockets_head(family);
        for (position, socket) in self.network().list(host, family, is_stream).into_iter().enumerate() {
            let Listed { local, peer, state, unacknowledged, unread, owner, .. } = socket;
            let [local, peer] = [Some(local), peer].map(|address| endpoint(address, family));
            let Identity { user, inode } = self.identify(owner);
            let details = if is_stream { "20 0 0 10 -1" } else { "0" };
            text += &format!(
                "{position:4}: {local} {peer} {:02X} {unacknowledged:08X}:{unread:08X} 00:00000000 00000000 {user:5}        0 \
                 {inode} 1 0000000000000000 {details}\n",
                state as u8
            );
        }
        text
    }

    /// A connection has no file before it is accepted, and after it is closed. Its user and its inode are then 0.
    pub(in crate::calls) fn identify(&mut self, owner: Option<FileId>) -> Identity {
        let status = owner.and_then(|file| self.file(file).duplicate.metadata().ok());
        let user = status.as_ref().map_or(0, MetadataExt::uid);
        Identity { user, inode: status.map_or(0, |status| self.inodes.number(Inode::from(&status))) }
    }

    /// Returns the list of the real kernel, without its addresses and numbers, and in the order of creation.
    pub(super) fn unix_sockets(&mut self, tid: Tid) -> Option<String> {
        let real = String::from_utf8_lossy(&fs::read(format!("/proc/{tid}/net/unix")).ok()?).into_owned();
        let device = File::from(OwnedFd::from(UnixDatagram::unbound().ok()?)).metadata().ok()?.dev();
        let (head, lines) = real.split_once('\n')?;
        let mut sockets = Vec::from_iter(lines.lines().filter_map(UnixSocket::parse));
        // The numbers of inodes rise on each CPU, and a simulation stays on one.
        sockets.sort();
        let mut text = format!("{head}\n");
        for UnixSocket { inode, state, path } in sockets {
            let inode = if inode == 0 { 0 } else { self.inodes.number(Inode { device, number: inode }) };
            text += format!("0000000000000000: 00000002 {state} {inode:5} {path}").trim_end();
            text.push('\n');
        }
        Some(text)
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct UnixSocket<'a> {
    /// It is 0 for a connection that is not accepted yet.
    inode: u64,
    /// The columns for the protocol, the flags, the type and the state.
    state: String,
    path: &'a str,
}

impl UnixSocket<'_> {
    fn parse(line: &str) -> Option<UnixSocket<'_>> {
        let [_, _, protocol, flags, kind, state, rest] = Vec::from_iter(line.splitn(7, ' '))[..] else { return None };
        let rest = rest.trim_start();
        let (inode, path) = rest.split_once(' ').unwrap_or((rest, ""));
        Some(UnixSocket { inode: inode.parse().ok()?, state: [protocol, flags, kind, state].join(" "), path })
    }
}
