//! The types that can be copied from and to the memory of another process.

use linux_raw_sys::netlink;
use nix::libc::*;
use std::{mem, ptr, slice};

/// A type with the layout of a structure of the kernel.
///
/// # Safety
/// Each pattern of bits must be a valid value.
pub unsafe trait Plain: Copy {
    fn zeroed() -> Self {
        // SAFETY: each pattern of bits is valid.
        unsafe { mem::zeroed() }
    }

    /// Decodes the first bytes. Returns `None` if there are too few.
    fn from_prefix(bytes: &[u8]) -> Option<Self> {
        // SAFETY: the slice has enough bytes, and each pattern of bits is valid.
        (bytes.len() >= size_of::<Self>()).then(|| unsafe { bytes.as_ptr().cast::<Self>().read_unaligned() })
    }
}

/// A plain type without gaps between or after its fields. Rust leaves gaps undefined, so they would differ between runs.
///
/// # Safety
/// Each byte must belong to a field.
pub unsafe trait Unpadded: Plain {
    fn as_bytes(&self) -> &[u8] {
        // SAFETY: all bytes are initialized.
        unsafe { slice::from_raw_parts(ptr::from_ref(self).cast(), size_of::<Self>()) }
    }
}

// SAFETY: an array has only the bytes of its elements.
unsafe impl<T: Plain, const N: usize> Plain for [T; N] {}
// SAFETY: as above.
unsafe impl<T: Unpadded, const N: usize> Unpadded for [T; N] {}

/// Implements the traits for each type, and checks at compile time that it has the size that the kernel uses.
/// Some types of the C library have another one, such as `sigset_t`.
macro_rules! layouts {
    (Plain: $($type:ty = $bytes:literal,)*) => {$(
        const _: () = assert!(size_of::<$type>() == $bytes);
        // SAFETY: the lists have only integers, raw pointers, and structures of those.
        unsafe impl $crate::linux::Plain for $type {}
    )*};
    (Unpadded: $($type:ty = $bytes:literal,)*) => {$(
        $crate::linux::layouts!(Plain: $type = $bytes,);
        // SAFETY: the sizes of the fields of each listed type add up to its size.
        unsafe impl $crate::linux::Unpadded for $type {}
    )*};
}
pub(crate) use layouts;

layouts!(Unpadded:
    u8 = 1, i16 = 2, u16 = 2, i32 = 4, u32 = 4, i64 = 8, u64 = 8, usize = 8,
);

// Files.
layouts!(Unpadded:
    super::aio::io_event = 32,
    iocb = 64,
    iovec = 16,
    pollfd = 8,
    sembuf = 6,
    statfs64 = 120,
    statx = 256,
);
layouts!(Plain:
    flock = 32,
);

// Time.
layouts!(Unpadded:
    itimerspec = 32,
    itimerval = 32,
    timespec = 16,
    timeval = 16,
);
layouts!(Plain:
    sigevent = 64,
);

// Sockets.
layouts!(Unpadded:
    cmsghdr = 16,
    ip_mreq = 8,
    linger = 8,
    sockaddr = 16,
    sockaddr_in = 16,
    sockaddr_in6 = 28,
    netlink::ifaddrmsg = 8,
    netlink::ifinfomsg = 16,
    netlink::nlmsgerr = 20,
    netlink::nlmsghdr = 16,
    netlink::rtattr = 4,
    netlink::rtmsg = 12,
    netlink::rtnl_link_stats = 96,
    netlink::sockaddr_nl = 12,
);
layouts!(Plain:
    ifreq = 40,
    mmsghdr = 64,
    msghdr = 56,
);

// Processes and the machine.
layouts!(Unpadded:
    rlimit = 16,
    rusage = 144,
    tms = 32,
);
layouts!(Plain:
    Elf64_Ehdr = 64,
    Elf64_Phdr = 56,
    Elf64_Shdr = 64,
    siginfo_t = 128,
    super::request::CallInfo = 80,
    super::request::SignalInfo = 128,
    super::process::TimerSignal = 128,
    sysinfo = 112,
    timex = 208,
);
