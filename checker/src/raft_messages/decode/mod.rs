//! Reads the messages of implementations.

mod hashicorp;
mod json;
mod msgpack;
mod whitewater;

pub use json::{FIELDS, JsonReader};

use super::{Body, Message, Node, RaftMessages};
use std::hash::{DefaultHasher, Hash, Hasher};

/// The greatest length of a message.
const MESSAGE_BYTES_MAX: usize = 80 << 20;
/// Greater terms and indices are no such numbers. Sums of smaller ones cannot overflow.
const NUMBER_MAX: i64 = 1 << 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Whitewater,
    Hashicorp,
}

/// Why no message can be taken from some bytes.
#[derive(Debug, PartialEq)]
enum Stop {
    Incomplete,
    Garbled,
}

/// Both directions of a TCP connection between two nodes.
pub struct Connection {
    protocol: Protocol,
    /// The node that has opened it, and the other one.
    ends: [Node; 2],
    /// The bytes from each end that are no whole message yet; `None` after bytes that cannot be read.
    rests: Option<[Vec<u8>; 2]>,
    calls: hashicorp::Calls,
}

impl Connection {
    /// `number` is unique among all connections.
    pub fn new(protocol: Protocol, ends: [Node; 2], number: u64) -> Connection {
        Connection { protocol, ends, rests: Some(Default::default()), calls: hashicorp::Calls::new(number) }
    }

    /// Passes the next bytes of one end on. `find` returns the node with a name or an address.
    pub fn read(
        &mut self,
        (from, time): (Node, u64),
        bytes: &[u8],
        checker: &mut RaftMessages,
        find: &dyn Fn(&str) -> Option<Node>,
    ) {
        let side = usize::from(from != self.ends[0]);
        let Some(rest) = self.rests.as_mut().map(|rests| &mut rests[side]) else { return };
        rest.extend(bytes);
        let (mut left, envelope) =
            (&rest[..], Message { time, from, to: self.ends[1 - side], term: 0, id: None, body: Body::Other });
        let stop = loop {
            let bytes = &mut { left };
            let taken = match (self.protocol, side) {
                (Protocol::Whitewater, _) => whitewater::take(bytes, envelope, checker, find),
                (Protocol::Hashicorp, 0) => self.calls.take_request(bytes, envelope, checker, find),
                (Protocol::Hashicorp, _) => self.calls.take_answer(bytes, envelope, checker),
            };
            match taken {
                Ok(()) => left = bytes,
                Err(stop) => break stop,
            }
        };
        rest.drain(..rest.len() - left.len());
        if stop == Stop::Garbled || rest.len() > MESSAGE_BYTES_MAX {
            checker.note_gap(format!(
                "bytes from {} to {} cannot be decoded",
                checker.name(from),
                checker.name(envelope.to)
            ));
            self.rests = None;
        }
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn take<'a>(bytes: &mut &'a [u8], count: usize) -> Result<&'a [u8], Stop> {
    bytes.split_off(..count).ok_or(Stop::Incomplete)
}
