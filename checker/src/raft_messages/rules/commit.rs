//! Commits, and the quorums that they need.

use super::{COMMIT_QUORUM, COMMIT_RULE, SAFE_CHANGE};
use crate::raft_messages::{
    Index, Message, Position, RaftMessages, Term, Voters,
    members::{Config, Membership},
    term::TermRecord,
};

impl RaftMessages {
    /// Returns whether the leader of a term may have counted a quorum for its own entry with this index.
    fn has_counted(&self, term: Term, record: &TermRecord, index: Index) -> bool {
        let members = self.membership_at(Position { term, index });
        self.has_known_quorum(record, index, members)
            || self.may_have_changed() && self.has_quorum_after_change(record, index, members.latest)
    }

    /// Returns whether an entry has a quorum of the voters in the leader's log, or of those that the leader may still use.
    fn has_known_quorum(&self, record: &TermRecord, index: Index, members: Membership) -> bool {
        let agreed = record.holders(index);
        let is_in_force = || {
            record.in_force.get(&members.index).is_some_and(|first| *first <= index)
                || record.leader.is_some_and(|first| self.knew_committed(first.from, first.term, members.index))
        };
        self.is_quorum(members.latest, agreed) || self.was_quorum(members, agreed) && !is_in_force()
    }

    /// The leader may already use a change that it has not sent yet.
    fn has_quorum_after_change(&self, record: &TermRecord, index: Index, config: Config) -> bool {
        let agreed = record.holders(index);
        let is_enough = |voters: Voters| {
            if voters.old == 0 {
                return !self.cluster.is_cautious && voters.has_half(agreed);
            }
            let joint = record.changes.iter().rfind(|joint| **joint <= index);
            Voters::of(voters.new).has_quorum(agreed)
                && joint.is_none_or(|joint| voters.has_quorum(record.holders(*joint)))
        };
        config == Config::Unknown || self.readings(config).any(is_enough)
    }

    fn may_commit_in(&self, term: Term, record: &TermRecord, index: Index) -> bool {
        let own = index.max(record.first_own(term));
        let later = record.changes.iter().copied().filter(|change| *change > own);
        record.leader.is_some() && [own].into_iter().chain(later).any(|index| self.has_counted(term, record, index))
    }

    /// Returns whether any leader may have committed an index, even if it has told no one.
    pub(super) fn may_be_committed(&self, index: Index) -> bool {
        // Section 5.4.2 allows this for an entry of any term.
        let is_everywhere = |record: &TermRecord| {
            let voters = self.voters(self.membership_at(record.at_least(index)).latest);
            voters.all() & !record.holders(index) == 0 && !self.cluster.is_cautious
        };
        // An earlier leader's unknown entries count only if this one has inherited them.
        let newest = self
            .terms
            .iter()
            .rfind(|(_, it)| it.base.is_some_and(|(base, _)| base.index < index))
            .map(|(term, _)| *term);
        let is_relevant = |term: Term| {
            Some(term) >= newest || self.entries.contains_key(&Position { term, index }) || !self.may_have_changed()
        };
        index <= self.committed
            || self
                .terms
                .iter()
                .rev()
                .any(|(term, it)| is_relevant(*term) && self.may_commit_in(*term, it, index) || is_everywhere(it))
    }

    pub(super) fn add_commit(&mut self, message: Message, index: Index) {
        let (term, record) = (message.term, self.term(message.term));
        let before = record.commit.map(|(before, _)| before);
        if before >= Some(index) {
            return;
        }
        record.commit = Some((index, message));
        if (before.unwrap_or(Index::MIN) + 1..=index).contains(&record.first_own(term)) {
            self.note_event(message, "a first commit");
        }
        Vec::from_iter(self.terms.range(term + 1..).map(|(later, _)| *later))
            .into_iter()
            .for_each(|it| self.check_completeness(it));
        if index > self.committed {
            self.check_commit(message, index);
            self.committed = index;
        }
    }

    fn check_commit(&mut self, message: Message, index: Index) {
        let (term, record) = (message.term, &self.terms[&message.term]);
        let agreed = record.holders(index);
        let members = self.membership_at(record.at_least(index));
        let voters = members.latest;
        let is_assumed = voters == Config::Unknown;
        self.counts.commits += 1;
        self.counts.assumed_quorums += u64::from(is_assumed);
        if self.may_commit_in(term, record, index) || self.may_be_committed(index) {
            let is_last = index >= record.first_own(term) && record.changes.last().is_none_or(|last| *last <= index);
            let is_single = !is_assumed && self.readings(voters).widest.old == 0 && self.may_have_changed();
            let is_by_half = is_last && is_single && !self.has_known_quorum(record, index, members);
            self.counts.unsent_changes += u64::from(is_by_half);
            let is_needed = self.is_quorum(voters, agreed) && !self.is_quorum(voters, agreed & !(1 << message.from));
            if is_needed && record.at_least(index).term == term && !self.may_have_changed() && self.binds(message, None)
            {
                self.term(term).counted = Some((index, message));
            }
            return;
        }
        let deed = format!("{} committed entry {index} in term {term}", self.name(message.from));
        let (rule, summary) = match self.is_quorum(voters, agreed) {
            true => (
                COMMIT_RULE,
                format!("{deed}; the entry is of an earlier term, and no majority had one of term {term}"),
            ),
            false => (
                COMMIT_QUORUM,
                format!("{deed}, but could count only {} for it; {}", self.names(agreed), self.describe_voters(voters)),
            ),
        };
        let answers = record.followers.values().filter_map(|follower| Some(follower.claimed?.1));
        let proof = Vec::from_iter(
            record.base.filter(|_| rule == COMMIT_RULE).map(|it| it.1).into_iter().chain(answers).chain([message]),
        );
        self.accuse_of_quorum(rule, is_assumed || !self.may_have_changed(), summary, proof);
    }

    pub(super) fn add_change(&mut self, position: Position, message: Message) {
        self.note_event(message, "a change of members");
        self.counts.changes += 1;
        let changes = &mut self.term(position.term).changes;
        changes.insert(changes.partition_point(|earlier| *earlier < position.index), position.index);
        let record = &self.terms[&position.term];
        if self.cluster.is_cautious
            && record.base.is_some()
            && !self.has_counted(position.term, record, record.first_own(position.term))
        {
            let summary = format!(
                "{} sent a change of the members, {position}, before a majority had an entry of that term",
                self.name(message.from)
            );
            self.accuse(SAFE_CHANGE, summary, record.leader.into_iter().chain([message]));
        }
    }
}
