//! The CPU time of simulations. The kernel adds that of a child to its parent's when the child ends.

use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike,
};
use std::{fs, path::Path, time::Duration};

/// The unit of the times in `/proc/PID/stat`, on all architectures that Whitewater supports.
const TICK: Duration = Duration::from_millis(10);
/// The position of `utime` after the name in that file. `stime`, `cutime` and `cstime` follow it.
const FIRST_TIME_FIELD: usize = 11;

pub fn of_ended_children() -> Duration {
    used_by(UsageWho::RUSAGE_CHILDREN)
}

/// Returns the time of this process, and of all its tests that have ended.
pub fn total() -> Duration {
    used_by(UsageWho::RUSAGE_SELF) + of_ended_children()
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
