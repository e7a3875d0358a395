//! Lets the workload go on until each kind of operation has worked again. This follows the final reads, so it can overwrite no
//! evidence of a lost write. Its operations have a file of their own, which no checker reads.

use super::LOAD_DELAY;
use crate::{
    checker::is_served,
    cluster::activity::Activity,
    generator::{Generator, Next, Stagger},
    history::{Event, Fault, Operation, Outcome, ProcessId},
    lock,
    outcome::TIMEOUT,
    runner::{Clients, RunError, recovery::service::patient, test_run::TestRun},
    store::HistoryWriter,
    test::Ability,
    verdict::{Retry, RetryOutcome},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    iter::once,
    mem,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::{sleep, timeout};

/// Fewer failures in a row may be chance: conflicts, or requests to a follower.
const FAILURES_MIN: usize = 10;
/// A node that serves a smaller share of its requests may hold only some of the keys.
const SERVED_SHARE_MIN: f64 = 0.75;
const SAMPLE_MIN: usize = 20;
/// Nodes that each own other keys may look like nodes that serve all keys, but at most with this probability.
const CHANCE_MAX: f64 = 1e-6;
/// So many refusals without an error show that the function works. Earlier clients may rightly hold all locks.
const MISMATCHES_MIN: usize = 50;
/// In operations per second. At the rate of the test, a rare kind of operation might never reach the leader.
const RATE: f64 = 100.0;
/// Slow failures get so many times the time for recovery to reach [`FAILURES_MIN`].
const OVERTIME: u32 = 4;
const POLL: Duration = Duration::from_millis(50);

/// The tries of one kind of operation.
#[derive(Default)]
struct Tally {
    has_succeeded: bool,
    /// When the last one began that worked, in ns.
    last_success: Option<u64>,
    /// When the last one began that had an error.
    last_error: u64,
    since: Failures,
    error: String,
}

#[derive(Default)]
struct Failures {
    errors: usize,
    /// Whether one of them was no timeout of an impatient client.
    is_certain: bool,
    /// The answers that a condition does not hold, and the nodes that gave them.
    mismatches: usize,
    serving_nodes: BTreeSet<Option<String>>,
    /// The later errors of these nodes. Those of others may only show that they are followers.
    errors_while_serving: usize,
}

/// Says which answers show that an operation works.
struct Demands {
    recovery: Duration,
    /// These functions have not worked if they only refuse what they have to refuse.
    conditional: &'static [&'static str],
    /// The final reads have shown that the condition of this one holds, so it must not be refused for ever.
    due: Option<&'static str>,
}

/// Returns the abilities for which an operation counts: that of the cluster, and that of its node.
fn abilities_of(operation: &Operation) -> impl Iterator<Item = Ability> {
    let nodes = once(None).chain(operation.node.as_deref().map(|node| Some(node.to_owned())));
    nodes.map(|node| Ability::Operation { function: operation.f.to_string(), only_reads: operation.only_reads(), node })
}

fn tallies(operations: &[Operation], demands: &Demands) -> BTreeMap<Ability, Tally> {
    let mut tallies = BTreeMap::<_, Tally>::new();
    for operation in operations.iter().filter(|it| it.end_time.is_some()) {
        for ability in abilities_of(operation) {
            tallies.entry(ability).or_default().add(operation, demands);
        }
    }
    tallies
}

/// Returns whether several nodes served a function side by side before the first fault. Then it needs no leader.
fn worked_at_each_node(function: &str, only_reads: bool, history: &[Operation], first_fault: u64) -> bool {
    let early = history.iter().filter(|it| it.end_time.is_some_and(|end| end < first_fault));
    let own = Vec::from_iter(early.clone().filter(|it| it.f == function && it.only_reads() == only_reads));
    let nodes = BTreeSet::from_iter(own.iter().map(|it| &it.node));
    let has_no_errors = are_enough_successes(early.clone().count(), nodes.len()) && early.clone().all(is_served);
    let answers = Vec::from_iter(own.iter().map(|it| (it.node.as_deref(), is_served(it))));
    nodes.len() > 1 && (has_no_errors || are_errors_incidental(&answers))
}

/// Returns whether so many requests cannot all have reached the one owner of their key by chance.
fn are_enough_successes(requests: usize, nodes: usize) -> bool {
    requests >= FAILURES_MIN && (nodes as f64).powf(-(requests as f64)) <= CHANCE_MAX
}

/// Returns whether errors, such as conflicts, cannot mean that a node leaves requests to another one. `answers` has the node of
/// each request in the order of the calls, and whether it was served.
///
/// If each key has one owner, the shares that the nodes serve add up to one. If the leader changes, they serve in turn.
fn are_errors_incidental(answers: &[(Option<&str>, bool)]) -> bool {
    let (mut sum_of_shares, mut sum_of_inverse_counts) = (0.0, 0.0);
    for node in BTreeSet::from_iter(answers.iter().map(|(node, _)| *node)) {
        let tries = answers.iter().filter(|(asked, _)| *asked == node);
        let (served, all) = (tries.clone().filter(|(_, is_served)| *is_served).count(), tries.count());
        let share = served as f64 / all as f64;
        if all < SAMPLE_MIN || share < SERVED_SHARE_MIN {
            return false;
        }
        sum_of_shares += share;
        sum_of_inverse_counts += 1.0 / all as f64;
    }
    // Hoeffding's inequality bounds the probability that the sum exceeds one by so much.
    let excess = f64::max(sum_of_shares - 1.0, 0.0);
    let chance = (-2.0 * excess * excess / sum_of_inverse_counts).exp();
    let mut turns = Vec::from_iter(answers.iter().filter(|(_, is_served)| *is_served).map(|(node, _)| *node));
    turns.dedup();
    turns.len() >= SAMPLE_MIN && chance <= CHANCE_MAX
}

/// Returns the operations that have stopped working, each with its last error.
fn stopped(history: &[Operation], demands: &Demands, faults: &[Fault]) -> Vec<(Ability, String)> {
    let first_fault = faults.iter().filter_map(|fault| fault.started).min().unwrap_or(0);
    let last_heal = faults.iter().filter_map(|fault| fault.healed).max().unwrap_or(0);
    let mut tallies = tallies(history, demands);
    tallies.retain(|ability, tally| match ability {
        _ if !tally.has_succeeded => false,
        Ability::Operation { function, only_reads, node: Some(_) } => {
            tally.since.errors > 1
                && tally.last_error >= last_heal
                && worked_at_each_node(function, *only_reads, history, first_fault)
        }
        _ if tally.last_success >= Some(last_heal) => tally.since.errors >= FAILURES_MIN,
        _ => tally.since.errors > 0,
    });
    tallies.into_iter().map(|(ability, tally)| (ability, tally.error)).collect()
}

impl Tally {
    fn add(&mut self, operation: &Operation, demands: &Demands) {
        let node = || operation.node.as_deref().map(str::to_owned);
        let is_ok = operation.outcome == Outcome::Ok;
        self.has_succeeded |= is_ok;
        if !is_served(operation) || !is_ok && demands.due == Some(&*operation.f) {
            let is_brief = Duration::from_nanos(operation.last_time() - operation.call_time) < demands.recovery;
            self.since.is_certain |= !is_brief || operation.error.as_deref() != Some(TIMEOUT);
            self.last_error = operation.call_time;
            self.since.errors += 1;
            self.since.errors_while_serving += usize::from(self.since.serving_nodes.contains(&node()));
            self.error = operation.error.as_deref().unwrap_or_default().to_owned();
        } else if is_ok || !demands.conditional.contains(&&*operation.f) {
            self.last_success = Some(operation.call_time);
            self.since = Failures::default();
        } else {
            self.since.mismatches += 1;
            self.since.serving_nodes.insert(node());
        }
    }

    fn outcome(&self) -> RetryOutcome {
        let Failures { errors, mismatches, errors_while_serving, .. } = self.since;
        let errors = if mismatches > 0 { errors_while_serving } else { errors };
        if self.last_success.is_some() || errors == 0 && mismatches >= MISMATCHES_MIN {
            RetryOutcome::Worked
        } else if errors >= FAILURES_MIN && self.since.is_certain {
            RetryOutcome::Failed
        } else {
            RetryOutcome::NotTried
        }
    }
}

impl TestRun<'_> {
    /// Repeats the operations that have stopped working, and then the requests, under the same load.
    pub(crate) async fn retry(
        &self,
        clients: &Clients,
        generator: Box<dyn Generator>,
        faults: &[Fault],
    ) -> Result<Vec<Retry>, RunError> {
        let mut requests = Box::pin(self.retry_requests(faults, clients.clock));
        if !self.test.has_probes() || !self.test.demands_service() {
            let retried = self.actors.retry(clients, self.last_heal(faults).is_some(), requests).await;
            return retried.map_err(|error| self.history_error(error));
        }
        let history = clients.history.so_far();
        let last_process = history.iter().map(|it| it.process).max().unwrap_or(0);
        let last_heal = self.last_heal(faults);
        let demands = Demands {
            recovery: Duration::from_millis(self.test.recovery_ms),
            conditional: self.workload.conditional_functions(),
            due: self.workload.kind().due_function(&history),
        };
        let stopped = stopped(&history, &demands, faults);
        drop(history);
        let outcome = if last_heal.is_some() { RetryOutcome::NotTried } else { RetryOutcome::NotHealed };
        let mut retries = Vec::from_iter(stopped.into_iter().map(|(ability, error)| Retry { ability, outcome, error }));
        if last_heal.is_none() {
            return Ok([retries, requests.await].concat());
        }
        if retries.is_empty()
            && let Ok(requested) = timeout(LOAD_DELAY, &mut requests).await
        {
            return Ok(requested);
        }
        let reused = mem::take(&mut *lock(&self.cluster.activity.reused_clients));
        let clients = Arc::new(self.retrying_clients(clients, reused.len())?);
        let first = (last_process + 1).next_multiple_of(clients.concurrency * clients.homes as u64);
        let generator = Box::new(Stagger::new(Hurried(generator), RATE, self.test.seed));
        let all = async {
            self.await_outcomes(&clients, &demands, &mut retries).await;
            retries.extend(requests.await);
        };
        let activity = Activity::default();
        let load =
            clients.run_with(clients.resume(reused, first), generator, &activity, first, u64::MAX, &self.interrupt);
        tokio::select! {
            biased;
            () = all => {}
            Err(error) = load => return Err(self.history_error(error)),
        }
        clients.history.flush().map_err(|error| self.history_error(error))?;
        Ok(retries)
    }

    fn retrying_clients(&self, clients: &Clients, reused: usize) -> Result<Clients, RunError> {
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
            // But a new client would hide that the reused ones do not recover.
            concurrency: if reused >= clients.homes {
                clients.concurrency
            } else {
                clients.concurrency.max(2 * clients.homes as u64)
            },
            timeouts: [clients.timeouts[0].max(recovery), patient(clients.timeouts[0], recovery)],
            ..*clients
        })
    }

    async fn await_outcomes(&self, clients: &Clients, demands: &Demands, retries: &mut [Retry]) {
        let begun = Instant::now();
        while retries.iter().any(|it| it.outcome != RetryOutcome::Worked) {
            sleep(POLL.max(begun.elapsed() / 10)).await;
            let tallies = tallies(&clients.history.so_far(), demands);
            let mut needs_more_tries = false;
            for retry in &mut *retries {
                let Some(tally) = tallies.get(&retry.ability) else { continue };
                retry.outcome = tally.outcome();
                retry.error.clone_from(&tally.error);
                needs_more_tries |= retry.outcome == RetryOutcome::NotTried;
            }
            let recovery = Duration::from_millis(self.test.recovery_ms).max(clients.timeouts[0]);
            let limit = clients.counts.longest_start() + recovery * if needs_more_tries { OVERTIME } else { 1 };
            if begun.elapsed() > limit {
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

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};

    #[test]
    fn conflicts_are_incidental_but_the_refusals_of_followers_and_of_other_shards_are_not() {
        let in_turn = |is_served: fn(usize) -> bool| {
            are_errors_incidental(&Vec::from_iter((0..200).map(|at| (Some(["n1", "n2"][at % 2]), is_served(at)))))
        };
        assert!(in_turn(|at| at % 7 != 0), "conflicts");
        assert!(!in_turn(|at| at % 2 == 0), "a follower");
        assert!(!in_turn(|at| at % 4 < 2), "two shards");
        // Requests to a follower time out, so they are few.
        let led_by = |leader, follower| [vec![(Some(leader), true); 100], vec![(Some(follower), false)]].concat();
        assert!(!are_errors_incidental(&[led_by("n1", "n2"), led_by("n2", "n1")].concat()), "a new leader");
    }

    #[test]
    fn two_shards_do_not_look_like_replicas_by_chance() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        for requests in (10..60).cycle().take(100_000) {
            let answers = Vec::from_iter((0..requests).map(|at| (Some(["n1", "n2"][at % 2]), rng.random())));
            let has_no_errors = answers.iter().all(|(_, is_served)| *is_served);
            assert!(!(has_no_errors && are_enough_successes(requests, 2)), "{answers:?}");
            assert!(!are_errors_incidental(&answers), "{answers:?}");
        }
    }
}
