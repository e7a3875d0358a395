//! Lets the simulator work in a namespace of a program.

use nix::sched::{CloneFlags, setns};
use std::{fs::File, io};

/// `kind` is the name of the namespace in `/proc/PID/ns`.
pub fn within<T>(namespace: &File, kind: &str, action: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let own = File::open(format!("/proc/self/ns/{kind}"))?;
    setns(namespace, CloneFlags::empty())?;
    let result = action();
    setns(own, CloneFlags::empty())?;
    result
}
