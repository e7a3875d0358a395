//! Votes and leaders.

use super::{ELECTION_QUORUM, KEPT_ENTRIES, ONE_LEADER, ONE_VOTE, RESTRICTION, acknowledgement::deed};
use crate::raft_messages::{
    Body, Message, Node, Numbering, Position, RaftMessages, requests::Request, term::Candidate,
};

impl RaftMessages {
    /// Returns the end of a candidate's log with the indices of appends.
    fn renumbered(&self, last: Position) -> Position {
        Position { index: last.index - self.numbering.unwrap_or_default().last, ..last }
    }

    pub(in crate::raft_messages) fn add_vote_request(&mut self, message: Message, last: Position) {
        let Message { from, to, term, .. } = message;
        self.note_event(message, "a vote request");
        self.note_request(message, None);
        self.electors |= 1 << from | 1 << to;
        let new = Candidate { request: message, last: Some(last), supporters: 0 };
        self.term(term).candidates.entry(from).or_insert(new).last.take_if(|known| *known != last);
        if self.cluster.is_cautious {
            self.note_vote(message, from);
        }
        let last = self.renumbered(last);
        if let Some((held, promise)) = self.held_before(from, term).filter(|(held, _)| last.index < held.index) {
            let (node, deed, earlier) = (self.name(from), deed(promise), promise.term);
            // The request may be older than the promise, and have waited for its connection.
            let summary = format!(
                "{node} {deed} entry {} in term {earlier}, but stood for term {term} with a log that ended at entry {}: \
                 it has lost entries, or has gone back to term {earlier}",
                held.index, last.index
            );
            self.accuse(KEPT_ENTRIES, summary, [promise, message]);
        }
    }

    pub(in crate::raft_messages) fn add_vote(&mut self, answer: Message, request: Option<Request>) {
        if matches!(answer.body, Body::Vote { is_granted: false } | Body::Refused { .. }) {
            return;
        }
        self.counts.votes += 1;
        let vote = Message { term: request.map_or(answer.term, |request| request.message.term), ..answer };
        let Message { from, to, term, .. } = vote;
        // An answer to an unknown request may be a pre-vote.
        let is_sure = answer.body != Body::Other && request.is_some() == answer.id.is_some();
        let Some(candidate) = self.term(term).candidates.get_mut(&to) else {
            if is_sure || self.cluster.is_self_reported {
                self.note_gap(format!("{} voted in term {term}, and no request for that is recorded", self.name(from)));
            }
            return;
        };
        candidate.supporters |= 1 << from;
        let (asked, last) = (Message { to: from, ..candidate.request }, candidate.last);
        if !is_sure {
            return;
        }
        let vote = Message { body: Body::Vote { is_granted: true }, ..vote };
        self.note_event(vote, "a vote");
        self.note_vote(vote, to);
        self.note_promise(vote, request);
        if let Some((last, (held, promise))) = last.map(|last| self.renumbered(last)).zip(self.held_before(from, term))
            && last < held
        {
            let (voter, candidate, deed, earlier) = (self.name(from), self.name(to), deed(promise), promise.term);
            let summary = format!(
                "{voter} {deed} {held} in term {earlier}, but voted in term {term} for {candidate}, whose log ends at {last}"
            );
            self.accuse(RESTRICTION, summary, [promise, request.map_or(asked, |it| it.message), vote]);
        }
    }

    fn note_vote(&mut self, vote: Message, candidate: Node) {
        let (other, first) = *self.term(vote.term).votes.entry(vote.from).or_insert((candidate, vote));
        if other != candidate && !self.peers[vote.from].is_excused {
            let [voter, one, other] = [vote.from, other, candidate].map(|node| self.name(node));
            self.accuse(
                ONE_VOTE,
                format!("{voter} voted for both {one} and {other} in term {}", vote.term),
                [first, vote],
            );
        }
    }

    /// Takes a message that only a leader sends. Returns whether its sender is the first leader of the term.
    pub(super) fn note_leader(&mut self, message: Message) -> bool {
        match self.term(message.term).leader {
            Some(first) if first.from == message.from => {}
            Some(first) => {
                let summary =
                    format!("{} and {} both led term {}", self.name(first.from), self.name(message.from), first.term);
                self.accuse(ONE_LEADER, summary, [first, message]);
                return false;
            }
            None => self.begin_leadership(message),
        }
        true
    }

    fn begin_leadership(&mut self, message: Message) {
        let (leader, term, is_first) = (message.from, message.term, self.numbering.is_none());
        let record = self.term(term);
        record.leader = Some(message);
        let candidate = record.candidates.get(&leader);
        let (asked, others) =
            (candidate.and_then(|it| Some((it.last?, it.request))), candidate.map_or(0, |it| it.supporters));
        let votes = Vec::from_iter(
            record.votes.values().map(|(_, vote)| *vote).filter(|it| matches!(it.body, Body::Vote { .. })),
        );
        let has_own = votes.iter().all(|vote| vote.from != leader) || self.peers[leader].is_excused;
        if is_first {
            self.learn_numbering(message, asked.map(|(last, _)| last));
        }
        let base = asked.map(|(last, request)| (self.renumbered(last), request));
        self.term(term).base = base;
        base.inspect(|(last, request)| self.note_position(*last, *request));
        self.check_completeness(term);
        let (agreed, voters) =
            (others | u128::from(has_own) << leader, base.and_then(|(last, _)| self.voters_at(last)));
        self.counts.assumed_quorums += u64::from(voters.is_none());
        if self.is_quorum(voters, agreed) {
            return;
        }
        if is_first && (others == 0 || self.cluster.is_self_reported) && self.counts.changes == 0 {
            return self.note_gap(format!("the record lacks the votes for the first leader, {}", self.name(leader)));
        }
        let with = if agreed == 0 { "no vote".to_owned() } else { format!("the votes of only {}", self.names(agreed)) };
        let summary = format!("{} led term {term} with {with}; {}", self.name(leader), self.describe_voters(voters));
        self.accuse_of_quorum(
            ELECTION_QUORUM,
            voters.is_none(),
            summary,
            base.map(|it| it.1).into_iter().chain(votes).chain([message]),
        );
    }

    /// The first leader shows how an empty log is numbered. The entries that it has from the start need no quorum.
    fn learn_numbering(&mut self, first: Message, last: Option<Position>) {
        let mut numbering = Numbering::default();
        if let Body::Append { prev, commit, count } = first.body {
            let offset = last.filter(|last| last.term.max(prev.term) <= 0).map(|last| last.index - prev.index);
            numbering.last = offset.unwrap_or(0);
            numbering.commit =
                (prev.term <= 0 && commit == Some(prev.index + 1) && (count == 0 || prev.index < 0)).into();
            self.committed = last.map_or(prev.index, |last| last.index - numbering.last.min(0));
        }
        self.numbering = Some(numbering);
    }
}
