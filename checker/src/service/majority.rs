//! Determines when a majority of the nodes was up and connected.

use super::standstill::standstills;
use crate::{Record, history::Processes};
use std::collections::BTreeMap;

/// The maximum number of nodes for which majorities are enumerated: each node doubles the number of sets.
pub const NODES_MAX: usize = 16;

/// An interval during which a smallest possible majority of the nodes was up and connected in both directions without
/// interruption. `nodes` has a bit for each node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stretch {
    pub nodes: u32,
    pub from: u64,
    pub to: u64,
}

/// Returns the longest healthy intervals of each smallest majority. Larger sets are healthy only while all their
/// subsets are, so they need no check. While the machine stands still, no set is healthy.
pub fn healthy_stretches(record: &Record, from: u64, to: u64) -> Vec<Stretch> {
    let count = record.nodes.len();
    if count == 0 || count > NODES_MAX {
        return Vec::new();
    }
    let standstills = standstills(record);
    let edges = record.faults.iter().flat_map(|fault| [fault.started, fault.healed]).flatten();
    let edges = edges.chain(standstills.iter().flat_map(|(from, to)| [*from, *to]));
    let edges = edges.chain(record.stops.iter().flat_map(|(_, from, to)| [*from, *to]));
    let moments = crate::sort::distinct(edges.filter(|at| (from..to).contains(at)).chain([from, to]));
    let sets = smallest_sets(record);
    let mut stretches: Vec<Stretch> = Vec::new();
    let mut running: BTreeMap<u32, u64> = BTreeMap::new();
    for pair in moments.windows(2) {
        let (peers, is_still) =
            (peers(record, pair[0]), standstills.iter().any(|(from, to)| (*from..*to).contains(&pair[0])));
        for &set in &sets {
            let whole =
                !is_still && (0..count).filter(|node| set >> node & 1 == 1).all(|node| peers[node] & set == set);
            if whole {
                running.entry(set).or_insert(pair[0]);
            } else if let Some(since) = running.remove(&set) {
                stretches.push(Stretch { nodes: set, from: since, to: pair[0] });
            }
        }
    }
    stretches.extend(running.into_iter().map(|(nodes, from)| Stretch { nodes, from, to }));
    crate::sort::by_key(&mut stretches, |stretch| (stretch.from, stretch.to, stretch.nodes));
    stretches
}

/// Returns the smallest sets of nodes that are enough to serve, as bits.
fn smallest_sets(record: &Record) -> Vec<u32> {
    let all = [(record.nodes.clone(), record.nodes.len() / 2 + 1)];
    let bits = |group: &[String]| -> u32 {
        record.nodes.iter().enumerate().filter(|(_, node)| group.contains(node)).map(|(place, _)| 1 << place).sum()
    };
    let quorums = if record.quorums.is_empty() { &all } else { record.quorums.as_slice() };
    let quorums: Vec<(u32, usize)> = quorums.iter().map(|(group, needed)| (bits(group), *needed)).collect();
    let is_smallest = |set: &u32| quorums.iter().all(|(group, needed)| (set & group).count_ones() as usize == *needed);
    (1..1u32 << record.nodes.len()).filter(is_smallest).collect()
}

/// Returns, for each node, the nodes with which it can exchange messages just after `time`, including itself, as bits.
/// A node that is down has none.
fn peers(record: &Record, time: u64) -> Vec<u32> {
    let count = record.nodes.len();
    let position = |name: &String| record.nodes.iter().position(|node| node == name);
    let mut peers = vec![(1u32 << count) - 1; count];
    let stopped = record.stops.iter().filter(|(_, from, to)| (*from..*to).contains(&time));
    stopped.filter_map(|(node, ..)| position(node)).for_each(|node| peers[node] = 0);
    let faults = Vec::from_iter(record.faults.iter().filter(|fault| fault.is_in_force(time)));
    // One more member may need a greater majority. Two or more nodes are one by themselves, if nothing else disturbs them.
    if let [fault] = faults[..]
        && (fault.processes() == Processes::Replaced && fault.nodes.is_empty())
        && (count > 1 && record.quorums.is_empty() && !peers.contains(&0))
    {
        return peers;
    }
    for fault in faults {
        // A link fault lists the links on which no service can be demanded. Any other fault that stops no node, such as
        // a slow disk, may have the same effect. While it is in force, no service is demanded of the nodes that it
        // names, or of any node if it names none.
        let is_vague = fault.nodes_down.is_empty() && fault.links_cut.is_empty() && fault.links.is_empty();
        let down: Vec<usize> = match (is_vague, fault.nodes.is_empty() || fault.processes() == Processes::Held) {
            (true, true) => (0..count).collect(),
            (true, false) => fault.nodes.iter().filter_map(position).collect(),
            (false, _) => fault.nodes_down.iter().filter_map(position).collect(),
        };
        for node in down {
            peers[node] = 0;
        }
        for link in fault.links_cut.iter().chain(&fault.links_impaired) {
            if link.is_of_clients() {
                // A leader that clients cannot reach remains the leader.
                peers.fill(0);
            } else if let (Some(from), Some(to)) = (position(&link.from), position(&link.to)) {
                // If a link works in only one direction, the leader does not hear its followers, or they do not hear
                // the leader.
                peers[from] &= !(1 << to);
                peers[to] &= !(1 << from);
            }
        }
    }
    peers
}

/// Returns how much of `from..to` the intervals cover, in ns. They must be sorted by start.
pub fn covered(stretches: &[Stretch], from: u64, to: u64) -> u64 {
    let (mut sum, mut reached) = (0, from);
    for stretch in stretches {
        let begin = stretch.from.max(reached);
        let end = stretch.to.min(to);
        if end > begin {
            sum += end - begin;
            reached = end;
        }
    }
    sum
}
