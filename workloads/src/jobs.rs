//! The jobs workload: clients submit jobs, take them, and acknowledge them at once, after a while, or never.

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::json;
use std::{collections::BTreeSet, time::Duration};
use whitewater_engine::{client::OperationKind, workload::Workload};
use whitewater_model::{
    checker::{self, Checker, Patience},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, Process, ProcessId},
    seed::rng,
    test::RunSpec,
};

const QUEUES: [&str; 2] = ["k1", "k2"];
/// The number of waiting jobs at which each queue stays. Real workers keep up with some queues and lag behind others, so faults
/// have to meet both.
const BACKLOGS: [usize; QUEUES.len()] = [0, 100];
/// The share of deliveries that are never acknowledged, as if the worker had crashed.
const ABANDONED: f64 = 0.1;
/// While so many jobs are being worked on, further ones take no time.
const HELD_MAX: usize = 100;

#[derive(Clone, Copy, Debug)]
pub struct Jobs(pub Patience);

impl Workload for Jobs {
    fn name(&self) -> &'static str {
        "jobs"
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Jobs
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Workers {
            rng: rng(test.seed, "jobs"),
            job: 0,
            longest: 2 * test.fail_over(),
            held: Vec::new(),
            waiting: Default::default(),
        })
    }

    fn after_final(&self, completion: &Event) -> Option<Invocation> {
        ack_of(completion)
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(checker::Jobs(self.0))]
    }
}

fn ack_of(Event { f, kind, value, .. }: &Event) -> Option<Invocation> {
    (f == "take" && *kind == EventType::Ok && !value[1].is_null()).then(|| Invocation::new("ack", value.clone()))
}

fn take(queue: &str) -> Invocation {
    Invocation::new("take", json!([queue, null]))
}

struct Workers {
    rng: Xoshiro256PlusPlus,
    /// The last job that was submitted.
    job: u64,
    /// The longest time that a job takes.
    longest: Duration,
    held: Vec<Held>,
    /// The accepted jobs of each queue that no client has taken since.
    waiting: [BTreeSet<u64>; QUEUES.len()],
}

struct Held {
    ack: Invocation,
    due_ns: u64,
    /// The process that has to send it. With a receipt, any can.
    worker: Option<Process>,
}

impl Workers {
    fn count(&mut self, Event { f, kind, value, .. }: &Event) {
        let slot = QUEUES.iter().position(|queue| value[0] == *queue).filter(|_| *kind == EventType::Ok);
        let Some((slot, job)) = slot.zip(value[1].as_u64().or(value[1][0].as_u64())) else { return };
        if f == "submit" {
            self.waiting[slot].insert(job);
        } else {
            self.waiting[slot].remove(&job);
        }
    }
}

impl Generator for Workers {
    fn next(&mut self, now_ns: u64, process: ProcessId) -> Next {
        let is_due = |it: &Held| it.due_ns <= now_ns && it.worker.is_none_or(|it| it == Process::Client(process));
        if let Some(position) = self.held.iter().position(is_due) {
            return Next::Invoke(self.held.swap_remove(position).ack);
        }
        let slot = self.rng.random_range(0..QUEUES.len());
        let queue = QUEUES[slot];
        // Some jobs are taken several times, so workers keep up only with more than half of the operations.
        let takes = if self.waiting[slot].len() < BACKLOGS[slot] { 1 } else { 3 };
        if self.rng.random_ratio(takes, 5) {
            return Next::Invoke(take(queue));
        }
        self.job += 1;
        Next::Invoke(Invocation::new("submit", json!([queue, self.job])))
    }

    fn complete(&mut self, completion: &Event) {
        self.count(completion);
        if completion.kind == EventType::Info {
            self.held.retain(|held| held.worker != Some(completion.process));
        }
        let Some(ack) = ack_of(completion).filter(|_| !self.rng.random_bool(ABANDONED)) else { return };
        // Each order of magnitude from a millisecond on is equally likely.
        let work_ms = (self.longest.as_millis() as f64).powf(self.rng.random()) as u64;
        let work_ns = if self.held.len() < HELD_MAX { work_ms * 1_000_000 } else { 0 };
        let worker = (!ack.value[1].is_array()).then_some(completion.process);
        self.held.push(Held { ack, due_ns: completion.time + work_ns, worker });
    }

    /// The checker asks for the rest.
    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        QUEUES.map(take).into()
    }
}
