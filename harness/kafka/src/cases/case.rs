//! A case as data, and the application that follows from it.

use super::fault::Fault;
use crate::adapter::Ability;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{collections::BTreeSet, fmt, time::Duration};

/// The timeouts of all libraries. They have the order of their defaults, and are as short as a busy machine allows.
pub mod times {
    use std::time::Duration;

    pub const REQUEST: Duration = Duration::from_secs(3);
    /// A broker refuses a shorter one by default.
    pub const SESSION: Duration = Duration::from_secs(6);
    pub const DELIVERY: Duration = Duration::from_secs(8);
    pub const REBALANCE: Duration = Duration::from_secs(10);
    pub const TRANSACTION: Duration = Duration::from_secs(25);
    /// The interval of heartbeats, and of automatic commits.
    pub const PERIOD: Duration = Duration::from_millis(500);
}

/// Cases are ordered by their size. Files store them, so a new field needs a default.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    pub scenario: Scenario,
    /// The seed for the log of the scenario `read`.
    #[serde(default)]
    pub log: u8,
    #[serde(default)]
    pub habits: BTreeSet<Habit>,
    pub fault: Option<Fault>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scenario {
    Produce,
    Transact,
    Read,
    Consume,
    Copy,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Habit {
    CooperativeAssignor,
    ServerAssignor,
    ManualCommits,
    NoListener,
    ShortPolls,
    NoPauses,
    LargePolls,
    SmallFetches,
    SlowWork,
    AwaitedSends,
    UnawaitedSends,
    LargeBatches,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

/// Returns the name under which files store a value.
pub fn name_of(value: impl Serialize) -> String {
    json!(value).as_str().expect("a variant without fields").to_owned()
}

impl Scenario {
    pub const ALL: [Scenario; 5] =
        [Scenario::Produce, Scenario::Transact, Scenario::Read, Scenario::Consume, Scenario::Copy];

    pub fn needs(self) -> &'static [Ability] {
        match self {
            Scenario::Produce => &[],
            Scenario::Transact => &[Ability::Transactions],
            Scenario::Consume => &[Ability::Groups],
            Scenario::Read | Scenario::Copy => &[Ability::Groups, Ability::Transactions],
        }
    }

    pub fn habits(self) -> &'static [Habit] {
        use Habit::*;
        match self {
            Scenario::Produce => &[LargeBatches, Gzip, Snappy, Lz4, Zstd],
            Scenario::Transact => &[AwaitedSends, UnawaitedSends, LargeBatches, Gzip, Snappy, Lz4, Zstd],
            Scenario::Read => &[SmallFetches, LargePolls],
            Scenario::Consume => {
                &[CooperativeAssignor, ServerAssignor, ManualCommits, ShortPolls, NoPauses, LargePolls]
            }
            Scenario::Copy => &[CooperativeAssignor, ServerAssignor, NoListener, SlowWork, AwaitedSends, LargePolls],
        }
    }

    pub fn words(self) -> &'static str {
        match self {
            Scenario::Produce => "a producer sends rounds of records",
            Scenario::Transact => "a producer commits a transaction, aborts one, and commits more",
            Scenario::Read => "a consumer reads a log in which transactions interleave",
            Scenario::Consume => "a second member joins a group, and leaves it",
            Scenario::Copy => "a group copies records in transactions",
        }
    }
}

impl Habit {
    pub fn needs(self) -> Option<Ability> {
        match self {
            Habit::CooperativeAssignor => Some(Ability::Cooperative),
            Habit::ServerAssignor => Some(Ability::Server),
            Habit::NoListener => Some(Ability::Rebalances),
            Habit::Gzip => Some(Ability::Gzip),
            Habit::Snappy => Some(Ability::Snappy),
            Habit::Lz4 => Some(Ability::Lz4),
            Habit::Zstd => Some(Ability::Zstd),
            _ => None,
        }
    }

    /// Returns whether both are values of one setting.
    pub fn excludes(self, other: Habit) -> bool {
        let settings: [&[Habit]; 3] = [
            &[Habit::CooperativeAssignor, Habit::ServerAssignor],
            &[Habit::AwaitedSends, Habit::UnawaitedSends],
            &COMPRESSIONS,
        ];
        settings.iter().any(|values| values.contains(&self) && values.contains(&other))
    }

    /// Returns the requests whose content or time it changes.
    pub fn changes(self) -> &'static [&'static str] {
        match self {
            Habit::CooperativeAssignor | Habit::ShortPolls => &["JoinGroup", "SyncGroup", "OffsetCommit"],
            Habit::ServerAssignor => &["ConsumerGroupHeartbeat", "OffsetCommit", "TxnOffsetCommit"],
            Habit::ManualCommits | Habit::NoPauses => &["OffsetCommit"],
            Habit::NoListener | Habit::SlowWork => &["Produce", "Heartbeat", "ConsumerGroupHeartbeat"],
            Habit::AwaitedSends | Habit::LargeBatches => &["Produce"],
            // Only the commit can then tell that a request before it has failed.
            Habit::UnawaitedSends => &["InitProducerId", "AddPartitionsToTxn", "Produce"],
            Habit::SmallFetches | Habit::LargePolls => &["Fetch"],
            Habit::Gzip | Habit::Snappy | Habit::Lz4 | Habit::Zstd => &[],
        }
    }
}

const COMPRESSIONS: [Habit; 4] = [Habit::Gzip, Habit::Snappy, Habit::Lz4, Habit::Zstd];

impl Case {
    pub fn control(scenario: Scenario, habits: &[Habit]) -> Case {
        Case { scenario, log: 0, habits: habits.iter().copied().collect(), fault: None }
    }

    pub fn parse(text: &str) -> Result<Case, String> {
        let case: Case = toml::from_str(text).map_err(|error| error.message().to_owned())?;
        case.fault.iter().try_for_each(Fault::check)?;
        Ok(case)
    }

    pub fn text(&self) -> String {
        toml::to_string(self).expect("a case has only strings and numbers")
    }

    /// Returns a key by which the smaller of two cases comes first.
    pub fn size(&self) -> impl Ord + use<'_> {
        (self.fault.is_some(), self.habits.len(), self)
    }

    /// Returns the cases that lack one of its habits.
    pub fn smaller(&self) -> impl Iterator<Item = Case> {
        let without = |habit: &Habit| self.habits.iter().filter(|other| *other != habit).copied().collect();
        self.habits.iter().map(move |habit| Case { habits: without(habit), ..self.clone() })
    }

    pub fn needs(&self) -> impl Iterator<Item = Ability> {
        self.scenario.needs().iter().copied().chain(self.habits.iter().filter_map(|habit| habit.needs()))
    }

    pub fn has(&self, habit: Habit) -> bool {
        self.habits.contains(&habit)
    }

    pub fn poll_timeout(&self) -> Duration {
        Duration::from_millis(if self.has(Habit::ShortPolls) { 1 } else { 100 })
    }

    /// Returns the time for which the application does other work after a poll.
    pub fn pause(&self) -> Duration {
        Duration::from_millis(if self.has(Habit::NoPauses) { 5 } else { 150 })
    }

    /// Returns the time for which it works within a transaction. A fault can then begin and end between two of its calls.
    pub fn work(&self) -> Duration {
        if self.has(Habit::SlowWork) { times::SESSION / 3 } else { Duration::ZERO }
    }

    /// Returns whether it waits for a group of records within a transaction.
    pub fn awaits_sends(&self, is_last_group: bool) -> bool {
        if is_last_group { self.has(Habit::AwaitedSends) } else { !self.has(Habit::UnawaitedSends) }
    }

    pub fn commits_automatically(&self) -> bool {
        self.scenario == Scenario::Consume && !self.has(Habit::ManualCommits)
    }

    pub fn assignor(&self) -> Option<Ability> {
        let habit = [Habit::CooperativeAssignor, Habit::ServerAssignor].into_iter().find(|habit| self.has(*habit));
        habit.and_then(Habit::needs)
    }

    /// Returns the fields of the request `open`, but for the address.
    pub fn settings(&self, group: &str, topic: &str, transactional_id: &str) -> Value {
        let ms = |time: Duration| time.as_millis() as u64;
        let mut settings = json!({"times": {
            "request_ms": ms(times::REQUEST),
            "delivery_ms": ms(times::DELIVERY),
            "transaction_ms": ms(times::TRANSACTION),
            "session_ms": ms(times::SESSION),
            "heartbeat_ms": ms(times::PERIOD),
            "rebalance_ms": ms(times::REBALANCE),
            "auto_commit_ms": ms(times::PERIOD),
        }});
        if matches!(self.scenario, Scenario::Produce | Scenario::Transact | Scenario::Copy) {
            let compression = COMPRESSIONS.into_iter().find(|habit| self.has(*habit));
            settings["producer"] = json!({
                "transactional_id": (self.scenario != Scenario::Produce).then_some(transactional_id),
                "linger_ms": if self.has(Habit::LargeBatches) { 100 } else { 0 },
                "compression": compression.map_or("none".to_owned(), name_of),
            });
        }
        if matches!(self.scenario, Scenario::Read | Scenario::Consume | Scenario::Copy) {
            settings["consumer"] = json!({
                "group": group,
                "topic": topic,
                "auto_commit": self.commits_automatically(),
                "assignor": self.assignor().map_or("eager".to_owned(), name_of),
                "listener": !self.has(Habit::NoListener),
                "records_max": if self.has(Habit::LargePolls) { 500 } else { 2 },
                "fetch_bytes": if self.has(Habit::SmallFetches) { 250 } else { 1 << 20 },
            });
        }
        settings
    }

    /// Returns the words that tell it from the cases of other bugs.
    pub fn constructs(&self) -> Vec<String> {
        let fault = self.fault.iter().map(|fault| format!("{} at {}", fault.harm.kind(), fault.place.api()));
        [name_of(self.scenario)].into_iter().chain(fault).chain(self.habits.iter().map(name_of)).collect()
    }

    /// Returns its scenario and its habits.
    pub fn application(&self) -> String {
        let mut words = name_of(self.scenario);
        if self.scenario == Scenario::Read {
            words += &format!(" of log {}", self.log);
        }
        if !self.habits.is_empty() {
            words += &format!(" with {}", Vec::from_iter(self.habits.iter().map(name_of)).join(" and "));
        }
        words
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.fault {
            Some(fault) => write!(f, "{}, {} at {}", self.application(), fault.harm.kind(), fault.place.request),
            None => write!(f, "{}, no fault", self.application()),
        }
    }
}
