//! The inputs of the driver, and the way in which connections send them.

use super::{membership::MembershipChange, replica::Answer, status::NodeStatus};
use crate::{
    kv::{Command, EncodedCommand, Query},
    raft::{Incarnation, Message, NodeId},
    transport::{Greeting, Introduction},
};
use tokio::sync::{mpsc, oneshot};

/// The number of inputs that may wait for the driver. Further inputs wait in the connections of clients and peers.
pub const INBOX_MAX: usize = 4096;

/// An event or a request that the driver processes.
#[derive(Debug)]
pub enum Input {
    /// A message from a peer with this data directory.
    Message(Message, Incarnation),
    /// An introduction from a founder with this data directory.
    Introduction(Introduction, Incarnation),
    /// A greeting from a peer that has just connected to this node.
    Greeting(Greeting),
    /// A client's command, which changes the state.
    Write(EncodedCommand, oneshot::Sender<Answer>),
    /// A client's linearizable read, which only the leader answers.
    Read(Query, oneshot::Sender<Answer>),
    /// A client's linearizable read that this node answers even if it is not the leader.
    ReadHere(Query, oneshot::Sender<Answer>),
    /// A client's read that this node answers from its present state, which may be out of date.
    StaleRead(Query, oneshot::Sender<Answer>),
    /// An operator's request to make a node the leader.
    Transfer(NodeId, oneshot::Sender<Answer>),
    /// An operator's request to change the membership.
    Change(MembershipChange, oneshot::Sender<Answer>),
    Status(oneshot::Sender<NodeStatus>),
}

/// A handle through which connections send inputs to the driver.
#[derive(Clone, Debug)]
pub struct Handle(mpsc::Sender<Input>);

impl Handle {
    pub fn new(inputs: mpsc::Sender<Input>) -> Handle {
        Handle(inputs)
    }

    /// Encodes a command, and sends it like [`Handle::ask`].
    pub async fn write(&self, command: Command) -> oneshot::Receiver<Answer> {
        self.ask(|answer| Input::Write((&command).into(), answer)).await
    }

    /// Sends an input to the driver. The answer arrives through the returned receiver, which fails only if the node is
    /// stopping.
    pub async fn ask<T>(&self, input: impl FnOnce(oneshot::Sender<T>) -> Input) -> oneshot::Receiver<T> {
        let (sender, receiver) = oneshot::channel();
        let _ = self.0.send(input(sender)).await;
        receiver
    }
}
