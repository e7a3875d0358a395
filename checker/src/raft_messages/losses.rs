//! A node that has lost its data need not keep the promises that it made before. It has to keep the later ones.

use super::{Message, Node, RaftMessages, Term, requests::Request};

/// The last time that a node may have lost its data.
#[derive(Clone, Copy)]
pub(super) struct Loss {
    /// It counts the losses of the node from 1.
    pub number: u32,
    /// The greatest term that was recorded by then.
    term: Term,
    /// A message with an earlier time may be older than the loss.
    until: u64,
}

impl RaftMessages {
    /// Notes that a node has lost data without a mistake of its own. If messages from before the loss may still be added,
    /// `until` is greater than their times. Otherwise it is 0.
    pub fn note_data_loss(&mut self, node: Node, until: u64) {
        self.damaged |= 1 << node;
        self.forget_promises(node, until);
    }

    pub(super) fn forget_promises(&mut self, node: Node, until: u64) {
        let term = self.terms.last_key_value().map_or(0, |(term, _)| *term);
        let number = self.losses(node) + 1;
        let peer = &mut self.peers[node];
        peer.loss = Some(Loss { number, term, until: until.max(peer.loss.map_or(0, |earlier| earlier.until)) });
        peer.promise = None;
        peer.request = None;
        for record in self.terms.values_mut() {
            record.forget_promises(node);
        }
    }

    pub(super) fn losses(&self, node: Node) -> u32 {
        self.peers[node].loss.map_or(0, |loss| loss.number)
    }

    /// Returns whether the receiver of a request still has the data that it had when the request was sent.
    pub(super) fn is_since_loss(&self, request: &Request) -> bool {
        request.losses == self.losses(request.message.to)
    }

    /// Returns whether the sender of a message has made it with the data that it has now. `request` is what it answers.
    pub(super) fn binds(&self, message: Message, request: Option<&Request>) -> bool {
        let peer = &self.peers[message.from];
        let Some(loss) = peer.loss else { return true };
        if peer.is_removed || message.time < loss.until {
            return false;
        }
        // On a link, a message of a dead process may still be waiting for its connection.
        self.cluster.is_self_reported || message.term > loss.term || request.is_some_and(|it| self.is_since_loss(it))
    }
}
