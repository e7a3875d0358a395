//! The lease workload: clients compete for leases on a few keys, and read who holds them. A holder usually renews its lease in
//! good time, and sometimes at the last moment or too late.

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use whitewater_engine::{client::OperationKind, workload::Workload};
use whitewater_model::{
    checker::{Checker, Leases, Patience},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, MISMATCH, ProcessId},
    seed::rng,
    test::RunSpec,
};

const KEYS: [&str; 4] = ["k1", "k2", "k3", "k4"];
/// Many systems take only whole seconds.
const TTL_S_MAX: u64 = 3;

#[derive(Clone, Copy, Debug)]
pub struct Lease(pub Patience);

impl Workload for Lease {
    fn name(&self) -> &'static str {
        "lease"
    }

    fn functions(&self) -> &'static [&'static str] {
        &["read", "grant", "renew"]
    }

    fn kind(&self) -> OperationKind {
        OperationKind::Lease
    }

    fn generator(&self, test: &RunSpec) -> Box<dyn Generator> {
        Box::new(Clients { rng: rng(test.seed, "lease"), holder: 0, renewals: Default::default(), has_renewed: false })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Leases(self.0))]
    }
}

struct Clients {
    rng: Xoshiro256PlusPlus,
    /// The holder of the last grant that was tried.
    holder: u64,
    /// The next renewal of the newest lease on each key.
    renewals: [Option<Renewal>; KEYS.len()],
    /// Even a short run needs a renewal.
    has_renewed: bool,
}

struct Renewal {
    value: Value,
    due_ns: u64,
}

impl Generator for Clients {
    fn next(&mut self, now_ns: u64, _process: ProcessId) -> Next {
        let slot = self.rng.random_range(0..KEYS.len());
        Next::Invoke(match &self.renewals[slot] {
            _ if self.rng.random_ratio(1, 3) => read(KEYS[slot]),
            // Any client sends it, until one has an answer.
            Some(renewal) if renewal.due_ns <= now_ns => Invocation::new("renew", renewal.value.clone()),
            Some(_) if self.rng.random() => read(KEYS[slot]),
            _ => {
                self.holder += 1;
                let ttl_ms = 1000 * self.rng.random_range(1..=TTL_S_MAX);
                Invocation::new("grant", json!([KEYS[slot], [self.holder, ttl_ms]]))
            }
        })
    }

    fn complete(&mut self, Event { f, kind, value, error, time, .. }: &Event) {
        let Some(slot) = KEYS.iter().position(|key| value[0] == *key) else { return };
        let is_newest = self.renewals[slot].as_ref().is_some_and(|renewal| renewal.value == *value);
        if *kind == EventType::Ok && (f == "grant" || is_newest) {
            self.has_renewed |= is_newest;
            let ttl_ns = value[1][1].as_u64().unwrap_or_default() * 1_000_000;
            let longest_ns = if self.rng.random_ratio(1, 4) { 2 * ttl_ns } else { ttl_ns / 3 };
            let pause_ns = if self.has_renewed { self.rng.random_range(0..=longest_ns) } else { 0 };
            self.renewals[slot] = Some(Renewal { value: value.clone(), due_ns: time + pause_ns });
        } else if is_newest && error.as_deref() == Some(MISMATCH) {
            self.renewals[slot] = None;
        }
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        KEYS.map(read).into()
    }
}

fn read(key: &str) -> Invocation {
    Invocation::new("read", json!([key, null]))
}
