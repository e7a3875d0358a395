//! Serves system calls. `handlers.rs` says which handler serves which call, and `table.rs` has the calls that need none.
//!
//! # Writing a handler
//!
//! The handler of the call `x` is the method `sys_x`, in the file of its family, with a line in `handlers.rs`.
//! `poll.rs` is a short example.
//!
//! - Its parameters are those of the manual page, in their order; unused ones at the end are left out. Each has a type that
//!   implements [`Argument`](argument::Argument): an integer of the kernel's width, a `Descriptor`, a `Pointer<T>`, an
//!   `Option<Pointer<T>>` if null has a meaning, or flags (a type of `nix`, or one from `flags!`).
//! - It uses the program's memory through `self.memory`, with the structures of `libc`. `linux/plain.rs` lists them.
//! - It never blocks. It returns `Stop::Park`, and runs again from its beginning when the thread is woken, which may happen
//!   without a reason. Work that must not be repeated is noted in a variant of [`Progress`](crate::kernel::Progress).
//! - `self.perform()` lets the real kernel make the call, and `self.execute(SYS_y, registers![..])` another one,
//!   with all its arguments. Each costs a second stop, so prefer a call on the simulator's duplicate of a descriptor.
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
mod effects;
mod epoll;
mod futex;
mod guest;
mod handlers;
mod interface;
mod limit;
mod lock;
mod machine;
mod map;
mod message;
mod name;
mod open;
mod option;
mod placement;
mod poll;
mod proc;
mod process;
mod ring;
mod signal;
mod signal_io;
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
mod user;
mod version;

pub use aio::Aio;
pub use appended::Appended;
pub use disk::Disks;
pub use effects::EffectWatch;
pub use epoll::Epoll;
pub use futex::Waiter;
pub use limit::Limits;
pub use ring::Rings;
pub use signal::Dispositions;
pub use signal_io::SignalIo;
pub use sync::PendingSync;
pub use table::{name, unseen};
pub use timer::{TimerId, Timers};

use crate::kernel::{Kernel, Question, Reply, Stop};
use argument::Handler;
use nix::{errno::Errno, libc::*};

/// Returns the reply of a call that fails.
fn error<T>(code: i32) -> Reply<T> {
    Err(Stop::Error(Errno::from_raw(code)))
}

/// Returns the handler of a call that leaves no trace: it only changes the private memory of its process, or reads an ID.
pub fn of_traceless(number: i64, arguments: [u64; 6]) -> Option<fn(&mut Kernel) -> Reply> {
    match number {
        SYS_mmap if arguments[3] & MAP_SHARED as u64 == 0 => Some(|kernel| Kernel::map_privately.handle(kernel)),
        SYS_mprotect => Some(|kernel| Kernel::sys_mprotect.handle(kernel)),
        SYS_mremap => Some(|kernel| Kernel::sys_mremap.handle(kernel)),
        SYS_madvise => Some(|kernel| Kernel::sys_madvise.handle(kernel)),
        SYS_getuid | SYS_geteuid | SYS_getgid | SYS_getegid => Some(Kernel::sys_getuid),
        _ => None,
    }
}

impl Kernel {
    /// Serves the call of the current thread, or goes on with it.
    pub fn serve(&mut self) -> Reply {
        match self.call.question {
            Question::Open { .. } => Err(Stop::Park),
            Question::Decided(result) => result.map_err(Stop::Error),
            Question::NotAsked | Question::Answered(_) => {
                let reply = self.dispatch();
                self.correct_ids(reply)
            }
        }
    }

    fn dispatch(&mut self) -> Reply {
        self.observe_suspect();
        if self.used.is_some() {
            self.note_path();
        }
        if !self.effect_watches.is_empty() {
            self.note_effects();
        }
        let number = self.call.number;
        if number == SYS_prctl && self.call.argument::<i32>(0) == crate::guest::OPTION {
            return Kernel::serve_guest.handle(self);
        }
        if version::has_newer_command(&self.call) {
            return error(EINVAL);
        }
        if let Some(reply) = handlers::run(self) {
            return reply;
        }
        self.files.are_streams_touched = true;
        let reply = table::reply(number);
        // The C library tries these two in each program, and does without them.
        if reply == error(ENOSYS) && ![SYS_rseq, SYS_clone3].contains(&number) {
            self.note_missing_call(name(number));
        }
        if number == SYS_io_uring_setup {
            self.note_missing_ring();
        }
        reply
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
