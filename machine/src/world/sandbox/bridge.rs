//! A kernel bridge between the nodes, to measure what the sandbox costs. Each node gets another device and a second
//! address, to which the bridge leads. Faults have no effect there.

use super::{namespace::Namespace, netlink, tun};
use crate::net::Subnet;
use std::{io, net::Ipv4Addr};

/// The index of the bridge of the first subnet, which is higher than that of any other interface.
const INDEX: i32 = 10_000;

/// The devices at the bridge have the 24 leading bits of their addresses in common, so they take precedence over those at
/// the switch, which have 16.
const MASK: Ipv4Addr = Ipv4Addr::new(255, 255, 255, 0);

/// A bridge, which is removed when it is dropped.
pub(super) struct Bridge {
    index: i32,
}

impl Bridge {
    /// Connects the clients and each of the nodes with a new bridge.
    pub fn open<'a>(subnet: Subnet, nodes: impl Iterator<Item = &'a Namespace>) -> io::Result<Bridge> {
        let Subnet(number) = subnet;
        let (name, index) = (format!("bridge{number}"), INDEX + i32::from(number));
        netlink::create_bridge(&name, index)?;
        let bridge = Bridge { index };
        tun::set_address(&name, Bridge::address(subnet.clients()), MASK)?;
        for (position, namespace) in nodes.enumerate() {
            netlink::connect(index, namespace.file(), "eth1")?;
            let address = Bridge::address(subnet.node(position));
            namespace.run(move || tun::set_address("eth1", address, MASK))?;
        }
        Ok(bridge)
    }

    /// Returns the address at which the bridge leads to the device that has this address at the switch.
    pub fn address(at_switch: Ipv4Addr) -> Ipv4Addr {
        let [a, b, _, host] = at_switch.octets();
        Ipv4Addr::new(a, b, 2, host)
    }
}

impl Drop for Bridge {
    fn drop(&mut self) {
        let _ = netlink::remove(self.index);
    }
}
