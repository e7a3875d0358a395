//! The lease workload: clients compete for leases on a few keys, and read who holds them. A holder usually renews its lease in
//! good time, and sometimes at the last moment or too late.
//!
//! The system must refuse the grant of a key that is held, and the renewal of a lease that has ended.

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

const KEYS: [&str; 5] = ["k1", "k2", "k3", "k4", "k5"];
/// The leases on this key are short, and are renewed only after a read has shown their end. No client competes for it meanwhile.
const LAPSING: usize = 4;
/// The share of renewals by former holders among the requests for a key that is held.
const WRONG_RENEWALS: f64 = 0.1;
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
        Box::new(Clients {
            rng: rng(test.seed, "lease"),
            holder: 0,
            renewals: Default::default(),
            former: Default::default(),
            urgent: Vec::new(),
            has_granted: false,
            has_renewed: false,
        })
    }

    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        vec![Box::new(Leases(self.0))]
    }
}

struct Clients {
    rng: Xoshiro256PlusPlus,
    /// The last holder that a request has introduced.
    holder: u64,
    /// The next renewal of the newest lease on each key.
    renewals: [Option<Renewal>; KEYS.len()],
    /// The last lease on each key that has ended.
    former: [Option<Value>; KEYS.len()],
    /// Requests that must be refused, or that prepare one. They come first, so that even a short run has some.
    urgent: Vec<Invocation>,
    has_granted: bool,
    /// Even a short run needs a renewal.
    has_renewed: bool,
}

struct Renewal {
    value: Value,
    due_ns: u64,
}

impl Clients {
    fn new_lease(&mut self, slot: usize) -> Value {
        self.holder += 1;
        let ttl_s = if slot == LAPSING { 1 } else { self.rng.random_range(1..=TTL_S_MAX) };
        json!([KEYS[slot], [self.holder, 1000 * ttl_s]])
    }

    /// A holder that never had a lease would not do: a client may look up the ID that its grant has returned.
    fn wrong_renewal(&self, slot: usize) -> Invocation {
        self.former[slot].clone().map_or_else(|| read(KEYS[slot]), |former| Invocation::new("renew", former))
    }

    fn plan_renewal(&mut self, slot: usize, value: &Value, now_ns: u64) {
        let ttl_ns = value[1][1].as_u64().unwrap_or_default() * 1_000_000;
        let longest_ns = if self.rng.random_ratio(1, 4) { 2 * ttl_ns } else { ttl_ns / 3 };
        let due_ns = match slot {
            LAPSING => u64::MAX,
            _ if self.has_renewed => now_ns + self.rng.random_range(0..=longest_ns),
            _ => now_ns,
        };
        self.renewals[slot] = Some(Renewal { value: value.clone(), due_ns });
    }

    fn end_lease(&mut self, slot: usize) {
        if let Some(renewal) = self.renewals[slot].take() {
            self.former[slot] = Some(renewal.value);
        }
    }
}

impl Generator for Clients {
    fn next(&mut self, now_ns: u64, _process: ProcessId) -> Next {
        if let Some(request) = self.urgent.pop() {
            return Next::Invoke(request);
        }
        let slot = self.rng.random_range(0..KEYS.len());
        Next::Invoke(match &self.renewals[slot] {
            _ if self.rng.random_ratio(1, 3) => read(KEYS[slot]),
            // Any client sends it, until one has an answer.
            Some(renewal) if renewal.due_ns <= now_ns => Invocation::new("renew", renewal.value.clone()),
            Some(_) if self.rng.random_bool(WRONG_RENEWALS) => self.wrong_renewal(slot),
            Some(_) if slot == LAPSING || self.rng.random() => read(KEYS[slot]),
            _ => Invocation::new("grant", self.new_lease(slot)),
        })
    }

    fn complete(&mut self, Event { f, kind, value, error, time, .. }: &Event) {
        let Some(slot) = KEYS.iter().position(|key| value[0] == *key) else { return };
        let is_newest = self.renewals[slot].as_ref().is_some_and(|renewal| renewal.value == *value);
        match (f.as_str(), kind) {
            ("grant", EventType::Ok) => {
                self.end_lease(slot);
                self.plan_renewal(slot, value, *time);
                if !self.has_granted {
                    self.has_granted = true;
                    self.urgent = [LAPSING, slot].map(|slot| Invocation::new("grant", self.new_lease(slot))).into();
                } else if slot == LAPSING
                    && let Some(former) = self.former[slot].clone()
                {
                    self.urgent.push(Invocation::new("renew", former));
                }
            }
            ("renew", EventType::Ok) if is_newest => {
                self.has_renewed = true;
                self.plan_renewal(slot, value, *time);
            }
            ("renew", _) if is_newest && error.as_deref() == Some(MISMATCH) => self.end_lease(slot),
            ("read", EventType::Ok) if value[1].is_null() => {
                if let Some(renewal) = &mut self.renewals[slot] {
                    renewal.due_ns = *time;
                }
            }
            _ => {}
        }
    }

    fn final_operations(&mut self, _now_ns: u64) -> Vec<Invocation> {
        KEYS.map(read).into()
    }
}

fn read(key: &str) -> Invocation {
    Invocation::new("read", json!([key, null]))
}
