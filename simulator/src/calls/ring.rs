//! Tells a program that cannot work without io_uring from one that does without it.
//!
//! io_uring_setup(2) fails as on a kernel without it. A program that needs it then reports that in any words, cleans up, and
//! fails, but it takes no new work. So a process *does without* io_uring once it reads or maps data, syncs repeatedly,
//! uses the network, starts a process or a pool of threads, makes many calls, or lives on. If it fails before that, the simulator is to blame.
//!
//! The parent of such a process is under suspicion in turn, because a script passes the failure on.

use crate::{
    IO_URING,
    clock::{MILLISECOND, SECOND},
    cpu::libc::*,
    kernel::{Call, Descriptor, Inode, Kernel, Kind},
    linux::Tid,
};
use nix::sys::stat::stat;
use std::collections::{BTreeMap, BTreeSet};

/// No program takes so long, in ns, or so many calls besides writes, to report an error and end.
const ENDING_TIME_MAX: i64 = SECOND;
const ENDING_CALLS_MAX: u32 = 400;
/// So many new threads are a pool, which is the usual replacement for io_uring.
const POOL_THREADS_MIN: u32 = 3;
/// A program may sync its log, and the directory of that, before it ends.
const ENDING_SYNCS_MAX: u32 = 2;
/// A write of an eventfd or of a pipe that wakes another thread is no longer.
const WAKE_UP_BYTES_MAX: usize = 8;
/// For so long, other threads may go on with their work because they have not learned of the error.
const SPREADING_TIME: i64 = 100 * MILLISECOND;

/// The living processes that have missed io_uring.
#[derive(Default)]
pub struct Rings {
    suspects: BTreeMap<Tid, Suspect>,
    /// The processes that do without it.
    cleared: BTreeSet<Tid>,
}

#[derive(Default)]
struct Suspect {
    /// The threads that have made the call. There is none if a child has failed for lack of io_uring.
    threads: BTreeSet<Tid>,
    /// The true time of the last call or of that failure.
    since: i64,
    /// The calls of these threads since then, besides writes.
    calls: u32,
    /// The threads that they have started before they wrote a text. Later ones may be those of a shutdown.
    started: u32,
    has_written: bool,
    syncs: u32,
}

impl Suspect {
    fn count(&mut self, call: &Call) {
        match call.number {
            SYS_write if call.argument::<usize>(2) <= WAKE_UP_BYTES_MAX => {}
            SYS_write | SYS_writev => self.has_written = true,
            SYS_fsync | SYS_fdatasync => self.syncs += 1,
            SYS_clone if !self.has_written => self.started += 1,
            _ => self.calls += 1,
        }
    }
}

impl Kernel {
    /// A process that has done without io_uring before may try it again, as libuv does for each event loop.
    pub(super) fn note_missing_ring(&mut self) {
        let pid = self.thread().pid;
        if !self.rings.cleared.contains(&pid) {
            let suspect = self.rings.suspects.entry(pid).or_default();
            suspect.threads.insert(self.current);
            suspect.since = self.now;
            suspect.calls = 0;
        }
    }

    /// Clears the current process if its new call shows that it does without io_uring.
    pub(super) fn observe_suspect(&mut self) {
        if self.rings.suspects.is_empty() || self.call.is_resumed || self.call.number == SYS_io_uring_setup {
            return;
        }
        let pid = self.thread().pid;
        let Some(suspect) = self.rings.suspects.get_mut(&pid) else { return };
        let is_own = suspect.threads.contains(&self.current);
        if is_own {
            suspect.count(&self.call);
        }
        let age = self.now - suspect.since;
        let has_asked = !suspect.threads.is_empty();
        let is_busy =
            suspect.calls > ENDING_CALLS_MAX || suspect.syncs > ENDING_SYNCS_MAX || suspect.started >= POOL_THREADS_MIN;
        let has_lived_on = age > ENDING_TIME_MAX && !self.is_ending();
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
        let descriptor: Descriptor = self.call.argument(if self.call.number == SYS_mmap { 4 } else { 0 });
        match self.call.number {
            SYS_accept | SYS_accept4 | SYS_io_setup | SYS_fork | SYS_vfork | SYS_pwrite64 | SYS_pwritev => true,
            SYS_clone => self.call.argument::<i32>(0) & CLONE_THREAD == 0,
            SYS_connect | SYS_read | SYS_readv | SYS_pread64 | SYS_preadv | SYS_recvfrom | SYS_recvmsg | SYS_mmap => {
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
                self.rings.suspects.insert(parent, Suspect { since: self.now, ..Suspect::default() });
            }
            _ => {}
        }
    }
}
