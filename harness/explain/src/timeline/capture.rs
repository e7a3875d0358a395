//! Writes the messages of a timeline in the format pcap. The packets are made from the bytes that programs have sent, at the
//! times of these calls. So the file shows no loss and no retransmission.

use super::{Action, Event, Flow, FlowId};
use std::{
    collections::BTreeMap,
    io::{self, Write},
    net::{Ipv4Addr, SocketAddr, SocketAddrV4},
    time::Duration,
};
use whitewater_linux::packet::{ACK, FIN, OFFLOAD_BYTES, SYN, Segment, Tcp};

/// Times in ns, version 2.4, no time zone, packets of any length, and plain IP.
const FILE_HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 0xffff, 101];
const SEGMENT_BYTES: usize = 32 << 10;
/// The clients start at this midnight, so that the time of day is the time of the report.
const START: Duration = Duration::from_secs(24 * 3600);

struct Capture<W> {
    file: W,
    now: Duration,
    /// By the flow of the opener.
    connections: BTreeMap<FlowId, Connection>,
}

struct Connection {
    /// The other side may see translated addresses.
    of_opener: Flow,
    /// The sequence numbers that the opener and the other side have used.
    used: [u32; 2],
}

/// `epoch` is the time at which the clients started. Returns whether the timeline was complete.
///
/// # Errors
/// If the timeline cannot be read, or the file cannot be written.
pub fn write_capture(
    events: impl Iterator<Item = io::Result<Event>>,
    epoch: u64,
    mut file: impl Write,
) -> io::Result<bool> {
    file.write_all(FILE_HEADER.map(u32::to_le_bytes).as_flattened())?;
    let mut capture = Capture { file, now: START, connections: BTreeMap::new() };
    let mut is_complete = true;
    for event in events {
        let Event { time, action, .. } = event?;
        capture.now = (START + Duration::from_nanos(time)).saturating_sub(Duration::from_nanos(epoch));
        is_complete &= action != Action::Full;
        capture.add(&action)?;
    }
    capture.file.flush().map(|()| is_complete)
}

impl<W: Write> Capture<W> {
    fn add(&mut self, action: &Action) -> io::Result<()> {
        match action {
            Action::Open(flow) if flow.id.is_from_opener() => {
                self.connections.insert(flow.id, Connection { of_opener: *flow, used: [0; 2] });
                self.segment(flow.id, SYN, &[])
            }
            Action::Open(flow) => self.establish(flow.id),
            Action::Send(flow, bytes) if flow.id.is_stream() => {
                self.establish(flow.id)?;
                bytes.chunks(SEGMENT_BYTES).try_for_each(|part| self.segment(flow.id, ACK, part))
            }
            Action::Send(flow, bytes) => self.packet(*flow, None, bytes),
            Action::Close(flow) if self.is_established(flow.id) => self.segment(flow.id, FIN | ACK, &[]),
            _ => Ok(()),
        }
    }

    fn is_established(&self, flow: FlowId) -> bool {
        self.connections.get(&of_opener(flow)).is_some_and(|connection| connection.used[1] > 0)
    }

    fn establish(&mut self, flow: FlowId) -> io::Result<()> {
        if self.is_established(flow) {
            return Ok(());
        }
        self.segment(of_opener(flow).reversed(), SYN | ACK, &[])?;
        self.segment(of_opener(flow), ACK, &[])
    }

    fn segment(&mut self, id: FlowId, flags: u8, data: &[u8]) -> io::Result<()> {
        let Some(Connection { of_opener, used }) = self.connections.get_mut(&of_opener(id)) else { return Ok(()) };
        let (flow, own) = if id.is_from_opener() { (*of_opener, 0) } else { (of_opener.reversed(), 1) };
        let tcp = Tcp { flags, sequence: used[own], acknowledged: used[1 - own], window: u16::MAX };
        used[own] = used[own].wrapping_add(data.len() as u32 + u32::from(flags & (SYN | FIN) != 0));
        self.packet(flow, Some(tcp), data)
    }

    fn packet(&mut self, flow: Flow, tcp: Option<Tcp>, data: &[u8]) -> io::Result<()> {
        // The only address of IPv6 in a simulation is ::1.
        let [from, to] = [flow.from, flow.to].map(|end| match end {
            SocketAddr::V4(end) => end,
            SocketAddr::V6(end) => SocketAddrV4::new(Ipv4Addr::LOCALHOST, end.port()),
        });
        let encoded = Segment { from, to, tcp, data }.encode().ok_or(io::ErrorKind::InvalidData)?;
        let packet = &encoded[OFFLOAD_BYTES..];
        let header = [self.now.as_secs() as u32, self.now.subsec_nanos(), packet.len() as u32, packet.len() as u32];
        self.file.write_all(header.map(u32::to_le_bytes).as_flattened())?;
        self.file.write_all(packet)
    }
}

fn of_opener(flow: FlowId) -> FlowId {
    if flow.is_from_opener() { flow } else { flow.reversed() }
}
