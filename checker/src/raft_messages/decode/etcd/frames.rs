//! Finds the messages in the body of a request or a response.
//!
//! | path | the body with messages | its form |
//! | --- | --- | --- |
//! | `/raft` | the request | one message |
//! | `/raft/snapshot` | the request | a message after its length, and then the database |
//! | `/raft/stream/message/…` | the response | messages, each after its length |
//! | `/raft/stream/msgapp/…` | the response | frames with appends, each after a byte for its type |
//!
//! Lengths and other numbers outside of messages have eight bytes, the highest first.

use super::{signed, translation::Translation};
use crate::raft_messages::{
    Position,
    decode::{Stop, take},
};

/// The types of frames in a stream of appends. A continuation has only entries and a commit index. It follows the last
/// entry of the stream, in the same term.
const KEEP_ALIVE: u8 = 0;
const CONTINUATION: u8 = 1;
const WHOLE: u8 = 2;

#[derive(Default)]
pub(super) struct Frames {
    layout: Layout,
    /// The bytes that are no whole frame yet.
    rest: Vec<u8>,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Layout {
    #[default]
    NoMessages,
    One,
    Snapshot,
    Messages,
    /// `end` has the term of the last append, and the index at which it has ended.
    Appends {
        end: Position,
    },
    /// A stream of a later version.
    Unknown,
}

impl Frames {
    /// Returns the readers for the body of a request to this path, and for that of its response.
    pub fn of_exchange(path: &str) -> [Frames; 2] {
        let stream = path.strip_prefix("/raft/stream/").and_then(|rest| rest.split('/').next());
        let layouts = match (path, stream) {
            ("/raft", _) => [Layout::One, Layout::NoMessages],
            ("/raft/snapshot", _) => [Layout::Snapshot, Layout::NoMessages],
            (_, Some("message")) => [Layout::NoMessages, Layout::Messages],
            (_, Some("msgapp")) => [Layout::NoMessages, Layout::Appends { end: Position::default() }],
            (_, Some(_)) => [Layout::NoMessages, Layout::Unknown],
            (_, None) => [Layout::NoMessages; 2],
        };
        layouts.map(|layout| Frames { layout, rest: Vec::new() })
    }

    pub fn waiting(&self) -> usize {
        self.rest.len()
    }

    pub fn add(&mut self, data: &[u8], translation: &mut Translation<'_>) -> Result<(), Stop> {
        self.rest.extend(data);
        let mut left = &self.rest[..];
        loop {
            let mut bytes = left;
            match self.layout.take_frame(&mut bytes, translation) {
                Ok(()) => left = bytes,
                Err(Stop::Incomplete) => break,
                Err(stop) => return Err(stop),
            }
        }
        self.rest.drain(..self.rest.len() - left.len());
        Ok(())
    }

    pub fn end(self, translation: &mut Translation<'_>) -> Result<(), Stop> {
        if self.layout == Layout::One { translation.add_message(&self.rest).map(drop) } else { Ok(()) }
    }
}

impl Layout {
    fn take_frame(&mut self, bytes: &mut &[u8], translation: &mut Translation<'_>) -> Result<(), Stop> {
        match self {
            Layout::NoMessages => _ = take(bytes, bytes.len().max(1))?,
            Layout::One => return Err(Stop::Incomplete),
            Layout::Snapshot => {
                translation.add_message(take_sized(bytes)?)?;
                *self = Layout::NoMessages;
            }
            Layout::Messages => _ = translation.add_message(take_sized(bytes)?)?,
            Layout::Appends { end } => match take(bytes, 1)?[0] {
                KEEP_ALIVE => {}
                CONTINUATION => {
                    let count = take_number(bytes)?;
                    let entries = (0..count).map(|_| take_sized(bytes)).collect::<Result<Vec<_>, Stop>>()?;
                    let commit = signed(take_number(bytes)?)?;
                    *end = translation.add_append(end.term, *end, &entries, commit)?;
                }
                WHOLE => *end = translation.add_message(take_sized(bytes)?)?.ok_or(Stop::Garbled)?,
                _ => return Err(Stop::Garbled),
            },
            Layout::Unknown => return Err(Stop::Garbled),
        }
        Ok(())
    }
}

fn take_number(bytes: &mut &[u8]) -> Result<u64, Stop> {
    Ok(take(bytes, 8)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

fn take_sized<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], Stop> {
    let length = take_number(bytes)?;
    take(bytes, length as usize)
}
