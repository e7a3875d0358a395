//! The votes, the log and the commits of one term, as far as messages show them.

use super::{Index, Message, Node, Nodes, Position, Term};
use std::collections::BTreeMap;

/// An index, and the message that has shown it.
pub(super) type Shown = (Index, Message);

#[derive(Default)]
pub(super) struct TermRecord {
    pub candidates: BTreeMap<Node, Candidate>,
    /// The first vote of each node, with its candidate.
    pub votes: BTreeMap<Node, (Node, Message)>,
    /// The first message of the leader.
    pub leader: Option<Message>,
    /// The end of the leader's log at its election, and by how many entries it may be shorter if the numbering is in doubt.
    pub base: Option<(Position, Message)>,
    pub base_doubt: Index,
    /// The first and the last known entry of each term in the leader's log.
    pub log: BTreeMap<Term, [Shown; 2]>,
    /// The indices of the changes of members that this leader has made.
    pub changes: Vec<Index>,
    /// The index of its last change, and the new voters to which it had sent nothing before.
    pub newcomers: Option<(Index, Nodes)>,
    /// By the index of a change: the first entry that the leader has sent after it was known to use that change.
    pub in_force: BTreeMap<Index, Index>,
    pub commit: Option<Shown>,
    /// The greatest committed index for whose quorum the leader has needed its own copy.
    pub counted: Option<Shown>,
    pub followers: BTreeMap<Node, Follower>,
}

pub(super) struct Candidate {
    pub request: Message,
    /// `None` if its requests differ.
    pub last: Option<Position>,
    /// The nodes that may have voted for it.
    pub supporters: Nodes,
}

#[derive(Default)]
pub(super) struct Follower {
    /// The greatest index that the leader has sent it, or asked it about.
    pub sent: Option<Shown>,
    /// The greatest index after which an append to it has begun.
    pub greatest_prev: Option<Index>,
    /// The least index at which an append to it has ended.
    pub least_end: Option<Index>,
    /// The greatest index that its answers may have acknowledged, and the greatest that they surely have.
    pub claimed: Option<Shown>,
    pub held: Option<Shown>,
    /// The committed entries that it has acknowledged in earlier terms.
    pub inherited: Option<Shown>,
    /// For the ends of unanswered appends: the least commit index of those that end there or later. It rises with the end.
    commits_sent: BTreeMap<Index, Index>,
    /// The commit index that it has got together with an entry which it has then acknowledged.
    pub stored_commit: Option<Index>,
}

impl Follower {
    pub fn note_commit_sent(&mut self, end: Index, commit: Index) {
        if self.commit_sent_with(end).is_some_and(|least| least <= commit) {
            return;
        }
        while let Some((&earlier, _)) = self.commits_sent.range(..=end).next_back().filter(|(_, it)| **it >= commit) {
            self.commits_sent.remove(&earlier);
        }
        self.commits_sent.insert(end, commit);
    }

    /// Returns the least commit index of the appends that may have brought an entry.
    fn commit_sent_with(&self, index: Index) -> Option<Index> {
        self.commits_sent.range(index..).next().map(|(_, commit)| *commit)
    }
}

pub(super) fn raise(known: &mut Option<Shown>, index: Index, message: Message) {
    if known.as_ref().is_none_or(|(before, _)| *before < index) {
        *known = Some((index, message));
    }
}

impl TermRecord {
    /// Notes that the sender of a promise has stored the leader's log up to an index.
    pub fn note_held(&mut self, index: Index, promise: Message) {
        // A node need not store a commit index that comes without new entries. Those of the leader's term are new.
        let is_new = self.at_least(index).term == promise.term;
        let follower = self.followers.entry(promise.from).or_default();
        raise(&mut follower.held, index, promise);
        if let Some(commit) = follower.commit_sent_with(index).filter(|_| is_new) {
            follower.stored_commit = follower.stored_commit.max(Some(commit.min(index)));
            follower.commits_sent = follower.commits_sent.split_off(&index);
        }
    }

    /// Notes that the leader has sent something to a node. If a change has added that node, and is committed, then the
    /// leader uses that change.
    pub fn note_addressed(&mut self, node: Node) {
        let Some((change, newcomers)) = self.newcomers else { return };
        if newcomers >> node & 1 == 1 && self.commit.is_some_and(|(commit, _)| commit >= change) {
            let sent = self.followers.values().filter_map(|follower| Some(follower.sent?.0)).max();
            self.in_force.insert(change, sent.unwrap_or(change) + 1);
            self.newcomers = None;
        }
    }

    pub fn forget_promises(&mut self, node: Node) {
        self.votes.remove(&node);
        self.counted.take_if(|(_, commit)| commit.from == node);
        if let Some(follower) = self.followers.get_mut(&node) {
            follower.held = None;
            follower.inherited = None;
            follower.stored_commit = None;
        }
    }

    /// Returns the leader, and the followers that may have acknowledged an index.
    pub fn holders(&self, index: Index) -> Nodes {
        let followers = self.followers.iter().filter(|(_, it)| it.claimed.as_ref().is_some_and(|it| it.0 >= index));
        followers
            .map(|(node, _)| *node)
            .chain(self.leader.as_ref().map(|it| it.from))
            .fold(0, |all, node| all | 1 << node)
    }

    /// Returns the greatest index that a node has surely stored in this term.
    pub fn held_by(&self, node: Node) -> Option<Shown> {
        self.counted.filter(|(_, commit)| commit.from == node).or_else(|| self.followers.get(&node)?.held)
    }

    /// Returns the least index at which the leader of this `term` may have an entry of its own.
    pub fn first_own(&self, term: Term) -> Index {
        let older = self.log.range(..term).next_back().map(|(_, [_, last])| last.0);
        older.max(self.base.as_ref().map(|(base, _)| base.index - self.base_doubt)).map_or(Index::MIN, |last| last + 1)
    }

    /// Returns the least position that the leader's entry with this index may have.
    pub fn at_least(&self, index: Index) -> Position {
        let term = self.log.iter().rfind(|(_, [first, _])| first.0 <= index).map_or(Term::MIN, |(term, _)| *term);
        Position { term, index }
    }

    /// Returns a known entry up to `end` that cannot be in one log with another entry, because terms never fall in a log.
    pub fn conflict(&self, other: Position, end: Index) -> Option<(Position, Message)> {
        self.log.iter().filter(|(_, [first, _])| first.0 <= end).find_map(|(&term, [first, last])| {
            let index = other.index.clamp(first.0, last.0.min(end));
            match term.cmp(&other.term) {
                std::cmp::Ordering::Less if index >= other.index => Some((Position { term, index }, last.1)),
                std::cmp::Ordering::Greater if index <= other.index => Some((Position { term, index }, first.1)),
                _ => None,
            }
        })
    }

    /// Describes the leader's log up to an index, such as `4–9 of term 2, 10 of term 3`.
    pub fn describe(&self, end: Index) -> String {
        let known = self.log.iter().filter(|(_, [first, _])| first.0 <= end);
        let parts = known.map(|(term, [first, last])| match (first.0, last.0.min(end)) {
            (first, last) if first == last => format!("{first} of term {term}"),
            (first, last) => format!("{first}–{last} of term {term}"),
        });
        Vec::from_iter(parts).join(", ")
    }
}
