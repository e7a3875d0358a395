//! Votes and acknowledgements are promises, which a node keeps also across restarts.
//!
//! - Current Term: after a promise in a term, it agrees to no request of an earlier one.
//! - Kept Entries: it keeps what it has acknowledged, unless a later leader replaces it.
//!
//! Only a request fixes the order of two messages of a node: what the node had promised before the request was sent, it had
//! promised before it answered.

use super::{CURRENT_TERM, KEPT_ENTRIES};
use crate::raft_messages::{Body, Index, Message, Node, Position, RaftMessages, Term, requests::Request, term::Shown};

/// Returns how a message has shown that its sender has an entry. It completes "n1 had … entry 3".
pub(super) fn deed(promise: Message) -> &'static str {
    if matches!(promise.body, Body::Append { .. }) { "counted itself to commit" } else { "acknowledged" }
}

impl RaftMessages {
    /// Takes a vote or an acknowledgement, and checks Current Term. `request` was sent before the promise was made.
    pub(super) fn note_promise(&mut self, promise: Message, request: Option<Request>) {
        let request = request.filter(|request| self.is_since_loss(request));
        let peer = &mut self.peers[promise.from];
        if peer.promise.is_none_or(|known| known.term < promise.term) {
            peer.promise = Some(promise);
        }
        let Some(request) = request else { return };
        // A node may send a request before it has stored the term, and lose that in a restart.
        let keeps_term = self.cluster.is_cautious || peer.starts == 1;
        let Some(later) = request.later_promise.or(request.later_request.filter(|_| keeps_term)) else {
            self.counts.forgotten_terms += u64::from(request.later_request.is_some());
            return;
        };
        let (node, asked) = (self.name(promise.from), request.message);
        let summary = format!("{node} was in term {}, and then agreed to a request of term {}", later.term, asked.term);
        self.accuse(CURRENT_TERM, summary, [later, asked, promise]);
    }

    /// Checks Kept Entries. `last` is the end of the sender's log, or of its part that may match.
    pub(in crate::raft_messages) fn add_refusal(
        &mut self,
        answer: Message,
        last: Option<Index>,
        request: Option<Request>,
    ) {
        self.note_event(answer, "a refusal");
        let Some(request) = request.filter(|request| self.is_since_loss(request)) else { return };
        let (append, node) = (request.message, answer.from);
        let (Body::Append { prev, .. }, Some((held, promise))) = (append.body, request.held) else { return };
        let has_later_leader =
            self.terms.range(append.term + 1..).any(|(_, later)| later.followers.contains_key(&node));
        if answer.term != append.term || has_later_leader {
            return;
        }
        let lack = match last {
            Some(last) if last < held.min(prev.index) => format!("its log then reached only entry {last}"),
            None if self.must_accept(append, prev, (held, promise)) => "then refused to go on from it".to_owned(),
            _ => return,
        };
        let summary = format!("{} had {} entry {held}, but {lack}", self.name(node), deed(promise));
        self.accuse(KEPT_ENTRIES, summary, [promise, append, answer]);
    }

    /// Returns whether only the loss of `prev` can make a follower refuse an append. An earlier entry may be in a snapshot
    /// by now, and some followers accept only what follows their last entry.
    fn must_accept(&self, append: Message, prev: Position, (held, promise): Shown) -> bool {
        let claimed = self.terms[&append.term].followers[&append.to].claimed;
        let is_last_entry = prev.index == held && claimed.is_some_and(|(claimed, _)| claimed == held);
        let is_current = promise.term == append.term && self.terms.range(append.term + 1..).next().is_none();
        is_last_entry && is_current && !self.cluster.has_disk_errors
    }

    /// Returns the last committed entry that a node has stored before a term. No leader may remove it.
    pub(super) fn committed_at(&self, node: Node, term: Term) -> Option<(Position, Message)> {
        let each = self.terms.range(..term).filter_map(|(_, record)| {
            let (held, promise) = record.held_by(node)?;
            Some((record.at_least(held.min(record.commit?.0)), promise))
        });
        each.max_by_key(|(position, _)| position.index)
    }

    /// Returns the last entry that a node must have in the election of a term.
    pub(super) fn held_before(&self, node: Node, term: Term) -> Option<(Position, Message)> {
        let last_leader = self.terms.range(..=term).rfind(|(_, record)| record.followers.contains_key(&node));
        let of_last = last_leader.filter(|(last, _)| **last < term).and_then(|(_, record)| {
            record.followers[&node].held.map(|(held, promise)| (record.at_least(held), promise))
        });
        of_last.into_iter().chain(self.committed_at(node, term)).max_by_key(|(position, _)| position.index)
    }
}
