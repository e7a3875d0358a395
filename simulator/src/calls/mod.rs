//! Serves system calls. This file says which handler serves which call; `table.rs` has the calls that need none.
//!
//! # Writing a handler
//!
//! The handler of the call `x` is the method `sys_x`, in the file of its family. `poll.rs` is a short example.
//!
//! - Its parameters are those of the manual page, in their order; unused ones at the end are left out. Each has a type that
//!   implements [`Argument`](argument::Argument): an integer of the kernel's width, a `Descriptor`, a `Pointer<T>`, an
//!   `Option<Pointer<T>>` if null has a meaning, or flags (a type of `nix`, or one from `flags!`).
//! - It uses the program's memory through `self.memory`, with the structures of `libc`. `linux/plain.rs` lists them.
//! - It never blocks. It returns `Stop::Park`, and runs again from its beginning when the thread is woken, which may happen
//!   without a reason. Work that must not be repeated is noted in a variant of [`Progress`](crate::kernel::Progress).
//! - `self.perform()` lets the real kernel make the call, and `self.execute(SYS_y, registers![..])` another one.
//!   `Stop::Pass` leaves the call to the real kernel without waiting for its result, which is faster.
//! - Its result depends only on the state of the simulation, and never on the real machine.
//! - A test in `tests/` compares it with the real kernel.

#![allow(non_upper_case_globals, reason = "the numbers of the calls have their names from C")]

mod address;
mod aio;
mod appended;
pub mod argument;
mod attribute;
mod content;
mod copy;
mod descriptor;
mod directory;
mod disk;
mod epoll;
mod futex;
mod guest;
mod interface;
mod limit;
mod lock;
mod machine;
mod map;
mod message;
mod name;
mod open;
mod option;
mod poll;
mod proc;
mod process;
mod signal;
mod socket;
mod status;
mod stream;
mod sync;
mod table;
mod time;
mod timeout;
mod timer;
mod transfer;
mod used;

pub use aio::Aio;
pub use appended::Appended;
pub use disk::Disks;
pub use epoll::Epoll;
pub use futex::Waiter;
pub use limit::Limits;
pub use sync::PendingSync;
pub use table::{name, unseen};
pub use timer::{TimerId, Timers};

use crate::kernel::{Kernel, Kind, Question, Reply, Stop};
use aio::SYS_io_pgetevents;
use argument::Handler;
use nix::{errno::Errno, libc::*};

/// Returns the reply of a call that fails.
fn error<T>(code: i32) -> Reply<T> {
    Err(Stop::Error(Errno::from_raw(code)))
}

fn has(flags: u64, flag: i32) -> bool {
    flags as i32 & flag != 0
}

impl Kernel {
    /// Serves the call of the current thread, or goes on with it.
    pub fn serve(&mut self) -> Reply {
        match self.call.question {
            Question::Open { .. } => Err(Stop::Park),
            Question::Decided(result) => result.map_err(Stop::Error),
            Question::NotAsked | Question::Answered(_) => self.dispatch(),
        }
    }

    fn handle<Parameters>(&mut self, handler: impl Handler<Parameters>) -> Reply {
        handler.handle(self)
    }

    fn dispatch(&mut self) -> Reply {
        if self.used_paths.is_some() {
            self.note_path();
        }
        let [a, b, c, d, ..] = self.call.arguments;
        match self.call.number {
            SYS_futex => self.handle(Self::sys_futex),

            SYS_read => self.handle(Self::sys_read),
            SYS_readv => self.handle(Self::sys_readv),
            SYS_pread64 => self.handle(Self::sys_pread64),
            SYS_preadv => self.handle(Self::sys_preadv),
            SYS_preadv2 => self.handle(Self::sys_preadv2),
            SYS_write => self.handle(Self::sys_write),
            SYS_writev => self.handle(Self::sys_writev),
            SYS_pwrite64 => self.handle(Self::sys_pwrite64),
            SYS_pwritev => self.handle(Self::sys_pwritev),
            SYS_pwritev2 => self.handle(Self::sys_pwritev2),
            SYS_recvfrom => self.handle(Self::sys_recvfrom),
            SYS_sendto => self.handle(Self::sys_sendto),

            SYS_sendfile => self.handle(Self::sys_sendfile),
            SYS_splice | SYS_copy_file_range => self.handle(Self::sys_splice),
            SYS_tee => self.handle(Self::sys_tee),
            SYS_vmsplice => self.handle(Self::sys_vmsplice),

            SYS_io_setup => self.handle(Self::sys_io_setup),
            SYS_io_destroy => self.handle(Self::sys_io_destroy),
            SYS_io_submit => self.handle(Self::sys_io_submit),
            SYS_io_cancel => self.handle(Self::sys_io_cancel),
            SYS_io_getevents => self.handle(Self::sys_io_getevents),
            SYS_io_pgetevents => self.handle(Self::sys_io_pgetevents),

            SYS_recvmsg => self.handle(Self::sys_recvmsg),
            SYS_sendmsg => self.handle(Self::sys_sendmsg),
            SYS_recvmmsg | SYS_sendmmsg => self.handle(Self::sys_sendmmsg),

            SYS_poll => self.handle(Self::sys_poll),
            SYS_ppoll => self.handle(Self::sys_ppoll),
            SYS_select => self.handle(Self::sys_select),
            SYS_pselect6 => self.handle(Self::sys_pselect6),
            SYS_epoll_create | SYS_epoll_create1 => self.create(Kind::Epoll, 0),
            SYS_epoll_ctl => self.handle(Self::sys_epoll_ctl),
            SYS_epoll_wait => self.handle(Self::sys_epoll_wait),
            SYS_epoll_pwait => self.handle(Self::sys_epoll_pwait),
            SYS_epoll_pwait2 => self.handle(Self::sys_epoll_pwait2),

            SYS_socket => self.handle(Self::sys_socket),
            SYS_accept => self.handle(Self::sys_accept),
            SYS_accept4 => self.handle(Self::sys_accept4),
            SYS_connect => self.handle(Self::sys_connect),
            SYS_bind => self.handle(Self::sys_bind),
            SYS_listen => self.handle(Self::sys_listen),
            SYS_shutdown => self.handle(Self::sys_shutdown),
            SYS_getsockname => self.handle(Self::sys_getsockname),
            SYS_getpeername => self.handle(Self::sys_getpeername),
            SYS_setsockopt => self.handle(Self::sys_setsockopt),
            SYS_getsockopt => self.handle(Self::sys_getsockopt),

            SYS_close => self.handle(Self::sys_close),
            SYS_close_range => self.handle(Self::sys_close_range),
            SYS_dup => self.handle(Self::sys_dup),
            SYS_dup2 | SYS_dup3 => self.handle(Self::sys_dup2),
            SYS_fcntl => self.handle(Self::sys_fcntl),
            SYS_ioctl => self.handle(Self::sys_ioctl),
            SYS_eventfd => self.handle(Self::sys_eventfd),
            SYS_eventfd2 => self.handle(Self::sys_eventfd2),
            // The simulator has to see whether these fail for want of a descriptor.
            SYS_pipe | SYS_pipe2 | SYS_socketpair | SYS_memfd_create | SYS_inotify_init | SYS_inotify_init1 => {
                self.perform()
            }
            SYS_readlink => self.handle(Self::sys_readlink),
            SYS_readlinkat => self.handle(Self::sys_readlinkat),

            SYS_flock => self.handle(Self::sys_flock),
            SYS_msgsnd => self.handle(Self::sys_msgsnd),
            SYS_msgrcv => self.handle(Self::sys_msgrcv),
            SYS_semop => self.handle(Self::sys_semop),
            SYS_semtimedop => self.handle(Self::sys_semtimedop),

            SYS_open => self.handle(Self::sys_open),
            SYS_creat => self.handle(Self::sys_creat),
            SYS_openat => self.handle(Self::sys_openat),
            SYS_mkdir | SYS_mknod => self.handle(Self::sys_mkdir),
            SYS_mkdirat | SYS_mknodat => self.handle(Self::sys_mkdirat),
            SYS_symlink => self.handle(Self::sys_symlink),
            SYS_symlinkat => self.handle(Self::sys_symlinkat),
            SYS_link => self.handle(Self::sys_link),
            SYS_linkat => self.handle(Self::sys_linkat),
            SYS_unlink | SYS_rmdir => self.handle(Self::sys_unlink),
            SYS_unlinkat => self.handle(Self::sys_unlinkat),
            SYS_rename => self.handle(Self::sys_rename),
            SYS_renameat => self.handle(Self::sys_renameat),
            SYS_renameat2 => self.handle(Self::sys_renameat2),
            SYS_mount => self.handle(Self::sys_mount),
            SYS_getdents64 => self.handle(Self::sys_getdents64),

            SYS_truncate => self.handle(Self::sys_truncate),
            SYS_ftruncate => self.handle(Self::sys_ftruncate),
            SYS_fallocate => self.handle(Self::sys_fallocate),
            SYS_fsync => self.handle(Self::sys_fsync),
            SYS_fdatasync => self.handle(Self::sys_fdatasync),
            SYS_syncfs => self.handle(Self::sys_syncfs),
            SYS_sync => self.handle(Self::sys_sync),

            SYS_mmap => self.handle(Self::sys_mmap),
            SYS_msync => self.handle(Self::sys_msync),

            SYS_stat | SYS_lstat => self.handle(Self::sys_stat),
            SYS_fstat => self.handle(Self::sys_fstat),
            SYS_newfstatat => self.handle(Self::sys_newfstatat),
            SYS_statx => self.handle(Self::sys_statx),
            SYS_statfs => self.handle(Self::sys_statfs),
            SYS_fstatfs => self.handle(Self::sys_fstatfs),
            SYS_utimes | SYS_utime => self.handle(Self::sys_utimes),
            SYS_futimesat => self.handle(Self::sys_futimesat),
            SYS_utimensat => self.handle(Self::sys_utimensat),
            SYS_fchmod => self.handle(Self::sys_fchmod),

            SYS_getxattr => self.handle(Self::sys_getxattr),
            SYS_lgetxattr => self.handle(Self::sys_lgetxattr),
            SYS_fgetxattr => self.handle(Self::sys_fgetxattr),
            SYS_listxattr => self.handle(Self::sys_listxattr),
            SYS_llistxattr => self.handle(Self::sys_llistxattr),
            SYS_flistxattr => self.handle(Self::sys_flistxattr),
            SYS_setxattr => self.handle(Self::sys_setxattr),
            SYS_lsetxattr => self.handle(Self::sys_lsetxattr),
            SYS_fsetxattr => self.handle(Self::sys_fsetxattr),
            SYS_removexattr => self.handle(Self::sys_removexattr),
            SYS_lremovexattr => self.handle(Self::sys_lremovexattr),
            SYS_fremovexattr => self.handle(Self::sys_fremovexattr),

            SYS_clock_gettime => self.handle(Self::sys_clock_gettime),
            SYS_gettimeofday => self.handle(Self::sys_gettimeofday),
            SYS_time => self.handle(Self::sys_time),
            SYS_nanosleep => self.handle(Self::sys_nanosleep),
            SYS_clock_nanosleep => self.handle(Self::sys_clock_nanosleep),
            SYS_sched_yield => self.handle(Self::sys_sched_yield),
            SYS_alarm => self.handle(Self::sys_alarm),
            SYS_setitimer => self.handle(Self::sys_setitimer),
            SYS_getitimer => self.handle(Self::sys_getitimer),
            SYS_timerfd_create => self.handle(Self::sys_timerfd_create),
            SYS_timerfd_settime => self.handle(Self::sys_timerfd_settime),
            SYS_timerfd_gettime => self.handle(Self::sys_timerfd_gettime),
            SYS_timer_create => self.handle(Self::sys_timer_create),
            SYS_timer_settime => self.handle(Self::sys_timer_settime),
            SYS_timer_gettime => self.handle(Self::sys_timer_gettime),
            SYS_timer_delete => self.handle(Self::sys_timer_delete),

            SYS_kill | SYS_rt_sigqueueinfo => self.handle(Self::sys_kill),
            SYS_tkill => self.handle(Self::sys_tkill),
            SYS_tgkill | SYS_rt_tgsigqueueinfo => self.handle(Self::sys_tgkill),
            SYS_pause => self.handle(Self::sys_pause),
            SYS_rt_sigsuspend => self.handle(Self::sys_rt_sigsuspend),
            SYS_rt_sigtimedwait => self.handle(Self::sys_rt_sigtimedwait),
            SYS_signalfd4 | SYS_signalfd => self.handle(Self::sys_signalfd4),

            SYS_prctl if self.call.argument::<i32>(0) == crate::guest::OPTION => self.handle(Self::serve_guest),

            SYS_clone => self.handle(Self::sys_clone),
            SYS_unshare => self.handle(Self::sys_unshare),
            SYS_setns => self.handle(Self::sys_setns),
            SYS_exit => self.handle(Self::sys_exit),
            SYS_exit_group => self.handle(Self::sys_exit_group),
            SYS_wait4 => self.handle(Self::sys_wait4),
            SYS_waitid => self.handle(Self::sys_waitid),
            SYS_prctl => self.handle(Self::sys_prctl),
            SYS_ptrace => self.handle(Self::sys_ptrace),
            SYS_getrlimit => self.handle(Self::sys_getrlimit),
            SYS_setrlimit => self.handle(Self::sys_setrlimit),
            SYS_prlimit64 => self.handle(Self::sys_prlimit64),

            SYS_getrandom => self.handle(Self::sys_getrandom),
            SYS_uname => self.handle(Self::sys_uname),
            SYS_sched_getaffinity => self.handle(Self::sys_sched_getaffinity),
            SYS_getcpu => self.handle(Self::sys_getcpu),
            SYS_sysinfo => self.handle(Self::sys_sysinfo),
            SYS_getrusage => self.handle(Self::sys_getrusage),
            SYS_times => self.handle(Self::sys_times),
            SYS_adjtimex => self.handle(Self::sys_adjtimex),
            SYS_clock_adjtime => self.handle(Self::sys_clock_adjtime),
            SYS_mincore => self.handle(Self::sys_mincore),

            number => {
                self.files.are_streams_touched = true;
                let reply = table::reply(number);
                // The C library tries these two in each program, and does without them.
                if reply == error(ENOSYS) && ![SYS_rseq, SYS_clone3].contains(&number) {
                    self.note_missing_call(name(number));
                }
                reply
            }
        }
    }

    /// Notes a call that has failed as on a kernel without it. The first process knows that it is in a simulation.
    fn note_missing_call(&mut self, name: String) {
        if self.process().lineage.len() > 1 {
            self.recorder.so_far.missing_calls.insert(name.clone());
            self.note_missed(name);
        }
    }

    /// Leaves a call to the real kernel, where it may make a stream ready.
    fn pass<T>(&mut self) -> Reply<T> {
        self.files.are_streams_touched = true;
        Err(Stop::Pass)
    }
}
