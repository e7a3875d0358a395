//! Tells the observers of a run how far its set-up has come.

use crate::{
    lock,
    runner::{SetupProgress, watch::Watchers},
};
use std::{sync::Mutex, time::Duration};
use tokio::time::{Instant, sleep};

/// In a simulation, this time is virtual, so the reports are the same in each run.
const INTERVAL: Duration = Duration::from_millis(500);

/// Reports until the next phase begins. `awaited` has the nodes that have not answered yet.
pub(crate) async fn report(watchers: &Watchers<'_>, awaited: &Mutex<Vec<String>>) -> ! {
    let start = Instant::now();
    while watchers.is_setting_up() {
        watchers.tell_setup(&SetupProgress { elapsed: start.elapsed(), awaited: lock(awaited).clone() });
        sleep(INTERVAL).await;
    }
    std::future::pending().await
}
