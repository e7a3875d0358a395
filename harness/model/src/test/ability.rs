//! The things that have to work again after the faults.

use serde::{Deserialize, Serialize};
use std::fmt;

/// Files store the names of the variants and of their fields.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ability {
    /// Transactions that only read do not stand for those that write. Without a node, a success at any node counts.
    Operation { function: String, only_reads: bool, node: Option<String> },
    /// A client that stays subscribed to a stream of changes.
    Watcher { node: Option<String> },
    /// A file of `--commands`, or a test that it reports. It has a node if it runs on one.
    Command { name: String, test: Option<String>, node: Option<String> },
    /// The clients of the workload that take items from queues.
    Consumers,
    /// The health check of a node.
    Health { role: String, node: String },
    /// A fault that the system carries out itself: an action, or a change of the members.
    Request { nemesis: String, kind: String, action: Option<String> },
}

impl Ability {
    /// Returns its name in the identity of a finding. Accept files have it, so it must not change.
    pub fn key(&self) -> String {
        match self {
            Ability::Operation { function: name, .. } | Ability::Command { name, .. } => name.clone(),
            Ability::Watcher { .. } => "watcher".to_owned(),
            Ability::Consumers => "consumers".to_owned(),
            Ability::Health { role, .. } => format!("health of {role}"),
            Ability::Request { nemesis, action: Some(action), .. } => format!("{nemesis} {action}"),
            Ability::Request { nemesis, .. } => nemesis.clone(),
        }
    }

    /// Returns whether the other is this one, or this operation at one node.
    pub fn includes(&self, other: &Ability) -> bool {
        match (self, other) {
            (Ability::Operation { node: None, .. }, Ability::Operation { function, only_reads, .. }) => {
                *self == Ability::Operation { function: function.clone(), only_reads: *only_reads, node: None }
            }
            _ => self == other,
        }
    }
}

impl fmt::Display for Ability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ability::Operation { function, node: Some(node), .. } => write!(f, "the operation `{function}` at {node}"),
            Ability::Operation { function, .. } => write!(f, "the operation `{function}`"),
            Ability::Watcher { node: Some(node) } => write!(f, "the watcher at {node}"),
            Ability::Watcher { node: None } => f.write_str("a watcher"),
            Ability::Consumers => f.write_str("the delivery to the consumers of the workload"),
            Ability::Health { role, node } => write!(f, "the health check of {node} ({role})"),
            Ability::Request { action: Some(action), .. } => write!(f, "the action {action}"),
            Ability::Request { nemesis, kind, .. } => write!(f, "the change `{nemesis} {kind}`"),
            Ability::Command { name, test, node } => {
                if let Some(test) = test {
                    write!(f, "the test {test} of ")?;
                }
                match node {
                    Some(node) => write!(f, "{name} on {node}"),
                    None => f.write_str(name),
                }
            }
        }
    }
}
