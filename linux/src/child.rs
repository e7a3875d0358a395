//! Children whose IDs are chosen.
//!
//! `std` cannot pass an ID to clone3(2). So the process that it forks starts a sibling with that ID, and ends. The sibling
//! takes the remaining steps, and executes the program.

use crate::process::exit_at_once;
use nix::{
    errno::Errno,
    libc,
    unistd::{Pid, setpgid},
};
use std::{
    io::{self, Read, Write},
    os::unix::{
        net::UnixStream,
        process::{CommandExt, ExitStatusExt},
    },
    process::{self, ChildStdin, ChildStdout, Command, ExitStatus},
    thread,
    time::Duration,
};

const ATTEMPTS_MAX: u32 = 200;
const ATTEMPT_PAUSE: Duration = Duration::from_millis(5);

/// A child of this process, which must not be used after it was reaped.
pub struct Child {
    id: u32,
    pub stdin: Option<ChildStdin>,
    pub stdout: Option<ChildStdout>,
}

impl From<process::Child> for Child {
    fn from(child: process::Child) -> Child {
        Child { id: child.id(), stdin: child.stdin, stdout: child.stdout }
    }
}

impl Child {
    pub fn id(&self) -> u32 {
        self.id
    }

    pub fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        reap(self.id, libc::WNOHANG)
    }

    pub fn wait(self) -> io::Result<()> {
        reap(self.id, 0).map(drop)
    }
}

fn reap(id: u32, flags: i32) -> io::Result<Option<ExitStatus>> {
    let mut status = 0;
    loop {
        // SAFETY: the kernel writes the status into this variable.
        match Errno::result(unsafe { libc::waitpid(id.cast_signed(), &raw mut status, flags) }) {
            Ok(0) => return Ok(None),
            Ok(_) => return Ok(Some(ExitStatus::from_raw(status))),
            Err(Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// The ID that a command has asked for.
pub struct ChosenId {
    id: u32,
    /// Gets a byte from the process that has the ID.
    confirmation: UnixStream,
}

impl ChosenId {
    /// Makes a command lead a process group with this ID. It gets another one if the ID is in use, or if the machine forbids
    /// the choice. No earlier step of the command may leave the user namespace that owns the PID namespace.
    pub fn request(command: &mut Command, id: u32) -> io::Result<ChosenId> {
        let (confirmation, confirming) = UnixStream::pair()?;
        confirmation.set_nonblocking(true)?;
        let continue_in_sibling = move || match start_sibling_when_free(id) {
            Err(_) => Ok(()),
            Ok(0) => {
                (&confirming).write_all(&[0])?;
                Ok(setpgid(Pid::from_raw(0), Pid::from_raw(0))?)
            }
            Ok(_) => exit_at_once(),
        };
        // SAFETY: the closure makes only system calls, and creates its errors from numbers.
        unsafe { command.pre_exec(continue_in_sibling) };
        Ok(ChosenId { id, confirmation })
    }

    /// Starts the command that has made the request.
    pub fn spawn(mut self, command: &mut Command) -> io::Result<Child> {
        // This returns only when the sibling, too, has executed its program or has failed.
        let first = command.spawn().map(Child::from);
        if self.confirmation.read_exact(&mut [0]).is_err() {
            return first;
        }
        match first {
            Ok(first) => {
                let _reaped_elsewhere = reap(first.id, 0);
                Ok(Child { id: self.id, ..first })
            }
            Err(error) => {
                let _reaped_elsewhere = reap(self.id, 0);
                Err(error)
            }
        }
    }
}

/// The `clone_args` of clone3(2), as in Linux 5.5.
#[derive(Default)]
#[repr(C)]
struct CloneArguments {
    flags: u64,
    /// The fields from `pidfd` to `tls`.
    unused: [u64; 7],
    set_tid: u64,
    set_tid_size: u64,
}

/// An ID stays in use until the last zombie of its process group was reaped.
fn start_sibling_when_free(id: u32) -> nix::Result<libc::c_long> {
    for _ in 0..ATTEMPTS_MAX {
        match start_sibling(id) {
            Err(Errno::EEXIST) => thread::sleep(ATTEMPT_PAUSE),
            result => return result,
        }
    }
    Err(Errno::EEXIST)
}

/// Returns twice, as fork(2) does.
fn start_sibling(id: u32) -> nix::Result<libc::c_long> {
    let arguments = CloneArguments {
        flags: libc::CLONE_PARENT as u64,
        set_tid: (&raw const id).expose_provenance() as u64,
        set_tid_size: 1,
        ..CloneArguments::default()
    };
    // SAFETY: the kernel only reads the structure and the ID. The caller has one thread, and shares no memory with its copy.
    Errno::result(unsafe { libc::syscall(libc::SYS_clone3, &raw const arguments, size_of::<CloneArguments>()) })
}
