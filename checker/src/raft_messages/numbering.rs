//! Some nodes send the length of a log where others send its last index. The indices of appends are the standard, and the
//! messages show by how much the other numbers exceed them. Until they do, a rule takes the reading that accuses least.

use super::{Body, Index, LogEntry, Message, Position, RaftMessages, Term};

#[derive(Clone, Copy, PartialEq)]
pub(super) struct Numbering {
    /// The bounds of the offset that the system adds to an index in `last_log_index`.
    least: Index,
    greatest: Index,
    /// The offset that the system adds to an index in `leader_commit`; `None` before the first append.
    commit: Option<Index>,
}

impl Default for Numbering {
    fn default() -> Numbering {
        Numbering { least: 0, greatest: 1, commit: None }
    }
}

impl Numbering {
    /// Returns the latest end that a candidate's log may have, given the one in its request.
    pub fn longest(self, last: Position) -> Position {
        Position { index: last.index - self.least, ..last }
    }

    pub fn shortest(self, last: Position) -> Position {
        Position { index: last.index - self.greatest, ..last }
    }

    pub fn commit_index(self, sent: Index) -> Index {
        sent - self.commit.unwrap_or(0)
    }

    /// Returns a sentence for a proof whose messages have other indices than its summary.
    pub fn note(self) -> Option<String> {
        (self.least != 0).then(|| {
            format!("The appends show that `last_log_index` differs by {} from the last entry's index.", self.least)
        })
    }

    /// The first append of all shows how an empty log is numbered. Dummy entries, which have term 0, belong to that log.
    fn begin(&mut self, append: Body, entries: &[LogEntry], last: Option<Position>) {
        self.commit = Some(0);
        let Body::Append { prev, commit, .. } = append else { return };
        if prev.term > 0 {
            return;
        }
        let dummies = entries.iter().take_while(|entry| entry.term.is_some_and(|term| term <= 0)).count();
        let start = prev.index + dummies as Index;
        let offset = last.filter(|last| last.term <= 0).map(|last| last.index - start);
        self.least = self.least.min(offset.unwrap_or(0));
        self.greatest = self.greatest.max(offset.unwrap_or(0));
        let may_be_length = entries.is_empty() || start < 0 || offset == Some(1);
        if may_be_length && commit == Some(start + 1) {
            self.commit = Some(1);
        }
    }

    /// The leader of a term has stood with a log that ended at `last`. It had all its entries of earlier terms by then, and
    /// none of its own.
    fn narrow(&mut self, term: Term, last: Position, entry: Position) {
        if entry.term < term {
            self.greatest = (last.index - entry.index).clamp(self.least, self.greatest);
        } else {
            self.least = (last.index - entry.index + 1).clamp(self.least, self.greatest);
        }
    }
}

impl RaftMessages {
    /// Takes an append or a snapshot before the rules do.
    pub(super) fn learn_numbering(&mut self, message: Message, entries: &[LogEntry]) {
        let before = self.numbering;
        if before.commit.is_some() && before.least == before.greatest {
            return;
        }
        let last = self.terms.get(&message.term).and_then(|record| record.candidates.get(&message.from)?.last);
        if before.commit.is_none() {
            self.numbering.begin(message.body, entries, last);
        }
        // Many heartbeats have a `prev` that means nothing.
        if let (Body::Append { prev, count: 1.., .. }, Some(last)) = (message.body, last)
            && !self.is_deposed(message.from, message.term)
        {
            let sent = entries.iter().zip(prev.index + 1..);
            for entry in sent.filter_map(|(entry, index)| Some(Position { term: entry.term?, index })).chain([prev]) {
                self.numbering.narrow(message.term, last, entry);
            }
        }
        if self.numbering != before {
            for term in Vec::from_iter(self.terms.keys().copied()) {
                self.note_base(term);
            }
        }
    }
}
