//! Steps that the process of a command takes before it executes its program.
//!
//! The process is then a copy of one with several threads, so it must not allocate memory or take a lock. Each step is
//! therefore data, which is prepared beforehand.

use nix::{
    errno::Errno,
    fcntl::{OFlag, open},
    libc,
    sched::{CloneFlags, setns, unshare},
    sys::{
        prctl,
        resource::{Resource, rlim_t, setrlimit},
        signal::Signal,
        stat::Mode,
    },
    unistd::{Pid, chdir, getppid, write},
};
use std::{
    ffi::{CStr, CString},
    fs::File,
    io,
    os::unix::process::CommandExt,
    process::Command,
    sync::Arc,
};

pub enum Step {
    /// Enters the namespace for which this file stands. A mount namespace moves the process to its root folder.
    Enter(Arc<File>),
    NewUserNamespace,
    /// Changes the current folder. If that is not needed, a failure is ignored.
    ChangeFolder {
        path: CString,
        is_needed: bool,
    },
    Write {
        file: &'static CStr,
        text: String,
    },
    /// Gives standard output and standard error this mode.
    SetOutputMode(libc::mode_t),
    LimitOpenFiles {
        soft: rlim_t,
        hard: rlim_t,
    },
    /// Asks for SIGKILL at the end of the thread that starts the process, which belongs to this parent.
    DieWith(Pid),
}

/// Adds steps after those that the command has already. If one fails, the command does not start.
pub fn add(command: &mut Command, steps: Vec<Step>) {
    // SAFETY: `take` makes only system calls, and creates its errors from numbers.
    unsafe { command.pre_exec(move || steps.iter().try_for_each(Step::take)) };
}

impl Step {
    pub(crate) fn take(&self) -> io::Result<()> {
        match self {
            Step::Enter(namespace) => setns(namespace, CloneFlags::empty())?,
            Step::NewUserNamespace => unshare(CloneFlags::CLONE_NEWUSER)?,
            Step::ChangeFolder { path, is_needed: true } => chdir(path.as_c_str())?,
            Step::ChangeFolder { path, is_needed: false } => _ = chdir(path.as_c_str()),
            Step::Write { file, text } => {
                write(open(*file, OFlag::O_WRONLY | OFlag::O_CLOEXEC, Mode::empty())?, text.as_bytes())?;
            }
            Step::SetOutputMode(mode) => {
                for stream in [libc::STDOUT_FILENO, libc::STDERR_FILENO] {
                    // SAFETY: the call takes numbers.
                    Errno::result(unsafe { libc::fchmod(stream, *mode) })?;
                }
            }
            Step::LimitOpenFiles { soft, hard } => setrlimit(Resource::RLIMIT_NOFILE, *soft, *hard)?,
            Step::DieWith(parent) => {
                prctl::set_pdeathsig(Signal::SIGKILL)?;
                // If the parent has died before that call, there will be no signal, but the process has another parent.
                if getppid() != *parent {
                    return Err(io::ErrorKind::BrokenPipe.into());
                }
            }
        }
        Ok(())
    }
}
