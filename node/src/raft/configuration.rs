//! Configurations of the cluster (section 6), and the majorities that decide in them.

use super::{
    quorum,
    types::{Incarnation, LogIndex, NodeId},
};
#[doc(hidden)]
pub use VoteResult as Outcome;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// The members of the cluster and their roles. A configuration is in force on a node as soon as it is in that node's
/// log, committed or not (section 6).
///
/// A *joint* configuration is the transition between two sets of voters. Elections and commits then need a majority of
/// the new voters and also a majority of the old ones, so that two disjoint majorities can never decide at the same
/// time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    /// The members with a vote. In a joint configuration, those after the change.
    pub voters: BTreeSet<NodeId>,
    /// In a joint configuration, the voters before the change; otherwise empty.
    pub outgoing: BTreeSet<NodeId>,
    /// The members that receive the log but have no vote. A learner that is also in `outgoing` has a vote as long as
    /// the configuration is joint.
    pub learners: BTreeSet<NodeId>,
    /// The addresses of members that were added. The core does not use them.
    pub addresses: BTreeMap<NodeId, String>,
    /// The numbers of the members' data directories, as far as they are recorded. A node that uses a member's name with
    /// another data directory is not that member. The core does not check this: the server does, before it passes a
    /// message on.
    pub incarnations: BTreeMap<NodeId, Incarnation>,
}

/// The state of a vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoteResult {
    /// A quorum agreed.
    Won,
    /// So many voters refused that no quorum can agree any more.
    Lost,
    /// The result depends on voters that have not answered.
    Open,
}

impl Configuration {
    /// Returns a configuration in which all the given nodes vote.
    pub fn of(voters: impl IntoIterator<Item = NodeId>) -> Configuration {
        Configuration { voters: voters.into_iter().collect(), ..Configuration::default() }
    }

    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns whether the node's vote counts, in either group of a joint configuration.
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.voters.contains(&id) || self.outgoing.contains(&id)
    }

    pub fn is_member(&self, id: NodeId) -> bool {
        self.is_voter(id) || self.learners.contains(&id)
    }

    /// Returns all voters, old and new, and all learners.
    pub fn members(&self) -> BTreeSet<NodeId> {
        self.voters.iter().chain(&self.outgoing).chain(&self.learners).copied().collect()
    }

    /// Returns whether both configurations have the same members, roles and addresses. Ignores the recorded data
    /// directories.
    pub fn agrees(&self, other: &Configuration) -> bool {
        let of = |it: &Configuration| Configuration { incarnations: BTreeMap::new(), ..it.clone() };
        of(self) == of(other)
    }

    /// Returns this configuration with an additional learner. A node that is already a member keeps its role, and gets
    /// the new address.
    pub fn with_learner(&self, id: NodeId, address: String) -> Configuration {
        let mut changed = self.clone();
        changed.addresses.insert(id, address);
        if !changed.is_voter(id) {
            changed.learners.insert(id);
        }
        changed
    }

    /// Returns this configuration with the member as a voter.
    pub fn promoted(&self, id: NodeId) -> Configuration {
        let mut changed = self.clone();
        changed.learners.remove(&id);
        changed.voters.insert(id);
        changed
    }

    /// Returns this configuration with the member as a learner.
    pub fn demoted(&self, id: NodeId) -> Configuration {
        let mut changed = self.clone();
        changed.voters.remove(&id);
        changed.learners.insert(id);
        changed
    }

    /// Returns this configuration without the member.
    pub fn without(&self, id: NodeId) -> Configuration {
        let mut changed = self.clone();
        changed.voters.remove(&id);
        changed.learners.remove(&id);
        changed.addresses.remove(&id);
        changed.incarnations.remove(&id);
        changed
    }

    /// Returns the first step from this configuration to `target`. It is joint if the voters differ, because a majority
    /// of the old voters and a majority of the new ones need not share a node.
    pub(super) fn towards(&self, target: &Configuration) -> Configuration {
        let mut step = target.clone();
        if self.voters != target.voters {
            step.outgoing = self.voters.clone();
            // Outgoing voters must be reachable until the change is complete.
            for (&id, address) in self.addresses.iter().filter(|(id, _)| step.outgoing.contains(id)) {
                step.addresses.entry(id).or_insert_with(|| address.clone());
            }
            // Their votes still count, but not those of a node that uses their name with an empty data directory.
            for (&id, &incarnation) in self.incarnations.iter().filter(|(id, _)| step.outgoing.contains(id)) {
                step.incarnations.entry(id).or_insert(incarnation);
            }
        }
        step
    }

    /// Returns the configuration that follows this joint one. A configuration that is not joint is returned unchanged.
    pub fn left(&self) -> Configuration {
        let mut next = self.clone();
        next.outgoing.clear();
        let members = next.members();
        next.addresses.retain(|id, _| members.contains(id));
        next.incarnations.retain(|id, _| members.contains(id));
        next
    }

    /// Returns the greatest value that a quorum has reached, given the value of each voter. A joint configuration needs
    /// a quorum in each of its two groups of voters. Returns `None` if there are no voters.
    pub fn reached<T: Ord + Copy>(&self, value: impl Fn(NodeId) -> T) -> Option<T> {
        let sides = [&self.voters, &self.outgoing].into_iter().filter(|side| !side.is_empty());
        sides.map(|side| quorum::reached(side.iter().map(|&id| value(id)))).min()
    }

    /// Returns the state of a vote, given the answers so far. Without voters, it is always open.
    pub fn tally(&self, vote: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
        // A refusal counts as -1, no answer as 0 and a vote as 1. The value that a quorum has reached is then the state
        // of the vote.
        match self.reached(|id| vote(id).map_or(0, |granted| if granted { 1 } else { -1 })) {
            Some(1) => VoteResult::Won,
            Some(-1) => VoteResult::Lost,
            _ => VoteResult::Open,
        }
    }
}

/// A configuration and its position in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Placed {
    pub index: LogIndex,
    pub configuration: Configuration,
}

/// The configurations of a log: the one that it began with, and those in its entries. The last one is in force.
#[derive(Clone, Debug)]
pub(super) struct Configurations {
    base: Placed,
    later: Vec<Placed>,
}

impl Configurations {
    pub fn new(base: Placed) -> Configurations {
        Configurations { base, later: Vec::new() }
    }

    /// Returns the configuration in force and its position.
    pub fn last(&self) -> &Placed {
        self.later.last().unwrap_or(&self.base)
    }

    /// Returns the configuration that was in force before the last one, unless the log was compacted up to the last
    /// one.
    pub fn before_last(&self) -> Option<&Configuration> {
        let before = self.later.len().checked_sub(1)?;
        Some(&before.checked_sub(1).map_or(&self.base, |before| &self.later[before]).configuration)
    }

    /// Returns the configuration that was in force when the log ended at `index`.
    pub fn at(&self, index: LogIndex) -> &Configuration {
        let known = self.later.partition_point(|placed| placed.index <= index);
        &known.checked_sub(1).map_or(&self.base, |last| &self.later[last]).configuration
    }

    /// Adds a configuration. Its position must be greater than all others.
    pub fn push(&mut self, placed: Placed) {
        self.later.push(placed);
    }

    /// Removes the configurations from a position on, together with the log. Returns whether another one is in force
    /// now.
    pub fn truncate(&mut self, from: LogIndex) -> bool {
        let before = self.later.len();
        self.later.retain(|placed| placed.index < from);
        self.later.len() < before
    }

    /// Removes all configurations up to a position except the last of them, when the log begins after that position.
    pub fn compact(&mut self, through: LogIndex) {
        let count = self.later.partition_point(|placed| placed.index <= through);
        if let Some(last) = self.later.drain(..count).next_back() {
            self.base = last;
        }
    }
}

impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        list(f, &self.voters)?;
        if self.is_joint() {
            f.write_str(" from ")?;
            list(f, &self.outgoing)?;
        }
        if !self.learners.is_empty() {
            f.write_str(", learners ")?;
            list(f, &self.learners)?;
        }
        Ok(())
    }
}

fn list(f: &mut fmt::Formatter<'_>, ids: &BTreeSet<NodeId>) -> fmt::Result {
    if ids.is_empty() {
        return f.write_str("nobody");
    }
    for (position, id) in ids.iter().enumerate() {
        write!(f, "{}{id}", if position == 0 { "" } else { " " })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn what_is_recorded_of_a_member_stays_until_it_goes() {
        let ids = [1, 2, 3, 4].map(NodeId);
        let mut three = Configuration::of(ids[..3].iter().copied());
        three.incarnations = ids[..3].iter().map(|&id| (id, Incarnation(id.0))).collect();
        let [n1, _, n3, n4] = ids;
        let known =
            |configuration: &Configuration| configuration.incarnations.keys().map(|id| id.0).collect::<Vec<_>>();
        let four = three.with_learner(n4, "there".to_owned());
        assert_eq!(known(&four), [1, 2, 3]);
        assert_eq!(known(&four.promoted(n4).demoted(n1)), [1, 2, 3]);
        assert_eq!(four.with_learner(n3, "there".to_owned()).incarnations, three.incarnations);
        // In a joint configuration, an outgoing voter still takes part in decisions.
        let joint = three.towards(&three.without(n3));
        assert_eq!((joint.is_joint(), known(&joint)), (true, vec![1, 2, 3]));
        assert_eq!(joint.left(), three.without(n3));
        assert_eq!(known(&joint.left()), [1, 2]);
        // If a removed node is added again, its data directory is not recorded yet.
        assert_eq!(known(&three.without(n3).with_learner(n3, "there".to_owned())), [1, 2]);
        let mut enrolled = four.clone();
        enrolled.incarnations.insert(n4, Incarnation(4));
        assert!(enrolled != four && enrolled.agrees(&four) && !enrolled.agrees(&three));
        assert!(!four.towards(&enrolled).is_joint());
    }

    /// A change of the log that affects its configurations.
    #[derive(Clone, Debug)]
    enum Step {
        /// Appends entries, the last of which is a configuration with `voters` voters.
        Push { entries: u64, voters: u64 },
        /// Truncates the log at a position, which is taken modulo the number of entries.
        Truncate { from: u64 },
        /// Removes the beginning of the log.
        Compact { through: u64 },
    }

    fn step() -> impl Strategy<Value = Step> {
        prop_oneof![
            3 => (1u64..4, 1u64..9).prop_map(|(entries, voters)| Step::Push { entries, voters }),
            1 => any::<u64>().prop_map(|from| Step::Truncate { from }),
            1 => any::<u64>().prop_map(|through| Step::Compact { through }),
        ]
    }

    fn placed(index: u64, voters: u64) -> Placed {
        Placed { index: LogIndex(index), configuration: Configuration::of((1..=voters).map(NodeId)) }
    }

    proptest! {
        /// Compares [`Configurations`] with a list of the configuration at each position of the log.
        #[test]
        fn configurations_agree_with_a_list(steps in prop::collection::vec(step(), 0..40)) {
            let mut configurations = Configurations::new(placed(0, 1));
            let mut list = vec![placed(0, 1)];
            let mut base = 0;
            for step in steps {
                let end = list.len() as u64;
                match step {
                    Step::Push { entries, voters } => {
                        (1..entries).for_each(|_| list.push(list[list.len() - 1].clone()));
                        let next = placed(list.len() as u64, voters);
                        configurations.push(next.clone());
                        list.push(next);
                    }
                    Step::Truncate { from } if base + 1 < end => {
                        let from = base + 1 + from % (end - base - 1);
                        let before = list[list.len() - 1].clone();
                        list.truncate(from as usize);
                        let is_changed = configurations.truncate(LogIndex(from));
                        prop_assert_eq!(is_changed, before != list[list.len() - 1]);
                    }
                    Step::Truncate { .. } => {}
                    Step::Compact { through } => {
                        base += through % (end - base);
                        configurations.compact(LogIndex(base));
                    }
                }
                let end = list.len() - 1;
                prop_assert_eq!(configurations.last(), &list[end]);
                for (at, placed) in (0..).zip(&list).skip(base as usize) {
                    prop_assert_eq!(configurations.at(LogIndex(at)), &placed.configuration);
                }
                let before = list.iter().rev().find(|placed| **placed != list[end] && list[end].index.0 > base);
                prop_assert_eq!(configurations.before_last(), before.map(|placed| &placed.configuration));
            }
        }
    }
}
