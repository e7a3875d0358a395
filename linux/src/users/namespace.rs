//! User namespaces that map one user and one group to those of this process.

use super::Owner;
use crate::{
    before_exec::Step,
    forked::{Forked, receive, send},
};
use nix::{
    libc,
    unistd::{getegid, geteuid},
};
use std::{
    fs::File,
    io,
    os::{fd::AsRawFd, unix::net::UnixStream},
};

/// Returns the steps that move a process into a new namespace. They need a `/proc`.
pub fn steps(owner: Owner) -> Vec<Step> {
    vec![
        Step::NewUserNamespace,
        Step::Write { file: c"/proc/self/setgroups", text: "deny".to_owned() },
        Step::Write { file: c"/proc/self/uid_map", text: format!("{} {} 1", owner.user, geteuid()) },
        Step::Write { file: c"/proc/self/gid_map", text: format!("{} {} 1", owner.group, getegid()) },
    ]
}

/// Creates a namespace for [`Step::Enter`]. A child does that, because a process with several threads may not.
pub fn create(owner: Owner) -> io::Result<File> {
    let steps = steps(owner);
    let (ours, theirs) = UnixStream::pair()?;
    let enter_and_wait = || {
        let code = match steps.iter().try_for_each(Step::take) {
            Ok(()) => 0,
            Err(error) => error.raw_os_error().unwrap_or(libc::EIO),
        };
        let _parent_has_ended = send(&theirs, [code.into()]).and_then(|()| receive::<1>(&theirs));
    };
    // SAFETY: the closure makes only system calls, and creates its errors from numbers.
    let child = unsafe { Forked::start(&[theirs.as_raw_fd()], enter_and_wait) }?;
    drop(theirs);
    match receive(&ours)? {
        [0] => File::open(format!("/proc/{}/ns/user", child.pid())),
        [code] => Err(io::Error::from_raw_os_error(code as i32)),
    }
}
