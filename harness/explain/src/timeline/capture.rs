//! Writes the packets of a timeline in the format pcap, each as its host has sent it. So a lost one is in the file, but is never
//! acknowledged.

use super::{Action, Event};
use std::{
    io::{self, Write},
    time::Duration,
};

/// Times in ns, version 2.4, no time zone, packets of any length, and plain IP.
const FILE_HEADER: [u32; 6] = [0xa1b2_3c4d, 0x0004_0002, 0, 0, 0xffff, 101];
/// The clients start at this midnight, so that the time of day is the time of the report.
const START: Duration = Duration::from_secs(24 * 3600);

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
    let mut is_complete = true;
    for event in events {
        let Event { time, action, .. } = event?;
        is_complete &= action != Action::Full;
        if let Action::Packet(packet) = action {
            let time = (START + Duration::from_nanos(time)).saturating_sub(Duration::from_nanos(epoch));
            let header = [time.as_secs() as u32, time.subsec_nanos(), packet.len() as u32, packet.len() as u32];
            file.write_all(header.map(u32::to_le_bytes).as_flattened())?;
            file.write_all(&packet)?;
        }
    }
    file.flush().map(|()| is_complete)
}
