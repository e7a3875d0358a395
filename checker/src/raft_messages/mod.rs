//! Checks the rules of Raft on the messages between nodes, which need no change for that.
//!
//! The only assumption about order is that a message is recorded before it is received. Two messages of one node may be
//! recorded in any order, because connections overtake each other. So a rule accuses only if two messages contradict each
//! other in any order, if a request and its answer fix the order, or if no recorded message could justify a step.
//!
//! - `message`: the messages. [`decode`] reads them from JSON and from TCP streams.
//! - `term`, `requests`: what is known of each term, and of the requests that may still be answered.
//! - `members`, `numbering`, `losses`: who has a vote, how the nodes count, and which promises a loss of data has voided.
//! - `rules`: one file each for elections, logs, commits, acknowledgements and promises.
//! - `verdict`, `skipped`: which findings count, and what was not checked.

pub mod decode;
mod losses;
mod members;
mod message;
mod numbering;
mod requests;
mod rules;
mod skipped;
mod term;
mod verdict;

pub use message::{Body, Change, Entry, Index, Message, Node, Nodes, Position, Term, Voters};
pub use skipped::Skipped;

use crate::history::{Occurrences, trace::Role};
use losses::Loss;
use members::{Founder, Membership};
use message::{Edit, Form, LogEntry, MemberChange};
use numbering::Numbering;
use requests::{Key, Request, Requests};
use rustc_hash::FxHashMap;
use std::{collections::BTreeMap, sync::Arc};
use term::TermRecord;
use verdict::Finding;

pub const NAME: &str = "raft-messages";
/// The rare messages, for which a fault can wait.
pub const EVENTS: [&str; 6] = [VOTE_REQUEST, VOTE, "a first commit", "a refusal", "a snapshot", "a change of members"];
#[doc(hidden)]
pub const VOTE_REQUEST: &str = "a vote request";
#[doc(hidden)]
pub const VOTE: &str = "a vote";

/// The facts about a cluster that its messages do not show.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// At most 128.
    pub nodes: Vec<String>,
    /// The nodes that may vote at first.
    pub founders: Nodes,
    pub may_change_members: bool,
    /// Whether a follower may refuse entries because of its disk.
    pub has_disk_errors: bool,
    /// Whether the nodes record their messages themselves, and may do so too late.
    pub is_self_reported: bool,
    /// Whether the nodes promise three things that the paper does not demand: a candidate stores its own vote before it asks
    /// for others, a leader commits an entry of its term before any change of the members, and each change is a joint one.
    pub is_cautious: bool,
}

/// The checker. It takes the messages one by one, and can give a verdict at any time.
#[derive(Default)]
pub struct RaftMessages {
    pub cluster: Cluster,
    terms: BTreeMap<Term, TermRecord>,
    entries: FxHashMap<Position, rules::KnownEntry>,
    requests: Requests,
    peers: Vec<Peer>,
    numbering: Numbering,
    /// The nodes that have sent or got a request for a vote. Others may have none.
    electors: Nodes,
    /// Those of them whose candidate's log had no known change of the members.
    first_electors: Nodes,
    /// The end of the log with which the first leader was elected.
    first_log: Option<Position>,
    founder: Option<Founder>,
    /// The entries that change the members, in the order in which they were first sent.
    changes: Vec<(Position, Arc<Membership>)>,
    /// The nodes that have lost data to a fault, and those that may have lost it when they were removed.
    damaged: Nodes,
    removed: Nodes,
    /// Whether an entry may name other voters than the founders. Many logs begin with one that names these.
    has_other_voters: bool,
    /// Whether an answer has shown that `matched` is an index. Some nodes send a length, or the next index.
    is_matched_an_index: bool,
    /// Whether an acknowledgement has named its request.
    are_answers_numbered: bool,
    /// The greatest commit index that was checked.
    committed: Index,
    findings: Vec<Finding>,
    /// The last new promise of each process that another one has followed.
    last_promises: Vec<Message>,
    /// Why messages may be missing, and why they may not be those of one Raft.
    gap: Option<String>,
    confusion: Option<String>,
    counts: Counts,
}

#[derive(Default)]
struct Counts {
    messages: u64,
    votes: u64,
    acknowledgements: u64,
    commits: u64,
    entries_without_content: u64,
    changes: u64,
    unknown_changes: u64,
    /// The changes with which a node leaves.
    removals: u64,
    /// The elections and commits whose voters follow from entries that no message has shown.
    assumed_quorums: u64,
    /// The commits that only a change of the members can justify, which their leader has not sent yet.
    unsent_changes: u64,
    /// The acknowledgements that only an unrecorded snapshot can justify.
    unfounded: u64,
    /// The agreements to an earlier term that only a restart can justify.
    forgotten_terms: u64,
    /// The answers to requests for votes, and to appends, that say neither yes nor no.
    unread_votes: u64,
    unread_acknowledgements: u64,
    /// The acknowledgements that name neither a request nor an index.
    vague_acknowledgements: u64,
}

#[derive(Clone, Default)]
struct Peer {
    term: Term,
    role: Option<Role>,
    /// Its vote or acknowledgement with the greatest term.
    promise: Option<Message>,
    /// The last vote or acknowledgement of its present process that did not only repeat the one before.
    last_promise: Option<Message>,
    /// Its request with the greatest term. A refusal does not count, because it may only repeat the term of its request.
    request: Option<Message>,
    /// The number of its processes so far; 0 if the record does not show them.
    starts: u64,
    loss: Option<Loss>,
    /// Whether it has left the members, and the record does not show whether it still has its data.
    is_removed: bool,
    events: [Occurrences; EVENTS.len()],
    has_sent: bool,
    /// The index after which the last append to it began.
    asked: Option<Index>,
    /// The least and greatest index that it was sent of each term. `None` stands for snapshots, and for entries of unknown terms.
    given: BTreeMap<Option<Term>, [Index; 2]>,
    /// Whether it has got an unknown message with a term, which may be a snapshot.
    has_got_unknown: bool,
}

impl RaftMessages {
    pub fn new(cluster: Cluster) -> RaftMessages {
        RaftMessages { cluster, peers: vec![Peer::default(); Nodes::BITS as usize], ..RaftMessages::default() }
    }

    /// Adds a message as it leaves its node, with its entries if it is an append.
    pub fn add(&mut self, message: Message, entries: &[Entry]) {
        let entries = Vec::from_iter(entries.iter().map(LogEntry::from));
        self.add_message(message, &entries, self.requests.answered_by(&message));
    }

    /// Adds a message as [`RaftMessages::add`] does. `form` takes the place of the body of `envelope`.
    fn add_form(&mut self, envelope: Message, form: Form<'_>) {
        if envelope.from == envelope.to {
            return;
        }
        let with = |body| Message { body, ..envelope };
        match form {
            Form::Append { prev, entries, commit } => {
                self.add_message(with(Body::Append { prev, count: entries.len() as i64, commit }), entries, None);
            }
            Form::Heartbeat { commit } => {
                let heartbeat = with(Body::Append { prev: Position::default(), count: 0, commit });
                self.add_heartbeat(heartbeat, commit);
                self.note_sender(heartbeat, Some(Role::Leader));
            }
            Form::HeartbeatAnswer => self.note_sender(with(Body::Other), Some(Role::Follower)),
            Form::Refusal { rejected, hint } => {
                let refusal = with(Body::Refused { last: hint });
                let by_index = || self.requests.get(&refusal, Key::Prev(refusal.term, rejected));
                self.add_message(refusal, &[], self.requests.answered_by(&refusal).or_else(by_index));
            }
            Form::Snapshot { last, voters } => {
                let snapshot = with(Body::Snapshot { last });
                self.add_message(snapshot, &[], None);
                voters.inspect(|voters| self.add_voters_of_snapshot(snapshot, last, *voters));
            }
        }
    }

    /// `request` is the one that the message answers.
    fn add_message(&mut self, message: Message, entries: &[LogEntry], request: Option<Request>) {
        if message.from == message.to {
            return;
        }
        let bodies = (message.body, request.map(|request| request.message.body));
        self.counts.unread_votes += u64::from(matches!(bodies, (Body::Other, Some(Body::VoteRequest { .. }))));
        self.counts.unread_acknowledgements += u64::from(matches!(bodies, (Body::Other, Some(Body::Append { .. }))));
        let role = match bodies {
            (Body::PreVote, _) => return self.note_request(message, None),
            (_, Some(Body::PreVote)) => return,
            (Body::Other, None) => return self.peers[message.to].has_got_unknown |= message.term > 0,
            // Neither a term nor a request says that this is an answer of Raft.
            (Body::Vote { .. } | Body::Accepted { .. } | Body::Refused { .. }, None) if message.term == 0 => return,
            (Body::VoteRequest { last }, _) => {
                self.add_vote_request(message, last);
                Some(Role::Candidate)
            }
            (Body::Append { .. } | Body::Snapshot { .. }, _) => {
                self.add_replication(message, entries);
                Some(Role::Leader)
            }
            (Body::Vote { .. }, _) | (_, Some(Body::VoteRequest { .. })) => {
                self.add_vote(message, request);
                None
            }
            (Body::Refused { last }, _) => {
                self.add_refusal(message, last, request);
                None
            }
            (Body::Accepted { .. } | Body::Other, _) => {
                self.add_acknowledgement(message, request);
                Some(Role::Follower)
            }
        };
        self.note_sender(message, role);
    }

    /// Counts a message, and notes the term of its sender, and the role if the message shows one.
    fn note_sender(&mut self, message: Message, role: Option<Role>) {
        self.counts.messages += 1;
        let is_request = role.is_some_and(|role| role != Role::Follower) && self.binds(message, None);
        let peer = &mut self.peers[message.from];
        if is_request && peer.request.is_none_or(|it| it.term < message.term) {
            peer.request = Some(message);
        }
        let is_promise = matches!(message.body, Body::Vote { is_granted: true } | Body::Accepted { .. });
        let is_repeated = |last: Message| last.body == message.body && last.term == message.term;
        let is_vague = message.body == Body::Accepted { matched: None };
        if is_promise && (is_vague || !peer.last_promise.is_some_and(is_repeated)) {
            peer.last_promise = Some(message);
        }
        // A request for a vote may be recorded after its election.
        if message.term > peer.term
            || peer.role.is_none()
            || message.term == peer.term && role.is_some_and(|it| it != Role::Candidate)
        {
            (peer.term, peer.role) = (message.term, role.or(Some(Role::Follower)));
        }
    }

    /// Notes that messages may be missing from the record.
    pub fn note_gap(&mut self, reason: String) {
        self.gap.get_or_insert(reason);
    }

    pub fn gap(&self) -> Option<&str> {
        self.gap.as_deref().or(self.founder.as_ref().and_then(|founder| founder.doubt.as_deref()))
    }

    /// Notes a gap if a node has sent nothing, for a caller that cannot know whether it has all files.
    pub fn note_silent_nodes(&mut self) {
        if let Some(node) = (0..self.cluster.nodes.len())
            .find(|node| self.cluster.founders >> node & 1 == 1 && !self.peers[*node].has_sent)
        {
            self.note_gap(format!("there is no message from {}", self.name(node)));
        }
    }

    /// Notes that a node has a new process. If it `has_lost_data`, it need not keep what it has promised so far.
    pub fn note_start(&mut self, node: Node, has_lost_data: bool) {
        self.peers[node].role = None;
        self.peers[node].starts += 1;
        self.last_promises.extend(self.peers[node].last_promise.take());
        if has_lost_data {
            self.note_data_loss(node, 0);
        }
    }

    /// Returns the role and the term that the messages of a node have shown last.
    pub fn role(&self, node: Node) -> Option<(Role, Term)> {
        let peer = &self.peers[node];
        (!self.terms.is_empty() && self.confusion.is_none()).then(|| (peer.role.unwrap_or(Role::Follower), peer.term))
    }

    /// Returns the greatest commit index, and an index beyond which a node has surely acknowledged nothing. Returns `None` if
    /// the messages do not show that, or if the node may be no member.
    pub fn progress(&self, node: Node) -> Option<[Index; 2]> {
        self.indices(node).filter(|_| self.is_voter(node) == Some(true))
    }

    /// The same as [`RaftMessages::progress`] for a caller that has changed the members itself, and knows that it has left
    /// this node among them. The entries then need not name the voters.
    pub fn progress_of_member(&self, node: Node) -> Option<[Index; 2]> {
        let was_voter = self.cluster.may_change_members && self.electors >> node & 1 == 1;
        self.indices(node).filter(|_| self.is_voter(node).unwrap_or(was_voter))
    }

    fn indices(&self, node: Node) -> Option<[Index; 2]> {
        let is_followed = self.gap().is_none() && self.confusion.is_none() && self.counts.acknowledgements > 0;
        let commit = self.terms.values().filter_map(|record| Some(record.commit?.0)).max()?;
        let each = self.terms.values().filter_map(|record| match record.leader?.from == node {
            true => record.commit,
            false => record.followers.get(&node)?.claimed,
        });
        is_followed.then(|| [commit, each.map(|(index, _)| index).max().unwrap_or(0)])
    }

    /// Returns the index after which the last append to a node began. It falls while a leader looks for a common entry.
    pub fn asked(&self, node: Node) -> Option<Index> {
        self.peers[node].asked
    }

    /// Returns how often a node has sent each of [`EVENTS`].
    pub fn events(&self, node: Node) -> impl Iterator<Item = (&'static str, Occurrences)> + use<> {
        EVENTS.into_iter().zip(self.peers[node].events)
    }

    fn note_event(&mut self, message: Message, event: &str) {
        self.peers[message.from].events[EVENTS.iter().position(|known| *known == event).expect("an event")]
            .note(message.time);
    }

    fn term(&mut self, term: Term) -> &mut TermRecord {
        self.terms.entry(term).or_default()
    }

    fn name(&self, node: Node) -> &str {
        &self.cluster.nodes[node]
    }

    fn each_name(&self, nodes: Nodes) -> impl Iterator<Item = &str> {
        let names = self.cluster.nodes.iter().enumerate().filter(move |(node, _)| nodes >> node & 1 == 1);
        names.map(|(_, name)| name.as_str())
    }

    fn names(&self, nodes: Nodes) -> String {
        Vec::from_iter(self.each_name(nodes)).join(", ")
    }
}
