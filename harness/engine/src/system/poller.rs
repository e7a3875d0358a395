//! Repeated requests for the status of a node.

use super::{BoxFuture, NodeStatus};
use std::{io, time::Duration};

/// Asks one node for its status several times a second, with less work than [`System::status`](super::System::status). It
/// is replaced after an error, and when the node is started again.
#[doc(hidden)]
pub trait StatusPoller: Send {
    /// The caller ends the request after `limit`.
    fn poll(&mut self, limit: Duration) -> BoxFuture<'_, io::Result<NodeStatus>>;
}
