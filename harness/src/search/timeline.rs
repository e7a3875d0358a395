//! The faults of a trial while they are drawn.

use super::{
    Rng, cause, multiple,
    story::{Group, Purpose},
};
use crate::{
    history::Link,
    nemesis::{Aims, Domain, EPISODE, FaultKind, Need, PlannedFault, Schedule, ScheduledFault, Targets},
    span::Span,
    test::Test,
};
use rand::{RngExt, seq::IndexedRandom};
use serde_json::{Value, json};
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

pub(super) struct Timeline<'a> {
    pub inputs: &'a Episodes<'a>,
    pub rng: &'a mut Rng,
    pub faults: Vec<PlannedFault>,
    /// The nodes of the first role. In the present episode, the first one stands for the leader.
    pub nodes: Vec<String>,
    episode: u32,
}

impl<'a> Timeline<'a> {
    pub fn new(inputs: &'a Episodes<'a>, rng: &'a mut Rng) -> Timeline<'a> {
        Timeline { inputs, rng, faults: Vec::new(), nodes: inputs.test.first_nodes(), episode: 0 }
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

    pub fn kind(&self, name: &str) -> Option<&'static FaultKind> {
        self.inputs.kinds.iter().copied().find(|kind| kind.name == name)
    }

    /// Draws a fault without times. Returns `None` if the test has none for this purpose.
    pub fn draw(&mut self, purpose: Purpose, groups: &[Group]) -> Option<PlannedFault> {
        (0..ATTEMPTS).find_map(|_| {
            let kind = *self.inputs.kinds.choose_weighted(self.rng, |kind| purpose.weight(kind)).ok()?;
            let group = *groups.choose(self.rng)?;
            let mut nodes = self.nodes_of(group);
            if matches!(kind.needs, Need::Members | Need::Transfer) {
                nodes.truncate(1);
            }
            let mut fields = self.parameters(kind);
            match kind.aims {
                _ if nodes.is_empty() => return None,
                Aims::Links(_) if purpose == Purpose::Lag => fields["links"] = json!(self.links_to(&nodes)),
                Aims::Links(_) if nodes.len() == self.inputs.test.nodes || self.rng.random_bool(purpose.partial()) => {
                    fields["links"] = json!(self.links(&nodes));
                }
                // An action has a target of its own.
                Aims::Nodes(_) if kind.needs == Need::Actions => {}
                _ => fields["nodes"] = json!(nodes),
            }
            self.fault(kind, fields)
        })
    }

    /// Draws a fault without times that makes the disks of these nodes slow.
    pub fn slow_disks(&mut self, nodes: &[String]) -> Option<PlannedFault> {
        let kind = self.kind("slow-sync")?;
        let mut fields = self.parameters(kind);
        fields["nodes"] = json!(nodes);
        self.fault(kind, fields)
    }

    /// Returns a fault of the present episode with these fields, unless it is beyond what the system promises.
    pub fn fault(&mut self, kind: &FaultKind, mut fields: Value) -> Option<PlannedFault> {
        (fields["nemesis"], fields["kind"]) = (kind.family().name.into(), kind.name.into());
        (fields["start"], fields["duration"]) = ("0s".into(), "1s".into());
        fields["random"] = self.rng.random::<u64>().to_string().into();
        self.repeated(serde_json::from_value(fields).ok()?)
    }

    /// Returns a fault as one of the present episode, unless the test cannot have it.
    pub fn repeated(&self, mut fault: ScheduledFault) -> Option<PlannedFault> {
        if self.inputs.names_leader {
            fault.parameters.insert(EPISODE.name.to_owned(), self.episode.to_string().into());
        }
        fault.start = Span(Duration::ZERO);
        let plan = Schedule { version: 1, epoch: None, faults: vec![fault] }.plan(self.inputs.test, Targets::Written);
        plan.ok()?.pop().filter(|fault| self.inputs.kinds.contains(&fault.kind))
    }

    /// Returns the time that the nodes of a fault need to answer after its end.
    pub fn comeback(&self, fault: &PlannedFault) -> Duration {
        let family = cause(fault.kind.family().name);
        let ends_processes = ["kill", "power"].contains(&family) || fault.kind.needs == Need::DataFiles;
        if ends_processes { self.inputs.start } else { Duration::ZERO }
    }

    /// Adds a fault, and returns its number.
    pub fn add(&mut self, fault: PlannedFault, start: Duration, length: Duration) -> u64 {
        let in_whole_ms = |time: Duration| time.as_millis() as u64 * 1_000_000;
        let (id, start_ns) = (self.faults.len() as u64, in_whole_ms(start));
        self.faults.push(PlannedFault { id, start_ns, end_ns: start_ns + in_whole_ms(length).max(1), ..fault });
        id
    }

    /// Draws the parameters that depend on the speed of the system, or that a test draws more mildly.
    fn parameters(&mut self, kind: &FaultKind) -> Value {
        let mut fields = json!({});
        for parameter in kind.parameters {
            fields[parameter.name] = match (kind.name, parameter.name, parameter.allowed) {
                (_, "delay", Domain::Time(_, most)) if self.rng.random_bool(0.25) => {
                    json!(Span(self.time(0.5, 2.0).min(most)))
                }
                (_, "delay", Domain::Time(_, most)) => json!(Span(self.time(0.08, 0.5).min(most))),
                (_, "within", Domain::Time(_, most)) => json!(Span(self.time(0.03, 0.6).min(most))),
                // The fault has to come at its place in the story.
                (_, "sync", _) => json!([0, 0, 0, 1, 1, 3].choose(self.rng)),
                ("loss", "probability", _) => json!(f64::from(self.rng.random_range(2..9)) / 10.0),
                (_, "file", Domain::Words(words)) => json!(words.choose(self.rng)),
                _ => continue,
            };
        }
        fields
    }

    fn nodes_of(&mut self, group: Group) -> Vec<String> {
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

    fn links_to(&self, group: &[String]) -> Vec<Link> {
        let outside = self.nodes.iter().filter(|node| !group.contains(node));
        outside.flat_map(|from| group.iter().map(|to| Link { from: from.clone(), to: to.clone() })).collect()
    }

    /// Draws some of the links around a group: those in one direction, those to one other node, or those to all but
    /// one. All nodes have all links.
    fn links(&mut self, group: &[String]) -> Vec<Link> {
        let all = self.inputs.test.node_names();
        let mut outside: Vec<&String> = all.iter().filter(|node| !group.contains(node)).collect();
        let (out, back) = *[(true, true), (true, false), (false, true)].choose(self.rng).expect("there are ways");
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
