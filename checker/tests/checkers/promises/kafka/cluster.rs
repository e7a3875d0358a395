//! A small model of a broker with its producers and one group. It makes histories, with or without one flaw.

use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_checker::{
    history::{EventType, Operation, Pairing, Shared},
    seed::rng,
};

/// The group reads the first two, and copies into the third.
const KEYS: [&str; 3] = ["a", "b", "out"];
const OUTPUT: usize = 2;
const PRODUCERS: usize = 2;
const CLIENTS: usize = 5;

/// How the group commits its offsets.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Commits {
    Automatic,
    Manual,
    InTransactions,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Flaw {
    LosesRecord,
    StoresTwice,
    Misroutes,
    SwapsRecords,
    ShowsAborted,
    AbortsOneRecord,
    SkipsRecord,
    FetchesAgain,
    SharesPartition,
    ForgetsCommit,
    BeginsAtEnd,
    FencesNobody,
    KeepsAbortedOffsets,
}

#[derive(Clone, Copy, PartialEq)]
enum Slot {
    Open(u64),
    Committed(u64),
    /// A marker, or an aborted record.
    Hidden,
}

#[derive(Default)]
struct Partition {
    slots: Vec<Slot>,
    committed: usize,
    owner: Option<usize>,
    generation: u64,
}

#[derive(Default)]
struct Client {
    process: u64,
    /// The next offset in each partition that it believes it owns.
    positions: BTreeMap<usize, usize>,
    /// The offsets after the records that it has polled, and has not yet committed.
    polled: BTreeMap<usize, usize>,
    has_to_rewind: bool,
    call: Option<Call>,
}

#[derive(Clone)]
struct Call {
    f: &'static str,
    sends: Vec<(usize, u64)>,
    offsets: BTreeMap<usize, usize>,
    /// Where its records are.
    places: Option<Vec<(usize, usize)>>,
    result: Option<(EventType, Value)>,
}

pub struct Cluster {
    random: Xoshiro256PlusPlus,
    commits: Commits,
    flaw: Option<Flaw>,
    partitions: [Partition; 3],
    clients: Vec<Client>,
    serial: u64,
    history: Pairing,
}

impl Cluster {
    pub fn history(seed: u64, commits: Commits, flaw: Option<Flaw>, turns: usize, has_audit: bool) -> Vec<Operation> {
        let clients = (0..CLIENTS as u64).map(|process| Client { process, ..Client::default() }).collect();
        let (partitions, history) = Default::default();
        let mut cluster =
            Cluster { random: rng(seed, "kafka"), commits, flaw, partitions, clients, serial: 100, history };
        for _ in 0..turns {
            let client = cluster.random.random_range(0..CLIENTS);
            cluster.advance(client);
            if cluster.seldom() {
                cluster.read_offsets();
            }
            if cluster.seldom() && cluster.seldom() {
                // The member is not told that it is expelled.
                cluster.partitions[client % OUTPUT].owner = None;
            }
        }
        for client in 0..CLIENTS {
            while cluster.clients[client].call.is_some() {
                cluster.advance(client);
            }
        }
        if has_audit {
            let logs =
                BTreeMap::from_iter((0..).zip(KEYS).map(|(key, name)| (name, cluster.fetch(key, 0, usize::MAX))));
            cluster.audit(json!([["audit", logs]]));
        }
        cluster.history.finish()
    }

    fn seldom(&mut self) -> bool {
        self.random.random_range(0..10) == 0
    }

    fn has(&mut self, flaw: Flaw) -> bool {
        self.flaw == Some(flaw) && self.random.random_range(0..3) == 0
    }

    fn note(&mut self, process: u64, kind: EventType, f: &str, value: Value) {
        let time = self.history.events();
        let event =
            Shared { process, time, kind, f: f.into(), value: value.into(), error: None, found: None, node: None };
        self.history.take(event).expect("the model pairs its events");
    }

    fn audit(&mut self, result: Value) {
        self.note(99, EventType::Invoke, "audit", Value::Null);
        self.note(99, EventType::Ok, "audit", result);
    }

    fn read_offsets(&mut self) {
        let offsets = named((0..OUTPUT).map(|key| (key, self.partitions[key].committed)));
        self.audit(json!([["committed", offsets]]));
    }

    /// Returns committed records. An open transaction hides all later ones.
    fn fetch(&self, key: usize, from: usize, most: usize) -> Vec<(usize, u64)> {
        let slots = self.partitions[key].slots.iter().enumerate();
        let stable = slots.take_while(|(_, slot)| !matches!(slot, Slot::Open(_))).skip(from);
        stable
            .filter_map(|(at, slot)| if let Slot::Committed(value) = slot { Some((at, *value)) } else { None })
            .take(most)
            .collect()
    }

    fn advance(&mut self, client: usize) {
        let Some(mut call) = self.clients[client].call.take() else { return self.invoke(client) };
        match (call.result.take(), &call.places) {
            (Some((kind, value)), _) => return self.complete(client, call.f, kind, value),
            (None, _) if call.f == "poll" => call.result = Some(self.poll(client)),
            (None, None) => call.places = Some(self.append(&call.sends)),
            (None, Some(_)) => call.result = Some(self.end(client, &call)),
        }
        self.clients[client].call = Some(call);
    }

    fn invoke(&mut self, client: usize) {
        let offsets = std::mem::take(&mut self.clients[client].polled);
        let (f, count) = match (client < PRODUCERS, offsets.is_empty(), self.commits) {
            (true, ..) => (if self.random.random() { "send" } else { "txn" }, self.random.random_range(1..4)),
            (false, false, Commits::Manual) => ("commit", 0),
            (false, false, Commits::InTransactions) => ("txn", 2),
            _ => ("poll", 0),
        };
        let mut sends = Vec::new();
        for _ in 0..count {
            self.serial += 1;
            sends.push((if client < PRODUCERS { self.random.random_range(0..OUTPUT) } else { OUTPUT }, self.serial));
        }
        let call = Call { f, sends, offsets, places: None, result: None };
        let value = if f == "poll" { json!([["poll"]]) } else { call.steps(None) };
        self.note(self.clients[client].process, EventType::Invoke, f, value);
        self.clients[client].call = Some(call);
    }

    fn complete(&mut self, client: usize, f: &str, kind: EventType, value: Value) {
        self.note(self.clients[client].process, kind, f, value);
        if kind == EventType::Info {
            self.serial += 1;
            self.clients[client] = Client { process: self.serial, ..Client::default() };
            for partition in self.partitions.iter_mut().filter(|partition| partition.owner == Some(client)) {
                partition.owner = None;
            }
        }
    }

    fn append(&mut self, sends: &[(usize, u64)]) -> Vec<(usize, usize)> {
        let mut order = Vec::from_iter(0..sends.len());
        if self.has(Flaw::SwapsRecords) {
            order.reverse();
        }
        let mut places = vec![(0, 0); sends.len()];
        for position in order {
            let (key, value) = sends[position];
            places[position] = (key, self.partitions[key].slots.len());
            self.partitions[key].slots.push(Slot::Open(value));
        }
        places
    }

    fn end(&mut self, client: usize, call: &Call) -> (EventType, Value) {
        let places = call.places.as_deref().unwrap_or_default();
        let is_owner = call.offsets.keys().all(|key| self.partitions[*key].owner == Some(client));
        let commits = (is_owner || self.flaw == Some(Flaw::FencesNobody)) && !self.seldom();
        for (position, (&(key, offset), &(_, value))) in places.iter().zip(&call.sends).enumerate() {
            let is_dropped = if call.f == "txn" {
                position == 1 && self.has(Flaw::AbortsOneRecord)
            } else {
                self.has(Flaw::LosesRecord)
            };
            let is_shown = commits && !is_dropped || self.has(Flaw::ShowsAborted);
            self.partitions[key].slots[offset] = if is_shown { Slot::Committed(value) } else { Slot::Hidden };
            if commits && self.has(Flaw::StoresTwice) {
                self.partitions[key].slots.push(Slot::Committed(value));
            } else if self.has(Flaw::Misroutes) {
                self.partitions[(key + 1) % KEYS.len()].slots.push(Slot::Committed(value));
            } else if call.f == "txn" {
                self.partitions[key].slots.push(Slot::Hidden);
            }
        }
        if commits || is_owner && self.has(Flaw::KeepsAbortedOffsets) {
            call.offsets.iter().for_each(|(key, offset)| self.commit(*key, *offset));
        }
        self.clients[client].has_to_rewind = !commits && call.f == "txn";
        match (self.seldom(), commits) {
            (true, _) => (EventType::Info, if self.random.random() { Value::Null } else { call.steps(Some(places)) }),
            (false, true) => (EventType::Ok, call.steps(Some(places))),
            (false, false) => (EventType::Fail, call.steps(None)),
        }
    }

    fn commit(&mut self, key: usize, offset: usize) {
        if !self.has(Flaw::ForgetsCommit) {
            self.partitions[key].committed = offset;
        }
    }

    fn poll(&mut self, client: usize) -> (EventType, Value) {
        let mut steps = Vec::new();
        let has_to_rewind = std::mem::take(&mut self.clients[client].has_to_rewind);
        for key in 0..OUTPUT {
            steps.extend(self.rebalance(client, key, has_to_rewind));
        }
        let mut polled = BTreeMap::new();
        for (key, from) in self.clients[client].positions.clone() {
            let most = self.random.random_range(0..4);
            let mut records = self.fetch(key, from, most);
            if records.len() == 3 && self.has(Flaw::SkipsRecord) {
                records.remove(1);
            }
            if let Some(&(last, _)) = records.last() {
                let next = if self.has(Flaw::FetchesAgain) { last } else { last + 1 };
                self.clients[client].positions.insert(key, next);
                self.clients[client].polled.insert(key, last + 1);
                if self.commits == Commits::Automatic && self.partitions[key].owner == Some(client) && self.seldom() {
                    self.commit(key, next);
                }
            }
            polled.insert(KEYS[key], records);
        }
        steps.push(json!(["poll", polled]));
        if self.seldom() && self.seldom() { (EventType::Info, Value::Null) } else { (EventType::Ok, json!(steps)) }
    }

    /// Returns the step by which a member gets or gives up a partition, or goes back in it.
    fn rebalance(&mut self, client: usize, key: usize, has_to_rewind: bool) -> Option<Value> {
        let (keys, owner) = ([KEYS[key]], self.partitions[key].owner);
        let Some(&position) = self.clients[client].positions.get(&key) else {
            if owner.is_some() && !self.has(Flaw::SharesPartition) {
                return None;
            }
            let is_at_end = self.has(Flaw::BeginsAtEnd);
            let partition = &mut self.partitions[key];
            partition.generation += u64::from(owner.is_none());
            partition.owner.get_or_insert(client);
            let start = if is_at_end { partition.slots.len() } else { partition.committed };
            self.clients[client].positions.insert(key, start);
            return Some(json!(["assigned", keys, partition.generation]));
        };
        if has_to_rewind {
            self.clients[client].positions.insert(key, self.partitions[key].committed);
            return Some(json!(["rewind", keys]));
        }
        if !self.seldom() {
            return None;
        }
        self.clients[client].positions.remove(&key);
        if owner != Some(client) {
            return Some(json!(["lost", keys]));
        }
        if self.commits != Commits::InTransactions {
            self.commit(key, position);
        }
        self.partitions[key].owner = None;
        Some(json!(["revoked", keys]))
    }
}

impl Call {
    fn steps(&self, places: Option<&[(usize, usize)]>) -> Value {
        let mut steps = Vec::new();
        for (position, (key, value)) in self.sends.iter().enumerate() {
            let sent = places.map_or(json!(value), |places| json!([places[position].1, value]));
            steps.push(json!(["send", KEYS[*key], sent]));
        }
        if !self.offsets.is_empty() {
            steps.push(json!(["commit", named(self.offsets.clone()), "once"]));
        }
        json!(steps)
    }
}

fn named(offsets: impl IntoIterator<Item = (usize, usize)>) -> BTreeMap<&'static str, usize> {
    offsets.into_iter().map(|(key, offset)| (KEYS[key], offset)).collect()
}
