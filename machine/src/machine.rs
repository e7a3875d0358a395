//! Limits of this machine, and how their effects are distinguished from failures of the system under test.
//!
//! The clients and the proxies of a test hold thousands of connections in one process. If the operating system refuses
//! another one, an operation is never sent, or a node is cut off without an injected fault. Neither is a failure of the
//! system under test.

use nix::{
    errno::Errno,
    sys::resource::{Resource, getrlimit, rlim_t, setrlimit},
};
use std::{
    env, fmt, io,
    path::Path,
    sync::{
        OnceLock,
        atomic::{AtomicI32, AtomicU64, Ordering::Relaxed},
    },
};

/// The number of refused requests for a resource, and the `errno` of the last one.
static REFUSALS: AtomicU64 = AtomicU64::new(0);
static LAST: AtomicI32 = AtomicI32::new(0);

/// Raises this process's limit of open files, which is often 1024, to the hard limit. Returns the original soft and
/// hard limits. Child processes should be started with them, because a program may rely on a low limit.
pub fn raise_open_files() -> Option<(rlim_t, rlim_t)> {
    static BEGUN_WITH: OnceLock<Option<(rlim_t, rlim_t)>> = OnceLock::new();
    *BEGUN_WITH.get_or_init(|| {
        let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
        setrlimit(Resource::RLIMIT_NOFILE, hard, hard).ok()?;
        Some((soft, hard))
    })
}

/// Lets this process wait for its children. Linux discards their exit codes if it has inherited an ignored SIGCHLD.
#[doc(hidden)]
pub fn keep_exit_codes() {
    let _cannot_fail = whitewater_linux::process::restore_default_action(nix::sys::signal::Signal::SIGCHLD);
}

/// Returns whether this process runs in a container of Docker, Podman or Kubernetes.
pub fn is_container() -> bool {
    ["/.dockerenv", "/run/.containerenv"].iter().any(|file| Path::new(file).exists())
        // A simulation hides `/run`, but Podman also sets a variable.
        || ["container", "KUBERNETES_SERVICE_HOST"].iter().any(|name| env::var_os(name).is_some())
}

/// Returns whether connecting, accepting or opening failed because this machine had no descriptor, port or memory left.
fn is_short(error: &io::Error) -> bool {
    let short = [Errno::EMFILE, Errno::ENFILE, Errno::EADDRNOTAVAIL, Errno::ENOBUFS, Errno::ENOMEM];
    error.raw_os_error().is_some_and(|number| short.contains(&Errno::from_raw(number)))
}

/// Counts an error if it shows that this machine is out of a resource.
#[doc(hidden)]
pub fn note(error: &io::Error) {
    if is_short(error) {
        LAST.store(error.raw_os_error().unwrap_or_default(), Relaxed);
        REFUSALS.fetch_add(1, Relaxed);
    }
}

/// Returns how often this process was refused a descriptor, a port or memory, in all its runs so far.
#[doc(hidden)]
pub fn refusals() -> u64 {
    REFUSALS.load(Relaxed)
}

/// Returns the last of these errors.
#[doc(hidden)]
pub fn last_refusal() -> io::Error {
    io::Error::from_raw_os_error(LAST.load(Relaxed))
}

/// Displays an error of the operating system, followed by advice on how to resolve it.
pub struct Mend<'a>(pub &'a io::Error);

impl fmt::Display for Mend<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Mend(error) = self;
        write!(f, "{error}")?;
        advice(error).map_or(Ok(()), |advice| write!(f, "; {advice}"))
    }
}

/// Displays the error of a system call that has no file, for which another folder is no remedy.
pub(crate) struct Refused<'a>(pub &'a io::Error);

impl fmt::Display for Refused<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.kind() {
            io::ErrorKind::PermissionDenied => write!(f, "{}; a seccomp profile or AppArmor may forbid a call", self.0),
            _ => Mend(self.0).fmt(f),
        }
    }
}

pub(crate) fn advice(error: &io::Error) -> Option<&'static str> {
    Some(match Errno::from_raw(error.raw_os_error().unwrap_or_default()) {
        Errno::EMFILE => "allow more open files (ulimit -n), or use fewer nodes and clients",
        Errno::ENFILE => "allow the machine more open files (sysctl fs.file-max)",
        Errno::EADDRINUSE | Errno::EADDRNOTAVAIL => {
            "no port is free: end programs with many connections, or allow more ports (sysctl net.ipv4.ip_local_port_range)"
        }
        Errno::EAGAIN => "allow more processes (ulimit -u, or the pids limit of the container), or end some",
        Errno::ENOMEM | Errno::ENOBUFS => "free some memory, or use fewer nodes and clients",
        Errno::ENOSPC | Errno::EDQUOT => "make room on the disk, or choose another folder with --out DIR",
        Errno::EROFS | Errno::EACCES | Errno::EPERM => "choose a folder that can be written, with --out DIR",
        _ => return None,
    })
}

/// Returns the time of the machine's monotonic clock.
#[doc(hidden)]
pub fn monotonic_ns() -> u64 {
    nix::time::ClockId::CLOCK_MONOTONIC.now().map_or(0, |time| std::time::Duration::from(time).as_nanos() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_of_open_files_is_raised_to_the_hard_one() {
        let begun = raise_open_files().expect("a limit");
        let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).expect("a limit");
        assert_eq!((soft, hard), (begun.1, begun.1));
        assert_eq!(raise_open_files(), Some(begun), "the first limits are remembered");
    }

    #[test]
    fn only_what_the_machine_refuses_is_its_own_fault() {
        let error = |errno| io::Error::from_raw_os_error(errno as i32);
        assert!(is_short(&error(Errno::EMFILE)) && is_short(&error(Errno::EADDRNOTAVAIL)));
        assert!(!is_short(&error(Errno::ECONNREFUSED)) && !is_short(&io::ErrorKind::AddrNotAvailable.into()));
        let said = Mend(&error(Errno::EMFILE)).to_string();
        assert!(said.starts_with("Too many open files") && said.contains("ulimit -n"), "{said}");
        assert_eq!(Mend(&io::Error::other("odd")).to_string(), "odd");
    }
}
