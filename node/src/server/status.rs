//! The status of a node, from which the replies to `INFO` and `RAFT STATUS` and the metrics are made.

use super::{
    peers::Peers,
    replica::{Counts, Replica},
    topology::Other,
};
use crate::{
    kv::Reply,
    raft::{LogIndex, NodeId, ReadMode, Status},
    transport::LinkCounts,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

#[derive(Clone, Debug)]
pub struct NodeStatus {
    pub raft: Status,
    /// The founders whose confirmation this node waits for. Empty if the node takes part in the cluster.
    pub waiting_for: BTreeSet<NodeId>,
    /// The index of the last applied entry.
    pub applied: LogIndex,
    /// The index of the first entry that is still in memory.
    pub first: LogIndex,
    pub reads: ReadMode,
    /// The number of keys, as the reply to `DBSIZE`.
    pub keys: Reply,
    /// The number of open client sessions.
    pub sessions: usize,
    /// The other members of the cluster.
    pub others: BTreeMap<NodeId, Other>,
    /// The counts of messages to each peer.
    pub links: BTreeMap<NodeId, Arc<LinkCounts>>,
    pub counts: Counts,
}

impl NodeStatus {
    /// Returns the status of a node that takes part in its cluster.
    pub fn of<C>(own: NodeId, replica: &Replica<C>, peers: &Peers, reads: ReadMode) -> NodeStatus {
        let raft = replica.raft();
        let other = |id| {
            let matched = raft.matched(id).unwrap_or_default();
            (id, Other { address: peers.client_address(id), matched })
        };
        NodeStatus {
            raft: raft.status(),
            waiting_for: BTreeSet::new(),
            applied: replica.applied().index,
            first: raft.log().base().index.next(),
            reads,
            keys: Reply::count(replica.size().keys),
            sessions: replica.size().sessions,
            others: raft.configuration().members().into_iter().filter(|&id| id != own).map(other).collect(),
            links: peers.links().clone(),
            counts: replica.counts(),
        }
    }
}
