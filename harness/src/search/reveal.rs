//! The last faults of a trial, which make hidden damage visible. A healthy majority serves although another node is stuck
//! or has wrong data, and a running node serves although its files are wrong.

use super::timeline::{Hit, Timeline};
use crate::nemesis::{Aim, Need, Purpose, Target};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// The share of the turns that outlast the time that a fail-over may take, so that a node that is stuck shows as an outage.
const LONG: f64 = 0.2;
/// The share of the restarts around which all disks or links are slow. Requests then arrive in the middle of the steps with
/// which nodes save and restore their state.
const SLOW: f64 = 0.6;

impl Timeline<'_> {
    /// Adds a restart of all nodes at this time, and returns its end.
    pub fn restart_all(&mut self, begin: Duration) -> Duration {
        let kind = Vec::from_iter(self.kinds(Purpose::LastRestart)).choose(self.rng).copied();
        let Some(fault) = kind.and_then(|kind| self.fault(kind, Hit::Chosen(Aim::Nodes(Target::All)))) else {
            return begin;
        };
        let length = self.time(0.1, 0.3);
        let nodes = self.nodes.clone();
        let crowded = self.crowd(begin);
        let is_slow = crowded.is_some() || self.rng.random_bool(SLOW);
        let slow = is_slow.then(|| self.brief_delay(&nodes, |_| true)).flatten();
        let start = crowded.unwrap_or(begin + if slow.is_some() { self.inputs.fail_over / 2 } else { Duration::ZERO });
        let begin = crowded.map_or(begin, |start| start + length);
        self.add(fault, start, length);
        let end = start + length + self.inputs.start + 2 * self.inputs.fail_over;
        slow.map(|slow| self.add(slow, begin, end - begin));
        end
    }

    /// Adds a burst with slow disks to a simulation, and returns the time for the next fault. At the low rate of a simulation,
    /// hardly any request would meet a node in the middle of a step.
    pub fn crowd(&mut self, begin: Duration) -> Option<Duration> {
        let nodes = self.inputs.test.deterministic.then(|| self.nodes.clone())?;
        let (slow, length) = (self.brief_delay(&nodes, |kind| kind.needs == Need::Disk)?, self.time(0.5, 1.0));
        self.add(slow, begin, length.mul_f64(1.1));
        self.burst(begin, length);
        Some(begin + length)
    }

    /// Adds turns in which each node is a part of a smallest majority, and leads if the system can hand over. Returns the
    /// end of the last one.
    pub fn take_turns(&mut self, mut now: Duration) -> Duration {
        let (count, fail_over) = (self.nodes.len(), self.inputs.fail_over);
        let Some(removal) = self.best(Purpose::Absence, |_| true).filter(|_| count > 2) else { return now };
        let hand_over = self.best(Purpose::HandOver, |_| true);
        self.begin_episode();
        for turn in 1..=count {
            let node = |step: usize| self.nodes[(turn + step) % count].clone();
            // These are the nodes before the one whose turn it is, so the last leader is among them.
            let (leader, left_out) = (node(0), Vec::from_iter((count / 2 + 1..count).map(node)));
            let mut length = 2 * fail_over;
            if let Some(transfer) = hand_over.and_then(|kind| self.fault(kind, Hit::Nodes(vec![leader]))) {
                self.add(transfer, now, fail_over);
                (now, length) = (now + fail_over / 3, fail_over);
            }
            if self.inputs.tests_availability && self.rng.random_bool(LONG) {
                length = self.inputs.test.fail_over().mul_f64(1.3);
            }
            if let Some(fault) = self.fault(removal, Hit::Nodes(left_out)) {
                self.add(fault, now, length);
            }
            now += length + fail_over / 2;
        }
        now
    }
}
