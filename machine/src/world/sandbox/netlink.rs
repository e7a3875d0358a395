//! Creates network interfaces and routes through netlink. `rtnetlink(7)` describes the messages.

use nix::libc;
use std::{
    fs::File,
    io::{self, Read, Write},
    net::Ipv4Addr,
    os::fd::AsRawFd,
};

/// The attribute of a virtual cable that describes its other end.
const VETH_INFO_PEER: u16 = 1;
/// A message begins with its length, type, flags and two numbers that only matter if several are under way. An answer
/// continues with the error.
const HEADER_BYTES: usize = 16;
/// The hardware address of both ends of a cable, so that each accepts what the other one sends to itself.
const CABLE_ADDRESS: [u8; 6] = [2, 0, 0, 0, 0, 1];

/// Creates a bridge in this network namespace. `index` identifies it, and must not belong to another interface.
pub(super) fn create_bridge(name: &str, index: i32) -> io::Result<()> {
    let kind = attribute(libc::IFLA_INFO_KIND, b"bridge");
    create(&[interface(index, libc::IFF_UP), named(name), attribute(libc::IFLA_LINKINFO, &kind)].concat())
}

/// Creates a virtual cable from a new port of a bridge to a new interface in another network namespace, which has to be
/// started there.
pub(super) fn connect(bridge: i32, namespace: &File, name: &str) -> io::Result<()> {
    let place = attribute(libc::IFLA_NET_NS_FD, &namespace.as_raw_fd().to_ne_bytes());
    let peer = attribute(VETH_INFO_PEER, &[interface(0, 0), named(name), place].concat());
    let kind = attribute(libc::IFLA_INFO_KIND, b"veth");
    let cable = [kind, attribute(libc::IFLA_INFO_DATA, &peer)].concat();
    let master = attribute(libc::IFLA_MASTER, &bridge.to_ne_bytes());
    create(&[interface(0, libc::IFF_UP), master, attribute(libc::IFLA_LINKINFO, &cable)].concat())
}

/// Creates a virtual cable between two network namespaces; `None` is this one. `index` identifies both ends, and must not
/// belong to another interface. The ends have to be started.
pub(super) fn create_cable(index: i32, namespaces: [Option<&File>; 2]) -> io::Result<()> {
    let [here, there] = namespaces.map(|namespace| {
        let place = namespace.map(|file| attribute(libc::IFLA_NET_NS_FD, &file.as_raw_fd().to_ne_bytes()));
        let (name, address) = (format!("direct{index}"), attribute(libc::IFLA_ADDRESS, &CABLE_ADDRESS));
        [interface(index, libc::IFF_NOARP), named(&name), address, place.unwrap_or_default()].concat()
    });
    let kind = attribute(libc::IFLA_INFO_KIND, b"veth");
    let cable = [kind, attribute(libc::IFLA_INFO_DATA, &attribute(VETH_INFO_PEER, &there))].concat();
    create(&[here, attribute(libc::IFLA_LINKINFO, &cable)].concat())
}

/// Removes an interface from this network namespace.
pub(super) fn remove(index: i32) -> io::Result<()> {
    request(libc::RTM_DELLINK, 0, &interface(index, 0))
}

/// Returns the description of an interface (`struct ifinfomsg`). With the index 0, the kernel chooses one.
fn interface(index: i32, flags: libc::c_int) -> Vec<u8> {
    // Multicast is switched off, so that a program that uses all interfaces sends none past the switch.
    [0, index, flags, flags | libc::IFF_MULTICAST].map(i32::to_ne_bytes).concat()
}

fn named(name: &str) -> Vec<u8> {
    attribute(libc::IFLA_IFNAME, name.as_bytes())
}

/// Returns an attribute: its length, its type and its value, filled up to a multiple of four bytes.
fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let length = 4 + value.len();
    let mut bytes = [&(length as u16).to_ne_bytes()[..], &kind.to_ne_bytes(), value].concat();
    bytes.resize(length.next_multiple_of(4), 0);
    bytes
}

fn create(interface: &[u8]) -> io::Result<()> {
    request(libc::RTM_NEWLINK, libc::NLM_F_CREATE | libc::NLM_F_EXCL, interface)
}

fn request(kind: u16, flags: libc::c_int, body: &[u8]) -> io::Result<()> {
    Socket::open()?.request(kind, flags, body)
}

/// A connection to the part of the kernel that manages a network namespace.
pub(in crate::world) struct Socket(File);

impl Socket {
    /// Connects to the network namespace of this thread.
    pub fn open() -> io::Result<Socket> {
        whitewater_linux::interface::open_netlink().map(Socket)
    }

    /// Starts an interface.
    pub fn start(&self, index: i32) -> io::Result<()> {
        self.request(libc::RTM_NEWLINK, 0, &interface(index, libc::IFF_UP))
    }

    /// Lets packets for an address leave through the interface with this index, or lets them no longer do so. `source` is
    /// the sender's address.
    pub fn set_route(&self, source: Ipv4Addr, target: Ipv4Addr, index: i32, exists: bool) -> io::Result<()> {
        self.set_range_route(source, (target, 32), index, exists)
    }

    /// Lets multicasts and broadcasts leave through the interface with this index. With a default route, a program would
    /// wait for hosts outside of the sandbox, such as name servers, and not fail at once.
    pub fn route_groups(&self, source: Ipv4Addr, index: i32) -> io::Result<()> {
        let ranges = [(Ipv4Addr::new(224, 0, 0, 0), 4), (Ipv4Addr::BROADCAST, 32)];
        ranges.into_iter().try_for_each(|range| self.set_range_route(source, range, index, true))
    }

    fn set_range_route(
        &self,
        source: Ipv4Addr,
        (target, bits): (Ipv4Addr, u8),
        index: i32,
        exists: bool,
    ) -> io::Result<()> {
        let (kind, flags) = if exists {
            (libc::RTM_NEWROUTE, libc::NLM_F_CREATE | libc::NLM_F_REPLACE)
        } else {
            (libc::RTM_DELROUTE, 0)
        };
        let (table, protocol) = (libc::RT_TABLE_MAIN, libc::RTPROT_STATIC);
        // `struct rtmsg`.
        let route =
            [libc::AF_INET as u8, bits, 0, 0, table, protocol, libc::RT_SCOPE_LINK, libc::RTN_UNICAST, 0, 0, 0, 0];
        let addresses = [(libc::RTA_DST, target), (libc::RTA_PREFSRC, source)];
        let addresses = addresses.map(|(kind, address)| attribute(kind, &address.octets())).concat();
        self.request(kind, flags, &[&route[..], &addresses, &attribute(libc::RTA_OIF, &index.to_ne_bytes())].concat())
    }

    /// Sends a request to the kernel, and waits until it is carried out.
    fn request(&self, kind: u16, flags: libc::c_int, body: &[u8]) -> io::Result<()> {
        let mut socket = &self.0;
        let flags = (libc::NLM_F_REQUEST | libc::NLM_F_ACK | flags) as u16;
        let length = (HEADER_BYTES + body.len()) as u32;
        let header = [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &flags.to_ne_bytes(), &[0; 8]].concat();
        socket.write_all(&[&header, body].concat())?;
        let mut answer = [0; 4096];
        let length = socket.read(&mut answer)?;
        let error = answer[..length].get(HEADER_BYTES..).and_then(|rest| rest.first_chunk()).copied();
        match error.map(i32::from_ne_bytes) {
            Some(0) => Ok(()),
            Some(error) => Err(io::Error::from_raw_os_error(-error)),
            None => Err(io::ErrorKind::InvalidData.into()),
        }
    }
}
