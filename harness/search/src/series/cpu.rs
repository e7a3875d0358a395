//! The CPU time of the processes that tests start. Unlike wall time, it does not grow if the machine is busy.

use crate::lock;
use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike,
};
use std::{fs, path::Path, sync::Mutex, time::Duration};

/// The unit of the times in `/proc/PID/stat`, on all architectures that Whitewater supports.
const TICK: Duration = Duration::from_millis(10);
/// The position of `utime` after the name in that file. `stime`, `cutime` and `cstime` follow it.
const FIRST_TIME_FIELD: usize = 11;
/// The shortest time between two readings of `/proc`.
const PAUSE_MIN: Duration = Duration::from_millis(100);

/// The part of the CPU time of all ended children that [`claim_ended`] has returned.
static CLAIMED: Mutex<Duration> = Mutex::new(Duration::ZERO);

pub fn used_by(who: UsageWho) -> Duration {
    let micros = getrusage(who).map_or(0, |usage| (usage.user_time() + usage.system_time()).num_microseconds());
    Duration::from_micros(micros.unsigned_abs())
}

/// Returns the CPU time of the children that have ended since the last call. A simulation is one child, so a call right
/// after its end returns its time. If two end at the same moment, the first call returns the time of both.
pub fn claim_ended() -> Duration {
    let mut claimed = lock(&CLAIMED);
    let all = used_by(UsageWho::RUSAGE_CHILDREN);
    all.saturating_sub(std::mem::replace(&mut claimed, all))
}

/// Waits until the running children of this thread have used this CPU time, with all their descendants.
pub async fn until_used(limit: Duration) {
    // A simulation has one CPU, so it cannot reach the limit sooner.
    while let Some(rest) = limit.checked_sub(of_children(Path::new("/proc/thread-self"))) {
        tokio::time::sleep(rest.max(PAUSE_MIN)).await;
    }
}

/// `thread` is a directory in `/proc`.
fn of_children(thread: &Path) -> Duration {
    let children = fs::read_to_string(thread.join("children")).unwrap_or_default();
    children.split_whitespace().map(|pid| of_tree(&Path::new("/proc").join(pid))).sum()
}

fn of_tree(process: &Path) -> Duration {
    let status = fs::read_to_string(process.join("stat")).unwrap_or_default();
    let fields = status.rsplit_once(") ").map_or("", |(_, fields)| fields).split(' ');
    let ticks: u32 = fields.skip(FIRST_TIME_FIELD).take(4).filter_map(|field| field.parse::<u32>().ok()).sum();
    let threads = fs::read_dir(process.join("task")).into_iter().flatten().flatten();
    TICK * ticks + threads.map(|thread| of_children(&thread.path())).sum()
}
