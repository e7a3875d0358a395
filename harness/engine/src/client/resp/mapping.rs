//! A client for operations, which translates them into commands.

use super::{Command, Reply, RespAnswer, RespClient};
use crate::{
    client::{Answer, Client, ClientSpec, HostNames},
    future::BoxFuture,
    history::Invocation,
    outcome::Completion,
};
use std::{sync::Arc, time::Duration};

/// Translates operations into commands, and replies into completions.
pub trait RespMapping: Send + Sync {
    /// Returns a command that a client sends first on each connection, if there is one.
    fn greeting(&self) -> Option<Command>;
    fn command(&self, operation: &Invocation) -> Command;
    /// Interprets a reply. It is never an error reply: [`crate::outcome`] interprets those.
    fn completion(&self, operation: &Invocation, reply: &Reply) -> Completion;
    /// Returns whether the server answers `ERR` only to requests that it has not executed. Otherwise, only known texts
    /// prove that.
    fn is_err_definite(&self) -> bool {
        false
    }
}

impl<M: RespMapping + ?Sized> RespMapping for Arc<M> {
    fn greeting(&self) -> Option<Command> {
        (**self).greeting()
    }

    fn command(&self, operation: &Invocation) -> Command {
        (**self).command(operation)
    }

    fn completion(&self, operation: &Invocation, reply: &Reply) -> Completion {
        (**self).completion(operation, reply)
    }
}

/// A [`RespClient`] with a mapping.
pub struct OperationClient {
    client: RespClient,
    mapping: Arc<dyn RespMapping>,
}

impl OperationClient {
    pub fn new(spec: ClientSpec, mapping: Arc<dyn RespMapping>) -> OperationClient {
        let client = RespClient::at_home(spec.nodes, spec.homes, spec.process, spec.concurrency);
        let client = if mapping.is_err_definite() { client } else { client.for_any_server() };
        OperationClient { client: client.with_greeting(mapping.greeting()), mapping }
    }

    #[doc(hidden)]
    pub fn with_host_names(self, host_names: HostNames) -> OperationClient {
        OperationClient { client: self.client.with_host_names(host_names), ..self }
    }

    /// Sends a command that is no operation.
    pub(super) async fn ask(&mut self, command: &Command, timeout: Duration) -> RespAnswer {
        self.client.call(command, timeout).await
    }

    /// Performs an operation with this command.
    pub(super) async fn perform(&mut self, command: &Command, operation: &Invocation, timeout: Duration) -> Answer {
        let RespAnswer { node, result } = self.ask(command, timeout).await;
        Answer::of(result.map(|reply| self.mapping.completion(operation, &reply)), operation, node)
    }
}

impl Client for OperationClient {
    fn call<'a>(&'a mut self, operation: &'a Invocation, timeout: Duration) -> BoxFuture<'a, Answer> {
        Box::pin(async move { self.perform(&self.mapping.command(operation), operation, timeout).await })
    }
}
