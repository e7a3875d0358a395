//! The phase before a new founder takes part in its cluster (`founding.rs`): it introduces itself to the other
//! founders, answers their introductions, and does nothing else.
//!
//! The founder repeats its question to each founder that has not confirmed it yet, because the network may lose
//! messages. A node that receives the question connects to the sender at once, so that nodes that are started at the
//! same time begin within milliseconds.

use super::{
    ServeError,
    founding::Founding,
    identity::Identity,
    info::names,
    input::Input,
    peers::Peers,
    replica::{Answer, Counts},
    status::NodeStatus,
};
use crate::{
    kv::{Query, Store},
    raft::{Configuration, EntryId, LogIndex, Message, NodeId, ReadMode, Role, Status, Term},
    transport::Introduction,
};
use std::{collections::BTreeMap, future::Future, pin::Pin, time::Duration};
use tokio::sync::mpsc;

/// The time between two introductions to the same founder.
const REPEAT: Duration = Duration::from_millis(20);

/// The reason why a founder stopped waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The founder may take part, and this is stored durably.
    Founded,
    /// The process was asked to stop.
    Stopped,
}

/// A founder that does not take part in its cluster yet.
pub struct WaitingFounder<'a> {
    founding: Founding,
    identity: &'a Identity,
    peers: &'a mut Peers,
    /// The first configuration of the cluster, whose members are the founders.
    configuration: &'a Configuration,
    reads: ReadMode,
}

impl<'a> WaitingFounder<'a> {
    /// Creates a founder that no other founder has confirmed yet.
    pub fn new(
        own: NodeId,
        identity: &'a Identity,
        peers: &'a mut Peers,
        configuration: &'a Configuration,
        reads: ReadMode,
    ) -> WaitingFounder<'a> {
        let founding = Founding::new(own, identity.stamp().get().incarnation, configuration.members());
        WaitingFounder { founding, identity, peers, configuration, reads }
    }

    /// Waits until the founder may take part, or until `stop` resolves.
    ///
    /// # Errors
    /// If the permission to take part cannot be stored durably.
    pub async fn wait(
        mut self,
        inbox: &mut mpsc::Receiver<Input>,
        mut stop: Pin<&mut impl Future<Output = ()>>,
    ) -> Result<End, ServeError> {
        self.peers.follow(self.configuration);
        let followed = self.identity.follow(self.configuration);
        debug_assert!(followed.is_ok(), "nothing is recorded of founders");
        tracing::info!(waiting_for = names(self.founding.missing(), ", "), "founding");
        let mut repeat = tokio::time::interval(REPEAT);
        while !self.founding.missing().is_empty() {
            tokio::select! {
                biased;
                () = &mut stop => return Ok(End::Stopped),
                Some(input) = inbox.recv() => self.take(input),
                _ = repeat.tick() => {
                    for to in self.founding.missing().clone() {
                        self.peers.introduce(to, &self.introduction(to), false);
                    }
                }
            }
        }
        self.identity.set_founded()?;
        tracing::info!("founded");
        Ok(End::Founded)
    }

    fn take(&mut self, input: Input) {
        match input {
            Input::Introduction(introduction, _) => {
                self.founding.hear(&introduction);
                tracing::debug!(by = %introduction.from, waiting_for = names(self.founding.missing(), ", "), "introduced");
                let Introduction { from, asks, .. } = introduction;
                if asks {
                    self.peers.introduce(from, &self.introduction(from), true);
                }
            }
            Input::Greeting(greeting) => self.peers.greeted(&greeting),
            // The sender takes part already, and treats this node like one that is down. By now a configuration may
            // have recorded this node's data directory, or another one for its name, so ask the sender. Members that
            // were added after the founding can be asked only now, because this node did not know them before.
            Input::Message(Message { from, .. }, _) => {
                let question = Introduction { asks: true, ..self.introduction(from) };
                self.peers.introduce(from, &question, true);
            }
            Input::Write(_, client)
            | Input::Read(_, client)
            | Input::ReadHere(_, client)
            | Input::StaleRead(_, client)
            | Input::Transfer(_, client)
            | Input::Change(_, client) => {
                let _ = client.send(Answer::NotFounded(names(self.founding.missing(), ", ")));
            }
            Input::Status(asker) => {
                let _ = asker.send(self.status());
            }
        }
    }

    /// Returns this node's introduction to another node, with what this node knows about the other one.
    fn introduction(&self, to: NodeId) -> Introduction {
        self.founding.introduction(to, self.identity.knows(to, self.configuration))
    }

    fn status(&self) -> NodeStatus {
        let store = Store::default();
        NodeStatus {
            raft: Status {
                role: Role::Follower,
                term: Term(0),
                leader: None,
                commit: LogIndex(0),
                last: EntryId::default(),
                snapshot: LogIndex(0),
                configuration: self.configuration.clone(),
            },
            waiting_for: self.founding.missing().clone(),
            applied: LogIndex(0),
            first: LogIndex(1),
            reads: self.reads,
            keys: store.query(&Query::Dbsize),
            sessions: store.size().sessions,
            others: BTreeMap::new(),
            links: self.peers.links().clone(),
            counts: Counts::default(),
        }
    }
}
