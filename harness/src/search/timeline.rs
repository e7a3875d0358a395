//! The faults of a trial while they are drawn.

use super::{Rng, multiple, story::Group};
use crate::{
    history::{Link, Processes},
    nemesis::{
        Aim, Aims, Domain, EPISODE, FaultKind, Need, PlannedFault, Purpose, Schedule, ScheduledFault, Target, Targets,
        Value, Variation,
    },
    span::Span,
    test::Test,
};
use rand::{RngExt, seq::IndexedRandom};
use std::time::Duration;

/// How often a fault is drawn again if the test cannot have it.
const ATTEMPTS: usize = 20;

/// The inputs from which the faults of a trial are drawn.
pub struct Episodes<'a> {
    /// The test, whose time limit is that after which no episode begins.
    pub test: &'a Test,
    pub kinds: &'a [&'static FaultKind],
    /// The time that the system really needs to replace its leader. All times are multiples of it.
    pub fail_over: Duration,
    /// The time that a node needs to answer after a restart.
    pub start: Duration,
    /// Whether the trial is to have faults that last until availability is judged.
    pub tests_availability: bool,
    /// The position of this machine among those that share the search. Each begins with another fault at an event.
    pub slice: usize,
    /// How long the search has run.
    pub age: Duration,
    pub names_leader: bool,
    /// Whether the nodes write traces, which show most damage at once.
    pub has_trace: bool,
}

/// The target of a fault.
pub(super) enum Hit {
    Nodes(Vec<String>),
    Links(Vec<Link>),
    Chosen(Aim),
}

pub(super) struct Timeline<'a> {
    pub inputs: &'a Episodes<'a>,
    pub rng: &'a mut Rng,
    pub faults: Vec<PlannedFault>,
    /// The nodes of the first role. In the present episode, the first one stands for the leader.
    pub nodes: Vec<String>,
    episode: u32,
    /// The kinds that are drawn before any other.
    pub untried: Vec<&'static FaultKind>,
}

impl<'a> Timeline<'a> {
    pub fn new(inputs: &'a Episodes<'a>, rng: &'a mut Rng) -> Timeline<'a> {
        Timeline { inputs, rng, faults: Vec::new(), nodes: inputs.test.first_nodes(), episode: 0, untried: Vec::new() }
    }

    /// Begins with the first faults of another trial.
    pub fn after(self, faults: Vec<PlannedFault>) -> Timeline<'a> {
        let episodes = faults.iter().filter_map(|fault| fault.parameters.name(EPISODE.name)?.parse().ok());
        Timeline { episode: episodes.max().unwrap_or(0), faults, ..self }
    }

    pub fn begin_episode(&mut self) {
        self.episode += 1;
        if !self.inputs.names_leader {
            let first = self.rng.random_range(0..self.nodes.len());
            self.nodes.rotate_left(first);
        }
    }

    /// Draws a multiple of the time of a fail-over.
    pub fn time(&mut self, least: f64, most: f64) -> Duration {
        multiple(self.rng, self.inputs.fail_over, least, most)
    }

    /// Returns the kinds of the test that serve a purpose.
    pub fn kinds(&self, purpose: Purpose) -> impl Iterator<Item = &'static FaultKind> + use<'a> {
        self.inputs.kinds.iter().copied().filter(move |kind| purpose.weight(kind) > 0.0)
    }

    /// Returns the kind with the most weight for a purpose, among those that fit.
    pub fn best(&self, purpose: Purpose, fits: fn(&FaultKind) -> bool) -> Option<&'static FaultKind> {
        self.kinds(purpose).filter(|kind| fits(kind)).max_by(|a, b| purpose.weight(a).total_cmp(&purpose.weight(b)))
    }

    /// Draws a fault without times. Returns `None` if the test has none for this purpose.
    pub fn draw(&mut self, purpose: Purpose, groups: &[Group]) -> Option<PlannedFault> {
        let first = self.untried.choose_weighted(self.rng, |kind| purpose.weight(kind)).ok().copied();
        self.untried.retain(|kind| Some(*kind) != first);
        (0..ATTEMPTS).find_map(|_| {
            let kind = first
                .or_else(|| self.inputs.kinds.choose_weighted(self.rng, |kind| purpose.weight(kind)).ok().copied())?;
            let group = *groups.choose(self.rng)?;
            let mut nodes = self.nodes_of(group);
            if matches!(kind.needs, Need::Members | Need::Transfer) {
                nodes.truncate(1);
            }
            let value = self.vary(kind);
            let hit = match kind.aims {
                _ if nodes.is_empty() => return None,
                Aims::Links(_) if purpose == Purpose::Lag => Hit::Links(self.links_to(&nodes)),
                Aims::Links(_) if nodes.len() == self.inputs.test.nodes || self.rng.random_bool(purpose.partial()) => {
                    Hit::Links(self.links(&nodes))
                }
                // An action has a target of its own.
                Aims::Nodes(_) if kind.needs == Need::Actions => Hit::Chosen(Aim::Named),
                _ => Hit::Nodes(nodes),
            };
            self.fault_with(kind, hit, value)
        })
    }

    /// Adds a burst of operations, if the test has those.
    pub fn burst(&mut self, start: Duration, length: Duration) {
        let kind = self.best(Purpose::Load, |_| true);
        if let Some(mut fault) = kind.and_then(|kind| self.fault(kind, Hit::Chosen(Aim::Nodes(Target::All)))) {
            // Asking for the leader would take time.
            fault.parameters.remove(EPISODE.name);
            self.add(fault, start, length);
        }
    }

    /// Draws a fault without times that makes the disks of these nodes slow.
    pub fn slow_disks(&mut self, nodes: &[String]) -> Option<PlannedFault> {
        let kind = self.best(Purpose::Slowing, |kind| kind.needs == Need::Disk)?;
        let value = self.vary(kind);
        self.fault_with(kind, Hit::Nodes(nodes.to_vec()), value)
    }

    /// Draws a fault without times with which a node hears the others late.
    pub fn lag(&mut self, node: &str) -> Option<PlannedFault> {
        let kind = self.best(Purpose::Lag, |kind| matches!(kind.traits.varies, Some((_, Variation::Delay))))?;
        let delay = self.time(0.08, 0.3);
        self.fault_with(kind, Hit::Links(self.links_to(&[node.to_owned()])), Some(Value::Time(delay)))
    }

    /// Returns a fault without times that delays each message between nodes by the same time.
    pub fn delay_all(&mut self, delay: Duration) -> Option<PlannedFault> {
        let kind = self.best(Purpose::Lag, |kind| matches!(kind.traits.varies, Some((_, Variation::Delay))))?;
        let links = self.nodes.iter().flat_map(|node| self.links_to(std::slice::from_ref(node))).collect();
        let mut fault = self.fault_with(kind, Hit::Links(links), Some(Value::Time(delay)))?;
        for parameter in kind.parameters.iter().filter(|it| kind.traits.varies.is_some_and(|(name, _)| name != it.name))
        {
            if let Domain::Time(least, _) = parameter.allowed {
                fault.parameters.set(parameter.name, Value::Time(least));
            }
        }
        Some(fault)
    }

    /// Draws a fault without times that delays each sync or message of these nodes, too briefly to disturb an election.
    pub fn brief_delay(&mut self, nodes: &[String], fits: fn(&FaultKind) -> bool) -> Option<PlannedFault> {
        let kinds = self
            .kinds(Purpose::Slowing)
            .filter(|kind| fits(kind) && matches!(kind.traits.varies, Some((_, Variation::Delay))));
        let kind = *Vec::from_iter(kinds).choose_weighted(self.rng, |kind| Purpose::Slowing.weight(kind)).ok()?;
        let hit =
            if let Aims::Links(_) = kind.aims { Hit::Links(self.links(nodes)) } else { Hit::Nodes(nodes.to_vec()) };
        let delay = self.time(0.01, 0.06);
        self.fault_with(kind, hit, Some(Value::Time(delay)))
    }

    /// Returns a fault of the present episode that waits for no step of its nodes, unless the test cannot have it.
    pub fn fault(&mut self, kind: &'static FaultKind, hit: Hit) -> Option<PlannedFault> {
        let has_countdown = matches!(kind.traits.varies, Some((_, Variation::Countdown)));
        self.fault_with(kind, hit, has_countdown.then_some(Value::Count(0)))
    }

    /// As [`Timeline::fault`], with a value for the parameter that a search varies.
    pub fn fault_with(&mut self, kind: &'static FaultKind, hit: Hit, value: Option<Value>) -> Option<PlannedFault> {
        let mut fault = PlannedFault::drawn(kind, Aim::Named, self.rng.random(), self.inputs.test);
        if let Some(((name, _), value)) = kind.traits.varies.zip(value) {
            fault.parameters.set(name, value);
        }
        match hit {
            Hit::Links(links) if links.is_empty() => return None,
            Hit::Links(links) => fault.links = links,
            Hit::Nodes(nodes) => fault.nodes = nodes,
            Hit::Chosen(aim) => fault.aim = aim,
        }
        // A small cluster may lack the nodes, or be unable to spare their data.
        fault.checked(self.inputs.test).ok().map(|fault| self.in_episode(fault))
    }

    /// Returns a fault of an earlier trial as one of the present episode, unless this test cannot have it.
    pub fn repeated(&self, fault: ScheduledFault) -> Option<PlannedFault> {
        let faults = vec![ScheduledFault { start: Span(Duration::ZERO), ..fault }];
        let fault =
            Schedule { version: 1, epoch: None, faults }.plan(self.inputs.test, Targets::Written).ok()?.pop()?;
        self.inputs.kinds.contains(&fault.kind).then(|| self.in_episode(fault))
    }

    fn in_episode(&self, mut fault: PlannedFault) -> PlannedFault {
        if self.inputs.names_leader {
            fault.parameters.set_name(EPISODE.name, &self.episode.to_string());
        }
        fault
    }

    /// Returns the time that the nodes of a fault need to answer after its end.
    pub fn comeback(&self, fault: &PlannedFault) -> Duration {
        let are_started = matches!(fault.kind.processes, Processes::Killed | Processes::Restarted);
        if are_started { self.inputs.start } else { Duration::ZERO }
    }

    /// Adds a fault, and returns its number.
    pub fn add(&mut self, fault: PlannedFault, start: Duration, length: Duration) -> u64 {
        let in_whole_ms = |time: Duration| time.as_millis() as u64 * 1_000_000;
        let (id, start_ns) = (self.faults.len() as u64, in_whole_ms(start));
        self.faults.push(PlannedFault { id, start_ns, end_ns: start_ns + in_whole_ms(length).max(1), ..fault });
        id
    }

    /// Draws the parameter that depends on the speed of the system, or that a test draws more mildly.
    fn vary(&mut self, kind: &FaultKind) -> Option<Value> {
        let (name, variation) = kind.traits.varies?;
        Some(match (variation, kind.parameters.iter().find(|it| it.name == name)?.allowed) {
            (Variation::Delay, Domain::Time(_, most)) if self.rng.random_bool(0.25) => {
                Value::Time(self.time(0.5, 2.0).min(most))
            }
            (Variation::Delay, Domain::Time(_, most)) => Value::Time(self.time(0.08, 0.5).min(most)),
            (Variation::Spread, Domain::Time(_, most)) => Value::Time(self.time(0.03, 0.6).min(most)),
            (Variation::Countdown, _) => Value::Count(*[0, 0, 0, 1, 1, 3].choose(self.rng)?),
            (Variation::Share, _) => Value::Number(f64::from(self.rng.random_range(2..9)) / 10.0),
            (Variation::Word, Domain::Words(words)) => Value::Word(words.choose(self.rng)?),
            (_, allowed) => unreachable!("{kind:?} cannot vary {name}, which is {allowed}"),
        })
    }

    pub fn nodes_of(&mut self, group: Group) -> Vec<String> {
        let (count, minority) = (self.nodes.len(), ((self.nodes.len() - 1) / 2).max(1));
        let range = match group {
            Group::Leader => 0..1,
            Group::LeaderSide => 0..minority,
            Group::Laggards => count - minority..count,
            Group::Electors => minority..count,
            Group::Majority => 0..count - minority,
            Group::FirstFollower => 1..2,
            Group::Followers => 1..count,
            Group::All => 0..count,
            Group::Other => {
                let mut others = self.inputs.test.node_names();
                others.retain(|node| !self.nodes.contains(node));
                return others.choose(self.rng).cloned().into_iter().collect();
            }
        };
        self.nodes.get(range).unwrap_or_default().to_vec()
    }

    pub fn links_to(&self, group: &[String]) -> Vec<Link> {
        let outside = self.nodes.iter().filter(|node| !group.contains(node));
        outside.flat_map(|from| group.iter().map(|to| Link { from: from.clone(), to: to.clone() })).collect()
    }

    /// Draws some of the links around a group: those in one direction, those to one other node, or those to all but
    /// one. All nodes have all links.
    fn links(&mut self, group: &[String]) -> Vec<Link> {
        let all = self.inputs.test.node_names();
        let mut outside: Vec<&String> = all.iter().filter(|node| !group.contains(node)).collect();
        // Nodes that send but do not hear disturb the others most.
        let (out, back) =
            *[(true, true), (true, false), (false, true), (false, true)].choose(self.rng).expect("there are ways");
        if outside.is_empty() {
            outside = all.iter().collect();
        } else if out && back || self.rng.random_bool(0.3) {
            let peers: Vec<&String> = self.nodes.iter().filter(|node| !group.contains(node)).take(2).collect();
            let (peer, is_spared) = (peers.choose(self.rng).copied(), outside.len() > 2 && self.rng.random_bool(0.6));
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
