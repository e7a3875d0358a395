//! A SQL server in memory, whose clients send random transactions one statement at a time.

use crate::transactions::txn;
use rand::{RngExt, rngs::Xoshiro256PlusPlus};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use whitewater_checker::{
    history::{Operation, Outcome},
    seed,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// A transaction does all its steps at one moment.
    Serial,
    Snapshot,
    /// Each statement sees the newest commits.
    ReadCommitted,
    /// Reads use a snapshot, and writes act on the newest version, as in InnoDB's REPEATABLE READ.
    SnapshotReads,
    /// Some reads see any old version.
    Stale,
}

#[derive(Clone, Copy)]
pub struct Load {
    pub level: Level,
    pub transactions: usize,
    pub clients: usize,
    /// The number of keys in use. The oldest is replaced after each 50 transactions.
    pub keys: usize,
    /// The share of the transactions whose outcome is unknown.
    pub unknown: f64,
}

#[derive(Default)]
struct Row {
    /// Each committed list, with the time of its commit.
    versions: Vec<(u64, Vec<Value>)>,
    is_locked: bool,
    unsettled_appends: u32,
    is_retired: bool,
}

struct Running {
    call: u64,
    steps: Vec<Value>,
    done: usize,
    snapshot: Option<u64>,
    written: BTreeMap<String, Vec<Value>>,
    outcome: Option<Outcome>,
}

struct Server {
    load: Load,
    random: Xoshiro256PlusPlus,
    rows: BTreeMap<String, Row>,
    now: u64,
    begun: usize,
    appended: u64,
}

pub fn history(load: Load, seed: u64) -> Vec<Operation> {
    let random = seed::rng(seed, "rows");
    let mut server = Server { load, random, rows: BTreeMap::new(), now: 0, begun: 0, appended: 0 };
    let mut clients: Vec<(u64, Option<Running>)> = (0..load.clients as u64).map(|process| (process, None)).collect();
    let mut operations = Vec::new();
    while operations.len() < load.transactions {
        server.now += 1;
        // The first transaction runs alone, so that a short history has a row to delete.
        let at = if operations.is_empty() { 0 } else { server.random.random_range(0..load.clients) };
        let (process, client) = &mut clients[at];
        match client {
            None if server.begun < load.transactions => *client = Some(server.begin()),
            None => {}
            Some(Running { outcome: Some(outcome), steps, call, .. }) => {
                operations.push(txn(*process, json!(steps), *outcome, (*call, server.now)));
                if *outcome == Outcome::Info {
                    *process += load.clients as u64;
                } else {
                    let appends = steps.iter().filter(|step| step[0] == "append");
                    appends.for_each(|step| server.row(text(&step[1])).unsettled_appends -= 1);
                }
                *client = None;
            }
            Some(running) => server.advance(running),
        }
    }
    operations.sort_by_key(|operation| operation.call);
    operations
}

pub fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

impl Server {
    fn row(&mut self, key: &str) -> &mut Row {
        self.rows.entry(key.to_owned()).or_default()
    }

    fn begin(&mut self) -> Running {
        let steps = (0..self.random.random_range(1..=4)).map(|_| self.draw_step()).collect();
        self.begun += 1;
        Running { call: self.now, steps, done: 0, snapshot: None, written: BTreeMap::new(), outcome: None }
    }

    fn draw_step(&mut self) -> Value {
        let keys = Vec::from_iter((0..self.load.keys).map(|slot| format!("k{}", self.begun / 50 + slot)));
        let slot = self.random.random_range(0..keys.len());
        let row = self.rows.entry(keys[slot].clone()).or_default();
        match self.random.random_range(if self.begun == 0 { 2..6 } else { 0..10 }) {
            0..3 if slot == 0 && row.unsettled_appends == 0 && self.begun > 0 => {
                row.is_retired = true;
                json!(["delete", keys[slot], null])
            }
            0..5 if !row.is_retired => {
                row.unsettled_appends += 1;
                self.appended += 1;
                json!(["append", keys[slot], self.appended])
            }
            5 | 6 => {
                let length = row.versions.last().map_or(0, |it| it.1.len()) + self.random.random_range(0..3);
                json!(["select", {"keys": keys[slot..], "length": length.max(1)}, null])
            }
            7 => json!(["exists", keys[slot], null]),
            _ => json!(["r", keys[slot], null]),
        }
    }

    fn advance(&mut self, running: &mut Running) {
        while running.done < running.steps.len() {
            let Some(answer) = self.execute(running) else { return self.end(running, Outcome::Fail) };
            running.steps[running.done][2] = answer;
            running.done += 1;
            if self.load.level != Level::Serial {
                return;
            }
        }
        let is_unknown = self.random.random_bool(self.load.unknown);
        self.end(running, if is_unknown { Outcome::Info } else { Outcome::Ok });
    }

    fn end(&mut self, running: &mut Running, outcome: Outcome) {
        let (now, commits) = (self.now, outcome == Outcome::Ok || outcome == Outcome::Info && self.random.random());
        for (key, list) in std::mem::take(&mut running.written) {
            let row = self.row(&key);
            row.is_locked = false;
            row.versions.extend(commits.then_some((now, list)));
        }
        running.outcome = Some(outcome);
    }

    /// Returns the answer to the next step, or `None` if it meets a conflict.
    fn execute(&mut self, running: &mut Running) -> Option<Value> {
        let step = running.steps[running.done].clone();
        let snapshot = *running.snapshot.get_or_insert(self.now);
        let time = match (self.load.level, text(&step[0])) {
            (Level::Snapshot, _) => snapshot,
            (_, "append" | "delete") => self.now,
            (Level::SnapshotReads, _) => snapshot,
            (Level::Stale, _) if self.random.random() => self.random.random_range(0..=self.now),
            _ => self.now,
        };
        let mut list = |key: &Value| {
            let version = self.row(text(key)).versions.iter().rfind(|version| version.0 <= time);
            running.written.get(text(key)).or(version.map(|version| &version.1)).cloned().unwrap_or_default()
        };
        let (written, answer) = match text(&step[0]) {
            "r" => return Some(json!(list(&step[1]))),
            "exists" => return Some(json!(!list(&step[1]).is_empty())),
            "select" => {
                let rows = step[1]["keys"].as_array()?.iter().map(|key| (text(key), list(key)));
                return Some(rows.filter(|row| Some(row.1.len() as u64) >= step[1]["length"].as_u64()).collect());
            }
            "delete" if list(&step[1]).is_empty() => return Some(json!(false)),
            "delete" => (Vec::new(), json!(true)),
            _ => ([list(&step[1]), vec![step[2].clone()]].concat(), step[2].clone()),
        };
        let key = text(&step[1]);
        let row = self.row(key);
        if row.is_locked && !running.written.contains_key(key) || row.versions.last().is_some_and(|it| it.0 > time) {
            return None;
        }
        row.is_locked = true;
        running.written.insert(key.to_owned(), written);
        Some(answer)
    }
}
