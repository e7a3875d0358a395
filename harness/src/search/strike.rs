//! Episodes that bring an event about, and strike at it.

use super::{
    Moments,
    moments::Context,
    timeline::{Hit, Timeline},
};
use crate::{
    disk::{DiskAction, FileEvent},
    nemesis::{Aim, Aims, EPISODE, Event, Need, PlannedFault, Purpose, Sighting, Target, Wait, Whom},
};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// The occurrences of an event at which a fault strikes, each as often as it is to be drawn.
const TIMES: [u64; 6] = [1, 1, 1, 1, 1, 2];
/// The share of the faults after a file operation that wait for some more syncs. A rare operation often begins a series of
/// usual ones.
const LATER: f64 = 0.3;
const SYNCS_MAX: u64 = 3;
/// The share of the faults after which the leader is away, too. It would otherwise repair what the node has lost.
const NEEDED: f64 = 0.3;
/// A fault begins to wait for a recorded file operation or message so long before the harness has seen it.
const LEAD: Duration = Duration::from_micros(100);

/// Returns whether a fault is the exact strike at a moment.
pub(super) fn strikes_at(fault: &PlannedFault, time_ns: u64) -> bool {
    let time = Duration::from_nanos(time_ns);
    matches!(fault.when.first(), Some(Wait::Time(start)) if [time, time.saturating_sub(LEAD)].contains(start))
}

fn more_syncs(node: Option<String>, times: u64) -> Wait {
    let event = Event::File(FileEvent { action: DiskAction::Sync, is_done: true, file: "*".to_owned() });
    Wait::Event { node, event, times }
}

impl Timeline<'_> {
    /// Adds an episode at the least tried moment, and returns its expected end. Returns `None` if there is no moment, or if
    /// the test cannot have its faults.
    pub fn strike(&mut self, moments: &mut Moments, begin: Duration) -> Option<Duration> {
        self.inputs.kinds.iter().find(|kind| !kind.traits.strikes.is_empty())?;
        let (event, Context { node, cause, .. }, tries) = moments.take(self.rng)?;
        // A cluster of one node has no follower.
        let nodes = self.inputs.test.first_nodes();
        let node = node.filter(|node| cause.is_some() || nodes.contains(node));
        let (mut fault, whom) = self.fault_at(&event, node.as_ref().unwrap_or(&nodes[0]), tries)?;
        if node.is_none() {
            // In an episode of its own, the first node stands for that of the event.
            fault.parameters.set_name(EPISODE.name, &format!("event {}", self.faults.len()));
        }
        let (mut first, mut expected) = (Wait::Time(begin), begin + self.inputs.fail_over / 2);
        let mut end = expected;
        if let Some(cause) = cause {
            for (position, fault) in cause.faults.into_iter().enumerate() {
                let (start, length) = (begin + fault.start.0, fault.duration.0);
                match (self.repeated(fault).map(|fault| self.add(fault, start, length)), position) {
                    (None, 0) => return None,
                    (Some(number), 0) => {
                        first = if cause.is_healed { Wait::Healed(number) } else { Wait::Begun(number) }
                    }
                    _ => {}
                }
                end = end.max(start + length);
            }
            expected = begin + cause.delay.0;
        }
        let times = if matches!(event, Event::Role(_) | Event::Start) { 1 } else { *TIMES.choose(self.rng)? };
        let goes_on = matches!(event, Event::File(FileEvent { is_done: true, .. }))
            && node.is_some()
            && self.rng.random_bool(LATER);
        let mut when = vec![first, Wait::Event { node: node.clone(), event, times }];
        when.extend(goes_on.then(|| more_syncs(node, self.rng.random_range(1..=SYNCS_MAX))));
        let mut length = self.time(0.2, 2.5);
        let number = self.add(PlannedFault { when, ..fault }, Duration::ZERO, length);
        if whom == Whom::It && self.rng.random_bool(NEEDED) {
            length = self.remove_leader(number, length).unwrap_or(length);
        }
        Some(end.max(expected + length) + self.inputs.start + self.inputs.fail_over)
    }

    /// Adds a fault at a moment of the trial whose beginning this one repeats, and returns its end.
    pub fn strike_exactly(&mut self, Sighting { time, node, event, .. }: &Sighting) -> Option<Duration> {
        let (time, turn) = (Duration::from_nanos(*time), self.rng.random::<u32>().into());
        // The fault waits for the event, and at any node, so that it also hits with other seeds and with fewer faults.
        let lead = match event {
            Event::Line(_) | Event::Assertion(_) => Some(Duration::ZERO),
            Event::File(_) | Event::Message(_) => Some(LEAD),
            // These were seen only afterwards.
            Event::Role(_) | Event::Start => None,
        };
        let nodes = self.inputs.test.first_nodes();
        let named = Some(node.clone()).filter(|node| lead.is_none() || !nodes.contains(node));
        let (mut fault, whom) = self.fault_at(event, named.as_ref().unwrap_or(&nodes[0]), turn)?;
        match named {
            Some(_) => fault.parameters.remove(EPISODE.name),
            None => fault.parameters.set_name(EPISODE.name, &format!("event {}", self.faults.len())),
        }
        fault.when.push(Wait::Time(time.saturating_sub(lead.unwrap_or_default())));
        fault.when.extend(lead.map(|_| Wait::Event { node: named, event: event.clone(), times: 1 }));
        let comeback = self.comeback(&fault);
        // A node that is back at once is still a part of the step in which it was hit.
        let mut length = if comeback.is_zero() { self.time(1.0, 3.0) } else { self.time(0.02, 2.5) };
        let number = self.add(fault, Duration::ZERO, length);
        if whom == Whom::It && self.rng.random_bool(NEEDED) {
            length = self.remove_leader(number, length).unwrap_or(length);
        }
        Some(time + length + comeback)
    }

    /// Returns the fault for an event of a node that has its turn after so many tries, and its target.
    fn fault_at(&mut self, event: &Event, node: &str, tries: u64) -> Option<(PlannedFault, Whom)> {
        let mut strikes = Vec::new();
        for kind in self.inputs.kinds {
            strikes.extend(kind.traits.strikes.iter().map(|(number, whom)| (*number, *kind, *whom)));
        }
        strikes.retain(|(.., whom)| *whom != Whom::Leader || self.inputs.names_leader);
        strikes.sort_by_key(|(number, ..)| *number);
        // A sync matters most to a power failure.
        let is_sync = matches!(event, Event::File(FileEvent { action: DiskAction::Sync, .. }));
        let first = strikes.iter().position(|(_, kind, _)| is_sync && kind.needs == Need::Power).unwrap_or(0);
        let (_, kind, whom) = strikes[(first + tries as usize + self.inputs.slice).checked_rem(strikes.len())?];
        let hit = match whom {
            Whom::It => Hit::Nodes(vec![node.to_owned()]),
            Whom::Leader => Hit::Chosen(kind.aims.leader()),
            Whom::All => Hit::Chosen(Aim::Nodes(Target::All)),
        };
        Some((self.fault(kind, hit)?, whom))
    }

    /// Lets the leader be away from the start of a fault of this length until its node has been a part of an election.
    /// Returns how long that takes.
    pub fn remove_leader(&mut self, fault: u64, length: Duration) -> Option<Duration> {
        let kind = self.best(Purpose::Absence, |kind| matches!(kind.aims, Aims::Nodes(_)));
        let removal =
            self.fault(kind.filter(|_| self.inputs.names_leader)?, Hit::Chosen(Aim::Nodes(Target::Leader)))?;
        let length = length + self.inputs.start + self.time(1.5, 2.5);
        self.add(PlannedFault { when: vec![Wait::Begun(fault)], ..removal }, Duration::ZERO, length);
        Some(length)
    }
}
