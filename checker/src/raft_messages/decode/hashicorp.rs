//! The transport of hashicorp/raft. A request is a byte for its type and a map in MessagePack. Its answer is the text of an
//! error and a map. Answers come in the order of the requests.
//!
//! A port may serve other protocols too. Then the first byte of a connection chooses one, and each program has its own
//! numbers for that. So the first request decides whether a connection is one of Raft.

use super::{Stop, TLS_START, hash, msgpack::Packed, take};
use crate::raft_messages::{Body, Change, Entry, Message, Node, Position, RaftMessages, Voters};

/// The types of requests are 0 to this one.
const LAST_KIND: u8 = 4;
/// The types of entries that change the members: two of old versions, and the present one.
const OLD_CHANGES: [i64; 2] = [2, 3];
const CONFIGURATION: i64 = 5;

pub(super) struct Calls {
    /// Whether the connection has begun with a request of Raft.
    is_raft: bool,
    /// The numbers of the last request and of the last answer.
    asked: u64,
    answered: u64,
    /// The bytes of a snapshot that still follow its request.
    snapshot_bytes: usize,
}

fn voters(mut data: &[u8], find: &dyn Fn(&str) -> Option<Node>) -> Option<Change> {
    let configuration = Packed::take(&mut data).ok()?;
    let mut voters = configuration.field("Servers").items().iter().filter(|server| server.number("Suffrage") == Ok(0));
    let all =
        voters.try_fold(0, |all, server| Some(all | 1 << find(str::from_utf8(server.field("Address").bytes()).ok()?)?));
    Some(Change::To(Voters::of(all?)))
}

/// Returns the number of bytes before the first request of a connection.
fn prefix_length(bytes: &[u8]) -> Result<usize, Stop> {
    let start = bytes.first_chunk::<3>().ok_or(Stop::Incomplete)?;
    if start.starts_with(TLS_START) || start[1..] == *TLS_START {
        return Err(Stop::Encrypted);
    }
    let is_map = |tag: u8| matches!(tag, 0x80..=0x8f | 0xde | 0xdf);
    let length = (0..2).find(|at| start[*at] <= LAST_KIND && is_map(start[at + 1])).ok_or(Stop::Foreign)?;
    match Packed::take(&mut &bytes[length + 1..]) {
        // The request for a transfer has no term, and old versions have no number.
        Ok(request) if ["Term", "ProtocolVersion"].iter().any(|name| *request.field(name) != Packed::Nil) => Ok(length),
        Err(Stop::Incomplete) => Err(Stop::Incomplete),
        _ => Err(Stop::Foreign),
    }
}

impl Calls {
    pub fn new(connection: u64) -> Calls {
        Calls { is_raft: false, asked: connection << 32, answered: connection << 32, snapshot_bytes: 0 }
    }

    pub fn take_request(
        &mut self,
        bytes: &mut &[u8],
        envelope: Message,
        checker: &mut RaftMessages,
        find: &dyn Fn(&str) -> Option<Node>,
    ) -> Result<(), Stop> {
        if !self.is_raft {
            take(bytes, prefix_length(bytes)?)?;
            self.is_raft = true;
            return Ok(());
        }
        if self.snapshot_bytes > 0 {
            self.snapshot_bytes -= take(bytes, bytes.len().clamp(1, self.snapshot_bytes))?.len();
            return Ok(());
        }
        let (kind, request) = (take(bytes, 1)?[0], Packed::take(bytes)?);
        let position = |term, index| Ok(Position { term: request.number(term)?, index: request.number(index)? });
        let entry = |entry: &Packed<'_>| {
            let (kind, data) = (entry.number("Type")?, entry.field("Data").bytes());
            let change = match kind {
                CONFIGURATION => voters(data, find).or(Some(Change::Unknown)),
                _ => OLD_CHANGES.contains(&kind).then_some(Change::Unknown),
            };
            // Each founder writes the first configuration itself, perhaps in another order.
            Ok(Entry {
                term: Some(entry.number("Term")?),
                content: (entry.number("Index")? > 1).then(|| hash((kind, data))),
                change,
            })
        };
        let entries = request.field("Entries").items().iter().map(entry).collect::<Result<Vec<_>, Stop>>()?;
        let body = match kind {
            0 => Body::Append {
                prev: position("PrevLogTerm", "PrevLogEntry")?,
                count: entries.len() as i64,
                commit: Some(request.number("LeaderCommitIndex")?),
            },
            1 => Body::VoteRequest { last: position("LastLogTerm", "LastLogIndex")? },
            2 => {
                self.snapshot_bytes = request.number("Size")? as usize;
                Body::Snapshot { last: position("LastLogTerm", "LastLogIndex")? }
            }
            // The request for a transfer, which no rule concerns either, and that for a pre-vote.
            3 | 4 => Body::PreVote,
            _ => return Err(Stop::Garbled),
        };
        self.asked += 1;
        checker.add(
            Message { term: request.number("Term").unwrap_or(0), id: Some(self.asked), body, ..envelope },
            &entries,
        );
        Ok(())
    }

    pub fn take_answer(
        &mut self,
        bytes: &mut &[u8],
        envelope: Message,
        checker: &mut RaftMessages,
    ) -> Result<(), Stop> {
        if !self.is_raft {
            return Err(Stop::Foreign);
        }
        let (error, answer) = (Packed::take(bytes)?, Packed::take(bytes)?);
        self.answered += 1;
        let body = match (answer.number("Granted"), answer.number("Success")) {
            _ if !error.bytes().is_empty() => return Ok(()),
            (Ok(granted), _) => Body::Vote { is_granted: granted == 1 },
            (_, Ok(1)) => Body::Accepted { matched: None },
            (_, Ok(_)) => Body::Refused { last: answer.number("LastLog").ok() },
            _ => return Ok(()),
        };
        checker.add(Message { term: answer.number("Term")?, id: Some(self.answered), body, ..envelope }, &[]);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::raft_messages::{
        Cluster, RaftMessages,
        decode::{Connection, Protocol},
    };
    use serde_json::{Value, json};

    const NO_ERROR: u8 = 0xa0;

    /// Encodes small values in MessagePack.
    fn packed(value: &Value) -> Vec<u8> {
        let (tag, rest) = match value {
            Value::Null => (0xc0, Vec::new()),
            Value::Bool(flag) => (0xc2 + usize::from(*flag), Vec::new()),
            Value::Number(number) => (0xcf, number.as_u64().expect("an index").to_be_bytes().to_vec()),
            Value::String(text) => (0xa0 + text.len(), text.as_bytes().to_vec()),
            Value::Array(items) => (0x90 + items.len(), items.iter().flat_map(packed).collect()),
            Value::Object(fields) => (
                0x80 + fields.len(),
                fields.iter().flat_map(|(name, it)| [packed(&json!(name)), packed(it)].concat()).collect(),
            ),
        };
        [vec![tag as u8], rest].concat()
    }

    /// Returns the broken rules if n1 commits an entry that n2 has accepted or refused, read in parts of this length.
    fn broken(is_accepted: bool, prefix: &[u8], length: usize) -> Vec<String> {
        let append = |prev: u64, entries: Value, commit: u64| json!({"Term": 2, "PrevLogTerm": prev, "PrevLogEntry": prev, "Entries": entries, "LeaderCommitIndex": commit});
        let calls = [
            (1, json!({"Term": 2, "LastLogTerm": 1, "LastLogIndex": 1}), "", json!({"Term": 2, "Granted": true})),
            (
                2,
                json!({"Term": 2, "LastLogTerm": 1, "LastLogIndex": 1, "Size": 5}),
                "state",
                json!({"Term": 2, "Success": true}),
            ),
            (
                0,
                append(1, json!([{"Index": 2, "Term": 2, "Type": 0, "Data": "x"}]), 0),
                "",
                json!({"Term": 2, "Success": is_accepted, "LastLog": 1}),
            ),
            (0, append(2, Value::Null, 2), "", json!({"Term": 2, "Success": is_accepted, "LastLog": 1})),
        ];
        let nodes = vec!["n1".to_owned(), "n2".to_owned()];
        let mut checker = RaftMessages::new(Cluster { nodes, founders: 0b11, ..Cluster::default() });
        let mut connection = Connection::new(Protocol::Hashicorp, [0, 1], 1);
        connection.read((0, 0), prefix, &mut checker, &|_| None);
        for (kind, request, rest, answer) in calls {
            let sides =
                [[vec![kind], packed(&request), rest.into()].concat(), [vec![NO_ERROR], packed(&answer)].concat()];
            for (node, bytes) in sides.iter().enumerate() {
                bytes.chunks(length).for_each(|part| connection.read((node, 0), part, &mut checker, &|_| None));
            }
        }
        assert_eq!(checker.gap(), None);
        checker.judge(0).expect("messages").violations.into_iter().map(|it| it.property).collect()
    }

    #[test]
    fn answers_belong_to_their_requests_however_the_bytes_are_split() {
        for length in 1..100 {
            for prefix in [&[][..], &[1], &[2], &[0x90]] {
                assert_eq!(broken(true, prefix, length), [""; 0]);
                assert_eq!(broken(false, prefix, length), ["Commit Quorum"]);
            }
        }
    }

    #[test]
    fn other_protocols_on_the_port_are_no_gap_unless_they_may_hide_raft() {
        let call = [vec![0], packed(&json!({"ServiceMethod": "Status.Ping", "Seq": 1})), packed(&json!({}))].concat();
        let multiplexed = [4, 0, 1, 0, 1, 0, 0, 0, 1];
        for (bytes, is_gap) in [
            (&call[..], false),
            (&multiplexed, false),
            (b"GET / HTTP/1.1", false),
            (&[0x16, 3, 1, 2], true),
            (&[3, 0x16, 3, 1], true),
        ] {
            let nodes = vec!["n1".to_owned(), "n2".to_owned()];
            let mut checker = RaftMessages::new(Cluster { nodes, ..Cluster::default() });
            let mut connection = Connection::new(Protocol::Hashicorp, [0, 1], 1);
            for node in [0, 1] {
                bytes.chunks(1).for_each(|byte| connection.read((node, 0), byte, &mut checker, &|_| None));
            }
            assert_eq!((checker.gap().is_some(), checker.counts.messages), (is_gap, 0), "{bytes:?}");
        }
    }
}
