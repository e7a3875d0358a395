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
mod appended;
pub mod argument;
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
mod table;
mod time;
mod timeout;
mod timer;
mod transfer;
mod used;

pub use appended::Appended;
pub use disk::Disks;
pub use epoll::Epoll;
pub use futex::Waiter;
pub use limit::Limits;
pub use table::{name, unseen};
pub use timer::{TimerId, Timers};

use crate::{
    kernel::{Kernel, Kind, Question, Reply, Stop},
    linux::{Buffers, Pointer},
};
use argument::Handler;
use name::Place;
use nix::{errno::Errno, libc::*};
use timeout::Timeout;
use transfer::Transfer;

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
        let ([a, b, c, d, e, f], memory) = (self.call.arguments, self.memory);
        let here = |path| Place(AT_FDCWD as u64, path);
        let single = || Transfer::new(a.into(), Buffers::single(Pointer::new(b), c as usize));
        let several =
            || memory.read_buffers(Pointer::new(b), c as usize).map(|buffers| Transfer::new(a.into(), buffers));
        match self.call.number {
            SYS_futex => self.futex(),

            SYS_read => self.read(single()),
            SYS_readv => self.read(several()?),
            SYS_pread64 => self.read(single().at(d)),
            SYS_preadv => self.read(several()?.at(d)),
            SYS_write => self.write(single()),
            SYS_writev => self.write(several()?),
            SYS_pwrite64 => self.write(single().at(d)),
            SYS_pwritev => self.write(several()?.at(d)),
            SYS_preadv2 => self.read(several()?.extended(d, f)?),
            SYS_pwritev2 => self.write(several()?.extended(d, f)?),
            SYS_sendfile => self.copy([b, c], [a, 0], d, 0),
            SYS_copy_file_range | SYS_splice => self.copy([a, b], [c, d], e, f),
            SYS_recvfrom => self.handle(Self::sys_recvfrom),
            SYS_sendto => self.handle(Self::sys_sendto),

            SYS_recvmsg => self.handle(Self::sys_recvmsg),
            SYS_sendmsg => self.handle(Self::sys_sendmsg),
            SYS_recvmmsg | SYS_sendmmsg => self.handle(Self::sys_sendmmsg),

            SYS_poll => self.handle(Self::sys_poll),
            SYS_ppoll => self.handle(Self::sys_ppoll),
            SYS_select => self.handle(Self::sys_select),
            SYS_pselect6 => self.handle(Self::sys_pselect6),
            SYS_epoll_create | SYS_epoll_create1 => self.create(Kind::Epoll, 0),
            SYS_epoll_ctl => self.epoll_control(a, b as i32, c, d),
            SYS_epoll_wait => self.epoll_wait(a, b, c, Timeout::Milliseconds(d as i32), 0),
            SYS_epoll_pwait => self.epoll_wait(a, b, c, Timeout::Milliseconds(d as i32), e),
            SYS_epoll_pwait2 => self.epoll_wait(a, b, c, Timeout::Timespec(Pointer::new(d).non_null()), e),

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

            SYS_flock => self.retry_without_waiting(1, LOCK_NB, EAGAIN),
            SYS_msgsnd => self.retry_without_waiting(3, IPC_NOWAIT, EAGAIN),
            SYS_msgrcv => self.retry_without_waiting(4, IPC_NOWAIT, ENOMSG),
            SYS_semop => self.change_semaphores(a, b, c, 0),
            SYS_semtimedop => self.change_semaphores(a, b, c, d),

            SYS_open => self.open(here(a), b as i32, c),
            SYS_creat => self.open(here(a), O_CREAT | O_WRONLY | O_TRUNC, b),
            SYS_openat => self.open(Place(a, b), c as i32, d),
            SYS_getdents64 => self.handle(Self::sys_getdents64),
            SYS_mkdir | SYS_mknod => self.make(here(a), None),
            SYS_mkdirat | SYS_mknodat => self.make(Place(a, b), None),
            SYS_symlink => self.make(here(b), Some(a)),
            SYS_symlinkat => self.make(Place(b, c), Some(a)),
            SYS_link => self.link(here(b)),
            SYS_linkat => self.link(Place(c, d)),
            SYS_unlink | SYS_rmdir => self.remove(here(a)),
            SYS_unlinkat => self.remove(Place(a, b)),
            SYS_rename => self.rename(here(a), here(b), 0),
            SYS_renameat => self.rename(Place(a, b), Place(c, d), 0),
            SYS_renameat2 => self.rename(Place(a, b), Place(c, d), e),

            SYS_truncate => self.set_length(here(a), b),
            SYS_ftruncate => self.set_length(Place(a, 0), b),
            SYS_fallocate => self.allocate(a, b as i32, c, d),
            SYS_fsync | SYS_fdatasync | SYS_syncfs => self.sync_descriptor(a),
            SYS_sync => self.sync_host(),

            SYS_mmap => self.handle(Self::sys_mmap),
            SYS_msync => self.handle(Self::sys_msync),

            SYS_stat | SYS_lstat | SYS_fstat => self.status(b),
            SYS_newfstatat => self.status(c),
            SYS_statx => self.extended_status(Place(a, b), c, e),
            SYS_statfs => self.space(here(a), b),
            SYS_fstatfs => self.space(Place(a, 0), b),
            SYS_utime | SYS_utimes => self.set_times(here(a), b, 0),
            SYS_futimesat => self.set_times(Place(a, b), c, 0),
            SYS_utimensat => self.set_times(Place(a, b), c, d),
            SYS_fchmod => self.change_mode(a),
            SYS_setxattr | SYS_lsetxattr => self.set_attribute(here(a)),
            SYS_fsetxattr => self.set_attribute(Place(a, 0)),

            SYS_clock_gettime => self.read_clock(a as i32, b),
            SYS_gettimeofday => self.time_of_day(a, b),
            SYS_time => self.seconds(a),
            SYS_nanosleep => self.sleep(CLOCK_MONOTONIC, false, a, b),
            SYS_clock_nanosleep => self.sleep(a as i32, has(b, TIMER_ABSTIME), c, d),
            SYS_sched_yield => self.yield_turn(),
            SYS_alarm | SYS_setitimer | SYS_getitimer => self.interval_timer(a, b, c),
            SYS_timerfd_create => self.create_timer_file(a as i32),
            SYS_timer_create => self.create_timer(a as i32, b, c),
            SYS_timerfd_settime | SYS_timer_settime => self.set_timer(a, b, c, d),
            SYS_timerfd_gettime | SYS_timer_gettime => self.set_timer(a, 0, 0, b),
            SYS_timer_delete => self.delete_timer(a),

            SYS_kill | SYS_rt_sigqueueinfo => self.kill(a as i32, b as i32),
            SYS_tkill => self.kill_thread(a as i32, b as i32),
            SYS_tgkill | SYS_rt_tgsigqueueinfo => self.kill_thread(b as i32, c as i32),
            SYS_pause => self.wait_with_mask(None).map(|()| 0),
            SYS_rt_sigsuspend => self.wait_with_mask(Some(Pointer::new(a))).map(|()| 0),
            SYS_rt_sigtimedwait => self.await_signal(a, c),
            SYS_signalfd | SYS_signalfd4 => self.signal_file(b),

            SYS_prctl if a as i32 == crate::guest::OPTION => self.serve_guest(b, [c, d, e]),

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
                    self.recorder.so_far.missing_calls.insert(name(number));
                    self.note_missed(name(number));
                }
                reply
            }
        }
    }

    /// Leaves a call to the real kernel, where it may make a stream ready.
    fn pass<T>(&mut self) -> Reply<T> {
        self.files.are_streams_touched = true;
        Err(Stop::Pass)
    }
}
