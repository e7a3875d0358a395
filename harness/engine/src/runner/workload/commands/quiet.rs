//! Requests for a time without faults. A request is a file, which is removed when all faults are undone.

use super::{CommandRunner, POLL};
use crate::span::TIME_LIMIT_MAX;
use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// The time between two looks until the first request of a simulation. Most commands make none, and each look is costly.
const IDLE_POLL: Duration = Duration::from_millis(250);

const SCRIPT: &str = r#"#!/bin/sh
case $1 in '' | . | *.*.* | *[!0-9.]*) echo "usage: $0 SECONDS" >&2; exit 2 ;; esac
request=${0%/*}/requests/$$-$1
: >"$request"
while [ -e "$request" ]; do sleep 0.02; done
"#;

pub(super) fn program(folder: &Path) -> PathBuf {
    folder.join("stop-faults")
}

pub(super) fn install(folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder.join("requests"))?;
    // If this process wrote the file, a child of another test could inherit it open, and it could not be executed.
    let write = r#"printf %s "$0" >"$1" && chmod +x "$1""#;
    let status = Command::new("/bin/sh").args(["-c", write, SCRIPT]).arg(program(folder)).status()?;
    status.success().then_some(()).ok_or_else(|| io::Error::other("the program `stop-faults` cannot be written"))
}

impl CommandRunner<'_> {
    /// Serves the requests for as long as it is polled.
    pub async fn grant_quiet(&self) -> ! {
        let (activity, mut until) = (&self.cluster.activity, Instant::now());
        let mut pause = if self.cluster.test().deterministic { IDLE_POLL } else { POLL };
        loop {
            for request in fs::read_dir(self.folder.join("requests")).into_iter().flatten().flatten() {
                pause = POLL;
                let seconds = request.file_name().to_str().and_then(|name| name.split_once('-')?.1.parse().ok());
                let time = Duration::try_from_secs_f64(seconds.unwrap_or_default()).unwrap_or(TIME_LIMIT_MAX);
                activity.is_quiet.send_replace(true);
                drop(activity.faults.subscribe().wait_for(|faults| *faults == 0).await);
                let _has_gone = fs::remove_file(request.path());
                // The script needs a moment to see the answer.
                until = until.max(Instant::now() + time.min(TIME_LIMIT_MAX) + 5 * POLL);
            }
            activity.is_quiet.send_if_modified(|is_quiet| Instant::now() >= until && std::mem::take(is_quiet));
            sleep(pause).await;
        }
    }
}
