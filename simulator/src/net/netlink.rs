//! Answers the questions of rtnetlink(7) about the interfaces, addresses and routes of a host.

use super::{
    Host,
    interface::{Address, Interface, Route, Traffic},
};
use crate::linux::{Plain, Unpadded};
use linux_raw_sys::netlink::{ifaddrmsg, ifinfomsg, nlmsgerr, nlmsghdr, rtattr, rtmsg, rtnl_link_stats};
use nix::{errno::Errno, libc::*};
use std::net::IpAddr;

/// Messages and attributes begin at multiples of this.
const ALIGNMENT: usize = 4;
/// So many messages of a list fit into the buffer of 4 KiB that programs often have.
const MESSAGES_PER_DATAGRAM: usize = 16;

/// The state of a socket of the family `AF_NETLINK`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Netlink {
    /// `NETLINK_ROUTE` or `NETLINK_SOCK_DIAG`.
    pub protocol: i32,
    /// It is 0 until the socket is bound.
    pub port: u32,
    pub groups: u32,
}

/// A request would change the network of its host.
pub enum Refused {
    Change,
    /// The end of a socket.
    Destruction,
}

pub struct Request<'a> {
    pub(super) header: nlmsghdr,
    pub(super) body: &'a [u8],
}

/// A message without its header.
pub struct Message {
    pub(super) kind: u16,
    pub(super) body: Vec<u8>,
}

pub type Answer = Result<Vec<Message>, Errno>;

impl Message {
    fn new(kind: u16, fixed_part: &impl Unpadded) -> Message {
        Message { kind, body: fixed_part.as_bytes().to_vec() }
    }

    fn add(&mut self, kind: u16, value: &[u8]) {
        let header = rtattr { rta_len: (size_of::<rtattr>() + value.len()) as u16, rta_type: kind };
        self.body.extend(header.as_bytes());
        self.body.extend(value);
        self.body.resize(self.body.len().next_multiple_of(ALIGNMENT), 0);
    }

    fn add_name(&mut self, kind: u16, name: &str) {
        self.add(kind, format!("{name}\0").as_bytes());
    }

    fn add_ip(&mut self, kind: u16, ip: IpAddr) {
        match ip {
            IpAddr::V4(ip) => self.add(kind, &ip.octets()),
            IpAddr::V6(ip) => self.add(kind, &ip.octets()),
        }
    }
}

impl Request<'_> {
    /// Returns the requests in one datagram.
    pub fn split(mut bytes: &[u8]) -> Vec<Request<'_>> {
        let mut requests = Vec::new();
        while let Some(header) = nlmsghdr::from_prefix(bytes)
            && let Some(body) = bytes.get(size_of::<nlmsghdr>()..header.nlmsg_len as usize)
        {
            requests.push(Request { header, body });
            bytes = bytes.get((header.nlmsg_len as usize).next_multiple_of(ALIGNMENT)..).unwrap_or_default();
        }
        requests
    }

    fn has(&self, flags: i32) -> bool {
        i32::from(self.header.nlmsg_flags) & flags != 0
    }

    pub(super) fn is_dump(&self) -> bool {
        self.has(NLM_F_DUMP)
    }

    /// Answers a request of `NETLINK_ROUTE`.
    pub fn answer(&self, host: &Host) -> Result<Answer, Refused> {
        let body = self.body;
        Ok(match self.header.nlmsg_type {
            // `ip link` probes the kernel with a change of no interface.
            RTM_NEWLINK if !self.has(NLM_F_CREATE) && find_link(host, body).is_err() => Err(Errno::ENODEV),
            // Each kind of object has four types in a row: new, delete, get and set.
            kind if kind >= RTM_NEWLINK && kind % 4 != RTM_GETLINK % 4 => return Err(Refused::Change),
            kind if self.is_dump() => dump(host, kind, body.first().copied().unwrap_or_default().into()),
            RTM_GETLINK => find_link(host, body).map(|link| vec![link]),
            RTM_GETROUTE => find_route(host, body).map(|route| vec![route]),
            _ => Err(Errno::EOPNOTSUPP),
        })
    }

    /// Returns the datagrams that carry an answer to the socket with this port.
    pub fn datagrams(&self, answer: Answer, port: u32) -> Vec<Vec<u8>> {
        let encode = |Message { kind, body }: &Message, flags: i32| {
            let header = nlmsghdr {
                nlmsg_len: (size_of::<nlmsghdr>() + body.len()) as u32,
                nlmsg_type: *kind,
                nlmsg_flags: flags as u16,
                nlmsg_seq: self.header.nlmsg_seq,
                nlmsg_pid: port,
            };
            [header.as_bytes(), body].concat()
        };
        let status =
            |error| encode(&Message::new(NLMSG_ERROR as u16, &nlmsgerr { error, msg: self.header }), NLM_F_CAPPED);
        let mut datagrams = Vec::new();
        match answer {
            Err(error) => datagrams.push(status(-(error as i32))),
            Ok(messages) if self.is_dump() => {
                for part in messages.chunks(MESSAGES_PER_DATAGRAM) {
                    datagrams.push(part.iter().flat_map(|message| encode(message, NLM_F_MULTI)).collect());
                }
                datagrams.push(encode(&Message::new(NLMSG_DONE as u16, &0_i32), NLM_F_MULTI));
            }
            Ok(messages) => {
                datagrams.extend(messages.iter().map(|message| encode(message, 0)));
                datagrams.extend(self.has(NLM_F_ACK).then(|| status(0)));
            }
        }
        datagrams
    }
}

fn dump(host: &Host, kind: u16, family: i32) -> Answer {
    let is_wanted = |ip| ![AF_INET, AF_INET6].contains(&family) || family == family_of(ip).into();
    Ok(match kind {
        RTM_GETLINK => {
            host.interfaces().into_iter().map(|interface| link(interface, host.traffic(interface))).collect()
        }
        RTM_GETADDR => host.addresses().into_iter().filter(|it| is_wanted(it.prefix.ip)).map(address).collect(),
        RTM_GETROUTE => host.routes().into_iter().filter(|it| is_wanted(it.source)).map(route).collect(),
        // No interface uses ARP.
        RTM_GETNEIGH => Vec::new(),
        _ => return Err(Errno::EOPNOTSUPP),
    })
}

/// Returns the value of an attribute of a request whose fixed part is a `T`.
fn attribute<T>(body: &[u8], kind: u16) -> Option<&[u8]> {
    let mut rest = body.get(size_of::<T>()..)?;
    loop {
        let header = rtattr::from_prefix(rest)?;
        let value = rest.get(size_of::<rtattr>()..header.rta_len.into())?;
        if header.rta_type == kind {
            return Some(value);
        }
        rest = rest.get(usize::from(header.rta_len).next_multiple_of(ALIGNMENT)..)?;
    }
}

fn find_link(host: &Host, body: &[u8]) -> Result<Message, Errno> {
    let index = ifinfomsg::from_prefix(body).ok_or(Errno::EINVAL)?.ifi_index;
    let name = attribute::<ifinfomsg>(body, IFLA_IFNAME).and_then(|name| name.split(|byte| *byte == 0).next());
    let is_meant = |it: &Interface| if index > 0 { it.index == index } else { Some(it.name.as_bytes()) == name };
    let interface = host.interfaces().into_iter().find(is_meant).ok_or(Errno::ENODEV)?;
    Ok(link(interface, host.traffic(interface)))
}

fn find_route(host: &Host, body: &[u8]) -> Result<Message, Errno> {
    let bytes = attribute::<rtmsg>(body, RTA_DST).ok_or(Errno::EINVAL)?;
    let ip = <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
    host.route_to(ip.map_err(|_| Errno::EINVAL)?).map(route).ok_or(Errno::ENETUNREACH)
}

fn family_of(ip: IpAddr) -> u8 {
    (if ip.is_ipv4() { AF_INET } else { AF_INET6 }) as u8
}

fn link(interface: Interface, Traffic { received, sent }: Traffic) -> Message {
    let fixed_part = ifinfomsg {
        ifi_type: interface.hardware,
        ifi_index: interface.index,
        ifi_flags: interface.flags as u32,
        ..Plain::zeroed()
    };
    let counters = rtnl_link_stats {
        rx_packets: received.packets as u32,
        rx_bytes: received.bytes as u32,
        tx_packets: sent.packets as u32,
        tx_bytes: sent.bytes as u32,
        ..Plain::zeroed()
    };
    let mut message = Message::new(RTM_NEWLINK, &fixed_part);
    message.add_name(IFLA_IFNAME, interface.name);
    message.add(IFLA_TXQLEN, interface.queue_length.as_bytes());
    message.add(IFLA_OPERSTATE, &[IF_OPER_UNKNOWN as u8]);
    message.add(IFLA_MTU, interface.mtu.as_bytes());
    message.add(IFLA_GROUP, 0_u32.as_bytes());
    message.add(IFLA_STATS, counters.as_bytes());
    if !interface.hardware_address.is_empty() {
        message.add(IFLA_ADDRESS, interface.hardware_address);
        message.add(IFLA_BROADCAST, interface.hardware_address);
    }
    message
}

fn address(Address { interface, prefix, broadcast }: Address) -> Message {
    let fixed_part = ifaddrmsg {
        ifa_family: family_of(prefix.ip),
        ifa_prefixlen: prefix.length,
        ifa_flags: IFA_F_PERMANENT as u8,
        ifa_scope: if prefix.ip.is_loopback() { RT_SCOPE_HOST } else { RT_SCOPE_UNIVERSE },
        ifa_index: interface.index as u32,
    };
    let mut message = Message::new(RTM_NEWADDR, &fixed_part);
    message.add_ip(IFA_ADDRESS, prefix.ip);
    if prefix.ip.is_ipv4() {
        message.add_ip(IFA_LOCAL, prefix.ip);
        message.add_name(IFA_LABEL, interface.name);
    }
    if let Some(broadcast) = broadcast {
        message.add_ip(IFA_BROADCAST, broadcast.into());
    }
    message
}

fn route(Route { interface, destination, source, kind, origin }: Route) -> Message {
    // The answer to a question for one address has no origin, and names the main table.
    let is_listed = origin != RTPROT_UNSPEC;
    let is_local = is_listed && kind == RTN_LOCAL;
    let table = if is_local { RT_TABLE_LOCAL } else { RT_TABLE_MAIN };
    let scope = if is_local { RT_SCOPE_HOST } else { RT_SCOPE_LINK };
    let fixed_part = rtmsg {
        rtm_family: family_of(source),
        rtm_dst_len: destination.length,
        rtm_table: table,
        rtm_protocol: origin,
        rtm_scope: if is_listed && source.is_ipv4() { scope } else { RT_SCOPE_UNIVERSE },
        rtm_type: kind,
        rtm_flags: if is_listed { 0 } else { RTM_F_CLONED },
        ..Plain::zeroed()
    };
    let mut message = Message::new(RTM_NEWROUTE, &fixed_part);
    message.add(RTA_TABLE, u32::from(table).as_bytes());
    message.add_ip(RTA_DST, destination.ip);
    message.add_ip(RTA_PREFSRC, source);
    message.add(RTA_OIF, interface.index.as_bytes());
    message
}
