//! Passes the messages of etcd/raft to the checker. The numbers are those in its `raft.proto`.

use super::{members::Members, parsed, signed};
use crate::raft_messages::{
    Body, Form, Index, LogEntry, Message, Node, Position, RaftMessages, Term,
    decode::{Stop, hash},
};

/// The fields of a message.
const TYPE: u64 = 1;
const TO: u64 = 2;
const FROM: u64 = 3;
const TERM: u64 = 4;
const LOG_TERM: u64 = 5;
const INDEX: u64 = 6;
const ENTRIES: u64 = 7;
const COMMIT: u64 = 8;
const SNAPSHOT_FIELD: u64 = 9;
const REJECT: u64 = 10;
const REJECT_HINT: u64 = 11;

/// The fields of an entry, of a snapshot, and of its metadata.
const ENTRY_TYPE: u64 = 1;
const ENTRY_TERM: u64 = 2;
const ENTRY_DATA: u64 = 4;
const METADATA: u64 = 2;
const METADATA_INDEX: u64 = 2;
const METADATA_TERM: u64 = 3;

/// The types of messages that a rule concerns. The others carry proposals, reads, transfers and pre-votes.
const APPEND: u64 = 3;
const APPEND_ANSWER: u64 = 4;
const VOTE_REQUEST: u64 = 5;
const VOTE: u64 = 6;
const SNAPSHOT: u64 = 7;
const HEARTBEAT: u64 = 8;
const HEARTBEAT_ANSWER: u64 = 9;

/// The way from some bytes of one node to the checker.
pub(super) struct Translation<'a> {
    pub envelope: Message,
    pub members: &'a mut Members,
    pub checker: &'a mut RaftMessages,
    pub find: &'a dyn Fn(&str) -> Option<Node>,
}

impl Translation<'_> {
    /// For an append, it returns what [`Translation::add_append`] does.
    pub fn add_message(&mut self, bytes: &[u8]) -> Result<Option<Position>, Stop> {
        let fields = parsed(bytes)?;
        let kind = fields.number(TYPE);
        // A heartbeat from no member keeps an idle stream open.
        if !(APPEND..=HEARTBEAT_ANSWER).contains(&kind) || fields.number(FROM) == 0 {
            return Ok(None);
        }
        self.members.note_id(self.envelope.from, fields.number(FROM));
        self.members.note_id(self.envelope.to, fields.number(TO));
        let number = |field| signed(fields.number(field));
        let term = number(TERM)?;
        let position = Position { term: number(LOG_TERM)?, index: number(INDEX)? };
        let is_refusal = fields.number(REJECT) != 0;
        let message = Message { term, ..self.envelope };
        // A candidate asks once in a term, and the answer repeats that term.
        let of_election = |body| Message { id: Some(term.unsigned_abs()), body, ..message };
        match kind {
            APPEND => {
                let entries = Vec::from_iter(fields.repeated(ENTRIES));
                return self.add_append(term, position, &entries, number(COMMIT)?).map(Some);
            }
            APPEND_ANSWER if is_refusal => {
                let refusal = Form::Refusal { rejected: position.index, hint: Some(number(REJECT_HINT)?) };
                self.checker.add_form(message, refusal);
            }
            // This only tells an old leader the present term. Even the present leader sends it.
            APPEND_ANSWER if position.index == 0 => {}
            APPEND_ANSWER => {
                self.checker.add(Message { body: Body::Accepted { matched: Some(position.index) }, ..message }, &[]);
            }
            VOTE_REQUEST => self.checker.add(of_election(Body::VoteRequest { last: position }), &[]),
            VOTE => self.checker.add(of_election(Body::Vote { is_granted: !is_refusal }), &[]),
            SNAPSHOT => {
                let metadata = parsed(parsed(fields.bytes(SNAPSHOT_FIELD))?.bytes(METADATA))?;
                let last = Position {
                    term: signed(metadata.number(METADATA_TERM))?,
                    index: signed(metadata.number(METADATA_INDEX))?,
                };
                let voters = self.members.voters_at(last, self.checker.cluster.founders);
                self.checker.add_form(message, Form::Snapshot { last, voters });
            }
            HEARTBEAT => self.checker.add_form(message, Form::Heartbeat { commit: Some(number(COMMIT)?) }),
            _ => self.checker.add_form(message, Form::HeartbeatAnswer),
        }
        Ok(None)
    }

    /// Returns the term of the append, and the index at which it ends.
    pub fn add_append(
        &mut self,
        term: Term,
        prev: Position,
        encoded: &[&[u8]],
        commit: Index,
    ) -> Result<Position, Stop> {
        let mut entries = Vec::with_capacity(encoded.len());
        let mut last = prev;
        let mut members = self.members.at(prev, self.checker.cluster.founders);
        for entry in encoded {
            let entry = parsed(entry)?;
            let (kind, data) = (entry.number(ENTRY_TYPE), entry.bytes(ENTRY_DATA));
            last = Position { term: signed(entry.number(ENTRY_TERM))?, index: last.index + 1 };
            let change = self.members.apply(&mut members, kind, data, self.find);
            self.members.note_entry(last, &members);
            // Each founder writes the entries of term 1 itself.
            let content = (last.term > 1).then(|| hash((kind, data)));
            entries.push(LogEntry { term: Some(last.term), content, change });
        }
        let append = Form::Append { prev, entries: &entries, commit: Some(commit) };
        self.checker.add_form(Message { term, ..self.envelope }, append);
        Ok(Position { term, index: last.index })
    }
}
