//! Checks that the consumers of a queue get items again. They have to end before the final reads, because they may hold items
//! that they have fetched in advance, so the measure of recovery has new ones.
//!
//! A correct broker may give all items to one consumer. So they pass together, by taking the items that wait. One delivery is
//! not enough, because it may come from a consumer's own buffer.
//!
//! A broker may also limit the jobs that a consumer holds, and the workload leaves some unacknowledged on purpose. So if a queue
//! stays silent, the consumers acknowledge those, and get their time again.

use super::{Recovery, comeback::listed, final_reads::keys, late_items};
use crate::{
    client::DataType,
    cluster::activity::Activity,
    generator::{Generator, Invocation, Next, Stagger},
    history::{Event, EventType, Operation, Outcome, Process, ProcessId},
    lock,
    runner::RunError,
    store::HistoryWriter,
    test::Ability,
    verdict::{Gap, GapKind, Retry, RetryOutcome, Sample},
    workload::Workload,
};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    ops::Range,
    sync::{Arc, Mutex},
};

const TAKES: [&str; 2] = ["take", "dequeue"];
pub(super) const PUTS: [&str; 2] = ["submit", "enqueue"];
/// So many deliveries from a queue are enough, however many items wait.
const DELIVERIES_MAX: usize = 200;
/// A queue is silent after one of so many parts of the time for recovery.
const SILENCE_PARTS: u64 = 4;
/// The requests a second of consumers in a test without a rate. Empty answers at full speed would fill the history.
const DRAIN_RATE: f64 = 500.0;

impl Recovery<'_> {
    /// Ends the clients of a queue, after they have taken the items that wait, if they have to show that they can.
    pub(super) async fn end_consumers(&mut self, next_process: &mut ProcessId) -> Result<Drain, RunError> {
        let (test, clients, faults) = (self.run.test, self.clients, &self.progress.faults);
        if self.run.workload.kind().data() != DataType::Queue {
            return Ok(Drain::default());
        }
        let consumers = Vec::from_iter(mem::take(&mut self.kept).into_values());
        let last_heal = match faults.iter().filter_map(|fault| fault.healed).max() {
            _ if !self.failures.is_empty() || !self.run.are_undone(faults) => None,
            _ if self.progress.early_stop.is_some() => None,
            _ if test.abilities_to_repeat.contains(&Ability::Consumers) => Some(u64::MAX),
            last_heal => last_heal,
        };
        let (workload, recovery) = (Arc::clone(&clients.workload), test.recovery_ms * 1_000_000);
        let takes = last_heal.and_then(|heal| Takes::new(workload, &clients.history.so_far(), heal, recovery));
        let Some(takes) = takes else { return Ok(Drain::default()) };
        let drain = takes.drain();
        // They may have made room for new clients.
        if consumers.is_empty() {
            return Ok(mem::take(&mut *lock(&drain)));
        }
        let takes = Box::new(Stagger::new(takes, test.limited_rate().unwrap_or(DRAIN_RATE), test.seed));
        let asked = clients.run_with(consumers, takes, &Activity::default(), u64::MAX, &self.run.interrupt).await;
        let (_, next) = asked.map_err(|error| self.run.history_error(error))?;
        *next_process = next.max(*next_process);
        Ok(mem::take(&mut *lock(&drain)))
    }

    /// `phases` are the times in which the old consumers and the final reads have emptied the queues, in ns.
    pub(super) fn judge_consumers(&mut self, drain: &Drain, phases: &[Range<u64>]) {
        if self.run.workload.kind().data() != DataType::Queue || !self.failures.is_empty() || self.run.is_interrupted()
        {
            return;
        }
        let is_control = self.run.test.abilities_to_repeat.contains(&Ability::Consumers);
        if let Some(doubt) = drain.doubt(&self.clients.history) {
            return self.progress.retries.push(doubt);
        }
        if !drain.open.is_empty() {
            let queues = listed(&drain.open.keys().map(String::as_str).collect());
            let sentence =
                format!("the consumers of the workload were not asked for items of {queues} after the faults");
            self.progress.gaps.push(Gap::remark(GapKind::Operations, sentence, false));
        }
        let (faults, recovery) = (&self.progress.faults, self.run.test.recovery_ms * 1_000_000);
        let follows_faults = faults.iter().any(|fault| fault.healed.is_some()) && self.run.are_undone(faults);
        if is_control || (follows_faults && phases.iter().any(|phase| phase.end - phase.start > recovery)) {
            let retry = late_items::judge(&self.clients.history.so_far(), phases, recovery);
            if is_control {
                self.progress.retries.push(Retry { outcome: RetryOutcome::Worked, ..retry });
            } else if retry.outcome == RetryOutcome::Suspect {
                self.progress.retries.push(retry);
            }
        }
    }
}

/// Asks each queue until no item waits in it, or until one has delivered nothing for the time for recovery.
struct Takes {
    workload: Arc<dyn Workload>,
    function: String,
    recovery_ns: u64,
    /// The operations that have to follow deliveries.
    acks: Vec<(Process, Invocation)>,
    /// The acknowledgements of the jobs that the consumers still hold from the workload.
    held: Vec<(Process, Invocation)>,
    drain: Arc<Mutex<Drain>>,
}

/// The result of [`Takes`].
#[derive(Default)]
pub(super) struct Drain {
    open: BTreeMap<String, Queue>,
    /// A queue in which items still wait, with the time in which it has delivered none.
    stalled: Option<(String, Range<u64>)>,
    /// The deliveries that have removed an item for good.
    pub removals: Vec<Event>,
}

#[derive(Default)]
struct Queue {
    /// The accepted items that no client has got.
    waiting: BTreeSet<String>,
    /// Each request with an unknown outcome may have taken one of them.
    unknown: usize,
    deliveries: usize,
    /// The time of the first request since the last delivery, in ns.
    asked_since: Option<u64>,
}

impl Queue {
    fn has_items(&self) -> bool {
        self.waiting.len() > self.unknown
    }
}

/// A job may come with its receipt.
pub(super) fn item(delivery: &Value) -> String {
    delivery.get(0).unwrap_or(delivery).to_string()
}

pub(super) fn is_take(operation: &Operation) -> bool {
    TAKES.contains(&&*operation.f)
}

pub(super) fn is_delivery(operation: &Operation) -> bool {
    is_take(operation) && operation.outcome == Outcome::Ok && !operation.output[1].is_null()
}

fn of_queue<'a>(history: &'a [Operation], queue: &'a str) -> impl Iterator<Item = &'a Operation> + Clone {
    history.iter().filter(move |operation| operation.input[0] == queue)
}

/// Returns `None` if the queue has no waiting items, or has delivered an item from after the last fault.
fn open_queue<'a>(operations: impl Iterator<Item = &'a Operation> + Clone, last_heal: u64) -> Option<Queue> {
    let delivered = BTreeSet::from_iter(operations.clone().filter(|it| is_delivery(it)).map(|it| item(&it.output[1])));
    let mut queue = Queue::default();
    for operation in operations {
        if PUTS.contains(&&*operation.f) && operation.outcome == Outcome::Ok {
            let item = item(&operation.input[1]);
            if !delivered.contains(&item) {
                queue.waiting.insert(item);
            } else if operation.call_time >= last_heal {
                return None;
            }
        } else if is_take(operation) && operation.outcome == Outcome::Info {
            queue.unknown += 1;
        }
    }
    queue.has_items().then_some(queue)
}

/// Returns an acknowledgement for the last delivery of each job that has had none.
fn held_jobs(history: &[Operation]) -> Vec<(Process, Invocation)> {
    let job = |value: &Value| (value[0].to_string(), item(&value[1]));
    let takes = history.iter().filter(|operation| operation.f == "take" && is_delivery(operation));
    let mut last_takes = BTreeMap::from_iter(takes.map(|take| (job(&take.output), take)));
    for ack in history.iter().filter(|operation| operation.f == "ack" && operation.outcome == Outcome::Ok) {
        last_takes.remove(&job(&ack.input));
    }
    let ack = |take: &Operation| (Process::Client(take.process), Invocation::new("ack", Value::clone(&take.output)));
    last_takes.into_values().map(ack).collect()
}

impl Takes {
    /// Returns `None` if there is nothing to ask.
    fn new(workload: Arc<dyn Workload>, history: &[Operation], last_heal: u64, recovery_ns: u64) -> Option<Takes> {
        let function = history.iter().find(|operation| is_take(operation))?.f.to_string();
        let mut drain = Drain::default();
        for name in BTreeSet::from_iter(history.iter().flat_map(|operation| keys(&operation.input))) {
            drain.open.extend(open_queue(of_queue(history, name), last_heal).map(|queue| (name.to_owned(), queue)));
        }
        if drain.open.is_empty() {
            return None;
        }
        let (held, drain) = (held_jobs(history), Arc::new(Mutex::new(drain)));
        Some(Takes { workload, function, recovery_ns, acks: Vec::new(), held, drain })
    }

    fn drain(&self) -> Arc<Mutex<Drain>> {
        Arc::clone(&self.drain)
    }
}

impl Generator for Takes {
    fn next(&mut self, now_ns: u64, process: ProcessId) -> Next {
        if let Some(position) = self.acks.iter().position(|(worker, _)| *worker == Process::Client(process)) {
            return Next::Invoke(self.acks.swap_remove(position).1);
        }
        let Drain { open, stalled, .. } = &mut *lock(&self.drain);
        // One queue at a time gets all requests, because a low rate may be too little for several.
        // After a stall, the others stay open, because each would cost the time for recovery again.
        if let Some(mut entry) = open.first_entry().filter(|_| stalled.is_none()) {
            let since = *entry.get_mut().asked_since.get_or_insert(now_ns);
            if now_ns - since > self.recovery_ns / SILENCE_PARTS && !self.held.is_empty() {
                self.acks.append(&mut self.held);
                entry.get_mut().asked_since = None;
            }
            if now_ns - since <= self.recovery_ns || entry.get().asked_since.is_none() {
                return Next::Invoke(Invocation::new(&self.function, json!([entry.key(), null])));
            }
            *stalled = Some((entry.remove_entry().0, since..now_ns));
        }
        Next::Done
    }

    fn complete(&mut self, completion: &Event) {
        let Some(name) = completion.value[0].as_str().filter(|_| completion.f == self.function) else { return };
        let drain = &mut *lock(&self.drain);
        let is_delivery = completion.kind == EventType::Ok && !completion.value[1].is_null();
        if is_delivery {
            drain.stalled.take_if(|(stalled, _)| stalled == name);
            match self.workload.after_final(completion) {
                Some(ack) => self.acks.push((completion.process, ack)),
                None => drain.removals.push(completion.clone()),
            }
        }
        let Some(queue) = drain.open.get_mut(name) else { return };
        if is_delivery {
            queue.waiting.remove(&item(&completion.value[1]));
            queue.deliveries += 1;
            queue.asked_since = None;
        }
        if !queue.has_items() || queue.deliveries >= DELIVERIES_MAX {
            drain.open.remove(name);
        }
    }
}

impl Drain {
    /// Returns an undecided result if a queue gave the workload's consumers nothing, and then gave a final read an item.
    /// If the final reads got nothing either, the workload's checker decides whether the items are lost.
    fn doubt(&self, history: &HistoryWriter) -> Option<Retry> {
        let (name, stall) = self.stalled.as_ref()?;
        let history = &history.so_far();
        let takes = Vec::from_iter(of_queue(history, name).filter(|operation| is_take(operation)));
        let last = takes.iter().rposition(|take| is_delivery(take) && take.call_time >= stall.end)?;
        let mut sample = Sample::default();
        for take in &takes[..=last] {
            let rate = if stall.contains(&take.call_time) { &mut sample.late } else { &mut sample.before };
            rate.add(!is_delivery(take));
        }
        let outcome = if sample.is_surely_worse() { RetryOutcome::Suspect } else { RetryOutcome::Undecided };
        let error = format!("{} requests got nothing from `{name}`, although items were waiting", sample.late.trials);
        Some(Retry { time: Some(stall.end), ..Retry::new(Ability::Consumers, outcome, error) })
    }
}
