//! The traffic between the members of etcd, which is HTTP/1.1 with messages in Protocol Buffers.
//!
//! - `http`: finds the bodies of requests and responses, also while they go on.
//! - `frames`: finds the messages in a body.
//! - `translation`: passes them to the checker.
//! - `members`: follows the voters through each log.

mod frames;
mod http;
mod members;
#[cfg(test)]
mod tests;
mod translation;

use super::{NUMBER_MAX, Stop};
use crate::{
    protobuf,
    raft_messages::{Body, Message, Node, RaftMessages},
};
use frames::Frames;
use http::{Exchanges, Part};
use members::Members;
use std::collections::BTreeMap;
use translation::Translation;

/// Reads all connections of one cluster.
#[derive(Default)]
pub struct EtcdReader {
    /// `None` for a connection whose further bytes are not read.
    connections: BTreeMap<u64, Option<Connection>>,
    members: Members,
}

/// The arrays have the side of the client first.
#[derive(Default)]
struct Connection {
    /// The bytes that are no whole part of HTTP yet.
    rests: [Vec<u8>; 2],
    exchanges: Exchanges,
    bodies: [Frames; 2],
    /// The body of the response to the last request, if that succeeds.
    expected: Frames,
}

impl EtcdReader {
    /// Passes the next bytes of a connection on. `number` is unique among all connections, and `ends` are the node that
    /// has opened it and the other one. `find` returns the node with a name or an address.
    pub fn read(
        &mut self,
        number: u64,
        ends: [Node; 2],
        (from, time): (Node, u64),
        bytes: &[u8],
        checker: &mut RaftMessages,
        find: &dyn Fn(&str) -> Option<Node>,
    ) {
        let slot = self.connections.entry(number).or_insert_with(|| Some(Connection::default()));
        let Some(connection) = slot else { return };
        let side = usize::from(from != ends[0]);
        let envelope = Message { time, from, to: ends[1 - side], term: 0, id: None, body: Body::Other };
        let stop =
            connection.read(side, bytes, &mut Translation { envelope, members: &mut self.members, checker, find });
        let waiting = connection.rests[side].len() + connection.bodies[side].waiting();
        if stop.ends_connection(waiting, envelope, checker) {
            *slot = None;
        }
    }
}

impl Connection {
    fn read(&mut self, side: usize, bytes: &[u8], translation: &mut Translation<'_>) -> Stop {
        let mut rest = std::mem::take(&mut self.rests[side]);
        rest.extend(bytes);
        let mut left = &rest[..];
        let stop = loop {
            if let Err(stop) = self.exchanges.take(side, &mut left).and_then(|part| self.add(side, part, translation)) {
                break stop;
            }
        };
        self.rests[side] = left.to_vec();
        stop
    }

    fn add(&mut self, side: usize, part: Part<'_>, translation: &mut Translation<'_>) -> Result<(), Stop> {
        match part {
            Part::Request { path } => [self.bodies[side], self.expected] = Frames::of_exchange(path),
            Part::Response { is_success: true } => self.bodies[side] = std::mem::take(&mut self.expected),
            Part::Response { is_success: false } => self.bodies[side] = Frames::default(),
            Part::Data(data) => self.bodies[side].add(data, translation)?,
            Part::End => std::mem::take(&mut self.bodies[side]).end(translation)?,
            Part::Framing => {}
        }
        Ok(())
    }
}

fn parsed(bytes: &[u8]) -> Result<protobuf::Message<'_>, Stop> {
    protobuf::Message::parse(bytes).ok_or(Stop::Garbled)
}

/// Converts a term or an index.
fn signed(number: u64) -> Result<i64, Stop> {
    i64::try_from(number).ok().filter(|number| *number < NUMBER_MAX).ok_or(Stop::Garbled)
}
