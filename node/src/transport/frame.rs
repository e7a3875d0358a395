//! The wire format: `[length of the payload, u32 LE][CRC-32C of the payload, u32 LE][payload]`. The payload begins with
//! a byte for its kind and version, followed by the sender's [stamp](Stamp) in 16 bytes. The rest is a message, a
//! greeting, an introduction or a refusal in postcard's encoding. Refusals go in the opposite direction of the
//! connection.
//!
//! A message may be followed by fields that a later version of the protocol has added ([`crate::raft::message`]). A node
//! ignores what it does not know there. At present, only the [`Statement`] follows an acknowledgement.
//!
//! The stamp is in each frame, and not only at the beginning of a connection, so that each frame is independent.

use super::passport::{Refusal, Stamp};
use crate::raft::{Body, Incarnation, Message, NodeId, Statement};
use bytes::{Buf, BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// The maximum length of a frame's payload, in bytes.
pub const PAYLOAD_BYTES_MAX: usize = 64 << 20;

/// The most bytes that the driver's thread encodes, decodes, reads or writes for a peer at once, so that heartbeats do not
/// wait. A chunk of a snapshot is smaller.
pub const STEP_BYTES: usize = 320 << 10;

const HEADER_BYTES: usize = 8;
// The kinds 1 and 2 stay unused: earlier versions of the protocol used them for messages and greetings without a stamp.
const MESSAGE: u8 = 3;
const GREETING: u8 = 4;
const REFUSAL: u8 = 5;
const INTRODUCTION: u8 = 6;

/// The content of a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    Message(Message),
    /// The first frame of a connection to a peer that may not know the sender.
    Greeting(Greeting),
    /// An exchange between the founders of a cluster.
    Introduction(Introduction),
    /// The answer to a frame that the receiver refuses.
    Refusal(Refusal),
}

/// The name and address of the node that opened a connection. A receiver that does not know this node yet needs them to
/// answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Greeting {
    pub from: NodeId,
    /// The address, in the format of the cluster's configuration.
    pub address: String,
}

/// A message that a new founder of a cluster exchanges with the other founders before it takes part.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Introduction {
    pub from: NodeId,
    /// Whether the sender waits for the receiver's introduction.
    pub asks: bool,
    /// What the sender knows about the receiver's data directory, or `None` if it knows nothing.
    pub knows: Option<Knowledge>,
}

/// What a node permanently knows about another node's data directory, even if that directory is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Knowledge {
    /// The number of the data directory.
    pub incarnation: Incarnation,
    /// Whether a committed configuration contains this number.
    pub is_recorded: bool,
}

impl Frame {
    /// Returns the sender of the frame.
    pub fn from(&self) -> NodeId {
        match self {
            Frame::Message(message) => message.from,
            Frame::Greeting(greeting) => greeting.from,
            Frame::Introduction(introduction) => introduction.from,
            Frame::Refusal(refusal) => refusal.by,
        }
    }
}

/// The reason why a stream of frames cannot be read any further.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// The announced length is greater than [`PAYLOAD_BYTES_MAX`].
    #[error("a frame of {0} bytes; at most {PAYLOAD_BYTES_MAX} are allowed")]
    Length(usize),
    /// The payload was damaged on its way.
    #[error("a frame's checksum is {found:08x}, its payload's {computed:08x}")]
    Checksum {
        /// The checksum in the frame.
        found: u32,
        /// The checksum of the received payload.
        computed: u32,
    },
    /// The kind is unknown. The sender may use another version of this protocol.
    #[error(
        "a frame of kind {0:?}; this node knows {MESSAGE}, a message, {GREETING}, a greeting, {REFUSAL}, a refusal, and {INTRODUCTION}, an introduction"
    )]
    Kind(Option<u8>),
    /// The payload cannot be decoded.
    #[error("a frame that cannot be read: {0}")]
    Payload(#[from] postcard::Error),
}

/// Appends the frame for a message to `out`.
pub fn encode(stamp: Stamp, message: &Message, out: &mut BytesMut) {
    match &message.body {
        Body::AppendAccepted { statement, .. } => put(MESSAGE, stamp, &(message, statement), out),
        _ => put(MESSAGE, stamp, message, out),
    }
}

pub fn encode_greeting(stamp: Stamp, greeting: &Greeting, out: &mut BytesMut) {
    put(GREETING, stamp, greeting, out);
}

pub fn encode_introduction(stamp: Stamp, introduction: &Introduction, out: &mut BytesMut) {
    put(INTRODUCTION, stamp, introduction, out);
}

pub fn encode_refusal(stamp: Stamp, refusal: &Refusal, out: &mut BytesMut) {
    put(REFUSAL, stamp, refusal, out);
}

fn put(kind: u8, stamp: Stamp, what: &impl Serialize, out: &mut BytesMut) {
    let start = out.len();
    out.put_bytes(0, HEADER_BYTES);
    out.put_u8(kind);
    out.put_u64_le(stamp.cluster);
    out.put_u64_le(stamp.incarnation.0);
    let end = postcard::serialize_with_flavor(what, Payload(out));
    debug_assert!(end.is_ok(), "writing to memory succeeds");
    let payload = &out[start + HEADER_BYTES..];
    let (length, checksum) = (payload.len() as u32, crc32c::crc32c(payload));
    out[start..start + 4].copy_from_slice(&length.to_le_bytes());
    out[start + 4..start + HEADER_BYTES].copy_from_slice(&checksum.to_le_bytes());
}

/// The output that postcard writes to. Its output for any type that implements [`Extend`] would write one byte at a
/// time.
struct Payload<'a>(&'a mut BytesMut);

impl postcard::ser_flavors::Flavor for Payload<'_> {
    type Output = ();

    fn try_push(&mut self, byte: u8) -> postcard::Result<()> {
        self.0.put_u8(byte);
        Ok(())
    }

    fn try_extend(&mut self, bytes: &[u8]) -> postcard::Result<()> {
        self.0.put_slice(bytes);
        Ok(())
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}

/// Returns whether the received bytes begin with a complete frame of more than [`STEP_BYTES`].
pub fn has_large_frame(mut buffer: &[u8]) -> bool {
    let received = buffer.len().saturating_sub(HEADER_BYTES);
    buffer.try_get_u32_le().is_ok_and(|length| (STEP_BYTES + 1..=received).contains(&(length as usize)))
}

/// Removes the next frame from the received bytes. Returns it with its sender's stamp, or `None` if it is not complete
/// yet.
///
/// # Errors
/// If the bytes are not a valid frame. The connection must then be closed, because the position of the next frame is
/// unknown.
pub fn decode(buffer: &mut BytesMut) -> Result<Option<(Stamp, Frame)>, FrameError> {
    if buffer.len() < HEADER_BYTES {
        return Ok(None);
    }
    let mut header = &buffer[..HEADER_BYTES];
    let (length, found) = (header.get_u32_le() as usize, header.get_u32_le());
    if length > PAYLOAD_BYTES_MAX {
        return Err(FrameError::Length(length));
    }
    if buffer.len() < HEADER_BYTES + length {
        buffer.reserve(HEADER_BYTES + length - buffer.len());
        return Ok(None);
    }
    buffer.advance(HEADER_BYTES);
    let mut payload: Bytes = buffer.split_to(length).freeze();
    let computed = crc32c::crc32c(&payload);
    if computed != found {
        return Err(FrameError::Checksum { found, computed });
    }
    let kind = payload.try_get_u8().ok();
    let Some(kind @ (MESSAGE | GREETING | REFUSAL | INTRODUCTION)) = kind else { return Err(FrameError::Kind(kind)) };
    let mut number = || payload.try_get_u64_le().map_err(|_| postcard::Error::DeserializeUnexpectedEnd);
    let stamp = Stamp { cluster: number()?, incarnation: Incarnation(number()?) };
    let frame = match kind {
        MESSAGE => Frame::Message(decode_message(&payload)?),
        GREETING => Frame::Greeting(postcard::from_bytes(&payload)?),
        INTRODUCTION => Frame::Introduction(postcard::from_bytes(&payload)?),
        _ => Frame::Refusal(postcard::from_bytes(&payload)?),
    };
    Ok(Some((stamp, frame)))
}

fn decode_message(payload: &[u8]) -> postcard::Result<Message> {
    let (mut message, added): (Message, &[u8]) = postcard::take_from_bytes(payload)?;
    // Nodes of the first version add nothing.
    if let Body::AppendAccepted { statement, .. } = &mut message.body
        && !added.is_empty()
    {
        *statement = postcard::from_bytes::<Statement>(added)?;
    }
    Ok(message)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        raft::{Body, Entry, EntryId, LogIndex, NodeId, Payload, Term, Version},
        transport::Reason,
    };
    use proptest::prelude::*;

    const STAMP: Stamp = Stamp { cluster: u64::MAX - 1, incarnation: Incarnation(3) };

    fn append(index: u64, command: Vec<u8>) -> Message {
        let id = EntryId { term: Term(3), index: LogIndex(index) };
        let entries = vec![Entry { id, payload: Payload::Command(command.into()) }];
        let body = Body::Append { prev: EntryId::default(), entries, commit: LogIndex(1), round: 7 };
        Message { from: NodeId(1), to: NodeId(2), term: Term(3), body }
    }

    /// Returns the bytes of a message in its frame.
    fn message_bytes(message: &Message) -> Vec<u8> {
        let mut frame = BytesMut::new();
        encode(STAMP, message, &mut frame);
        frame[HEADER_BYTES + 17..].to_vec()
    }

    /// The bytes are those of commit 82548dc.
    #[test]
    fn acknowledgement_is_understood_by_the_first_version_and_from_it() {
        let accepted = |statement| {
            let body = Body::AppendAccepted { matched: LogIndex(7), round: 300, statement };
            Message { from: NodeId(2), to: NodeId(1), term: Term(3), body }
        };
        let first = [2, 1, 3, 5, 7, 0xac, 2];
        let stated = accepted(Statement { version: Version::OWN, promise: 150, is_full: true });
        let bytes = message_bytes(&stated);
        // The first version ignores what follows the message.
        assert!(bytes.starts_with(&first) && bytes.len() > first.len(), "{bytes:?}");
        assert_eq!(decode_message(&bytes).unwrap(), stated);
        assert_eq!(decode_message(&first).unwrap(), accepted(Statement::default()));
        // So does this one with the fields of later versions.
        assert_eq!(decode_message(&[&bytes[..], &[9, 9][..]].concat()).unwrap(), stated);
    }

    proptest! {
        #[test]
        fn messages_survive_any_division_into_reads(
            commands in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..300), 1..5),
            step in 1usize..64,
        ) {
            let messages: Vec<Message> = (1..).zip(commands).map(|(index, command)| append(index, command)).collect();
            let greeting = Greeting { from: NodeId(1), address: "here".to_owned() };
            let mut sent = BytesMut::new();
            encode_greeting(STAMP, &greeting, &mut sent);
            messages.iter().for_each(|message| encode(STAMP, message, &mut sent));
            let refusal = Refusal { by: NodeId(2), reason: Reason::Cluster { own: 1, theirs: u64::MAX } };
            encode_refusal(STAMP, &refusal, &mut sent);
            let knows = Some(Knowledge { incarnation: Incarnation(u64::MAX), is_recorded: true });
            let introduction = Introduction { from: NodeId(3), asks: false, knows };
            encode_introduction(STAMP, &introduction, &mut sent);
            let (mut buffer, mut received) = (BytesMut::new(), Vec::new());
            for part in sent.chunks(step) {
                buffer.extend_from_slice(part);
                while let Some((stamp, frame)) = decode(&mut buffer).unwrap() {
                    prop_assert_eq!(stamp, STAMP);
                    received.push(frame);
                }
            }
            let expected = std::iter::once(Frame::Greeting(greeting)).chain(messages.into_iter().map(Frame::Message));
            let expected = expected.chain([Frame::Refusal(refusal), Frame::Introduction(introduction)]);
            prop_assert_eq!(received, expected.collect::<Vec<_>>());
        }

        #[test]
        fn a_changed_byte_of_the_payload_is_noticed(command in prop::collection::vec(any::<u8>(), 0..64), at: usize, flip in 1u8..) {
            let mut buffer = BytesMut::new();
            encode(STAMP, &append(1, command), &mut buffer);
            let at = HEADER_BYTES + at % (buffer.len() - HEADER_BYTES);
            buffer[at] ^= flip;
            let is_noticed = matches!(decode(&mut buffer), Err(FrameError::Checksum { .. }));
            prop_assert!(is_noticed);
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            let mut buffer = BytesMut::from(&bytes[..]);
            while let Ok(Some(_)) = decode(&mut buffer) {}
        }
    }
}
