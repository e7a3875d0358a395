//! The packets that the switch carries, and the changes that faults make to them. A packet is forwarded with its offload
//! header, so that devices can pass 64 KiB at a time, without checksums.

use crate::net::fate::Flip;
use std::net::Ipv4Addr;
pub(super) use whitewater_linux::packet::{ACK, OFFLOAD_BYTES, RST, SYN};
use whitewater_linux::packet::{FIN, Ip, Segment, Tcp, checksum};

/// The longest packet with its header.
pub(super) const PACKET_BYTES_MAX: usize = OFFLOAD_BYTES + u16::MAX as usize;

/// The flag in the first byte of the offload header that says that the checksum is not complete.
const NEEDS_CHECKSUM: u8 = 1;
/// The offset of the two addresses.
const ADDRESSES: usize = OFFLOAD_BYTES + 12;

/// Returns whether the sender of a packet has left its checksum to the device. No fault has changed such a packet.
pub(super) fn lacks_checksum(bytes: &[u8]) -> bool {
    bytes[0] & NEEDS_CHECKSUM != 0
}

/// A packet with its offload header.
pub(super) struct Packet<'a>(&'a mut [u8]);

/// The ports of the sender and the receiver of a TCP segment. They identify a connection of a link.
pub(super) type Ports = [u16; 2];

impl<'a> Packet<'a> {
    /// Returns `None` if these bytes are no IPv4 packet.
    pub fn new(bytes: &'a mut [u8]) -> Option<Packet<'a>> {
        Ip::parse(bytes.get(OFFLOAD_BYTES..)?)?;
        Some(Packet(bytes))
    }

    pub fn bytes(&self) -> &[u8] {
        self.0
    }

    /// Returns the length without the offload header.
    pub fn len(&self) -> usize {
        self.ip().len()
    }

    pub fn source(&self) -> Ipv4Addr {
        self.parsed().source()
    }

    pub fn target(&self) -> Ipv4Addr {
        self.parsed().target()
    }

    /// Replaces both addresses. Their sum must stay the same, so that all checksums stay correct.
    pub fn readdress(&mut self, source: Ipv4Addr, target: Ipv4Addr) {
        self.0[ADDRESSES..][..8].copy_from_slice([source.octets(), target.octets()].as_flattened());
    }

    /// Returns the ports, if this is a TCP segment.
    pub fn ports(&self) -> Option<Ports> {
        self.tcp().map(|(segment, _)| [segment.from.port(), segment.to.port()])
    }

    /// Returns the flags of a TCP segment, or 0 if this is none.
    pub fn tcp_flags(&self) -> u8 {
        self.tcp().map_or(0, |(_, tcp)| tcp.flags)
    }

    /// Returns whether this is a TCP segment that the receiver has to acknowledge.
    pub fn needs_acknowledgement(&self) -> bool {
        self.tcp().is_some_and(|(segment, tcp)| tcp.flags & (SYN | FIN) != 0 || !segment.data.is_empty())
    }

    /// Completes the checksum, and flips one bit of the part of the packet that it protects, so that the receiver's
    /// kernel has to reject the packet. The addresses, the ports and the lengths stay correct.
    pub fn corrupt(&mut self, flip: Flip) {
        let body = self.parsed().header_bytes();
        let field = self.parsed().checksum_offset();
        let (offload, ip) = self.0.split_at_mut(OFFLOAD_BYTES);
        if ip.len() < field + 2 {
            return;
        }
        if offload[0] & NEEDS_CHECKSUM != 0 {
            // The field contains the sum of what the checksum covers besides the body itself.
            let complete = checksum(&ip[body..]);
            ip[field..][..2].copy_from_slice(&complete);
        }
        flip.apply(&mut ip[field..]);
        // Without the flag, the receiver verifies the checksum.
        offload.fill(0);
    }

    /// Returns two packets that reset the connection of this TCP segment: one for its sender, and one for its receiver.
    /// Each has the sequence number that the other side expects next, as only such a reset is obeyed.
    pub fn resets(&self) -> Option<[Vec<u8>; 2]> {
        let (Segment { from, to, .. }, tcp) = self.tcp()?;
        let reset = |from, to, sequence| {
            Segment { from, to, tcp: Some(Tcp { flags: RST, sequence, ..Tcp::default() }), data: &[] }.encode()
        };
        Some([reset(to, from, tcp.acknowledged)?, reset(from, to, tcp.sequence)?])
    }

    /// Returns the packet without the offload header.
    pub fn ip(&self) -> &[u8] {
        &self.0[OFFLOAD_BYTES..]
    }

    fn parsed(&self) -> Ip<'_> {
        Ip::parse(self.ip()).expect("no change makes the header invalid")
    }

    fn tcp(&self) -> Option<(Segment<'_>, Tcp)> {
        let segment = self.parsed().segment()?;
        Some((segment, segment.tcp?))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::net::rule::RuleId;
    use std::net::SocketAddrV4;

    const IP_BYTES: usize = 20;
    const TCP: u8 = 6;
    pub const HERE: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 1);
    pub const THERE: Ipv4Addr = Ipv4Addr::new(10, 1, 0, 2);

    /// Returns a TCP segment from [`HERE`] to [`THERE`], whose checksum is complete.
    pub fn segment(ports: Ports, flags: u8, payload: &[u8]) -> Vec<u8> {
        let [from, to] = [(HERE, ports[0]), (THERE, ports[1])].map(|(ip, port)| SocketAddrV4::new(ip, port));
        let tcp = Some(Tcp { flags, sequence: 7, acknowledged: 9, window: 0 });
        Segment { from, to, tcp, data: payload }.encode().expect("a short packet")
    }

    fn sum(bytes: &[u8]) -> u16 {
        !u16::from_be_bytes(checksum(bytes))
    }

    /// Returns the sum over a TCP segment and its pseudo header: 0xffff if the checksum is correct.
    fn tcp_sum(bytes: &[u8]) -> u16 {
        let (ip, tcp) = bytes[OFFLOAD_BYTES..].split_at(IP_BYTES);
        sum(&[&ip[12..], &[0, TCP], &(tcp.len() as u16).to_be_bytes(), tcp].concat())
    }

    #[test]
    fn a_corrupted_packet_has_a_wrong_checksum_also_if_it_had_none_before() {
        let ports = [12, 34];
        for random in 0..300 {
            let mut complete = segment(ports, 0x10, b"some data.");
            assert_eq!(tcp_sum(&complete), 0xffff);
            let mut partial = complete.clone();
            let tcp = OFFLOAD_BYTES + IP_BYTES;
            let length = (partial.len() - tcp) as u8;
            let pseudo = sum(&[&partial[OFFLOAD_BYTES + 12..tcp], &[0, TCP, 0, length]].concat());
            partial[tcp + 16..tcp + 18].copy_from_slice(&pseudo.to_be_bytes());
            partial[0] = NEEDS_CHECKSUM;
            for bytes in [&mut complete, &mut partial] {
                Packet::new(bytes).expect("a packet").corrupt(Flip { rule: RuleId(0), random });
                assert_ne!(tcp_sum(bytes), 0xffff);
                assert_eq!(bytes[..OFFLOAD_BYTES], [0; OFFLOAD_BYTES], "the receiver has to verify it");
            }
            assert_eq!(complete, partial, "the same bit of the same packet");
        }
    }

    #[test]
    fn resets_have_the_numbers_that_both_sides_expect() {
        let mut bytes = segment([12, 34], 0x10, b"data");
        let [mut back, mut on] = Packet::new(&mut bytes).expect("a packet").resets().expect("a TCP segment");
        for reset in [&back, &on] {
            assert_eq!((tcp_sum(reset), sum(&reset[OFFLOAD_BYTES..][..IP_BYTES])), (0xffff, 0xffff));
        }
        let sequence = |bytes: &[u8]| bytes[OFFLOAD_BYTES + IP_BYTES + 7];
        assert_eq!((sequence(&back), sequence(&on)), (9, 7));
        let (back, on) = (Packet::new(&mut back).expect("a packet"), Packet::new(&mut on).expect("a packet"));
        assert_eq!((back.source(), back.target(), back.ports()), (THERE, HERE, Some([34, 12])));
        assert_eq!((on.source(), on.target(), on.ports()), (HERE, THERE, Some([12, 34])));
    }

    #[test]
    fn nonsense_is_no_packet() {
        for length in 0..OFFLOAD_BYTES + IP_BYTES {
            assert!(Packet::new(&mut vec![0x45; length]).is_none());
        }
        for (first, is_packet) in [(0x45, true), (0x65, false), (0x44, false), (0x4f, false)] {
            let mut bytes = [0; OFFLOAD_BYTES + IP_BYTES];
            bytes[OFFLOAD_BYTES] = first;
            assert_eq!(Packet::new(&mut bytes).is_some(), is_packet, "{first:x}");
        }
    }
}
