//! Derives the voters of an election or a commit from the entries that change the members.
//!
//! In the paper, a change of the members counts once it is in a node's log. In raft-rs and etcd/raft, it counts once the
//! node has applied it. Messages do not show that moment, so the voters before the last change of a log count too, until
//! the node is known to use the change. Still earlier voters never count: a leader makes no change before it has applied
//! the last one.

use super::{Edit, Index, MemberChange, Message, Node, Nodes, Position, RaftMessages, Term, Voters};
use std::sync::Arc;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Config {
    /// No entry has changed the voters.
    Founders,
    Known(Readings),
    Unknown,
}

/// The voters can be in doubt, because a founder that takes part in no election may have no vote.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Readings {
    /// The voters if all founders had a vote at first.
    pub widest: Voters,
    /// The voters if only the first electors had one.
    pub narrowest: Voters,
}

impl Readings {
    fn of(voters: Voters) -> Readings {
        Readings { widest: voters, narrowest: voters }
    }

    fn map(self, change: impl Fn(Voters) -> Voters) -> Readings {
        Readings { widest: change(self.widest), narrowest: change(self.narrowest) }
    }

    pub fn any(self, test: impl Fn(Voters) -> bool) -> bool {
        test(self.widest) || test(self.narrowest)
    }
}

/// The voters of a log that ends at some entry.
#[derive(Clone, Copy)]
pub(super) struct Membership {
    pub latest: Config,
    /// The voters before the last change, and the index of that change.
    pub before: Config,
    pub index: Index,
}

impl Membership {
    pub const FOUNDERS: Membership = Membership { latest: Config::Founders, before: Config::Founders, index: 0 };
    pub const UNKNOWN: Membership = Membership { latest: Config::Unknown, before: Config::Unknown, index: 0 };

    /// Returns how many of its configurations are unknown.
    pub fn unknowns(&self) -> usize {
        usize::from(self.latest == Config::Unknown) + usize::from(self.before == Config::Unknown)
    }
}

/// A first leader that has asked for no vote. Either it has founded the cluster alone, or the record lacks its election.
pub(super) struct Founder {
    pub first: Message,
    /// The gap in the record, until its log shows that it was alone.
    pub doubt: Option<String>,
}

fn edited(voters: Voters, edit: Edit) -> Voters {
    let new = voters.new & !edit.removed & !edit.learners | edit.voters;
    Voters { new, old: if edit.enters_joint { voters.new } else { 0 } }
}

impl RaftMessages {
    pub(super) fn may_have_changed(&self) -> bool {
        self.cluster.may_change_members || self.has_other_voters
    }

    /// Unknown voters are taken to be the founders. The verdict drops what follows from that if members may have changed.
    pub(super) fn readings(&self, config: Config) -> Readings {
        let founders = self.cluster.founders;
        match (config, self.first_electors & founders) {
            (Config::Known(readings), _) => readings,
            (_, 0) => Readings::of(Voters::of(founders)),
            (_, electors) => Readings { widest: Voters::of(founders), narrowest: Voters::of(electors) },
        }
    }

    pub(super) fn is_quorum(&self, config: Config, agreed: Nodes) -> bool {
        self.readings(config).any(|voters| voters.has_quorum(agreed))
    }

    /// Returns whether these nodes suffice for one that has not applied the last change.
    pub(super) fn was_quorum(&self, members: Membership, agreed: Nodes) -> bool {
        match (members.before, members.latest) {
            _ if self.cluster.is_cautious => false,
            (Config::Unknown, Config::Known(latest)) => latest.any(|voters| match voters.old {
                0 => voters.has_half(agreed),
                old => Voters::of(old).has_quorum(agreed),
            }),
            (before, _) => self.is_quorum(before, agreed),
        }
    }

    /// Returns the most likely reading.
    pub(super) fn voters(&self, config: Config) -> Voters {
        match config {
            Config::Known(readings) => readings.narrowest,
            Config::Founders | Config::Unknown => Voters::of(self.cluster.founders),
        }
    }

    pub(super) fn describe_voters(&self, config: Config) -> String {
        match self.voters(config) {
            Voters { new, old: 0 } => format!("it needs a majority of {}", self.names(new)),
            Voters { new, old } => {
                format!("it needs a majority of {}, and one of {}", self.names(old), self.names(new))
            }
        }
    }

    /// Returns the voters of a log that ends here.
    pub(super) fn membership_at(&self, last: Position) -> Membership {
        // The nodes have such entries from their start, so no message may ever show them.
        let is_initial = self.first_log.is_some_and(|end| last.term <= end.term && last.index <= end.index);
        match self.entries.get(&last) {
            Some(known) => *known.members,
            // `TermRecord::at_least` has this term for an entry that it does not know.
            None if last.term == Term::MIN => Membership::UNKNOWN,
            None if last.term <= 0 || is_initial => Membership::FOUNDERS,
            None => Membership::UNKNOWN,
        }
    }

    /// Returns the voters after a change with this index.
    pub(super) fn after_change(&self, members: Membership, change: MemberChange, index: Index) -> Membership {
        let before = (members.latest != Config::Unknown).then(|| self.readings(members.latest));
        let latest = match change {
            MemberChange::To(voters) => Some(Readings::of(voters)),
            MemberChange::Edit(edit) => {
                // raft-rs takes the vote from a voter that is added as a learner. An etcd server ignores that entry.
                let is_clear = |before: &Readings| edit.enters_joint || before.narrowest.new & edit.learners == 0;
                before.filter(is_clear).map(|before| before.map(|voters| edited(voters, edit)))
            }
            MemberChange::LeaveJoint => before.map(|before| before.map(|voters| Voters::of(voters.new))),
            MemberChange::Unknown => None,
        };
        Membership {
            latest: latest.filter(|it| it.narrowest.new != 0).map_or(Config::Unknown, Config::Known),
            before: before.map_or(Config::Unknown, Config::Known),
            index,
        }
    }

    /// Notes the nodes of a request for a vote.
    pub(super) fn note_electors(&mut self, request: Message, last: Position) {
        let both = 1 << request.from | 1 << request.to;
        self.electors |= both;
        if self.founder.is_none() && !matches!(self.membership_at(last).latest, Config::Known(_)) {
            self.first_electors |= both;
        }
    }

    /// Takes the first leader for the only voter, although only its log can prove that.
    pub(super) fn suppose_founder(&mut self, first: Message, doubt: String) {
        self.first_electors = 1 << first.from;
        self.founder = Some(Founder { first, doubt: Some(doubt) });
    }

    /// Ends the doubt about a lone founder if this change shows that it was alone, or had yet to add its first follower.
    /// `members` are those before the change.
    pub(super) fn confirm_founder(&mut self, members: Membership, change: MemberChange, term: Option<Term>) {
        let Some(founder) = self.founder.as_mut().filter(|founder| founder.doubt.is_some()) else { return };
        let leader: Nodes = 1 << founder.first.from;
        let follower: Nodes = 1 << founder.first.to;
        let is_proof = match change {
            MemberChange::To(Voters { new, old }) => {
                let is_first = !matches!(members.latest, Config::Known(_));
                is_first && (old == leader || old == 0 && [leader, leader | follower].contains(&new))
            }
            MemberChange::Edit(edit) => {
                let adds_follower = (edit.voters | edit.learners) & follower != 0;
                adds_follower && term == Some(founder.first.term) && self.counts.removals == 0
            }
            MemberChange::LeaveJoint | MemberChange::Unknown => false,
        };
        if is_proof {
            founder.doubt = None;
            self.has_other_voters = true;
        }
    }

    /// Notes who leaves and who joins with a change that is sent for the first time.
    pub(super) fn note_members(&mut self, position: Position, change: MemberChange, members: Arc<Membership>) {
        let before = self.readings(members.before).narrowest.all();
        let after = self.readings(members.latest).narrowest.all();
        let (left, joined) = match change {
            MemberChange::Edit(edit) => (edit.removed, edit.voters | edit.learners),
            MemberChange::Unknown => (0, 0),
            _ => (before & !after, after & !before),
        };
        self.counts.removals += u64::from(left != 0);
        self.changes.push((position, members));
        let record = self.term(position.term);
        let addressed = record.followers.keys().fold(0, |all: Nodes, node| all | 1 << node);
        record.newcomers = Some((position.index, after & !before & !addressed));
        // A removed node may return under its name, without its data. A record that shows the processes shows that too.
        for node in 0..self.cluster.nodes.len() {
            let (peer, bit) = (&mut self.peers[node], 1 << node);
            let is_concerned = left & bit != 0 || joined & bit != 0 && peer.is_removed;
            if is_concerned && peer.starts == 0 && !self.cluster.is_cautious {
                peer.is_removed = left & bit != 0;
                self.removed |= bit;
                self.forget_promises(node, 0);
            }
        }
    }

    /// Returns whether a node has stored that an index is committed, before a term. It then stands for no election until it
    /// has applied that entry.
    pub(super) fn knew_committed(&self, node: Node, term: Term, index: Index) -> bool {
        let earlier = self.terms.range(..term).filter_map(|(_, record)| record.followers.get(&node));
        earlier.filter_map(|follower| follower.stored_commit).any(|commit| commit >= index)
    }

    /// Returns whether a node may have been the only voter in an election. It may have removed another one, and not have
    /// sent that yet.
    pub(super) fn may_lead_alone(&self, node: Node, term: Term) -> bool {
        let commit = self.terms.range(..term).filter_map(|(_, record)| Some(record.commit?.0)).max();
        let positions = self.changes.iter().map(|(position, _)| *position);
        let Some(settled) = positions.filter(|position| Some(position.index) <= commit).max() else {
            let later = self.changes.iter().map(|(_, members)| members.latest);
            return later.chain([Config::Founders]).any(|config| self.may_be_half(config, node));
        };
        self.changes.iter().filter(|(position, _)| *position >= settled).any(|(position, members)| {
            let may_lag = !self.knew_committed(node, term, members.index);
            self.may_be_half(members.latest, node)
                || may_lag && self.was_quorum(**members, 1 << node)
                || self.may_be_replaced(*position, term) && self.may_be_half(members.before, node)
        })
    }

    /// Returns whether a leader before this term may have lacked an entry.
    fn may_be_replaced(&self, entry: Position, term: Term) -> bool {
        let mut between =
            self.terms.range(..term).filter(|(later, record)| **later > entry.term && record.leader.is_some());
        between.any(|(_, record)| record.base.is_none_or(|(base, _)| base < entry))
    }

    fn may_be_half(&self, config: Config, node: Node) -> bool {
        config == Config::Unknown || self.readings(config).any(|voters| voters.has_half(1 << node))
    }

    /// Returns whether a node has a vote, also after the changes that are not committed yet. Returns `None` if the messages
    /// do not show the voters.
    pub(super) fn is_voter(&self, node: Node) -> Option<bool> {
        if !self.may_have_changed() {
            return Some(self.electors >> node & 1 == 1);
        }
        let commits = self.terms.values().filter_map(|record| Some(record.at_least(record.commit?.0)));
        let commit = commits.max_by_key(|position| position.index).filter(|_| self.knows_changes())?;
        let pending = self.changes.iter().filter(|(position, _)| position.index > commit.index);
        let mut is_voter = true;
        for config in pending.map(|(_, members)| members.latest).chain([self.membership_at(commit).latest]) {
            if config == Config::Unknown {
                return None;
            }
            is_voter &= self.readings(config).narrowest.new >> node & 1 == 1;
        }
        Some(is_voter)
    }
}
