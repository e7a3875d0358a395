//! Packets, and their form on a device: IPv4 behind a `struct virtio_net_hdr`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

pub const FIN: u8 = 0x01;
pub const SYN: u8 = 0x02;
pub const RST: u8 = 0x04;
pub const ACK: u8 = 0x10;
/// Windows count in units of so many bytes. All hosts use the same unit, so no option announces it.
const WINDOW_UNIT: u32 = 128;
const OFFLOAD_BYTES: usize = 10;
const IP_BYTES: usize = 20;
const TCP: u8 = 6;
const UDP: u8 = 17;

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
        let mut body = [self.from.port().to_be_bytes(), self.to.port().to_be_bytes()].concat();
        let (protocol, checksum_at) = match self.header {
            Some(Header { flags, sequence, acknowledged, window }) => {
                let [high, low] = ((window / WINDOW_UNIT) as u16).to_be_bytes();
                body.extend(
                    [sequence.to_be_bytes(), acknowledged.to_be_bytes(), [5 << 4, flags, high, low], [0; 4]].concat(),
                );
                (TCP, 16)
            }
            None => {
                body.extend([(8 + self.data.len() as u16).to_be_bytes(), [0; 2]].concat());
                (UDP, 6)
            }
        };
        body.extend_from_slice(&self.data);
        let octets = |end: SocketAddr| if let IpAddr::V4(ip) = end.ip() { ip.octets() } else { [0; 4] };
        let [high, low] = ((IP_BYTES + body.len()) as u16).to_be_bytes();
        let mut ip = [[0x45, 0, high, low], [0; 4], [64, protocol, 0, 0], octets(self.from), octets(self.to)].concat();
        let checksums = [checksum(0, &ip), checksum_of_body(&ip, &body)].map(u16::to_be_bytes);
        ip[10..12].copy_from_slice(&checksums[0]);
        body[checksum_at..][..2].copy_from_slice(&checksums[1]);
        [vec![0; OFFLOAD_BYTES], ip, body].concat()
    }

    /// Returns `None` if the packet is damaged.
    pub fn decode(bytes: &[u8]) -> Option<Packet> {
        let (ip, body) = bytes.get(OFFLOAD_BYTES..)?.split_at_checked(IP_BYTES)?;
        let data =
            body.get(if ip[9] == TCP { 20.. } else { 8.. }).filter(|_| checksum_of_body(ip, body) == 0)?.to_vec();
        let number = |bytes: &[u8]| bytes.iter().fold(0, |number, byte| number << 8 | u32::from(*byte));
        let end = |ip, port| SocketAddr::from((Ipv4Addr::from(number(ip)), number(port) as u16));
        let header = (ip[9] == TCP).then(|| Header {
            flags: body[13],
            sequence: number(&body[4..8]),
            acknowledged: number(&body[8..12]),
            window: number(&body[14..16]) * WINDOW_UNIT,
        });
        Some(Packet { from: end(&ip[12..16], &body[..2]), to: end(&ip[16..], &body[2..4]), header, data })
    }
}

/// The checksum of TCP and UDP also covers the addresses, the protocol and the length.
fn checksum_of_body(ip: &[u8], body: &[u8]) -> u16 {
    checksum(u64::from(!checksum(u64::from(ip[9]) + body.len() as u64, &ip[12..])), body)
}

/// Returns the checksum of RFC 1071.
fn checksum(start: u64, bytes: &[u8]) -> u16 {
    let (words, rest) = bytes.as_chunks();
    let last = rest.first().map_or(0, |byte| u64::from(*byte) << 8);
    let sum = words.iter().fold(start + last, |sum, word| sum + u64::from(u16::from_be_bytes(*word)));
    !(sum.checked_sub(1).map_or(0, |less| less % 0xffff + 1) as u16)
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
