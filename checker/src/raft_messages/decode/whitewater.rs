//! The frames of Whitewater's own node (`node/src/transport/frame.rs`). Their encoding never changes.

use super::{NUMBER_MAX, Stop, hash, take as take_bytes};
use crate::raft_messages::{Body, Change, Entry, Message, Node, Nodes, Position, RaftMessages, Voters};

/// The first byte of a frame that contains a message.
const MESSAGE: u8 = 3;
const STAMP_BYTES: usize = 16;

pub(super) fn take(
    bytes: &mut &[u8],
    envelope: Message,
    checker: &mut RaftMessages,
    find: &dyn Fn(&str) -> Option<Node>,
) -> Result<(), Stop> {
    let length = take_bytes(bytes, 8)?.first_chunk().map_or(0, |length| u32::from_le_bytes(*length));
    let [MESSAGE, frame @ ..] = take_bytes(bytes, length as usize)? else { return Ok(()) };
    let (mut fields, mut entries) = (Fields { rest: frame.get(STAMP_BYTES..).ok_or(Stop::Garbled)?, find }, Vec::new());
    checker.add(fields.message(envelope, &mut entries).ok_or(Stop::Garbled)?, &entries);
    Ok(())
}

struct Fields<'a> {
    rest: &'a [u8],
    find: &'a dyn Fn(&str) -> Option<Node>,
}

impl Fields<'_> {
    fn number(&mut self) -> Option<i64> {
        let digits = self.rest.split_off(..=self.rest.iter().position(|byte| *byte < 0x80)?)?;
        Some(digits.iter().rfold(0, |number, digit| number << 7 | i64::from(digit & 0x7f)) & (NUMBER_MAX - 1))
    }

    fn bytes(&mut self) -> Option<&[u8]> {
        let length = self.number()?;
        self.rest.split_off(..length as usize)
    }

    fn position(&mut self) -> Option<Position> {
        Some(Position { term: self.number()?, index: self.number()? })
    }

    fn nodes(&mut self) -> Option<Nodes> {
        (0..self.number()?).try_fold(0, |all, _| Some(all | 1 << (self.find)(&format!("n{}", self.number()?))?))
    }

    fn entry(&mut self) -> Option<Entry> {
        let (term, start) = (Some(self.position()?.term), self.rest);
        let change = match self.number()? {
            0 => None,
            1 => self.bytes().map(|_| None)?,
            2 => {
                let (new, old, _learners) = (self.nodes()?, self.nodes()?, self.nodes()?);
                // The addresses and the incarnations follow.
                (0..self.number()?).try_for_each(|_| self.number().and(self.bytes()).map(drop))?;
                (0..2 * self.number()?).try_for_each(|_| self.number().map(drop))?;
                Some(Change::To(Voters { new, old }))
            }
            _ => return None,
        };
        Some(Entry { term, content: Some(hash(&start[..start.len() - self.rest.len()])), change })
    }

    /// A message has no number. A vote repeats the term of its request, and a refusal its `prev` and its round.
    fn message(&mut self, envelope: Message, entries: &mut Vec<Entry>) -> Option<Message> {
        let (_from, _to, term) = (self.number()?, self.number()?, self.number()?);
        let (body, id) = match self.number()? {
            2 => (Body::VoteRequest { last: self.position()? }, Some(hash(term))),
            3 => (Body::Vote { is_granted: self.number()? != 0 }, Some(hash(term))),
            4 => {
                let (prev, count) = (self.position()?, self.number()?);
                (0..count).try_for_each(|_| self.entry().map(|entry| entries.push(entry)))?;
                (Body::Append { prev, count, commit: Some(self.number()?) }, Some(hash((prev.index, self.number()?))))
            }
            5 => (Body::Accepted { matched: Some(self.number()?) }, None),
            6 => {
                let (prev, hint) = (self.number()?, self.position()?);
                (Body::Refused { last: Some(hint.index) }, Some(hash((prev, self.number()?))))
            }
            8 => (Body::Snapshot { last: self.position()? }, None),
            _ => (Body::Other, None),
        };
        Some(Message { term, id, body, ..envelope })
    }
}
