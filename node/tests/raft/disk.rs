//! The persistent state of a node: its disk, and the snapshots on it.

use bytes::Bytes;
use node::raft::{Configuration, Entry, EntryId, HardState, LogIndex, ReceivedChunk, Snapshot, Start, Write};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub struct Disk {
    pub hard_state: HardState,
    /// The log begins after this entry, which is the marker of a snapshot, or 0@0.
    pub base: EntryId,
    pub entries: Vec<Entry>,
    /// The snapshots, by their last entries. A snapshot becomes durable before its marker does.
    pub snapshots: BTreeMap<EntryId, Content>,
    /// The longest promise to a leader that the node has made.
    pub promised: u64,
}

/// The content of a snapshot. The state machine of these tests is the list of all applied entries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content {
    pub configuration: Configuration,
    pub applied: Vec<Entry>,
}

impl Disk {
    pub fn write(&mut self, write: &Write) {
        self.hard_state = write.hard_state.unwrap_or(self.hard_state);
        if let Some(from) = write.truncate_from {
            let kept = from.previous().0.saturating_sub(self.base.index.0);
            self.entries.truncate(kept as usize);
        }
        if let Some(last) = write.snapshot {
            assert!(self.snapshots.contains_key(&last), "the marker of {last} comes before the snapshot");
            if self.holds(last) {
                self.entries.retain(|entry| entry.id.index > last.index);
            } else {
                self.entries.clear();
            }
            self.base = last;
            self.snapshots.retain(|&id, _| id.index >= last.index);
        }
        for entry in &write.entries {
            assert_eq!(entry.id.index, self.last().next(), "what is written continues what is there");
            self.entries.push(entry.clone());
        }
    }

    pub fn last(&self) -> LogIndex {
        LogIndex(self.base.index.0 + self.entries.len() as u64)
    }

    /// Returns every entry whose effect is on the disk, including those in the snapshot.
    pub fn log(&self) -> impl Iterator<Item = &Entry> {
        let before = self.snapshots.get(&self.base).map_or(&[][..], |content| &content.applied);
        before.iter().chain(&self.entries)
    }

    pub fn holds(&self, id: EntryId) -> bool {
        let Some(position) = id.index.0.checked_sub(1) else { return true };
        self.log().nth(position as usize).is_some_and(|entry| entry.id == id)
    }

    /// Returns the state with which a node starts, and its state machine. Deletes snapshots whose marker was not
    /// written.
    pub fn recover(&mut self) -> (Start, Vec<Entry>) {
        let base = self.base;
        self.snapshots.retain(|&id, _| id == base);
        let found = self.snapshots.get(&base);
        let snapshot = found.map(|content| Snapshot { last: base, configuration: content.configuration.clone() });
        let (hard_state, entries) = (self.hard_state, self.entries.clone());
        let start = Start { hard_state, snapshot, entries, promised: self.promised };
        (start, found.map(|content| content.applied.clone()).unwrap_or_default())
    }
}

impl Content {
    pub fn bytes(&self) -> Bytes {
        postcard::to_stdvec(self).expect("a list can be written down").into()
    }
}

/// Assembles the chunks of a snapshot. It does so in memory, so a crash loses them.
pub struct Receiver {
    last: EntryId,
    checksum: u32,
    bytes: Vec<u8>,
}

impl Receiver {
    /// Takes a chunk. A chunk of another snapshot starts a new transfer. Returns the content if it is complete, or else
    /// the offset at which the next chunk must begin.
    pub fn take(receiver: &mut Option<Receiver>, chunk: &ReceivedChunk) -> Result<Content, u64> {
        let ReceivedChunk { last, checksum, .. } = *chunk;
        let mut taken = receiver.take().filter(|receiver| (receiver.last, receiver.checksum) == (last, checksum));
        let Receiver { bytes, .. } = taken.get_or_insert_with(|| Receiver { last, checksum, bytes: Vec::new() });
        if chunk.offset == bytes.len() as u64 {
            bytes.extend_from_slice(&chunk.data);
        }
        let next = bytes.len() as u64;
        if next < chunk.size {
            *receiver = taken;
            return Err(next);
        }
        assert_eq!(crc32c::crc32c(bytes), checksum, "what was put together is what was sent");
        Ok(postcard::from_bytes(bytes).expect("it can be read"))
    }
}
