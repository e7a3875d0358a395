//! The requests of netdevice(7) and the messages of netlink(7), with which programs ask for their network interfaces.

use super::{address::encode_v4, error};
use crate::{
    kernel::{Kernel, Reply, Stop},
    linux::{Plain, Pointer, field},
    net::{Address, Family, Host, Interface, LOOPBACK, Netlink, Refused, Request, SocketId, SocketQuery},
};
use nix::{errno::Errno, libc::*};
use std::{
    mem::offset_of,
    net::{IpAddr, Ipv4Addr, SocketAddrV4},
    ops::RangeInclusive,
};

/// The requests of ioctl(2) for interfaces and routes.
pub const REQUESTS: RangeInclusive<u64> = SIOCADDRT..=0x89ff;
const CHANGE: Stop = Stop::Unsupported("to change an interface, an address or a route");

impl From<Refused> for Stop {
    fn from(refused: Refused) -> Stop {
        match refused {
            Refused::Change => CHANGE,
            Refused::Destruction => Stop::Unsupported("to destroy a socket (SOCK_DESTROY)"),
        }
    }
}

/// Returns the place of the union in an `ifreq`. Each request gives it another type.
fn value_of<T>(request: Pointer<ifreq>) -> Pointer<T> {
    request.cast::<u8>().element(offset_of!(ifreq, ifr_ifru)).cast()
}

fn name_of(interface: Interface) -> [u8; IFNAMSIZ] {
    std::array::from_fn(|index| interface.name.as_bytes().get(index).copied().unwrap_or(0))
}

fn addresses_v4(host: &Host) -> impl Iterator<Item = (Ipv4Addr, Address)> + use<> {
    host.addresses().into_iter().filter_map(|address| match address.prefix.ip {
        IpAddr::V4(ip) => Some((ip, address)),
        IpAddr::V6(_) => None,
    })
}

impl Kernel {
    /// Returns the host of the current thread.
    pub(super) fn network_host(&mut self) -> &Host {
        let host = self.thread().host;
        &self.network().hosts[host]
    }

    pub(super) fn interface_at(&mut self, index: i32) -> Result<Interface, Errno> {
        self.network_host().interfaces().into_iter().find(|interface| interface.index == index).ok_or(Errno::ENODEV)
    }

    /// The name ends at the first null byte, if it has one.
    pub(super) fn interface_named(&mut self, name: &[u8]) -> Result<Interface, Errno> {
        let name = name.split(|byte| *byte == 0).next();
        self.network_host().interfaces().into_iter().find(|it| Some(it.name.as_bytes()) == name).ok_or(Errno::ENODEV)
    }

    pub(super) fn control_interface(&mut self, command: u64, request: Pointer<ifreq>) -> Reply {
        let memory = self.memory;
        match command {
            SIOCGIFCONF => self.list_addresses(request.cast())?,
            SIOCGIFNAME => {
                let interface = self.interface_at(memory.read(value_of(request))?)?;
                memory.write(request.cast(), &name_of(interface))?;
            }
            SIOCADDRT | SIOCDELRT => return Err(CHANGE),
            _ => {
                let interface = self.interface_named(&memory.read::<[u8; IFNAMSIZ]>(request.cast())?)?;
                self.describe_interface(interface, command, request)?;
            }
        }
        Ok(0)
    }

    fn describe_interface(&mut self, interface: Interface, command: u64, request: Pointer<ifreq>) -> Reply<()> {
        let memory = self.memory;
        let found = addresses_v4(self.network_host()).find(|(_, address)| address.interface == interface);
        let (ip, address) = found.expect("each interface has an address of IPv4");
        let write_ip = |ip| memory.write(value_of(request), &encode_v4(SocketAddrV4::new(ip, 0)));
        match command {
            SIOCGIFINDEX => memory.write(value_of(request), &interface.index)?,
            SIOCGIFFLAGS => memory.write(value_of(request), &(interface.flags as c_short))?,
            SIOCGIFMTU => memory.write(value_of(request), &interface.mtu)?,
            SIOCGIFTXQLEN => memory.write(value_of(request), &interface.queue_length)?,
            SIOCGIFMETRIC => memory.write(value_of(request), &0_i32)?,
            SIOCGIFMAP => memory.write(value_of(request), &[0_u8; size_of::<__c_anonymous_ifru_map>()])?,
            SIOCGIFHWADDR => {
                memory.write(value_of(request), &sockaddr { sa_family: interface.hardware, ..Plain::zeroed() })?
            }
            SIOCGIFADDR | SIOCGIFDSTADDR => write_ip(ip)?,
            SIOCGIFNETMASK => write_ip(address.prefix.mask())?,
            SIOCGIFBRDADDR => write_ip(address.broadcast.unwrap_or(Ipv4Addr::UNSPECIFIED))?,
            // A program that has created a network namespace starts its loopback interface, which is always up here.
            SIOCSIFFLAGS
                if interface == LOOPBACK && memory.read::<c_short>(value_of(request))? & IFF_UP as i16 != 0 => {}
            SIOCSIFFLAGS | SIOCSIFADDR | SIOCSIFDSTADDR | SIOCSIFBRDADDR | SIOCSIFNETMASK | SIOCSIFMTU
            | SIOCSIFNAME | SIOCSIFHWADDR | SIOCSIFTXQLEN | SIOCDIFADDR => return Err(CHANGE),
            // These are the requests of drivers, such as SIOCETHTOOL.
            _ => return error(EOPNOTSUPP),
        }
        Ok(())
    }

    /// Without a buffer, only the needed size is returned.
    fn list_addresses(&mut self, request: Pointer<ifconf>) -> Reply<()> {
        let memory = self.memory;
        let length = field!(request, ifconf.ifc_len);
        let buffer = memory.read(field!(request, ifconf.ifc_ifcu).cast::<u64>())?;
        let mut addresses = Vec::from_iter(addresses_v4(self.network_host()));
        if let Some(entries) = Pointer::<ifreq>::new(buffer).non_null() {
            addresses.truncate(memory.read(length)?.max(0) as usize / size_of::<ifreq>());
            for (position, (ip, address)) in addresses.iter().enumerate() {
                let entry = entries.element(position);
                memory.write(entry.cast(), &name_of(address.interface))?;
                memory.write(value_of(entry), &encode_v4(SocketAddrV4::new(*ip, 0)))?;
            }
        }
        Ok(memory.write(length, &((addresses.len() * size_of::<ifreq>()) as i32))?)
    }

    /// Binds a netlink socket, unless it is bound. The port 0 lets the kernel choose.
    pub(super) fn bind_netlink(&mut self, id: SocketId, mut netlink: Netlink, port: u32) -> Netlink {
        if netlink.port == 0 {
            // No message goes from one program to another, so two sockets may have the same port.
            netlink.port = if port == 0 { self.thread().pid as u32 } else { port };
        }
        self.network().socket(id).family = Family::Netlink(netlink);
        netlink
    }

    pub(super) fn send_netlink(&mut self, id: SocketId, netlink: Netlink, requests: &[u8]) -> Reply {
        let netlink = self.bind_netlink(id, netlink, 0);
        let host = self.network().socket(id).host;
        for request in Request::split(requests) {
            let answer = if netlink.protocol == NETLINK_ROUTE {
                request.answer(&self.network().hosts[host])?
            } else {
                SocketQuery::of(&request)?.and_then(|query| {
                    let sockets = self.network().list(host, query.family, query.is_stream);
                    query.answer(sockets, |owner| self.identify(owner))
                })
            };
            self.network().send_from_kernel(id, request.datagrams(answer, netlink.port));
        }
        Ok(requests.len() as i64)
    }
}
