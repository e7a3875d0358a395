//! Pairs answers with their requests. What a node had promised before a request was sent, it had promised before it answered.

use super::{Body, Index, Message, Node, RaftMessages, Term, term::Shown};
use rustc_hash::FxHashMap;

/// A request is forgotten after one to two times as many later ones. Its answer then promises nothing.
const KEPT: usize = 4096;

#[derive(Clone, Copy)]
pub(super) struct Request {
    pub message: Message,
    /// The entries that the receiver had to have.
    pub held: Option<Shown>,
    /// The receiver's vote or acknowledgement in a later term.
    pub later_promise: Option<Message>,
    /// The receiver's own request in a later term.
    pub later_request: Option<Message>,
    /// Whether an append with another length had the same number.
    pub has_twin: bool,
    /// How often the receiver had lost its data.
    pub losses: u32,
}

#[derive(Default)]
pub(super) struct Requests {
    /// The newer and the older requests by their sender, receiver and key; `None` if the key was used for two.
    kept: [FxHashMap<(Node, Node, Key), Option<Request>>; 2],
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Key {
    Id(u64),
    /// The last entry of an append that was the first one of its term to bring that entry to its receiver.
    End(Term, Index),
    /// The entry before an append that was the first one of its term to begin so late for its receiver.
    Prev(Term, Index),
}

impl Requests {
    pub fn answered_by(&self, answer: &Message) -> Option<Request> {
        let is_answer =
            matches!(answer.body, Body::Vote { .. } | Body::Accepted { .. } | Body::Refused { .. } | Body::Other);
        self.get(answer, Key::Id(answer.id.filter(|_| is_answer)?))
    }

    pub fn get(&self, answer: &Message, key: Key) -> Option<Request> {
        *self.kept.iter().find_map(|kept| kept.get(&(answer.to, answer.from, key)))?
    }

    fn add(&mut self, key: Key, new: Request) {
        let key = (new.message.from, new.message.to, key);
        let merged = match self.kept.iter().find_map(|kept| kept.get(&key)) {
            None => Some(new),
            Some(old) => old.filter(|old| old.message.term == new.message.term).and_then(|old| {
                match (old.message.body, new.message.body) {
                    (Body::Append { prev, count, .. }, Body::Append { prev: other, count: length, .. })
                        if prev == other =>
                    {
                        Some(Request { has_twin: old.has_twin || count != length, ..old })
                    }
                    (one, other) => (one == other).then_some(old),
                }
            }),
        };
        if self.kept[0].len() >= KEPT {
            self.kept.swap(0, 1);
            self.kept[0].clear();
        }
        self.kept[0].insert(key, merged);
    }
}

impl RaftMessages {
    pub(super) fn note_request(&mut self, message: Message, held: Option<Shown>) {
        if let Some(id) = message.id {
            self.note_request_as(Key::Id(id), message, held);
        }
    }

    pub(super) fn note_request_as(&mut self, key: Key, message: Message, held: Option<Shown>) {
        let peer = &self.peers[message.to];
        let [later_promise, later_request] =
            [peer.promise, peer.request].map(|it| it.filter(|it| it.term > message.term));
        let losses = self.losses(message.to);
        self.requests.add(key, Request { message, held, later_promise, later_request, has_twin: false, losses });
    }
}
