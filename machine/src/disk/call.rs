//! The system calls that concern a disk, but that the kernel does not pass on to its server. A seccomp filter holds the
//! caller until the harness has answered (seccomp_unotify(2)).

use nix::{
    errno::Errno,
    libc::{self, seccomp_notif},
};
use std::{io, path::PathBuf, thread};
use whitewater_linux::seccomp::{Action, Condition, Filter, Listener, Rule};

const FS_IOC_FIEMAP: u32 = 0xc020_660b;

/// A call. Its path is the link to the open file that it concerns, which may be on any disk.
pub(super) enum Call {
    Sync,
    Syncfs(PathBuf),
    /// A call with this name that the kernel refuses for a served disk, but not for ext4, and its thread.
    Unsupported(PathBuf, &'static str, u32),
}

/// Lets `answer` see the calls of all processes that this thread starts from now on. It returns the result of a call, or
/// `None` to leave it to the kernel. It is dropped when this thread and these processes have ended.
pub(super) fn intercept(answer: impl Fn(Call) -> Option<Result<(), Errno>> + Send + Sync + 'static) -> io::Result<()> {
    let (sender, receiver) = std::sync::mpsc::channel::<Listener>();
    // A thread that is started later would have the filter itself, and would wait for its own end.
    thread::Builder::new().name("disk calls".to_owned()).spawn(move || {
        let Ok(listener) = receiver.recv() else { return };
        let (listener, answer) = (&listener, &answer);
        thread::scope(|scope| {
            while let Some(notice) = listener.receive() {
                // A slow sync delays no other call.
                scope.spawn(move || listener.respond(notice.id, answer(call(&notice))));
            }
        });
    })?;
    sender.send(filter().listen()?).map_err(io::Error::other)
}

fn call(notice: &seccomp_notif) -> Call {
    let file = PathBuf::from(format!("/proc/{}/fd/{}", notice.pid, notice.data.args[0] as i32));
    match libc::c_long::from(notice.data.nr) {
        libc::SYS_sync => Call::Sync,
        libc::SYS_syncfs => Call::Syncfs(file),
        libc::SYS_ioctl => Call::Unsupported(file, "ioctl FS_IOC_FIEMAP", notice.pid),
        _ => Call::Unsupported(file, "fallocate with FALLOC_FL_COLLAPSE_RANGE or FALLOC_FL_INSERT_RANGE", notice.pid),
    }
}

fn filter() -> Filter {
    let rule = |call, conditions| Rule { call, conditions, action: Action::Notify };
    let moves_data = (libc::FALLOC_FL_COLLAPSE_RANGE | libc::FALLOC_FL_INSERT_RANGE) as u32;
    let rules = [
        rule(libc::SYS_sync, vec![]),
        rule(libc::SYS_syncfs, vec![]),
        rule(libc::SYS_fallocate, vec![Condition::HasAny { argument: 1, bits: moves_data }]),
        rule(libc::SYS_ioctl, vec![Condition::Equals { argument: 1, mask: u32::MAX, value: FS_IOC_FIEMAP }]),
    ];
    Filter::new(&rules, Action::Allow, Action::Allow)
}
