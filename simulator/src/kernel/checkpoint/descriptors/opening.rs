//! An open file, with the state that all its descriptors share.

use super::{Found, options::Options};
use crate::{
    branch::{Step, Unsupported},
    kernel::{
        Kernel,
        checkpoint::{FileRef, Restoring, Result, SIMULATOR, Saving, read_proc, unsupported, value_of},
        file::MEMORY_DEVICES,
    },
    linux::descriptor::{self, SignalOwner},
};
use nix::libc::*;
use std::{
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom},
    os::{fd::AsRawFd, unix::fs::MetadataExt},
    path::{Path, PathBuf},
};

/// The flags that only open(2) can set.
const FIXED_FLAGS: i32 = O_ACCMODE | O_PATH | O_SYNC | O_DSYNC;

pub enum Source {
    /// The standard output or error of the simulator, which is never rolled back.
    Output(File),
    /// A placeholder, a namespace or a device without state.
    Kept(File),
    IpcNamespace(File),
    /// A signalfd, with its signals.
    Signals(File, u64),
    /// An instance of inotify(7), with its watches. Linux does not tell their paths, so they cannot be added again.
    Watches(File, Vec<String>),
    /// `numbers` are the real ones of its device and its inode.
    File {
        file: FileRef,
        numbers: [u64; 2],
    },
    Proc(PathBuf),
    Epoll,
    Pipe,
    Unix,
}

pub struct Opening {
    pub source: Source,
    flags: i32,
    position: u64,
    options: Options,
    /// The receiver of the signal for O_ASYNC, and that signal.
    owner: Option<SignalOwner>,
    signal: Option<i32>,
    /// The events of poll(2), for a pipe or a Unix socket.
    events: Option<i16>,
}

pub fn path_of(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

pub fn open_path(path: &Path, flags: i32) -> io::Result<File> {
    use nix::{fcntl, sys::stat::Mode};
    Ok(fcntl::open(path, fcntl::OFlag::from_bits_retain(flags), Mode::empty())?.into())
}

fn watches_in(info: &str) -> Vec<String> {
    info.lines().filter(|line| line.starts_with("inotify ")).map(str::to_owned).collect()
}

impl Source {
    fn of(kernel: &Kernel, Found { pid, file, status, info }: &Found, files: &mut Saving<'_>) -> Result<Source> {
        let keep = || file.try_clone().to("copy a descriptor");
        if descriptor::is_same_opening(file, &io::stdout()) || descriptor::is_same_opening(file, &io::stderr()) {
            return Ok(Source::Output(keep()?));
        }
        let path = fs::read_link(path_of(file)).to("find the name of an open file")?;
        let name = path.to_string_lossy();
        let is_only_path = descriptor::flags(file) & O_PATH != 0;
        Ok(match (&*name, status.mode() & S_IFMT) {
            ("anon_inode:[eventpoll]", _) => Source::Epoll,
            ("anon_inode:[eventfd]" | "anon_inode:[timerfd]", _) => Source::Kept(keep()?),
            ("anon_inode:[signalfd]", _) => {
                let signals = value_of(info, "sigmask").and_then(|digits| u64::from_str_radix(digits, 16).ok());
                Source::Signals(keep()?, signals.unwrap_or(0))
            }
            ("anon_inode:inotify", _) if descriptor::events(file) != 0 => {
                return unsupported(*pid, "has events of inotify that it has not read");
            }
            ("anon_inode:inotify", _) => Source::Watches(keep()?, watches_in(info)),
            (_, S_IFIFO) if !is_only_path => Source::Pipe,
            (_, S_IFSOCK) if descriptor::option(file, SOL_SOCKET, SO_DOMAIN) == Some(AF_UNIX) => Source::Unix,
            (_, S_IFSOCK) if !is_only_path => Source::Kept(keep()?),
            (_, S_IFCHR) if major(status.rdev()) == MEMORY_DEVICES => Source::Kept(keep()?),
            (_, kind) if [S_IFCHR, S_IFBLK].contains(&kind) || name.starts_with("anon_inode:") => {
                return unsupported(*pid, &format!("has {} open", name.escape_debug()));
            }
            _ if name.starts_with("ipc:[") => Source::IpcNamespace(keep()?),
            // The names of other namespaces are no paths either.
            _ if path.is_relative() => Source::Kept(keep()?),
            _ if status.dev() == kernel.inodes.proc && path.exists() => Source::Proc(path),
            _ if status.dev() == kernel.inodes.proc => return unsupported(*pid, "has a file of an ended process open"),
            _ => Source::File { file: files.remember(*pid, file)?, numbers: [status.dev(), status.ino()] },
        })
    }
}

impl Opening {
    pub(super) fn save(kernel: &Kernel, found: &Found, files: &mut Saving<'_>) -> Result<Opening> {
        let source = Source::of(kernel, found, files)?;
        let Found { file, status, info, .. } = found;
        Ok(Opening {
            flags: descriptor::flags(file),
            position: value_of(info, "pos").and_then(|digits| digits.parse().ok()).unwrap_or(0),
            options: if status.mode() & S_IFMT == S_IFSOCK { Options::of(file) } else { Options::default() },
            owner: descriptor::signal_owner(file),
            signal: descriptor::chosen_signal(file),
            events: matches!(source, Source::Pipe | Source::Unix).then(|| descriptor::events(file)),
            source,
        })
    }

    /// Returns `None` for the kinds whose ends are opened together.
    pub fn open(&self, files: &Restoring<'_>) -> Result<Option<File>> {
        let file = match &self.source {
            Source::Pipe | Source::Unix => return Ok(None),
            Source::File { file, .. } => return files.open(*file, self.flags).map(Some),
            Source::Proc(path) => open_path(path, self.flags & FIXED_FLAGS),
            Source::Epoll => descriptor::create_epoll().map_err(io::Error::from),
            Source::Output(file)
            | Source::Kept(file)
            | Source::IpcNamespace(file)
            | Source::Signals(file, _)
            | Source::Watches(file, _) => file.try_clone(),
        };
        file.map(Some).to("open a file again")
    }

    /// Gives a file the saved state, once all files are open.
    pub fn adjust(&self, mut file: &File) -> Result<()> {
        match &self.source {
            Source::Output(_) => return Ok(()),
            Source::Signals(_, signals) => descriptor::choose_signals(file, *signals).to("restore a signalfd")?,
            Source::Watches(_, watches) => {
                if watches_in(&read_proc(SIMULATOR, &format!("fdinfo/{}", file.as_raw_fd()))?) != *watches {
                    return Err(Unsupported("the watches of inotify have changed since the checkpoint".to_owned()));
                }
                descriptor::set_flags(file, O_NONBLOCK);
                while file.read(&mut [0; 4096]).is_ok() {}
            }
            Source::File { .. } | Source::Proc(_) if self.position != 0 => {
                file.seek(SeekFrom::Start(self.position)).to("restore the position of a file")?;
            }
            _ => {}
        }
        self.options.apply(file).to("restore the options of a socket")?;
        descriptor::direct_signal(file, self.owner, self.signal);
        descriptor::set_flags(file, self.flags);
        if self.events.is_some_and(|events| events != descriptor::events(file)) {
            return Err(Unsupported("a pipe or a Unix socket is not ready as it was at the checkpoint".to_owned()));
        }
        Ok(())
    }
}
