//! Keeps the output of programs in files to which they can only append.
//!
//! A program that has a plain file as its output empties it with `>/dev/stderr`. So it gets a pipe, and a thread copies from
//! there. In a simulation, that would cost calls and blur the times of the lines, so the simulator protects the file instead.

use crate::{lock, machine::monotonic_ns, output_times, own_failure::FirstError};
use nix::{
    fcntl::{FcntlArg, OFlag, fcntl},
    poll::{PollFd, PollFlags, PollTimeout, poll},
    unistd::getuid,
};
use simulator::guest;
use std::{
    fs::{File, Permissions},
    io::{self, PipeReader, Read, Seek, Write},
    os::{
        fd::{AsFd, OwnedFd},
        unix::fs::PermissionsExt,
    },
    path::Path,
    process::{Command, Stdio},
    sync::{Arc, Mutex, OnceLock},
    thread,
};
use whitewater_linux::before_exec::{self, Step};

/// The usual capacity of a pipe, and the greatest one that a program can ask for.
const PIPE_BYTES: usize = 64 << 10;
const PIPE_BYTES_MAX: usize = 1 << 20;
/// With this mode, a program can open its output again after it has become another user.
const SHARED_MODE: u32 = 0o666;

/// A file for output. Programs can go on writing after it is dropped.
pub struct Output {
    /// The descriptor that a program gets for its output.
    end: File,
    way: Way,
}

enum Way {
    Pipe(Arc<Relay>),
    /// The end is the file itself, which had these permissions.
    Simulated(Permissions),
}

struct Relay {
    pipe: PipeReader,
    /// The file and a buffer. It is locked from a read to its write, so that the bytes keep their order.
    target: Mutex<(File, Vec<u8>)>,
    times: OnceLock<File>,
    error: Arc<FirstError>,
}

impl Output {
    /// Opens or creates a file, to which a thread copies from a pipe. `error` gets the reason if that fails later.
    pub(crate) fn through_pipe(path: &Path, error: &Arc<FirstError>) -> io::Result<Output> {
        let file = File::options().create(true).append(true).open(path)?;
        let (pipe, end) = io::pipe()?;
        fcntl(&pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        let target = Mutex::new((file, vec![0; PIPE_BYTES]));
        let relay = Arc::new(Relay { pipe, target, times: OnceLock::new(), error: Arc::clone(error) });
        let copier = Arc::clone(&relay);
        thread::Builder::new().name("output".to_owned()).spawn(move || copier.copy_until_closed())?;
        Output { end: OwnedFd::from(end).into(), way: Way::Pipe(relay) }.shared()
    }

    /// Opens or creates a file that the simulator protects.
    pub(crate) fn simulated(path: &Path) -> io::Result<Output> {
        let file = File::options().create(true).append(true).open(path)?;
        guest::keep_as_log(&file)?;
        Output { way: Way::Simulated(file.metadata()?.permissions()), end: file }.shared()
    }

    fn shared(self) -> io::Result<Output> {
        self.end.set_permissions(Permissions::from_mode(SHARED_MODE))?;
        Ok(self)
    }

    /// Notes when the file at this path grows. The simulator does that itself.
    pub(crate) fn note_times(&self, path: &Path) {
        if let Way::Pipe(relay) = &self.way {
            // No verdict depends on the times.
            let _optional = output_times::open(path).map(|file| relay.times.set(file));
        }
    }

    pub fn stream(&self) -> io::Result<Stdio> {
        self.end.try_clone().map(Stdio::from)
    }

    /// Returns when the file has all that programs have written so far.
    pub fn flush(&self) {
        let Way::Pipe(relay) = &self.way else { return };
        let mut copied = 0;
        while copied < PIPE_BYTES_MAX
            && let Ok(count @ 1..) = relay.copy()
        {
            copied += count;
        }
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        self.flush();
        if let Way::Simulated(permissions) = &self.way {
            let _stays_shared = self.end.set_permissions(permissions.clone());
        }
    }
}

impl Relay {
    /// Copies some bytes without waiting. Returns their number, which is 0 after the last writer has gone.
    fn copy(&self) -> io::Result<usize> {
        let (file, buffer) = &mut *lock(&self.target);
        let count = (&self.pipe).read(buffer)?;
        // The pipe is emptied in any case, so that no program waits for ever.
        if let Err(error) = file.write_all(&buffer[..count]) {
            self.error.note(&error);
        }
        if let Some(times) = self.times.get().filter(|_| count > 0) {
            let _optional =
                file.stream_position().and_then(|end| output_times::append(times, &[[end, monotonic_ns()]]));
        }
        Ok(count)
    }

    fn copy_until_closed(&self) {
        loop {
            let mut polled = [PollFd::new(self.pipe.as_fd(), PollFlags::POLLIN)];
            match poll(&mut polled, PollTimeout::NONE).map_err(io::Error::from).and_then(|_| self.copy()) {
                Ok(0) => return,
                Ok(_) => {}
                Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => {}
                Err(error) => return self.error.note(&error),
            }
        }
    }
}

/// Lets a command open its output again after it has become another user. Both of its streams must be pipes.
pub fn share_pipes(command: &mut Command) {
    if getuid().is_root() {
        before_exec::add(command, vec![Step::SetOutputMode(SHARED_MODE)]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::own_failure::Part;

    fn run(script: &str, path: &Path) -> Arc<FirstError> {
        let error = Arc::default();
        let output = Output::through_pipe(path, &error).expect("a file");
        let stream = || output.stream().expect("a descriptor");
        let status = Command::new("sh").args(["-c", script]).stdout(stream()).stderr(stream()).status();
        assert!(status.expect("a shell").success());
        error
    }

    #[test]
    fn a_program_that_reopens_its_output_loses_no_line() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("output");
        run("echo a; echo b >/dev/stderr; echo c 1<>/proc/self/fd/2; echo d | tee /dev/stdout", &path);
        assert_eq!(std::fs::read_to_string(path).expect("a file"), "a\nb\nc\nd\nd\n");
    }

    #[test]
    fn a_full_disk_is_noted_and_does_not_reach_the_program() {
        let error = run("head -c 1000000 /dev/zero", Path::new("/dev/full"));
        assert!(error.failure(Part::Output, None).is_some());
    }
}
