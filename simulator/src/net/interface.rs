//! The network interfaces and the routes of a host. They are those of a node in a real sandbox, where `eth0` is a TUN device.

use super::Host;
use crate::tcp::Packet;
use nix::libc::*;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Interface {
    pub index: i32,
    pub name: &'static str,
    /// The `IFF_` flags.
    pub flags: i32,
    /// The `ARPHRD_` type.
    pub hardware: u16,
    pub hardware_address: &'static [u8],
    pub mtu: i32,
    pub queue_length: i32,
}

pub const LOOPBACK: Interface = Interface {
    index: 1,
    name: "lo",
    flags: IFF_UP | IFF_LOOPBACK | IFF_RUNNING | IFF_LOWER_UP,
    hardware: ARPHRD_LOOPBACK,
    hardware_address: &[0; 6],
    mtu: 65536,
    queue_length: 1000,
};

pub const DEVICE: Interface = Interface {
    index: 2,
    name: "eth0",
    flags: IFF_UP | IFF_POINTOPOINT | IFF_RUNNING | IFF_MULTICAST | IFF_LOWER_UP,
    hardware: ARPHRD_NONE,
    hardware_address: &[],
    mtu: 1500,
    queue_length: 500,
};

/// The leading bits that the addresses of all neighbors of a device have in common.
const DEVICE_PREFIX: u8 = 16;

/// An address, with the number of its leading bits that name a network.
#[derive(Clone, Copy)]
pub struct Prefix {
    pub ip: IpAddr,
    pub length: u8,
}

impl Prefix {
    fn single(ip: IpAddr) -> Prefix {
        Prefix { ip, length: if ip.is_ipv4() { 32 } else { 128 } }
    }

    /// Returns the mask of a prefix of IPv4.
    pub fn mask(self) -> Ipv4Addr {
        debug_assert!(self.ip.is_ipv4() && (1..=32).contains(&self.length));
        Ipv4Addr::from_bits(u32::MAX << (32 - self.length))
    }
}

#[derive(Clone, Copy)]
pub struct Address {
    pub interface: Interface,
    pub prefix: Prefix,
    pub broadcast: Option<Ipv4Addr>,
}

#[derive(Clone, Copy)]
pub struct Route {
    pub interface: Interface,
    pub destination: Prefix,
    pub source: IpAddr,
    /// The `RTN_` type. Only unicast routes are in the main table.
    pub kind: u8,
    /// The `RTPROT_` origin.
    pub origin: u8,
}

/// The packets that an interface has received or sent.
#[derive(Clone, Copy, Default)]
pub struct Count {
    pub packets: u64,
    pub bytes: u64,
}

#[derive(Clone, Copy, Default)]
pub struct Traffic {
    pub received: Count,
    pub sent: Count,
}

impl Count {
    pub(super) fn add(&mut self, bytes: usize) {
        self.packets += 1;
        self.bytes += bytes as u64;
    }
}

impl Host {
    pub fn interfaces(&self) -> Vec<Interface> {
        [LOOPBACK].into_iter().chain(self.device.map(|_| DEVICE)).collect()
    }

    /// Returns the addresses of IPv4, and then that of IPv6.
    pub fn addresses(&self) -> Vec<Address> {
        let of_loopback = |ip, length| Address { interface: LOOPBACK, prefix: Prefix { ip, length }, broadcast: None };
        let mut addresses = vec![of_loopback(Ipv4Addr::LOCALHOST.into(), 8)];
        if let Some((ip, _)) = self.device {
            let prefix = Prefix { ip: ip.into(), length: DEVICE_PREFIX };
            addresses.push(Address { interface: DEVICE, prefix, broadcast: Some(ip | !prefix.mask()) });
        }
        addresses.push(of_loopback(Ipv6Addr::LOCALHOST.into(), 128));
        addresses
    }

    /// Returns the routes of the main table, and then those to the host's own addresses.
    pub fn routes(&self) -> Vec<Route> {
        let mut routes = Vec::new();
        if let Some((ip, _)) = self.device {
            let own = Prefix { ip: ip.into(), length: DEVICE_PREFIX };
            let neighbors = Prefix { ip: (ip & own.mask()).into(), ..own };
            let groups = Prefix { ip: Ipv4Addr::new(224, 0, 0, 0).into(), length: 4 };
            let all = Prefix::single(Ipv4Addr::BROADCAST.into());
            for (destination, origin) in [(neighbors, RTPROT_KERNEL), (groups, RTPROT_STATIC), (all, RTPROT_STATIC)] {
                routes.push(Route { interface: DEVICE, destination, source: own.ip, kind: RTN_UNICAST, origin });
            }
        }
        let local = |Address { interface, prefix: Prefix { ip, .. }, .. }| Route {
            interface,
            destination: Prefix::single(ip),
            source: ip,
            kind: RTN_LOCAL,
            origin: RTPROT_KERNEL,
        };
        routes.extend(self.addresses().into_iter().map(local));
        routes
    }

    /// Returns the route that a packet to this address takes.
    pub fn route_to(&self, ip: IpAddr) -> Option<Route> {
        let kind = match ip {
            _ if self.owns(ip) => RTN_LOCAL,
            _ if ip.is_multicast() => RTN_MULTICAST,
            _ if self.is_broadcast(ip) => RTN_BROADCAST,
            _ => RTN_UNICAST,
        };
        let interface = if kind == RTN_LOCAL { LOOPBACK } else { DEVICE };
        let source = self.source_for(ip)?;
        Some(Route { interface, destination: Prefix::single(ip), source, kind, origin: RTPROT_UNSPEC })
    }

    pub fn traffic(&self, interface: Interface) -> Traffic {
        if interface == LOOPBACK { self.loopback_traffic } else { self.device_traffic }
    }

    /// Returns the counters of the interface that has the packets from and to this address.
    pub(super) fn traffic_with(&mut self, ip: IpAddr) -> &mut Traffic {
        if self.owns(ip) { &mut self.loopback_traffic } else { &mut self.device_traffic }
    }

    /// Returns the counters of the protocol of a packet.
    pub(super) fn traffic_like(&mut self, packet: &Packet) -> &mut Traffic {
        if packet.header.is_some() { &mut self.tcp_traffic } else { &mut self.udp_traffic }
    }
}
