//! The timeline of a simulation: all that its programs send, receive, store and print, in one file. It has their payloads.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    io::{self, BufRead, BufReader, Read, Write},
    net::{IpAddr, SocketAddr},
    ops::Range,
    path::{Path, PathBuf},
};

/// The recording ends with [`Action::Full`] at this length.
pub const BYTES_MAX: u64 = 4 << 30;

/// Asks for a timeline. That does not change the run.
#[derive(Clone)]
pub struct Recording {
    pub file: PathBuf,
    /// The time of the monotonic clock at which each process gets an [`Action::Wait`], in ns.
    pub waits_at: Option<u64>,
    pub has_packets: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Event {
    /// The time of a right monotonic clock, in ns.
    pub time: u64,
    pub process: u32,
    /// A number in the run's [`Stacks`](crate::Stacks), or 0.
    pub stack: u64,
    pub action: Action,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Action {
    Fork {
        child: u32,
    },
    /// `outputs` are the paths of the standard error and the standard output.
    Execute {
        name: String,
        host: Option<IpAddr>,
        outputs: Vec<String>,
    },
    /// The exit code, or 128 and the signal.
    Exit(i32),
    /// The process tries to connect, or has accepted a connection. It will send on this flow.
    Open(Flow),
    /// The last descriptor of the socket that sends on this flow is closed.
    Close(Flow),
    /// A proxy passes the bytes of one flow on to another.
    Relay([FlowId; 2]),
    Send(Flow, Bytes),
    Receive(Flow, Bytes),
    Print(Bytes),
    /// The path is only a name if the file has not been read or written.
    File {
        file: FileNumber,
        path: String,
        call: FileCall,
    },
    /// The end of a sync. Without `file`, it covers the whole device.
    Sync {
        device: u64,
        file: Option<u64>,
        path: String,
        range: Option<Range<u64>>,
        begun: u64,
        is_done: bool,
    },
    /// The state of a process before it is killed, and at [`Recording::waits_at`]. `forgotten` are its open connections for
    /// which the other side has no socket that a program could use.
    Wait {
        threads: Vec<WaitingThread>,
        forgotten: Vec<Flow>,
    },
    /// A packet of IPv4 that a host has sent. It belongs to no process.
    Packet(Bytes),
    Full,
}

/// A device and an inode. A later file may get the same numbers.
pub type FileNumber = [u64; 2];

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FileCall {
    Create,
    Write {
        offset: u64,
        bytes: Bytes,
    },
    Read {
        offset: u64,
        bytes: Bytes,
    },
    Truncate {
        length: u64,
    },
    Rename {
        name: String,
    },
    /// The file loses its last name, perhaps to another file.
    Delete,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct WaitingThread {
    pub thread: u32,
    pub call: String,
    pub since: u64,
    /// The flow on which the socket of the call sends.
    pub flow: Option<Flow>,
    pub stack: u64,
}

/// One direction of a connection, or the datagrams from one address to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flow {
    pub id: FlowId,
    pub from: SocketAddr,
    pub to: SocketAddr,
}

/// It is the same at both ends, even if addresses are translated between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FlowId {
    /// A connection is known by the port and the first sequence number of its opener.
    Stream { port: u16, sequence: u32, is_from_opener: bool },
    /// A hash of both addresses.
    Datagrams(u64),
}

impl FlowId {
    /// Returns the other direction of a connection.
    pub fn reversed(mut self) -> FlowId {
        if let FlowId::Stream { is_from_opener, .. } = &mut self {
            *is_from_opener = !*is_from_opener;
        }
        self
    }

    pub fn is_from_opener(self) -> bool {
        matches!(self, FlowId::Stream { is_from_opener: true, .. })
    }

    pub fn is_stream(self) -> bool {
        matches!(self, FlowId::Stream { .. })
    }
}

impl Flow {
    pub fn of_datagrams(from: SocketAddr, to: SocketAddr) -> Flow {
        Flow { id: FlowId::Datagrams(crate::digest(format!("{from} {to}").as_bytes())), from, to }
    }

    pub fn reversed(self) -> Flow {
        match self.id {
            FlowId::Stream { .. } => Flow { id: self.id.reversed(), from: self.to, to: self.from },
            FlowId::Datagrams(_) => Flow::of_datagrams(self.to, self.from),
        }
    }
}

impl Event {
    /// Returns the number of bytes that were written.
    pub fn write(&self, file: &mut impl Write) -> io::Result<u64> {
        let bytes = postcard::to_stdvec(self).map_err(io::Error::other)?;
        let length = (bytes.len() as u64).to_le_bytes();
        file.write_all(&length)?;
        file.write_all(&bytes)?;
        Ok((length.len() + bytes.len()) as u64)
    }

    fn read(file: &mut impl BufRead) -> io::Result<Option<Event>> {
        if file.fill_buf()?.is_empty() {
            return Ok(None);
        }
        let mut length = [0; size_of::<u64>()];
        file.read_exact(&mut length)?;
        let mut bytes = Vec::new();
        file.take(u64::from_le_bytes(length)).read_to_end(&mut bytes)?;
        postcard::from_bytes(&bytes).map(Some).map_err(io::Error::other)
    }
}

/// Returns the events of a file that this version has written, one at a time.
pub fn read(path: &Path) -> io::Result<impl Iterator<Item = io::Result<Event>> + use<>> {
    let mut file = BufReader::new(File::open(path)?);
    Ok(std::iter::from_fn(move || Event::read(&mut file).transpose()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn an_event_is_read_whole_or_refused(time: u64, payload: Vec<u8>) {
            let event = Event { time, process: 2, stack: 0, action: Action::Print(payload.into()) };
            let mut bytes = Vec::new();
            prop_assert_eq!(event.write(&mut bytes)?, bytes.len() as u64);
            prop_assert_eq!(Event::read(&mut &bytes[..])?, Some(event));
            prop_assert!((1..bytes.len()).all(|length| Event::read(&mut &bytes[..length]).is_err()));
        }
    }
}
