//! The replies to `INFO`, `RAFT STATUS` and `RAFT CONFIG`.

use super::{
    arguments::read_mode_name,
    metrics::Metrics,
    status::NodeStatus,
    topology::{Topology, text},
};
use crate::{kv::Reply, raft::NodeId};
use bytes::Bytes;
use std::collections::BTreeSet;

/// The version of Redis that the replies correspond to. Clients choose the commands that they send by this version.
const REDIS_VERSION: &str = "7.0.0";

/// Returns the reply to `RAFT STATUS`, in which names and values alternate.
pub fn raft_status(own: NodeId, status: &NodeStatus, metrics: &Metrics) -> Reply {
    let fields = fields(own, status, metrics).into_iter();
    Reply::Array(fields.flat_map(|(field, value)| [text(field), text(value)]).collect())
}

/// Returns the reply to `RAFT CONFIG`: the name, the kind and the address of each member of the configuration in force.
/// The address is empty if the configuration has none.
pub fn raft_config(status: &NodeStatus) -> Reply {
    let configuration = &status.raft.configuration;
    let member = |id: NodeId| {
        let standing = match (configuration.voters.contains(&id), configuration.outgoing.contains(&id)) {
            (true, false) if configuration.is_joint() => "incoming voter",
            (true, _) => "voter",
            (false, true) => "outgoing voter",
            (false, false) => "learner",
        };
        let address = configuration.addresses.get(&id).cloned().unwrap_or_default();
        Reply::Array([id.to_string(), standing.to_owned(), address].map(text).into())
    };
    Reply::Array(configuration.members().into_iter().map(member).collect())
}

/// Returns the reply to `INFO` in the format of Redis. It contains the named sections, or all if none is named.
pub fn info(sections: &[Bytes], own: NodeId, status: &NodeStatus, topology: &Topology, metrics: &Metrics) -> Reply {
    let server = format!(
        "server:whitewater\r\nversion:{}\r\nredis_version:{REDIS_VERSION}\r\nredis_mode:cluster\r\nprocess_id:{}\r\n",
        env!("CARGO_PKG_VERSION"),
        std::process::id(),
    );
    let raft = fields(own, status, metrics).into_iter().map(|(field, value)| format!("raft_{field}:{value}\r\n"));
    let keyspace = match status.keys {
        // Client libraries recognise a list of values by its commas, so the line needs several values. Keys never
        // expire.
        Reply::Integer(keys) => format!("db0:keys={keys},expires=0,avg_ttl=0\r\nsessions:{}\r\n", status.sessions),
        _ => String::new(),
    };
    let all = [
        ("Server", server),
        ("Clients", format!("connected_clients:{}\r\n", metrics.clients())),
        ("Replication", topology.replication()),
        ("Raft", raft.collect()),
        ("Cluster", "cluster_enabled:1\r\n".to_owned()),
        ("Keyspace", keyspace),
    ];
    let is_wanted = |section: &str| {
        let is = |wanted: &Bytes| {
            [section, "all", "default", "everything"].iter().any(|name| wanted.eq_ignore_ascii_case(name.as_bytes()))
        };
        sections.is_empty() || sections.iter().any(is)
    };
    let wanted = all.iter().filter(|(section, _)| is_wanted(section));
    text(wanted.map(|(section, lines)| format!("# {section}\r\n{lines}")).collect::<Vec<_>>().join("\r\n"))
}

fn fields(own: NodeId, status: &NodeStatus, metrics: &Metrics) -> Vec<(&'static str, String)> {
    let raft = &status.raft;
    vec![
        ("id", own.to_string()),
        ("role", raft.role.name().to_owned()),
        ("term", raft.term.to_string()),
        ("leader", raft.leader.map(|leader| leader.to_string()).unwrap_or_default()),
        ("commit", raft.commit.to_string()),
        ("applied", status.applied.to_string()),
        ("last", raft.last.index.to_string()),
        ("last_term", raft.last.term.to_string()),
        ("first", status.first.to_string()),
        ("snapshot", raft.snapshot.to_string()),
        (
            "founded",
            if status.waiting_for.is_empty() {
                "yes".to_owned()
            } else {
                format!("waiting for {}", names(&status.waiting_for, ","))
            },
        ),
        ("voters", names(&raft.configuration.voters, ",")),
        ("outgoing", names(&raft.configuration.outgoing, ",")),
        ("learners", names(&raft.configuration.learners, ",")),
        ("reads", read_mode_name(status.reads).to_owned()),
        ("frames_rejected", metrics.frames_rejected.get().to_string()),
    ]
}

pub fn names(nodes: &BTreeSet<NodeId>, separator: &str) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(separator)
}
