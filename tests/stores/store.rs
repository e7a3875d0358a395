//! A store with one flaw, or one unusual habit.

use crate::data::{Data, Rules};
use serde_json::json;
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};
use whitewater_engine::client::OperationKind;
use whitewater_model::{checker::ChangeStream, history::Invocation, outcome::Completion};

pub const TIME_LIMIT: Duration = Duration::from_secs(4);
pub const TIMEOUT: Duration = Duration::from_millis(500);
pub const RECOVERY: Duration = Duration::from_secs(4);
const LAG: Duration = Duration::from_millis(1500);
/// The time between two deliveries of a store that throttles.
const THROTTLE: Duration = Duration::from_millis(600);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// Requests with this function are answered, but change nothing. Those that only read find nothing.
    Ignores(&'static str),
    NeverAnswers(&'static str),
    NeverRefuses(&'static str),
    /// Each request succeeds, and nothing is stored.
    AlwaysAgrees,
    /// It stops answering shortly before the workload ends.
    NeverComesBack,
    /// After the workload, each answer takes longer than the timeout of operations.
    Slow,
    /// Reads show an old state.
    Lags,
    /// Consumers get one item at a time, and nothing in between.
    Throttles,
    /// A new client consumes nothing for a while.
    SubscribesSlowly,
    /// A watch gets changes only if it waits for nearly the time for recovery.
    NeedsLongWaits,
    /// An item that has left its queue comes back so many times.
    Repeats(u32),
    EndsLeasesLate,
    /// The last holder of a key can renew its lease after its end.
    RevivesLeases,
}

pub struct Store {
    behaviour: Behaviour,
    kind: OperationKind,
    start: Instant,
    data: Data,
    /// The state that lagging reads see, and the updates that it lacks, each with its time.
    replica: Data,
    unreplicated: VecDeque<(Duration, Invocation)>,
    next_delivery: Duration,
}

/// The runner's health checks have to pass, so that the workload has to find the flaw.
fn is_probe(operation: &Invocation) -> bool {
    operation.value[0] == "whitewater:probe"
}

impl Store {
    pub fn new(kind: OperationKind, behaviour: Behaviour) -> Store {
        Store {
            behaviour,
            kind,
            start: Instant::now(),
            data: Data::default(),
            replica: Data::default(),
            unreplicated: VecDeque::new(),
            next_delivery: Duration::ZERO,
        }
    }

    pub fn delay(&self, operation: &Invocation) -> Duration {
        let now = self.start.elapsed();
        match self.behaviour {
            Behaviour::NeverComesBack if now > TIME_LIMIT - TIMEOUT => Duration::MAX,
            _ if is_probe(operation) => Duration::ZERO,
            Behaviour::NeverAnswers(function) if operation.f == function => Duration::MAX,
            Behaviour::Slow if now > TIME_LIMIT => TIMEOUT * 5 / 2,
            Behaviour::Slow => TIMEOUT / 10,
            Behaviour::NeedsLongWaits => ChangeStream::wait_of(operation),
            _ => Duration::ZERO,
        }
    }

    /// `connected` is the age of the client.
    pub fn answer(&mut self, operation: &Invocation, connected: Duration) -> Completion {
        if is_probe(operation) {
            return Completion::ok(json!([operation.value[0], 0]));
        }
        let function = operation.f.as_str();
        let rules = self.rules(function);
        let only_reads = ["read", "watch", "poll", "list_committed_offsets"].contains(&function);
        let consumes = ["dequeue", "take", "watch", "poll"].contains(&function);
        let nothing = || Data::default().execute(operation, &rules);
        match self.behaviour {
            Behaviour::AlwaysAgrees => nothing(),
            Behaviour::Ignores(ignored) if ignored == function && only_reads => nothing(),
            Behaviour::Ignores(ignored) if ignored == function => self.data.clone().execute(operation, &rules),
            Behaviour::SubscribesSlowly if consumes && connected < LAG => nothing(),
            Behaviour::NeedsLongWaits if consumes && ChangeStream::wait_of(operation) < RECOVERY - TIMEOUT => nothing(),
            Behaviour::Throttles if consumes && rules.now < self.next_delivery => nothing(),
            Behaviour::Throttles if consumes => {
                let completion = self.data.execute(operation, &rules);
                if completion != nothing() {
                    self.next_delivery = rules.now + THROTTLE;
                }
                completion
            }
            Behaviour::Lags if only_reads => {
                while let Some((_, update)) = self.unreplicated.pop_front_if(|(time, _)| *time + LAG < rules.now) {
                    self.replica.execute(&update, &rules);
                }
                self.replica.execute(operation, &rules)
            }
            Behaviour::Lags => {
                self.unreplicated.push_back((rules.now, operation.clone()));
                self.data.execute(operation, &rules)
            }
            _ => self.data.execute(operation, &rules),
        }
    }

    fn rules(&self, function: &str) -> Rules {
        Rules {
            kind: self.kind,
            now: self.start.elapsed(),
            refuses: match self.behaviour {
                Behaviour::AlwaysAgrees => false,
                Behaviour::NeverRefuses(other) => other != function,
                _ => true,
            },
            page: if self.behaviour == Behaviour::Throttles { 1 } else { usize::MAX },
            repeats: if let Behaviour::Repeats(times) = self.behaviour { times } else { 0 },
            lease_grace: if self.behaviour == Behaviour::EndsLeasesLate { LAG } else { Duration::ZERO },
            revives_leases: self.behaviour == Behaviour::RevivesLeases,
        }
    }
}
