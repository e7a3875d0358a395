//! TUN devices: network interfaces whose packets a program reads and writes.

use super::{Obstacle, obstacle::CREATE_DEVICE};
use nix::libc;
use simulator::guest;
use std::{
    ffi::CStr,
    fs::{self, File, OpenOptions},
    io, mem,
    net::Ipv4Addr,
    os::{fd::AsRawFd, unix::fs::OpenOptionsExt},
};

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
pub(super) fn open(name: &str, address: Ipv4Addr) -> io::Result<File> {
    if guest::is_inside() {
        return guest::open_device(address);
    }
    for (setting, value) in SETTINGS {
        let _missing = fs::write(format!("/proc/sys/net/{setting}"), value);
    }
    let device = open_driver()?;
    let flags = libc::IFF_TUN | libc::IFF_NO_PI | libc::IFF_VNET_HDR;
    configure(&device, libc::TUNSETIFF, name, Setting::Flags(flags))?;
    offload(&device)?;
    set_address(name, address, MASK)?;
    Ok(device)
}

/// Gives an interface in the network namespace of this thread an address, and starts it.
pub(super) fn set_address(name: &str, address: Ipv4Addr, mask: Ipv4Addr) -> io::Result<()> {
    let socket = std::net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    configure(&socket, libc::SIOCSIFADDR, name, Setting::Address(address))?;
    configure(&socket, libc::SIOCSIFNETMASK, name, Setting::Address(mask))?;
    configure(&socket, libc::SIOCSIFBRDADDR, name, Setting::Address(address | !mask))?;
    configure(&socket, libc::SIOCSIFFLAGS, name, Setting::Flags(libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_MULTICAST))
}

/// Returns the index of an interface in the network namespace of this thread.
#[allow(unsafe_code)]
pub(super) fn index(name: &CStr) -> io::Result<i32> {
    // SAFETY: the function only reads the name, which ends with a null byte.
    match unsafe { libc::if_nametoindex(name.as_ptr()) } {
        0 => Err(io::Error::last_os_error()),
        index => Ok(index.cast_signed()),
    }
}

/// Finds out whether this user may use the driver.
pub(super) fn check_driver() -> Result<(), Obstacle> {
    open_driver().map(drop).map_err(|error| Obstacle::new(CREATE_DEVICE, error))
}

/// Opens the driver, which refuses only a user who must not use it at all.
fn open_driver() -> io::Result<File> {
    OpenOptions::new().read(true).write(true).custom_flags(libc::O_NONBLOCK).open(DEVICE)
}

/// Starts the loopback device in the network namespace of this thread.
pub(super) fn start_loopback() -> io::Result<()> {
    let socket = std::net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?;
    configure(&socket, libc::SIOCSIFFLAGS, "lo", Setting::Flags(libc::IFF_UP | libc::IFF_RUNNING))
}

enum Setting {
    Flags(libc::c_int),
    Address(Ipv4Addr),
}

/// Changes a setting of the interface with this name. `request` must be one that takes a `struct ifreq`.
#[allow(unsafe_code)]
fn configure(file: &impl AsRawFd, request: libc::Ioctl, name: &str, setting: Setting) -> io::Result<()> {
    // SAFETY: both structures consist of integers, for which zero is a valid value.
    let (mut interface, mut address): (libc::ifreq, libc::sockaddr_in) = unsafe { mem::zeroed() };
    for (to, from) in interface.ifr_name.iter_mut().zip(name.bytes()) {
        *to = from as libc::c_char;
    }
    match setting {
        Setting::Flags(flags) => interface.ifr_ifru.ifru_flags = flags as libc::c_short,
        Setting::Address(ip) => {
            address.sin_family = libc::AF_INET as libc::sa_family_t;
            address.sin_addr.s_addr = u32::from(ip).to_be();
            // SAFETY: both structures have the same size. The kernel reads this one as the family says.
            interface.ifr_ifru.ifru_addr = unsafe { mem::transmute::<libc::sockaddr_in, libc::sockaddr>(address) };
        }
    }
    // SAFETY: the kernel reads and writes only the structure, which lives until the call returns.
    check(unsafe { libc::ioctl(file.as_raw_fd(), request, &mut interface) })
}

/// Lets the device pass packets without checksums, and up to 64 KiB of a TCP connection as one packet.
#[allow(unsafe_code)]
fn offload(device: &File) -> io::Result<()> {
    // SAFETY: this request takes a number.
    check(unsafe { libc::ioctl(device.as_raw_fd(), libc::TUNSETOFFLOAD, libc::TUN_F_CSUM | libc::TUN_F_TSO4) })
}

fn check(result: libc::c_int) -> io::Result<()> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}
