//! Notices the crashes of the processes that a process of a node starts. Only their own parents can wait for them.
//!
//! A simulation sees each of them. On the real kernel, a thread opens a pidfd for each new descendant, which neither stops nor
//! changes it. A tracer would do both, and the kernel sends no events about processes into a namespace.

use crate::{lock, threads};
use nix::{
    libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV},
    poll::{PollFd, PollFlags, PollTimeout, poll},
};
use simulator::guest::{self, CrashKind, PANIC_CODES};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io, mem,
    os::{fd::AsFd, unix::process::ExitStatusExt},
    process::ExitStatus,
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant},
};
use whitewater_linux::pidfd::PidFd;

/// A process with a shorter life may be missed.
const INTERVAL: Duration = Duration::from_millis(20);
/// With more new IDs than this, it is faster to list all processes.
const NEW_IDS_MAX: u32 = 4096;

/// An end by the signal of a bad access, by an abort, or with the exit code of a panic.
pub(crate) struct Crash {
    pub program: String,
    pub status: ExitStatus,
    pub time: Instant,
}

pub(crate) struct Descendants {
    pub root: u32,
    source: Source,
}

enum Source {
    Simulator { reported: BTreeSet<(u32, CrashKind)> },
    Kernel(Arc<Mutex<Family>>),
}

impl Descendants {
    pub(super) fn simulated(root: u32) -> Descendants {
        Descendants { root, source: Source::Simulator { reported: BTreeSet::new() } }
    }

    pub(super) fn real(root: u32) -> io::Result<Descendants> {
        let family = Arc::new(Mutex::new(Family::new(root)));
        let watched = Arc::downgrade(&family);
        thread::Builder::new().name("descendants".to_owned()).spawn(move || {
            while watched.upgrade().inspect(|family| lock(family).update()).is_some() {
                thread::sleep(INTERVAL);
            }
        })?;
        Ok(Descendants { root, source: Source::Kernel(family) })
    }

    /// Returns crashes since the last call. One stands for all that have the same status.
    pub fn take_crashes(&mut self) -> Vec<Crash> {
        match &mut self.source {
            Source::Kernel(family) => {
                let mut family = lock(family);
                family.update();
                mem::take(&mut family.crashes)
            }
            Source::Simulator { reported } => {
                let mut crashes = Vec::new();
                for kind in [CrashKind::BadAccess, CrashKind::Abort, CrashKind::Panic] {
                    let Some(past) = guest::last_crash(self.root, kind) else { continue };
                    if past.pid != self.root && reported.insert((past.pid, kind)) {
                        let status = ExitStatus::from_raw(past.wait_status);
                        crashes.push(Crash { program: past.program, status, time: Instant::now() - past.age });
                    }
                }
                crashes
            }
        }
    }
}

struct Family {
    root: u32,
    living: BTreeMap<u32, Watched>,
    /// The newest ID at the last two updates. Each ID is examined twice, because a new process gets its ID before it is visible,
    /// and the name of its program after that.
    newest: [u32; 2],
    crashes: Vec<Crash>,
}

struct Watched {
    handle: PidFd,
    program: String,
}

impl Family {
    fn new(root: u32) -> Family {
        let living = PidFd::open(root).map(|handle| (root, Watched { handle, program: String::new() }));
        Family { root, living: living.into_iter().collect(), newest: [root; 2], crashes: Vec::new() }
    }

    fn update(&mut self) {
        for pid in self.new_ids() {
            let Ok(handle) = PidFd::open(pid) else { continue };
            let Some(Stat { program, parent, group, .. }) = Stat::read(pid) else { continue };
            if self.living.contains_key(&parent) || self.living.contains_key(&group) {
                self.living.insert(pid, Watched { handle, program });
            }
        }
        for pid in self.ended() {
            let Some(Watched { handle, program }) = self.living.remove(&pid) else { continue };
            // In this order, one of the two has the status, whenever the parent reaps the process.
            let unreaped = Stat::read(pid).and_then(|stat| stat.status);
            let Some(status) = handle.reaped_status().or(unreaped) else { continue };
            if pid != self.root && is_crash(status) && self.crashes.iter().all(|known| known.status != status) {
                self.crashes.push(Crash { program, status, time: Instant::now() });
            }
        }
    }

    fn new_ids(&mut self) -> Vec<u32> {
        let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
        let Some(Ok(newest)) = load.split_whitespace().last().map(str::parse::<u32>) else { return Vec::new() };
        let [examined, last] = self.newest;
        self.newest = [last, newest];
        match newest.checked_sub(examined) {
            Some(..=NEW_IDS_MAX) => (examined + 1..=newest).collect(),
            _ => threads::all().collect(),
        }
    }

    fn ended(&self) -> Vec<u32> {
        let mut polled =
            Vec::from_iter(self.living.values().map(|it| PollFd::new(it.handle.as_fd(), PollFlags::POLLIN)));
        let _repeated_soon = poll(&mut polled, PollTimeout::ZERO);
        self.living.keys().zip(polled).filter(|(_, polled)| polled.any() == Some(true)).map(|(pid, _)| *pid).collect()
    }
}

fn is_crash(status: ExitStatus) -> bool {
    matches!(status.signal(), Some(SIGSEGV | SIGBUS | SIGILL | SIGFPE | SIGABRT))
        || status.code().is_some_and(|code| PANIC_CODES.contains(&code))
}

/// The fields 2, 4, 5 and 52 of `/proc/<pid>/stat`.
struct Stat {
    program: String,
    parent: u32,
    group: u32,
    /// Only a zombie has one.
    status: Option<ExitStatus>,
}

impl Stat {
    fn read(pid: u32) -> Option<Stat> {
        let bytes = fs::read(format!("/proc/{pid}/stat")).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        let (program, rest) = text.split_once('(')?.1.rsplit_once(") ")?;
        let field = |number: usize| rest.split_whitespace().nth(number - 3)?.parse::<u32>().ok();
        let status = field(52).filter(|_| rest.starts_with(['Z', 'X']));
        Some(Stat {
            program: program.to_owned(),
            parent: field(4)?,
            group: field(5)?,
            status: status.map(|raw| ExitStatus::from_raw(raw.cast_signed())),
        })
    }
}
