//! Checks the four session guarantees of Terry, Demers, Petersen, Spreitzer, Theimer and Welch, "Session guarantees for
//! weakly consistent replicated data" (1994), for each key separately. They limit what a client observes in its own
//! session, however stale the replica is that it reads.
//!
//! All four require that, of two operations of a session, the later one does not meet an older version than the earlier
//! one:
//! - *monotonic reads*: a read after a read;
//! - *read your writes*: a read after a write;
//! - *monotonic writes*: a write after a write;
//! - *writes follow reads*: a write after a read.
//!
//! A stale read alone breaks none of them, as long as the session has not met a newer version before. A violation is
//! reported only where it is certain which version is older (see `versions`). For writes, that is only the case
//! if their answers show their place in the order, as the sum does for additions to a counter. Writes of unique values
//! need no check: within a session they are in real-time order anyway.

mod lives;

use super::versions::{self, Access, Seen};
use crate::history::Operation;
use crate::{
    Budget, CheckResult, Checker, OnPrefix, Record, Violation, WitnessOperation,
    property::Property,
    text::{named, time},
    values::value_text,
};
use lives::Lives;
use serde_json::Value;
use std::collections::BTreeMap;

/// The name of this checker in the results.
const NAME: &str = "session-guarantees";

/// Determines which operations form a session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Sessions {
    /// All operations of a process, whichever node answers. A process ends with its first unknown outcome.
    #[default]
    Processes,
    /// The operations of a process at one node, from one start of the node to the next. All operations on one
    /// connection belong to the same session, and a new connection continues it.
    ProcessesAtNodes,
}

/// Checks registers with unique values, and counters whose additions return the new sum.
#[derive(Clone, Debug, Default)]
pub struct SessionGuarantees {
    /// How sessions are delimited.
    pub sessions: Sessions,
    /// The initial value of every register; `Null` stands for "no value".
    pub initial: Value,
}

/// Identifies a session: the process and, if sessions are per node, the node with the number of its life.
type Session<'a> = (u64, Option<(&'a str, usize)>);

impl Checker for SessionGuarantees {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_prefix(&self) -> OnPrefix {
        OnPrefix::All
    }

    fn check(&self, record: &Record, _budget: Budget) -> CheckResult {
        let mut violations = versions::unwritten(&record.operations, &self.initial);
        let keys = match versions::of(&record.operations, &self.initial) {
            Ok(keys) => keys,
            Err(reason) if violations.is_empty() => return CheckResult::unfit(reason),
            Err(_) => BTreeMap::new(),
        };
        let lives = Lives::of(record);
        let (mut judged, mut sessions) = (0, 0);
        for (key, seen) in &keys {
            let mut by_session: BTreeMap<Session<'_>, Newest<'_>> = BTreeMap::new();
            for seen in seen {
                let Some(session) = self.session(&lives, seen.operation) else { continue };
                judged += 1;
                let newest = by_session.entry(session).or_default();
                violations.extend(
                    newest.contradicted(seen).map(|earlier| accuse((key, &self.initial), session, earlier, seen)),
                );
                newest.add(seen);
            }
            sessions += by_session.len() as u64;
        }
        let counts = [("keys", keys.len() as u64), ("sessions", sessions), ("operations", judged)];
        CheckResult::of(violations, counts, || {
            format!("no session met an older version of a key than before ({judged} operations, {} keys)", keys.len())
        })
        .not_judged_unless(judged > 0, "no session met any version")
    }
}

impl SessionGuarantees {
    /// Returns the session that the operation belongs to, or `None` if that is uncertain.
    fn session<'a>(&self, lives: &Lives<'a>, operation: &'a Operation) -> Option<Session<'a>> {
        match self.sessions {
            Sessions::Processes => Some((operation.process, None)),
            Sessions::ProcessesAtNodes => Some((operation.process, Some(lives.of_operation(operation)?))),
        }
    }
}

/// The newest version of a key that a session has read, and the newest that it has written.
#[derive(Default)]
struct Newest<'a>(BTreeMap<Access, Seen<'a>>);

impl<'a> Newest<'a> {
    /// Returns the earlier operations of the session that met a newer version than `later`.
    fn contradicted(&self, later: &Seen<'a>) -> impl Iterator<Item = &Seen<'a>> {
        self.0.values().filter(|earlier| later.version.is_before(earlier.version))
    }

    fn add(&mut self, seen: &Seen<'a>) {
        let newest = self.0.entry(seen.access).or_insert(*seen);
        if newest.version.earliest < seen.version.earliest {
            *newest = *seen;
        }
    }
}

/// Returns the name and the statement of the guarantee that applies to these two kinds of access.
fn guarantee(earlier: Access, later: Access) -> (Property, &'static str) {
    match (earlier, later) {
        (Access::Read, Access::Read) => {
            (Property::MonotonicReads, "A session that has read a version reads this one or a newer one ever after.")
        }
        (Access::Write, Access::Read) => {
            (Property::ReadYourWrites, "A session that has written a version reads this one or a newer one ever after.")
        }
        (Access::Write, Access::Write) => {
            (Property::MonotonicWrites, "What a session writes later takes its place behind what it wrote earlier.")
        }
        (Access::Read, Access::Write) => {
            (Property::WritesFollowReads, "What a session writes takes its place behind what it has read before.")
        }
    }
}

fn accuse((key, initial): (&str, &Value), session: Session<'_>, earlier: &Seen<'_>, later: &Seen<'_>) -> Violation {
    let (property, says) = guarantee(earlier.access, later.access);
    let (process, node) = session;
    let at = node.map_or_else(String::new, |(node, _)| format!(" at {node}"));
    let ended = |seen: &Seen<'_>| time(seen.operation.last_time());
    let (began, before, register) = (time(later.operation.call_time), ended(earlier), named(key, "register"));
    let [first, second] = [earlier, later].map(Seen::text);
    let summary = format!(
        "process {process} {second} of {register}{at} at {}, after it {first}, which ended at {before}: an older version",
        ended(later)
    );
    let explanation = vec![
        says.to_owned(),
        format!("Process {process} {first}{at}, and that ended at {before}."),
        format!("At {began} it began an operation at the same place, which {second}: an older version."),
    ];
    let operations = [earlier, later].map(|seen| WitnessOperation::of(seen.operation, seen.text())).into();
    Violation::shown(property.name(), (key, &value_text(initial)), summary, explanation, operations)
}
