//! The crate `libc`, and what it lacks.

#![allow(non_upper_case_globals, reason = "the numbers of the calls have their names from C")]

pub use nix::libc::*;

pub const SYS_io_pgetevents: i64 = 333;

crate::linux::layouts!(Unpadded:
    stat = 144,
    user_regs_struct = 216,
);
crate::linux::layouts!(Plain:
    epoll_event = 12,
    user_fpregs_struct = 512,
);
