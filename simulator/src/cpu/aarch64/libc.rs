//! The crate `libc`, and what it lacks.

#![allow(non_upper_case_globals, reason = "the numbers of the calls have their names from C")]

pub use nix::libc::*;

pub const SYS_io_pgetevents: i64 = 292;
/// Only x86-64 has this flag.
pub const MAP_32BIT: i32 = 0;

/// Gives numbers to the calls that this processor lacks. No program can ask for one, because Linux reads only 32 bits. A
/// filter also sees only those, and they are negative.
macro_rules! absent {
    ($($call:ident)*) => {
        #[allow(non_camel_case_types)]
        enum Absent { $($call),* }
        $(pub const $call: i64 = i64::MAX - Absent::$call as i64 - 1;)*
    };
}

absent!(
    SYS__sysctl SYS_access SYS_alarm SYS_arch_prctl SYS_chmod SYS_chown SYS_creat SYS_dup2 SYS_epoll_create
    SYS_epoll_wait SYS_eventfd SYS_fork SYS_futimesat SYS_getdents SYS_getpgrp SYS_inotify_init SYS_ioperm SYS_iopl
    SYS_lchown SYS_link SYS_lstat SYS_mkdir SYS_mknod SYS_modify_ldt SYS_open SYS_pause SYS_pipe SYS_poll SYS_readlink
    SYS_rename SYS_rmdir SYS_select SYS_signalfd SYS_stat SYS_symlink SYS_sysfs SYS_time SYS_unlink SYS_uselib
    SYS_ustat SYS_utime SYS_utimes SYS_vfork
);

crate::linux::layouts!(Unpadded:
    stat = 128,
    user_regs_struct = 272,
);
crate::linux::layouts!(Plain:
    epoll_event = 16,
);
