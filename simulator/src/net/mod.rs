//! The sockets of all hosts, and the packets between them.
//!
//! A packet to the sender's own host arrives at once, as on Linux. Any other one takes a random time, and then reaches its
//! host directly or appears on the sender's device. IPv6 has only the address `::1`.

mod delivery;
mod diagnosis;
mod flow;
mod interface;
mod list;
mod netlink;
mod socket;
mod splice;

pub use diagnosis::SocketQuery;
pub use interface::{Address, DEVICE, Interface, LOOPBACK, Traffic};
pub use list::{Identity, Listed, TcpState};
pub use netlink::{Netlink, Refused, Request};
pub use socket::{BACKLOG_MAX, EPHEMERAL_PORTS, Family, Options};
pub use splice::Joint;

use crate::{clock::NEVER, tcp::Packet};
use rand::rngs::Xoshiro256PlusPlus;
use rustc_hash::FxHashMap;
use socket::Socket;
use std::{
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

/// The sizes of buffers that a socket reports by default, and the most that a program may ask for. Only the size of the
/// buffer for received datagrams has an effect.
pub const DATAGRAM_BUFFER_BYTES: usize = 212_992;
pub const STREAM_RECEIVE_BYTES: usize = 131_072;
pub const STREAM_SEND_BYTES: usize = 16_384;
pub const BUFFER_BYTES_MAX: usize = 4 << 20;

pub type HostId = usize;
pub type SocketId = u64;

pub struct Network {
    /// The true time of the simulation, in ns.
    pub now: i64,
    pub hosts: Vec<Host>,
    /// The owners of the sockets and devices that have news, each with the events of poll(2).
    pub news: Vec<(u64, i16)>,
    sockets: FxHashMap<SocketId, Socket>,
    /// By their time, and then in the order of their creation.
    events: BTreeMap<(i64, u64), Event>,
    /// The last number that a socket or an event was given.
    serial: u64,
    pub rng: Xoshiro256PlusPlus,
    /// The packets that wait for their release, by their source and their destination.
    held: BTreeMap<[SocketAddr; 2], Vec<(HostId, Packet)>>,
    /// By the number of the splicer.
    pub moved: FxHashMap<u16, splice::Moved>,
    /// If packets are recorded: those that the timeline lacks, each with its time.
    pub captured: Option<Vec<(i64, Vec<u8>)>>,
}

#[derive(Default)]
pub struct Host {
    /// The address, and the owner of the device.
    pub device: Option<(Ipv4Addr, u64)>,
    /// The packets that can be read from the device.
    pub outbox: VecDeque<Vec<u8>>,
    /// The hosts that this one reaches without its device.
    pub direct: BTreeMap<IpAddr, Way>,
    pub checksum_errors: u64,
    loopback_traffic: Traffic,
    device_traffic: Traffic,
    pub tcp_traffic: Traffic,
    pub udp_traffic: Traffic,
    /// The sockets that are bound to each port.
    ports: BTreeMap<u16, Vec<SocketId>>,
    ports_drawn: u32,
    /// By the local and the remote address.
    connections: FxHashMap<[SocketAddr; 2], SocketId>,
    /// When the last packet to each address arrives. Later ones do not overtake it.
    busy_until: BTreeMap<IpAddr, i64>,
}

#[derive(Clone, Copy)]
pub struct Way {
    pub host: HostId,
    /// If not, only mere acknowledgements take it.
    pub takes_all: bool,
    /// The source and the destination with which packets arrive.
    pub ends: [Ipv4Addr; 2],
}

#[derive(Clone)]
enum Event {
    /// A packet has spent its time on the way from this host.
    Passage(HostId, Packet),
    Arrival(HostId, Packet),
    Timer(SocketId),
}

impl Host {
    pub fn address(&self) -> Option<IpAddr> {
        self.device.map(|(address, _)| address.into())
    }

    fn owns(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.address() == Some(ip)
    }

    fn is_neighbour(&self, ip: IpAddr) -> bool {
        matches!((self.device, ip), (Some((own, _)), IpAddr::V4(ip)) if own.octets()[..2] == ip.octets()[..2])
    }

    fn is_broadcast(&self, ip: IpAddr) -> bool {
        matches!(ip, IpAddr::V4(v4) if v4.is_broadcast() || self.is_neighbour(ip) && v4.octets()[2..] == [255; 2])
    }

    fn is_group(&self, ip: IpAddr) -> bool {
        ip.is_multicast() || self.is_broadcast(ip)
    }

    /// Returns the address from which this host sends to another one, if it has a route.
    fn source_for(&self, ip: IpAddr) -> Option<IpAddr> {
        match ip {
            IpAddr::V6(_) => ip.is_loopback().then_some(ip),
            _ if ip.is_loopback() => Some(Ipv4Addr::LOCALHOST.into()),
            _ => self.address().filter(|_| self.is_neighbour(ip) || self.is_group(ip)),
        }
    }
}

impl Network {
    pub fn new(rng: Xoshiro256PlusPlus) -> Network {
        Network {
            now: 0,
            hosts: Vec::new(),
            news: Vec::new(),
            sockets: FxHashMap::default(),
            events: BTreeMap::new(),
            serial: 0,
            rng,
            held: BTreeMap::new(),
            moved: FxHashMap::default(),
            captured: None,
        }
    }

    pub fn host_at(&self, address: Ipv4Addr) -> Option<HostId> {
        self.hosts.iter().position(|host| host.address() == Some(address.into()))
    }

    /// Returns when [`Network::advance`] has work.
    pub fn due(&self) -> i64 {
        self.events.first_key_value().map_or(NEVER, |((time, _), _)| *time)
    }

    pub fn advance(&mut self) {
        while let Some(first) = self.events.first_entry().filter(|first| first.key().0 <= self.now) {
            match first.remove_entry() {
                (_, Event::Passage(from, packet)) => self.pass(from, packet),
                (_, Event::Arrival(host, packet)) => self.arrive(host, packet),
                ((time, _), Event::Timer(socket)) => self.expire(socket, time),
            }
        }
    }

    fn schedule(&mut self, time: i64, event: Event) {
        self.serial += 1;
        self.events.insert((time, self.serial), event);
    }

    pub fn socket(&mut self, id: SocketId) -> &mut Socket {
        self.sockets.get_mut(&id).expect("a socket exists until it is closed")
    }
}
