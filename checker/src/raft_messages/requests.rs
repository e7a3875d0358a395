//! Pairs answers with their requests. What a node had promised before a request was sent, it had promised before it answered.

use super::{Body, Message, Node, RaftMessages, term::Shown};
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
    /// Whether an append with another length had the same number.
    pub has_twin: bool,
}

#[derive(Default)]
pub(super) struct Requests {
    /// The newer and the older requests by their sender, receiver and number; `None` if the number was used for two.
    kept: [FxHashMap<(Node, Node, u64), Option<Request>>; 2],
}

impl Requests {
    pub fn answered_by(&self, answer: &Message) -> Option<Request> {
        let is_answer =
            matches!(answer.body, Body::Vote { .. } | Body::Accepted { .. } | Body::Refused { .. } | Body::Other);
        let key = (answer.to, answer.from, answer.id.filter(|_| is_answer)?);
        *self.kept.iter().find_map(|kept| kept.get(&key))?
    }

    fn add(&mut self, id: u64, new: Request) {
        let key = (new.message.from, new.message.to, id);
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
            let later_promise = self.peers[message.to].promise.filter(|promise| promise.term > message.term);
            self.requests.add(id, Request { message, held, later_promise, has_twin: false });
        }
    }
}
