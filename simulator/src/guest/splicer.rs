//! Lets the simulator do the work of a proxy, which would otherwise need two or three stops for each message.

use super::Request;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{io, os::fd::AsRawFd, time::Duration};

/// A splicer keeps so many frames, and so many bytes of each payload.
pub const FRAMES_KEPT: usize = 16 << 10;
pub const FRAME_START_BYTES: usize = 64;
/// The numbers of an encoded frame, or of the totals, take at most so many bytes.
const NUMBERS_BYTES_MAX: usize = 32;

/// Moves frames between connections, and remembers them. A frame begins with the length of its payload (u32, little endian).
pub struct Splicer {
    /// Tells this splicer from all others in the simulation.
    pub number: u16,
    pub header_bytes: u8,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Totals {
    pub frames: u64,
    /// With the headers.
    pub bytes: u64,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Frame {
    pub payload_bytes: usize,
    /// The first bytes of the payload.
    pub start: Vec<u8>,
}

impl Splicer {
    /// Sends each frame that arrives at `source` through `target`. The next byte of `source` must begin a frame. The two
    /// are parted as soon as there is anything to read: a part of a frame, or one for which `target` has no room.
    pub fn join(&self, source: &impl AsRawFd, target: &impl AsRawFd) -> io::Result<()> {
        let Splicer { number: splicer, header_bytes } = *self;
        Request::Join { splicer, source: source.as_raw_fd(), target: target.as_raw_fd(), header_bytes }.send().map(drop)
    }

    pub fn part_all(&self) -> io::Result<()> {
        Request::PartAll { splicer: self.number }.send().map(drop)
    }

    pub fn totals(&self) -> io::Result<Totals> {
        ask(&Request::Totals { splicer: self.number }, NUMBERS_BYTES_MAX)
    }

    /// Returns the frames that are kept, the oldest first, each with its age.
    pub fn last_frames(&self) -> io::Result<Vec<(Duration, Frame)>> {
        ask(&Request::LastFrames { splicer: self.number }, FRAMES_KEPT * (FRAME_START_BYTES + NUMBERS_BYTES_MAX))
    }
}

fn ask<T: DeserializeOwned>(request: &Request, room: usize) -> io::Result<T> {
    let mut answer = vec![0; room];
    request.send_for_text(&mut answer)?;
    postcard::from_bytes(&answer).map_err(io::Error::other)
}
