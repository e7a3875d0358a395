//! Rebuilds the bytes of TCP connections from their packets. A receiver can read a byte only when all before it have
//! passed here, so the streams have no gap that a node has seen.

use std::collections::BTreeMap;
use whitewater_linux::packet::{ACK, Ip, SYN, Tcp};

pub(super) struct Streams {
    port: u16,
    /// By the node that has opened the connection, the other node, and the port of the first one.
    connections: BTreeMap<([usize; 2], u16), Open>,
    opened: u64,
}

struct Open {
    number: u64,
    directions: [Option<Direction>; 2],
}

struct Direction {
    /// The sequence number of the first byte.
    first: u32,
    length: u64,
    /// The bytes after a missing packet, by their offset.
    early: BTreeMap<u64, Vec<u8>>,
}

/// The next bytes in one direction.
pub(super) struct Segment {
    pub connection: u64,
    /// The node that has opened the connection, and the other one.
    pub ends: [usize; 2],
    pub bytes: Vec<u8>,
}

impl Streams {
    pub fn new(port: u16) -> Streams {
        Streams { port, connections: BTreeMap::new(), opened: 0 }
    }

    pub fn add(&mut self, [from, to]: [usize; 2], ip: &[u8]) -> Option<Segment> {
        let segment = Ip::parse(ip)?.segment()?;
        let Tcp { sequence, flags, .. } = segment.tcp?;
        let [source, target] = [segment.from.port(), segment.to.port()];
        let (key, side) = match (target == self.port, source == self.port) {
            (true, _) => (([from, to], source), 0),
            (_, true) => (([to, from], target), 1),
            _ => return None,
        };
        let first = sequence.wrapping_add(1);
        let known = self.connections.get(&key).and_then(|open| open.directions[side].as_ref());
        if flags & SYN != 0 && known.is_none_or(|known| known.first != first) {
            if flags & ACK == 0 {
                self.opened += 1;
                self.connections.insert(key, Open { number: self.opened, directions: [None, None] });
            }
            self.connections.get_mut(&key)?.directions[side] =
                Some(Direction { first, length: 0, early: BTreeMap::new() });
        }
        let data = Some(segment.data).filter(|data| !data.is_empty())?;
        let open = self.connections.get_mut(&key)?;
        let bytes = open.directions[side].as_mut()?.add(if flags & SYN == 0 { sequence } else { first }, data)?;
        Some(Segment { connection: open.number, ends: key.0, bytes })
    }
}

impl Direction {
    fn add(&mut self, sequence: u32, data: &[u8]) -> Option<Vec<u8>> {
        let ahead = sequence.wrapping_sub(self.first.wrapping_add(self.length as u32)).cast_signed();
        if ahead == 0 && self.early.is_empty() {
            self.length += data.len() as u64;
            return Some(data.to_vec());
        }
        let known = self.early.entry(self.length.checked_add_signed(ahead.into())?).or_default();
        known.extend(data.get(known.len()..).unwrap_or_default());
        let mut bytes = Vec::new();
        while let Some(next) = self.early.first_entry().filter(|next| *next.key() <= self.length) {
            let (offset, data) = next.remove_entry();
            let new = data.get((self.length - offset) as usize..).unwrap_or_default();
            bytes.extend(new);
            self.length += new.len() as u64;
        }
        Some(bytes).filter(|bytes| !bytes.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*};

    proptest! {
        #[test]
        fn packets_in_any_order_give_each_byte_once(packets in vec((0..60_u8, 1..20_u8), 0..30)) {
            let mut direction = Direction { first: u32::MAX - 20, length: 0, early: BTreeMap::new() };
            let ranges = Vec::from_iter(packets.iter().map(|(start, length)| *start..start + length));
            let read = ranges.iter().flat_map(|it| direction.add(direction.first.wrapping_add(it.start.into()), &Vec::from_iter(it.clone())));
            let whole = (0..100).take_while(|byte| ranges.iter().any(|range| range.contains(byte)));
            prop_assert_eq!(Vec::from_iter(read.flatten()), Vec::from_iter(whole));
        }
    }
}
