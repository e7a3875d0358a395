//! The calls that the simulator serves, each with its handler.

use super::{argument::Handler, table::Calls};
use crate::{
    cpu::libc::*,
    kernel::{Kernel, Reply},
};

macro_rules! handlers {
    ($($($call:ident)|+ => $handler:ident,)*) => {
        pub const SERVED: Calls = &[$($(($call, stringify!($call))),+),*];

        /// Runs the handler of the current call, if it has one.
        pub fn run(kernel: &mut Kernel) -> Option<Reply> {
            match kernel.call.number {
                $($($call)|+ => Some(Handler::handle(Kernel::$handler, kernel)),)*
                _ => None,
            }
        }
    };
}

handlers! {
    SYS_futex => sys_futex,

    SYS_read => sys_read,
    SYS_readv => sys_readv,
    SYS_pread64 => sys_pread64,
    SYS_preadv => sys_preadv,
    SYS_preadv2 => sys_preadv2,
    SYS_write => sys_write,
    SYS_writev => sys_writev,
    SYS_pwrite64 => sys_pwrite64,
    SYS_pwritev => sys_pwritev,
    SYS_pwritev2 => sys_pwritev2,
    SYS_recvfrom => sys_recvfrom,
    SYS_sendto => sys_sendto,

    SYS_sendfile => sys_sendfile,
    SYS_splice | SYS_copy_file_range => sys_splice,
    SYS_tee => sys_tee,
    SYS_vmsplice => sys_vmsplice,

    SYS_io_setup => sys_io_setup,
    SYS_io_destroy => sys_io_destroy,
    SYS_io_submit => sys_io_submit,
    SYS_io_cancel => sys_io_cancel,
    SYS_io_getevents => sys_io_getevents,
    SYS_io_pgetevents => sys_io_pgetevents,

    SYS_recvmsg => sys_recvmsg,
    SYS_sendmsg => sys_sendmsg,
    SYS_recvmmsg | SYS_sendmmsg => sys_sendmmsg,

    SYS_poll => sys_poll,
    SYS_ppoll => sys_ppoll,
    SYS_select => sys_select,
    SYS_pselect6 => sys_pselect6,
    SYS_epoll_create | SYS_epoll_create1 => sys_epoll_create,
    SYS_epoll_ctl => sys_epoll_ctl,
    SYS_epoll_wait => sys_epoll_wait,
    SYS_epoll_pwait => sys_epoll_pwait,
    SYS_epoll_pwait2 => sys_epoll_pwait2,

    SYS_socket => sys_socket,
    SYS_accept => sys_accept,
    SYS_accept4 => sys_accept4,
    SYS_connect => sys_connect,
    SYS_bind => sys_bind,
    SYS_listen => sys_listen,
    SYS_shutdown => sys_shutdown,
    SYS_getsockname => sys_getsockname,
    SYS_getpeername => sys_getpeername,
    SYS_setsockopt => sys_setsockopt,
    SYS_getsockopt => sys_getsockopt,

    SYS_close => sys_close,
    SYS_close_range => sys_close_range,
    SYS_dup => sys_dup,
    SYS_dup2 | SYS_dup3 => sys_dup2,
    SYS_fcntl => sys_fcntl,
    SYS_ioctl => sys_ioctl,
    SYS_eventfd => sys_eventfd,
    SYS_eventfd2 => sys_eventfd2,
    // The simulator has to see whether these fail for want of a descriptor.
    SYS_pipe | SYS_pipe2 | SYS_socketpair | SYS_memfd_create | SYS_inotify_init | SYS_inotify_init1 => perform,
    SYS_readlink => sys_readlink,
    SYS_readlinkat => sys_readlinkat,

    SYS_flock => sys_flock,
    SYS_msgsnd => sys_msgsnd,
    SYS_msgrcv => sys_msgrcv,
    SYS_semop => sys_semop,
    SYS_semtimedop => sys_semtimedop,

    SYS_open => sys_open,
    SYS_creat => sys_creat,
    SYS_openat => sys_openat,
    SYS_mkdir | SYS_mknod => sys_mkdir,
    SYS_mkdirat | SYS_mknodat => sys_mkdirat,
    SYS_symlink => sys_symlink,
    SYS_symlinkat => sys_symlinkat,
    SYS_link => sys_link,
    SYS_linkat => sys_linkat,
    SYS_unlink | SYS_rmdir => sys_unlink,
    SYS_unlinkat => sys_unlinkat,
    SYS_rename => sys_rename,
    SYS_renameat => sys_renameat,
    SYS_renameat2 => sys_renameat2,
    SYS_mount => sys_mount,
    SYS_getdents64 => sys_getdents64,

    SYS_truncate => sys_truncate,
    SYS_ftruncate => sys_ftruncate,
    SYS_fallocate => sys_fallocate,
    SYS_fsync => sys_fsync,
    SYS_fdatasync => sys_fdatasync,
    SYS_syncfs => sys_syncfs,
    SYS_sync => sys_sync,

    SYS_mmap => sys_mmap,
    SYS_msync => sys_msync,

    SYS_stat | SYS_lstat => sys_stat,
    SYS_fstat => sys_fstat,
    SYS_newfstatat => sys_newfstatat,
    SYS_statx => sys_statx,
    SYS_statfs => sys_statfs,
    SYS_fstatfs => sys_fstatfs,
    SYS_utimes | SYS_utime => sys_utimes,
    SYS_futimesat => sys_futimesat,
    SYS_utimensat => sys_utimensat,
    SYS_fchmod => sys_fchmod,

    SYS_getxattr => sys_getxattr,
    SYS_lgetxattr => sys_lgetxattr,
    SYS_fgetxattr => sys_fgetxattr,
    SYS_listxattr => sys_listxattr,
    SYS_llistxattr => sys_llistxattr,
    SYS_flistxattr => sys_flistxattr,
    SYS_setxattr => sys_setxattr,
    SYS_lsetxattr => sys_lsetxattr,
    SYS_fsetxattr => sys_fsetxattr,
    SYS_removexattr => sys_removexattr,
    SYS_lremovexattr => sys_lremovexattr,
    SYS_fremovexattr => sys_fremovexattr,

    SYS_clock_gettime => sys_clock_gettime,
    SYS_gettimeofday => sys_gettimeofday,
    SYS_time => sys_time,
    SYS_nanosleep => sys_nanosleep,
    SYS_clock_nanosleep => sys_clock_nanosleep,
    SYS_sched_yield => sys_sched_yield,
    SYS_alarm => sys_alarm,
    SYS_setitimer => sys_setitimer,
    SYS_getitimer => sys_getitimer,
    SYS_timerfd_create => sys_timerfd_create,
    SYS_timerfd_settime => sys_timerfd_settime,
    SYS_timerfd_gettime => sys_timerfd_gettime,
    SYS_timer_create => sys_timer_create,
    SYS_timer_settime => sys_timer_settime,
    SYS_timer_gettime => sys_timer_gettime,
    SYS_timer_delete => sys_timer_delete,

    SYS_kill | SYS_rt_sigqueueinfo => sys_kill,
    SYS_tkill => sys_tkill,
    SYS_tgkill | SYS_rt_tgsigqueueinfo => sys_tgkill,
    SYS_pause => sys_pause,
    SYS_rt_sigsuspend => sys_rt_sigsuspend,
    SYS_rt_sigtimedwait => sys_rt_sigtimedwait,
    SYS_signalfd4 | SYS_signalfd => sys_signalfd4,

    SYS_clone => sys_clone,
    SYS_unshare => sys_unshare,
    SYS_setns => sys_setns,
    SYS_exit => sys_exit,
    SYS_exit_group => sys_exit_group,
    SYS_wait4 => sys_wait4,
    SYS_waitid => sys_waitid,
    SYS_prctl => sys_prctl,
    SYS_ptrace => sys_ptrace,
    SYS_getrlimit => sys_getrlimit,
    SYS_setrlimit => sys_setrlimit,
    SYS_prlimit64 => sys_prlimit64,

    SYS_getrandom => sys_getrandom,
    SYS_getgroups => sys_getgroups,
    SYS_uname => sys_uname,
    SYS_sched_getaffinity => sys_sched_getaffinity,
    SYS_getcpu => sys_getcpu,
    SYS_sysinfo => sys_sysinfo,
    SYS_getrusage => sys_getrusage,
    SYS_times => sys_times,
    SYS_adjtimex => sys_adjtimex,
    SYS_clock_adjtime => sys_clock_adjtime,
    SYS_mincore => sys_mincore,
}
