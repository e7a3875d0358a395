//! Commits, and the quorums that they and elections need.

use super::{COMMIT_QUORUM, COMMIT_RULE, SAFE_CHANGE};
use crate::raft_messages::{Index, Message, Nodes, Position, RaftMessages, Term, Voters, term::TermRecord};

impl RaftMessages {
    /// Returns the voters of a log that ends here, if all its entries are known.
    pub(super) fn voters_at(&self, last: Position) -> Option<Voters> {
        if last.term <= 0 {
            Some(Voters::of(self.cluster.founders))
        } else {
            self.entries.get(&last)?.voters.as_deref().copied()
        }
    }

    pub(in crate::raft_messages) fn may_have_changed(&self) -> bool {
        self.cluster.may_change_members || self.has_other_voters
    }

    /// Unknown voters are taken to be the founders. A founder that never took part in an election may have no vote.
    pub(super) fn is_quorum(&self, voters: Option<Voters>, agreed: Nodes) -> bool {
        let founders = Voters::of(self.cluster.founders);
        match voters.filter(|voters| *voters != founders) {
            Some(voters) => voters.has_quorum(agreed),
            None => {
                founders.has_quorum(agreed)
                    || self.electors != 0 && Voters::of(self.electors & founders.new).has_quorum(agreed)
            }
        }
    }

    pub(super) fn describe_voters(&self, voters: Option<Voters>) -> String {
        match voters.unwrap_or(Voters::of(self.cluster.founders)) {
            Voters { new, old: 0 } => format!("it needs a majority of {}", self.names(new)),
            Voters { new, old } => {
                format!("it needs a majority of {}, and one of {}", self.names(old), self.names(new))
            }
        }
    }

    /// Returns whether the leader of a term may have counted a quorum for its own entry with this index.
    fn has_counted(&self, term: Term, record: &TermRecord, index: Index) -> bool {
        let (agreed, voters) = (record.holders(index), self.voters_at(Position { term, index }));
        // The leader may already use a change that it has not sent yet.
        let after_change = || match voters {
            None => true,
            Some(Voters { new, old: 0 }) => {
                !self.cluster.is_cautious && 2 * (new & agreed).count_ones() >= new.count_ones()
            }
            Some(Voters { new, .. }) => {
                let joint = record.changes.iter().rfind(|joint| **joint <= index);
                Voters::of(new).has_quorum(agreed)
                    && joint.is_none_or(|joint| self.is_quorum(voters, record.holders(*joint)))
            }
        };
        self.is_quorum(voters, agreed) || self.may_have_changed() && after_change()
    }

    fn may_commit_in(&self, term: Term, record: &TermRecord, index: Index) -> bool {
        let own = index.max(record.first_own(term));
        let later = record.changes.iter().copied().filter(|change| *change > own);
        record.leader.is_some() && [own].into_iter().chain(later).any(|index| self.has_counted(term, record, index))
    }

    /// Returns whether any leader may have committed an index, even if it has told no one.
    pub(super) fn may_be_committed(&self, index: Index) -> bool {
        // Section 5.4.2 allows this for an entry of any term.
        let is_everywhere =
            |record: &TermRecord| self.cluster.founders & !record.holders(index) == 0 && !self.cluster.is_cautious;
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
        let (agreed, voters) = (record.holders(index), self.voters_at(record.at_least(index)));
        self.counts.commits += 1;
        self.counts.assumed_quorums += u64::from(voters.is_none());
        if self.may_commit_in(term, record, index) || self.may_be_committed(index) {
            let is_last = index >= record.first_own(term) && record.changes.last().is_none_or(|last| *last <= index);
            let is_single = voters.is_some_and(|voters| voters.old == 0) && self.may_have_changed();
            self.counts.unsent_changes += u64::from(is_last && is_single && !self.is_quorum(voters, agreed));
            let is_needed = self.is_quorum(voters, agreed) && !self.is_quorum(voters, agreed & !(1 << message.from));
            if is_needed && record.at_least(index).term == term && !self.may_have_changed() {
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
        self.accuse_of_quorum(rule, voters.is_none() || !self.may_have_changed(), summary, proof);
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
