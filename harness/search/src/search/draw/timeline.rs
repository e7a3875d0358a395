//! The faults of a trial while they are drawn.

use super::{
    Chance, Draw, Rng, between,
    pattern::{Group, Links, Phase, Step},
};
use crate::{
    history::{Link, Processes},
    nemesis::{
        Aim, Aims, Domain, EPISODE, Exemptions, FaultKind, Need, PlannedFault, Purpose, Round, Target, Value, Variation,
    },
    search::{Trial, space::LENGTH_MIN},
    seed,
    shrink::cut::beginning_before,
    system::{Action, dependencies},
    test::RunSpec,
};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// How often a fault is drawn again if the test cannot have it.
const ATTEMPTS: usize = 20;

/// The target of a fault.
pub enum Place {
    Nodes(Vec<String>),
    Links(Vec<Link>),
    Chosen(Aim),
}

pub struct Timeline {
    pub trial: Trial,
    pub rng: Rng,
    pub kinds: Vec<&'static FaultKind>,
    /// The time that the system really needs to replace its leader. All times are multiples of it.
    pub fail_over: Duration,
    /// The time that a node needs to answer after a restart.
    pub start: Duration,
    pub names_leader: bool,
    /// Whether episodes get bursts in random phases.
    pub has_bursts: bool,
    /// Whether the trial may have faults that last until availability is judged.
    pub tests_availability: bool,
    pub has_trace: bool,
    /// The nodes of the first role, or all but the dependencies in a stack, or if that role is a single node of a dependency.
    /// In the present episode, the first one stands for the leader.
    pub nodes: Vec<String>,
    pub dependencies: Vec<String>,
    pub exemptions: Exemptions,
    /// The share of its operations that a burst keeps.
    pub load: f64,
    /// The group of the last fault that was drawn, and that of the main fault of the episode.
    pub last_group: Group,
    pub main_group: Group,
    /// The actions that run throughout the trial.
    pub routine: Vec<Action>,
    pub chosen_length: Option<Duration>,
    pub episode: u32,
}

impl Draw<'_> {
    /// Returns a timeline that begins with the faults of this trial.
    pub fn timeline(&mut self, trial: Trial) -> Timeline {
        let (space, test) = (self.space, &trial.test);
        let mut kinds = self.kinds.clone();
        if trial.prefix_ns.is_some() && test.deterministic {
            // Other equipment would make another run.
            kinds.retain(|kind| kind.needs.equipment().is_none_or(|needed| test.has(needed)));
        }
        // Such faults outlast a shortened trial, and take too much of the budget under longer election timeouts.
        let has_time = self.rng.random::<f64>() < self.effort.length && test.fail_over() <= space.usual.fail_over();
        let episodes = trial.faults.iter().filter_map(|fault| fault.parameters.name(EPISODE.name)?.parse().ok());
        let dependencies = dependencies(&*space.system, test);
        let own = Vec::from_iter(test.node_names().into_iter().filter(|node| !dependencies.contains(node)));
        let names_leader = space.profile.names_leader || self.profile.shows_leader;
        let is_first_passed_over =
            matches!(&test.first_nodes()[..], [only] if dependencies.contains(only)) && !own.is_empty();
        let nodes = if !test.is_stack() && !is_first_passed_over {
            test.first_nodes()
        } else if own.is_empty() {
            test.node_names()
        } else {
            own
        };
        Timeline {
            rng: seed::rng(self.rng.random(), "timeline"),
            kinds,
            fail_over: self.profile.fail_over.0.mul_f64(first_timeout(test) / first_timeout(&space.usual)),
            start: self.profile.start(),
            names_leader,
            has_bursts: false,
            tests_availability: trial.is_bearable && has_time,
            has_trace: space.profile.has_trace,
            nodes,
            dependencies,
            exemptions: Exemptions::of(&*space.system, test),
            load: self.effort.load,
            last_group: Group::Leader,
            main_group: Group::Leader,
            routine: if trial.prefix_ns.is_none() { self.routine() } else { Vec::new() },
            chosen_length: space.chosen_length(),
            episode: episodes.max().unwrap_or(0),
            trial,
        }
    }
}

/// Returns the mean time until the first of two followers notices that its leader is gone, in ms.
fn first_timeout(test: &RunSpec) -> f64 {
    (2 * test.election_timeout_ms_min + test.election_timeout_ms_max) as f64 / 3.0
}

impl Timeline {
    /// Returns the trial, which ends at this time unless the user has chosen one.
    pub fn finish(mut self, end: Duration) -> Trial {
        let length = self.chosen_length.unwrap_or(end);
        self.add_routine(length);
        let faults = beginning_before(&PlannedFault::sorted(std::mem::take(&mut self.trial.faults)), length);
        // A long real trial is checked while it runs, so that it ends soon after a violation.
        self.trial.test.fail_fast |= !self.trial.test.deterministic && length > 2 * LENGTH_MIN;
        self.trial.with(Round { faults, length })
    }

    pub fn begin_episode(&mut self) {
        self.episode += 1;
        if !self.names_leader || self.trial.test.is_stack() {
            let first = self.rng.random_range(0..self.nodes.len());
            self.nodes.rotate_left(first);
        }
    }

    /// Draws a multiple of the time of a failover.
    pub fn time(&mut self, least: f64, most: f64) -> Duration {
        between(&mut self.rng, self.fail_over.mul_f64(least), self.fail_over.mul_f64(most))
    }

    /// Draws a time that is shorter than a heartbeat.
    pub fn instant(&mut self) -> Duration {
        self.time(0.01, 0.05)
    }

    /// Draws a time that is too short for a failover.
    pub fn brief_time(&mut self) -> Duration {
        self.time(0.02, 0.7)
    }

    /// Draws a time that is long enough for a failover.
    pub fn long_time(&mut self) -> Duration {
        self.time(1.0, 3.0)
    }

    /// Returns a time that is longer than a failover may take, so that availability is judged.
    pub fn judged_time(&self) -> Duration {
        self.trial.test.fail_over() * 4 / 3
    }

    /// Returns the kind with the most weight for a purpose, among those that fit.
    pub fn best(&self, purpose: Purpose, fits: fn(&FaultKind) -> bool) -> Option<&'static FaultKind> {
        let kinds = Step::main(purpose, &[]).only(fits).kinds(&self.kinds);
        kinds.into_iter().max_by(|a, b| purpose.weight(a).total_cmp(&purpose.weight(b)))
    }

    /// Draws the fault of a step, without times. Returns `None` if the test cannot have one.
    pub fn draw(&mut self, step: &Step) -> Option<PlannedFault> {
        self.draw_among(&step.kinds(&self.kinds), step)
    }

    pub fn draw_among(&mut self, kinds: &[&'static FaultKind], step: &Step) -> Option<PlannedFault> {
        let mut fault = (0..ATTEMPTS).find_map(|_| {
            let kind = *kinds.choose_weighted(&mut self.rng, |kind| step.purpose.weight(kind)).ok()?;
            let (place, value) = (self.place(kind, step)?, self.vary(kind));
            // A fault that waits for a message has its moment.
            if step.message.is_some() { self.fault(kind, place) } else { self.fault_with(kind, place, value) }
        })?;
        if let (Need::Rate, [operations]) = (fault.kind.needs, fault.kind.parameters) {
            let count = self.rng.log_uniform(50.0, 150.0) * self.load;
            fault.parameters.set(operations.name, Value::Count(count as u64));
            // Asking for the leader would take time.
            fault.parameters.remove(EPISODE.name);
        }
        Some(fault)
    }

    fn place(&mut self, kind: &FaultKind, step: &Step) -> Option<Place> {
        let group = *step.groups.choose(&mut self.rng)?;
        self.last_group = group;
        let mut nodes = self.nodes_of(group);
        let needs_member = matches!(kind.needs, Need::Members | Need::Transfer);
        if !needs_member && !nodes.is_empty() && nodes.iter().all(|node| self.exemptions.covers(node, kind)) {
            let others = self.exemptions.open_to(kind, self.trial.test.node_names());
            nodes = others.choose(&mut self.rng).cloned().into_iter().collect();
        }
        let is_partial = match step.purpose {
            Purpose::Cut => false,
            Purpose::PartialCut => true,
            Purpose::Slowing => self.rng.half(),
            _ => self.rng.seldom(),
        };
        Some(match (kind.aims, kind.needs, step.links) {
            // An answer comes from a dependency, whichever nodes the episode is about.
            _ if kind.traits.answer.is_some() => Place::Chosen(Aim::Nodes(Target::All)),
            _ if nodes.is_empty() => return None,
            (_, Need::Rate, _) => Place::Chosen(Aim::Nodes(Target::All)),
            // An action has a target of its own.
            (_, Need::Actions, _) => Place::Chosen(Aim::Named),
            (_, Need::Members | Need::Transfer, _) => Place::Nodes(vec![nodes.swap_remove(0)]),
            (Aims::Nodes(_), ..) if group == Group::All && step.message.is_some() => {
                Place::Chosen(Aim::Nodes(Target::All))
            }
            // A single node has only the links of its clients.
            (Aims::Links(_), ..) if self.trial.test.nodes == 1 => Place::Nodes(nodes),
            (Aims::Links(_), _, Links::Incoming) => Place::Links(self.links_to(&nodes)),
            (Aims::Links(_), ..) if is_partial || nodes.len() == self.trial.test.nodes => {
                Place::Links(self.links(&nodes))
            }
            _ => Place::Nodes(nodes),
        })
    }

    pub fn draw_burst(&mut self) -> Option<PlannedFault> {
        self.draw(&Step::burst(&[Phase::Start]))
    }

    /// Adds a burst of operations, if the test has those.
    pub fn burst(&mut self, start: Duration, length: Duration) {
        if let Some(fault) = self.draw_burst() {
            self.add(fault, start, length);
        }
    }

    /// Adds a burst of up to ten times the usual size, so that the log of an absent node may be out of reach.
    pub fn large_burst(&mut self, start: Duration, length: Duration) {
        if let Some(mut fault) = self.draw_burst()
            && let [operations] = fault.kind.parameters
        {
            let count = fault.parameters.count(operations.name) * self.rng.random_range(2..=10);
            fault.parameters.set(operations.name, Value::Count(count));
            self.add(fault, start, length);
        }
    }

    /// Draws a fault without times with which a node hears the others late.
    pub fn lag(&mut self, node: &str) -> Option<PlannedFault> {
        let kind = self.best(Purpose::Lag, |_| true)?;
        let delay = self.vary(kind);
        self.fault_with(kind, Place::Links(self.links_to(&[node.to_owned()])), delay)
    }

    /// Gives a fault that waits for an event an episode of its own, in which the first node stands for that of the event.
    pub fn follow_event(&self, fault: &mut PlannedFault) {
        fault.parameters.set_name(EPISODE.name, &format!("event {}", self.trial.faults.len()));
    }

    /// Returns a fault of the present episode that waits for no step of its nodes, unless the test cannot have it.
    pub fn fault(&mut self, kind: &'static FaultKind, place: Place) -> Option<PlannedFault> {
        let has_countdown = matches!(kind.traits.varies, Some((_, Variation::Countdown)));
        self.fault_with(kind, place, has_countdown.then_some(Value::Count(0)))
    }

    /// As [`Timeline::fault`], with a value for the parameter that a search varies.
    fn fault_with(&mut self, kind: &'static FaultKind, place: Place, value: Option<Value>) -> Option<PlannedFault> {
        let mut fault = PlannedFault::drawn(kind, Aim::Named, self.rng.random(), &self.trial.test);
        if let Some(((name, _), value)) = kind.traits.varies.zip(value) {
            fault.parameters.set(name, value);
        }
        match self.without_exempt(kind, place)? {
            Place::Links(links) if links.is_empty() => return None,
            Place::Nodes(nodes) if kind.is_invasive() && nodes.iter().any(|it| self.dependencies.contains(it)) => {
                return None;
            }
            Place::Links(links) => fault.links = links,
            Place::Nodes(nodes) => fault.nodes = nodes,
            Place::Chosen(aim) => fault.aim = aim,
        }
        // A small cluster may lack the nodes, or be unable to spare their data.
        fault.checked(&self.trial.test).ok().map(|fault| self.in_episode(fault))
    }

    /// Returns `None` if all nodes of the place are exempt.
    fn without_exempt(&self, kind: &FaultKind, mut place: Place) -> Option<Place> {
        match &mut place {
            Place::Nodes(nodes) if !nodes.is_empty() => {
                nodes.retain(|node| !self.exemptions.covers(node, kind));
                if nodes.is_empty() {
                    return None;
                }
            }
            Place::Links(links) => links.retain(|link| !self.exemptions.covers_link(link, kind)),
            Place::Nodes(_) | Place::Chosen(_) => {}
        }
        Some(place)
    }

    fn in_episode(&self, mut fault: PlannedFault) -> PlannedFault {
        if self.names_leader {
            fault.parameters.set_name(EPISODE.name, &self.episode.to_string());
        }
        fault
    }

    /// Returns the time that the nodes of a fault need to answer after its end.
    pub fn comeback(&self, fault: &PlannedFault) -> Duration {
        let are_started = matches!(fault.kind.processes, Processes::Killed | Processes::Restarted);
        if are_started { self.start } else { Duration::ZERO }
    }

    /// Adds a fault, and returns its number.
    pub fn add(&mut self, fault: PlannedFault, start: Duration, length: Duration) -> u64 {
        let in_whole_ms = |time: Duration| time.as_millis() as u64 * 1_000_000;
        let (id, start_ns) = (self.trial.faults.len() as u64, in_whole_ms(start));
        self.trial.faults.push(PlannedFault { id, start_ns, end_ns: start_ns + in_whole_ms(length).max(1), ..fault });
        id
    }

    /// Draws the parameter that depends on the speed of the system, or that a test draws more mildly.
    fn vary(&mut self, kind: &FaultKind) -> Option<Value> {
        let (name, variation) = kind.traits.varies?;
        Some(match (variation, kind.parameters.iter().find(|it| it.name == name)?.allowed) {
            // Most delays are short enough for the leader to stay.
            (Variation::Delay, Domain::Time(_, most)) if self.rng.often() => Value::Time(self.time(0.1, 0.4).min(most)),
            (Variation::Delay, Domain::Time(_, most)) => Value::Time(self.time(0.02, 3.0).min(most)),
            (Variation::Spread, Domain::Time(_, most)) => Value::Time(self.brief_time().min(most)),
            (Variation::Countdown, _) => Value::Count(if self.rng.half() { 0 } else { self.rng.random_range(0..=3) }),
            (Variation::Share, _) => Value::Number(f64::from(self.rng.random_range(2..9)) / 10.0),
            (Variation::Word, Domain::Words(words)) => Value::Word(words.choose(&mut self.rng)?),
            (_, allowed) => unreachable!("{kind:?} cannot vary {name}, which is {allowed}"),
        })
    }

    fn nodes_of(&mut self, group: Group) -> Vec<String> {
        let (count, minority) = (self.nodes.len(), ((self.nodes.len() - 1) / 2).max(1));
        let range = match group {
            Group::Leader => 0..1,
            Group::LeaderSide => 0..minority,
            Group::Laggards => count - minority..count,
            Group::Electors => minority..count,
            Group::Majority => 0..count - minority,
            Group::UpToDate => 1..count - minority,
            Group::FirstFollower => 1..2,
            Group::Followers => 1..count,
            Group::All => 0..count,
            Group::Same => return self.nodes_of(self.main_group),
            Group::Other => {
                let mut others = self.trial.test.node_names();
                others.retain(|node| !self.nodes.contains(node));
                return others.choose(&mut self.rng).cloned().into_iter().collect();
            }
        };
        self.nodes.get(range).unwrap_or_default().to_vec()
    }

    fn links_to(&self, group: &[String]) -> Vec<Link> {
        let outside = self.nodes.iter().filter(|node| !group.contains(node));
        outside.flat_map(|from| group.iter().map(|to| Link { from: from.clone(), to: to.clone() })).collect()
    }

    /// Draws some of the links around a group: those in one direction, those to one other node, or those to all but
    /// one. All nodes have all links.
    fn links(&mut self, group: &[String]) -> Vec<Link> {
        let all = self.trial.test.node_names();
        let mut outside: Vec<&String> = all.iter().filter(|node| !group.contains(node)).collect();
        // Nodes that send but do not hear disturb the others most.
        let (out, back) =
            *[(true, true), (true, false), (false, true), (false, true)].choose(&mut self.rng).expect("there are ways");
        if outside.is_empty() {
            outside = all.iter().collect();
        } else if out && back || self.rng.seldom() {
            let peers: Vec<&String> = self.nodes.iter().filter(|node| !group.contains(node)).take(2).collect();
            let (peer, is_spared) = (peers.choose(&mut self.rng).copied(), outside.len() > 2 && self.rng.half());
            outside.retain(|node| (Some(*node) == peer) != is_spared);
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
