//! The transport of hashicorp/raft. A request is a byte for its type and a map in MessagePack. Its answer is the text of an
//! error and a map. Answers come in the order of the requests.

use super::{Stop, hash, msgpack::Packed, take};
use crate::raft_messages::{Body, Change, Entry, Message, Node, Position, RaftMessages, Voters};

/// The types of entries that change the members: two of old versions, and the present one.
const OLD_CHANGES: [i64; 2] = [2, 3];
const CONFIGURATION: i64 = 5;

pub(super) struct Calls {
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

impl Calls {
    pub fn new(connection: u64) -> Calls {
        Calls { asked: connection << 32, answered: connection << 32, snapshot_bytes: 0 }
    }

    pub fn take_request(
        &mut self,
        bytes: &mut &[u8],
        envelope: Message,
        checker: &mut RaftMessages,
        find: &dyn Fn(&str) -> Option<Node>,
    ) -> Result<(), Stop> {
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
    fn broken(is_accepted: bool, length: usize) -> Vec<String> {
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
            assert_eq!((broken(true, length), broken(false, length)), (vec![], vec!["Commit Quorum".to_owned()]));
        }
    }
}
