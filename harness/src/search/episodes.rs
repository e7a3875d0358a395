//! Draws the faults of a trial as episodes: a few faults that overlap, and then time to recover.
//!
//! Independent faults seldom meet on the right nodes. The faults of an episode name their nodes from the leader on, so one
//! can slow down the followers, and the next one kill the leader meanwhile.

use super::{Rng, multiple};
use crate::{
    history::Link,
    nemesis::{Aims, Domain, EPISODE, FaultKind, Need, PlannedFault, Schedule, ScheduledFault, Targets},
    span::Span,
    test::Test,
};
use rand::{RngExt, seq::IndexedRandom};
use serde_json::json;
use std::time::Duration;

/// The numbers of faults in an episode, each as often as it is to be drawn.
const SIZES: [usize; 6] = [1, 2, 2, 3, 3, 4];
/// The share of the faults that outlast the time that a fail-over may take, so that availability is judged during them.
const LONG: f64 = 0.05;
/// The share of the faults of links that do not hit all links around a group of nodes.
const PARTIAL: f64 = 0.45;
/// How often a fault is drawn again if the test cannot have it.
const ATTEMPTS: usize = 100;

/// Returns how often a kind of fault is drawn, relative to the others. Published studies of failures find most bugs with
/// partitions and crashes. Slow disks and links make the moments longer in which those do harm.
pub fn weight(kind: &FaultKind) -> f64 {
    match kind.name {
        "partition" | "kill" => 8.0,
        "slow-sync" => 5.0,
        "pause" | "delay" | "crash" | "action" | "before-sync" | "before-rename" => 3.0,
        "loss" | "transfer" | "shrink" | "whole" => 2.0,
        _ => 1.0,
    }
}

/// The inputs from which the episodes of a trial are drawn.
pub struct Episodes<'a> {
    /// The test, whose time limit is that after which no episode begins.
    pub test: &'a Test,
    pub kinds: &'a [&'static FaultKind],
    /// The time that the system really needs to replace its leader. All times are multiples of it.
    pub fail_over: Duration,
    pub names_leader: bool,
}

impl Episodes<'_> {
    /// Returns the faults, and the time at which the cluster should have recovered from the last one.
    pub fn draw(&self, rng: &mut Rng) -> (Vec<PlannedFault>, Duration) {
        let (mut faults, mut now) = (Vec::new(), multiple(rng, self.fail_over, 0.5, 2.0));
        for episode in 1.. {
            let mut nodes = self.test.first_nodes();
            if !self.names_leader {
                let first = rng.random_range(0..nodes.len());
                nodes.rotate_left(first);
            }
            let (mut start, mut end) = (now, now);
            for _ in 0..*SIZES.choose(rng).expect("there are sizes") {
                let mut drawn = (0..ATTEMPTS).map(|_| self.fault(rng, episode, &nodes, start));
                let Some(fault) = drawn.find_map(|fault| self.planned(fault?)) else { continue };
                end = end.max(Duration::from_nanos(fault.end_ns));
                faults.push(PlannedFault { id: faults.len() as u64, ..fault });
                start += multiple(rng, self.fail_over, 0.1, 3.0);
            }
            now = end + multiple(rng, self.fail_over, 1.0, 2.5);
            if now >= Duration::from_millis(self.test.time_limit_ms) {
                break;
            }
        }
        faults.sort_by_key(|fault| fault.start_ns);
        (PlannedFault::number(faults), now)
    }

    /// Returns the plan of a fault, unless it is beyond what the system promises.
    fn planned(&self, fault: ScheduledFault) -> Option<PlannedFault> {
        let endless = Test { time_limit_ms: u64::MAX, ..self.test.clone() };
        Schedule { version: 1, epoch: None, faults: vec![fault] }.plan(&endless, Targets::Written).ok()?.pop()
    }

    fn fault(&self, rng: &mut Rng, episode: u32, nodes: &[String], start: Duration) -> Option<ScheduledFault> {
        let kind = *self.kinds.choose_weighted(rng, |kind| weight(kind)).ok()?;
        let duration = match rng.random_bool(LONG) {
            true => self.test.fail_over().mul_f64(1.5),
            false => multiple(rng, self.fail_over, 0.7, 7.0),
        };
        let mut fault = json!({
            "nemesis": kind.family().name,
            "kind": kind.name,
            "start": Span(start),
            "duration": Span(duration),
            "random": rng.random::<u64>().to_string(),
        });
        if self.names_leader {
            fault[EPISODE.name] = episode.to_string().into();
        }
        for parameter in kind.parameters {
            if let ("delay", Domain::Time(_, most)) = (parameter.name, parameter.allowed) {
                fault[parameter.name] = json!(Span(multiple(rng, self.fail_over, 0.05, 1.5).min(most)));
            }
        }
        let group = self.group(rng, nodes, kind);
        match kind.aims {
            Aims::Links(_) if group.len() == self.test.nodes || rng.random_bool(PARTIAL) => {
                fault["links"] = json!(self.links(rng, &group, nodes));
            }
            // An action has a target of its own.
            Aims::Nodes(_) if kind.needs == Need::Actions => {}
            _ => fault["nodes"] = json!(group),
        }
        serde_json::from_value(fault).ok()
    }

    /// Draws the nodes of a fault. The first of `nodes` stands for the leader.
    fn group(&self, rng: &mut Rng, nodes: &[String], kind: &FaultKind) -> Vec<String> {
        let others: Vec<String> = self.test.node_names().into_iter().filter(|node| !nodes.contains(node)).collect();
        let (count, minority) = (nodes.len(), (nodes.len() - 1) / 2);
        let is_of_members = matches!(kind.needs, Need::Members | Need::Transfer);
        let part = |from: usize, to: usize| nodes.get(from..to).unwrap_or_default().to_vec();
        let mut groups = vec![(part(1, 2), 3)];
        // With a limit on elections, the leader and its majority have to stay healthy.
        if self.test.elections_max.is_none() {
            groups.extend([(part(0, 1), 6), (part(2, 3), 1)]);
            if !is_of_members {
                groups.extend([(part(0, minority.max(2)), 2), (part(1, count), 3), (part(0, count), 2)]);
                groups.extend(others.choose(rng).map(|other| (vec![other.clone()], 6)));
            }
        }
        groups
            .choose_weighted(rng, |(group, weight)| if group.is_empty() { 0 } else { *weight })
            .map(|it| it.0.clone())
            .unwrap_or_default()
    }

    /// Draws some of the links around a group: those in one direction, or those to one other node. All nodes have all links.
    fn links(&self, rng: &mut Rng, group: &[String], nodes: &[String]) -> Vec<Link> {
        let all = self.test.node_names();
        let mut outside: Vec<&String> = all.iter().filter(|node| !group.contains(node)).collect();
        let (out, back) = *[(true, true), (true, false), (false, true)].choose(rng).expect("there are ways");
        if outside.is_empty() {
            outside = all.iter().collect();
        } else if out && back || rng.random_bool(0.3) {
            outside = nodes.iter().filter(|node| !group.contains(node)).take(1).collect();
        }
        let pairs = group.iter().flat_map(|inside| outside.iter().map(move |other| (inside, *other)));
        let directed =
            pairs.flat_map(|(inside, other)| [out.then_some((inside, other)), back.then_some((other, inside))]);
        directed
            .flatten()
            .filter(|(from, to)| from != to)
            .map(|(from, to)| Link { from: from.clone(), to: to.clone() })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{nemesis::usual_families, seed};
    use std::collections::{BTreeMap, BTreeSet};

    fn drawn(test: &Test, seed: u64) -> (Vec<PlannedFault>, Duration) {
        let kinds: Vec<_> = usual_families().flat_map(|family| family.kinds).copied().collect();
        let episodes = Episodes { test, kinds: &kinds, fail_over: Duration::from_millis(300), names_leader: true };
        episodes.draw(&mut seed::rng(seed, "episodes"))
    }

    #[test]
    fn every_kind_comes_up_in_a_schedule_that_keeps_the_contract() {
        let (test, mut kinds) = (Test { time_limit_ms: 5000, ..Test::example() }, BTreeSet::new());
        for seed in 0..200 {
            let (faults, end) = drawn(&test, seed);
            assert_eq!((faults.clone(), end), drawn(&test, seed));
            assert!(faults.iter().all(|fault| u128::from(fault.end_ns) < end.as_nanos()));
            let whole = Test { time_limit_ms: end.as_millis() as u64, ..test.clone() };
            assert_eq!(Schedule::of(0, &faults, &BTreeMap::new()).plan(&whole, Targets::Written), Ok(faults.clone()));
            kinds.extend(faults.iter().map(|fault| fault.kind.name));
        }
        assert_eq!(kinds.len(), usual_families().map(|family| family.kinds.len()).sum::<usize>());
    }

    #[test]
    fn a_limit_on_elections_spares_the_leader() {
        let test = Test { time_limit_ms: 5000, elections_max: Some(3), ..Test::example() };
        for fault in (0..50).flat_map(|seed| drawn(&test, seed).0) {
            let is_of = |node: &str| fault.links.iter().all(|link| link.from == node || link.to == node);
            assert!(fault.nodes.iter().all(|node| node == "n2") && is_of("n2"), "{fault:?}");
        }
    }
}
