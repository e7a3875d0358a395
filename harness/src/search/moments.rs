//! The table of moments at which a search can strike: each event that its trials have seen, in each context. It counts the
//! tries, so that the least tried come next.

use super::Rng;
use crate::{
    history::{Fault, Processes},
    nemesis::{EPISODE, Event, PlannedFault, ScheduledFault, Sighting, Wait},
    shrink::cut::cause_of,
    span::Span,
};
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The greatest number of events in the table, and of contexts for each.
const EVENTS_MAX: usize = 1000;
const CONTEXTS_MAX: usize = 5;
/// The greatest number of other faults that a trial repeats with the one after which an event came.
const COMPANIONS_MAX: usize = 2;
/// The contexts of an event that needs no fault.
const AT_LEADER: &str = "at the leader";
const AT_FOLLOWER: &str = "at a follower";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Moments(pub BTreeMap<Event, Row>);

/// The knowledge about one event.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Row {
    /// The time of the search at which the event was first seen, in seconds.
    pub first_s: f64,
    /// The number of faults that have waited for it, and of those that then began.
    pub tried: u64,
    pub hit: u64,
    /// Each has a name such as `after its kill`.
    pub contexts: BTreeMap<String, Context>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Context {
    pub seen: u64,
    pub tried: u64,
    /// The node of the event, named as in an episode; `None` if it may be any.
    pub node: Option<String>,
    pub cause: Option<Cause>,
}

/// The faults that were followed by an event. A trial repeats them to bring the event about.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cause {
    /// The fault after which the event came, and then those that overlapped with it. Their starts count from the earliest.
    pub faults: Vec<ScheduledFault>,
    /// Whether the first fault killed the node of the event.
    pub is_start: bool,
    /// Whether the event came only after the heal.
    pub is_healed: bool,
    /// The time from the earliest start to the event.
    pub delay: Span,
    /// The number of nodes in that trial.
    pub nodes: usize,
}

/// The facts of a trial that say in which context its events happened.
pub struct Seen<'a> {
    pub plan: &'a [PlannedFault],
    pub faults: &'a [Fault],
    pub nodes: usize,
    /// For how long after its heal a fault counts as the cause of events.
    pub recovery: Duration,
}

/// Returns the weight of the sort of an event. Messages mark the steps of the protocol, and file operations those that last.
pub(super) fn sort(event: &Event) -> u32 {
    match event {
        Event::Message(_) => 12,
        Event::File(_) => 6,
        Event::Line(_) | Event::Assertion(_) => 3,
        Event::Role(_) | Event::Start => 1,
    }
}

impl Moments {
    /// Adds the events of a trial that has ended at `now_s`, and counts its faults that have begun at an event.
    pub fn add(&mut self, sightings: &[Sighting], trial: &Seen<'_>, now_s: f64) {
        for sighting in sightings {
            if self.0.len() >= EVENTS_MAX && !self.0.contains_key(&sighting.event) {
                continue;
            }
            let row = self.0.entry(sighting.event.clone()).or_insert(Row { first_s: now_s, ..Row::default() });
            row.add(trial.context(sighting));
        }
        for (planned, _) in trial.pairs().filter(|(_, fault)| fault.started.is_some()) {
            if let Some(row) = planned.when.iter().find_map(Wait::event).and_then(|event| self.0.get_mut(event)) {
                row.hit += 1;
            }
        }
    }

    /// Chooses the least tried event of a random sort, and its least tried context. Of equal events, the rarest comes
    /// first. Returns them with the number of earlier tries of the event.
    pub(super) fn take(&mut self, rng: &mut Rng) -> Option<(Event, Context, u64)> {
        let sorts: Vec<u32> =
            [12, 6, 3, 1].into_iter().filter(|it| self.0.keys().any(|event| sort(event) == *it)).collect();
        let chosen = *sorts.choose_weighted(rng, |weight| *weight).ok()?;
        let rows = self.0.iter_mut().filter(|(event, _)| sort(event) == chosen);
        // An event that was seen once, or did not come when a fault waited for it, is hard to bring about.
        let rank = |row: &Row| ((3 * row.tried).saturating_sub(2 * row.hit) + u64::from(row.seen() == 1), row.seen());
        let (event, row) = rows.min_by_key(|(_, row)| rank(row))?;
        // The more often an event was seen in a context, the likelier it is to come again there.
        let share = |context: &Context| (context.tried + 1) as f64 / (context.seen as f64).sqrt();
        let context = row.contexts.values_mut().min_by(|one, other| share(one).total_cmp(&share(other)))?;
        (context.tried, row.tried) = (context.tried + 1, row.tried + 1);
        Some((event.clone(), context.clone(), row.tried - 1))
    }

    /// Adds the table of another search.
    pub fn merge(&mut self, other: Moments) {
        for (event, Row { first_s, tried, hit, contexts }) in other.0 {
            let row = self.0.entry(event).or_insert(Row { first_s, ..Row::default() });
            (row.first_s, row.tried, row.hit) = (row.first_s.min(first_s), row.tried + tried, row.hit + hit);
            contexts.into_iter().for_each(|context| row.add(context));
        }
    }
}

impl Row {
    pub fn seen(&self) -> u64 {
        self.contexts.values().map(|context| context.seen).sum()
    }

    fn add(&mut self, (name, new): (String, Context)) {
        // An event of a healthy cluster follows every fault. Only a start makes a different moment of it.
        let is_apart = |context: &Context| context.cause.as_ref().is_none_or(|cause| cause.is_start);
        if self.contexts.values().chain([&new]).any(|context| context.cause.is_none()) {
            self.contexts.retain(|_, context| is_apart(context));
            if !is_apart(&new) {
                return;
            }
        }
        let has_room = self.contexts.len() < CONTEXTS_MAX || new.cause.is_none();
        match self.contexts.get_mut(&name) {
            Some(known) => {
                (known.seen, known.tried) = (known.seen + new.seen, known.tried + new.tried);
                // The fault of a smaller cluster fits into more trials.
                if new.cause.as_ref().zip(known.cause.as_ref()).is_some_and(|(new, known)| new.nodes < known.nodes) {
                    (known.node, known.cause) = (new.node, new.cause);
                }
            }
            None if has_room => _ = self.contexts.insert(name, new),
            None => {}
        }
    }
}

impl Seen<'_> {
    fn pairs(&self) -> impl Iterator<Item = (&PlannedFault, &Fault)> {
        self.faults.iter().filter_map(|fault| Some((self.plan.iter().find(|planned| planned.id == fault.id)?, fault)))
    }

    /// Returns the faults that are in force at a time, or were shortly before.
    fn near(&self, time: u64) -> impl Iterator<Item = (&PlannedFault, &Fault)> {
        self.pairs().filter(move |(_, fault)| {
            fault.started.is_some_and(|started| started <= time)
                && fault.healed.is_none_or(|healed| time <= healed + self.recovery.as_nanos() as u64)
        })
    }

    /// Returns a text that differs between sightings whose nodes had other roles, or other faults around them.
    pub(super) fn situation(&self, Sighting { time, node, leads, .. }: &Sighting) -> String {
        let faults = self.near(*time).map(|(planned, fault)| {
            (cause_of(planned), fault.nodes.contains(node), fault.healed.is_some_and(|healed| healed <= *time))
        });
        format!("{leads} {:?}", BTreeSet::from_iter(faults))
    }

    /// Returns the context of a sighting, with its name.
    fn context(&self, Sighting { time, node, leads, .. }: &Sighting) -> (String, Context) {
        let rank =
            |(_, fault): &(_, &Fault)| (fault.nodes_down.contains(node), fault.nodes.contains(node), fault.started);
        let Some((planned, fault)) = self.near(*time).max_by_key(rank) else {
            let (name, node) = if *leads { (AT_LEADER, "n1") } else { (AT_FOLLOWER, "n2") };
            return (name.to_owned(), Context { seen: 1, node: Some(node.to_owned()), ..Context::default() });
        };
        let is_own = fault.nodes.contains(node);
        let is_start = fault.nodes_down.contains(node) && fault.processes() != Processes::Stopped;
        // A fault that has killed a node is healed only when the node answers, after most steps of its start.
        let is_healed = !is_start && fault.healed.is_some_and(|healed| healed <= *time);
        let name = match (is_start, is_own, if is_healed { "after" } else { "during" }) {
            (true, ..) => format!("at its start after {}", fault.nemesis),
            (_, true, when) => format!("{when} its {}", fault.nemesis),
            (_, false, when) => format!("{when} {} elsewhere", fault.nemesis),
        };
        let overlaps = |(other_planned, other): &(&PlannedFault, &Fault)| {
            other.id != fault.id
                && other_planned.parameters.name(EPISODE.name) == planned.parameters.name(EPISODE.name)
                && other.started.is_some_and(|started| started <= fault.healed.unwrap_or(*time).min(*time))
                && other.healed.is_none_or(|healed| Some(healed) >= fault.started)
        };
        let all: Vec<_> =
            [(planned, fault)].into_iter().chain(self.pairs().filter(overlaps).take(COMPANIONS_MAX)).collect();
        let earliest = all.iter().filter_map(|(_, fault)| fault.started).min().unwrap_or(*time);
        let since_earliest = |time: u64| Span(Duration::from_millis((time - earliest) / 1_000_000));
        let repeated = |(planned, fault): (&PlannedFault, &Fault)| {
            let start = since_earliest(fault.started.unwrap_or(earliest));
            let mut repeated = ScheduledFault { when: Vec::new(), start, ..ScheduledFault::of(planned) };
            repeated.parameters.remove(EPISODE.name);
            repeated
        };
        let (faults, delay) = (all.into_iter().map(repeated).collect(), since_earliest(*time));
        let node = planned.nodes.first().filter(|_| is_own).cloned();
        let cause = Cause { faults, is_start, is_healed, delay, nodes: self.nodes };
        (name, Context { seen: 1, tried: 0, node, cause: Some(cause) })
    }
}
