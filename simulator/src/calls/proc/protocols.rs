//! The files of `/proc/net` with the counters of protocols, the multicast groups, and the netlink sockets of a host.

use super::network::hexadecimal;
use crate::{
    kernel::Kernel,
    linux::Tid,
    net::{Family, HostId, Netlink, TcpState, Traffic},
};
use nix::libc::{NETLINK_ROUTE, NETLINK_SOCK_DIAG};
use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr},
};

const NETLINK_HEAD: &str = "sk               Eth Pid        Groups   Rmem     Wmem     Dump  Locks    Drops    Inode\n";
/// The group of which each interface is a member.
const ALL_HOSTS: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 1);

impl Kernel {
    pub(super) fn socket_counts(&mut self, tid: Tid, host: HostId, family: Family) -> Option<String> {
        let [tcp, udp] = [true, false].map(|is_stream| self.network().list(host, family, is_stream).len());
        if family == Family::V6 {
            return Some(format!("TCP6: inuse {tcp}\nUDP6: inuse {udp}\nRAW6: inuse 0\n"));
        }
        let unix = self.unix_sockets(tid)?.lines().skip(1).count();
        let all = unix + self.network().sockets_of(host).count();
        let streams = self.network().sockets_of(host).filter(|socket| socket.is_stream()).count();
        Some(format!(
            "sockets: used {all}\nTCP: inuse {tcp} orphan 0 tw 0 alloc {streams} mem 0\nUDP: inuse {udp} mem 0\nRAW: inuse 0\n"
        ))
    }

    /// Returns the text of `snmp`, with only the counters that the simulator has. Tools find them by their names.
    pub(super) fn protocol_counters(&mut self, host: HostId) -> String {
        let states = self.network().sockets_of(host).filter(|socket| socket.is_stream()).map(|it| it.tcp_state());
        let established = states.filter(|state| [TcpState::Established, TcpState::CloseWait].contains(state)).count();
        let host = &self.network().hosts[host];
        let [tcp, udp] = [host.tcp_traffic, host.udp_traffic];
        let received = tcp.received.packets + udp.received.packets;
        let sent = tcp.sent.packets + udp.sent.packets;
        let both_ways = |traffic: Traffic| format!("{} {}", traffic.received.packets, traffic.sent.packets);
        format!(
            "Ip: Forwarding DefaultTTL InReceives OutRequests\nIp: 2 64 {received} {sent}\n\
             Tcp: CurrEstab InSegs OutSegs\nTcp: {established} {}\n\
             Udp: InDatagrams OutDatagrams\nUdp: {}\n",
            both_ways(tcp),
            both_ways(udp)
        )
    }

    /// Returns the text of `igmp`. Sockets join their groups on the last interface, which has the route to them.
    pub(super) fn groups(&mut self, host: HostId) -> String {
        let interfaces = self.network().hosts[host].interfaces();
        let mut text = "Idx\tDevice    : Count Querier\tGroup    Users Timer\tReporter\n".to_owned();
        for interface in &interfaces {
            let mut users = BTreeMap::from([(IpAddr::from(ALL_HOSTS), 1)]);
            if interfaces.last() == Some(interface) {
                for group in self.network().sockets_of(host).flat_map(|socket| &socket.options.groups) {
                    *users.entry(*group).or_default() += 1;
                }
            }
            text += &format!("{}\t{:10}: {:5}      V3\n", interface.index, interface.name, users.len());
            for (group, users) in users.into_iter().rev() {
                text += &format!("\t\t\t\t{} {users:5} 0:00000000\t\t0\n", hexadecimal(group));
            }
        }
        text
    }

    /// Lists the kernel's socket for each protocol, and then the bound ones of programs.
    pub(super) fn netlink_sockets(&mut self, host: HostId) -> String {
        let line = |Netlink { protocol, port, groups }, unread: usize, inode: u64| {
            format!(
                "0000000000000000 {protocol:<3} {port:<10} {groups:08x} {unread:<8} 0        0     2        0        {inode}\n"
            )
        };
        let mut text = NETLINK_HEAD.to_owned();
        for protocol in [NETLINK_ROUTE, NETLINK_SOCK_DIAG] {
            text += &line(Netlink { protocol, port: 0, groups: 0 }, 0, 0);
        }
        let bound = self.network().sockets_of(host).filter_map(|socket| match socket.family {
            Family::Netlink(netlink) if netlink.port != 0 => Some((netlink, socket.unread(), socket.owner)),
            _ => None,
        });
        for (netlink, unread, owner) in Vec::from_iter(bound) {
            text += &line(netlink, unread, self.identify(owner).inode);
        }
        text
    }
}
