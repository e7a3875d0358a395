//! The ID of a node's boot. Programs trust data that they have not synced only while this ID stays the same.

use crate::{seed, world::kernel::kernel};
use std::{io, net::Ipv4Addr};

pub(super) struct BootIds {
    address: Ipv4Addr,
    seed: u64,
}

impl BootIds {
    pub fn new(name: &str, address: Ipv4Addr, seed: u64) -> BootIds {
        BootIds { address, seed: seed::derive(seed, &format!("boot/{name}")) }
    }

    /// Gives the node the ID of a boot. Like that of Linux, it is a UUID of version 4.
    pub fn set(&self, number: u64) -> io::Result<()> {
        let half = |name| format!("{:016x}", seed::derive(self.seed, &format!("{number}/{name}")));
        let hex = half("high") + &half("low");
        let id = format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..]);
        kernel().set_boot_id(self.address, &id)
    }
}
