//! The interface through which a nemesis cuts, resets and disturbs links. Each world implements it.

use super::{AnswerRule, ClientProxyCounters, Interception, LinkTable};
use simulator::message::Sample;
use std::ops::Deref;

/// The links between the nodes of a cluster, which are those of the [`LinkTable`], and the links between clients and
/// nodes.
pub trait Links: Deref<Target = LinkTable> + Send + Sync {
    /// Returns whether clients can be cut off from this node.
    fn can_cut_clients(&self, _node: &str) -> bool {
        true
    }

    /// Cuts clients off from these nodes, including existing connections. Cuts are counted, as in [`LinkTable::cut`].
    fn cut_clients(&self, nodes: &[String]);

    /// Removes one cut between clients and each of these nodes.
    fn restore_clients(&self, nodes: &[String]);

    /// Returns what the links between clients and these nodes have counted since the start.
    fn client_counters(&self, nodes: &[String]) -> ClientProxyCounters;

    /// Gives requests other answers. Only a switch can.
    #[doc(hidden)]
    fn intercept(&self, _rule: AnswerRule) -> Option<Interception> {
        None
    }

    /// Returns a sample of the requests that such rules have seen.
    #[doc(hidden)]
    fn seen_requests(&self) -> Sample {
        Sample::default()
    }
}
