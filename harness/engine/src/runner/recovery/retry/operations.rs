//! Lets the workload go on until each kind of operation has worked again. This follows the final reads, so it can overwrite no
//! evidence of a lost write. Its operations have a file of their own, which no checker reads.

use crate::{
    checker::is_served,
    generator::{Generator, Next, Stagger},
    history::{Event, Operation, Outcome, ProcessId},
    runner::{Clients, RunError, recovery::service::patient, test_run::TestRun},
    store::HistoryWriter,
    test::Ability,
    verdict::{Retry, RetryOutcome},
};
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// Fewer failures in a row may be chance: conflicts, or requests to a follower.
const FAILURES_MIN: usize = 10;
/// In operations per second. At the rate of the test, a rare kind of operation might never reach the leader.
const RATE: f64 = 100.0;
/// Slow failures get so many times the time for recovery to reach [`FAILURES_MIN`].
const OVERTIME: u32 = 4;
const POLL: Duration = Duration::from_millis(50);

/// The tries of one kind of operation.
#[derive(Default)]
struct Tally {
    has_succeeded: bool,
    /// When the last one began that got an answer, in ns.
    last_served: Option<u64>,
    failures_since: usize,
    error: String,
}

fn tallies(operations: Vec<Operation>) -> BTreeMap<Ability, Tally> {
    let mut tallies = BTreeMap::<_, Tally>::new();
    for operation in operations.into_iter().filter(|it| it.end_time.is_some()) {
        let ability = Ability::Operation { function: operation.f.to_string(), only_reads: operation.only_reads() };
        let tally = tallies.entry(ability).or_default();
        tally.has_succeeded |= operation.outcome == Outcome::Ok;
        if is_served(&operation) {
            tally.last_served = Some(operation.call_time);
            tally.failures_since = 0;
        } else {
            tally.failures_since += 1;
            tally.error = operation.error.as_deref().unwrap_or_default().to_owned();
        }
    }
    tallies
}

impl Tally {
    fn has_stopped_working(&self, last_heal: u64) -> bool {
        let failures_min = if self.last_served >= Some(last_heal) { FAILURES_MIN } else { 1 };
        self.has_succeeded && self.failures_since >= failures_min
    }

    fn outcome(&self) -> RetryOutcome {
        match self.last_served {
            Some(_) => RetryOutcome::Worked,
            None if self.failures_since >= FAILURES_MIN => RetryOutcome::Failed,
            None => RetryOutcome::NotTried,
        }
    }
}

impl TestRun<'_> {
    /// `last_heal` is the time since which no fault is in force, or `None` if one was not undone.
    pub(crate) async fn retry_operations(
        &self,
        clients: &Clients,
        generator: Box<dyn Generator>,
        last_heal: Option<u64>,
    ) -> Result<Vec<Retry>, RunError> {
        let history = clients.history.so_far();
        let last_process = history.iter().map(|it| it.process).max().unwrap_or(0);
        let stopped = tallies(history).into_iter().filter(|(_, it)| it.has_stopped_working(last_heal.unwrap_or(0)));
        let outcome = if last_heal.is_some() { RetryOutcome::NotTried } else { RetryOutcome::NotHealed };
        let mut retries = Vec::from_iter(stopped.map(|(ability, it)| Retry { ability, outcome, error: it.error }));
        if retries.is_empty() || last_heal.is_none() {
            return Ok(retries);
        }
        let clients = Arc::new(self.retrying_clients(clients)?);
        let first = (last_process + 1).next_multiple_of(clients.concurrency);
        let generator = Box::new(Stagger::new(Hurried(generator), RATE, self.test.seed));
        tokio::select! {
            biased;
            () = self.await_outcomes(&clients, &mut retries) => {}
            Err(error) = clients.run(generator, first, &self.interrupt) => return Err(self.history_error(error)),
        }
        clients.history.flush().map_err(|error| self.history_error(error))?;
        Ok(retries)
    }

    fn retrying_clients(&self, clients: &Clients) -> Result<Clients, RunError> {
        let (path, clock) = (self.run.retries(), clients.clock);
        let history =
            HistoryWriter::create(&path, move || clock.now()).map_err(|error| RunError::Io { path, error })?;
        let recovery = Duration::from_millis(self.test.recovery_ms);
        Ok(Clients {
            system: Arc::clone(&clients.system),
            nodes: Arc::clone(&clients.nodes),
            workload: Arc::clone(&clients.workload),
            history: Arc::new(history.buffered(self.test.deterministic)),
            counts: Arc::default(),
            // Only one node may serve. It gets a client that waits for slow answers, and one that tries often.
            concurrency: clients.concurrency.max(2 * clients.homes as u64),
            timeouts: [clients.timeouts[0].max(recovery), patient(clients.timeouts[0], recovery)],
            ..*clients
        })
    }

    async fn await_outcomes(&self, clients: &Clients, retries: &mut [Retry]) {
        let begun = Instant::now();
        loop {
            sleep(POLL.max(begun.elapsed() / 10)).await;
            let tallies = tallies(clients.history.so_far());
            let mut needs_more_tries = false;
            for retry in &mut *retries {
                let Some(tally) = tallies.get(&retry.ability) else { continue };
                retry.outcome = tally.outcome();
                retry.error.clone_from(&tally.error);
                needs_more_tries |= retry.outcome == RetryOutcome::NotTried;
            }
            let recovery = Duration::from_millis(self.test.recovery_ms).max(clients.timeouts[0]);
            let limit = clients.counts.longest_start() + recovery * if needs_more_tries { OVERTIME } else { 1 };
            if retries.iter().all(|it| it.outcome == RetryOutcome::Worked) || begun.elapsed() > limit {
                return;
            }
        }
    }
}

/// A generator without its rate.
struct Hurried(Box<dyn Generator>);

impl Generator for Hurried {
    fn next(&mut self, now_ns: u64, process: ProcessId) -> Next {
        self.0.hurry();
        self.0.next(now_ns, process)
    }

    fn complete(&mut self, completion: &Event) {
        self.0.complete(completion);
    }
}
