//! Requests about the [messages](crate::message) between hosts.

use super::{NewFile, Request};
use crate::message::{Awaited, Sample, Sent};
use serde::de::DeserializeOwned;
use std::{fs::File, io, os::fd::AsRawFd};

/// No encoded message is longer, and no sample.
const SENT_BYTES_MAX: usize = 1 << 10;
const SAMPLE_BYTES_MAX: usize = 2 << 20;

pub fn begin_sample() -> io::Result<()> {
    Request::BeginSample.send().map(drop)
}

pub fn end_sample() -> io::Result<Sample> {
    ask(&Request::EndSample, SAMPLE_BYTES_MAX)
}

/// Catches one message. Dropping it releases a message that it holds.
pub struct Trap(File);

impl Trap {
    pub fn set(awaited: Awaited) -> io::Result<Trap> {
        NewFile::Trap(awaited).open().map(Trap)
    }

    /// Returns a counter, as of eventfd(2), that reports the catch, and does not block.
    pub fn counter(&self) -> io::Result<File> {
        self.0.try_clone()
    }

    pub fn catch(&self) -> Option<Sent> {
        ask(&Request::Catch { trap: self.0.as_raw_fd() }, SENT_BYTES_MAX).ok()
    }
}

impl Drop for Trap {
    fn drop(&mut self) {
        let _outside = Request::EndTrap { trap: self.0.as_raw_fd() }.send();
    }
}

fn ask<T: DeserializeOwned>(request: &Request, room: usize) -> io::Result<T> {
    let mut answer = vec![0; room];
    request.send_for_text(&mut answer)?;
    postcard::from_bytes(&answer).map_err(io::Error::other)
}
