//! The table of the events that trials have seen, with their contexts and the faults that were aimed at them.

use crate::{
    history::{Fault, Processes},
    nemesis::{Event, PlannedFault, Sighting},
    shrink::cut::cause_of,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The greatest number of events in the table, and of contexts for each.
const EVENTS_MAX: usize = 1000;
const CONTEXTS_MAX: usize = 5;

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
}

/// The facts of a trial that say in which context its events happened.
pub struct Seen<'a> {
    pub plan: &'a [PlannedFault],
    pub faults: &'a [Fault],
    /// For how long after its heal a fault counts as the cause of events.
    pub recovery: Duration,
}

impl Moments {
    /// Adds an event of a trial that has ended at `now_s`. Returns whether the table has room for it.
    pub(in crate::search) fn add_sighting(&mut self, sighting: &Sighting, trial: &Seen<'_>, now_s: f64) -> bool {
        let has_room = self.0.len() < EVENTS_MAX || self.0.contains_key(&sighting.event);
        if has_room {
            let row = self.0.entry(sighting.event.clone()).or_insert(Row { first_s: now_s, ..Row::default() });
            row.add((trial.context(sighting), Context { seen: 1 }));
        }
        has_room
    }

    pub(in crate::search) fn count_try(&mut self, event: &Event, has_begun: bool) {
        if let Some(row) = self.0.get_mut(event) {
            row.tried += 1;
            row.hit += u64::from(has_begun);
        }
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
        if self.contexts.len() < CONTEXTS_MAX || self.contexts.contains_key(&name) {
            self.contexts.entry(name).or_default().seen += new.seen;
        }
    }
}

impl Seen<'_> {
    pub(in crate::search) fn pairs(&self) -> impl Iterator<Item = (&PlannedFault, &Fault)> {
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
    pub(in crate::search) fn situation(&self, Sighting { time, node, leads, .. }: &Sighting) -> String {
        let faults = self.near(*time).map(|(planned, fault)| {
            (cause_of(planned), fault.nodes.contains(node), fault.healed.is_some_and(|healed| healed <= *time))
        });
        format!("{leads} {:?}", BTreeSet::from_iter(faults))
    }

    /// Returns the name of the context of a sighting. Stored searches count by these names, so they must not change.
    fn context(&self, Sighting { time, node, leads, .. }: &Sighting) -> String {
        let rank =
            |(_, fault): &(_, &Fault)| (fault.nodes_down.contains(node), fault.nodes.contains(node), fault.started);
        let Some((_, fault)) = self.near(*time).max_by_key(rank) else {
            return if *leads { "at the leader" } else { "at a follower" }.to_owned();
        };
        let is_own = fault.nodes.contains(node);
        let is_start = fault.nodes_down.contains(node) && fault.processes() != Processes::Stopped;
        // A fault that has killed a node is healed only when the node answers, after most steps of its start.
        let is_healed = !is_start && fault.healed.is_some_and(|healed| healed <= *time);
        match (is_start, is_own, if is_healed { "after" } else { "during" }) {
            (true, ..) => format!("at its start after {}", fault.nemesis),
            (_, true, when) => format!("{when} its {}", fault.nemesis),
            (_, false, when) => format!("{when} {} elsewhere", fault.nemesis),
        }
    }
}
