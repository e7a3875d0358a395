//! True Acknowledgement: a follower acknowledges only entries that it has compared with the leader's. So
//!
//! 1. it acknowledges no entry beyond those that the leader has sent it, unless that entry may be committed;
//! 2. it accepts entries only after one that it can have.
//!
//! An answer does not always say how far it reaches, so each has two bounds. The *claim* is the most that a leader may
//! conclude from it, and justifies commits. The *promise* is the least that the follower has said, and `promise.rs` holds
//! it to that. In doubt the claim is greater and the promise smaller, so doubt accuses no node.

use super::TRUE_ACKNOWLEDGEMENT;
use crate::raft_messages::{
    Body, Index, Message, Node, Position, RaftMessages, Term,
    requests::{Key, Request},
    term::{Shown, raise},
};

/// An answer to an append or a snapshot that is no refusal.
#[derive(Clone, Copy)]
struct Acknowledgement {
    answer: Message,
    /// The request that it names.
    request: Option<Request>,
    /// The term of the leader that it answers.
    term: Term,
    /// The index that it names.
    matched: Option<Index>,
}

impl Acknowledgement {
    /// Returns the body of its request, unless two different ones had the same number.
    fn asked(&self) -> Option<Body> {
        self.request.filter(|request| !request.has_twin).map(|request| request.message.body)
    }

    /// Returns the index at which its request ends.
    fn end(&self) -> Option<Index> {
        match self.asked()? {
            Body::Append { prev, count, .. } => Some(prev.index + count),
            Body::Snapshot { last } => Some(last.index),
            _ => None,
        }
    }

    /// Returns the claim. `None` stands for all that the leader has sent.
    fn claim(&self) -> Option<Index> {
        self.end().max(self.matched)
    }

    fn promise(&self) -> Option<Index> {
        // A later term in an answer makes the leader step down, whatever else the answer says.
        if self.answer.body == Body::Other || self.answer.term > self.term {
            return None;
        }
        if self.answer.id.is_none() {
            return self.matched;
        }
        // Many followers accept a heartbeat or a part of a snapshot without a look at their log.
        let has_entries = matches!(self.asked(), Some(Body::Append { count: 1.., .. }));
        let end = self.end().filter(|_| has_entries)?;
        Some(end.min(self.matched.unwrap_or(end)))
    }

    /// Returns the answer as a proof shows it.
    fn up_to(&self, index: Index) -> Message {
        Message { term: self.term, body: Body::Accepted { matched: Some(index) }, ..self.answer }
    }
}

impl RaftMessages {
    pub(in crate::raft_messages) fn add_acknowledgement(&mut self, answer: Message, request: Option<Request>) {
        let term = request.map_or(answer.term, |request| request.message.term);
        let Some(follower) = self.terms.get(&term).and_then(|record| record.followers.get(&answer.from)) else {
            return;
        };
        let Some((sent, least_end)) = follower.sent.zip(follower.least_end) else { return };
        let matched = if let Body::Accepted { matched } = answer.body { matched } else { None };
        let mut acknowledgement = Acknowledgement { answer, request, term, matched };
        self.learn_style(&acknowledgement, least_end);
        if !self.check_index(&acknowledgement, sent) {
            acknowledgement.matched = None;
        }
        if !self.is_refusal_of_term(&acknowledgement) {
            // A claim may make an entry committed, so the promise is read without it.
            self.add_promise(&acknowledgement);
            self.add_claim(&acknowledgement, sent.0);
        }
    }

    /// Learns how these nodes answer. `least_end` is the least index at which an append to this follower has ended.
    fn learn_style(&mut self, acknowledgement: &Acknowledgement, least_end: Index) {
        let Acknowledgement { answer, matched, .. } = *acknowledgement;
        let is_success = answer.body != Body::Other;
        self.counts.acknowledgements += 1;
        self.counts.vague_acknowledgements += u64::from(is_success && answer.id.is_none() && matched.is_none());
        self.are_answers_numbered |= is_success && answer.id.is_some();
        // A length, or a next index, would exceed the end of the append.
        self.is_matched_an_index |= matched.is_some_and(|matched| matched <= least_end);
    }

    /// Checks part 1 of the rule. Returns whether the index in the answer can be true.
    fn check_index(&mut self, acknowledgement: &Acknowledgement, (sent, longest): Shown) -> bool {
        let Acknowledgement { answer, term, .. } = *acknowledgement;
        let Some(matched) = acknowledgement.matched else { return true };
        // A follower may answer with its own commit index.
        if matched <= sent || self.may_be_committed(matched) {
            return true;
        }
        // A leader that knows its request need not use the index.
        if answer.id.is_some() {
            return false;
        }
        let summary = format!(
            "{} acknowledged entry {matched} in term {term}, but {} had sent it nothing beyond entry {sent}",
            self.name(answer.from),
            self.name(longest.from)
        );
        let may_be_length = matched == sent + 1 && !self.is_matched_an_index;
        if may_be_length || self.counts.acknowledgements == 1 {
            self.note_gap(format!("`match_index` seems to have another meaning: {summary}"));
        } else {
            self.accuse(TRUE_ACKNOWLEDGEMENT, summary, [longest, answer]);
        }
        false
    }

    /// Returns whether the follower was in a later term before the request, and says so in its answer.
    fn is_refusal_of_term(&self, acknowledgement: &Acknowledgement) -> bool {
        let had_left = |request: Request| request.later_promise.is_some() && self.is_since_loss(&request);
        acknowledgement.answer.term > acknowledgement.term && acknowledgement.request.is_some_and(had_left)
    }

    fn add_claim(&mut self, acknowledgement: &Acknowledgement, sent: Index) {
        let Acknowledgement { answer, term, .. } = *acknowledgement;
        let claim = acknowledgement.claim();
        let shown = claim.filter(|_| answer.body != Body::Other).map_or(answer, |claim| acknowledgement.up_to(claim));
        raise(&mut self.term(term).followers.entry(answer.from).or_default().claimed, claim.unwrap_or(sent), shown);
    }

    fn add_promise(&mut self, acknowledgement: &Acknowledgement) {
        let Acknowledgement { answer, term, request, .. } = *acknowledgement;
        let Some(index) = acknowledgement.promise() else { return };
        let promise = acknowledgement.up_to(index);
        let bringer = self.first_bringer(acknowledgement, index);
        if !self.binds(promise, request.or(bringer).as_ref()) {
            return;
        }
        let accepted_whole = request.filter(|_| acknowledgement.end() == Some(index));
        if let Some(append) = accepted_whole.or(bringer) {
            self.check_entry_before(append.message, answer);
        }
        // An index that may be committed may also be the follower's own commit index, in an answer to an earlier append.
        let earlier_request = request.or(bringer.filter(|_| !self.may_be_committed(index)));
        self.term(term).note_held(index, promise);
        self.note_promise(promise, earlier_request);
    }

    /// Returns the append that first brought an entry to a follower, for an answer that names no request.
    fn first_bringer(&self, acknowledgement: &Acknowledgement, index: Index) -> Option<Request> {
        let Acknowledgement { answer, term, .. } = *acknowledgement;
        if answer.id.is_some() || !self.is_matched_an_index {
            return None;
        }
        self.requests.get(&answer, Key::End(term, index))
    }

    /// Checks part 2 of the rule.
    fn check_entry_before(&mut self, append: Message, answer: Message) {
        let Body::Append { prev, .. } = append.body else { return };
        let follower = answer.from;
        if self.was_sent(follower, prev) || !self.is_made_by_other(follower, prev) {
            return;
        }
        let may_lack_snapshot =
            self.cluster.is_self_reported || self.peers[follower].has_got_unknown || self.may_have_changed();
        if may_lack_snapshot && self.may_be_committed(prev.index) {
            self.counts.unfounded += 1;
        } else {
            let summary =
                format!("{} accepted entries that follow {prev}, which no node had sent it", self.name(follower));
            self.accuse(TRUE_ACKNOWLEDGEMENT, summary, [append, answer]);
        }
    }

    /// Returns whether an append or a snapshot may have brought an entry to a node.
    fn was_sent(&self, node: Node, entry: Position) -> bool {
        let ranges = [Some(entry.term), None].map(|term| self.peers[node].given.get(&term));
        ranges.into_iter().flatten().any(|[least, greatest]| (*least..=*greatest).contains(&entry.index))
    }

    /// Returns whether another node has surely made an entry, as the leader of its term.
    fn is_made_by_other(&self, node: Node, entry: Position) -> bool {
        self.terms.get(&entry.term).is_some_and(|record| {
            record.leader.is_some_and(|first| first.from != node)
                && record.base.is_some_and(|(base, _)| base.index < entry.index)
        })
    }
}
