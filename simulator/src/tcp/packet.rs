//! Packets, and their form on a device: IPv4 behind a `struct virtio_net_hdr`.

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
pub use whitewater_linux::packet::{ACK, FIN, RST, SYN};
use whitewater_linux::packet::{Ip, OFFLOAD_BYTES, Segment, Tcp};

/// Windows count in units of so many bytes. All hosts use the same unit, so no option announces it.
const WINDOW_UNIT: u32 = 128;
const IP_BYTES: usize = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Packet {
    pub from: SocketAddr,
    pub to: SocketAddr,
    /// `None` for a datagram.
    pub header: Option<Header>,
    pub data: Vec<u8>,
}

/// The header of a TCP segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header {
    pub flags: u8,
    pub sequence: u32,
    pub acknowledged: u32,
    /// In bytes.
    pub window: u32,
}

impl Header {
    pub fn has(self, flag: u8) -> bool {
        self.flags & flag != 0
    }
}

impl Packet {
    /// Returns the length with the headers of IPv4 and of TCP or UDP.
    pub fn length(&self) -> usize {
        IP_BYTES + if self.header.is_some() { 20 } else { 8 } + self.data.len()
    }

    pub fn encode(&self) -> Vec<u8> {
        let [from, to] = [self.from, self.to].map(|end| match end {
            SocketAddr::V4(end) => end,
            SocketAddr::V6(end) => SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, end.port()),
        });
        let tcp = self.header.map(|Header { flags, sequence, acknowledged, window }| Tcp {
            flags,
            sequence,
            acknowledged,
            window: (window / WINDOW_UNIT) as u16,
        });
        Segment { from, to, tcp, data: &self.data }.encode().expect("sockets limit the length of their packets")
    }

    /// Returns the bytes for Wireshark, which cannot know the unit of windows. `::1` becomes 127.0.0.1.
    pub fn into_capture(mut self) -> Vec<u8> {
        if let Some(header) = &mut self.header {
            header.window = header.window.min(u16::MAX.into()) * WINDOW_UNIT;
        }
        for end in [&mut self.from, &mut self.to].into_iter().filter(|end| end.is_ipv6()) {
            end.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        self.encode().split_off(OFFLOAD_BYTES)
    }

    /// Returns `None` if the packet is damaged.
    pub fn decode(bytes: &[u8]) -> Option<Packet> {
        Ip::parse(bytes.get(OFFLOAD_BYTES..)?).filter(Ip::is_intact)?.segment().map(Packet::of)
    }

    /// A real kernel may count its window in larger units, and then has more room than the packet says.
    pub fn of(Segment { from, to, tcp, data }: Segment<'_>) -> Packet {
        let header = tcp.map(|Tcp { flags, sequence, acknowledged, window }| Header {
            flags,
            sequence,
            acknowledged,
            window: u32::from(window) * WINDOW_UNIT,
        });
        Packet { from: from.into(), to: to.into(), header, data: data.to_vec() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_packet_arrives_as_it_was_sent_or_not_at_all(data: Vec<u8>, sequence: u32, is_tcp: bool, bit: usize) {
            let header = is_tcp.then_some(Header { flags: ACK, sequence, acknowledged: !sequence, window: 1024 });
            let packet = Packet { from: ([10, 1, 0, 1], 7).into(), to: ([10, 1, 0, 2], 40000).into(), header, data };
            let mut bytes = packet.encode();
            prop_assert_eq!(Packet::decode(&bytes), Some(packet));
            let body = &mut bytes[OFFLOAD_BYTES + IP_BYTES..];
            body[bit / 8 % body.len()] ^= 1 << (bit % 8);
            prop_assert_eq!(Packet::decode(&bytes), None);
            (0..bytes.len()).for_each(|length| drop(Packet::decode(&bytes[..length])));
        }
    }
}
