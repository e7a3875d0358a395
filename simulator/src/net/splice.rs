//! Moves whole frames from one connection to another, for [`Splicer`](crate::guest::Splicer).
//!
//! A socket is joined to another one only while it has no unread bytes. So its owner never reads a part of a frame while
//! the rest is moved.

use super::{Network, SocketId, socket::State};
use crate::guest::{FRAME_START_BYTES, FRAMES_KEPT, Frame, Totals};
use crate::tcp::Phase;
use std::collections::VecDeque;

#[derive(Clone, Copy)]
pub struct Joint {
    pub splicer: u16,
    pub target: SocketId,
    pub header_bytes: usize,
}

/// The frames that one splicer has moved.
#[derive(Default)]
pub struct Moved {
    pub totals: Totals,
    /// The newest ones, each with its true time in ns.
    pub frames: VecDeque<(i64, Frame)>,
    joined: Vec<SocketId>,
}

impl Network {
    pub fn join(&mut self, source: SocketId, joint: Joint) {
        let joined = &mut self.moved.entry(joint.splicer).or_default().joined;
        joined.retain(|id| *id != source && self.sockets.contains_key(id));
        joined.push(source);
        self.socket(source).joint = Some(joint);
        self.drive(source, |_| ());
    }

    pub fn part_all(&mut self, splicer: u16) {
        for id in self.moved.get_mut(&splicer).into_iter().flat_map(|moved| moved.joined.drain(..)) {
            if let Some(socket) = self.sockets.get_mut(&id) {
                socket.joint = None;
            }
        }
    }

    /// Moves the frames that a socket has received, if it is joined. Parts it if any bytes are left.
    pub(super) fn splice(&mut self, source: SocketId) {
        let Some(joint) = self.socket(source).joint else { return };
        let room = match self.sockets.get(&joint.target).map(|socket| &socket.state) {
            Some(State::Connected(target)) if target.phase == Phase::Open && !target.is_write_shut => target.room(),
            _ => 0,
        };
        let socket = self.sockets.get_mut(&source).expect("a socket exists until it is closed");
        let State::Connected(connection) = &mut socket.state else { return };
        let moved = self.moved.entry(joint.splicer).or_default();
        let unread = &*connection.incoming.make_contiguous();
        let mut length = 0;
        while let Some(frame) = first_frame(&unread[length..], joint.header_bytes)
            && length + frame.len() <= room
        {
            length += frame.len();
            moved.add(self.now, frame, joint.header_bytes);
        }
        if length < unread.len() {
            socket.joint = None;
        }
        if length > 0
            && let Ok(bytes) = connection.read(length, false)
        {
            let now = self.now;
            self.drive(joint.target, |target| target.write(&bytes, now));
        }
    }
}

impl Moved {
    fn add(&mut self, time: i64, frame: &[u8], header_bytes: usize) {
        self.totals.frames += 1;
        self.totals.bytes += frame.len() as u64;
        if self.frames.len() == FRAMES_KEPT {
            self.frames.pop_front();
        }
        let payload = &frame[header_bytes..];
        let start = payload[..payload.len().min(FRAME_START_BYTES)].to_vec();
        self.frames.push_back((time, Frame { payload_bytes: payload.len(), start }));
    }
}

/// Returns the frame at the start of these bytes, if it is complete.
fn first_frame(bytes: &[u8], header_bytes: usize) -> Option<&[u8]> {
    bytes.get(..header_bytes + u32::from_le_bytes(*bytes.first_chunk()?) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::{Family, Host};
    use proptest::{collection::vec, prelude::*};
    use rand::{SeedableRng, rngs::Xoshiro256PlusPlus};

    /// Returns both ends of a new connection.
    fn connect(network: &mut Network, port: u16) -> [SocketId; 2] {
        let address = ([127, 0, 0, 1], port).into();
        let [listener, opener] = [(); 2].map(|()| network.open(0, true, Family::V4));
        network.bind(listener, address).and_then(|()| network.listen(listener, 1)).expect("a free port");
        network.connect(opener, address).expect_err("it is in progress");
        network.advance();
        [opener, network.accept(listener, false).expect("a connection").0]
    }

    fn unread(network: &mut Network, id: SocketId) -> Vec<u8> {
        network.receive(id, usize::MAX, false).map(|(bytes, _)| bytes).unwrap_or_default()
    }

    proptest! {
        #[test]
        fn whole_frames_are_moved_in_order_and_the_owner_gets_all_others(
            payloads in vec(vec(any::<u8>(), 0..100), 1..8),
            piece in 1..400_usize,
            parted_at in 0..8_usize,
        ) {
            let mut network = Network::new(Xoshiro256PlusPlus::seed_from_u64(1));
            network.hosts.push(Host::default());
            let [sender, source] = connect(&mut network, 1000);
            let [target, receiver] = connect(&mut network, 1001);
            network.join(source, Joint { splicer: 7, target, header_bytes: 4 });
            let frame = |payload: &Vec<u8>| [&(payload.len() as u32).to_le_bytes(), &payload[..]].concat();
            let frames = Vec::from_iter(payloads.iter().map(frame));
            let stream = frames.concat();
            for (position, bytes) in stream.chunks(piece).enumerate() {
                if position == parted_at {
                    network.part_all(7);
                }
                network.send(sender, bytes.to_vec(), None).expect("room");
                network.advance();
            }
            let [moved, left] = [receiver, source].map(|id| unread(&mut network, id));
            let count = network.moved[&7].totals.frames as usize;
            prop_assert_eq!(&moved, &frames[..count].concat());
            prop_assert!(moved.len() <= parted_at * piece, "nothing is moved after the parting");
            prop_assert!(left.is_empty() || parted_at == 0 || piece < stream.len(), "a single piece is moved");
            prop_assert_eq!([moved, left].concat(), stream);
        }
    }
}
