//! Random events in a cluster of replicas. Its clients increment and read one counter, and so can tell whether all of
//! them are answered once and with the truth.

use super::{super::Answer, *};
use rand::{RngExt, SeedableRng, rngs::Xoshiro256PlusPlus};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

struct Cluster {
    rng: Xoshiro256PlusPlus,
    now: u64,
    replicas: Vec<Replica<u64>>,
    /// The writes of each replica that are not durable yet.
    writes: Vec<VecDeque<u64>>,
    /// The batch of each replica that is not applied yet.
    batches: [Option<Box<Batch>>; 3],
    network: VecDeque<Message>,
    /// The replica that is cut off, if there is one with this number.
    cut_off: NodeId,
    clients: u64,
    /// The clients that wait, and the highest value that any client knew when the request was sent.
    waiting: BTreeMap<u64, i64>,
    /// The replies to increments.
    counted: BTreeSet<i64>,
    /// The number of requests with an unknown outcome.
    unknown: usize,
    /// The highest value that any client knows.
    known: i64,
}

impl Cluster {
    fn new(seed: u64, bugs: Bugs) -> Cluster {
        let replica = |id: NodeId| {
            let config = Config { id, seed: 3 * seed + id.0, bugs, ..three() };
            // With a low limit, followers are often far behind.
            let config = if seed % 3 == 2 { Config { committed_bytes_max: 100, ..config } } else { config };
            Replica::new(config, Start::default(), Store::default(), Schedule::new(u64::MAX, 0), Ticks(0))
        };
        Cluster {
            rng: Xoshiro256PlusPlus::seed_from_u64(seed),
            now: 0,
            replicas: [N1, N2, N3].map(replica).into(),
            writes: vec![VecDeque::new(); 3],
            batches: Default::default(),
            network: VecDeque::new(),
            cut_off: NodeId(0),
            clients: 0,
            waiting: BTreeMap::new(),
            counted: BTreeSet::new(),
            unknown: 0,
            known: 0,
        }
    }

    fn step(&mut self) {
        let at = self.rng.random_range(0..3);
        match self.rng.random_range(0..100) {
            0..58 => self.deliver(),
            58..60 => self.apply(at),
            // A message arrives later than others.
            60 => self.network.rotate_left(self.network.len().min(1)),
            61..75 => self.persist(at),
            75..85 => self.tick(10),
            85 => self.cut_off = NodeId(self.rng.random_range(0..6)),
            86 => self.ask(|replica, client| replica.write(&slow_increment(), client), at),
            87..91 => self.ask(|replica, client| replica.write(&Command::Work(increment()), client), at),
            91..95 => self.ask(|replica, client| replica.read(counter(), client), at),
            95..99 => self.ask(|replica, client| replica.read_here(counter(), client), at),
            _ => self.ask(|replica, client| replica.transfer(NodeId(client % 3 + 1), client), at),
        }
        // Sometimes several inputs come before their effects.
        if self.rng.random_bool(0.7) {
            self.run(at);
        }
    }

    fn ask(&mut self, request: impl FnOnce(&mut Replica<u64>, u64), at: usize) {
        self.clients += 1;
        self.waiting.insert(self.clients, self.known);
        request(&mut self.replicas[at], self.clients);
    }

    fn deliver(&mut self) {
        let is_cut_off = |message: &Message| [message.from, message.to].contains(&self.cut_off);
        let Some(message) = self.network.pop_front().filter(|message| !is_cut_off(message)) else { return };
        let to = message.to.0 as usize - 1;
        self.replicas[to].step(message, Incarnation(0));
        self.run(to);
    }

    fn persist(&mut self, at: usize) {
        if let Some(number) = self.writes[at].pop_front() {
            self.replicas[at].persisted(number);
        }
    }

    fn apply(&mut self, at: usize) {
        if let Some(batch) = self.batches[at].take() {
            self.replicas[at].batch_applied(batch.apply());
        }
    }

    fn tick(&mut self, ticks: u64) {
        self.now += ticks;
        self.replicas.iter_mut().for_each(|replica| replica.tick(Ticks(self.now)));
    }

    fn run(&mut self, at: usize) {
        while let Some(effect) = self.replicas[at].next_effect() {
            match effect {
                Effect::Store(write) => self.writes[at].push_back(write.number),
                Effect::Send(messages) => self.network.extend(messages),
                Effect::Apply(batch) => self.batches[at] = Some(batch),
                Effect::Answer(client, answer) => self.check(client, answer),
                Effect::Redirect(client, _) => drop(self.waiting.remove(&client).expect("it waits")),
                _ => {}
            }
        }
    }

    fn check(&mut self, client: u64, answer: Answer) {
        if let Answer::Reply(Reply::Array(mut replies)) = answer {
            return self.check(client, Answer::Reply(replies.swap_remove(0)));
        }
        let known = self.waiting.remove(&client).expect("it waits");
        let value = match answer {
            Answer::Reply(Reply::Integer(value)) => {
                assert!(value > known && self.counted.insert(value), "another client has counted to {value} before");
                value
            }
            Answer::Reply(Reply::Bulk(value)) => std::str::from_utf8(&value).unwrap().parse().unwrap(),
            Answer::Reply(Reply::Nil) => 0,
            Answer::Unknown => return self.unknown += 1,
            _ => return,
        };
        assert!(value >= known, "a read returns {value}, and somebody has known {known} before");
        self.known = value.max(self.known);
    }

    /// Lets the cluster work without faults until all clients are answered, and checks the final value.
    fn recover(&mut self) {
        self.cut_off = NodeId(0);
        for _ in 0..5_000 {
            self.tick(1);
            for at in 0..3 {
                self.apply(at);
                while !self.writes[at].is_empty() {
                    self.persist(at);
                    self.run(at);
                }
                self.run(at);
            }
            (0..self.network.len()).for_each(|_| self.deliver());
        }
        assert_eq!(self.waiting, BTreeMap::new(), "everybody is answered");
        let leader = self.replicas.iter().find(|replica| replica.raft().role() == Role::Leader).expect("a leader");
        let count = match leader.store.query(&counter()) {
            Reply::Bulk(value) => std::str::from_utf8(&value).unwrap().parse().unwrap(),
            _ => 0,
        };
        let possible = self.counted.len()..=self.counted.len() + self.unknown;
        assert!(possible.contains(&count), "the counter is at {count}, and not in {possible:?}");
    }
}

/// Returns one increment in a transaction that is long enough for a batch.
fn slow_increment() -> Command {
    let mut operations = vec![Operation::Query(Query::Dbsize); 700];
    operations[0] = Operation::Change(Change::IncrBy { key: "n".into(), by: 1 });
    Transaction { watched: vec![], operations }.into()
}

fn run(seed: u64, bugs: Bugs) {
    let mut cluster = Cluster::new(seed, bugs);
    (0..5_000).for_each(|_| cluster.step());
    cluster.recover();
}

#[test]
fn every_client_is_answered_once_and_with_the_truth() {
    (0..50).for_each(|seed| run(seed, Bugs::NONE));
}

#[cfg(feature = "seeded-bugs")]
#[test]
fn clients_notice_seeded_bugs() {
    use crate::raft::Bug;
    for bug in [Bug::StaleRead, Bug::UnknownIsFailure, Bug::WrongWaiter] {
        let is_noticed = |seed| std::panic::catch_unwind(|| run(seed, Bugs::from_iter([bug]))).is_err();
        assert!((0..50).any(is_noticed), "{}", bug.name());
    }
}
