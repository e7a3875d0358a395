//! Keeps the drivers running beside a retry. A consumer cannot work again without its producer, nor a compaction without writes.

use super::{CommandRunner, ending::Cut, told, unless};
use crate::{
    future::{BoxFuture, join_all},
    history::ProcessId,
    lock,
    runner::{
        Clients,
        recovery::retry::{LOAD_DELAY, Tries},
    },
    test::CommandKind::{self, Parallel, Serial},
};
use std::{
    io,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};
use tokio::{
    sync::{Semaphore, watch},
    time::timeout,
};

/// More than the parallel drivers that can run at a time.
const PERMITS: u32 = u16::MAX as u32;

pub(super) struct Load<'a> {
    runner: &'a CommandRunner<'a>,
    clients: &'a Clients,
    next_process: AtomicU64,
    /// A parallel driver takes one permit, and a serial one takes all.
    turns: Semaphore,
    is_over: watch::Sender<bool>,
}

impl<'a> Load<'a> {
    pub fn new(runner: &'a CommandRunner<'a>, clients: &'a Clients, first: ProcessId) -> Load<'a> {
        let turns = Semaphore::new(PERMITS as usize);
        Load { runner, clients, next_process: first.into(), turns, is_over: watch::Sender::new(false) }
    }

    /// Repeats each driver of the run until `work` is done, and then sets the first process number that was not used.
    pub async fn beside<T>(&self, work: impl Future<Output = T>, next_process: &mut ProcessId) -> io::Result<T> {
        let mut drivers = lock(&self.runner.state).failing.repeatable.clone();
        drivers.retain(|name| CommandKind::is(name, CommandKind::DRIVERS));
        if self.runner.cluster.activity.are_commands_stopped.load(Relaxed) {
            drivers.clear();
        }
        let work = async {
            let result = work.await;
            self.is_over.send_replace(true);
            result
        };
        self.runner.is_retrying.store(true, Relaxed);
        let (result, repeated) = tokio::join!(work, join_all(drivers.iter().map(|name| self.repeat(name))));
        self.runner.is_retrying.store(false, Relaxed);
        *next_process = self.next_process.load(Relaxed);
        repeated.into_iter().collect::<io::Result<()>>()?;
        Ok(result)
    }

    async fn repeat(&self, name: &str) -> io::Result<()> {
        let (runner, over) = (self.runner, self.is_over.subscribe());
        let _goes_on = timeout(LOAD_DELAY, told(&over)).await;
        while !*over.borrow() && !lock(&runner.state).failing.accused.contains(name) {
            let cut = async {
                tokio::select! {
                    cut = runner.timeout() => cut,
                    cut = async { told(&over).await; runner.patience(name, false).await } => cut,
                }
            };
            self.run(name, None, Box::pin(cut)).await?;
            Tries::pause(runner.cluster.test()).await;
        }
        Ok(())
    }

    /// Runs a command once, when its turn has come. Without a node, it takes one after the other.
    pub async fn run(&self, name: &str, node: Option<&str>, cut: BoxFuture<'_, Cut>) -> io::Result<()> {
        // With a concurrency of 1, the commands may rely on running alone.
        let is_exclusive = CommandKind::is(name, &[Serial]) || self.clients.concurrency == 1;
        let permits = if is_exclusive { PERMITS } else { CommandKind::is(name, &[Parallel]).into() };
        let _turn = self.turns.acquire_many(permits).await;
        let Some(place) = self.runner.places.get(name) else { return Ok(()) };
        let process = self.next_process.fetch_add(1, Relaxed);
        let node = node.unwrap_or(&place.nodes[process as usize % place.nodes.len()]);
        if *self.is_over.borrow() || *self.runner.interrupt.borrow() {
            return Ok(());
        }
        let Some(started) = self.runner.start(name, node)? else { return Ok(()) };
        self.runner
            .perform(self.clients, process, started, Box::pin(unless(self.runner.interrupt, cut)))
            .await
            .map(drop)
    }
}
