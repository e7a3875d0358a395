//! Describes the effect of a fault on a node.

use super::records::Records;
use crate::{
    fault_row::named,
    text::{at, listed},
};
use serde::Serialize;
use std::collections::BTreeSet;
use whitewater_engine::nemesis::{FaultKind, Need, Words};
use whitewater_model::history::{Effect, Fault, Link, Processes};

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
    /// The node that led when it began, if the fault names that node, but not all.
    pub leader: Option<String>,
}

impl FaultEffect {
    /// As [`FaultEffect::new`], and names the leader if the fault was aimed at it.
    pub(super) fn with_leader(records: &Records, fault: &Fault, node: Option<&str>) -> FaultEffect {
        let mut effect = FaultEffect::new(records, fault, node);
        if let Some((leader, _)) = fault.started.and_then(|start| records.leader(start.saturating_sub(1)))
            && fault.nodes.len() < records.nodes.len()
        {
            effect.leader = fault.nodes.iter().find(|node| *node == leader).cloned();
        }
        effect
    }

    pub fn new(records: &Records, fault: &Fault, node: Option<&str>) -> FaultEffect {
        let effect = match node {
            Some(node) if hits(fault, node) => Some(on_node(records, fault, node)),
            _ => None,
        };
        let Fault { id, started, healed, .. } = *fault;
        FaultEffect { id, nemesis: fault.nemesis.clone(), fault: named(fault), started, healed, effect, leader: None }
    }
}

fn on_node(records: &Records, fault: &Fault, node: &str) -> String {
    if !fault.links_cut.is_empty() {
        return deed(records, fault, Some(node));
    }
    let period = (fault.started.unwrap_or(0), fault.healed.unwrap_or(u64::MAX));
    let effect = on_nodes(fault, node);
    match records.life(node).restarts(period)[..] {
        [restart, ..] if kills(fault, node) => format!("{effect}; {node} restarted at {}", at(restart)),
        _ => effect,
    }
}

fn links(fault: &Fault) -> &[Link] {
    if fault.links_cut.is_empty() { &fault.links } else { &fault.links_cut }
}

fn touches(link: &Link, node: &str) -> bool {
    link.from == node || link.to == node
}

/// Returns the nodes that a fault without links has hit.
pub fn victims(fault: &Fault) -> Vec<String> {
    if !fault.nodes_down.is_empty() {
        return fault.nodes_down.clone();
    }
    // Some faults count their effects for each node, such as the syncs that they have delayed.
    let counted = |node: &str| fault.evidence.of_node(node).reduce(u64::max);
    let has_counted = fault.nodes.iter().any(|node| counted(node) > Some(0));
    fault.nodes.iter().filter(|node| !has_counted || counted(node) != Some(0)).cloned().collect()
}

/// Returns whether a fault has stopped a node, or a measurement shows another effect.
pub fn has_effect(fault: &Fault) -> bool {
    match fault.evidence.effect {
        Effect::Installed => true,
        Effect::Indeterminate => !fault.nodes_down.is_empty(),
        Effect::Skipped => false,
    }
}

/// Returns whether a fault makes the calls on a disk slow or lets them fail.
pub fn is_of_disk(fault: &Fault) -> bool {
    FaultKind::of(fault).is_some_and(|kind| matches!(kind.needs, Need::Disk | Need::ServedDisk))
}

/// Returns whether a fault can make a disk lose changes.
pub fn loses_data(fault: &Fault) -> bool {
    is_of_disk(fault) || FaultKind::of(fault).is_some_and(|kind| kind.needs == Need::Power)
}

/// Returns whether a fault has hit a node or one of its links.
pub fn hits(fault: &Fault, node: &str) -> bool {
    match links(fault) {
        [] => victims(fault).iter().any(|victim| victim == node),
        links => links.iter().any(|link| touches(link, node)),
    }
}

/// Returns whether a fault has ended a process of the node.
pub fn kills(fault: &Fault, node: &str) -> bool {
    let ends_processes = match fault.processes() {
        Processes::Stopped => false,
        // These do not say which node is down, because that changes all the time.
        Processes::Restarted => true,
        _ => !fault.nodes_down.is_empty(),
    };
    ends_processes && hits(fault, node)
}

/// Returns what a fault did, such as `cut n3 off from n1 and n2`. A cut is told from the side that it isolates, which is
/// that of `node` if there is a choice.
pub fn deed(records: &Records, fault: &Fault, node: Option<&str>) -> String {
    let links = links(fault);
    if links.is_empty() {
        return on_nodes(fault, &listed(&victims(fault)));
    }
    let ends: BTreeSet<&str> = links.iter().flat_map(|link| [link.from.as_str(), link.to.as_str()]).collect();
    let node = node.filter(|node| ends.contains(node));
    let centres: Vec<&str> = ends.iter().copied().filter(|end| links.iter().all(|link| touches(link, end))).collect();
    let centre = node.filter(|node| centres.contains(node)).or(centres.first().copied());
    if fault.links_cut.is_empty() {
        let ends: Vec<String> = ends.into_iter().map(str::to_owned).collect();
        return match centre.or(node) {
            Some(node) => format!("disturbed the connections of {node}"),
            None => format!("disturbed connections between {}", listed(&ends)),
        };
    }
    let isolated: Vec<String> =
        ends.iter().filter(|end| records.isolates(fault, end)).map(|end| (*end).into()).collect();
    match centre.or(node.filter(|node| isolated.is_empty() || isolated.iter().any(|other| other == node))) {
        Some(node) => cut(links, node),
        None if isolated.is_empty() => {
            format!("cut {}", listed(&links.iter().map(Link::to_string).collect::<Vec<_>>()))
        }
        None => format!("cut {} off from a majority of the nodes", listed(&isolated)),
    }
}

fn cut(links: &[Link], node: &str) -> String {
    let peers = |ends: fn(&Link) -> (&String, &String)| -> Vec<String> {
        links.iter().map(ends).filter(|(end, _)| *end == node).map(|(_, peer)| peer.clone()).collect()
    };
    let (sent_to, heard_from) = (peers(|link| (&link.from, &link.to)), peers(|link| (&link.to, &link.from)));
    let (both, sent_to): (Vec<String>, Vec<String>) = sent_to.into_iter().partition(|peer| heard_from.contains(peer));
    let heard_from: Vec<String> = heard_from.into_iter().filter(|peer| !both.contains(peer)).collect();
    let parts = [
        (format!("cut {node} off from"), both),
        (format!("dropped the messages of {node} to"), sent_to),
        (format!("dropped the messages to {node} from"), heard_from),
    ];
    let parts = parts.iter().filter(|(_, peers)| !peers.is_empty());
    parts.map(|(what, peers)| format!("{what} {}", listed(peers))).collect::<Vec<_>>().join(", and ")
}

/// Returns what a fault without links did to the nodes with these names.
pub fn on_nodes(fault: &Fault, nodes: &str) -> String {
    let parameter = |name: &str| fault.parameters.get(name).and_then(|value| value.as_str());
    let processes =
        parameter("process").map_or(nodes.to_owned(), |process| format!("the process {process} of {nodes}"));
    let (is_shown, has_ended) = (fault.evidence.effect == Effect::Installed, !fault.nodes_down.is_empty());
    let words = match FaultKind::of(fault).map(|kind| kind.traits.words) {
        Some(Words::Down(words)) if has_ended => words,
        Some(Words::Damage(words)) if has_ended && is_shown => words,
        _ if has_ended => "killed {nodes}",
        Some(Words::Always(words)) => words,
        _ if !is_shown => return format!("was aimed at {nodes}"),
        Some(Words::Shown(words)) => words,
        _ => return format!("hit {nodes}"),
    };
    let with_parameters = fault.parameters.keys().fold(words.replace("{nodes}", &processes), |words, name| {
        words.replace(&format!("{{{name}}}"), parameter(name).unwrap_or_default())
    });
    with_parameters.replace("{name}", "an action")
}
