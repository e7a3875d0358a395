//! Reads the messages of implementations.

mod etcd;
mod hashicorp;
mod json;
mod msgpack;
mod whitewater;

pub use etcd::EtcdReader;
pub use json::{FIELDS, JsonReader};

use super::{Body, Message, Node, RaftMessages};
use std::hash::{DefaultHasher, Hash, Hasher};

/// The greatest length of a message.
const MESSAGE_BYTES_MAX: usize = 80 << 20;
/// The beginning of a record with a handshake.
const TLS_START: &[u8] = &[0x16, 3];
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
    Encrypted,
    /// The connection has another purpose than Raft.
    Foreign,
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
        if stop.ends_connection(rest.len(), envelope, checker) {
            self.rests = None;
        }
    }
}

impl Stop {
    /// Returns whether no later byte can be read, and notes a gap if a message may be among them. `waiting` is the number
    /// of bytes that are no whole message yet.
    fn ends_connection(self, waiting: usize, envelope: Message, checker: &mut RaftMessages) -> bool {
        let why = match self {
            Stop::Incomplete if waiting <= MESSAGE_BYTES_MAX => return false,
            Stop::Foreign => return true,
            Stop::Incomplete | Stop::Garbled => "cannot be decoded",
            Stop::Encrypted => "are encrypted with TLS",
        };
        checker.note_gap(format!("bytes from {} to {} {why}", checker.name(envelope.from), checker.name(envelope.to)));
        true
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
