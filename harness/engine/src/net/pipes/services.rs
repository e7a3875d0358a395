//! The services that nodes can use: three key-value stores with different promises, and a source of timestamps.

use super::datum::{are_equal, edn};
use crate::test::SERVICES;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, value::RawValue};
use std::collections::{BTreeMap, VecDeque};

/// The number of states of `seq-kv` that a request can meet.
const STATES: u64 = 32;

/// A value as JSON, with the number of the write that has made it.
type Version = (u64, String);

pub(super) struct Services {
    rng: Xoshiro256PlusPlus,
    /// The number of bytes of keys and values in all stores, as JSON.
    pub bytes: usize,
    linearizable: BTreeMap<String, String>,
    /// The versions of each key that one of the last states has, the oldest first.
    sequential: BTreeMap<String, VecDeque<Version>>,
    /// The number of the newest state, and that of the last one that each node has met.
    newest: u64,
    met: BTreeMap<usize, u64>,
    /// The version of each key in each of two replicas, and whether the replicas hear of each other.
    replicated: BTreeMap<String, [Option<Version>; 2]>,
    do_replicas_merge: bool,
    timestamps: u64,
}

/// The body of a request.
struct Request<'a> {
    kind: String,
    fields: BTreeMap<String, &'a RawValue>,
    /// Whether it goes to `lww-kv`.
    is_for_replica: bool,
}

/// Returns the fields of an error. Solutions read its text, so the callers use Maelstrom's words.
fn error(code: u8, text: &str) -> String {
    format!(r#""type":"error","code":{code},"text":{}"#, Value::from(text))
}

impl<'a> Request<'a> {
    /// Returns a field as JSON. A missing one is null.
    fn field(&self, name: &str) -> &'a str {
        self.fields.get(name).map_or("null", |field| field.get())
    }

    /// Returns the fields of the answer of a store whose key has this value, and the new value if the request writes one.
    fn perform(&self, current: Option<&str>) -> (String, Option<&'a str>) {
        let creates = !self.is_for_replica && !["null", "false"].contains(&self.field("create_if_not_exists"));
        let from = self.field("from");
        match (self.kind.as_str(), current) {
            ("read", Some(value)) => (format!(r#""type":"read_ok","value":{value}"#), None),
            ("write", _) => (r#""type":"write_ok""#.to_owned(), Some(self.field("value"))),
            ("cas", Some(value)) if !are_equal(value, from) => {
                // `lww-kv` prints a text without its quotes, and null as nothing.
                let plain = serde_json::from_str::<Option<String>>(from).ok().filter(|_| self.is_for_replica);
                let from = plain.map_or_else(|| edn(from), Option::unwrap_or_default);
                (error(22, &format!("current value {} is not {from}", edn(value))), None)
            }
            ("cas", _) if current.is_some() || creates => (r#""type":"cas_ok""#.to_owned(), Some(self.field("to"))),
            _ => (error(20, "key does not exist"), None),
        }
    }
}

impl Services {
    pub fn new(rng: Xoshiro256PlusPlus, do_replicas_merge: bool) -> Services {
        let (linearizable, sequential, met, replicated) = Default::default();
        Services {
            rng,
            bytes: 0,
            linearizable,
            sequential,
            newest: 0,
            met,
            replicated,
            do_replicas_merge,
            timestamps: 0,
        }
    }

    /// Returns the body of the answer to a node's request. `service` is a position in [`SERVICES`]. As in Maelstrom, a
    /// request of an unknown type gets none.
    pub fn answer(&mut self, service: usize, node: usize, body: &str) -> Option<String> {
        let fields: BTreeMap<String, &RawValue> = serde_json::from_str(body).ok()?;
        let kind = serde_json::from_str(fields.get("type")?.get()).ok()?;
        let request = Request { kind, fields, is_for_replica: SERVICES[service] == "lww-kv" };
        let key = edn(request.field("key"));
        let answer = match (SERVICES[service], request.kind.as_str()) {
            ("lin-kv", "read" | "write" | "cas") => self.ask_linearizable(key, &request),
            ("seq-kv", "read" | "write" | "cas") => self.ask_sequential(node, key, &request),
            ("lww-kv", "read" | "write" | "cas") => self.ask_replica(key, &request),
            ("lin-tso", "ts") => {
                self.timestamps += 1;
                format!(r#""type":"ts_ok","ts":{}"#, self.timestamps - 1)
            }
            _ => return None,
        };
        Some(format!(r#"{{{answer},"in_reply_to":{}}}"#, request.field("msg_id")))
    }

    fn count(&mut self, key: &str, old: Option<String>, new: &str) {
        self.bytes += new.len() + if old.is_none() { key.len() } else { 0 };
        self.bytes = self.bytes.saturating_sub(old.map_or(0, |old| old.len()));
    }

    fn ask_linearizable(&mut self, key: String, request: &Request<'_>) -> String {
        let (answer, written) = request.perform(self.linearizable.get(&key).map(String::as_str));
        if let Some(value) = written {
            let old = self.linearizable.insert(key.clone(), value.to_owned());
            self.count(&key, old, value);
        }
        answer
    }

    /// A request may run on an old state, if it changes nothing there, and its node has not met a newer one.
    fn ask_sequential(&mut self, node: usize, key: String, request: &Request<'_>) -> String {
        let oldest = self.newest.saturating_sub(STATES - 1);
        let met = self.met.entry(node).or_default();
        *met = self.rng.random_range(oldest.max(*met)..=self.newest);
        let at = |state: u64| Some(self.sequential.get(&key)?.iter().rfind(|(since, _)| *since <= state)?.1.as_str());
        let (answer, written) = request.perform(at(*met));
        if written.is_none_or(|written| at(*met).is_some_and(|old| are_equal(old, written))) {
            return answer;
        }
        let (answer, written) = request.perform(at(self.newest));
        self.newest += 1;
        *met = self.newest;
        if let Some(value) = written {
            let versions = self.sequential.entry(key.clone()).or_default();
            let old =
                versions.get(1).is_some_and(|(since, _)| *since <= oldest).then(|| versions.pop_front()).flatten();
            versions.push_back((self.newest, value.to_owned()));
            self.count(&key, old.map(|(_, old)| old), value);
        }
        answer
    }

    /// A random replica answers. If replicas merge, it has first heard of the other one's version half of the time. Each
    /// replica counts its writes by itself, so the last write may lose against an earlier one.
    fn ask_replica(&mut self, key: String, request: &Request<'_>) -> String {
        let (own, has_heard) = (self.rng.random_range(0..2), self.do_replicas_merge && self.rng.random_bool(0.5));
        let mut replicas = self.replicated.remove(&key).unwrap_or_default();
        let rank = |replica: usize| replicas[replica].as_ref().map(|(number, _)| *number);
        if has_heard && rank(1 - own) > rank(own) {
            replicas[own] = replicas[1 - own].clone();
        }
        let (answer, written) = request.perform(replicas[own].as_ref().map(|(_, value)| value.as_str()));
        if let Some(value) = written {
            // The two replicas give out different numbers, so they always agree on the winner.
            let number = replicas[own].as_ref().map_or(0, |(number, _)| number / 2 + 1) * 2 + own as u64;
            let old = replicas[own].replace((number, value.to_owned()));
            self.count(&key, old.map(|(_, old)| old), value);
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
    use serde_json::json;

    fn ask(services: &mut Services, service: &str, node: usize, request: Value) -> Value {
        let service = SERVICES.iter().position(|name| *name == service).expect("a service");
        let answer = services.answer(service, node, &request.to_string());
        answer.map_or(Value::Null, |answer| serde_json::from_str(&answer).expect("JSON"))
    }

    #[test]
    fn the_stores_keep_each_digit_and_refuse_in_the_words_of_maelstrom() {
        let (mut services, big) = (Services::new(rng(1, "services"), false), 1_u128 << 100);
        let mut ask = |body: String| services.answer(0, 0, &body).expect("an answer");
        let cas =
            |from: u128| format!(r#"{{"type":"cas","key":{big},"from":{from},"to":{big},"create_if_not_exists":0}}"#);
        assert_eq!(ask(cas(0)), r#"{"type":"cas_ok","in_reply_to":null}"#);
        assert!(ask(cas(big + 1)).contains(&format!(r#""text":"current value {big} is not {}""#, big + 1)));
        assert!(ask(format!(r#"{{"type":"read","key":{big}}}"#)).contains(&format!(r#""value":{big},"#)));
        assert!(ask(format!(r#"{{"type":"read","key":{}}}"#, big + 1)).contains("key does not exist"));
    }

    #[test]
    fn the_replicas_of_maelstrom_never_merge_and_no_cas_creates_a_key() {
        let services = &mut Services::new(rng(1, "services"), false);
        let cas = json!({"type": "cas", "key": 1, "from": "a", "to": 5, "create_if_not_exists": true});
        assert_eq!(ask(services, "lww-kv", 0, cas.clone())["code"], 20);
        ask(services, "lww-kv", 0, json!({"type": "write", "key": 1, "value": "b"}));
        let texts = [(); 60].map(|()| ask(services, "lww-kv", 0, cas.clone())["text"].clone());
        for text in ["key does not exist", "current value \"b\" is not a"] {
            assert!(texts[40..].contains(&text.into()), "{texts:?}");
        }
    }

    #[test]
    fn the_linearizable_services_answer_as_documented() {
        let services = &mut Services::new(rng(1, "services"), true);
        let cas = |from: u8, create: bool| json!({"type": "cas", "key": [1], "from": from, "to": 5, "create_if_not_exists": create});
        let read = json!({"type": "read", "key": [1], "msg_id": 9});
        let requests = [read.clone(), cas(0, false), cas(0, true), cas(0, true), cas(5, false)];
        let codes = requests.map(|request| ask(services, "lin-kv", 0, request)["code"].as_u64());
        assert_eq!(codes, [Some(20), Some(20), None, Some(22), None]);
        assert_eq!(ask(services, "lin-kv", 0, json!({"type": "ts"})), Value::Null);
        assert_eq!(ask(services, "lin-kv", 1, read), json!({"type": "read_ok", "value": 5, "in_reply_to": 9}));
        assert_eq!(
            [0, 1].map(|node| ask(services, "lin-tso", node, json!({"type": "ts"}))["ts"].as_u64()),
            [Some(0), Some(1)]
        );
    }

    #[test]
    fn the_sequential_store_may_be_old_but_never_goes_back() {
        let services = &mut Services::new(rng(1, "services"), true);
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
        let (services, mut differed) = (&mut Services::new(rng(1, "services"), true), 0);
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
