//! Finds the fault that lost an acknowledged write. The read that shows the loss may come many faults later.

use super::{effect::effect, records::Records};
use harness::{
    checker::WitnessOperation,
    history::{Fault, Operation, Outcome},
};
use serde_json::Value;
use std::cmp::Reverse;

/// A write that was acknowledged and later missing, with the fault that is likeliest to have lost it.
pub struct Loss<'a> {
    pub write: &'a WitnessOperation,
    /// The node that acknowledged it, if that is known.
    pub node: Option<&'a str>,
    pub fault: &'a Fault,
    /// Whether the fault was in force when the write was acknowledged. If not, the write vanished under it.
    pub is_at_write: bool,
}

/// Returns the loss that these operations show, if the one that ends last misses a write that had ended before it began.
pub fn find<'a>(records: &Records<'a>, operations: &'a [WitnessOperation]) -> Option<Loss<'a>> {
    let read = operations.iter().max_by_key(|operation| operation.end)?;
    let is_write = |write: &&WitnessOperation| {
        write.outcome == "ok"
            && write.end.is_some_and(|end| end < read.start)
            && records.operation(write).is_some_and(|write| !write.only_reads())
    };
    let write = operations.iter().filter(is_write).max_by_key(|write| write.end)?;
    let (acknowledged, missed) = (write.end?, read.end?);
    let last_seen = last_seen(records, records.operation(write)?, read.start).unwrap_or(acknowledged);

    let node = records.answered_by(write);
    let leader = records.last_leader(acknowledged).map(|(leader, _)| leader);
    let keepers: Vec<&str> = node.into_iter().chain(leader).collect();
    // If nothing is known of the nodes that had the write, it may have been any.
    let suspects = match keepers.is_empty() {
        true => records.nodes.iter().map(String::as_str).collect(),
        false => keepers.clone(),
    };
    let reader = records.answered_by(read);
    let rank = |fault: &Fault| {
        let (started, healed) = (fault.started.filter(|started| *started <= missed)?, fault.healed.unwrap_or(u64::MAX));
        let alone = Records { faults: std::slice::from_ref(fault), ..*records };
        let isolates = suspects.iter().any(|node| alone.isolating(node, (started, started)).is_some());
        let downs = |node: &str| fault.nemesis != "pause" && fault.nodes_down.iter().any(|down| down == node);
        let destroys = suspects.iter().copied().chain(reader).any(downs);
        let is_at_write = (started..=healed).contains(&acknowledged);
        let (rank, is_at_write) = match healed >= last_seen {
            true if is_at_write && isolates && !fault.links_cut.is_empty() => (4, true),
            true if destroys || isolates && !keepers.is_empty() => (3, false),
            // A replaced leader may go on serving for a while after the fault.
            false if is_at_write && isolates && !keepers.is_empty() => (2, true),
            true if isolates || suspects.iter().copied().chain(reader).any(|node| effect(fault, node).is_some()) => {
                (1, false)
            }
            _ => return None,
        };
        Some((rank, Reverse(started), is_at_write))
    };
    let ranked = records.felt().filter_map(|fault| Some((rank(fault)?, fault)));
    let ((.., is_at_write), fault) = ranked.max_by_key(|(rank, _)| *rank)?;
    Some(Loss { write, node, fault, is_at_write })
}

/// Returns the start of the last read before `until` that returned what a write has written.
fn last_seen(records: &Records, write: &Operation, until: u64) -> Option<u64> {
    let (key, argument) = (&write.input[0], &write.input[1]);
    let written = if write.f == "cas" { &argument[1] } else { argument };
    let shows = |value: &Value| value == written || value.as_array().is_some_and(|all| all.contains(written));
    let reads = records.operations.iter().filter(|read| read.outcome == Outcome::Ok && read.f == "read");
    let showing = reads.filter(|read| read.call_time < until && read.output[0] == *key && shows(&read.output[1]));
    showing.map(|read| read.call_time).max().filter(|time| Some(*time) > write.end_time)
}
