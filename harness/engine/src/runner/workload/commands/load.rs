//! Lets the drivers of the workload go on after the final checks.

use super::CommandRunner;
use crate::{
    future::BoxFuture,
    generator::Generator,
    history::ProcessId,
    lock,
    runner::{
        Clients,
        recovery::measure::{Calm, Load, Series},
        workload::actors::Work,
    },
};
use std::{
    io,
    sync::{Arc, Mutex, atomic::Ordering::Relaxed},
    time::Duration,
};
use tokio::{sync::watch, time::timeout};

/// The time for recovery also passes while no command ends.
const POLL: Duration = Duration::from_millis(500);

pub(super) struct CommandLoad<'a> {
    pub runner: &'a CommandRunner<'a>,
    pub clients: &'a Arc<Clients>,
    pub calm: &'a Calm,
    pub generator: Mutex<Option<Box<dyn Generator>>>,
}

/// Returns a process number from which on the history has none.
pub(super) fn unused_process(clients: &Clients) -> ProcessId {
    let last = clients.history.so_far().iter().map(|start| start.process).max().unwrap_or(0);
    (last + 1).next_multiple_of(clients.concurrency)
}

impl CommandRunner<'_> {
    /// A walk replaces the data, and after a violation the user needs the data as it is.
    pub(super) fn may_go_on(&self) -> bool {
        self.cluster.test().walk.is_none()
            && !self.cluster.activity.are_commands_stopped.load(Relaxed)
            && !lock(&self.state).has_failed
    }
}

impl Load for CommandLoad<'_> {
    fn series(&self) -> Vec<Series> {
        let runner = self.runner;
        // Without faults, each failure is a violation already.
        let is_control = !runner.cluster.test().abilities_to_repeat.is_empty();
        if !runner.has_had_faults() && !is_control {
            return Vec::new();
        }
        lock(&runner.state).tries.series(self.clients.clock, self.calm)
    }

    fn may_run(&self) -> bool {
        self.runner.may_go_on()
    }

    fn follows_checks(&self) -> bool {
        self.runner.has_last_checks()
    }

    fn run<'a>(&'a self, stop: &'a watch::Receiver<bool>) -> BoxFuture<'a, io::Result<()>> {
        let generator = lock(&self.generator).take().expect("a load runs once");
        Box::pin(async move {
            let (runner, clients) = (self.runner, self.clients);
            let mut work =
                Work { clients, generator, end: u64::MAX, stop, heal: &|| {}, healed: stop, abort: runner.interrupt };
            runner.is_resumed.store(true, Relaxed);
            runner.run_drivers(&mut work, unused_process(clients)).await.map(drop)
        })
    }

    fn changed(&self, _waited: Duration) -> BoxFuture<'_, ()> {
        Box::pin(async {
            let _none_ended = timeout(POLL, self.runner.has_ended.notified()).await;
        })
    }
}
