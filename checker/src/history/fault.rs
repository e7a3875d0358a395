//! The faults of a run and their effects.

use super::Processes;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, ops::RangeInclusive};

/// A fault: its targets, its duration, and the evidence that it took effect.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Fault {
    /// The number of the fault within the run, from 0, in the order of the plan.
    pub id: u64,
    /// The nemesis that injected it: `partition`, `kill`, `pause`, ...
    pub nemesis: String,
    /// The variety of the fault. For a partition it is the shape (`halves`, `one`, `leader`, ...).
    pub kind: String,
    /// A short description, suitable for a legend: `n1 n3 | n2 n4 n5`, `kill n2`.
    pub summary: String,
    /// How the targets were chosen: `leader`, `one`, `minority`, `majority`, `all`, ...
    pub target: String,
    /// The chosen nodes, such as `["n2"]`. For a fault of links, the nodes that it affects.
    pub nodes: Vec<String>,
    /// The chosen directed links.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<Link>,
    /// Nodes that cannot serve during the fault, because they are dead or stopped.
    #[serde(default)]
    pub nodes_down: Vec<String>,
    /// Read it with [`Fault::processes()`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processes: Option<Processes>,
    /// Directed links that carry no messages during the fault.
    #[serde(default)]
    pub links_cut: Vec<Link>,
    /// Directed links on which so many messages are delayed or lost during the fault that nodes that depend on them are
    /// not required to serve.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links_impaired: Vec<Link>,
    #[serde(default)]
    pub parameters: BTreeMap<String, serde_json::Value>,
    /// The planned start and end, in ns since the start of the run.
    pub planned: (u64, u64),
    /// The time at which the fault took effect; `None` if it never did.
    pub started: Option<u64>,
    /// The time at which the fault was completely undone; `None` if it never was. For a killed node, it is the time at
    /// which the node answered again.
    pub healed: Option<u64>,
    /// The evidence that the fault took effect.
    pub evidence: Evidence,
}

impl Fault {
    /// The name among the parameters of the message at which a fault has begun.
    #[doc(hidden)]
    pub const MESSAGE: &str = "message";
    /// The same for the call that the sender had open, by the name under which it reports its outcome.
    #[doc(hidden)]
    pub const OPEN_CALL: &str = "open_call";

    /// The target or shape of a fault whose plan has named the nodes or links.
    #[doc(hidden)]
    pub const NAMED: &str = "named";

    /// Returns when the fault began and ended, or `None` if it never began. One that was not healed ends at `u64::MAX`.
    pub(crate) fn period(&self) -> Option<(u64, u64)> {
        Some((self.started?, self.healed.unwrap_or(u64::MAX)))
    }

    /// Returns a sentence that names the faults in force during a period, or else the last one before it.
    pub fn around(faults: &[Fault], period: RangeInclusive<u64>) -> String {
        let name = |fault: &Fault| match fault.summary.starts_with(&fault.nemesis) {
            true => fault.summary.clone(),
            false => format!("{} {}", fault.nemesis, fault.summary),
        };
        let begun = || faults.iter().filter(|fault| fault.started.is_some_and(|start| start <= *period.end()));
        let in_force =
            Vec::from_iter(begun().filter(|it| it.healed.is_none_or(|end| end >= *period.start())).map(name));
        match begun().max_by_key(|fault| fault.healed) {
            None => "No fault had begun.".to_owned(),
            Some(last) if in_force.is_empty() => format!("No fault was in force; the last one was: {}.", name(last)),
            Some(_) => format!("Faults at that time: {}.", in_force.join("; ")),
        }
    }

    pub(crate) fn is_in_force(&self, time: u64) -> bool {
        self.period().is_some_and(|(from, to)| (from..to).contains(&time))
    }
}

/// A directed link between two nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Link {
    /// The name of the sender.
    pub from: String,
    /// The name of the receiver.
    pub to: String,
}

impl Link {
    /// The name of the end at which all clients are, and all commands that run on no node.
    #[doc(hidden)]
    pub const CLIENTS: &str = "clients";

    /// Returns the link from the clients to a node, and the one back.
    #[doc(hidden)]
    pub fn of_clients(node: &str) -> [Link; 2] {
        [(Link::CLIENTS, node), (node, Link::CLIENTS)].map(|(from, to)| Link { from: from.into(), to: to.into() })
    }

    #[doc(hidden)]
    pub fn is_of_clients(&self) -> bool {
        self.from == Link::CLIENTS || self.to == Link::CLIENTS
    }
}

/// Formats the link as `n1→n2`.
impl fmt::Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}→{}", self.from, self.to)
    }
}

/// The evidence that a fault took effect, or the reason why there is none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Evidence {
    pub effect: Effect,
    /// A short explanation: `1,204 messages dropped on 12 links`, `no leader was known`.
    pub note: String,
    /// The measurements behind the judgement: `messages_dropped`, `n1→n2 dropped`, ...
    #[serde(default)]
    pub numbers: BTreeMap<String, u64>,
}

impl Evidence {
    /// Returns the measurements of one node. Their keys begin with its name and a space.
    #[doc(hidden)]
    pub fn of_node(&self, node: &str) -> impl Iterator<Item = u64> {
        let is_own = move |key: &str| key.split_once(' ').is_some_and(|(name, _)| name == node);
        self.numbers.iter().filter(move |(key, _)| is_own(key)).map(|(_, number)| *number)
    }
}

/// Whether a fault took effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Effect {
    /// The fault took effect, and the measurements show it.
    Installed,
    /// The fault was not attempted. The note gives the reason.
    #[default]
    Skipped,
    /// The fault was attempted, but no measurement shows an effect.
    Indeterminate,
}
