//! Follows a timeline, to know the node of each process and the two ends of each connection.

use super::{Action, Event, Flow, FlowId};
use crate::net::Subnet;
use std::{collections::BTreeMap, net::IpAddr};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Party {
    /// Whitewater itself, and all programs that run on no node.
    #[default]
    Clients,
    /// The position among the nodes.
    Node(usize),
}

impl Party {
    pub const CLIENTS: &str = "client";
}

#[derive(Clone, Default)]
struct Process {
    party: Party,
    name: String,
    parent: Option<u32>,
}

#[derive(Default)]
pub struct Parties {
    nodes: Vec<String>,
    processes: BTreeMap<u32, Process>,
    hosts: BTreeMap<IpAddr, Party>,
    senders: BTreeMap<FlowId, Party>,
    relays: BTreeMap<FlowId, FlowId>,
}

impl Parties {
    pub fn new(nodes: Vec<String>) -> Parties {
        Parties { nodes, ..Parties::default() }
    }

    pub fn observe(&mut self, Event { process, action, .. }: &Event) {
        match action {
            Action::Fork { child } => {
                let copy = self.processes.get(process).cloned().unwrap_or_default();
                self.processes.insert(*child, Process { parent: Some(*process), ..copy });
            }
            Action::Execute { name, host, outputs } => {
                // The output of a node goes to its folder. A command has only the network of its node.
                let is_own = |node: &String| outputs.iter().any(|path| path.contains(&format!("/nodes/{node}/std")));
                let by_output = self.nodes.iter().position(is_own).map(Party::Node);
                self.hosts.extend(host.zip(by_output));
                let known = self.processes.entry(*process).or_default();
                known.party = by_output.or_else(|| self.hosts.get(&(*host)?).copied()).unwrap_or(known.party);
                known.name.clone_from(name);
            }
            Action::Open(flow) => _ = self.senders.insert(flow.id, self.of(*process)),
            Action::Relay([source, target]) => self.add_relay(*source, *target),
            _ => {}
        }
    }

    pub fn add_relay(&mut self, source: FlowId, target: FlowId) {
        self.relays.insert(source, target);
        self.relays.insert(target.reversed(), source.reversed());
    }

    pub fn of(&self, process: u32) -> Party {
        self.processes.get(&process).map(|known| known.party).unwrap_or_default()
    }

    pub fn name(&self, party: Party) -> &str {
        match party {
            Party::Clients => Party::CLIENTS,
            Party::Node(position) => &self.nodes[position],
        }
    }

    pub fn named(&self, node: &str) -> Option<Party> {
        self.nodes.iter().position(|name| name == node).map(Party::Node)
    }

    pub fn program(&self, process: u32) -> &str {
        self.processes.get(&process).map_or("", |known| &known.name)
    }

    pub fn descends_from(&self, process: u32, ancestor: u32) -> bool {
        let lineage = std::iter::successors(Some(process), |process| self.processes.get(process)?.parent);
        // An ID that is used again can make a cycle.
        lineage.take(self.processes.len() + 1).any(|process| process == ancestor)
    }

    /// Returns the flow on which these bytes arrive, behind a proxy if there is one.
    pub fn arrival(&self, flow: FlowId) -> FlowId {
        self.relays.get(&flow).copied().unwrap_or(flow)
    }

    /// Returns whether a flow goes from one host to another on a link that faults can hit.
    pub fn joins_hosts(&self, Flow { from, to, .. }: Flow) -> bool {
        let is_to_clients = matches!(to.ip(), IpAddr::V4(ip) if ip == Subnet(ip.octets()[1]).clients());
        from.ip() != to.ip() && (is_to_clients || self.hosts.contains_key(&to.ip()))
    }

    /// Returns whether a proxy sends on this flow.
    pub fn is_from_proxy(&self, flow: FlowId) -> bool {
        self.relays.contains_key(&flow.reversed())
    }

    /// Returns `None` if no process has accepted the connection so far, and its address is that of no node.
    pub fn receiver(&self, flow: Flow) -> Option<Party> {
        self.senders.get(&self.arrival(flow.id).reversed()).or_else(|| self.hosts.get(&flow.to.ip())).copied()
    }
}
