//! The services that nodes can use: three key-value stores with different promises, and a source of timestamps.

use crate::test::SERVICES;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};

/// The number of states of `seq-kv` that a request can meet.
const STATES: u64 = 32;

/// A value with the number of the write that has made it.
type Version = (u64, Value);

pub(super) struct Services {
    rng: Xoshiro256PlusPlus,
    /// The number of bytes of keys and values in all stores, as JSON.
    pub bytes: usize,
    linearizable: BTreeMap<String, Value>,
    /// The versions of each key that one of the last states has, the oldest first.
    sequential: BTreeMap<String, VecDeque<Version>>,
    /// The number of the newest state, and that of the last one that each node has met.
    newest: u64,
    met: BTreeMap<usize, u64>,
    /// The version of each key in each of two replicas.
    replicated: BTreeMap<String, [Option<Version>; 2]>,
    timestamps: u64,
}

fn error(code: u8, text: &str) -> Value {
    json!({"type": "error", "code": code, "text": text})
}

/// Returns the answer of a store whose key has this value, and the new value if the request changes it.
fn perform<'a>(request: &'a Value, current: Option<&Value>) -> (Value, Option<&'a Value>) {
    let (answer, written) = match (request["type"].as_str(), current) {
        (Some("read"), Some(value)) => (json!({"type": "read_ok", "value": value}), None),
        (Some("write"), _) => (json!({"type": "write_ok"}), Some(&request["value"])),
        (Some("cas"), Some(value)) if *value != request["from"] => {
            (error(22, &format!("the value is {value}, and not {}", request["from"])), None)
        }
        (Some("cas"), _) if current.is_some() || request["create_if_not_exists"] == true => {
            (json!({"type": "cas_ok"}), Some(&request["to"]))
        }
        // Solutions compare this text, so it is that of Maelstrom.
        (Some("read" | "cas"), None) => (error(20, "key does not exist"), None),
        _ => (error(10, "a store knows `read`, `write` and `cas`"), None),
    };
    (answer, written)
}

fn size(value: Option<&Value>) -> usize {
    value.map_or(0, |value| value.to_string().len())
}

impl Services {
    pub fn new(rng: Xoshiro256PlusPlus) -> Services {
        let (linearizable, sequential, met, replicated) = Default::default();
        Services { rng, bytes: 0, linearizable, sequential, newest: 0, met, replicated, timestamps: 0 }
    }

    /// Returns the answer to a node's request. `service` is a position in [`SERVICES`].
    pub fn answer(&mut self, service: usize, node: usize, request: &Value) -> Value {
        let key = request["key"].to_string();
        let mut answer = match SERVICES[service] {
            "lin-kv" => self.ask_linearizable(key, request),
            "seq-kv" => self.ask_sequential(node, key, request),
            "lww-kv" => self.ask_replica(key, request),
            _ if request["type"] == "ts" => {
                self.timestamps += 1;
                json!({"type": "ts_ok", "ts": self.timestamps - 1})
            }
            _ => error(10, "lin-tso knows only `ts`"),
        };
        if let Some(id) = request.get("msg_id") {
            answer["in_reply_to"] = id.clone();
        }
        answer
    }

    fn count(&mut self, key: &str, old: Option<&Value>, new: &Value) {
        self.bytes =
            self.bytes + size(Some(new)) + if old.is_none() { key.len() } else { 0 } - size(old).min(self.bytes);
    }

    fn ask_linearizable(&mut self, key: String, request: &Value) -> Value {
        let (answer, written) = perform(request, self.linearizable.get(&key));
        if let Some(value) = written {
            let old = self.linearizable.insert(key.clone(), value.clone());
            self.count(&key, old.as_ref(), value);
        }
        answer
    }

    /// A request may run on an old state, if it changes nothing there, and its node has not met a newer one.
    fn ask_sequential(&mut self, node: usize, key: String, request: &Value) -> Value {
        let oldest = self.newest.saturating_sub(STATES - 1);
        let met = self.met.entry(node).or_default();
        *met = self.rng.random_range(oldest.max(*met)..=self.newest);
        let at = |state: u64| Some(&self.sequential.get(&key)?.iter().rfind(|(since, _)| *since <= state)?.1);
        let (answer, written) = perform(request, at(*met));
        if written.is_none() || written == at(*met) {
            return answer;
        }
        let (answer, written) = perform(request, at(self.newest));
        self.newest += u64::from(written.is_some());
        *met = self.newest;
        if let Some(value) = written {
            let versions = self.sequential.entry(key.clone()).or_default();
            let old =
                versions.get(1).is_some_and(|(since, _)| *since <= oldest).then(|| versions.pop_front()).flatten();
            versions.push_back((self.newest, value.clone()));
            self.count(&key, old.as_ref().map(|(_, old)| old), value);
        }
        answer
    }

    /// A random replica answers. Half of the time, it has first heard of the other one's version. Each replica counts its
    /// writes by itself, so the last write may lose against an earlier one.
    fn ask_replica(&mut self, key: String, request: &Value) -> Value {
        let (own, has_heard) = (self.rng.random_range(0..2), self.rng.random_bool(0.5));
        let mut replicas = self.replicated.remove(&key).unwrap_or_default();
        let rank = |replica: usize| replicas[replica].as_ref().map(|(number, _)| *number);
        if has_heard && rank(1 - own) > rank(own) {
            replicas[own] = replicas[1 - own].clone();
        }
        let (answer, written) = perform(request, replicas[own].as_ref().map(|(_, value)| value));
        if let Some(value) = written {
            // The two replicas give out different numbers, so they always agree on the winner.
            let number = replicas[own].as_ref().map_or(0, |(number, _)| number / 2 + 1) * 2 + own as u64;
            let old = replicas[own].replace((number, value.clone()));
            self.count(&key, old.as_ref().map(|(_, old)| old), value);
        }
        if replicas.iter().any(Option::is_some) {
            self.replicated.insert(key, replicas);
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed::rng;

    fn ask(services: &mut Services, service: &str, node: usize, request: Value) -> Value {
        let service = SERVICES.iter().position(|name| *name == service).expect("a service");
        services.answer(service, node, &request)
    }

    #[test]
    fn the_linearizable_services_answer_as_documented() {
        let services = &mut Services::new(rng(1, "services"));
        let cas = |from: u8, create: bool| json!({"type": "cas", "key": [1], "from": from, "to": 5, "create_if_not_exists": create});
        let read = json!({"type": "read", "key": [1], "msg_id": 9});
        let requests = [read.clone(), cas(0, false), cas(0, true), cas(0, true), cas(5, false), json!({"type": "ts"})];
        let codes = requests.map(|request| ask(services, "lin-kv", 0, request)["code"].as_u64());
        assert_eq!(codes, [Some(20), Some(20), None, Some(22), None, Some(10)]);
        assert_eq!(ask(services, "lin-kv", 1, read), json!({"type": "read_ok", "value": 5, "in_reply_to": 9}));
        assert_eq!(
            [0, 1].map(|node| ask(services, "lin-tso", node, json!({"type": "ts"}))["ts"].as_u64()),
            [Some(0), Some(1)]
        );
    }

    #[test]
    fn the_sequential_store_may_be_old_but_never_goes_back() {
        let services = &mut Services::new(rng(1, "services"));
        let read = |services: &mut Services, node| {
            ask(services, "seq-kv", node, json!({"type": "read", "key": "k"}))["value"].as_u64()
        };
        let mut seen = Vec::new();
        for value in 1..=300 {
            ask(services, "seq-kv", 0, json!({"type": "write", "key": "k", "value": value}));
            assert_eq!(read(services, 0), Some(value));
            seen.extend(value.is_multiple_of(5).then(|| (read(services, 1), value)));
        }
        assert!(seen.is_sorted_by_key(|(seen, _)| *seen) && seen.iter().any(|(seen, newest)| *seen < Some(*newest)));
        // A write of its own brings a node to the newest state.
        ask(services, "seq-kv", 2, json!({"type": "write", "key": "other", "value": 1}));
        assert_eq!(read(services, 2), Some(300));
        assert!(services.bytes < 300, "{}", services.bytes);
    }

    #[test]
    fn the_replicas_differ_at_first_and_agree_in_the_end() {
        let (services, mut differed) = (&mut Services::new(rng(1, "services")), 0);
        for key in 0..20 {
            (1..=2).for_each(|value| {
                drop(ask(services, "lww-kv", 0, json!({"type": "write", "key": key, "value": value})))
            });
            let reads =
                [(); 60].map(|()| ask(services, "lww-kv", 0, json!({"type": "read", "key": key}))["value"].as_u64());
            assert!(reads[50..].iter().all(|read| read.is_some() && *read == reads[59]), "{reads:?}");
            differed += usize::from(reads.iter().any(|read| *read != reads[59]));
        }
        assert!(differed > 0);
    }
}
