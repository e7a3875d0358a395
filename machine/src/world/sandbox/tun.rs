//! TUN devices: network interfaces whose packets a program reads and writes.

use super::{Obstacle, obstacle::CREATE_DEVICE};
use nix::libc;
use std::{
    fs::{self, File, OpenOptions},
    io,
    net::Ipv4Addr,
    os::unix::fs::OpenOptionsExt,
};
use whitewater_linux::interface::{Setting, configure, offload};

pub(super) const DEVICE: &str = "/dev/net/tun";
const MASK: Ipv4Addr = Ipv4Addr::new(255, 255, 0, 0);

/// Settings of a network, below `/proc/sys/net`. IPv6 would add packets that no node has sent, such as router
/// solicitations. The others keep TCP's timers from dominating how long nodes need to recover from lost packets. Kernels
/// before 6.15 lack some of them. Without `rp_filter`, the kernel accepts a packet whose answer takes another way.
const SETTINGS: [(&str, &str); 5] = [
    ("ipv6/conf/default/disable_ipv6", "1"),
    ("ipv4/tcp_rto_min_us", "20000"),
    ("ipv4/tcp_rto_max_ms", "1000"),
    ("ipv4/conf/all/rp_filter", "0"),
    ("ipv4/conf/default/rp_filter", "0"),
];

/// Creates a device in the network namespace of this thread. Its network has the 16 leading bits of its address. The
/// device passes long packets whole and without checksums. Reading from it does not block.
pub(in crate::world) fn open(name: &str, address: Ipv4Addr) -> io::Result<File> {
    for (setting, value) in SETTINGS {
        let _missing = fs::write(format!("/proc/sys/net/{setting}"), value);
    }
    let device = open_driver()?;
    let flags = libc::IFF_TUN | libc::IFF_NO_PI | libc::IFF_VNET_HDR;
    configure(&device, name, Setting::Tun(flags))?;
    offload(&device)?;
    set_address(name, address, MASK)?;
    Ok(device)
}

/// Gives an interface in the network namespace of this thread an address, and starts it.
pub(super) fn set_address(name: &str, address: Ipv4Addr, mask: Ipv4Addr) -> io::Result<()> {
    let socket = std::net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    configure(&socket, name, Setting::Address(address))?;
    configure(&socket, name, Setting::Mask(mask))?;
    configure(&socket, name, Setting::Broadcast(address | !mask))?;
    configure(&socket, name, Setting::Flags(libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_MULTICAST))
}

/// Finds out whether this user may use the driver.
pub(in crate::world) fn check_driver() -> Result<(), Obstacle> {
    open_driver().map(drop).map_err(|error| Obstacle::new(CREATE_DEVICE, error))
}

/// Opens the driver, which refuses only a user who must not use it at all.
fn open_driver() -> io::Result<File> {
    OpenOptions::new().read(true).write(true).custom_flags(libc::O_NONBLOCK).open(DEVICE)
}

/// Starts the loopback device in the network namespace of this thread.
pub(super) fn start_loopback() -> io::Result<()> {
    let socket = std::net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    configure(&socket, "lo", Setting::Flags(libc::IFF_UP | libc::IFF_RUNNING))
}
