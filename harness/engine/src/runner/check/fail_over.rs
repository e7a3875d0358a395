//! Determines whether a run had a failover. Most systems lose data or answer wrongly only then, so a run without one has
//! shown little.

use crate::{
    checker::{Record, Situation, SituationKind},
    cluster::Cluster,
    history::{Effect, Fault},
    nemesis::Family,
    runner::Clock,
    span::Span,
    test::{Pacing, Test},
};
use std::time::Duration;

/// The leaders that the nodes have reported, each with the time in ns at which it was first seen. Those from before the
/// workload have the time 0.
#[derive(Default)]
pub(crate) struct Leaders(pub Vec<(u64, String)>);

/// The reason why a run has not tested a failover.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Missing {
    pub sentence: String,
    /// Whether the run proved nothing because of it. It has, if the user has not chosen the times of the faults.
    pub is_decisive: bool,
}

impl Leaders {
    pub fn of(cluster: &Cluster, clock: Clock) -> Leaders {
        Leaders(cluster.leaders().into_iter().map(|(since, node)| (clock.time(since), node)).collect())
    }

    /// Returns the times at which the leader changed.
    fn changes(&self) -> impl Iterator<Item = u64> {
        self.0.iter().skip(1).map(|(time, _)| *time).filter(|time| *time > 0)
    }

    fn at(&self, time: u64) -> Option<&String> {
        self.0.iter().rfind(|(since, _)| *since <= time).map(|(_, node)| node)
    }

    /// Returns the situations that the traces of other nodes would show.
    pub fn situations(&self, faults: &[Fault]) -> [Situation; 2] {
        let under_fault = self.changes().filter(|time| faults.iter().any(|fault| is_in_force(fault, *time)));
        [
            (SituationKind::LeaderChange, "another node reported that it leads", self.changes().count()),
            (SituationKind::LeaderChangeUnderFault, "the same, while a fault was in force", under_fault.count()),
        ]
        .map(|(kind, summary, count)| Situation {
            name: kind.name(),
            summary: summary.to_owned(),
            count: count as u64,
        })
    }

    /// Returns the longest time from the start of a fault that kept the leader away until another node led and served, while
    /// the fault still lasted. `successes` are the start and the end of each operation that succeeded, in order.
    pub fn slowest(&self, faults: &[Fault], nodes: &[String], successes: &[(u64, u64)]) -> Option<Duration> {
        let time = |fault: &Fault| {
            let started = fault.started.filter(|_| self.is_hit(fault, nodes))?;
            let change = self.changes().find(|time| *time > started)?;
            let (_, served) = successes.get(successes.partition_point(|(start, _)| *start < change))?;
            is_in_force(fault, *served).then(|| Duration::from_nanos(served - started))
        };
        faults.iter().filter_map(time).max()
    }

    fn is_hit(&self, fault: &Fault, nodes: &[String]) -> bool {
        fault.started.and_then(|time| self.at(time)).is_some_and(|leader| keeps_away(fault, leader, nodes))
    }
}

/// Returns why a run has not tested a failover, if its nemeses ask for one. `leaders` is `None` if the system does not
/// report its leader.
pub(crate) fn missing(
    test: &Test,
    record: &Record,
    coverage: &[Situation],
    leaders: Option<&Leaders>,
    are_scheduled: bool,
) -> Option<Missing> {
    let is_asked_for = test.can_hit_leader() && Family::all_of(test).any(Family::fails_over);
    if !is_asked_for || coverage.iter().any(|it| it.kind() == SituationKind::LeaderChange && it.count > 0) {
        return None;
    }
    let option = match test.pacing {
        Some(_) => "--time-limit",
        None if are_scheduled => "`duration` in the schedule",
        None if test.nemesis_duration_ms.is_some() => "--nemesis-duration",
        None => "--nemesis-interval",
    };
    let (limit, nodes) = (Span(record.fail_over), &test.first_nodes());
    let is_long = |fault: &&Fault| {
        let length = fault.started.map(|started| fault.healed.unwrap_or(record.workload_end).saturating_sub(started));
        fault.evidence.effect == Effect::Installed && length >= Some(record.fail_over.as_nanos() as u64)
    };
    let mut long = record.faults.iter().filter(is_long);
    let Some(leaders) = leaders else {
        let spared = nodes.iter().filter(|node| !long.clone().any(|fault| keeps_away(fault, node, nodes)));
        let whom = match spared.map(String::as_str).collect::<Vec<_>>() {
            spared if spared.len() == nodes.len() => "a node".to_owned(),
            spared if !spared.is_empty() && test.pacing == Some(Pacing::Limited) => spared.join(" or "),
            _ => return None,
        };
        let sentence = format!(
            "there may have been no failover: no fault kept {whom} away for the {limit} that one may take; raise {option}"
        );
        return Some(Missing { sentence, is_decisive: false });
    };
    Some(if long.any(|fault| leaders.is_hit(fault, nodes)) {
        let option = match (test.pacing, &test.system_file) {
            (Some(_), Some(_)) => "`fail_over` in the system's file",
            (Some(_), None) => "--nemesis-interval",
            (None, _) => option,
        };
        let sentence = format!(
            "there was no failover, although the leader was away for the {limit} that one may take; if it takes longer, raise {option}"
        );
        Missing { sentence, is_decisive: false }
    } else {
        let sentence = format!(
            "there was no failover: no fault kept the leader away for the {limit} that one may take; raise {option}"
        );
        Missing { sentence, is_decisive: test.pacing.is_some() }
    })
}

fn is_in_force(fault: &Fault, time: u64) -> bool {
    fault.started.is_some_and(|started| started <= time) && fault.healed.is_none_or(|healed| time < healed)
}

/// Returns whether a fault stops a node, or cuts it off from a majority.
fn keeps_away(fault: &Fault, node: &String, nodes: &[String]) -> bool {
    let is_cut = |other: &String| {
        let joins = |from: &String, to: &String| from == node && to == other;
        fault.links_cut.iter().any(|link| joins(&link.from, &link.to) || joins(&link.to, &link.from))
    };
    fault.nodes_down.contains(node) || 2 * nodes.iter().filter(|other| !is_cut(other)).count() <= nodes.len()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Evidence;

    const SECOND: u64 = 1_000_000_000;

    fn kill(node: &str, from: u64, to: u64) -> Fault {
        Fault {
            nodes_down: vec![node.to_owned()],
            started: Some(from * SECOND),
            healed: Some(to * SECOND),
            evidence: Evidence { effect: Effect::Installed, ..Evidence::default() },
            ..Fault::default()
        }
    }

    fn leaders(seen: &[(u64, &str)]) -> Leaders {
        Leaders(seen.iter().map(|(time, node)| (time * SECOND, (*node).to_owned())).collect())
    }

    fn judged(pacing: Option<Pacing>, faults: &[Fault], leaders: Option<&Leaders>) -> Option<Missing> {
        let test = Test { nemesis: vec!["kill".to_owned()], pacing, ..Test::example() };
        let fail_over = Duration::from_secs(5);
        let record = Record { faults: faults.to_vec(), nodes: test.node_names(), fail_over, ..Record::default() };
        let coverage: Vec<_> = leaders.iter().flat_map(|leaders| leaders.situations(faults)).collect();
        missing(&test, &record, &coverage, leaders, false)
    }

    #[test]
    fn only_faults_that_the_user_has_not_timed_have_to_outlast_a_fail_over() {
        let (paced, steady) = (Some(Pacing::Limited), leaders(&[(0, "n2"), (0, "n1")]));
        let is_decisive = |pacing, fault| judged(pacing, &[fault], Some(&steady)).expect("no change").is_decisive;
        assert!(is_decisive(paced, kill("n1", 1, 5)) && is_decisive(paced, kill("n2", 1, 9)));
        assert!(!is_decisive(paced, kill("n1", 1, 6)) && !is_decisive(None, kill("n1", 1, 2)));
        assert_eq!(judged(paced, &[kill("n1", 1, 3)], Some(&leaders(&[(0, "n1"), (2, "n2")]))), None);
    }

    #[test]
    fn without_a_known_leader_the_nodes_are_named_that_had_no_turn() {
        let turns = [kill("n1", 1, 7), kill("n2", 8, 14), kill("n3", 15, 21)];
        assert_eq!(judged(Some(Pacing::Limited), &turns, None), None);
        let sentence = judged(Some(Pacing::Limited), &turns[..1], None).expect("two were spared").sentence;
        assert!(sentence.contains("kept n2 or n3 away") && sentence.ends_with("--time-limit"), "{sentence}");
    }

    #[test]
    fn a_fail_over_is_timed_from_the_fault_that_hit_the_leader() {
        let nodes = Test::example().node_names();
        let faults = [kill("n3", 1, 30), kill("n1", 10, 25), kill("n2", 40, 41)];
        let leaders = leaders(&[(0, "n1"), (21, "n2"), (90, "n3")]);
        let slowest = |times: [u64; 3]| leaders.slowest(&faults, &nodes, &times.map(|at| (at * SECOND, at * SECOND)));
        assert_eq!(slowest([12, 23, 95]), Some(Duration::from_secs(13)));
        assert_eq!(slowest([12, 26, 95]), None, "the new leader served only after the fault");
    }
}
