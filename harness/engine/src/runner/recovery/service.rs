//! Checks whether a healed cluster serves again.

use super::usual_errors::UsualErrors;
use crate::{
    client::{Answer, Client, ClientSpec, DataType, Endpoint, OperationKind, ReadConsistency, resp::StandardMapping},
    future::join_all,
    history::{Invocation, Outcome},
    outcome::TIMEOUT,
    system::System,
};
use serde_json::{Value, json};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{sync::mpsc, time::sleep};

/// The key for the test operations. No workload uses it.
pub const KEY: &str = "whitewater:probe";
/// Replaces that key for a system that refuses a colon. It looks like the keys of a workload, which never has so many.
pub const PLAIN_KEY: &str = "k999999999";
/// No workload has so many holders of leases.
const FIRST_HOLDER: u64 = 1_000_000_000;
/// The least time between two attempts.
const PAUSE: Duration = Duration::from_millis(100);
/// The pause grows to a tenth of the time so far, up to this. Before the start of a program, it grows to a quarter.
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A service may need so many requests to replace its broken connections.
const ATTEMPTS_MIN: f64 = 20.0;
/// How long an operation after the workload may take at least. Much more would look like a standstill of the machine.
const PATIENCE: Duration = Duration::from_millis(500);

/// Why the last attempt to use a cluster has failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct NotServed {
    pub sentence: String,
    /// The part of the sentence that comes from the client.
    pub error: String,
    /// `Ok` if the cluster answers, but does not keep a write. `None` if no attempt has ended.
    pub outcome: Option<Outcome>,
    pub has_timed_out: bool,
}

impl NotServed {
    /// An answer may quote its key, also as a part of a URL. It then has to look like the same answer to the workload.
    pub fn error_with_plain_key(&self) -> String {
        let spellings = [KEY.to_owned(), KEY.replace(':', "%3A")];
        spellings.iter().fold(self.error.clone(), |error, key| error.replace(key, PLAIN_KEY))
    }
}

/// How long and how often a cluster is tried.
#[derive(Clone, Copy)]
pub(crate) struct Persistence<'a> {
    pub limit: Duration,
    /// The attempts keep to it, if each client then has [`ATTEMPTS_MIN`] of them.
    pub rate: Option<f64>,
    /// The attempts go on after the limit for as long as these errors explain their failures.
    pub usual: Option<&'a UsualErrors<'a>>,
}

/// Returns the timeout of an operation that has to succeed within `limit` after the workload. A workload's clients may be
/// too impatient for a correct system, and that must not look like a cluster that does not come back.
pub(crate) fn patient(timeout: Duration, limit: Duration) -> Duration {
    timeout.max(PATIENCE.min(limit / 2))
}

/// Waits until the cluster serves a write and then a read of a register, and returns how long that took. If the system
/// does not offer these, an operation of the workload's `kind` has to succeed. A client tries at each of the first
/// `homes` nodes. Its operations are not part of the history, and the time of its start does not count.
///
/// # Errors
/// If no attempt succeeded within `limit`. The error is that of the last attempt.
pub async fn wait_for_service(
    system: &dyn System,
    kind: OperationKind,
    nodes: &Arc<[Endpoint]>,
    homes: usize,
    timeout: Duration,
    limit: Duration,
) -> Result<Duration, String> {
    let persistence = Persistence { limit, rate: None, usual: None };
    await_service(system, kind, nodes, homes, timeout, persistence).await.map_err(|error| error.sentence)
}

/// As [`wait_for_service`], with the outcome of the last attempt.
pub(crate) async fn await_service(
    system: &dyn System,
    kind: OperationKind,
    nodes: &Arc<[Endpoint]>,
    homes: usize,
    timeout: Duration,
    Persistence { limit, rate, usual }: Persistence<'_>,
) -> Result<Duration, NotServed> {
    let paced = rate.map_or(0.0, |rate| homes as f64 / rate);
    let least_pause = Duration::from_secs_f64(paced.min(limit.as_secs_f64() / ATTEMPTS_MIN));
    let timeout = patient(timeout, limit);
    let has_register = ["write", "read"].iter().all(|function| system.offers(OperationKind::REGISTER, function));
    let kind = if has_register { OperationKind::REGISTER } else { kind };
    let data = kind.data();
    let (reads, concurrency, start) = (ReadConsistency::Leader, homes as u64, Instant::now());
    let (success, mut served) = mpsc::unbounded_channel();
    let attempts = (0..concurrency).map(|process| {
        let success = success.clone();
        async move {
            let spec = ClientSpec { nodes: Arc::clone(nodes), homes, process, concurrency, data, reads };
            let new_client = || system.client(spec.clone(), Arc::new(StandardMapping { data, reads }));
            let (mut client, mut starting) = (new_client(), Duration::ZERO);
            let mut last = NotServed::default();
            let (mut patience, mut key) = (timeout, KEY);
            // A system that refuses most requests would seldom serve a write and a read in a row.
            let (mut has_written, mut failures) = (false, 0);
            for attempt in 0.. {
                let begun = Instant::now();
                let (is_ready, took) = (client.prepare().await, begun.elapsed());
                starting = if is_ready { starting.max(took) } else { starting };
                let left = (limit + starting).saturating_sub(start.elapsed());
                // A request that is never answered must leave time for another one.
                patience = if last.has_timed_out { (2 * patience).min(left / 2).max(timeout) } else { timeout };
                let timeout = if left.is_zero() { timeout } else { patience.min(left.max(PAUSE)) };
                let mut left = operations(kind, key, attempt * concurrency + process);
                left.drain(..usize::from(has_written));
                let count = left.len();
                match serves(&mut *client, &mut left, timeout).await {
                    Ok(()) => drop(success.send(start.elapsed().saturating_sub(starting))),
                    Err(error) => {
                        failures = if left.len() < count && !has_written { 1 } else { failures + 1 };
                        has_written = (has_written || left.len() < count) && error.outcome != Some(Outcome::Ok);
                        // The error of a client program does not say whether the key was the reason.
                        if !client.moves_on() && !error.has_timed_out && !has_written {
                            key = if key == KEY { PLAIN_KEY } else { KEY };
                        }
                        last = error;
                        if last.outcome == Some(Outcome::Info) || client.moves_on() {
                            client = new_client();
                        }
                    }
                }
                // A start that has failed would take as long again.
                let next = start.elapsed() + if is_ready { Duration::ZERO } else { took };
                if next >= limit + starting && !usual.is_some_and(|usual| usual.grant_more_time(failures, &last.error))
                {
                    break;
                }
                // The attempts before the limit stay close together, so that a late recovery still counts.
                let starts_program = last.outcome == Some(Outcome::Info) && !client.moves_on();
                let grown = if starts_program { start.elapsed() / 4 } else { PAUSE_MAX.min(start.elapsed() / 10) };
                let pause = grown.min((limit + starting).saturating_sub(next) / 4).max(PAUSE);
                sleep(pause.max(least_pause)).await;
            }
            last
        }
    });
    tokio::select! {
        biased;
        Some(time) = served.recv() => Ok(time),
        errors = join_all(attempts) => served.try_recv().map_err(|_| errors.into_iter().next().unwrap_or_default()),
    }
}

/// Removes each operation that has succeeded.
async fn serves(client: &mut dyn Client, operations: &mut Vec<Invocation>, timeout: Duration) -> Result<(), NotServed> {
    while let Some(operation) = operations.first() {
        let Answer { node, completion, .. } = client.call(operation, timeout).await;
        let error = match completion.outcome {
            Outcome::Ok if operation.f != "read" || completion.value != operation.value => {
                operations.remove(0);
                continue;
            }
            Outcome::Ok => "a read does not return what was written".to_owned(),
            _ => completion.error.unwrap_or_default(),
        };
        let has_timed_out = error.starts_with(TIMEOUT);
        return Err(NotServed {
            sentence: format!("{node}: {error}"),
            error,
            outcome: Some(completion.outcome),
            has_timed_out,
        });
    }
    Ok(())
}

/// Returns operations that show whether the system serves, and that do not affect those of a workload.
fn operations(kind: OperationKind, key: &str, attempt: u64) -> Vec<Invocation> {
    let (f, value) = match kind {
        OperationKind::Watch => ("write", json!([key, attempt])),
        OperationKind::Lease => ("grant", json!([format!("{key}{attempt}"), [FIRST_HOLDER + attempt, 1000]])),
        OperationKind::Jobs => ("submit", json!([key, attempt])),
        OperationKind::Data(_) | OperationKind::Delete | OperationKind::Remove | OperationKind::Rows => {
            return on_data(kind.data(), key, attempt);
        }
    };
    vec![Invocation::new(f, value)]
}

fn on_data(data: DataType, key: &str, attempt: u64) -> Vec<Invocation> {
    let (f, value) = match data {
        DataType::Register => {
            return vec![Invocation::new("write", json!([key, attempt])), Invocation::new("read", json!([key, null]))];
        }
        DataType::Counter => ("add-and-get", json!([key, 1])),
        DataType::Set => ("add", json!([key, attempt])),
        DataType::Queue => ("enqueue", json!([key, attempt])),
        DataType::UniqueIds => ("generate", Value::Null),
        DataType::Lock => ("read", json!([key, null])),
        DataType::Bank(_) => ("read", Value::Null),
        DataType::ListAppend => ("txn", json!([["append", key, attempt]])),
        DataType::RwRegister => ("txn", json!([["w", key, attempt]])),
        DataType::RegisterGroup => ("write", json!([["w", key, attempt]])),
        DataType::SessionCounter => ("open", Value::Null),
        DataType::Echo => ("echo", json!(key)),
        DataType::Broadcast | DataType::GrowingSet | DataType::Sum { .. } => ("read", json!([key, null])),
        // The logs of the workload begin at 1.
        DataType::Log => ("send", json!(["0", attempt])),
    };
    vec![Invocation::new(f, value)]
}
