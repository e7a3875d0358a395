//! Describes the effect of a fault on a node.

use crate::{fault_row::named, text::listed};
use harness::history::{Fault, Link};
use serde::Serialize;

/// A fault, and what it did to the node that a violation or a moment is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FaultEffect {
    /// The number of the fault in the schedule, from 0.
    pub id: u64,
    pub nemesis: String,
    /// A description, such as `partition halves: n1 n2 | n3`.
    pub fault: String,
    /// The time at which it took effect, in ns since the start of the run.
    pub started: Option<u64>,
    /// The time at which it was undone.
    pub healed: Option<u64>,
    /// The effect on the node, such as `cut n3 off from n1 and n2`. `None` if it hit only others.
    pub effect: Option<String>,
}

impl FaultEffect {
    pub fn new(fault: &Fault, node: Option<&str>) -> FaultEffect {
        FaultEffect {
            id: fault.id,
            nemesis: fault.nemesis.clone(),
            fault: named(fault),
            started: fault.started,
            healed: fault.healed,
            effect: node.and_then(|node| effect(fault, node)),
        }
    }
}

/// Returns what a fault did to a node, such as `cut n3 off from n1 and n2`, or `None` if it did not hit the node.
pub fn effect(fault: &Fault, node: &str) -> Option<String> {
    let is_node = |name: &String| name == node;
    if fault.nodes_down.iter().any(is_node) {
        let process = fault.parameters.get("process").and_then(|name| name.as_str());
        let node = process.map_or(node.to_owned(), |process| format!("the process {process} of {node}"));
        return Some(match fault.nemesis.as_str() {
            "pause" => format!("stopped {node}"),
            "power" => format!("cut the power of {node}"),
            "disk" | "file-damage" => format!("killed {node} and damaged its data"),
            _ => format!("killed {node}"),
        });
    }
    let sent_to = peers(&fault.links_cut, |link| (&link.from, &link.to), node);
    let heard_from = peers(&fault.links_cut, |link| (&link.to, &link.from), node);
    let both: Vec<String> = sent_to.iter().filter(|peer| heard_from.contains(peer)).cloned().collect();
    match (both.is_empty(), sent_to.is_empty(), heard_from.is_empty()) {
        (false, ..) => return Some(format!("cut {node} off from {}", listed(&both))),
        (_, false, _) => return Some(format!("dropped the messages of {node} to {}", listed(&sent_to))),
        (.., false) => return Some(format!("dropped the messages to {node} from {}", listed(&heard_from))),
        _ => {}
    }
    if fault.links.iter().any(|link| link.from == node || link.to == node) {
        return Some(format!("disturbed the connections of {node}"));
    }
    fault.nodes.iter().any(is_node).then(|| match (fault.nemesis.as_str(), fault.kind.as_str()) {
        ("membership", "transfer") => format!("made {node} the leader"),
        ("membership", _) => format!("removed {node} from the members"),
        ("action", _) => {
            let name = fault.parameters.get("name").and_then(|name| name.as_str());
            format!("ran {} at {node}", name.unwrap_or("an action"))
        }
        ("clock" | "disk", _) => format!("hit the {} of {node}", fault.nemesis),
        _ => format!("hit {node}"),
    })
}

/// Returns the other ends of the links that have `node` at the first end.
fn peers(links: &[Link], ends: fn(&Link) -> (&String, &String), node: &str) -> Vec<String> {
    links.iter().map(ends).filter(|(end, _)| *end == node).map(|(_, peer)| peer.clone()).collect()
}
