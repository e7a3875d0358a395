//! Corruption: one bit of a message is flipped in transit. To undo the fault, the rule is removed. The evidence
//! consists of two numbers: how many messages the links corrupted, and how many the receivers report as rejected. They
//! must be equal, because the checksum of a node that accepts a corrupted message does not work.
//!
//! The count of a receiver is lost when its process ends, and messages that it has not read are lost when the
//! connection is reset. Such messages are unaccounted for, and are not held against any node. A difference that none of
//! this explains is reported as unexplained.
//!
//! A corrupted message ends its connection, so other messages in transit are lost as well. Links are impaired if more
//! than one message in a hundred is corrupted.

use super::*;
use crate::net::{LinkCounters, Rule};
use std::collections::BTreeMap;

/// Up to this probability, connections are re-established as fast as they end.
const IMPAIRS_ABOVE: f64 = 0.01;
/// How long receivers may take to read what has reached their kernels.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// The same limit if there would be an unexplained difference otherwise: the machine may be overloaded.
const LAST_TIMEOUT: Duration = Duration::from_secs(10);
const READ_POLL: Duration = Duration::from_millis(20);

/// The name of the evidence number that counts unexplained differences between corrupted and rejected messages.
pub(crate) const UNEXPLAINED: &str = "corruptions_unexplained";

pub(super) const FAMILY: Family = Family::of(&[&FaultKind {
    name: "corrupt",
    summary: "flip one bit in messages; the receivers have to reject them",
    needs: Need::Links,
    parameters: &[rule::probability(0.005, 0.1)],
    aims: Aims::Links(SHAPES),
    processes: Processes::Untouched,
    purposes: &[(Any, 1.0)],
    traits: Traits::NONE,
    inject: |context, planned, fault| Box::pin(inject(context, planned, fault)),
}]);

/// The counts for one receiver. Asking it takes time, in which another fault may corrupt messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Reading {
    /// The number of messages that were corrupted on the links to the node, before and after it was asked.
    corrupted: [u64; 2],
    /// The number of connections that were reset on these links.
    resets: u64,
    /// The node's process ID, and how many messages this process reports as rejected. `None` if the node does not
    /// answer. If the kernel rejects the messages, the ID is 0.
    rejected: Option<(u32, u64)>,
}

/// The comparison of corrupted and rejected messages for one receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Balance {
    rejected: u64,
    /// The number of messages whose fate is unknown, because a process or a connection has ended.
    unaccounted: u64,
    /// The remaining difference, whether messages are missing or too many were rejected.
    unexplained: u64,
}

impl Balance {
    fn of(before: Reading, after: Reading) -> Balance {
        let corrupted = after.corrupted[0] - before.corrupted[1];
        let (earlier, rejected) = match (before.rejected, after.rejected) {
            (Some((process, before)), Some((same, after))) if process == same => (before, after.saturating_sub(before)),
            _ => return Balance { rejected: 0, unaccounted: corrupted, unexplained: 0 },
        };
        let missing = corrupted.saturating_sub(rejected);
        let unaccounted = missing.min(after.resets - before.resets);
        // Messages of an earlier fault may have been in transit at the first reading.
        let surplus = rejected.saturating_sub(after.corrupted[1] - earlier.min(before.corrupted[0]));
        Balance { rejected, unaccounted, unexplained: missing - unaccounted + surplus }
    }

    fn is_settled(self) -> bool {
        self.unaccounted == 0 && self.unexplained == 0
    }
}

async fn inject(context: &NemesisContext<'_>, planned: &PlannedFault, fault: &mut Fault) {
    let network = context.cluster.links();
    let probability = planned.parameters.number("probability");
    let phrase = format!("corrupt {}", rule::percent(probability));
    let (impairs, before) = (probability > IMPAIRS_ABOVE, read(context).await);
    let Some((note, planned)) = rule::begin(context, planned, fault, &phrase, impairs).await else { return };
    let counters = network.all_counters();
    let rule = network.add_rule(&fault.links, Rule::Corrupt { probability });
    context.keep_in_force(&planned, fault).await;
    network.remove_rule(rule);
    fault.healed = Some(context.now());

    let balances = settle(context, &before).await;
    let felt = LinkEvidence { what: "messages", how: "corrupted", count: |link| link.messages_corrupted };
    rule::weigh(fault, &felt, &counters, &network.all_counters());
    let sum = |part: fn(&Balance) -> u64| balances.values().map(part).sum::<u64>();
    let (rejected, unaccounted) = (sum(|balance| balance.rejected), sum(|balance| balance.unaccounted));
    let unexplained = sum(|balance| balance.unexplained);
    let evidence = &mut fault.evidence;
    evidence.numbers.insert("messages_rejected".to_owned(), rejected);
    evidence.numbers.insert("corruptions_unaccounted".to_owned(), unaccounted);
    evidence.numbers.insert(UNEXPLAINED.to_owned(), unexplained);
    evidence.note += &format!(", {rejected} rejected by their receivers");
    if unaccounted > 0 {
        evidence.note += &format!(", {unaccounted} unknown since a receiver or its connection was gone");
    }
    for (node, balance) in balances.iter().filter(|(_, balance)| balance.unexplained > 0) {
        evidence.note += &format!("; at {node} the numbers differ by {}, which nothing explains", balance.unexplained);
    }
    evidence.note += &note;
}

/// Waits until the receivers have read all messages in transit, or until the time limit. Messages that are missing
/// after that count as missing.
async fn settle(context: &NemesisContext<'_>, before: &BTreeMap<String, Reading>) -> BTreeMap<String, Balance> {
    let start = context.cluster.now();
    loop {
        let after = read(context).await;
        // A node that existed only for a part of the time can be ignored: messages are corrupted only between the other
        // nodes.
        let both = before.iter().filter_map(|(node, before)| Some((node, *before, *after.get(node)?)));
        let balances = both.map(|(node, before, after)| (node.clone(), Balance::of(before, after)));
        let balances: BTreeMap<String, Balance> = balances.collect();
        let limit = if balances.values().all(|balance| balance.unexplained == 0) { READ_TIMEOUT } else { LAST_TIMEOUT };
        if balances.values().all(|balance| balance.is_settled()) || context.cluster.now() - start > limit {
            return balances;
        }
        context.cluster.sleep(READ_POLL).await;
    }
}

/// Returns the current counts for every node.
async fn read(context: &NemesisContext<'_>) -> BTreeMap<String, Reading> {
    let (cluster, first) = (context.cluster, context.cluster.links().all_counters());
    let statuses = cluster.statuses().await.into_iter();
    let reading = statuses.map(|(node, status)| {
        let said = || status.ok().and_then(|status| status.frames_rejected);
        // The kernel's count does not depend on the node's processes.
        let by_kernel = cluster.checksum_errors(&node).map(|errors| (0, errors));
        let last = cluster.links().all_counters();
        let sums = |count: fn(&LinkCounters) -> u64| {
            [&first, &last].map(|all| all.iter().filter(|(link, _)| link.to == node).map(|(_, it)| count(it)).sum())
        };
        let reading = Reading {
            corrupted: sums(|link| link.messages_corrupted),
            resets: sums(|link| link.resets)[0],
            rejected: by_kernel.or_else(|| cluster.pid(&node).zip(said())),
        };
        (node, reading)
    });
    reading.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn difference_is_excused_by_what_can_explain_it_and_by_nothing_else() {
        let before = Reading { corrupted: [5; 2], resets: 2, rejected: Some((77, 10)) };
        let balance = |corrupted, resets, rejected| {
            let Balance { rejected, unaccounted, unexplained } =
                Balance::of(before, Reading { corrupted: [corrupted; 2], resets, rejected });
            (rejected, unaccounted, unexplained)
        };
        assert_eq!(balance(8, 2, Some((77, 13))), (3, 0, 0), "as many as were corrupted");
        assert_eq!(balance(8, 2, Some((77, 12))), (2, 0, 1), "one was taken for a good one");
        assert_eq!(balance(8, 2, Some((77, 14))), (4, 0, 1), "one was rejected that nobody corrupted");
        assert_eq!(balance(8, 4, Some((77, 10))), (0, 2, 1), "two may have been lost with their connections");
        assert_eq!(balance(8, 2, Some((78, 1))), (0, 3, 0), "another process does not know what the first rejected");
        assert_eq!(balance(8, 2, None), (0, 3, 0), "who does not answer cannot be asked");
    }

    #[test]
    fn messages_of_another_fault_may_be_rejected_before_or_after_a_reading() {
        let reading = |corrupted, rejected| Reading { corrupted, resets: 0, rejected: Some((0, rejected)) };
        let unexplained = |before, after| Balance::of(before, after).unexplained;
        for first in 3..=6 {
            for last in 8..=9 {
                assert_eq!(unexplained(reading([5, 6], first), reading([8, 9], last)), 0, "{first} and {last}");
            }
        }
        assert_eq!(unexplained(reading([5, 6], 6), reading([8, 9], 7)), 1);
        assert_eq!(unexplained(reading([5, 6], 5), reading([8, 9], 10)), 1);
    }
}
