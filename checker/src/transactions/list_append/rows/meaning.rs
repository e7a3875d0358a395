//! Determines what the answer to one step says about the place of its transaction among the writers of the row.

use crate::transactions::anomaly::Anomaly;
use crate::transactions::history::rows::{Answer, RowStep};
use crate::transactions::history::{NONE, Op};
use crate::transactions::list_append::Lists;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// The answer adds nothing to what the appends and the lists show.
    Nothing,
    /// No order explains the answer.
    Wrong(Anomaly),
    /// The step came after the first append, and before the deletion.
    Exists { creator: Option<u32> },
    /// The step came before the append of this version.
    Before(u32),
    /// The step came before all appends that no read returned.
    BeforeUnread,
    /// The step came after the deletion, or it missed an append that was acknowledged before its transaction began.
    DeletedOrStale,
    /// The absence of the row has several explanations. The transaction had appended `own` elements to it.
    Open { own: u32 },
}

impl Lists<'_> {
    /// Returns the meaning of the step with this index among the steps of a transaction on rows.
    pub fn meaning(&self, id: u32, index: usize) -> Meaning {
        let steps = self.history.rows(id);
        let step = steps[index];
        let (earlier, later) = self.history.ops(id).split_at(step.at as usize);
        let is_deleted = self.row(step.key).deleter == Some(id)
            && steps[..index].iter().any(|other| other.key == step.key && other.has_deleted());
        let own = || earlier.iter().filter(|op| op.key() == step.key).filter_map(|op| op.written());
        let shows_row = |op: &Op| matches!(*op, Op::List { key, len: 1.., .. } if key == step.key);
        match step.answer {
            Answer::Unknown => Meaning::Nothing,
            Answer::TooShort | Answer::Unasked => Meaning::Wrong(Anomaly::PredicateMismatch),
            Answer::Present if step.has_list() => Meaning::Nothing,
            Answer::Present if is_deleted => Meaning::Wrong(Anomaly::Internal),
            Answer::Present if step.has_deleted() && later.iter().any(shows_row) => Meaning::Wrong(Anomaly::Internal),
            _ if is_deleted || !self.longest[step.key as usize].is_order => Meaning::Nothing,
            Answer::Present if own().next().is_some() => Meaning::Nothing,
            Answer::Present => self.presence(id, step),
            Answer::Absent if own().next().is_some() => self.absence_of_own(step, &Vec::from_iter(own())),
            Answer::Absent => self.absence(id, step),
        }
    }

    fn presence(&self, id: u32, step: RowStep) -> Meaning {
        let row = self.row(step.key);
        let mut others = row.appenders.iter().map(|&(appender, _)| appender).filter(|&appender| appender != id);
        let first = self.ordered(step.key).first().map(|&version| self.history.version_of(version).writer);
        let creator = match (first, others.next()) {
            (Some(first), _) if first == id => return Meaning::Wrong(Anomaly::FutureRead),
            // The read of that element is reported already.
            (Some(first), _) if !self.happened_at_all(first) => return Meaning::Nothing,
            (Some(first), _) => Some(first),
            (None, Some(other)) => others.next().is_none().then_some(other),
            (None, None) if row.failed.is_some() => return Meaning::Wrong(Anomaly::AbortedRead),
            (None, None) if row.appenders.is_empty() => return Meaning::Wrong(Anomaly::GarbageRead),
            (None, None) => return Meaning::Wrong(Anomaly::FutureRead),
        };
        // A deleter comes after all appenders anyway.
        if step.has_deleted() { Meaning::Nothing } else { Meaning::Exists { creator } }
    }

    fn absence(&self, id: u32, step: RowStep) -> Meaning {
        let (history, row, ordered) = (self.history, self.row(step.key), self.ordered(step.key));
        let decisive = ordered.get(step.length as usize - 1).copied();
        let writer = decisive.map(|version| history.version_of(version).writer);
        if row.length < step.length || writer.is_some_and(|writer| !self.happened_at_all(writer)) {
            return Meaning::Nothing;
        }
        if row.possible_deleters.iter().any(|&deleter| self.may_see(id, deleter)) {
            let long_enough_since = writer.map_or(row.end, |writer| history.transaction(writer).ret);
            let is_late = long_enough_since < history.transaction(id).call;
            return if is_late { Meaning::DeletedOrStale } else { Meaning::Open { own: 0 } };
        }
        match decisive {
            Some(version) => Meaning::Before(version),
            None if step.length as usize == ordered.len() + 1 => Meaning::BeforeUnread,
            None => Meaning::Open { own: 0 },
        }
    }

    /// A transaction that has appended the versions `own` to a row sees the list that ends with them.
    fn absence_of_own(&self, step: RowStep, own: &[u32]) -> Meaning {
        let places = || own.iter().map(|&version| self.place[version as usize]);
        let unread = places().filter(|&place| place == NONE).count() as u32;
        let length_min = match unread {
            0 => places().max().map_or(0, |place| place + 1),
            _ => self.longest[step.key as usize].len + unread,
        };
        if length_min >= step.length {
            Meaning::Wrong(Anomaly::Internal)
        } else if unread == 0 || self.row(step.key).length < step.length {
            Meaning::Nothing
        } else {
            Meaning::Open { own: own.len() as u32 }
        }
    }

    /// Returns whether the deletion of another transaction began early enough for a reader to see it.
    pub fn may_see(&self, reader: u32, deleter: u32) -> bool {
        reader != deleter && self.history.transaction(deleter).call < self.history.transaction(reader).ret
    }
}
