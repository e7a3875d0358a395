//! The CPU time of simulations. The kernel adds that of a child to its parent's when the child ends, but the supervisor of a
//! tree runs many tests before that. So a [`CpuMeter`] measures each of them, and the end of that child does not count.

use crate::lock;
use nix::{
    errno::Errno,
    sys::{
        resource::{UsageWho, getrusage},
        time::TimeValLike,
        wait::{Id, WaitPidFlag, waitid},
    },
    unistd::Pid,
};
use std::{
    fs,
    path::Path,
    process::Child,
    sync::{Arc, Mutex},
    time::Duration,
};

/// The unit of the times in `/proc/PID/stat`, on all architectures that Whitewater supports.
const TICK: Duration = Duration::from_millis(10);
/// The position of `utime` after the name in that file. `stime`, `cutime` and `cstime` follow it.
const FIRST_TIME_FIELD: usize = 11;

/// The sum of all measurements that have ended.
static METERED: Mutex<Duration> = Mutex::new(Duration::ZERO);
/// The time of the ended children that had meters.
static REAPED: Mutex<Duration> = Mutex::new(Duration::ZERO);

/// The CPU time that one test uses in trees. Its clones show the same.
#[derive(Clone, Default)]
pub struct CpuMeter(Arc<Mutex<Reading>>);

#[derive(Default)]
struct Reading {
    ended: Duration,
    /// The supervisor that works for the test, and its time before that.
    running: Option<(u32, Duration)>,
}

impl Reading {
    fn of_running(&self) -> Duration {
        self.running.map_or(Duration::ZERO, |(pid, before)| of_process(pid).saturating_sub(before))
    }
}

impl CpuMeter {
    pub fn used(&self) -> Duration {
        let reading = lock(&self.0);
        reading.ended + reading.of_running()
    }

    pub(super) fn start(&self, pid: u32) {
        lock(&self.0).running = Some((pid, of_process(pid)));
    }

    pub(super) fn stop(&self) {
        let mut reading = lock(&self.0);
        let used = reading.of_running();
        *reading = Reading { ended: reading.ended + used, running: None };
        *lock(&METERED) += used;
    }
}

/// Waits for a child whose time meters have measured.
pub(super) fn reap_metered(child: &mut Child) {
    let pid = Pid::from_raw(child.id().cast_signed());
    // The time of other children that end during this wait has to count.
    while waitid(Id::Pid(pid), WaitPidFlag::WEXITED | WaitPidFlag::WNOWAIT) == Err(Errno::EINTR) {}
    let mut reaped = lock(&REAPED);
    let before = used_by(UsageWho::RUSAGE_CHILDREN);
    let _status = child.wait();
    *reaped += used_by(UsageWho::RUSAGE_CHILDREN).saturating_sub(before);
}

/// Returns the time of the ended children that had no meter.
pub fn of_ended_children() -> Duration {
    let reaped = lock(&REAPED);
    used_by(UsageWho::RUSAGE_CHILDREN).saturating_sub(*reaped)
}

/// Returns the time of this process, and of all its tests that have ended.
pub fn total() -> Duration {
    used_by(UsageWho::RUSAGE_SELF) + of_ended_children() + *lock(&METERED)
}

/// Returns the time of the running children of a thread, with all their descendants. `thread` is a directory in `/proc`.
pub fn of_children(thread: &Path) -> Duration {
    let children = fs::read_to_string(thread.join("children")).unwrap_or_default();
    children.split_whitespace().filter_map(|pid| pid.parse().ok()).map(of_process).sum()
}

fn of_process(pid: u32) -> Duration {
    let process = Path::new("/proc").join(pid.to_string());
    let status = fs::read_to_string(process.join("stat")).unwrap_or_default();
    let fields = status.rsplit_once(") ").map_or("", |(_, fields)| fields).split(' ');
    let ticks: u32 = fields.skip(FIRST_TIME_FIELD).take(4).filter_map(|field| field.parse::<u32>().ok()).sum();
    let threads = fs::read_dir(process.join("task")).into_iter().flatten().flatten();
    TICK * ticks + threads.map(|thread| of_children(&thread.path())).sum()
}

fn used_by(who: UsageWho) -> Duration {
    let micros = getrusage(who).map_or(0, |usage| (usage.user_time() + usage.system_time()).num_microseconds());
    Duration::from_micros(micros.unsigned_abs())
}
