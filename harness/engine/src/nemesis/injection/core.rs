//! Chooses the core: the nodes that are healed at the end of a run with `leave_broken`, a majority that is up and
//! connected. The effects of the last faults on the other nodes remain, as in production, where a system has to serve
//! again before everything is repaired.
//!
//! Outside the core, nodes that a fault has killed or stopped stay so, links stay cut or slow, and wrong clocks and
//! disks stay wrong. Repeated actions, such as starving a node, end with the fault. Corruption ends too, because the
//! corrupted messages have to be counted. Membership changes stay, and the core is a majority of the nodes that vote by
//! then.

use super::run::NemesisContext;
use crate::{history::Link, lock, seed};
use rand::seq::SliceRandom;
use std::collections::BTreeSet;

impl NemesisContext<'_> {
    /// Returns whether the run is over and the remaining damage is to be left in place.
    pub fn leaves(&self) -> bool {
        self.cluster.test().leave_broken && self.is_over()
    }

    /// Returns whether the effect of a fault on this node is to be undone now. This is always so, except at the end of
    /// a run with `leave_broken`: then only spare nodes and the core are healed.
    pub fn mends(&self, node: &str) -> bool {
        !self.leaves() || self.cluster.spares().iter().chain(self.core()).any(|mended| mended == node)
    }

    /// Returns whether the effect of a fault on this link is to be undone now, which requires the same of both of its
    /// ends.
    pub fn mends_link(&self, link: &Link) -> bool {
        [&link.from, &link.to].into_iter().all(|end| end == Link::CLIENTS || self.mends(end))
    }

    /// Returns the core. It is chosen when the first fault asks for it, before any fault is undone, and prefers nodes
    /// that the last faults have not harmed.
    pub fn core(&self) -> &[String] {
        self.core.get_or_init(|| {
            let cut = self.cluster.links().links_cut();
            let harm = |node: &str| {
                u32::from(self.is_held_down(node)) * 100
                    + cut.iter().filter(|link| link.from == node || link.to == node).count() as u32
            };
            let test = self.cluster.test();
            let nodes: Vec<String> = self.cluster.nodes().iter().chain(self.cluster.spares()).cloned().collect();
            let needs = test.roles.first().map(|role| role.needs).unwrap_or_default();
            let quorum = |voters: BTreeSet<String>| (voters.iter().cloned().collect(), needs.of(voters.len()));
            let voters = lock(&self.voters).clone();
            let quorums: Vec<_> = voters.into_iter().map(quorum).chain(test.quorums().into_iter().skip(1)).collect();
            let core = choose(&nodes, &quorums, harm, test.seed);
            self.sink.core_chosen(&core);
            core
        })
    }

    /// Adds a set of voters that may be in force from now on, besides those already known.
    pub fn may_vote(&self, voters: BTreeSet<String>) {
        let mut known = lock(&self.voters);
        if !known.contains(&voters) {
            known.push(voters);
        }
    }

    /// Records the set of voters that a leader has reported, and discards all others.
    pub fn vote(&self, voters: BTreeSet<String>) {
        *lock(&self.voters) = vec![voters];
    }
}

/// Chooses the smallest set of nodes that contains the needed number of each group. Among several of that size, it
/// takes one with the least total harm; among equals, `random` decides.
///
/// # Panics
/// Panics if there are 20 nodes or more, because every subset of them is tried.
fn choose(nodes: &[String], quorums: &[(Vec<String>, usize)], harm: impl Fn(&str) -> u32, random: u64) -> Vec<String> {
    assert!(nodes.len() < 20, "every choice of {} nodes is weighed", nodes.len());
    let mut order = nodes.to_vec();
    order.shuffle(&mut seed::rng(random, "core"));
    let chosen = |choice: u32| {
        order.iter().enumerate().filter(move |(place, _)| (choice >> place) & 1 == 1).map(|(_, node)| node)
    };
    let is_enough = |choice: &u32| {
        quorums.iter().all(|(group, needed)| chosen(*choice).filter(|node| group.contains(node)).count() >= *needed)
    };
    let cost = |choice: &u32| (choice.count_ones(), chosen(*choice).map(|node| harm(node)).sum::<u32>());
    let best = (1..1_u32 << order.len()).filter(is_enough).min_by_key(cost);
    let mut core: Vec<String> = best.map_or_else(|| nodes.to_vec(), |best| chosen(best).cloned().collect());
    core.sort();
    core
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(numbers: impl IntoIterator<Item = u32>) -> Vec<String> {
        numbers.into_iter().map(|number| format!("n{number}")).collect()
    }

    #[test]
    fn the_core_is_a_majority_of_those_with_the_least_harm() {
        let nodes = names(1..=5);
        let choose = |hurt: &[&str], random| {
            choose(&nodes, &[(nodes.clone(), 3)], |node| u32::from(hurt.contains(&node)), random)
        };
        assert_eq!(choose(&["n1", "n4"], 7), ["n2", "n3", "n5"]);
        let most = choose(&["n1", "n2", "n4", "n5"], 7);
        assert!(most.len() == 3 && most.contains(&"n3".to_owned()), "{most:?}");
        let drawn: BTreeSet<Vec<String>> = (0..50).map(|random| choose(&[], random)).collect();
        assert!(drawn.len() > 5, "chance decides among equals");
    }

    #[test]
    fn the_core_is_a_majority_of_whoever_may_vote() {
        let nodes = names(1..=6);
        let sets = [names(1..=5), names(2..=5), names(2..=6)].map(|voters| (voters, 3));
        for random in 0..50 {
            let core = choose(&nodes, &sets, |node| u32::from(node == "n2"), random);
            for (voters, _) in &sets {
                let count = core.iter().filter(|node| voters.contains(*node)).count();
                assert!(2 * count > voters.len(), "{core:?} of {voters:?}");
            }
            assert_eq!(core, names(3..=5), "no other three are enough without the one that is harmed");
        }
        assert_eq!(choose(&names([1]), &[(names([1]), 1)], |_| 1, 7), ["n1"]);
    }
}
