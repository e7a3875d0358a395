//! The final reads: after the faults, each node that answers reads is asked for all keys. A read that fails is repeated as a
//! new operation, so that no key is left out in silence. After a timeout, it gets more time, within that for recovery.

use super::usual_errors::UsualErrors;
use crate::{
    checker::ChangeStream,
    client::{Client, home},
    future::join_all,
    history::{Event, EventType, Invocation, Operation, Outcome, Process, ProcessId},
    lock,
    outcome::{CallError, Completion},
    runner::{Clients, workload::clients::told},
};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io, mem,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};
use tokio::{sync::watch, time::sleep};

/// The number of failures in a row after which a node may be given up.
const FAILURES_MIN: u32 = 3;
/// The factor by which a timeout grows when it has expired.
const TIMEOUT_GROWTH: u32 = 4;
/// The pause after a failure grows by this much with each one in a row, up to [`PAUSE_MAX`].
const PAUSE_STEP: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(300);
/// The reads of this time may come at once, as the starts of scripts may. Most runs then wait for none.
const BURST: Duration = Duration::from_millis(500);

/// A node that is asked, or the whole cluster.
#[derive(Clone, Debug)]
pub(crate) struct Reader {
    /// The position of the node among the homes of the clients; `None` for whichever node serves.
    pub home: Option<usize>,
    /// How long it may fail although the other nodes have answered everything.
    pub patience: Duration,
}

/// The reads that a [`Reader`] has not answered.
#[derive(Debug, Default)]
pub(crate) struct Unanswered {
    /// Their positions in the list of reads.
    pub reads: VecDeque<usize>,
    /// The error of the last one that failed.
    pub error: String,
}

/// The state that lasts from one round to the next.
pub(crate) struct Sessions {
    by_home: Mutex<BTreeMap<Option<usize>, Session>>,
    /// The time between two operations at the test's rate.
    gap: Duration,
    next_start: Mutex<Instant>,
}

impl Sessions {
    pub fn new(rate: Option<f64>) -> Sessions {
        let gap = rate.and_then(|rate| Duration::try_from_secs_f64(1.0 / rate).ok()).unwrap_or_default();
        Sessions { by_home: Mutex::default(), gap, next_start: Mutex::new(Instant::now()) }
    }

    /// Counts an operation, and returns how long it has to wait to keep to the rate.
    fn count_start(&self) -> Duration {
        let (mut next, now) = (lock(&self.next_start), Instant::now());
        let start = now.max(*next);
        *next = start + self.gap;
        (start - now).saturating_sub(BURST)
    }
}

#[derive(Default)]
struct Session {
    /// A subscription may take longer than a round to deliver anything.
    clients: Vec<(ProcessId, Box<dyn Client>)>,
    /// The longest time that a successful read took, without the wait that it asked for.
    slowest: Duration,
}

/// One round of the final reads.
pub(crate) struct FinalReads<'a> {
    clients: &'a Clients,
    reads: &'a [Invocation],
    /// How long a node may fail while there are reads that no node has answered.
    patience: Duration,
    /// The positions of these reads.
    unread: Mutex<BTreeSet<usize>>,
    next_process: Mutex<ProcessId>,
    usual: &'a UsualErrors<'a>,
}

/// The state that the clients of one [`Reader`] share.
struct Asking {
    left: Unanswered,
    last_success: Instant,
    failures: u32,
    session: Session,
    /// The longest timeout that has expired since the last success.
    expired: Duration,
}

impl<'a> FinalReads<'a> {
    pub fn new(
        clients: &'a Clients,
        reads: &'a [Invocation],
        first: ProcessId,
        patience: Duration,
        usual: &'a UsualErrors<'a>,
    ) -> FinalReads<'a> {
        let unread = Mutex::new((0..reads.len()).collect());
        FinalReads { clients, reads, patience, unread, next_process: Mutex::new(first), usual }
    }

    /// Asks all readers at the same time, and returns what each has not answered.
    ///
    /// # Errors
    /// If the history cannot be written.
    pub async fn ask(
        &self,
        readers: &[Reader],
        sessions: &Sessions,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<Vec<Unanswered>> {
        let clients = (self.clients.concurrency as usize).div_ceil(readers.len().max(1)).min(self.reads.len());
        let asked = readers.iter().map(|reader| async move {
            let left = Unanswered { reads: (0..self.reads.len()).collect(), error: String::new() };
            let mut session = lock(&sessions.by_home).remove(&reader.home).unwrap_or_default();
            let mut workers = mem::take(&mut session.clients);
            // This also ends the clients that are not needed, which may hold jobs that they have fetched in advance.
            workers.resize_with(clients, || {
                let process = self.process_at(reader.home);
                (process, self.clients.client(process))
            });
            let asking = Mutex::new(Asking {
                left,
                last_success: Instant::now(),
                failures: 0,
                session,
                expired: Duration::ZERO,
            });
            let worked =
                join_all(workers.into_iter().map(|worker| self.work(worker, reader, (&asking, sessions), stop))).await;
            worked.into_iter().collect::<io::Result<()>>()?;
            let Asking { left, session, .. } = asking.into_inner().unwrap_or_else(PoisonError::into_inner);
            if left.reads.is_empty() {
                lock(&sessions.by_home).insert(reader.home, session);
            }
            Ok(left)
        });
        join_all(asked).await.into_iter().collect()
    }

    /// Returns the reads that no node has answered.
    pub fn unread(&self) -> Vec<&'a Invocation> {
        lock(&self.unread).iter().map(|position| &self.reads[*position]).collect()
    }

    /// Returns the first process number that has not been used.
    pub fn next_process(&self) -> ProcessId {
        *lock(&self.next_process)
    }

    async fn work(
        &self,
        (mut process, mut client): (ProcessId, Box<dyn Client>),
        reader: &Reader,
        (asking, sessions): (&Mutex<Asking>, &Sessions),
        stop: &watch::Receiver<bool>,
    ) -> io::Result<()> {
        while !lock(asking).left.reads.is_empty() && !self.gives_up(reader, &lock(asking)) {
            tokio::select! {
                biased;
                () = told(stop) => break,
                _ = self.clients.prepare(&mut *client) => {}
            }
            let Some(position) = lock(asking).left.reads.pop_front() else { break };
            // A repetition does not wait for its turn, because the node has only the time for recovery to answer.
            if lock(asking).failures == 0 {
                let wait = sessions.count_start();
                if !wait.is_zero() {
                    let _is_due = tokio::time::timeout(wait, told(stop)).await;
                }
                let mut asking = lock(asking);
                if asking.failures == 0 {
                    asking.last_success = (asking.last_success + wait).min(Instant::now());
                }
            }
            // A client may have a timeout of its own that is shorter than the wait.
            let read = match lock(asking).failures {
                0 => self.reads[position].clone(),
                _ => ChangeStream::without_long_wait(&self.reads[position]),
            };
            let timeout = self.timeout(reader, &lock(asking));
            let start = Instant::now();
            let mut answer = self.perform(&mut *client, process, &read, timeout, stop).await?;
            if let Some(next) = self.clients.workload.after_final(&answer.0) {
                sessions.count_start();
                answer = self.insist(&mut *client, process, &next, timeout, stop).await?;
            }
            let (event, is_unavailable) = answer;
            let took = start.elapsed().saturating_sub(ChangeStream::wait_of(&read));
            if event.kind == EventType::Ok {
                lock(&self.unread).remove(&position);
                let mut asking = lock(asking);
                (asking.last_success, asking.failures) = (Instant::now(), 0);
                asking.session.slowest = asking.session.slowest.max(took);
                asking.expired = Duration::ZERO;
                continue;
            }
            let failures = {
                let mut asking = lock(asking);
                asking.left.reads.push_back(position);
                asking.left.error = event.error.unwrap_or_default();
                if took >= timeout {
                    asking.expired = asking.expired.max(timeout);
                }
                asking.failures += 1;
                asking.failures
            };
            let mut pause = PAUSE_MAX.min(PAUSE_STEP * failures);
            if event.kind == EventType::Info {
                if !client.moves_on() {
                    pause = pause.max(self.pause_before_start(reader, &lock(asking)).saturating_sub(took));
                }
                process = self.process_at(reader.home);
                client = self.clients.client(process);
            } else if is_unavailable && reader.home.is_some() && client.moves_on() {
                client = self.clients.client(process);
            }
            let _is_due = tokio::time::timeout(pause, told(stop)).await;
        }
        lock(asking).session.clients.push((process, client));
        Ok(())
    }

    /// Repeats an operation while a usual error refuses it. Otherwise two operations would have to succeed in a row.
    async fn insist(
        &self,
        client: &mut dyn Client,
        process: ProcessId,
        operation: &Invocation,
        timeout: Duration,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<(Event, bool)> {
        let mut failures = 0;
        loop {
            let (event, is_unavailable) = self.perform(client, process, operation, timeout, stop).await?;
            failures += 1;
            let error = event.error.as_deref().unwrap_or_default();
            if event.kind != EventType::Fail || *stop.borrow() || !self.usual.explain(failures, error) {
                return Ok((event, is_unavailable));
            }
            sleep(PAUSE_STEP).await;
        }
    }

    /// Returns the completion, and whether the node was unavailable.
    async fn perform(
        &self,
        client: &mut dyn Client,
        process: ProcessId,
        operation: &Invocation,
        timeout: Duration,
        stop: &watch::Receiver<bool>,
    ) -> io::Result<(Event, bool)> {
        self.clients.invoke(process, operation)?;
        let interrupted = async {
            told(stop).await;
            sleep(self.shortest_timeout()).await;
        };
        tokio::select! {
            biased;
            answer = self.clients.call(client, process, operation, timeout + ChangeStream::wait_of(operation)) => answer,
            () = interrupted => {
                let unknown = Completion::error(operation.value.clone(), &CallError::Timeout);
                self.clients.counts.add(unknown.outcome);
                Ok((self.clients.history.complete(Process::Client(process), &operation.f, unknown, None)?, false))
            }
        }
    }

    fn shortest_timeout(&self) -> Duration {
        super::service::patient(self.clients.timeouts[0], self.patience)
    }

    fn timeout(&self, reader: &Reader, asking: &Asking) -> Duration {
        let patience = self.patience_with(reader);
        let left = patience.saturating_sub(asking.last_success.elapsed());
        // A request may get lost while the node recovers, so some time has to remain for another one.
        let grown = (TIMEOUT_GROWTH * asking.expired).min(left * 3 / 4);
        let observed = (2 * asking.session.slowest).min(patience);
        grown.max(observed).max(self.shortest_timeout())
    }

    /// The start of a program costs much more than a read. So the attempts become rarer while they fail, and come closer
    /// together again before the node is given up.
    fn pause_before_start(&self, reader: &Reader, asking: &Asking) -> Duration {
        let failing = asking.last_success.elapsed();
        failing.min(self.patience_with(reader).saturating_sub(failing)) / 2
    }

    fn patience_with(&self, reader: &Reader) -> Duration {
        if lock(&self.unread).is_empty() { reader.patience } else { self.patience }
    }

    fn gives_up(&self, reader: &Reader, asking: &Asking) -> bool {
        let patience = self.patience_with(reader);
        asking.failures >= FAILURES_MIN
            && asking.last_success.elapsed() > patience + self.clients.counts.longest_start()
            && (patience.is_zero() || !self.usual.grant_more_time(asking.failures as usize, &asking.left.error))
    }

    /// Returns a new process with this home.
    fn process_at(&self, wanted: Option<usize>) -> ProcessId {
        let mut next = lock(&self.next_process);
        let is_at_home = |process: &ProcessId| {
            wanted.is_none_or(|wanted| home(*process, self.clients.concurrency, self.clients.homes) == wanted)
        };
        let process = (*next..).find(is_at_home).expect("each node is the home of some processes");
        *next = process + 1;
        process
    }
}

/// Returns the keys of an operation. One without any concerns all data, whose key is the empty text.
pub(crate) fn keys(value: &Value) -> Vec<&str> {
    match (value[0].as_str(), value.as_array()) {
        (Some(key), _) => vec![key],
        (None, Some(steps)) if steps.iter().all(|step| step[1].is_string()) => {
            steps.iter().filter_map(|step| step[1].as_str()).collect()
        }
        _ => vec![""],
    }
}

/// Returns the keys of these reads for which the history has an acknowledged change.
pub(crate) fn acknowledged<'a>(reads: &[&'a Invocation], operations: &[Operation]) -> BTreeSet<&'a str> {
    let changes = operations.iter().filter(|operation| operation.outcome == Outcome::Ok && !operation.only_reads());
    let changed: BTreeSet<&str> = changes.flat_map(|change| keys(&change.input)).collect();
    reads.iter().flat_map(|read| keys(&read.value)).filter(|key| changed.contains(key)).collect()
}
