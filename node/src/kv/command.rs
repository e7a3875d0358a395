//! The commands that the state machine receives through the log.

use super::query::Query;
use crate::raft::types::Version;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::ops::Deref;

/// A key or a value in a command, owned or borrowed.
pub trait Argument: Deref<Target = [u8]> + AsRef<[u8]> {}

impl Argument for Bytes {}
impl Argument for &[u8] {}

/// The command in a log entry.
///
/// Existing logs contain its encoding. New variants may be added at the end, with the version that introduces them
/// ([`Command::since`]). Existing variants must keep their position and their fields, because the encoding contains no
/// names. This applies to all types in it.
///
/// `B` is the type of keys and values. A replica decodes them as `&[u8]`, which point into the log entry. Copies would be
/// short-lived allocations between those of the store, and in a large store each of them costs several cache misses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command<B = Bytes> {
    /// Executes the work each time that it appears in the log.
    Work(Work<B>),
    /// Opens a [session](super::session), and replies with its number.
    OpenSession,
    /// Executes the work only once, even if it appears in the log several times under the same sequence number.
    InSession {
        /// The number of the client's session.
        session: u64,
        /// The client's number for this command. It starts at 1, and the client uses each number for one command only.
        sequence: u64,
        work: Work<B>,
    },
    /// Closes a session. Replies with 1, or with 0 if there is no such session.
    CloseSession {
        /// The number of the session.
        session: u64,
    },
}

/// The effect of a command on the keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Work<B = Bytes> {
    Change(Change<B>),
    Transaction(Transaction<B>),
}

/// Changes and queries that are executed together, without other commands in between, if the watched keys are
/// unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction<B = Bytes> {
    /// Keys, each with the version that the client has seen ([`Query::Versions`]). If one of the versions has changed,
    /// nothing is executed, and the reply is [`Reply::NilArray`](super::Reply::NilArray).
    pub watched: Vec<(B, u64)>,
    /// The operations to execute. The reply is an array with the reply to each of them. An operation that fails does
    /// not stop the others.
    pub operations: Vec<Operation<B>>,
}

/// An operation in a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation<B = Bytes> {
    Change(Change<B>),
    /// A query, which sees the effects of the operations before it.
    Query(Query),
}

impl<B> Operation<B> {
    /// Returns the key that this operation changes. If it changes several, returns the first one.
    pub(super) fn changed_key(&self) -> Option<&B> {
        let Operation::Change(change) = self else { return None };
        match change {
            Change::Set { key, .. }
            | Change::IncrBy { key, .. }
            | Change::Append { key, .. }
            | Change::Push { key, .. }
            | Change::Pop { key, .. }
            | Change::Sadd { key, .. }
            | Change::Srem { key, .. } => Some(key),
            Change::Del { keys } => keys.first(),
            Change::Mset { pairs } => pairs.first().map(|(key, _)| key),
            Change::Flush => None,
        }
    }
}

/// A change of the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change<B = Bytes> {
    /// Sets a key to a string, if the condition holds.
    Set {
        key: B,
        value: B,
        condition: Condition<B>,
        /// Whether to reply with the old value. Otherwise the reply says whether the new value was set.
        get: bool,
    },
    /// Removes keys. Replies with the number of keys that existed.
    Del {
        /// The keys to remove.
        keys: Vec<B>,
    },
    /// Adds a number to a string that is a decimal number, and replies with the sum. A missing key counts as 0.
    IncrBy {
        key: B,
        /// The number to add, which may be negative.
        by: i64,
    },
    /// Appends to a string, and replies with its new length. A missing key counts as empty.
    Append {
        key: B,
        /// The bytes to append.
        value: B,
    },
    /// Sets several keys to strings.
    Mset {
        /// The keys and their new values.
        pairs: Vec<(B, B)>,
    },
    /// Adds elements at one end of a list, one after another, and replies with the new length of the list.
    Push {
        key: B,
        /// The end at which the elements are added.
        end: End,
        elements: Vec<B>,
    },
    /// Removes elements from one end of a list, and replies with them.
    Pop {
        key: B,
        /// The end from which the elements are removed.
        end: End,
        /// The maximum number of elements, which are returned in an array. If it is `None`, a single element is removed
        /// and returned without an array.
        count: Option<u64>,
    },
    /// Adds elements to a set. Replies with the number of elements that the set did not contain before.
    Sadd {
        key: B,
        /// The elements to add.
        members: Vec<B>,
    },
    /// Removes elements from a set. Replies with the number of elements that the set contained before.
    Srem {
        key: B,
        /// The elements to remove.
        members: Vec<B>,
    },
    /// Removes all keys.
    Flush,
}

/// The condition for a [`Change::Set`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition<B = Bytes> {
    /// No condition.
    Always,
    /// The key does not exist (`NX`).
    IfAbsent,
    /// The key exists (`XX`).
    IfPresent,
    /// The key exists and has exactly this value (`IFEQ`). This makes the change a compare-and-set.
    IfEqual(B),
}

/// An end of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum End {
    /// The end with index 0.
    Left,
    /// The end with index -1.
    Right,
}

/// The error for bytes that are not an encoded command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a log entry of {bytes} bytes is not a command")]
pub struct DecodeError {
    /// The number of bytes.
    pub bytes: usize,
}

impl From<Change> for Command {
    fn from(change: Change) -> Command {
        Command::Work(Work::Change(change))
    }
}

impl From<Transaction> for Command {
    fn from(transaction: Transaction) -> Command {
        Command::Work(Work::Transaction(transaction))
    }
}

/// A command that is ready for the log. Encoding a large one takes long, so the client's task does that.
#[derive(Debug)]
pub struct EncodedCommand {
    pub bytes: Bytes,
    /// See [`Command::since`].
    pub since: Version,
}

impl From<&Command> for EncodedCommand {
    fn from(command: &Command) -> EncodedCommand {
        EncodedCommand { bytes: command.encode(), since: command.since() }
    }
}

impl Command {
    /// Encodes the command for a log entry.
    pub fn encode(&self) -> Bytes {
        // The encoding is kept as long as the log entry, so its buffer has no spare capacity.
        let size = postcard::serialize_with_flavor(self, postcard::ser_flavors::Size::default());
        let bytes = size.and_then(|size| postcard::to_extend(self, Vec::with_capacity(size)));
        // Serialization to memory cannot fail: postcard supports all values of these types.
        bytes.expect("a command has an encoding").into()
    }

    /// Returns the first version whose nodes can execute this command. A leader refuses the command until all members
    /// have that version, because the others could not decode its log entry.
    pub fn since(&self) -> Version {
        let is_new = |change: &Change| matches!(change, Change::Flush);
        let has_new = match self {
            Command::Work(Work::Change(change)) | Command::InSession { work: Work::Change(change), .. } => {
                is_new(change)
            }
            Command::Work(Work::Transaction(transaction))
            | Command::InSession { work: Work::Transaction(transaction), .. } => {
                let is_new = |operation: &Operation| matches!(operation, Operation::Change(change) if is_new(change));
                transaction.operations.iter().any(is_new)
            }
            Command::OpenSession | Command::CloseSession { .. } => false,
        };
        if has_new { Version(1) } else { Version::FIRST }
    }
}

impl<'a, B: Deserialize<'a>> Command<B> {
    /// Decodes a command. The bytes must contain exactly one command.
    pub fn decode(bytes: &'a [u8]) -> Result<Command<B>, DecodeError> {
        match postcard::take_from_bytes(bytes) {
            Ok((command, [])) => Ok(command),
            _ => Err(DecodeError { bytes: bytes.len() }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn set() -> Command {
        let condition = Condition::IfEqual("old".into());
        Change::Set { key: "k".into(), value: "new".into(), condition, get: true }.into()
    }

    #[test]
    fn encoding_is_the_one_in_existing_logs() {
        let (key, two) = (|| Bytes::from("k"), || vec![Bytes::from("a"), Bytes::from("b")]);
        let rows: [(Change, &[u8]); 9] = [
            (Change::Del { keys: two() }, b"\x01\x02\x01a\x01b"),
            (Change::IncrBy { key: key(), by: -3 }, b"\x02\x01k\x05"),
            (Change::Append { key: key(), value: "v".into() }, b"\x03\x01k\x01v"),
            (Change::Mset { pairs: vec![(key(), "v".into())] }, b"\x04\x01\x01k\x01v"),
            (Change::Push { key: key(), end: End::Right, elements: two() }, b"\x05\x01k\x01\x02\x01a\x01b"),
            (Change::Pop { key: key(), end: End::Left, count: Some(2) }, b"\x06\x01k\x00\x01\x02"),
            (Change::Sadd { key: key(), members: two() }, b"\x07\x01k\x02\x01a\x01b"),
            (Change::Srem { key: key(), members: two() }, b"\x08\x01k\x02\x01a\x01b"),
            (Change::Flush, b"\x09"),
        ];
        for (change, expected) in &rows {
            assert_eq!(Command::from(change.clone()).encode(), [b"\x00\x00", *expected].concat());
        }
        let operations = vec![Operation::Change(rows[0].0.clone()), Operation::Query(Query::Get { key: key() })];
        let transaction = Transaction { watched: vec![(key(), 300)], operations };
        let expected = b"\x00\x01\x01\x01k\xac\x02\x02\x00\x01\x02\x01a\x01b\x01\x00\x01k";
        assert_eq!(&Command::from(transaction).encode()[..], expected);
        assert_eq!(&Command::OpenSession.encode()[..], b"\x01");
        let numbered = Command::InSession { session: 7, sequence: 300, work: Work::Change(rows[0].0.clone()) };
        assert_eq!(&numbered.encode()[..], b"\x02\x07\xac\x02\x00\x01\x02\x01a\x01b");
        assert_eq!(&Command::CloseSession { session: 300 }.encode()[..], b"\x03\xac\x02");
        assert_eq!(&set().encode()[..], b"\x00\x00\x00\x01k\x03new\x03\x03old\x01");
    }

    #[test]
    fn command_is_decoded_only_whole() {
        let bytes = set().encode();
        assert_eq!(Command::decode(&bytes), Ok(set()));
        for length in 0..bytes.len() {
            assert_eq!(Command::<&[u8]>::decode(&bytes[..length]), Err(DecodeError { bytes: length }));
        }
        assert!(Command::<&[u8]>::decode(&[&bytes[..], b"!"].concat()).is_err());
    }

    #[test]
    fn new_change_needs_a_new_version_wherever_it_is() {
        let version = |change: Change| {
            let operations = vec![Operation::Query(Query::Dbsize), Operation::Change(change.clone())];
            let transaction = Work::Transaction(Transaction { watched: vec![], operations });
            let in_session = |work| Command::InSession { session: 1, sequence: 1, work };
            let commands = [
                change.clone().into(),
                in_session(Work::Change(change)),
                in_session(transaction.clone()),
                Command::Work(transaction),
            ];
            commands.map(|command| command.since())
        };
        assert_eq!(version(Change::Flush), [Version(1); 4]);
        assert_eq!(version(Change::Del { keys: vec![] }), [Version::FIRST; 4]);
    }

    proptest! {
        #[test]
        fn any_bytes_are_decoded_or_refused(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
            // A number can have more than one encoding, so compare the commands and not their bytes.
            if let Ok(command) = Command::<Bytes>::decode(&bytes) {
                prop_assert_eq!(Command::decode(&command.encode()), Ok(command));
            }
        }
    }
}
