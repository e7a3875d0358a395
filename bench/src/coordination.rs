//! Generates valid histories of watches, leases and jobs. Each repeats a round of four operations that overlap.

use serde_json::{Value, json};
use whitewater_model::{
    checker::Record,
    history::{Operation, Outcome},
};

/// The time between two events.
const STEP_NS: u64 = 1_000_000;
pub const KEYS: u32 = 4;

/// The function, the argument and the result of each operation of a round.
type Round = [(&'static str, Value, Value); 4];

pub struct Sort {
    pub name: &'static str,
    pub model: &'static str,
    /// Returns the round with this number, from 1, on this key.
    round: fn(u64, &str) -> Round,
}

pub const SORTS: [Sort; 3] = [
    Sort { name: "changes, each for three watchers", model: "watch", round: watch },
    Sort { name: "leases", model: "lease", round: lease },
    Sort { name: "jobs, each delivered twice", model: "jobs", round: jobs },
];

fn update(f: &'static str, value: Value) -> (&'static str, Value, Value) {
    (f, value.clone(), value)
}

fn watch(number: u64, key: &str) -> Round {
    let watch = || ("watch", json!({"after": number - 1}), json!([[number, key, number]]));
    [update("write", json!([key, number])), watch(), watch(), watch()]
}

fn lease(number: u64, key: &str) -> Round {
    let [grant, renew] = ["grant", "renew"].map(|f| update(f, json!([key, [number, 2]])));
    let read = |holder: Option<u64>| ("read", json!([key, null]), json!([key, holder]));
    [grant, renew, read(Some(number)), read(None)]
}

fn jobs(number: u64, key: &str) -> Round {
    let take = || ("take", json!([key, null]), json!([key, number]));
    [update("submit", json!([key, number])), take(), take(), update("ack", json!([key, number]))]
}

impl Sort {
    /// Returns a record with at least so many operations.
    pub fn record(&self, count: u64) -> Record {
        let key = |number: u64| format!("k{}", number % u64::from(KEYS));
        let rounds = (1..=count.div_ceil(4)).map(|number| (self.round)(number, &key(number)));
        // A lease has to be seen to end, so each key gets the last operation of a round once more.
        let finals = (1..=u64::from(KEYS)).map(|number| (self.round)(number, &key(number))[3].clone());
        let operations = (0..).zip(rounds.flatten().chain(finals)).map(|(index, (f, input, output))| {
            let call = index / 4 * 8 + index % 4;
            Operation {
                process: index % 4,
                f: f.into(),
                input: input.into(),
                outcome: Outcome::Ok,
                output: output.into(),
                error: None,
                found: None,
                node: None,
                call,
                ret: Some(call + 4),
                call_time: call * STEP_NS,
                end_time: Some((call + 4) * STEP_NS),
            }
        });
        Record { operations: operations.collect(), ..Record::default() }
    }
}
