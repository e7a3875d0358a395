//! Asks the nodes for their status, and keeps the connections for the next time.

use super::{Cluster, POLL};
use crate::{
    future::{BoxFuture, within},
    lock, machine,
    system::{NodeStatus, StatusPoller},
};
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

/// The poller of each node since its last start. A request takes it out, and puts it back after a success.
pub(super) type Pollers = BTreeMap<String, Arc<Mutex<Option<Box<dyn StatusPoller>>>>>;

type Answer = BoxFuture<'static, io::Result<NodeStatus>>;

impl Cluster {
    /// Asks a node as a new client would, so the answer shows that the node is ready.
    pub(super) fn status(&self, client: SocketAddr) -> Answer {
        self.in_time(self.system.status(client, self.status_timeout()))
    }

    /// Asks a node with its poller, if the system has one.
    pub(super) fn poll_status(&self, node: &str) -> Answer {
        let address = self.control_address(node);
        let slot = Arc::clone(lock(&self.pollers).entry(node.to_owned()).or_default());
        let kept = lock(&slot).take();
        let Some(mut poller) = kept.or_else(|| self.system.capabilities().inspector.status_poller(address)) else {
            return self.status(address);
        };
        let limit = self.status_timeout();
        self.in_time(Box::pin(async move {
            let status = poller.poll(limit).await?;
            *lock(&slot) = Some(poller);
            Ok(status)
        }))
    }

    /// Returns the pause before a node is asked again that has not been ready since this time. In a simulation, the
    /// pauses grow, because the questions would take much of its CPU time. They grow fastest in the trial of a search.
    pub(super) fn poll_pause(&self, since: Instant) -> Duration {
        if !self.test.deterministic {
            return POLL;
        }
        let divisor = if self.test.is_cued() { 2 } else { 5 };
        ((self.now() - since) / divisor).clamp(POLL, 10 * POLL)
    }

    pub(super) fn forget_poller(&self, node: &str) {
        lock(&self.pollers).remove(node);
    }

    /// Enforces the limit for systems that do not observe it. The others have a better error.
    fn in_time(&self, answer: Answer) -> Answer {
        let answer = within(self.status_timeout() + POLL, answer);
        Box::pin(async move { answer.await.inspect_err(machine::note) })
    }
}
