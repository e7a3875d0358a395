//! The logs that appends reveal.

use super::{APPEND_ONLY, COMPLETENESS, MATCHING};
use crate::raft_messages::{
    Body, Index, LogEntry, MemberChange, Message, Node, Position, RaftMessages, Term, Voters,
    members::Membership,
    requests::Key,
    term::{TermRecord, raise},
};
use std::sync::Arc;

pub(in crate::raft_messages) struct KnownEntry {
    content: Option<u64>,
    term_before: Option<Term>,
    pub members: Arc<Membership>,
    first: Arc<Message>,
}

impl RaftMessages {
    pub(in crate::raft_messages) fn add_replication(&mut self, message: Message, entries: &[LogEntry]) {
        let Message { from, to, term, .. } = message;
        self.learn_numbering(message, entries);
        let is_leader = self.note_leader(message);
        let (prev, end, commit) = match message.body {
            Body::Append { prev, count, commit } => {
                // Some heartbeats name no entry.
                if prev.index + count > 0 {
                    self.peers[to].asked = Some(prev.index);
                }
                (prev, prev.index + count, commit.map(|it| self.numbering.commit_index(it)))
            }
            Body::Snapshot { last } => {
                self.note_event(message, "a snapshot");
                (last, last.index, None)
            }
            _ => return,
        };
        let founders = MemberChange::To(Voters::of(self.cluster.founders));
        self.has_other_voters |= entries.iter().any(|entry| entry.change.is_some_and(|it| it != founders));
        let snapshot = matches!(message.body, Body::Snapshot { .. }).then_some((None, end));
        for (term, index) in entries.iter().map(|entry| entry.term).zip(prev.index + 1..).chain(snapshot) {
            let [least, greatest] =
                self.peers[to].given.entry(term).or_insert([term.map_or(Index::MIN, |_| index), index]);
            (*least, *greatest) = (index.min(*least), index.max(*greatest));
        }
        if !self.term(term).followers.contains_key(&to) {
            let inherited = self.committed_at(to, term).map(|(held, promise)| (held.index, promise));
            self.term(term).followers.entry(to).or_default().inherited = inherited;
        }
        let are_answers_numbered = self.are_answers_numbered;
        let may_have_changed = self.may_have_changed();
        let follower = self.term(term).followers.entry(to).or_default();
        if may_have_changed {
            follower.note_commit_sent(end, commit.unwrap_or(Index::MIN));
        }
        let has_new = !entries.is_empty() && follower.sent.is_none_or(|(sent, _)| sent < end);
        raise(&mut follower.sent, end, message);
        follower.least_end = Some(follower.least_end.map_or(end, |least| least.min(end)));
        let held = follower.held.into_iter().chain(follower.inherited).max_by_key(|(index, _)| *index);
        let held = held.filter(|_| is_leader);
        if !are_answers_numbered && follower.greatest_prev < Some(prev.index) {
            follower.greatest_prev = Some(prev.index);
            self.note_request_as(Key::Prev(term, prev.index), message, held);
        }
        self.note_request(message, held);
        if has_new && !are_answers_numbered {
            self.note_request_as(Key::End(term, end), message, None);
        }
        if !is_leader || self.is_deposed(from, term) {
            self.counts.changes += entries.iter().filter(|entry| entry.change.is_some()).count() as u64;
            return;
        }
        // Many heartbeats have a `prev` that means nothing.
        if !entries.is_empty() {
            self.add_entries(message, prev, entries);
        }
        commit.inspect(|commit| self.add_commit(message, *commit));
        self.term(term).note_addressed(to);
    }

    pub(in crate::raft_messages) fn add_heartbeat(&mut self, message: Message, commit: Option<Index>) {
        let is_leader = self.note_leader(message);
        if let Some(commit) = commit.filter(|_| is_leader && !self.is_deposed(message.from, message.term)) {
            self.add_commit(message, self.numbering.commit_index(commit));
        }
    }

    /// A thread of a deposed leader may still send, and read a log that the next leader has changed. That may be itself.
    pub(in crate::raft_messages) fn is_deposed(&self, leader: Node, term: Term) -> bool {
        let is_part = |later: &TermRecord| {
            later.followers.contains_key(&leader) || later.leader.is_some_and(|first| first.from == leader)
        };
        self.terms.range(term + 1..).any(|(_, later)| is_part(later))
    }

    fn add_entries(&mut self, message: Message, prev: Position, entries: &[LogEntry]) {
        self.note_position(prev, message);
        let mut members = self
            .entries
            .get(&prev)
            .map_or_else(|| Arc::new(self.membership_at(prev)), |known| Arc::clone(&known.members));
        let (mut term_before, first) = (Some(prev.term.max(0)), Arc::new(message));
        for (place, (index, entry)) in (prev.index + 1..).zip(entries).enumerate() {
            let term_before = std::mem::replace(&mut term_before, entry.term.map(|term| term.max(0)));
            if let Some(change) = entry.change {
                self.confirm_founder(*members, change, entry.term);
                self.counts.unknown_changes += u64::from(change == MemberChange::Unknown);
                members = Arc::new(self.after_change(*members, change, index));
            }
            let is_dummy = entry.term.is_some_and(|term| term <= 0);
            let lacks_content = entry.term.zip(entry.content).is_none() && entry.change.is_none();
            self.counts.entries_without_content += u64::from(lacks_content && !is_dummy);
            let Some(position) = entry.term.filter(|term| *term > 0).map(|term| Position { term, index }) else {
                continue;
            };
            if term_before != entry.term || entries.get(place + 1).is_none_or(|next| next.term != entry.term) {
                self.note_position(position, message);
            }
            // The term before the first entry of a log is a convention.
            let term_before = term_before.filter(|_| index > 1);
            let first = Arc::clone(&first);
            let new = KnownEntry { content: entry.content, term_before, members: Arc::clone(&members), first };
            if !self.note_entry(position, new) {
                members = Arc::clone(&self.entries[&position].members);
            } else if let Some(change) = entry.change {
                self.note_members(position, change, Arc::clone(&members));
                self.add_change(position, message);
            }
        }
    }

    /// A snapshot shows the voters even if no message has shown the entries before it.
    pub(in crate::raft_messages) fn add_voters_of_snapshot(
        &mut self,
        snapshot: Message,
        last: Position,
        voters: Voters,
    ) {
        let change = MemberChange::To(voters);
        self.has_other_voters |= voters != Voters::of(self.cluster.founders);
        self.confirm_founder(self.membership_at(last), change, Some(last.term));
        let members = Arc::new(self.after_change(Membership::UNKNOWN, change, last.index));
        if self.membership_at(last).unknowns() > members.unknowns() {
            self.note_entry(last, KnownEntry { content: None, term_before: None, members, first: Arc::new(snapshot) });
        }
    }

    /// Returns whether the entry is new.
    fn note_entry(&mut self, position: Position, new: KnownEntry) -> bool {
        let Some(known) = self.entries.get_mut(&position) else { return self.entries.insert(position, new).is_none() };
        if new.members.unknowns() < known.members.unknowns() {
            known.members = new.members;
        }
        let difference = match (known.content.zip(new.content), known.term_before.zip(new.term_before)) {
            (Some((one, other)), _) if one != other => "with two different contents".to_owned(),
            (_, Some((one, other))) if one != other => {
                format!("once after an entry of term {one}, and once after one of term {other}")
            }
            _ => return false,
        };
        let proof = [*known.first, *new.first];
        let rule = if proof[0].term == proof[1].term { APPEND_ONLY } else { MATCHING };
        self.accuse(
            rule,
            format!("{} sent {position} {difference}", self.names(1 << proof[0].from | 1 << proof[1].from)),
            proof,
        );
        false
    }

    /// Notes that the leader which has sent a message has this entry. Term 0 is that of an empty log, or of a dummy entry.
    pub(super) fn note_position(&mut self, position: Position, message: Message) {
        if position.term <= 0 || position.index <= 0 {
            return;
        }
        let (record, shown) = (self.term(message.term), (position.index, message));
        if let Some((other, earlier)) = record.conflict(position, Index::MAX) {
            let summary = format!(
                "{} showed both {other} and {position} in term {}, and no log can have both",
                self.name(message.from),
                message.term
            );
            return self.accuse(APPEND_ONLY, summary, [earlier, message]);
        }
        let is_new = !record.log.contains_key(&position.term);
        let [first, last] = record.log.entry(position.term).or_insert([shown; 2]);
        let may_conflict =
            is_new || position.index < first.0 || position.index > last.0 && position.term < message.term;
        if position.index < first.0 {
            *first = shown;
        } else if position.index > last.0 {
            *last = shown;
        }
        if may_conflict {
            self.check_completeness(message.term);
        }
    }

    /// Compares the log of a leader with the last commit of the earlier terms.
    pub(super) fn check_completeness(&mut self, term: Term) {
        let commits = self.terms.range(..term).filter_map(|(_, earlier)| Some((earlier.commit.as_ref()?, earlier)));
        let (record, Some((&(commit, announced), earlier))) = (&self.terms[&term], commits.max_by_key(|(it, _)| it.0))
        else {
            return;
        };
        let Some(first) = record.leader.filter(|_| !earlier.log.is_empty()) else { return };
        let mut known = record
            .log
            .iter()
            .flat_map(|(&term, ends)| ends.map(|(index, message)| (Position { term, index }, message)));
        let (lack, proof) = match known.find_map(|(own, message)| Some((own, message, earlier.conflict(own, commit)?)))
        {
            Some((own, message, (committed, sent))) => {
                (format!("{own}, so it lacks {committed}"), [sent, announced, message, first])
            }
            None => {
                let Some((base, request)) = record.base.filter(|(base, _)| base.index < commit) else { return };
                (
                    format!("a log that ended at entry {}, so it lacks entry {commit}", base.index),
                    [announced, request, first, first],
                )
            }
        };
        let summary = format!(
            "{} led term {term} with {lack}, which {} has committed in term {}",
            self.name(first.from),
            self.name(announced.from),
            announced.term
        );
        self.accuse(COMPLETENESS, summary, proof);
    }
}
