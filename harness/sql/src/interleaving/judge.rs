//! Compares the results of a case. A difference that a correct server may show is skipped, and counted.

use super::{
    grammar::ErrorKind,
    plan::{COMMIT, SESSIONS_MAX, Step},
};
use crate::wire::Reply;
use std::fmt;

#[derive(Clone, Debug)]
pub enum Answer {
    Done(Reply),
    Failed {
        kind: ErrorKind,
        code: String,
        message: String,
    },
    /// The answer to the COMMIT of a transaction that has had an error.
    RolledBack,
    /// The server has crashed or hangs.
    Missing,
}

impl Answer {
    pub fn error(&self) -> Option<ErrorKind> {
        if let Answer::Failed { kind, .. } = self { Some(*kind) } else { None }
    }

    /// No query of a grammar promises an order. The names of its columns may differ between twins.
    pub fn sort_rows(&mut self) {
        if let Answer::Done(reply) = self {
            reply.rows.iter_mut().for_each(|rows| rows.sort());
            reply.columns.clear();
        }
    }

    pub fn is_conflict(&self) -> bool {
        matches!(self.error(), Some(ErrorKind::Conflict | ErrorKind::Locked | ErrorKind::Deadlock))
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Answer::Done(reply) => reply.fmt(f),
            Answer::Failed { code, message, .. } => write!(f, "ERROR {code}: {message}"),
            Answer::RolledBack => f.write_str("ROLLBACK"),
            Answer::Missing => f.write_str("no answer"),
        }
    }
}

/// A step that the server has got.
#[derive(Clone, Debug)]
pub struct Sent {
    pub step: Step,
    pub answer: Answer,
    /// Whether the server has said that it waits for a lock.
    pub has_waited: bool,
    /// The position of the last step that was sent before its answer came.
    pub answered_after: usize,
}

impl Sent {
    pub fn agrees_with(&self, other: &Sent) -> bool {
        match (&self.answer, &other.answer) {
            (Answer::Done(one), Answer::Done(two)) => one == two || self.step.has_vague_count,
            (Answer::Failed { code: one, .. }, Answer::Failed { code: two, .. }) => one == two,
            (Answer::RolledBack, Answer::RolledBack) => true,
            _ => false,
        }
    }
}

/// The result of one order of steps.
#[derive(Clone, Debug, Default)]
pub struct Execution {
    pub sent: Vec<Sent>,
    /// The rows of both tables at the end.
    pub tables: Reply,
}

/// The reasons why a case proves nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Skip {
    Refused,
    OtherError,
    LockTimeout,
    AllGivenUp,
    FewCommits,
    DependsOnLocks,
    CommitAfterError,
    OtherWaits,
    OtherConflicts,
    SeveralWaiters,
    RowsAfterWait,
    OrderOfRows,
    KnownCrash,
    HalfScript,
}

impl Skip {
    pub fn words(self) -> &'static str {
        match self {
            Skip::Refused => "the server refused a statement",
            Skip::OtherError => "a statement got an unusual error",
            Skip::LockTimeout => "the wait for a lock timed out",
            Skip::AllGivenUp => "the server gave up all transactions",
            Skip::FewCommits => "fewer than two transactions committed",
            Skip::DependsOnLocks => "a query skipped locked rows",
            Skip::CommitAfterError => "a transaction committed after an error",
            Skip::OtherWaits => "the twins waited for different locks",
            Skip::OtherConflicts => "the server gave up different transactions",
            Skip::SeveralWaiters => "two statements waited at the same time",
            Skip::RowsAfterWait => "a statement read rows after a wait",
            Skip::OrderOfRows => "the order of the rows decided about an error",
            Skip::KnownCrash => "it has all constructs of a known crash",
            Skip::HalfScript => "a script failed after one of its transactions had committed",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    Same,
    Skipped(Skip),
    Different,
}

impl Execution {
    pub fn first_with(&self, kind: ErrorKind) -> Option<&Sent> {
        self.sent.iter().find(|sent| sent.answer.error() == Some(kind))
    }

    /// Returns why it has not done what its case asks for, with the step that shows this.
    pub fn obstacle(&self) -> Option<(Skip, &Sent)> {
        let has_timed_out = |sent: &&Sent| {
            sent.answer.error() == Some(ErrorKind::Locked) && !sent.step.sql.to_ascii_uppercase().contains("NOWAIT")
        };
        let is_given_up = |sent: &Sent| self.of_session(sent.step.session).any(|it| it.answer.is_conflict());
        if let Some(sent) = self.first_with(ErrorKind::Refusal) {
            Some((Skip::Refused, sent))
        } else if let Some(sent) = self.first_with(ErrorKind::Other) {
            Some((Skip::OtherError, sent))
        } else if let Some(sent) = self.sent.iter().find(has_timed_out) {
            Some((Skip::LockTimeout, sent))
        } else if self.sent.iter().all(is_given_up) {
            Some((Skip::AllGivenUp, self.first_conflict()?))
        } else {
            None
        }
    }

    pub fn first_conflict(&self) -> Option<&Sent> {
        self.sent.iter().find(|sent| sent.answer.is_conflict())
    }

    pub fn of_session(&self, session: usize) -> impl Iterator<Item = &Sent> {
        self.sent.iter().filter(move |sent| sent.step.session == session)
    }

    /// Returns the sessions that have committed, in the order of their commits.
    pub fn committed(&self) -> Vec<usize> {
        let commits = self.sent.iter().filter(|it| it.step.sql == COMMIT && matches!(it.answer, Answer::Done(_)));
        commits.map(|sent| sent.step.session).collect()
    }

    /// Returns the steps of this execution and of another one side by side, for the sessions that both have.
    pub fn pairs<'a>(&'a self, other: &'a Execution) -> impl Iterator<Item = (&'a Sent, &'a Sent)> {
        (0..SESSIONS_MAX).flat_map(|session| self.of_session(session).zip(other.of_session(session)))
    }

    /// Returns whether another execution differs in more than its numbers of changed rows, which isolationtester does not print.
    pub fn differs_visibly(&self, other: &Execution) -> bool {
        let differ = |(one, other): (&Sent, &Sent)| match (&one.answer, &other.answer) {
            (Answer::Done(one), Answer::Done(other)) => one.rows != other.rows,
            _ => !one.agrees_with(other),
        };
        self.tables != other.tables || self.pairs(other).any(differ)
    }

    pub fn has_waits(&self) -> bool {
        self.sent.iter().any(|sent| sent.has_waited)
    }

    /// The server decides which of two waiting statements goes on first.
    fn has_several_waiters(&self) -> bool {
        let waits_beside_earlier = |(position, sent): (usize, &Sent)| {
            sent.has_waited && self.sent[..position].iter().any(|it| it.has_waited && it.answered_after >= position)
        };
        self.first_with(ErrorKind::Deadlock).is_some() || self.sent.iter().enumerate().any(waits_beside_earlier)
    }

    fn order(&self) -> Vec<(usize, usize)> {
        self.sent.iter().map(|sent| (sent.step.session, sent.answered_after)).collect()
    }
}

/// The server checks each row when it writes it. So the order of the rows decides whether a statement may take a key that it
/// also frees, and which of two errors it meets first.
fn may_follow_from_order_of_rows(one: &Sent, other: &Sent) -> bool {
    match [one, other].map(|sent| sent.answer.error()) {
        _ if one.agrees_with(other) => false,
        [Some(_), Some(_)] => true,
        errors => errors.contains(&Some(ErrorKind::Duplicate)),
    }
}

pub fn compare_twins(
    one: &Execution,
    other: &Execution,
    waits_keep_meaning: bool,
    depends_on_locks: bool,
) -> Comparison {
    if one.tables == other.tables && one.pairs(other).all(|(one, other)| one.agrees_with(other)) {
        return Comparison::Same;
    }
    let has_waits = one.has_waits() || other.has_waits();
    let skip = if one.pairs(other).any(|(one, other)| one.answer.is_conflict() != other.answer.is_conflict()) {
        Skip::OtherConflicts
    } else if one.order() != other.order() {
        Skip::OtherWaits
    } else if one.has_several_waiters() || other.has_several_waiters() {
        Skip::SeveralWaiters
    } else if has_waits && !waits_keep_meaning {
        Skip::RowsAfterWait
    } else if has_waits && depends_on_locks {
        Skip::DependsOnLocks
    } else if one.pairs(other).any(|(one, other)| may_follow_from_order_of_rows(one, other)) {
        Skip::OrderOfRows
    } else {
        return Comparison::Different;
    };
    Comparison::Skipped(skip)
}

/// Returns why SERIALIZABLE promises no serial order for an execution.
pub fn serial_obstacle(execution: &Execution, depends_on_locks: bool) -> Option<Skip> {
    let committed = execution.committed();
    let is_kept_error =
        |sent: &Sent| committed.contains(&sent.step.session) && !sent.step.is_undone && sent.answer.error().is_some();
    if committed.len() < 2 {
        Some(Skip::FewCommits)
    } else if depends_on_locks {
        Some(Skip::DependsOnLocks)
    } else {
        execution.sent.iter().any(is_kept_error).then_some(Skip::CommitAfterError)
    }
}

/// Compares an execution with one serial order of its committed transactions. A rollback to a savepoint releases locks, so the
/// answers of its steps need not fit.
pub fn compare_serial(execution: &Execution, serial: &Execution) -> Comparison {
    let pairs = serial.sent.iter().enumerate().filter_map(|(position, replayed)| {
        let earlier = serial.sent[..position].iter().filter(|it| it.step.session == replayed.step.session).count();
        Some((execution.of_session(replayed.step.session).nth(earlier)?, replayed))
    });
    match pairs.filter(|(sent, _)| !sent.step.is_undone).find(|(sent, replayed)| !sent.agrees_with(replayed)) {
        Some((sent, replayed)) if may_follow_from_order_of_rows(sent, replayed) => {
            Comparison::Skipped(Skip::OrderOfRows)
        }
        None if execution.tables == serial.tables => Comparison::Same,
        _ => Comparison::Different,
    }
}

/// Returns all orders of these sessions, beginning with the given one.
pub fn orders(sessions: &[usize]) -> Vec<Vec<usize>> {
    if sessions.is_empty() {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for first in sessions {
        let rest = Vec::from_iter(sessions.iter().copied().filter(|session| session != first));
        all.extend(orders(&rest).into_iter().map(|order| [&[*first], &order[..]].concat()));
    }
    all
}
