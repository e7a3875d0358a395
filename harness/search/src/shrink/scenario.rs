//! The parameters of a run and the ways to reduce them.

use super::{
    Tempo,
    cut::{beginning_before, retained},
    tempo::LEAD,
};
use crate::{
    nemesis::{PlannedFault, Wait, earliest},
    span::Span,
    test::Test,
};
use std::{collections::BTreeMap, fmt, time::Duration};

/// One millisecond in ns. Times are rounded to whole milliseconds, so that they are readable.
pub(super) const MS: u64 = 1_000_000;
/// The minimum duration of a fault, and of the time after the last one.
const LENGTH_NS_MIN: u64 = 50 * MS;
/// The minimum duration of a workload.
const TIME_LIMIT_NS_MIN: u64 = 400 * MS;
/// The minimum number of nodes. A smaller cluster tolerates no failure.
const NODES_MIN: usize = 3;
/// The minimum number of clients. A single client has no concurrent operations.
const CLIENTS_MIN: usize = 2;
/// The minimum number of operations per second. With fewer, hardly any key is used twice.
const RATE_MIN: f64 = 50.0;

/// The parameters of a run that can be reduced. The number of keys depends on the clients and the rate: a workload uses
/// as many keys at a time as its clients need, and replaces each key after a certain number of operations.
///
/// Methods that leave pauses use those of the own store. [`Tempo`] has them for any system.
#[derive(Clone, Debug, PartialEq)]
pub struct Scenario {
    /// The planned faults, in the order of their starts.
    pub faults: Vec<PlannedFault>,
    /// The number of nodes.
    pub nodes: usize,
    /// The number of clients that work at a time.
    pub clients: usize,
    /// The number of operations per second that all clients together attempt; `None` for no limit.
    pub rate: Option<f64>,
    /// The duration of the workload, in ns.
    pub time_limit_ns: u64,
}

/// Formats its size, as `3 faults · 5 nodes · 10 clients · 500/s · 2s300ms`.
impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let faults = self.faults.len();
        let plural = if faults == 1 { "" } else { "s" };
        let rate = self.rate.map_or("any rate".to_owned(), |rate| format!("{rate}/s"));
        let limit = Span(Duration::from_millis(self.time_limit_ns.div_ceil(1_000_000)));
        let nodes = crate::words::plural(self.nodes as u64, "node", "nodes");
        write!(f, "{faults} fault{plural} · {nodes} · {} clients · {rate} · {limit}", self.clients)
    }
}

impl Scenario {
    /// Returns its test, with all other settings from `template`.
    pub fn test(&self, template: &Test) -> Test {
        Test {
            nemesis: PlannedFault::families(&self.faults),
            nodes: self.nodes,
            concurrency: self.clients,
            rate: self.rate,
            time_limit_ms: self.time_limit_ns.div_ceil(1_000_000),
            ..template.clone()
        }
    }

    /// Returns the scenario with only those faults for whose positions `is_kept` returns true. They are numbered anew.
    pub fn keeping(&self, is_kept: impl Fn(usize) -> bool) -> Scenario {
        Scenario { faults: retained(&self.faults, is_kept), ..self.clone() }
    }

    /// Returns the scenario with all times in whole milliseconds.
    pub fn rounded(&self) -> Scenario {
        let mut rounded = self.clone();
        rounded.time_limit_ns = self.time_limit_ns.next_multiple_of(MS);
        for fault in &mut rounded.faults {
            let length = (fault.end_ns - fault.start_ns).next_multiple_of(MS);
            fault.start_ns = fault.start_ns / MS * MS;
            fault.end_ns = fault.start_ns + length;
        }
        rounded
    }

    /// Returns the scenario without the part after a violation that was seen at this time, because that part cannot
    /// have caused it.
    pub fn until_seen(&self, seen_ns: u64) -> Scenario {
        Tempo::default().until_seen(self, seen_ns)
    }

    /// Returns the scenario with only the last `count` faults before a violation that was seen at this time, without
    /// the time before and after them.
    pub fn before(&self, seen_ns: u64, count: usize) -> Scenario {
        Tempo::default().before(self, seen_ns, count)
    }

    /// Returns a scenario with only the last fault before a violation that was seen at this time, but with a longer
    /// duration. A violation that a short fault shows only sometimes often occurs immediately during a long one.
    pub fn prolonged(&self, seen_ns: u64) -> Option<Scenario> {
        Tempo::default().prolonged(self, seen_ns)
    }

    /// Returns the scenario up to this time. Faults that start later are removed, and those that are still active end
    /// with the workload.
    pub(super) fn until(&self, time_ns: u64) -> Scenario {
        let limit = time_ns.clamp(TIME_LIMIT_NS_MIN.min(self.time_limit_ns), self.time_limit_ns);
        let faults = beginning_before(&self.faults, Duration::from_nanos(limit));
        let mut cut = Scenario { faults, time_limit_ns: limit, ..self.clone() };
        for fault in &mut cut.faults {
            fault.end_ns = fault.end_ns.min(limit);
        }
        cut
    }

    /// Returns the scenario with the time before the first fault reduced to a short pause.
    pub fn moved_up(&self) -> Scenario {
        self.without_idleness(LEAD.as_nanos() as u64, u64::MAX)
    }

    /// Returns the scenario with each period without an active fault reduced to a short pause.
    pub fn tightened(&self) -> Scenario {
        Tempo::default().tightened(self)
    }

    pub(super) fn without_idleness(&self, lead_ns: u64, gap_ns: u64) -> Scenario {
        let mut tight = self.clone();
        let (mut busy_until, mut saved) = (0, 0);
        for (place, (fault, start)) in tight.faults.iter_mut().zip(earliest(&self.faults)).enumerate() {
            let idle = start.saturating_sub(busy_until).saturating_sub(if place == 0 { lead_ns } else { gap_ns });
            busy_until = busy_until.max(start + fault.end_ns - fault.start_ns);
            match fault.when.first_mut() {
                None => {
                    saved += idle;
                    (fault.start_ns, fault.end_ns) = (fault.start_ns - saved, fault.end_ns - saved);
                }
                Some(Wait::Time(time)) => {
                    saved += idle;
                    *time = time.saturating_sub(Duration::from_nanos(saved));
                }
                // The fault has no fixed time.
                Some(_) => {}
            }
        }
        tight.time_limit_ns = (self.time_limit_ns - saved).max(TIME_LIMIT_NS_MIN);
        tight
    }

    /// Returns the scenario with half the duration of the fault at this position, or of all faults; `None` if they are
    /// too short.
    pub fn halved(&self, place: Option<usize>) -> Option<Scenario> {
        let mut shorter = self.clone();
        for (number, fault) in shorter.faults.iter_mut().enumerate() {
            let length = fault.end_ns - fault.start_ns;
            if place.is_none_or(|place| place == number) && length >= 2 * LENGTH_NS_MIN {
                fault.end_ns = fault.start_ns + (length / 2).next_multiple_of(MS);
            }
        }
        (shorter != *self).then_some(shorter)
    }

    /// Returns the scenario with half the time between the end of the last fault and the end of the workload; `None` if
    /// that time is too short.
    pub fn with_shorter_tail(&self) -> Option<Scenario> {
        let ends = self.faults.iter().zip(earliest(&self.faults)).map(|(it, start)| start + it.end_ns - it.start_ns);
        let end = ends.max().unwrap_or(0).min(self.time_limit_ns);
        let tail = self.time_limit_ns - end;
        let time_limit_ns = (end + tail / 2).next_multiple_of(MS).max(TIME_LIMIT_NS_MIN);
        (tail >= 2 * LENGTH_NS_MIN && time_limit_ns < self.time_limit_ns)
            .then(|| Scenario { time_limit_ns, ..self.clone() })
    }

    /// Returns the scenario with this number of nodes. The nodes that faults name most often are kept and renamed.
    /// Returns `None` if the cluster does not have more nodes than that, or if a fault would have no target left or
    /// affect all nodes.
    pub fn with_nodes(&self, nodes: usize) -> Option<Scenario> {
        if nodes >= self.nodes || nodes < NODES_MIN {
            return None;
        }
        let mut named: BTreeMap<String, usize> = (1..=self.nodes).map(|number| (format!("n{number}"), 0)).collect();
        for node in self.faults.iter().flat_map(|fault| &fault.nodes) {
            *named.entry(node.clone()).or_default() += 1;
        }
        let mut order: Vec<(String, usize)> = named.into_iter().collect();
        order.sort_by_key(|(name, count)| (usize::MAX - count, name.len(), name.clone()));
        let mut kept: Vec<String> = order.into_iter().take(nodes).map(|(name, _)| name).collect();
        kept.sort_by_key(|name| (name.len(), name.clone()));
        let anew = |name: &String| kept.iter().position(|kept| kept == name).map(|place| format!("n{}", place + 1));
        let mut fewer = Scenario { nodes, ..self.clone() };
        for fault in &mut fewer.faults {
            let (nodes_before, links_before) = (fault.nodes.len(), fault.links.len());
            fault.nodes = fault.nodes.iter().filter_map(anew).collect();
            fault.links.retain_mut(|link| {
                let (from, to) = (anew(&link.from), anew(&link.to));
                (link.from, link.to) = (from.clone().unwrap_or_default(), to.clone().unwrap_or_default());
                from.is_some() && to.is_some()
            });
            for node in fault.when.iter_mut().filter_map(Wait::node_mut) {
                *node = anew(node)?;
            }
            let is_idle = fault.nodes.is_empty() && nodes_before > 0 || fault.links.is_empty() && links_before > 0;
            if is_idle || fault.nodes.len() == nodes {
                return None;
            }
        }
        Some(fewer)
    }

    /// Returns the scenario with half the clients; `None` if there are too few.
    pub fn with_fewer_clients(&self) -> Option<Scenario> {
        let clients = (self.clients / 2).max(CLIENTS_MIN);
        (clients < self.clients).then(|| Scenario { clients, ..self.clone() })
    }

    /// Returns the scenario with half the operations per second, and so with fewer keys; `None` if there are too few.
    pub fn with_lower_rate(&self) -> Option<Scenario> {
        let rate = (self.rate? / 2.0).floor().max(RATE_MIN);
        (rate < self.rate?).then(|| Scenario { rate: Some(rate), ..self.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{history::Link, shrink::scene};

    /// Returns the start and the end of each fault, in ms.
    fn times(scenario: &Scenario) -> Vec<(u64, u64)> {
        scenario.faults.iter().map(|fault| (fault.start_ns / MS, fault.end_ns / MS)).collect()
    }

    #[test]
    fn what_is_kept_is_numbered_anew_and_keeps_its_chance() {
        let all = scene(&[(500, 700), (1000, 1300), (2000, 2500)]);
        let some = all.keeping(|place| place != 1);
        assert_eq!(times(&some), [(500, 700), (2000, 2500)]);
        assert_eq!(some.faults.iter().map(|fault| fault.id).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(some.faults[1].random, all.faults[2].random);
    }

    #[test]
    fn a_cut_ends_what_is_in_force() {
        let cut = scene(&[(500, 700), (1000, 1900), (2000, 2500)]).until(1500 * MS);
        assert_eq!((times(&cut), cut.time_limit_ns), (vec![(500, 700), (1000, 1500)], 1500 * MS));
        assert_eq!(cut.until(9000 * MS), cut, "nothing becomes longer");
        assert_eq!(cut.until(0).time_limit_ns, TIME_LIMIT_NS_MIN);
    }

    #[test]
    fn what_came_just_before_a_violation_is_little() {
        let all = scene(&[(500, 700), (1000, 1900), (4000, 6000), (6400, 6500)]);
        let two = all.before(4700 * MS, 2);
        assert_eq!((times(&two), two.time_limit_ns), (vec![(300, 1200), (1600, 2800)], 2800 * MS));
        assert_eq!(times(&all.before(4700 * MS, 9)).len(), 3);
        assert_eq!(all.before(100 * MS, 1).faults, []);
    }

    #[test]
    fn the_last_fault_before_a_violation_can_be_longer() {
        let all = scene(&[(500, 700), (1000, 1400), (4000, 7000)]);
        let longer = |seen_ms| all.prolonged(seen_ms * MS).map(|one| (times(&one), one.time_limit_ns / MS));
        assert_eq!(longer(400), None);
        assert_eq!(longer(900), Some((vec![(300, 900)], 1400)));
        assert_eq!(longer(1500), Some((vec![(300, 1500)], 2000)));
        assert_eq!(longer(5000), Some((vec![(300, 3300)], 3800)), "it is long enough");
    }

    #[test]
    fn idle_time_is_saved_and_overlaps_stay() {
        let all = scene(&[(1000, 2000), (1500, 1600), (4000, 4500)]);
        assert_eq!(times(&all.moved_up()), [(300, 1300), (800, 900), (3300, 3800)]);
        let tight = all.tightened();
        assert_eq!(times(&tight), [(300, 1300), (800, 900), (1700, 2200)]);
        assert_eq!(all.time_limit_ns - tight.time_limit_ns, 2300 * MS);
        assert_eq!(tight.tightened(), tight);
    }

    #[test]
    fn durations_and_the_tail_are_halved_until_little_is_left() {
        let all = scene(&[(500, 900), (1000, 1090)]);
        assert_eq!(all.halved(None).map(|s| times(&s)), Some(vec![(500, 700), (1000, 1090)]));
        assert_eq!(all.halved(Some(1)), None);
        let mut tail = all;
        while let Some(shorter) = tail.with_shorter_tail() {
            assert!(shorter.time_limit_ns < tail.time_limit_ns);
            tail = shorter;
        }
        assert!((1090..1200).contains(&(tail.time_limit_ns / MS)));
    }

    #[test]
    fn nodes_that_are_hit_stay_under_new_names() {
        let mut all = scene(&[(500, 900), (1000, 1500)]);
        assert_eq!(all.with_nodes(3).map(|fewer| fewer.faults), Some(all.faults.clone()), "roles need no names");
        all.faults[0].nodes = vec!["n4".to_owned()];
        all.faults[1].links = vec![
            Link { from: "n1".to_owned(), to: "n4".to_owned() },
            Link { from: "n5".to_owned(), to: "n4".to_owned() },
        ];
        let fewer = all.with_nodes(3).expect("n4 can stay");
        assert_eq!(fewer.faults[0].nodes, ["n3"]);
        assert_eq!(fewer.faults[1].links, [Link { from: "n1".to_owned(), to: "n3".to_owned() }]);
        all.faults[1].links = vec![Link { from: "n5".to_owned(), to: "n3".to_owned() }];
        assert_eq!(all.with_nodes(3), None, "n3 and n5 go, and with them the link between them");
        assert_eq!(all.with_nodes(5), None);
    }

    #[test]
    fn clients_and_operations_are_halved_down_to_a_few() {
        let mut scenario = scene(&[]);
        while let Some(fewer) = scenario.with_fewer_clients().or_else(|| scenario.with_lower_rate()) {
            scenario = fewer;
        }
        assert_eq!((scenario.clients, scenario.rate), (2, Some(50.0)));
        assert_eq!(Scenario { rate: None, ..scenario }.with_lower_rate(), None);
    }
}
