//! Acknowledgements have to be true, and to stay true.

use super::{CURRENT_TERM, KEPT_ENTRIES, TRUE_ACKNOWLEDGEMENT};
use crate::raft_messages::{
    Body, Index, Message, Node, Position, RaftMessages, Term,
    requests::{Key, Request},
    term::{TermRecord, raise},
};

/// Returns how a message has shown that its sender has an entry. It completes "n1 had … entry 3".
pub(super) fn deed(promise: Message) -> &'static str {
    if matches!(promise.body, Body::Append { .. }) { "counted itself to commit" } else { "acknowledged" }
}

impl RaftMessages {
    pub(in crate::raft_messages) fn add_acknowledgement(&mut self, answer: Message, request: Option<Request>) {
        let term = request.map_or(answer.term, |request| request.message.term);
        let follower = self.terms.get(&term).and_then(|record| record.followers.get(&answer.from));
        let Some(((sent, longest), least_end)) = follower.and_then(|it| it.sent.zip(it.least_end)) else { return };
        self.counts.acknowledgements += 1;
        self.are_answers_numbered |= answer.id.is_some() && answer.body != Body::Other;
        // Many followers accept a heartbeat or a part of a snapshot without a look at their log.
        let (asked, compared) = match request.filter(|request| !request.has_twin).map(|request| request.message.body) {
            Some(Body::Append { prev, count, .. }) => {
                (Some(prev.index + count), (count > 0).then_some(prev.index + count))
            }
            Some(Body::Snapshot { last }) => (Some(last.index), None),
            _ => (None, None),
        };
        let mut stated = if let Body::Accepted { matched } = answer.body { matched } else { None };
        self.is_matched_an_index |= stated.is_some_and(|matched| matched <= least_end);
        // A follower may answer with its own commit index. A leader that knows its request need not use the number.
        if let Some(matched) = stated
            .take_if(|matched| *matched > sent && !self.may_be_committed(*matched))
            .filter(|_| answer.id.is_none())
        {
            let (follower, leader) = (self.name(answer.from), self.name(longest.from));
            let summary = format!(
                "{follower} acknowledged entry {matched} in term {term}, but {leader} had sent it nothing beyond entry {sent}"
            );
            match self.counts.acknowledgements == 1 || matched == sent + 1 && !self.is_matched_an_index {
                true => self.note_gap(format!("`match_index` seems to have another meaning: {summary}")),
                false => self.accuse(TRUE_ACKNOWLEDGEMENT, summary, [longest, answer]),
            }
        }
        let is_promise = answer.body != Body::Other;
        let held = if answer.id.is_some() { compared.map(|end| end.min(stated.unwrap_or(end))) } else { stated };
        // An answer without a number follows the append that first brought its entry, unless it has a commit index.
        let brought = held.filter(|_| answer.id.is_none() && self.is_matched_an_index);
        let brought = brought.and_then(|held| self.requests.get(&answer, Key::End(term, held)));
        let request = request.or(brought.filter(|_| held.is_some_and(|held| !self.may_be_committed(held))));
        if let Some(request) = request.or(brought).filter(|_| !self.peers[answer.from].is_excused) {
            if answer.term > term && request.later_promise.is_some() {
                return;
            } else if is_promise && answer.term <= term && held.is_some() && (held == compared || brought.is_some()) {
                self.check_comparison(request.message, answer);
            }
        }
        let up_to = |index| Message { term, body: Body::Accepted { matched: Some(index) }, ..answer };
        let (follower, claimed) =
            (self.term(term).followers.entry(answer.from).or_default(), asked.max(stated).unwrap_or(sent));
        raise(
            &mut follower.claimed,
            claimed,
            if is_promise && asked.or(stated).is_some() { up_to(claimed) } else { answer },
        );
        // A later term in an answer makes the leader step down, whatever else the answer says.
        if let Some(held) = held.filter(|_| is_promise && answer.term <= term) {
            raise(&mut follower.held, held, up_to(held));
            self.note_promise(up_to(held), request);
        }
    }

    /// A follower can have the entry before an append only if it has made it, or was sent it.
    fn check_comparison(&mut self, asked: Message, answer: Message) {
        let (Body::Append { prev, .. }, peer) = (asked.body, &self.peers[answer.from]) else { return };
        let is_of_other = |record: &TermRecord| {
            record.leader.is_some_and(|first| first.from != answer.from)
                && record.base.is_some_and(|(base, _)| base.index < prev.index)
        };
        let was_given = [Some(prev.term), None]
            .iter()
            .filter_map(|term| peer.given.get(term))
            .any(|[least, greatest]| (*least..=*greatest).contains(&prev.index));
        if was_given || !self.terms.get(&prev.term).is_some_and(is_of_other) {
            return;
        }
        let may_lack_snapshot = self.cluster.is_self_reported || peer.has_got_unknown || self.may_have_changed();
        if may_lack_snapshot && self.may_be_committed(prev.index) {
            self.counts.unfounded += 1;
        } else {
            let summary =
                format!("{} accepted entries that follow {prev}, which no node had sent it", self.name(answer.from));
            self.accuse(TRUE_ACKNOWLEDGEMENT, summary, [asked, answer]);
        }
    }

    pub(in crate::raft_messages) fn add_refusal(
        &mut self,
        answer: Message,
        last: Option<Index>,
        request: Option<Request>,
    ) {
        self.note_event(answer, "a refusal");
        let Some(Request { message: asked, held: Some((held, promise)), .. }) = request else { return };
        let Body::Append { prev, .. } = asked.body else { return };
        let node = answer.from;
        let has_later_leader = self.terms.range(asked.term + 1..).any(|(_, later)| later.followers.contains_key(&node));
        if answer.term != asked.term || has_later_leader || self.peers[node].is_excused {
            return;
        }
        let lack = match last {
            Some(last) if last < held.min(prev.index) => format!("its log then reached only entry {last}"),
            // An earlier entry may be in a snapshot by now, and some followers accept only what follows their last entry.
            None if prev.index == held && promise.term == asked.term && !self.cluster.has_disk_errors => {
                let is_last =
                    self.terms[&asked.term].followers[&node].claimed.is_some_and(|(claimed, _)| claimed == held);
                if !is_last || self.terms.range(asked.term + 1..).next().is_some() {
                    return;
                }
                "then refused to go on from it".to_owned()
            }
            _ => return,
        };
        let summary = format!("{} had {} entry {held}, but {lack}", self.name(node), deed(promise));
        self.accuse(KEPT_ENTRIES, summary, [promise, asked, answer]);
    }

    pub(super) fn note_promise(&mut self, promise: Message, request: Option<Request>) {
        let peer = &mut self.peers[promise.from];
        if peer.promise.as_ref().is_none_or(|known| known.term < promise.term) {
            peer.promise = Some(promise);
        }
        let Some(request) = request.filter(|_| !peer.is_excused) else { return };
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
        let all = of_last.into_iter().chain(self.committed_at(node, term));
        all.max_by_key(|(position, _)| position.index).filter(|_| !self.peers[node].is_excused)
    }
}
