//! Draws the faults of a trial as episodes: a few faults that overlap, and then time to recover.
//!
//! Independent faults seldom meet on the right nodes. The faults of an episode name their nodes from the leader on, so one
//! can slow down the followers, and the next one kill the leader meanwhile.

use super::{
    Episodes, Moments, Rng,
    branches::beginning,
    multiple,
    story::{LONG, MIXED, QUIET, SLOW, STORIES, Start, Step},
    timeline::Timeline,
};
use crate::nemesis::{FaultKind, Need, PlannedFault, Purpose, Sighting, Variation};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// The numbers of faults that slow down a story, each as often as it is to be drawn.
const SLOWING: [usize; 8] = [0, 0, 0, 1, 1, 1, 2, 2];
/// The share of the stories with a power failure in which the disks of its nodes are slow. Only then is there much to lose.
const UNSYNCED: f64 = 0.7;
/// The share of the trials whose faults begin late, when the nodes have data and do their regular work.
const WARMED: f64 = 0.15;
/// The share of the episodes with one fault that outlasts the time that a fail-over may take, in trials that test
/// availability.
const LONG_SHARE: f64 = 0.3;

/// A search begins with stories, while its table of events fills. It strikes at events most often after this time for each
/// kind of faults: more kinds make more stories.
const TIME_PER_KIND: Duration = Duration::from_secs(7);

/// The greatest share of the episodes that strike at an event, and the same for nodes with crash points of their own.
const AT_EVENTS: f64 = 0.5;
const AT_EVENTS_BESIDE_CRASH_POINTS: f64 = 0.3;

/// The shares of the trials that end with a restart of all nodes, and with a turn for each.
struct Shares {
    restart: f64,
    turns: f64,
}

const UNTRACED: Shares = Shares { restart: 0.5, turns: 0.3 };
/// A simulation skips the wait for the next leader.
const SIMULATED: Shares = Shares { restart: 0.8, ..UNTRACED };
/// Traces show most damage at once.
const TRACED: Shares = Shares { restart: 0.25, turns: 0.1 };

/// The share of the branches that strike at their moment. In the others, a story begins there.
const STRIKING: f64 = 0.75;
/// The shares of the branches and of the stories that begin with a burst of operations.
const BRANCH_BURSTS: f64 = 0.5;
const STORY_BURSTS: f64 = 0.2;
/// The share of the later stories of a simulation that follow a burst with slow disks.
const CROWDED: f64 = 0.25;

impl Episodes<'_> {
    /// Returns the faults, and the time at which the cluster should have recovered from the last one.
    pub fn draw(&self, rng: &mut Rng, moments: &mut Moments) -> (Vec<PlannedFault>, Duration) {
        self.draw_for(self.has_trace, rng, moments, &mut Vec::new())
    }

    /// The same for a caller that knows whether the nodes have crash points. `draw` assumes that those with traces do. The
    /// `untried` kinds come first, and leave that list.
    pub(super) fn draw_for(
        &self,
        has_crash_points: bool,
        rng: &mut Rng,
        moments: &mut Moments,
        untried: &mut Vec<&'static FaultKind>,
    ) -> (Vec<PlannedFault>, Duration) {
        let mut timeline = Timeline::new(self, rng);
        timeline.untried.extend(untried.extract_if(.., |kind| self.kinds.contains(kind)));
        let mut now = timeline.time(0.3, 1.0);
        if timeline.rng.random_bool(WARMED) {
            now += Duration::from_millis(self.test.time_limit_ms) / 4;
        }
        let at_events = if has_crash_points { AT_EVENTS_BESIDE_CRASH_POINTS } else { AT_EVENTS };
        let at_events =
            at_events * self.age.div_duration_f64(TIME_PER_KIND * self.kinds.len().max(1) as u32).clamp(0.2, 1.0);
        let end = timeline.fill(now, at_events, moments);
        untried.append(&mut timeline.untried);
        (PlannedFault::sorted(timeline.faults), end)
    }

    /// The same for a trial that repeats another one with these faults up to a moment.
    pub(super) fn branch(
        &self,
        rng: &mut Rng,
        faults: &[PlannedFault],
        moment: &Sighting,
    ) -> (Vec<PlannedFault>, Duration) {
        let mut timeline = Timeline::new(self, rng).after(beginning(faults, moment.time));
        timeline.begin_episode();
        let strikes = timeline.rng.random_bool(STRIKING);
        let struck = strikes.then(|| timeline.strike_exactly(moment)).flatten();
        // The faults of stories begin at whole milliseconds.
        let next = Duration::from_millis(moment.time / 1_000_000 + 1);
        if timeline.rng.random_bool(BRANCH_BURSTS) {
            let length = timeline.time(0.01, 0.5);
            timeline.burst(next, length);
        }
        let now = struck.map_or(next, |end| end + timeline.time(0.2, 2.0));
        let end = timeline.fill(now, 0.0, &mut Moments::default());
        (PlannedFault::sorted(timeline.faults), end)
    }
}

impl Timeline<'_> {
    /// Adds episodes from this time on, with this share of strikes, and the last faults. Returns their end.
    fn fill(&mut self, mut now: Duration, at_events: f64, moments: &mut Moments) -> Duration {
        let test = self.inputs.test;
        // Each episode can cause an election, and the trial has to be able to exceed their limit.
        let least = test.elections_max.map_or(1, |most| 2 * most + 2);
        let is_quiet = test.elections_max.is_some();
        let Shares { restart, turns } = match (self.inputs.has_trace, test.deterministic) {
            (true, _) => TRACED,
            (false, true) => SIMULATED,
            (false, false) => UNTRACED,
        };
        for episode in 1.. {
            self.begin_episode();
            let may_strike = !is_quiet && self.untried.is_empty() && self.rng.random_bool(at_events);
            let struck = (!is_quiet).then(|| self.strike_votes(moments, now)).flatten();
            let struck = struck.or_else(|| may_strike.then(|| self.strike(moments, now)).flatten());
            let may_crowd = test.deterministic && struck.is_none() && !is_quiet && self.untried.is_empty();
            if may_crowd && episode > 1 && self.rng.random_bool(CROWDED) {
                now = self.crowd(now).unwrap_or(now);
            }
            now = struck.unwrap_or_else(|| self.story(now)) + self.time(0.3, 0.8);
            if now >= Duration::from_millis(test.time_limit_ms) && episode >= least {
                break;
            }
        }
        if !is_quiet && self.rng.random_bool(restart) {
            now = self.restart_all(now);
        }
        // Turns show nothing new if each node answers reads with its own data.
        if !is_quiet && !test.reads_at_any_node() && self.untried.is_empty() && self.rng.random_bool(turns) {
            now = self.take_turns(now);
        }
        now
    }

    /// Adds the faults of a story that begins at this time, and returns its end.
    fn story(&mut self, begin: Duration) -> Duration {
        let is_quiet = self.inputs.test.elections_max.is_some();
        let steps = STORIES.choose_weighted(self.rng, |(_, weight)| *weight).map_or(QUIET, |(steps, _)| steps);
        let is_new = !self.untried.is_empty();
        let is_long = !is_quiet && !is_new && self.inputs.tests_availability && self.rng.random_bool(LONG_SHARE);
        let long = std::slice::from_ref(LONG.choose(self.rng).expect("there are long faults"));
        let steps = if is_quiet {
            QUIET
        } else if is_new {
            MIXED
        } else if is_long {
            long
        } else {
            steps
        };
        let is_plain = is_quiet || is_new || is_long || steps[0].0 == Purpose::Lag;
        let slowing = if is_plain { 0 } else { *SLOWING.choose(self.rng).expect("there are numbers") };
        let faults: Vec<_> = steps.iter().map(|Step(purpose, groups, _)| self.draw(*purpose, groups)).collect();
        let power = faults.iter().flatten().find(|fault| fault.kind.needs == Need::Power);
        let power = power.filter(|_| !is_long && !is_new && self.rng.random_bool(UNSYNCED));
        let mut slow = Vec::from_iter(power.and_then(|power| self.slow_disks(&power.nodes)));
        for _ in slow.len()..slowing {
            slow.extend(self.draw(Purpose::Slowing, SLOW));
        }
        slow.dedup_by_key(|fault| fault.kind.name);

        // An election has a few rounds of messages and syncs. With longer delays, it hardly ever ends.
        let delay: Duration = slow.iter().filter_map(delay).sum();
        let election = self.inputs.fail_over + 2 * delay.min(self.inputs.fail_over);
        let first = begin + if slow.is_empty() { Duration::ZERO } else { self.time(0.1, 0.5) + delay };
        let length = match is_long {
            true => self.inputs.test.fail_over().mul_f64(1.3),
            false if self.rng.random_bool(steps[0].0.brief()) && !is_quiet => self.time(0.1, 1.0),
            false => multiple(self.rng, election, 1.1, 3.0),
        };
        if !is_plain && self.rng.random_bool(STORY_BURSTS) {
            let length = self.time(0.2, 1.5);
            self.burst(first, length);
        }
        let mut end = first;
        for (position, (Step(purpose, _, starts), fault)) in steps.iter().zip(faults).enumerate() {
            let Some(fault) = fault else { continue };
            let when = starts.choose(self.rng).filter(|_| position > 0);
            let start = first
                + match when {
                    None => Duration::ZERO,
                    Some(Start::AtOnce | Start::Throughout) => self.time(0.01, 0.15),
                    Some(Start::InElection) => multiple(self.rng, election, 0.3, 1.3),
                    Some(Start::AfterElection) => multiple(self.rng, election, 0.9, 1.8),
                    Some(Start::AtHeal) => length.mul_f64(0.9),
                    Some(Start::InRecovery) => length + multiple(self.rng, election, 0.05, 1.0),
                };
            let is_free = when != Some(&Start::Throughout);
            let length = match when {
                None => length,
                _ if is_free && self.rng.random_bool(purpose.brief()) => self.time(0.1, 1.0),
                _ if is_free && self.rng.random_bool(0.5) => multiple(self.rng, election, 1.2, 2.5),
                _ => (first + length).saturating_sub(start) + multiple(self.rng, election, 0.5, 1.5),
            };
            end = end.max(start + length + self.comeback(&fault));
            self.add(fault, start, length);
        }
        end += multiple(self.rng, election, 0.2, 0.9);
        for fault in slow {
            self.add(fault, begin, end - begin);
        }
        end
    }
}

/// Returns the time that a fault adds to each message or sync.
fn delay(fault: &PlannedFault) -> Option<Duration> {
    let (name, variation) = fault.kind.traits.varies?;
    (variation == Variation::Delay).then(|| fault.parameters.time(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        history::Fault,
        nemesis::{Aim, Event, Schedule, Sighting, Target, Targets, Wait, earliest, usual_families},
        search::Seen,
        seed,
        test::Test,
    };
    use std::collections::{BTreeMap, BTreeSet};

    fn drawn(test: &Test, seed: u64, moments: &mut Moments) -> (Vec<PlannedFault>, Duration) {
        let kinds: Vec<_> = usual_families().flat_map(|family| family.kinds).copied().collect();
        episodes(test, &kinds).draw(&mut seed::rng(seed, "episodes"), moments)
    }

    fn episodes<'a>(test: &'a Test, kinds: &'a [&'static FaultKind]) -> Episodes<'a> {
        let (fail_over, start) = (Duration::from_millis(300), Duration::from_millis(100));
        Episodes {
            test,
            kinds,
            fail_over,
            start,
            tests_availability: true,
            slice: 0,
            age: Duration::MAX,
            names_leader: true,
            has_trace: false,
        }
    }

    fn test() -> Test {
        Test { time_limit_ms: 5000, nodes: 3, ..Test::example() }
    }

    /// Returns the table after a trial in which n3 was killed from 1 s to 2 s, with these events and their times in ms.
    fn table(events: &[(&str, u64)]) -> Moments {
        let kill = serde_json::json!({"version": 1, "faults": [{"nemesis": "kill", "nodes": ["n3"], "start": 1, "duration": 1}]});
        let plan = serde_json::from_value::<Schedule>(kill).expect("a schedule").plan(&test(), Targets::Written);
        let nodes = vec!["n3".to_owned()];
        let (started, healed) = (Some(1_000_000_000), Some(2_100_000_000));
        let faults =
            [Fault { nemesis: "kill".into(), nodes_down: nodes.clone(), nodes, started, healed, ..Fault::default() }];
        let sighting = |(text, ms): &(&str, u64)| {
            let Ok(Wait::Event { node: Some(node), event, .. }) = text.parse() else { panic!("{text}") };
            Sighting { time: ms * 1_000_000, leads: node == "n1", node, event }
        };
        let trial =
            Seen { plan: &plan.expect("a plan"), faults: &faults, nodes: 3, recovery: Duration::from_millis(500) };
        let mut moments = Moments::default();
        moments.add(&Vec::from_iter(events.iter().map(sighting)), &trial, 0.0);
        moments
    }

    const EVENTS: [(&str, u64); 5] = [
        ("n1 has synced `log`", 500),
        ("n2 has synced `log`", 1500),
        ("n3 has synced `log`", 2050),
        ("n3 is about to rename `snapshot`", 2200),
        ("n2 has logged `lost a peer`", 1100),
    ];

    #[test]
    fn every_kind_comes_up_in_a_schedule_that_keeps_the_contract() {
        let (test, mut kinds) = (test(), BTreeSet::new());
        for seed in 0..1500 {
            let (faults, end) = drawn(&test, seed, &mut table(&EVENTS));
            assert_eq!((faults.clone(), end), drawn(&test, seed, &mut table(&EVENTS)));
            assert!(earliest(&faults).into_iter().all(|start| u128::from(start) < end.as_nanos()));
            let whole = Test { time_limit_ms: end.as_millis() as u64, ..test.clone() };
            assert_eq!(Schedule::of(0, &faults, &BTreeMap::new()).plan(&whole, Targets::Written), Ok(faults.clone()));
            kinds.extend(faults.iter().map(|fault| fault.kind.name));
        }
        assert_eq!(kinds.len(), usual_families().map(|family| family.kinds.len()).sum::<usize>());
    }

    #[test]
    fn after_a_vote_was_seen_all_nodes_lose_their_power_at_one_and_its_candidate_is_cut_off() {
        let (faults, end) = drawn(&test(), 1, &mut table(&[("n2 has sent a vote", 500)]));
        let waiting_for = |message| {
            let has_wait = |it: &&PlannedFault| it.when.iter().any(|it| it.event() == Some(&Event::Message(message)));
            faults.iter().find(has_wait).expect("a fault waits for it")
        };
        let (power, cut) = (waiting_for("a vote"), waiting_for("a vote request"));
        assert_eq!((power.kind.needs, power.aim), (Need::Power, Aim::Nodes(Target::All)));
        assert_eq!((cut.kind.needs, cut.when.last()), (Need::Links, Some(&Wait::Begun(power.id))));
        let whole = Test { time_limit_ms: end.as_millis() as u64, ..test() };
        assert_eq!(Schedule::of(0, &faults, &BTreeMap::new()).plan(&whole, Targets::Written), Ok(faults.clone()));

        let (faults, _) = drawn(&test(), 1, &mut table(&EVENTS));
        assert!(faults.iter().flat_map(|fault| &fault.when).all(|it| !matches!(it.event(), Some(Event::Message(_)))));
    }

    #[test]
    fn each_moment_is_tried_with_each_fault_after_the_fault_that_brought_it_about() {
        let mut moments = table(&EVENTS);
        let contexts = moments.0.values().map(|row| Vec::from_iter(row.contexts.keys().cloned()).join(", "));
        let expected = ["at its start after kill, at the leader", "at its start after kill", "during kill elsewhere"];
        assert_eq!(Vec::from_iter(contexts), expected);
        let mut tried = BTreeSet::new();
        for seed in 0..100 {
            let faults = drawn(&test(), seed, &mut moments).0;
            for fault in &faults {
                let [first, Wait::Event { node, event, .. }, ..] = &fault.when[..] else { continue };
                let cause = first
                    .fault()
                    .map(|cause| (faults[cause as usize].kind.name, faults[cause as usize].nodes.join(" ")));
                let expected = if matches!(event, Event::Line(_)) {
                    None
                } else {
                    Some(if cause.is_some() { "n3" } else { "n1" })
                };
                assert!(node.as_deref() == expected && cause.is_none_or(|cause| cause == ("kill", "n3".into())));
                tried.insert((event.clone(), fault.kind.name));
            }
        }
        assert_eq!(tried.len(), 3 * 6, "{tried:?}");
    }

    #[test]
    fn each_kind_comes_once_before_any_comes_again() {
        let test = Test { time_limit_ms: 100_000, ..test() };
        let kinds = Vec::from_iter(usual_families().flat_map(|family| family.kinds).copied());
        for seed in 0..20 {
            let (mut untried, mut rng) = (kinds.clone(), seed::rng(seed, "episodes"));
            let faults = episodes(&test, &kinds).draw_for(false, &mut rng, &mut table(&EVENTS), &mut untried).0;
            let first = faults[..kinds.len().next_multiple_of(MIXED.len())].iter().map(|fault| fault.kind.name);
            assert_eq!((BTreeSet::from_iter(first).len(), untried.len()), (kinds.len(), 0));
        }
    }

    #[test]
    fn no_fault_waits_for_a_node_that_the_trial_lacks() {
        let (single, mut moments) = (Test { nodes: 1, ..test() }, table(&[("n2 has synced `log`", 500)]));
        let waits = (0..100).flat_map(|seed| drawn(&single, seed, &mut moments).0).flat_map(|fault| fault.when);
        let nodes = waits.filter_map(|wait| if let Wait::Event { node, .. } = wait { Some(node) } else { None });
        assert_eq!(BTreeSet::from_iter(nodes), BTreeSet::from([None]));
    }

    #[test]
    fn each_node_leads_a_smallest_majority_in_its_turn() {
        let (test, kinds) =
            (Test { nodes: 5, ..test() }, Vec::from_iter(usual_families().flat_map(|it| it.kinds).copied()));
        let (fail_over, start) = (Duration::from_secs(1), Duration::ZERO);
        let episodes = Episodes {
            test: &test,
            kinds: &kinds,
            fail_over,
            start,
            tests_availability: false,
            slice: 0,
            age: Duration::MAX,
            names_leader: true,
            has_trace: false,
        };
        let mut rng = seed::rng(1, "turns");
        let mut timeline = Timeline::new(&episodes, &mut rng);
        timeline.take_turns(Duration::ZERO);
        let turns =
            timeline.faults.chunks(2).map(|turn| format!("{} without {}", turn[0].nodes[0], turn[1].nodes.join(" ")));
        let expected = "n2 without n1 n5, n3 without n1 n2, n4 without n2 n3, n5 without n3 n4, n1 without n4 n5";
        assert_eq!(Vec::from_iter(turns).join(", "), expected);
    }

    #[test]
    fn a_limit_on_elections_spares_the_leader_and_its_majority() {
        let test = Test { elections_max: Some(3), ..test() };
        for faults in (0..50).map(|seed| drawn(&test, seed, &mut table(&EVENTS)).0) {
            let is_of_last = |fault: &PlannedFault| {
                fault.nodes.iter().all(|node| node == "n3")
                    && fault.links.iter().all(|it| it.from == "n3" || it.to == "n3")
            };
            assert!(faults.len() > 3 && faults.iter().all(is_of_last), "{faults:?}");
        }
    }
}
