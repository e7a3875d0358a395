//! Writes a failed interleaving of two scripts down.

use super::{
    compare::{Mask, Place, Run},
    pairs::Failure,
    script::INVARIANT,
    workbench::Pair,
};
use crate::{
    Database, Isolation,
    interleaving::finding::{Failed, SESSIONS, numbered_steps},
    wire::Reply,
};
use whitewater_engine::system::Excuse;

pub struct Finding<'a> {
    pub database: &'a Database,
    pub pair: Pair<'a>,
    pub failure: Failure,
    pub run: &'a Run,
    /// The serial orders that could explain it.
    pub serial: Vec<(&'a [usize], &'a Run)>,
    pub mask: &'a Mask,
    /// The next isolation level at which no order has this failure.
    pub safe_level: Option<Isolation>,
}

impl Finding<'_> {
    pub fn report(&self) {
        let [first, second] = self.pair.scripts.map(|script| script.name.as_str());
        let scripts = if first == second { format!("two runs of {first}") } else { format!("{first} and {second}") };
        let (property, claim) = match self.failure {
            Failure::NoSerialOrder => ("Serial Order", "give a result that they cannot give one after the other"),
            Failure::Invariant => ("Invariant", "break the invariant"),
        };
        let level = self.database.settings.isolation.keywords();
        let summary = match self.safe_level {
            Some(safe) => format!("at {level}, {scripts} {claim}; it disappears at {}", safe.keywords()),
            None if self.sets_level() => format!("at the isolation level that a script sets, {scripts} {claim}"),
            None => format!("at {level}, {scripts} {claim}; no isolation level prevents that"),
        };
        let mut lines = vec![match first == second {
            true => format!("The sessions a and b both run {first}."),
            false => format!("The session a runs {first}, and the session b runs {second}."),
        }];
        lines.extend(numbered_steps(&self.run.sent));
        lines.extend(self.evidence());
        lines.extend(self.advice());
        let failed = Failed {
            property,
            excuse: Excuse::DiskError,
            constructs: vec![first.to_owned(), second.to_owned()],
            summary,
            files: vec![("txt", lines.join("\n") + "\n")],
            explanation: lines,
        };
        failed.report(self.database);
    }

    fn evidence(&self) -> Vec<String> {
        match (self.failure, &self.run.broken) {
            (Failure::Invariant, Some((line, rows))) => {
                vec![format!("Then the query in line {line} of {INVARIANT} returns {rows}.")]
            }
            _ => self.serial.iter().map(|(sessions, serial)| self.differences(sessions, serial)).collect(),
        }
    }

    /// Describes the first answer and the tables in which a serial order differs.
    fn differences(&self, sessions: &[usize], serial: &Run) -> String {
        let order = match sessions {
            [] => "Without any transaction".to_owned(),
            [only] => format!("With only {}", SESSIONS[*only]),
            _ => format!("In the order {}, {}", SESSIONS[sessions[0]], SESSIONS[sessions[1]]),
        };
        let mut places = self.mask.differences(self.run, serial);
        places.dedup_by(|later, _| matches!(later, Place::Answer { .. }));
        let parts = Vec::from_iter(places.iter().map(|place| self.difference(place, serial)));
        format!("{order}, {}.", parts.join("; "))
    }

    fn difference(&self, place: &Place, serial: &Run) -> String {
        let [own, other] = [self.run, serial].map(|run| {
            Vec::from_iter(run.replies().get(place).into_iter().flatten().map(|reply| self.mask.apply(place, reply)))
        });
        let mut pairs = own.iter().zip(&other).filter(|(own, other)| own != other);
        match (place, pairs.next()) {
            (Place::Table(name), Some((own, other))) => {
                format!("{name} has {} in place of {}", rows_only_in(other, own), rows_only_in(own, other))
            }
            (Place::Table(name), None) => {
                format!("the table {name} {}", if other.is_empty() { "is missing" } else { "exists" })
            }
            (Place::Answer { session, line }, Some((_, other))) => {
                format!("line {line} of {} gets {other}", SESSIONS[*session])
            }
            (Place::Answer { session, line }, None) => {
                let words = if other.len() < own.len() { "does not run, or is rolled back" } else { "runs, too" };
                format!("line {line} of {} {words}", SESSIONS[*session])
            }
        }
    }

    fn sets_level(&self) -> bool {
        let phrases = ["isolation level", "_isolation"];
        self.run.sent.iter().any(|sent| phrases.iter().any(|it| sent.step.sql.to_ascii_lowercase().contains(it)))
    }

    fn advice(&self) -> Option<String> {
        let mut clients = self.pair.scripts.iter().zip(&self.run.clients);
        if let Some(level) = self.safe_level {
            Some(format!(
                "At {}, the server may refuse one of them instead, so retry it after such an error.",
                level.keywords()
            ))
        } else if self.failure == Failure::Invariant && self.serial.iter().any(|(_, serial)| serial.broken.is_some()) {
            Some("They also break it one after the other, so the cause is no race.".to_owned())
        } else if self.sets_level() {
            Some("A script sets its own isolation level, which overrides those that were tried.".to_owned())
        } else {
            let (script, client) = clients.find(|(_, client)| client.transactions > 1)?;
            Some(format!(
                "{} has {} transactions. Put its statements between one BEGIN and one COMMIT.",
                script.name, client.transactions
            ))
        }
    }
}

fn rows_only_in(these: &Reply, those: &Reply) -> Reply {
    let mut rows = these.rows().to_vec();
    for row in those.rows() {
        if let Some(position) = rows.iter().position(|own| own == row) {
            rows.remove(position);
        }
    }
    Reply { rows: Some(rows), ..Reply::default() }
}
