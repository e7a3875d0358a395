//! The ID of a node's boot. Programs trust data that they have not synced only while this ID stays the same.

use crate::{seed, world::kernel::kernel};
use std::{
    io,
    net::Ipv4Addr,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

/// The boots of one node.
pub(super) struct Boots {
    address: Ipv4Addr,
    seed: u64,
    count: AtomicU64,
}

impl Boots {
    pub fn new(name: &str, address: Ipv4Addr, seed: u64) -> Boots {
        Boots { address, seed: seed::derive(seed, &format!("boot/{name}")), count: AtomicU64::new(0) }
    }

    /// Gives the node a new ID. Like that of Linux, it is a UUID of version 4.
    pub fn add(&self) -> io::Result<()> {
        let number = self.count.fetch_add(1, Relaxed);
        let half = |name| format!("{:016x}", seed::derive(self.seed, &format!("{number}/{name}")));
        let hex = half("high") + &half("low");
        let id = format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..]);
        kernel().set_boot_id(self.address, &id)
    }
}
