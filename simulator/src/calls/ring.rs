//! Tells a program that cannot work without io_uring from one that does without it.
//!
//! io_uring_setup(2) fails as on a kernel without it. A program that needs it then reports that in any words, cleans up, and
//! fails, but it takes no new work. So a process *does without* io_uring once it reads data, uses the network, starts a
//! process, makes many calls, or lives on. If it fails before that, the simulator is to blame.
//!
//! The parent of such a process is under suspicion in turn, because a script passes the failure on.

use crate::{
    IO_URING,
    clock::{MILLISECOND, SECOND},
    kernel::{Descriptor, Inode, Kernel, Kind},
    linux::Tid,
};
use nix::{libc::*, sys::stat::stat};
use std::collections::{BTreeMap, BTreeSet};

/// No program takes so long, in ns, or so many calls besides writes, to report an error and end.
const ENDING_TIME_MAX: i64 = SECOND;
const ENDING_CALLS_MAX: u32 = 400;
/// For so long, other threads may go on with their work because they have not learned of the error.
const SPREADING_TIME: i64 = 100 * MILLISECOND;

/// The living processes that have missed io_uring.
#[derive(Default)]
pub struct Rings {
    suspects: BTreeMap<Tid, Suspect>,
    /// The processes that do without it.
    cleared: BTreeSet<Tid>,
}

struct Suspect {
    /// The thread that has made the call, or `None` if a child has failed for lack of io_uring.
    thread: Option<Tid>,
    /// The true time of that.
    since: i64,
    calls: u32,
}

impl Kernel {
    /// A process that has done without io_uring before may try it again, as libuv does for each event loop.
    pub(super) fn note_missing_ring(&mut self) {
        let pid = self.thread().pid;
        if !self.rings.cleared.contains(&pid) {
            self.rings.suspects.insert(pid, Suspect { thread: Some(self.current), since: self.now, calls: 0 });
        }
    }

    /// Clears the current process if its new call shows that it does without io_uring.
    pub(super) fn observe_suspect(&mut self) {
        if self.rings.suspects.is_empty() || self.call.is_resumed {
            return;
        }
        let pid = self.thread().pid;
        let Some(suspect) = self.rings.suspects.get_mut(&pid) else { return };
        let age = self.now - suspect.since;
        let is_own = suspect.thread == Some(self.current);
        let has_asked = suspect.thread.is_some();
        if is_own && ![SYS_write, SYS_writev, SYS_io_uring_setup].contains(&self.call.number) {
            suspect.calls += 1;
        }
        // Another attempt after a pause begins the time anew.
        let has_lived_on = age > ENDING_TIME_MAX && self.call.number != SYS_io_uring_setup && !self.is_ending();
        let is_busy = self.rings.suspects[&pid].calls > ENDING_CALLS_MAX;
        if has_lived_on || is_busy || (is_own || age > SPREADING_TIME) && self.takes_new_work() {
            self.rings.suspects.remove(&pid);
            if has_asked {
                self.rings.cleared.insert(pid);
            }
        }
    }

    /// Returns whether the call is one with which a program ends, which may wait between its report and that.
    fn is_ending(&self) -> bool {
        matches!(self.call.number, SYS_close | SYS_tgkill | SYS_exit | SYS_exit_group)
    }

    fn takes_new_work(&mut self) -> bool {
        let descriptor: Descriptor = self.call.argument(0);
        match self.call.number {
            SYS_accept | SYS_accept4 | SYS_io_setup | SYS_fork | SYS_vfork | SYS_pwrite64 | SYS_pwritev => true,
            SYS_clone => self.call.argument::<i32>(0) & CLONE_THREAD == 0,
            SYS_connect | SYS_read | SYS_readv | SYS_pread64 | SYS_preadv | SYS_recvfrom | SYS_recvmsg => {
                match self.find(descriptor) {
                    Ok((_, Kind::Socket(_))) => true,
                    // A report with a stack trace needs files of the machine, and the made-up ones in `/sys`.
                    Ok((_, Kind::Private(inode @ Inode { device, .. }))) => {
                        !self.inodes.is_input(inode) && stat("/sys").is_ok_and(|made_up| made_up.st_dev != device)
                    }
                    _ => false,
                }
            }
            _ => false,
        }
    }

    /// Notes the end of a process. `lineage` has the first process first, and this one last.
    pub fn judge_suspect(&mut self, lineage: &[Tid], has_failed: bool) {
        let [ancestors @ .., pid] = lineage else { unreachable!("a process is in its own lineage") };
        self.rings.cleared.remove(pid);
        if self.rings.suspects.remove(pid).is_none() || !has_failed {
            return;
        }
        match *ancestors {
            [] => {}
            [_first] => _ = self.recorder.so_far.failed_after.insert(*pid as u32, IO_URING.to_owned()),
            [.., parent] if self.processes.contains_key(&parent) => {
                self.rings.suspects.insert(parent, Suspect { thread: None, since: self.now, calls: 0 });
            }
            _ => {}
        }
    }
}
