//! Votes and leaders.

use super::{ELECTION_QUORUM, KEPT_ENTRIES, ONE_LEADER, ONE_VOTE, RESTRICTION, promise::deed};
use crate::raft_messages::{
    Body, Message, Node, Nodes, Position, RaftMessages, Term, VOTE, VOTE_REQUEST,
    members::{Config, Membership},
    requests::Request,
    term::Candidate,
};

impl RaftMessages {
    pub(in crate::raft_messages) fn add_vote_request(&mut self, message: Message, last: Position) {
        let Message { from, term, .. } = message;
        self.note_event(message, VOTE_REQUEST);
        self.note_request(message, None);
        self.note_electors(message, self.numbering.longest(last));
        let new = Candidate { request: message, last: Some(last), supporters: 0 };
        self.term(term).candidates.entry(from).or_insert(new).last.take_if(|known| *known != last);
        if !self.binds(message, None) {
            return;
        }
        if self.cluster.is_cautious {
            self.note_vote(message, from);
        }
        let last = self.numbering.longest(last);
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
        self.note_event(vote, VOTE);
        if !self.binds(vote, request.as_ref()) {
            return;
        }
        self.note_vote(vote, to);
        self.note_promise(vote, request);
        if let Some((last, (held, promise))) =
            last.map(|last| self.numbering.longest(last)).zip(self.held_before(from, term))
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
        if other != candidate {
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

    fn begin_leadership(&mut self, first: Message) {
        let is_first_leader = self.terms.values().all(|record| record.leader.is_none());
        self.term(first.term).leader = Some(first);
        self.note_base(first.term);
        if is_first_leader {
            self.begin_record(first);
        } else {
            self.check_election(first);
        }
    }

    /// Notes the log with which the leader of a term was elected, as far as the numbering is known.
    pub(in crate::raft_messages) fn note_base(&mut self, term: Term) {
        let numbering = self.numbering;
        let record = self.term(term);
        let candidate = record.leader.and_then(|first| record.candidates.get(&first.from));
        if let Some((last, request)) = candidate.and_then(|it| Some((it.last?, it.request))) {
            let base = numbering.longest(last);
            record.base = Some((base, request));
            record.base_doubt = base.index - numbering.shortest(last).index;
            if record.base_doubt == 0 {
                self.note_position(base, request);
            }
        }
        self.check_completeness(term);
    }

    /// Takes the first message of the first leader. The entries that it has from the start need no quorum.
    fn begin_record(&mut self, first: Message) {
        let record = &self.terms[&first.term];
        let has_supporters = record.candidates.get(&first.from).is_some_and(|it| it.supporters != 0);
        self.first_log = record.base.map(|(base, _)| base);
        if let Body::Append { prev: end, .. } | Body::Snapshot { last: end } = first.body {
            self.committed = self.first_log.unwrap_or(end).index;
        }
        if self.is_quorum(Config::Founders, self.supporters(first)) {
            return;
        }
        let doubt = format!("the record lacks the votes for the first leader, {}", self.name(first.from));
        if self.electors == 0 {
            self.suppose_founder(first, doubt);
        } else if has_supporters && !self.cluster.is_self_reported {
            self.check_election(first);
        } else {
            self.note_gap(doubt);
        }
    }

    /// Returns the nodes that may have voted for the sender of a leader's first message, which may be one of them.
    fn supporters(&self, first: Message) -> Nodes {
        let record = &self.terms[&first.term];
        let others = record.candidates.get(&first.from).map_or(0, |candidate| candidate.supporters);
        let has_own = record.votes.get(&first.from).is_none_or(|(_, vote)| !matches!(vote.body, Body::Vote { .. }));
        others | Nodes::from(has_own) << first.from
    }

    fn check_election(&mut self, first: Message) {
        let (leader, term) = (first.from, first.term);
        let agreed = self.supporters(first);
        let record = &self.terms[&term];
        // If messages of unknown kinds are all there is, they may be the requests.
        let may_miss_requests = self.electors == 0 && self.peers.iter().any(|peer| peer.has_got_unknown);
        if self.may_have_changed() && !record.candidates.contains_key(&leader) && !may_miss_requests {
            if !self.may_lead_alone(leader, term) {
                let summary = format!("{} led term {term} and asked for no vote, but was not alone", self.name(leader));
                self.accuse_of_quorum(ELECTION_QUORUM, false, summary, [first]);
            }
            return;
        }
        let members_without = |doubt| match record.base {
            Some((base, _)) => self.membership_at(Position { index: base.index - doubt, ..base }),
            None => Membership::UNKNOWN,
        };
        let [members, if_shorter] = [0, record.base_doubt].map(members_without);
        let is_assumed = members.latest == Config::Unknown;
        let is_elected = |members: Membership| {
            let may_lag = !self.knew_committed(leader, term, members.index);
            self.is_quorum(members.latest, agreed) || may_lag && self.was_quorum(members, agreed)
        };
        let is_right = is_elected(members) || if_shorter.latest != Config::Unknown && is_elected(if_shorter);
        let votes = record.votes.values().map(|(_, vote)| *vote).filter(|it| matches!(it.body, Body::Vote { .. }));
        let proof = Vec::from_iter(record.base.map(|(_, request)| request).into_iter().chain(votes).chain([first]));
        self.counts.assumed_quorums += u64::from(is_assumed);
        if !is_right {
            let with =
                if agreed == 0 { "no vote".to_owned() } else { format!("the votes of only {}", self.names(agreed)) };
            let needed = self.describe_voters(members.latest);
            let summary = format!("{} led term {term} with {with}; {needed}", self.name(leader));
            self.accuse_of_quorum(ELECTION_QUORUM, is_assumed, summary, proof);
        }
    }
}
