//! The client processes of a run.
//!
//! A client leaves a node after an unknown outcome, and when the node is unavailable. So that no node is left without
//! clients, one client stays at each node, if there are enough of them and the system does not redirect them anyway.
//! The clients that began at a node return to it after each restart, because mistakes in a recovery show only there.

use super::long_values;
use crate::{
    client::{Answer, Client, ClientSpec, DataType, Endpoint, OperationKind, ReadConsistency, home},
    cluster::{
        activity::{Activity, ExtraOperations, Kept},
        restarts::{Restarts, Stage},
    },
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, MISMATCH, Outcome, Process, ProcessId},
    lock,
    marks::Marks,
    runner::Clock,
    store::HistoryWriter,
    system::{Profile, System},
    test::ObservedClients,
    workload::Workload,
};
use futures_util::future::poll_immediate;
use std::{
    collections::BTreeMap,
    future::pending,
    io,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{self, sleep_until},
};

/// The pause of a client after a node has refused a request. A refusal takes almost no time, so without a pause the
/// history would fill with refusals while the cluster is down.
const PAUSE_AFTER_REFUSAL: Duration = Duration::from_millis(20);
/// The same for a client that stays at a node which has been refusing for long. It must not use up the rate.
const PAUSE_AFTER_REFUSALS: Duration = Duration::from_millis(200);
/// A client gets that pause, too, if its program has failed to start more often than this in a row. It also pauses after
/// more unknown outcomes than this without a success, if each of them replaces its program.
const QUICK_STARTS_MAX: u32 = 2;
/// The longest pause after an unknown outcome. A client at a silent node waits at least as long by default.
const PAUSE_AFTER_UNKNOWNS_MAX: Duration = Duration::from_secs(1);
/// The least time between the ends of two short pauses, so that many clients do not flood a cluster that is down.
const RETRY_INTERVAL: Duration = Duration::from_millis(5);

/// The data that all client processes of a group share.
pub struct Clients {
    pub system: Arc<dyn System>,
    /// The nodes to which they send requests.
    pub nodes: Arc<[Endpoint]>,
    /// The number of nodes, from the first one, that can be a client's home: a node to which it sends requests when no
    /// leader is known.
    pub homes: usize,
    pub workload: Arc<dyn Workload>,
    /// The consistency of the reads, which may be weaker than the workload expects.
    pub reads: ReadConsistency,
    /// The history to which all operations are written.
    pub history: Arc<HistoryWriter>,
    /// The number of completed operations, by outcome.
    pub counts: Arc<Counts>,
    /// The clock of the run.
    pub clock: Clock,
    /// The number of processes that run at a time.
    pub concurrency: u64,
    /// The time limits for a call: of processes with an even number, and of those with an odd one. A process that waits
    /// for a leader that has been cut off or stopped does not see the next leader. So some processes must give up while
    /// the fault lasts.
    pub timeouts: [Duration; 2],
}

/// The number of completed operations by outcome, and what else is known of all clients.
#[derive(Debug, Default)]
pub struct Counts {
    ok: AtomicU64,
    fail: AtomicU64,
    info: AtomicU64,
    /// The longest time that a client needed to prepare for an operation, in ms.
    start_ms: AtomicU64,
    are_nodes_assumed: AtomicBool,
    /// The time of the first success at each node, in ns.
    first_successes: Mutex<BTreeMap<String, u64>>,
}

impl Counts {
    pub(crate) fn add(&self, outcome: Outcome) {
        let count = match outcome {
            Outcome::Ok => &self.ok,
            Outcome::Fail => &self.fail,
            Outcome::Info => &self.info,
        };
        count.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the numbers of operations that ended as `ok`, `fail` and `info`.
    pub fn read(&self) -> (u64, u64, u64) {
        let read = |count: &AtomicU64| count.load(Ordering::Relaxed);
        (read(&self.ok), read(&self.fail), read(&self.info))
    }

    pub(crate) fn longest_start(&self) -> Duration {
        Duration::from_millis(self.start_ms.load(Ordering::Relaxed))
    }

    pub(crate) fn observed(&self) -> ObservedClients {
        ObservedClients {
            start_ms: self.start_ms.load(Ordering::Relaxed),
            are_nodes_assumed: self.are_nodes_assumed.load(Ordering::Relaxed),
        }
    }

    pub(crate) fn first_successes(&self) -> MutexGuard<'_, BTreeMap<String, u64>> {
        lock(&self.first_successes)
    }
}

impl Clients {
    /// Runs the processes `first`, `first + 1`, … and their successors until the generator is done or `stop` is true,
    /// and waits for the open calls. Returns the generator and the first process number of the next group.
    ///
    /// # Errors
    /// If the history cannot be written. All processes then stop, because further operations would not be recorded.
    pub async fn run(
        self: &Arc<Self>,
        generator: Box<dyn Generator>,
        first: ProcessId,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<(Box<dyn Generator>, ProcessId)> {
        let clients = self.resume(BTreeMap::new(), first);
        self.run_with(clients, generator, &Activity::default(), u64::MAX, stop).await
    }

    /// Returns a process and a client for each slot: those that have had it, or new ones from `first` on.
    pub(crate) fn resume(&self, mut kept: Kept, first: ProcessId) -> Vec<(ProcessId, Box<dyn Client>)> {
        let slots = (0..self.concurrency).zip(first..);
        slots.map(|(slot, process)| kept.remove(&slot).unwrap_or_else(|| (process, self.client(process)))).collect()
    }

    /// Ends up to `count` kept clients that are neither subscribed, nor programs that the user wants to be reused.
    pub(crate) fn dismiss_unneeded(&self, kept: &mut Kept, count: usize) {
        if self.workload.kind() != OperationKind::Watch {
            kept.extract_if(.., |_, (process, client)| !client.continue_as(*process)).take(count).for_each(drop);
        }
    }

    /// Returns whether a client may hold leases or partitions of a log, which the final reads would wait for.
    fn may_hold_data(&self, process: ProcessId, client: &mut dyn Client) -> bool {
        match (self.workload.kind(), self.workload.kind().data()) {
            (OperationKind::Lease, _) => true,
            (_, DataType::Log) => !client.continue_as(process),
            _ => false,
        }
    }

    /// Runs processes as [`Clients::run`] does, given the first ones with their clients. No operation begins at `end` or later.
    pub(crate) async fn run_with(
        self: &Arc<Self>,
        clients: Vec<(ProcessId, Box<dyn Client>)>,
        generator: Box<dyn Generator>,
        activity: &Activity,
        end: u64,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<(Box<dyn Generator>, ProcessId)> {
        let shift = Arc::new(PhaseContext {
            generator: Mutex::new(generator),
            turn: tokio::sync::Mutex::new(()),
            extra: Arc::clone(&activity.extra_operations),
            restarts: Arc::clone(&activity.restarts),
            end,
            stop: stop.clone(),
            last_retry: Mutex::new(Instant::now()),
            servers: Mutex::default(),
        });
        let mut slots = JoinSet::new();
        for (process, client) in clients {
            slots.spawn(Arc::clone(self).work(Arc::clone(&shift), process, client));
        }
        let mut last = 0;
        while let Some(ended) = slots.join_next().await {
            let (process, mut client) = ended.map_err(io::Error::other)??;
            last = last.max(process);
            if !self.may_hold_data(process, &mut *client) {
                lock(&activity.kept_clients).insert(process % self.concurrency, (process, client));
            }
        }
        let shift = Arc::into_inner(shift).expect("every process has ended");
        let generator = shift.generator.into_inner().unwrap_or_else(PoisonError::into_inner);
        // The first number of the next group is a multiple of the concurrency, so that a process and its successors
        // stay in the same slot.
        Ok((generator, (last / self.concurrency + 1) * self.concurrency))
    }

    /// Runs one slot: a process and, after each unknown outcome, its successor. Returns the last one, with its client.
    async fn work(
        self: Arc<Self>,
        shift: Arc<PhaseContext>,
        mut process: ProcessId,
        mut client: Box<dyn Client>,
    ) -> io::Result<(ProcessId, Box<dyn Client>)> {
        let homes = self.homes as u64;
        let redirects = Profile::flags_of(&*self.system).redirects_clients;
        let stays = !redirects && homes <= self.concurrency && process % self.concurrency < homes;
        let stays = stays || client.keeps_home();
        // The home moves on by one node with each successor, so it is the same again after as many as there are homes.
        let step = self.concurrency * if stays { homes } else { 1 };
        // The function of the first refusal since the last success of that function, with its time and the number of all
        // successes until then. A follower may serve only reads.
        let mut refused: Option<(String, Instant, u64)> = None;
        // While no node serves, the clients that stay and one more look for one. The others would start programs in vain.
        let waits_for_others = !redirects && process % self.concurrency > homes;
        let first_home = home(process, self.concurrency, self.homes);
        let mut restart = shift.restarts.follow(&self.nodes[first_home].name);
        // With fewer clients than nodes, a return could take the last client from the only node that serves.
        let returns = !stays && homes <= self.concurrency;
        let mut has_left = false;
        let mut failed_starts = 0;
        // The programs that were replaced after an unknown outcome since the last success.
        let mut replaced = 0;
        loop {
            let is_prepared = tokio::select! {
                biased;
                is_prepared = self.prepare(&mut *client) => is_prepared,
                () = told(&shift.stop) => break,
            };
            failed_starts = if is_prepared || client.moves_on() { 0 } else { failed_starts + 1 };
            // Only one idle process at a time waits for the generator. The others queue for the lock in the order of their
            // arrival, which distributes the operations evenly.
            let turn = shift.turn.lock().await;
            if let Some(stage) = take_news(&mut restart) {
                refused.take_if(|_| stays);
                // A program takes long to start, so it returns only to a node that is known to serve.
                let is_due = stage >= if client.moves_on() { Stage::Ready } else { Stage::Serving };
                let steps = self.steps_back(first_home, process);
                if returns && is_due && has_left && (client.moves_on() || steps < homes) {
                    // A new connection cannot continue the session of a process, such as one that holds a lock.
                    process += step * steps;
                    client = self.client(process);
                    refused = None;
                    has_left = false;
                    if !client.moves_on() {
                        continue;
                    }
                    self.prepare(&mut *client).await;
                }
            }
            let Some(invocation) = self.begin(&shift, process).await? else { break };
            drop(turn);
            let timeout = self.timeouts[usize::from(!process.is_multiple_of(2))];
            let called = Instant::now();
            let (event, is_unavailable) = self.call(&mut *client, process, &invocation, timeout).await?;
            shift.generator().complete(&event);
            if let Some(node) = event.node.as_deref().filter(|_| event.kind == EventType::Ok) {
                shift.restarts.advance(node, Stage::Serving);
            }
            let is_at_home = event.node.as_deref() == Some(&self.nodes[first_home].name);
            has_left = !is_at_home || is_unavailable || event.kind == EventType::Info;
            if event.kind == EventType::Ok && !client.moves_on() {
                lock(&shift.servers).insert(event.f.clone(), home(process, self.concurrency, self.homes));
            }
            if is_unavailable {
                refused.get_or_insert_with(|| (invocation.f.clone(), Instant::now(), self.counts.read().0));
            } else if event.error.as_deref().is_none_or(|error| error == MISMATCH) {
                refused.take_if(|(function, ..)| *function == invocation.f);
            }
            let is_stuck =
                is_unavailable && refused.as_ref().is_some_and(|(_, since, _)| since.elapsed() > self.timeouts[1]);
            let is_vain = waits_for_others && refused.as_ref().is_some_and(|it| it.2 == self.counts.read().0);
            // After an unknown outcome, the operation may still be running, and a process runs only one at a time. A
            // program cannot turn to another node, and takes long to start, so it is replaced only after many refusals.
            let is_leaving = is_stuck && !stays && !is_vain && !client.moves_on();
            let mut pause = Duration::ZERO;
            if event.kind == EventType::Ok {
                replaced = 0;
            }
            let successor_at_home = process + self.concurrency * homes;
            if event.kind == EventType::Info && client.continue_as(successor_at_home) {
                process = successor_at_home;
            } else if event.kind == EventType::Info || is_leaving {
                if event.kind == EventType::Info && !client.moves_on() {
                    replaced += 1;
                    pause = pause_after_unknowns(replaced).min(self.timeouts[1]).saturating_sub(called.elapsed());
                }
                let server = refused.take().filter(|(.., successes)| is_leaving && *successes < self.counts.read().0);
                let server = server.and_then(|(function, ..)| lock(&shift.servers).get(&function).copied());
                process += step * self.steps_to(server, process);
                client = self.client(process);
            } else if is_unavailable && stays && client.moves_on() {
                client = self.client(process);
            }
            if is_stuck && stays || failed_starts > QUICK_STARTS_MAX {
                pause = pause.max(PAUSE_AFTER_REFUSALS);
            }
            if !pause.is_zero() {
                let left = Duration::from_nanos(shift.end.saturating_sub(self.clock.now()));
                let _no_restart = time::timeout(pause.min(left), restart.clone().changed()).await;
            } else if is_unavailable {
                sleep_until(shift.next_retry().into()).await;
            }
        }
        Ok((process, client))
    }

    /// Returns the number of successors after which a process has this home, or 1 if it has that one or needs none.
    fn steps_to(&self, wanted: Option<usize>, process: ProcessId) -> u64 {
        let own = home(process, self.concurrency, self.homes);
        wanted.map_or(0, |wanted| (wanted + self.homes - own) % self.homes).max(1) as u64
    }

    /// Returns the number of successors, at least 1, after which a process has this home.
    fn steps_back(&self, wanted: usize, process: ProcessId) -> u64 {
        let own = home(process, self.concurrency, self.homes);
        (self.homes - (own + self.homes - wanted) % self.homes) as u64
    }

    /// Returns whether the client is ready.
    pub(crate) async fn prepare(&self, client: &mut dyn Client) -> bool {
        let start = Instant::now();
        let mut preparing = client.prepare();
        // A client that is ready at once has not started anything, even if the machine was slow just then.
        if let Some(is_ready) = poll_immediate(&mut preparing).await {
            return is_ready;
        }
        let is_ready = preparing.await;
        if is_ready {
            self.counts.start_ms.fetch_max(start.elapsed().as_millis() as u64, Ordering::Relaxed);
        }
        is_ready
    }

    pub(crate) fn invoke(&self, process: ProcessId, invocation: &Invocation) -> io::Result<()> {
        self.history.invoke(Process::Client(process), &invocation.f, invocation.value.clone()).map(drop)
    }

    /// Performs an operation that was invoked. Returns its completion, and whether the node was unavailable.
    pub(crate) async fn call(
        &self,
        client: &mut dyn Client,
        process: ProcessId,
        invocation: &Invocation,
        timeout: Duration,
    ) -> io::Result<(Event, bool)> {
        let marker = Marks::marker(self.workload.kind().data(), self.system.spec().takes_long_numbers);
        let Answer { node, completion, is_unavailable } = match (self.workload.value_bytes(), marker) {
            (Some(most), _) => long_values::call(client, invocation, timeout, most).await,
            (None, Some(marker)) => {
                let mut answer = client.call(&marker.mark(process, invocation), timeout).await;
                marker.unmark(&invocation.f, &mut answer.completion);
                answer
            }
            (None, None) => client.call(invocation, timeout).await,
        };
        self.counts.add(completion.outcome);
        if completion.outcome == Outcome::Ok {
            self.counts.are_nodes_assumed.fetch_or(!client.knows_node(), Ordering::Relaxed);
            let mut successes = self.counts.first_successes();
            if !successes.contains_key(&node) {
                successes.insert(node.clone(), self.clock.now());
            }
        }
        let event = self.history.complete(Process::Client(process), &invocation.f, completion, Some(node))?;
        Ok((event, is_unavailable))
    }

    pub(crate) fn client(&self, process: ProcessId) -> Box<dyn Client> {
        let spec = ClientSpec {
            nodes: Arc::clone(&self.nodes),
            homes: self.homes,
            process,
            concurrency: self.concurrency,
            data: self.workload.kind().data(),
            reads: self.reads,
        };
        self.system.client(spec, Arc::new(Arc::clone(&self.workload)))
    }

    /// Waits for the next operation of a process and records its invocation. Returns `None` when the process should
    /// stop.
    async fn begin(&self, shift: &PhaseContext, process: ProcessId) -> io::Result<Option<Invocation>> {
        loop {
            let now = self.clock.now();
            if *shift.stop.borrow() || now >= shift.end {
                return Ok(None);
            }
            let next = shift.generator().next(now, process);
            match next {
                Next::Invoke(invocation) => {
                    self.invoke(process, &invocation)?;
                    return Ok(Some(invocation));
                }
                Next::Wait(until) => tokio::select! {
                    () = sleep_until(self.clock.instant(until.min(shift.end)).into()) => {}
                    () = shift.extra.take() => shift.generator().hurry(),
                    () = told(&shift.stop) => {}
                },
                Next::Done => return Ok(None),
            }
        }
    }
}

/// The data that the processes of one phase also share.
struct PhaseContext {
    generator: Mutex<Box<dyn Generator>>,
    turn: tokio::sync::Mutex<()>,
    extra: Arc<ExtraOperations>,
    restarts: Arc<Restarts>,
    end: u64,
    stop: watch::Receiver<bool>,
    /// The end of the last short pause after a refusal.
    last_retry: Mutex<Instant>,
    /// For each function, the home of the client that had the last success with it, of those that cannot move on.
    servers: Mutex<BTreeMap<String, usize>>,
}

impl PhaseContext {
    /// Returns the end of a short pause that begins now.
    fn next_retry(&self) -> Instant {
        let mut last = lock(&self.last_retry);
        let now = Instant::now();
        // Without the upper limit, a thousand clients would need seconds to come back, and would delay the end of the phase.
        *last = (*last + RETRY_INTERVAL).clamp(now + PAUSE_AFTER_REFUSAL, now + PAUSE_AFTER_REFUSALS);
        *last
    }

    fn generator(&self) -> MutexGuard<'_, Box<dyn Generator>> {
        self.generator.lock().expect("a generator that panics ends the run")
    }
}

/// Returns the time from a call until the start of the next program, after so many have been replaced. A broken system may
/// give an error at once, and a simulation would then spend nearly all its CPU time on starts.
fn pause_after_unknowns(replaced: u32) -> Duration {
    match replaced.checked_sub(QUICK_STARTS_MAX + 1) {
        Some(doublings) => (PAUSE_AFTER_REFUSALS * 2_u32.saturating_pow(doublings)).min(PAUSE_AFTER_UNKNOWNS_MAX),
        None => Duration::ZERO,
    }
}

/// Returns the stage of a node if it has changed since the last call.
fn take_news(restart: &mut watch::Receiver<Stage>) -> Option<Stage> {
    let stage = restart.borrow_and_update();
    stage.has_changed().then_some(*stage)
}

/// Waits until the flag is true. If its sender is dropped before that, it waits forever.
pub(crate) async fn told(flag: &watch::Receiver<bool>) {
    if flag.clone().wait_for(|&set| set).await.is_err() {
        pending::<()>().await;
    }
}
