//! The ways in which a case fails, and the decision about its history.

use super::{fault::Role, history::History};
use crate::adapter::Ability;
use std::{collections::BTreeSet, fmt};
use whitewater_model::{
    checker::{Budget, Checker, Kafka, Record, Verdict, Violation, Witness, judge::ALLOWED, property::Property},
    history::{Event, pair},
    verdict::NO_CRASH,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// The history proves it, however slow the machine was.
    Violation(&'static str),
    /// The history proves it if each member had the time to commit before it gave its partitions back.
    Handover(&'static str),
    Stall(Goal),
    /// This call of the library has not returned.
    Hang(&'static str),
    /// The library has said that its client has to be replaced, after a fault that is meant to be retried.
    GaveUp,
    /// A member that polls has lost its partitions, without a fault.
    Expelled,
    /// A call of a single producer has failed, without a fault.
    NeedlessError,
    /// The library has reported neither an offset nor an error for a record.
    SilentSend,
    Crash,
}

/// The progress that a scenario waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    Open(Role),
    Send,
    Commit,
    Consume(Role),
    AutomaticCommit,
    /// This call succeeds, or fails in another way than with the advice to repeat it.
    Call(&'static str),
    EndOfTransactions,
}

#[derive(Clone, Debug)]
pub struct Alarm {
    pub symptom: Symptom,
    /// The checker's sentence, or the last error of the library. It may be empty.
    pub detail: String,
    /// The operations that show a violation.
    pub proof: Vec<String>,
}

impl Symptom {
    /// Returns whether a busy machine can cause it. It then counts only if it repeats alone.
    pub fn depends_on_time(self) -> bool {
        !matches!(self, Symptom::Violation(_))
    }

    /// Returns whether a client has stopped working.
    pub fn is_standstill(self) -> bool {
        matches!(self, Symptom::Stall(_) | Symptom::Hang(_) | Symptom::GaveUp | Symptom::SilentSend | Symptom::Crash)
    }

    /// A member that goes back also copies a record twice, and only its listener lets the checker see the first.
    pub fn is_like(self, other: Symptom) -> bool {
        let repeats = [Property::RepeatedMessage, Property::CopiedTwice].map(|it| Symptom::Violation(it.name()));
        self == other || repeats.contains(&self) && repeats.contains(&other)
    }

    /// Results and accept files store this name.
    pub fn property(self) -> &'static str {
        match self {
            Symptom::Violation(property) | Symptom::Handover(property) => property,
            Symptom::Stall(_) => "No Stall",
            Symptom::Hang(_) => "No Hang",
            Symptom::GaveUp => "Same Client Works",
            Symptom::Expelled => "Member Stays",
            Symptom::NeedlessError => "No Needless Error",
            Symptom::SilentSend => "No Silent Send",
            Symptom::Crash => NO_CRASH,
        }
    }
}

impl Alarm {
    pub fn new(symptom: Symptom, detail: impl Into<String>) -> Alarm {
        Alarm { symptom, detail: detail.into(), proof: Vec::new() }
    }
}

impl fmt::Display for Alarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.symptom {
            Symptom::Violation(_) | Symptom::Handover(_) => return f.write_str(&self.detail),
            Symptom::Stall(Goal::Open(role)) => write!(f, "{role} cannot be opened")?,
            Symptom::Stall(Goal::Send) => f.write_str("sends keep failing")?,
            Symptom::Stall(Goal::Commit) => f.write_str("transactions keep failing")?,
            Symptom::Stall(Goal::Consume(role)) => write!(f, "{role} does not consume the waiting records")?,
            Symptom::Stall(Goal::AutomaticCommit) => f.write_str("the automatic commits have stopped")?,
            Symptom::Stall(Goal::Call(call)) => write!(f, "the call `{call}` keeps failing")?,
            Symptom::Stall(Goal::EndOfTransactions) => {
                f.write_str("a transaction stays open after its producer is fenced")?
            }
            Symptom::Hang(call) => write!(f, "the call `{call}` does not return")?,
            Symptom::GaveUp => f.write_str("a client has to be replaced after a fault that it could have retried")?,
            Symptom::Expelled => {
                f.write_str("a member loses its partitions, although it polls and no request fails")?
            }
            Symptom::NeedlessError => f.write_str("a call fails, although no fault has failed a request")?,
            Symptom::SilentSend => f.write_str("`flush` reports neither an offset nor an error for a record")?,
            Symptom::Crash => f.write_str("the process of the library ends")?,
        }
        if self.detail.is_empty() { Ok(()) } else { write!(f, "; the library last said: {}", self.detail) }
    }
}

/// The decision about the history of a case.
pub struct Judgement {
    pub alarm: Option<Alarm>,
    /// The history as the checker has got it.
    pub events: Vec<Event>,
    /// The reason why it proves less than it should.
    pub doubt: Option<String>,
    /// The anomalies that the library may have, or that the history cannot tell from correct behaviour.
    pub allowed: BTreeSet<String>,
}

/// `are_handovers_clean` says that each member had to commit all its records before it gave a partition back.
pub fn judge(history: &History, abilities: &BTreeSet<Ability>, are_handovers_clean: bool) -> Judgement {
    let plain = judge_events(history.events(false), abilities, Symptom::Violation);
    if plain.alarm.is_none() && are_handovers_clean {
        return judge_events(history.events(true), abilities, Symptom::Handover);
    }
    plain
}

fn judge_events(events: Vec<Event>, abilities: &BTreeSet<Ability>, symptom: fn(&'static str) -> Symptom) -> Judgement {
    let operations = pair(events.iter().cloned()).expect("a client makes one call at a time");
    let checker = if abilities.contains(&Ability::Idempotence) { Kafka::default() } else { Kafka::MAY_REPEAT };
    let result = checker.check(&Record { operations, ..Record::default() }, Budget::default());
    let is_promised = |it: &&Violation| abilities.contains(&Ability::Order) || !it.is_of(Property::OrderOfOffsets);
    let alarm = result.violations.iter().find(is_promised).map(|violation| {
        let property = Property::named(&violation.property).expect("the checker names its properties").name();
        let proof = match &violation.witness {
            Witness::Operations { operations, .. } => {
                operations.iter().map(|it| format!("process {}: {}", it.process, it.text)).collect()
            }
            _ => Vec::new(),
        };
        Alarm { symptom: symptom(property), detail: violation.summary.clone(), proof }
    });
    let counted = result.counts.keys().filter_map(|name| name.strip_prefix(ALLOWED));
    let mut allowed = BTreeSet::from_iter(counted.map(|name| name.replace('_', " ")));
    if !result.violations.iter().all(|violation| is_promised(&violation)) {
        allowed.insert("reordered sends".to_owned());
    }
    Judgement { alarm, events, allowed, doubt: (result.verdict == Verdict::Unknown).then_some(result.summary) }
}
