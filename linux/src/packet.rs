//! Reads and writes IPv4 packets, with the crate `etherparse`.
//!
//! On a TUN device, each packet follows an offload header (`struct virtio_net_hdr`). It says which work the sender has left
//! to its network card: to compute the checksum, and to divide a long packet.

use etherparse::{IpNumber, Ipv4Header, Ipv4HeaderSlice, TcpSlice, UdpHeader, UdpSlice, checksum::Sum16BitWords};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The length of the offload header.
pub const OFFLOAD_BYTES: usize = 10;

/// Flags of TCP segments: the first one in each direction has SYN, and all but the very first have ACK.
pub const FIN: u8 = 0x01;
pub const SYN: u8 = 0x02;
pub const RST: u8 = 0x04;
pub const ACK: u8 = 0x10;

const TIME_TO_LIVE: u8 = 64;

/// An IPv4 packet.
pub struct Ip<'a> {
    header: Ipv4HeaderSlice<'a>,
    body: &'a [u8],
}

/// A segment of TCP, or a datagram of UDP.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment<'a> {
    pub from: SocketAddrV4,
    pub to: SocketAddrV4,
    /// `None` for a datagram.
    pub tcp: Option<Tcp>,
    pub data: &'a [u8],
}

/// The fields of a TCP header besides its ports.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tcp {
    pub flags: u8,
    pub sequence: u32,
    pub acknowledged: u32,
    pub window: u16,
}

impl<'a> Ip<'a> {
    /// Reads a packet without its offload header. Returns `None` if it is not one of IPv4.
    pub fn parse(bytes: &'a [u8]) -> Option<Ip<'a>> {
        let header = Ipv4HeaderSlice::from_slice(bytes).ok()?;
        Some(Ip { body: &bytes[header.slice().len()..], header })
    }

    pub fn source(&self) -> Ipv4Addr {
        self.header.source().into()
    }

    pub fn target(&self) -> Ipv4Addr {
        self.header.destination().into()
    }

    pub fn header_bytes(&self) -> usize {
        self.header.slice().len()
    }

    /// Returns the offset of the body's checksum in the packet.
    pub fn checksum_offset(&self) -> usize {
        let in_body = match self.header.protocol() {
            IpNumber::TCP => 16,
            IpNumber::UDP => 6,
            // ICMP.
            _ => 2,
        };
        self.header_bytes() + in_body
    }

    /// Returns whether the checksum of TCP or UDP is complete and correct.
    pub fn is_intact(&self) -> bool {
        let addresses = Sum16BitWords::new().add_4bytes(self.header.source()).add_4bytes(self.header.destination());
        let length = (self.body.len() as u16).to_be_bytes();
        let pseudo_header = addresses.add_2bytes([0, self.header.protocol().0]).add_2bytes(length);
        pseudo_header.add_slice(self.body).ones_complement() == 0
    }

    /// Returns `None` for another protocol, or if its header is incomplete. Does not verify the checksum.
    pub fn segment(&self) -> Option<Segment<'a>> {
        let between = |source, target, tcp, data| {
            let from = SocketAddrV4::new(self.source(), source);
            Some(Segment { from, to: SocketAddrV4::new(self.target(), target), tcp, data })
        };
        match self.header.protocol() {
            IpNumber::TCP => {
                let slice = TcpSlice::from_slice(self.body).ok()?;
                let flags = [(FIN, slice.fin()), (SYN, slice.syn()), (RST, slice.rst()), (ACK, slice.ack())];
                let tcp = Tcp {
                    flags: flags.into_iter().map(|(flag, is_set)| if is_set { flag } else { 0 }).sum(),
                    sequence: slice.sequence_number(),
                    acknowledged: slice.acknowledgment_number(),
                    window: slice.window_size(),
                };
                between(slice.source_port(), slice.destination_port(), Some(tcp), slice.payload())
            }
            IpNumber::UDP => {
                let slice = UdpSlice::from_slice(self.body).ok()?;
                between(slice.source_port(), slice.destination_port(), None, slice.payload())
            }
            _ => None,
        }
    }
}

impl Segment<'_> {
    /// Returns the packet behind an empty offload header, with complete checksums. Returns `None` if it is too long.
    pub fn encode(&self) -> Option<Vec<u8>> {
        let [source, target] = [self.from, self.to].map(|end| end.ip().octets());
        let (protocol, header) = match self.tcp {
            Some(Tcp { flags, sequence, acknowledged, window }) => {
                let mut header = etherparse::TcpHeader::new(self.from.port(), self.to.port(), sequence, window);
                header.acknowledgment_number = acknowledged;
                [header.fin, header.syn, header.rst, header.ack] = [FIN, SYN, RST, ACK].map(|flag| flags & flag != 0);
                header.checksum = header.calc_checksum_ipv4_raw(source, target, self.data).ok()?;
                (IpNumber::TCP, header.to_bytes().to_vec())
            }
            None => {
                let mut header =
                    UdpHeader::without_ipv4_checksum(self.from.port(), self.to.port(), self.data.len()).ok()?;
                header.checksum = header.calc_checksum_ipv4_raw(source, target, self.data).ok()?;
                (IpNumber::UDP, header.to_bytes().to_vec())
            }
        };
        let length = u16::try_from(header.len() + self.data.len()).ok()?;
        let mut ip = Ipv4Header::new(length, TIME_TO_LIVE, protocol, source, target).ok()?;
        ip.header_checksum = ip.calc_header_checksum();
        Some([&[0; OFFLOAD_BYTES][..], &ip.to_bytes(), &header, self.data].concat())
    }
}

/// Returns the checksum of RFC 1071.
pub fn checksum(bytes: &[u8]) -> [u8; 2] {
    Sum16BitWords::new().add_slice(bytes).ones_complement().to_ne_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn sums_are_those_of_the_standard() {
        // The example of RFC 1071, section 3.
        assert_eq!(checksum(&[0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7]), (!0xddf2_u16).to_be_bytes());
        assert_eq!(checksum(&[0x01]), (!0x0100_u16).to_be_bytes(), "an odd length is filled up with a zero");
    }

    proptest! {
        #[test]
        fn a_segment_is_read_as_it_was_written(data: Vec<u8>, sequence: u32, flags: u8, is_tcp: bool) {
            let tcp = Tcp { flags: flags & (FIN | SYN | RST | ACK), sequence, acknowledged: !sequence, window: 8 };
            let [from, to] = ["10.1.0.1:7", "10.1.0.2:40000"].map(|end| end.parse().expect("an address"));
            let segment = Segment { from, to, tcp: is_tcp.then_some(tcp), data: &data };
            let bytes = segment.encode().expect("a short packet");
            let ip = Ip::parse(&bytes[OFFLOAD_BYTES..]).expect("a packet");
            prop_assert!(ip.is_intact());
            prop_assert_eq!(checksum(&bytes[OFFLOAD_BYTES..][..ip.header_bytes()]), [0; 2]);
            prop_assert_eq!(ip.segment(), Some(segment));
        }
    }
}
