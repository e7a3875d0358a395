//! The sources of trials. Each is one technique: it proposes trials, observes their outcomes, and owns its state.

mod absences;
mod answers;
mod breadth;
mod catch_ups;
mod contention;
mod crash_loops;
mod crash_points;
mod crash_states;
mod episodes;
mod events;
mod failovers;
mod interleavings;
mod long_faults;
mod maintenance;
mod outages;
mod plain_faults;
mod races;
mod random;
mod scenarios;
mod small_cases;

pub(super) use crash_points::{AFTERWARDS, MARGIN, Order};

use super::{Space, State, Trial, checked::Checked, corpus::Corpus, draw::Draw};
use crate::{history::Fault, nemesis::Sighting, points::Recording, series::Outcome};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use simulator::Observations;
use std::time::Duration;

/// The sources, each with its weight for a server, for a machine that only runs commands, and for an application. A source gets
/// time in proportion to its weight, as long as it has trials.
pub(super) const SOURCES: &[Entry] = &[
    Entry::of::<plain_faults::PlainFaults>("plain-faults", 1, 1, 1),
    Entry::of::<crash_states::CrashStates>("crash-states", 1, 8, 1),
    Entry::of::<breadth::Breadth>("breadth", 4, 1, 2),
    Entry::of::<crash_points::CrashPoints>("crash-points", 1, 6, 1),
    Entry::of::<crash_loops::CrashLoops>("crash-loops", 8, 1, 3),
    Entry::of::<catch_ups::CatchUps>("catch-ups", 4, 1, 1),
    Entry::of::<maintenance::Maintenance>("maintenance", 6, 2, 1),
    Entry::of::<absences::Absences>("absences", 8, 1, 1),
    Entry::of::<failovers::Failovers>("failovers", 5, 1, 1),
    Entry::of::<episodes::Episodes>("episodes", 3, 2, 4),
    Entry::of::<scenarios::Scenarios>("scenarios", 3, 1, 1),
    Entry::of::<events::Events>("events", 1, 1, 1),
    Entry::of::<long_faults::LongFaults>("long-faults", 3, 1, 1),
    Entry::of::<races::Races>("races", 1, 8, 1),
    Entry::of::<random::Random>("random", 3, 1, 1),
    Entry::of::<outages::Outages>("outages", 1, 1, 8),
    Entry::of::<crash_points::Messages>("messages", 3, 1, 8),
    // Most other faults only keep an answer from its client, which is one of these answers.
    Entry::of::<answers::Answers>("answers", 3, 1, 16),
    // More than all other sources of real trials together, whose trials are several times as long.
    Entry::of::<contention::Contention>("contention", 64, 1, 64),
    // Its trials send one statement at a time, so beside those of `contention`, each gets a small share of the CPUs.
    Entry::of::<interleavings::Interleavings>("interleavings", 256, 1, 256),
    // Its trials have the machine for themselves, so it gets a third of the time beside the sources of a real cluster.
    Entry::of::<small_cases::SmallCases>("small-cases", 24, 1, 24),
];
/// The factor for the weight of a source that has untried targets.
const UNTRIED_FACTOR: u32 = 3;

pub fn source_names() -> impl Iterator<Item = &'static str> {
    SOURCES.iter().map(|entry| entry.name)
}

/// All choices of a source follow from its arguments, so that a seed repeats a search.
pub(super) trait Source: Save {
    /// Returns `None` if the system or the options allow no such trial at present. Near the end of the budget, a proposed trial
    /// may not be run.
    fn propose(&mut self, draw: &mut Draw<'_>, corpus: &mut Corpus) -> Result<Option<Trial>, String>;

    /// Receives each trial of its variant, also those of other sources.
    fn observe(&mut self, _ended: &Ended<'_>, _state: &mut State, _corpus: &mut Corpus) {}

    fn has_untried(&self) -> bool {
        false
    }

    fn weight_factor(&self, _space: &Space) -> u32 {
        1
    }

    fn stage(&self, _draw: &Draw<'_>) -> Stage {
        Stage::Shared
    }

    fn has_faults(&self) -> bool {
        true
    }

    /// Otherwise, its trials get the features that the coverage lacks.
    fn chooses_features(&self) -> bool {
        false
    }
}

/// The trials of an earlier stage come first, whatever the debts are.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// The first trial of small cases. It tries thousands of them, and needs no fault.
    FirstCases,
    PlainFaults,
    /// The first trial of answers. It gives a user of a dependency dozens of different errors, and the plain faults of that
    /// dependency only break its connections.
    FirstAnswers,
    PlainFaultsOfDependency,
    /// The first trial of a list of steps. It tries dozens of them, which makes it worth more than any later one.
    FirstSteps,
    /// The plain faults that have had no effect. Their trials are longer, and may have none again.
    PlainFaultsAgain,
    Shared,
}

pub(super) trait Save {
    fn save(&self) -> serde_json::Result<Value>;
}

impl<S: Serialize> Save for S {
    fn save(&self) -> serde_json::Result<Value> {
        serde_json::to_value(self)
    }
}

/// A trial that has ended.
pub(super) struct Ended<'a> {
    pub space: &'a Space,
    pub trial: &'a Trial,
    /// Its [number](Draw::number), if a source has proposed it.
    pub number: Option<u64>,
    /// Whether the source that observes it has proposed it.
    pub is_own: bool,
    /// Its number in the corpus, if later trials may repeat it.
    pub in_corpus: Option<u64>,
    pub outcome: &'a Outcome,
    pub checked: Checked,
    pub events: &'a [Sighting],
    /// The times at which operations have succeeded, in order.
    pub successes: &'a [u64],
    pub recording: &'a Recording,
    pub observations: &'a Observations,
    pub cost: Duration,
    /// The time of the search in seconds. It is for reports, and no choice may depend on it.
    pub now_s: f64,
}

impl Ended<'_> {
    fn faults(&self) -> &[Fault] {
        self.outcome.results.as_ref().map_or(&[], |results| &results.faults)
    }

    /// Returns the record of the planned fault with this random number. Sorting a plan changes the IDs of its faults.
    fn fault(&self, random: u64) -> Option<&Fault> {
        let planned = self.trial.faults.iter().find(|fault| fault.random == random)?;
        self.faults().iter().find(|fault| fault.id == planned.id)
    }

    /// Returns whether a check has followed all faults that began.
    fn is_checked(&self) -> bool {
        let mut begun = self.faults().iter().filter(|fault| fault.started.is_some());
        matches!(self.checked, Checked::Wholly | Checked::Until(_)) && begun.all(|fault| self.checked.includes(fault))
    }

    /// Returns the time between a moment and the nearest acknowledgement to a client, in ns.
    fn ack_distance(&self, time_ns: u64) -> Option<u64> {
        let (before, after) = self.successes.split_at(self.successes.partition_point(|time| *time < time_ns));
        before.last().into_iter().chain(after.first()).map(|time| time.abs_diff(time_ns)).min()
    }

    fn own_number(&self) -> Option<u64> {
        self.number.filter(|_| self.is_own)
    }

    /// Returns whether no earlier trial has shown what happened at this time.
    fn is_new(&self, time_ns: u64) -> bool {
        Some(time_ns) > self.trial.prefix_ns
    }
}

pub(super) struct Entry {
    pub name: &'static str,
    for_server: u32,
    for_commands: u32,
    for_application: u32,
    pub new: fn() -> Box<dyn Source>,
    pub load: fn(Value) -> serde_json::Result<Box<dyn Source>>,
}

impl Entry {
    const fn of<S>(name: &'static str, for_server: u32, for_commands: u32, for_application: u32) -> Entry
    where
        S: Source + Default + DeserializeOwned + 'static,
    {
        Entry {
            name,
            for_server,
            for_commands,
            for_application,
            new: || Box::new(S::default()),
            load: |state| Ok(Box::new(serde_json::from_value::<S>(state)?)),
        }
    }

    pub fn weight(&self, source: &dyn Source, space: &Space) -> u32 {
        let weight = match space.profile.has_server {
            true if space.system.spec().is_application() || space.usual.checks_only_health() => self.for_application,
            true => self.for_server,
            false => self.for_commands,
        };
        weight * source.weight_factor(space) * if source.has_untried() { UNTRIED_FACTOR } else { 1 }
    }
}
