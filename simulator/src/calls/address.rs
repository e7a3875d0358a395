//! Addresses of sockets in the memory of a program.

use super::error;
use crate::kernel::{Kernel, Reply};
use nix::{errno::Errno, libc::*};
use std::net::{IpAddr, SocketAddr};

impl Kernel {
    /// Reads a `struct sockaddr` of some length. Returns `None` for AF_UNSPEC.
    pub(super) fn address(&self, [address, length]: [u64; 2], is_v6: bool) -> Reply<Option<SocketAddr>> {
        let bytes = self.memory.bytes(address, (length as u32).min(24) as usize)?;
        let (&[family, _, high, low], rest) = bytes.split_first_chunk().ok_or(Errno::EINVAL)?;
        let ip = match i32::from(family) {
            AF_UNSPEC => return Ok(None),
            AF_INET => rest.first_chunk::<4>().filter(|_| rest.len() >= 12).map(|ip| IpAddr::from(*ip)),
            AF_INET6 if is_v6 => rest.last_chunk::<16>().filter(|_| rest.len() == 20).map(|ip| IpAddr::from(*ip)),
            _ => return error(EAFNOSUPPORT),
        };
        Ok(Some((ip.ok_or(Errno::EINVAL)?.to_canonical(), u16::from_be_bytes([high, low])).into()))
    }

    /// Writes a `struct sockaddr` as far as it fits, and its whole length. The address 0 declines both.
    pub(super) fn put_address(&self, [address, length]: [u64; 2], value: Option<SocketAddr>, is_v6: bool) -> Reply<()> {
        let port = value.map_or(0, |value| value.port()).to_be_bytes();
        let v6 = |ip: [u8; 16]| [&[AF_INET6 as u8, 0], &port[..], &[0; 4], &ip, &[0; 4]].concat();
        let bytes = match value.map(|value| value.ip()) {
            _ if address == 0 => return Ok(()),
            None => Vec::new(),
            Some(IpAddr::V6(ip)) => v6(ip.octets()),
            Some(IpAddr::V4(ip)) if is_v6 => v6(ip.to_ipv6_mapped().octets()),
            Some(IpAddr::V4(ip)) => [&[AF_INET as u8, 0], &port[..], &ip.octets(), &[0; 8]].concat(),
        };
        self.put_sized([address, length], &bytes)
    }

    pub(super) fn put_sized(&self, [address, length]: [u64; 2], bytes: &[u8]) -> Reply<()> {
        let room = usize::try_from(self.memory.int(length)?).map_err(|_| Errno::EINVAL)?;
        self.memory.put(address, &bytes[..room.min(bytes.len())])?;
        Ok(self.memory.put_int(length, bytes.len() as i32)?)
    }
}
