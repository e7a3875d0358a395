//! The faults that make hidden damage visible. A healthy majority serves although another node is stuck or has wrong data, and
//! a running node serves although its files are wrong.

use super::{
    Chance, Place, Timeline,
    pattern::{Group, Step},
};
use crate::nemesis::{Aim, Aims, FaultKind, Need, PlannedFault, Purpose, Target, Value, Variation, Wait};
use rand::seq::IndexedRandom;
use std::time::Duration;

impl Timeline {
    /// Adds the last faults of a trial, and returns their end. A trace shows most damage at once, so it needs fewer.
    pub fn last_faults(&mut self, mut now: Duration) -> Duration {
        if self.has_trace && self.rng.half() {
            return now;
        }
        if self.rng.often() {
            now = self.restart_all(now);
        }
        // Turns show nothing new if each node answers reads with its own data.
        if !self.trial.test.reads_at_any_node() && self.rng.seldom() {
            now = self.take_turns(now);
        }
        now
    }

    /// Adds a restart of all nodes, and returns its end. Disks or links are usually slow around it, so that requests arrive in
    /// the middle of the steps with which nodes save and restore their state.
    pub fn restart_all(&mut self, begin: Duration) -> Duration {
        let kinds = Step::main(Purpose::LastRestart, &[]).kinds(&self.kinds);
        let kind = kinds.choose(&mut self.rng);
        let Some(fault) = kind.and_then(|kind| self.fault(kind, Place::Chosen(Aim::Nodes(Target::All)))) else {
            return begin;
        };
        let (lead, length) = (self.time(0.5, 1.0), self.brief_time());
        let restart = begin + lead + length;
        self.burst(begin, lead);
        self.add_delay(|kind| kind.needs == Need::Disk, begin, lead + length / 2);
        self.add(fault, begin + lead, length);
        let recovery = self.start + 2 * self.fail_over;
        self.add_delay(|kind| matches!(kind.traits.varies, Some((_, Variation::Delay))), restart, recovery);
        restart + recovery
    }

    /// Often delays each sync or message, too briefly to disturb an election.
    fn add_delay(&mut self, fits: fn(&FaultKind) -> bool, start: Duration, length: Duration) {
        if self.rng.often()
            && let Some(mut fault) = self.draw(&Step::main(Purpose::Slowing, &[Group::All]).only(fits))
            && let Some((name, Variation::Delay)) = fault.kind.traits.varies
        {
            let delay = self.instant().min(fault.parameters.time(name));
            fault.parameters.set(name, Value::Time(delay));
            self.add(fault, start, length);
        }
    }

    /// Adds turns in which each node is a part of a smallest majority, and leads if the system can hand over. Returns the
    /// end of the last one.
    pub fn take_turns(&mut self, mut now: Duration) -> Duration {
        let (count, fail_over) = (self.nodes.len(), self.fail_over);
        let Some(removal) = self.best(Purpose::Absence, |_| true).filter(|_| count > 2) else { return now };
        let hand_over = self.best(Purpose::HandOver, |_| true);
        self.begin_episode();
        for turn in 1..=count {
            let node = |step: usize| self.nodes[(turn + step) % count].clone();
            // These are the nodes before the one whose turn it is, so the last leader is among them.
            let (leader, left_out) = (node(0), Vec::from_iter((count / 2 + 1..count).map(node)));
            let mut length = 2 * fail_over;
            if let Some(transfer) = hand_over.and_then(|kind| self.fault(kind, Place::Nodes(vec![leader]))) {
                self.add(transfer, now, fail_over);
                (now, length) = (now + fail_over / 3, fail_over);
            }
            // A node that is stuck shows as an outage.
            if self.tests_availability && self.rng.seldom() {
                length = self.judged_time();
            }
            if let Some(fault) = self.fault(removal, Place::Nodes(left_out)) {
                self.add(fault, now, length);
            }
            now += length + fail_over / 2;
        }
        now
    }

    /// Lets the leader be away from the start of a fault of this length until its node has been a part of an election. It
    /// would otherwise repair what that node has lost. Returns how long that takes.
    pub fn remove_leader(&mut self, fault: u64, length: Duration) -> Option<Duration> {
        let kind = self.best(Purpose::Absence, |kind| matches!(kind.aims, Aims::Nodes(_)));
        let removal = self.fault(kind.filter(|_| self.names_leader)?, Place::Chosen(Aim::Nodes(Target::Leader)))?;
        let length = length + self.start + 2 * self.fail_over;
        self.add(PlannedFault { when: vec![Wait::Begun(fault)], ..removal }, Duration::ZERO, length);
        Some(length)
    }
}
