//! Configures network interfaces, in the network namespace of this thread.

use nix::libc;
use std::{
    ffi::CStr,
    fs::File,
    io, mem,
    net::Ipv4Addr,
    os::fd::{AsRawFd, FromRawFd},
};

/// Returns the index of an interface.
pub fn index(name: &CStr) -> io::Result<i32> {
    // SAFETY: the function only reads the name, which ends with a null byte.
    match unsafe { libc::if_nametoindex(name.as_ptr()) } {
        0 => Err(io::Error::last_os_error()),
        index => Ok(index.cast_signed()),
    }
}

/// Opens a socket for rtnetlink(7).
pub fn open_netlink() -> io::Result<File> {
    // SAFETY: this call takes three numbers.
    let socket = unsafe { libc::socket(libc::AF_NETLINK, libc::SOCK_RAW | libc::SOCK_CLOEXEC, libc::NETLINK_ROUTE) };
    check(socket)?;
    // SAFETY: the socket was just opened, and nothing else owns it.
    Ok(unsafe { File::from_raw_fd(socket) })
}

pub fn set_host_name(name: &str) -> io::Result<()> {
    // SAFETY: the kernel reads only the bytes of the name.
    check(unsafe { libc::sethostname(name.as_ptr().cast(), name.len()) })
}

#[derive(Clone, Copy)]
pub enum Setting {
    /// Creates the interface for a file of the TUN driver, with these flags.
    Tun(libc::c_int),
    Flags(libc::c_int),
    Address(Ipv4Addr),
    Mask(Ipv4Addr),
    Broadcast(Ipv4Addr),
}

/// Changes a setting of the interface with this name, through any socket or through a file of the TUN driver.
pub fn configure(file: &impl AsRawFd, name: &str, setting: Setting) -> io::Result<()> {
    // SAFETY: the structure consists of integers, for which zero is a valid value.
    let mut interface: libc::ifreq = unsafe { mem::zeroed() };
    for (to, from) in interface.ifr_name.iter_mut().zip(name.bytes()) {
        *to = from as libc::c_char;
    }
    match setting {
        Setting::Tun(flags) | Setting::Flags(flags) => interface.ifr_ifru.ifru_flags = flags as libc::c_short,
        Setting::Address(ip) | Setting::Mask(ip) | Setting::Broadcast(ip) => {
            let sin_addr = libc::in_addr { s_addr: u32::from(ip).to_be() };
            let sin_family = libc::AF_INET as libc::sa_family_t;
            let address = libc::sockaddr_in { sin_family, sin_port: 0, sin_addr, sin_zero: [0; 8] };
            // SAFETY: both structures have the same size. The kernel reads this one as the family says.
            interface.ifr_ifru.ifru_addr = unsafe { mem::transmute::<libc::sockaddr_in, libc::sockaddr>(address) };
        }
    }
    let request = match setting {
        Setting::Tun(_) => libc::TUNSETIFF,
        Setting::Flags(_) => libc::SIOCSIFFLAGS,
        Setting::Address(_) => libc::SIOCSIFADDR,
        Setting::Mask(_) => libc::SIOCSIFNETMASK,
        Setting::Broadcast(_) => libc::SIOCSIFBRDADDR,
    };
    // SAFETY: for these requests, the kernel reads and writes only the structure, which lives until the call returns.
    check(unsafe { libc::ioctl(file.as_raw_fd(), request, &mut interface) })
}

/// Lets a TUN device pass packets without checksums, and up to 64 KiB of a TCP connection as one packet.
pub fn offload(device: &File) -> io::Result<()> {
    // SAFETY: this request takes a number.
    check(unsafe { libc::ioctl(device.as_raw_fd(), libc::TUNSETOFFLOAD, libc::TUN_F_CSUM | libc::TUN_F_TSO4) })
}

fn check(result: libc::c_int) -> io::Result<()> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}
