//! The processes of the adapter that cases share.

use crate::adapter::{Adapter, AdapterCommand, Library};
use std::{
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::timeout;

/// The number of cases that a process serves at a time, unless its adapter names one.
const CASES_MAX: usize = 100;

pub struct Pool {
    pub command: AdapterCommand,
    pub log: PathBuf,
    pub start_limit: Duration,
    /// The processes that get further cases. Each case holds its own, so a process ends after its last case.
    processes: Vec<Arc<Adapter>>,
    cases_max: usize,
}

impl Pool {
    pub fn new(command: AdapterCommand, log: PathBuf, start_limit: Duration) -> Pool {
        Pool { command, log, start_limit, processes: Vec::new(), cases_max: CASES_MAX }
    }

    /// Starts a process that is no part of the pool.
    pub async fn start_own(&self) -> Result<(Arc<Adapter>, Library), String> {
        let (adapter, library) = Adapter::start(&self.command, &self.log, self.start_limit).await?;
        Ok((Arc::new(adapter), library))
    }

    pub async fn grow(&mut self) -> Result<Library, String> {
        let (adapter, library) = self.start_own().await?;
        self.cases_max = library.cases_max.unwrap_or(CASES_MAX).max(1);
        self.processes.push(adapter);
        Ok(library)
    }

    /// Returns a process with room for a case. `cases` gives the number of those that run in one.
    pub async fn take(&mut self, cases: impl Fn(&Arc<Adapter>) -> usize) -> Result<Arc<Adapter>, String> {
        self.processes.retain(|process| !process.is_broken());
        if self.processes.iter().all(|process| cases(process) >= self.cases_max) {
            self.grow().await?;
        }
        Ok(Arc::clone(self.processes.iter().min_by_key(|process| cases(process)).expect("one was started")))
    }

    /// Gives a process no further case.
    pub fn retire(&mut self, adapter: &Arc<Adapter>) {
        self.processes.retain(|process| !Arc::ptr_eq(process, adapter));
    }

    pub fn clear(&mut self) {
        self.processes.clear();
    }
}

/// Returns the time that a process needs to answer, up to a limit.
pub async fn delay_of(adapter: &Adapter, limit: Duration) -> Duration {
    let start = Instant::now();
    let _only_its_time_counts = timeout(limit, adapter.init()).await;
    start.elapsed()
}
