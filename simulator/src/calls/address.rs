//! Addresses of sockets in the memory of a program.

use super::error;
use crate::{
    kernel::{Kernel, Reply},
    linux::{Buffer, Plain, ResultBuffer, Unpadded},
    net::Family,
};
use linux_raw_sys::netlink::sockaddr_nl;
use nix::{errno::Errno, libc::*};
use std::{
    mem::offset_of,
    net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4},
};

pub fn encode_v4(address: SocketAddrV4) -> sockaddr_in {
    sockaddr_in {
        sin_family: AF_INET as sa_family_t,
        sin_port: address.port().to_be(),
        sin_addr: in_addr { s_addr: address.ip().to_bits().to_be() },
        ..Plain::zeroed()
    }
}

fn encode_ip(address: SocketAddr, family: Family) -> Vec<u8> {
    let ip = match address {
        SocketAddr::V4(address) if family == Family::V4 => return encode_v4(address).as_bytes().to_vec(),
        SocketAddr::V4(address) => address.ip().to_ipv6_mapped(),
        SocketAddr::V6(address) => *address.ip(),
    };
    let address = sockaddr_in6 {
        sin6_family: AF_INET6 as sa_family_t,
        sin6_port: address.port().to_be(),
        sin6_addr: in6_addr { s6_addr: ip.octets() },
        ..Plain::zeroed()
    };
    address.as_bytes().to_vec()
}

impl Kernel {
    /// Reads a structure of which a program has to give at least so many bytes. The others are zero.
    pub(super) fn read_at_least<T: Plain>(&self, buffer: Buffer, least: usize) -> Reply<T> {
        if buffer.length < least {
            return error(EINVAL);
        }
        let mut bytes = self.memory.read_array(buffer.start, buffer.length.min(size_of::<T>()))?;
        bytes.resize(size_of::<T>(), 0);
        Ok(T::from_prefix(&bytes).expect("the bytes have the size of the structure"))
    }

    /// Reads an address for a socket of IPv4 or IPv6. Returns `None` for AF_UNSPEC.
    pub(super) fn read_address(&self, buffer: Buffer, family: Family) -> Reply<Option<SocketAddr>> {
        let header: sockaddr = self.read_at_least(buffer, size_of::<sa_family_t>())?;
        match i32::from(header.sa_family) {
            AF_UNSPEC => Ok(None),
            AF_INET => {
                let address: sockaddr_in = self.read_at_least(buffer, size_of::<sockaddr_in>())?;
                let ip = Ipv4Addr::from_bits(u32::from_be(address.sin_addr.s_addr));
                Ok(Some(SocketAddr::new(ip.into(), u16::from_be(address.sin_port))))
            }
            AF_INET6 if family == Family::V6 => {
                let address: sockaddr_in6 = self.read_at_least(buffer, offset_of!(sockaddr_in6, sin6_scope_id))?;
                let ip = IpAddr::from(address.sin6_addr.s6_addr).to_canonical();
                Ok(Some(SocketAddr::new(ip, u16::from_be(address.sin6_port))))
            }
            _ => error(EAFNOSUPPORT),
        }
    }

    /// Writes the address of a peer. That of a netlink socket is always the kernel.
    pub(super) fn write_peer(&self, place: ResultBuffer, peer: Option<SocketAddr>, family: Family) -> Reply<()> {
        match (family, peer) {
            (Family::Netlink(_), _) => self.write_netlink_address(place, 0, 0),
            (_, Some(peer)) => self.write_sized(place, &encode_ip(peer, family)),
            (_, None) => self.write_sized(place, &[]),
        }
    }

    pub(super) fn write_own_address(&self, place: ResultBuffer, local: SocketAddr, family: Family) -> Reply<()> {
        match family {
            Family::Netlink(netlink) => self.write_netlink_address(place, netlink.port, netlink.groups),
            Family::V4 | Family::V6 => self.write_sized(place, &encode_ip(local, family)),
        }
    }

    fn write_netlink_address(&self, place: ResultBuffer, port: u32, groups: u32) -> Reply<()> {
        let address = sockaddr_nl { nl_family: AF_NETLINK as sa_family_t, nl_pad: 0, nl_pid: port, nl_groups: groups };
        self.write_sized(place, address.as_bytes())
    }

    /// Returns how many bytes a buffer has.
    pub(super) fn room_in(&self, place: ResultBuffer) -> Reply<usize> {
        Ok(usize::try_from(self.memory.read(place.length)?.cast_signed()).map_err(|_| Errno::EINVAL)?)
    }

    /// Writes the bytes as far as they fit, and their whole length.
    pub(super) fn write_sized(&self, place: ResultBuffer, bytes: &[u8]) -> Reply<()> {
        self.memory.write_array(place.start, &bytes[..self.room_in(place)?.min(bytes.len())])?;
        Ok(self.memory.write(place.length, &(bytes.len() as u32))?)
    }
}
