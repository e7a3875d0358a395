//! Tests of the replica. They play its clock, disk, peers and clients.

mod apply;
mod chance;
mod membership;
mod order;
mod request;
mod session;
mod snapshot;

use super::{Batch, Effect, Replica};
use crate::{
    kv::{self, Change, Command, Operation, Query, Reply, Store, Transaction, Work},
    raft::{
        Body, Bugs, Config, Entry, EntryId, Incarnation, LogIndex, Message, NodeId, Payload, Role, Snapshot, Start,
        Statement, Term, Ticks, Version,
    },
    server::snapshot::Schedule,
};

const N1: NodeId = NodeId(1);
const N2: NodeId = NodeId(2);
const N3: NodeId = NodeId(3);

/// The replica n1. Its clients have names.
struct Node {
    replica: Replica<&'static str>,
    now: u64,
    /// Whether writes are durable only when the test calls [`Node::persist`]. Otherwise they are durable at once.
    has_slow_disk: bool,
    /// The number of the last write.
    written: u64,
    /// The last append to n2.
    append: Option<Message>,
    /// The last snapshot that the replica has asked for.
    snapshot: Option<(Snapshot, Box<kv::Snapshot>)>,
    /// The batch that waits for [`Node::apply`].
    batch: Option<Box<Batch>>,
}

impl Node {
    /// Starts a node with an empty disk.
    fn start(config: Config) -> Node {
        Node::restart(config, Start::default(), Store::default(), u64::MAX)
    }

    /// Starts a node that takes a snapshot after `snapshot_bytes` of log.
    fn restart(config: Config, start: Start, store: Store, snapshot_bytes: u64) -> Node {
        let replica = Replica::new(config, start, store, Schedule::new(snapshot_bytes, 0), Ticks(0));
        let mut node =
            Node { replica, now: 0, has_slow_disk: false, written: 0, append: None, snapshot: None, batch: None };
        node.run();
        node
    }

    /// Returns the only member of a cluster, which has become the leader.
    fn alone(mut self) -> Node {
        self.tick(self.replica.deadline().0);
        assert_eq!(self.replica.raft().role(), Role::Leader);
        self
    }

    /// Returns n1 as the leader of term 2 in a cluster of three. All members have its first entry.
    fn leader(bugs: Bugs) -> Node {
        let mut node = Node::start(Config { bugs, ..three() });
        node.hear(N2, 1, append(EntryId::default(), &[], 0));
        node.hear(N2, 1, Body::TimeoutNow);
        node.hear(N3, 2, Body::VoteResponse { granted: true });
        node.accept();
        node.hear(N3, 2, Body::AppendAccepted { matched: LogIndex(1), round: 0, statement: Default::default() });
        assert_eq!((node.replica.raft().role(), node.replica.applied()), (Role::Leader, id(1, 2)));
        node
    }

    /// Carries out all effects, and returns a line for each.
    fn run(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        while let Some(effect) = self.replica.next_effect() {
            tell(&effect, &mut lines);
            match effect {
                Effect::Store(write) => {
                    self.written = write.number;
                    if !self.has_slow_disk {
                        self.replica.persisted(write.number);
                    }
                }
                Effect::Send(messages) => {
                    let is_append = |message: &Message| message.to == N2 && matches!(message.body, Body::Append { .. });
                    self.append = messages.into_iter().rfind(is_append).or(self.append.take());
                }
                Effect::TakeSnapshot { last, configuration, state } => {
                    self.snapshot = Some((Snapshot { last, configuration }, state));
                }
                Effect::Apply(batch) => self.batch = Some(batch),
                _ => {}
            }
        }
        lines
    }

    /// Applies the batch, as another thread would.
    fn apply(&mut self) -> Vec<String> {
        self.replica.batch_applied(self.batch.take().expect("a batch waits").apply());
        self.run()
    }

    /// Reports the last write as durable.
    fn persist(&mut self) -> Vec<String> {
        self.replica.persisted(self.written);
        self.run()
    }

    fn tick(&mut self, ticks: u64) -> Vec<String> {
        self.now += ticks;
        self.replica.tick(Ticks(self.now));
        self.run()
    }

    fn hear(&mut self, from: NodeId, term: u64, body: Body) -> Vec<String> {
        self.replica.step(Message { from, to: N1, term: Term(term), body }, Incarnation(from.0));
        self.run()
    }

    /// Lets n2 accept the last append that it was sent.
    fn accept(&mut self) -> Vec<String> {
        let Some(Message { term, body: Body::Append { prev, entries, round, .. }, .. }) = self.append.take() else {
            panic!("nothing was sent to n2")
        };
        let matched = LogIndex(prev.index.0 + entries.len() as u64);
        let statement = Statement { version: Version::OWN, promise: 150, is_full: false };
        self.hear(N2, term.0, Body::AppendAccepted { matched, round, statement })
    }

    /// Sends an increment of the counter.
    fn increment(&mut self, client: &'static str) -> Vec<String> {
        self.replica.write(&Command::Work(increment()), client);
        self.run()
    }

    fn read(&mut self, client: &'static str) -> Vec<String> {
        self.replica.read(counter(), client);
        self.run()
    }

    /// Returns the value of the counter in the node's own state.
    fn counted(&self) -> Reply {
        self.replica.store.query(&counter())
    }
}

fn tell(effect: &Effect<&'static str>, lines: &mut Vec<String>) {
    let to = |message: &Message| {
        let body = format!("{:?}", message.body);
        format!("{} to {}", body.split(' ').next().unwrap_or_default(), message.to)
    };
    lines.push(match effect {
        Effect::Trace(_) => "trace".to_owned(),
        Effect::TraceApplied(index) => format!("trace applied {index}"),
        Effect::Follow(configuration) => format!("follow {configuration}"),
        Effect::ForgetOthers => "forget others".to_owned(),
        Effect::Send(messages) => return lines.extend(messages.iter().map(to)),
        Effect::Store(_) => "store".to_owned(),
        Effect::SendChunk(chunk) => format!("send chunk of {}", chunk.last),
        Effect::StoreChunk(chunk) => format!("store chunk of {}", chunk.last),
        Effect::TakeSnapshot { last, .. } => format!("take snapshot {last}"),
        Effect::Apply(_) => "apply".to_owned(),
        Effect::Installed { .. } => "installed".to_owned(),
        Effect::Free(_) => "free".to_owned(),
        Effect::Answer(client, answer) => format!("{client}: {answer:?}"),
        Effect::AnswerQueries(queries, _) => {
            format!("later: {}", queries.iter().map(|(_, client)| *client).collect::<String>())
        }
        Effect::Redirect(client, Some(leader)) => format!("{client}: ask {leader}"),
        Effect::Redirect(client, None) => format!("{client}: no leader is known"),
    });
}

/// Returns the settings of a member of a cluster of three.
fn three() -> Config {
    Config::new(N1, [N1, N2, N3])
}

fn id(index: u64, term: u64) -> EntryId {
    EntryId { term: Term(term), index: LogIndex(index) }
}

fn entry(id: EntryId, payload: Payload) -> Entry {
    Entry { id, payload }
}

fn append(prev: EntryId, entries: &[Entry], commit: u64) -> Body {
    Body::Append { prev, entries: entries.to_vec(), commit: LogIndex(commit), round: 0 }
}

fn increment() -> Work {
    Work::Change(Change::IncrBy { key: "n".into(), by: 1 })
}

/// Returns a transaction of increments.
fn increments(count: usize) -> Command {
    let operations = vec![Operation::Change(Change::IncrBy { key: "n".into(), by: 1 }); count];
    Transaction { watched: vec![], operations }.into()
}

fn counter() -> Query {
    Query::Get { key: "n".into() }
}
