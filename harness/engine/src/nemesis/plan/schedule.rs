//! Schedules: the faults of a run as data, written by hand or recorded by a run. Both use the same format, in JSON or
//! TOML. A recorded schedule also contains the outcome of each fault, which is not part of the plan.

use super::{
    Aim, Aims, EPISODE, Event, FAMILIES, Family, FaultKind, Need, Parameter, Parameters, PlannedFault, Target, Wait,
    call::{BEFORE_WRITE, LATER_DRIVERS},
    contract::breach,
    message::AT_MESSAGE,
    point::AT_POINT,
    role::{ROLE, nodes_of_role},
    wait::one_or_more,
};
use crate::{
    history::{Fault, Link},
    nearest::{find_named, nearest},
    net::grudge::Shape,
    seed,
    span::Span,
    test::{NetworkKind, Test},
};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::{collections::BTreeMap, time::Duration};

/// The parameters that a fault of any kind can have.
static GENERAL: [Parameter; 6] = [ROLE, EPISODE, BEFORE_WRITE, AT_POINT, AT_MESSAGE, LATER_DRIVERS];

/// The longest duration that a fault can have.
const DURATION_MAX: Duration = Duration::from_secs(24 * 3600);

/// The content of `schedule.json`, and of the file that `--schedule` reads.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Schedule {
    /// The version of this format, which is 1.
    pub version: u32,
    /// The start of the run on the machine's monotonic clock, in ns. The timestamps of node traces use the same clock.
    /// `None` if the schedule was not recorded by a run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// The faults, in any order.
    pub faults: Vec<ScheduledFault>,
}

/// A fault in the format of a schedule. Its targets are either named, or given by `shape` or `target` and chosen when
/// the fault begins.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScheduledFault {
    /// The family: `partition`, `kill`, `pause`, ...
    pub nemesis: String,
    /// The kind, if the family has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// For faults of links: the shape that selects the links, such as `halves`, `leader` or `one-way` (see [`Shape`]).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shape: Option<String>,
    /// For faults of nodes: the role of the nodes to hit: `one`, `minority`, `majority`, `all` or `leader`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// For faults of nodes: the nodes to hit, whatever the `target`. For faults of links: a group of nodes, whose links
    /// to the nodes outside the group are hit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// For faults of links: the directed links to hit, whatever the `shape`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<Link>,
    /// The parameters of the kind, by name. Missing parameters are drawn.
    #[serde(flatten)]
    pub parameters: BTreeMap<String, serde_json::Value>,
    /// The conditions that must be met, in this order, before `start` is counted (see [`Wait`]). Faults are numbered
    /// from 1, in the order in which they are written.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "one_or_more")]
    pub when: Vec<Wait>,
    /// When the fault begins, since the start of the workload or, if there are conditions, since the last of them was
    /// met.
    pub start: Span,
    /// How long the fault is in force before it is undone.
    pub duration: Span,
    /// The random number that determines all random choices of this fault. If missing, it is derived from the seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub random: Option<Number>,
    /// The outcome in the run that recorded the schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<Fault>,
}

/// A 64-bit number, which is written as text: TOML integers end at 2^63, and many programs read JSON integers exactly
/// only up to 2^53.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Number(pub u64);

/// Which targets are hit when a schedule is executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Targets {
    /// The named nodes or links. If none are named, those that have the role or shape when the fault begins.
    Written,
    /// The nodes or links that were hit in the recorded run.
    Recorded,
    /// The nodes or links that have the role or shape when the fault begins, even if others are named. If no role or
    /// shape is given, the named ones.
    Anew,
}

impl Schedule {
    /// The names of the top-level fields of a schedule.
    pub const FIELDS: [&str; 3] = ["version", "epoch", "faults"];

    /// Creates the schedule of a plan, with the outcomes that are known so far, by fault number.
    pub fn of(epoch: u64, plan: &[PlannedFault], known: &BTreeMap<u64, Fault>) -> Schedule {
        let fault = |planned: &PlannedFault| ScheduledFault {
            outcome: known.get(&planned.id).cloned(),
            ..ScheduledFault::of(planned)
        };
        Schedule { version: 1, epoch: Some(epoch), faults: plan.iter().map(fault).collect() }
    }

    /// Converts the schedule to a plan for this test. The faults are sorted by their earliest possible start, so no
    /// fault precedes one that it waits for.
    ///
    /// # Errors
    /// Returns a sentence that names the first invalid fault, counted from 1, with the field and the nearest valid
    /// value.
    pub fn plan(&self, test: &Test, targets: Targets) -> Result<Vec<PlannedFault>, String> {
        if self.version != 1 {
            return Err(format!("version {} is not known; this program reads version 1", self.version));
        }
        let mut plan = Vec::new();
        for (number, fault) in (1..).zip(&self.faults) {
            let mut planned = fault.plan(test, number).map_err(|error| format!("fault {number}: {error}"))?;
            match (targets, &fault.outcome) {
                (Targets::Recorded, Some(outcome)) => planned.hit_again(outcome),
                (Targets::Anew, _) => planned.hit_others(),
                _ => {}
            }
            plan.push(planned);
        }
        Ok(PlannedFault::sorted(plan))
    }
}

/// Returns the earliest possible start of each fault of a plan whose faults are numbered in their order, in ns. A fault can
/// only wait for faults before it.
pub fn earliest(plan: &[PlannedFault]) -> Vec<u64> {
    let mut earliest: Vec<u64> = Vec::new();
    for fault in plan {
        let after = fault.when.iter().fold(0, |time, wait| match wait {
            Wait::Begun(other) => earliest[*other as usize].max(time),
            Wait::Healed(other) => {
                let length = plan[*other as usize].end_ns - plan[*other as usize].start_ns;
                (earliest[*other as usize] + length).max(time)
            }
            Wait::Time(passed) => time + passed.as_nanos() as u64,
            Wait::Leader | Wait::Snapshot(_) | Wait::Event { .. } => time,
        });
        earliest.push(after + fault.start_ns);
    }
    earliest
}

impl PlannedFault {
    /// Sorts a plan, whose faults are numbered in their order, by their earliest possible start, and renumbers them.
    #[doc(hidden)]
    pub fn sorted(mut plan: Vec<PlannedFault>) -> Vec<PlannedFault> {
        let earliest = earliest(&plan);
        plan.sort_by_key(|fault| earliest[fault.id as usize]);
        PlannedFault::number(plan)
    }

    /// Returns the fault with its nodes and links in order, or the reason why the test cannot have it.
    #[doc(hidden)]
    pub fn checked(mut self, test: &Test) -> Result<PlannedFault, String> {
        let names = test.node_names();
        let ends = self.links.iter().flat_map(|link| [link.from.as_str(), link.to.as_str()]);
        let ends = ends.filter(|end| *end != Link::CLIENTS || test.network != NetworkKind::Sandbox);
        self.awaited_message().map(|message| message?.check(test)).transpose()?;
        self.awaited_point()?;
        for node in self.nodes.iter().map(String::as_str).chain(ends).chain(self.when.iter().filter_map(Wait::node)) {
            find_named("node", node, &names, String::as_str)?;
        }
        if let Some(link) = self.links.iter().find(|link| link.from == link.to) {
            return Err(format!("`links` has one from {0} to {0}; a link joins two nodes", link.from));
        }
        self.nodes.sort();
        self.nodes.dedup();
        self.links.sort();
        self.links.dedup();
        if matches!(self.kind.aims, Aims::Links(_))
            && self.nodes.len() == names.len()
            && !(names.len() == 1 && self.kind.reaches_clients(test))
        {
            return Err("`nodes` are all there are; name those to be parted from the others".to_owned());
        }
        match breach(&self, test.first_nodes().len()).filter(|_| !test.beyond_contract) {
            Some(breach) => Err(format!("{breach}; only --beyond-contract allows that")),
            None => Ok(self),
        }
    }

    /// Returns whether the fault waits for a file operation, which only a disk that the harness serves can report.
    pub fn awaits_file(&self) -> bool {
        self.when.iter().any(|wait| matches!(wait.event(), Some(Event::File(_))))
            || self.awaited_write().is_some()
            || self.awaits_point()
    }

    /// Renumbers the faults of a plan from 0 in their current order, and updates the conditions that refer to them.
    /// Conditions on faults that are no longer in the plan are removed.
    pub fn number(mut plan: Vec<PlannedFault>) -> Vec<PlannedFault> {
        let places: BTreeMap<u64, u64> = plan.iter().map(|fault| fault.id).zip(0..).collect();
        for fault in &mut plan {
            fault.id = places[&fault.id];
            let anew = |wait: &Wait| match wait.fault() {
                Some(other) => places.get(&other).map(|place| wait.about(*place)),
                None => Some(wait.clone()),
            };
            fault.when = fault.when.iter().filter_map(anew).collect();
        }
        plan
    }

    /// Names the targets that the outcome recorded, unless the plan names targets already. A fault that was skipped hit
    /// nothing, so its targets are still chosen when it begins.
    fn hit_again(&mut self, outcome: &Fault) {
        match self.aim {
            _ if self.kind.traits.message_fate.is_some() || self.kind.traits.answer.is_some() => {}
            Aim::Links(_) if self.links.is_empty() => {
                let links = if outcome.links.is_empty() { &outcome.links_cut } else { &outcome.links };
                self.links.clone_from(links);
            }
            Aim::Nodes(_) if self.nodes.is_empty() => self.nodes.clone_from(&outcome.nodes),
            _ => {}
        }
    }

    /// Removes the named targets if there is a role or shape, so that the targets are chosen again.
    fn hit_others(&mut self) {
        match self.aim {
            Aim::Named => {}
            Aim::Links(_) => self.links.clear(),
            Aim::Nodes(_) => self.nodes.clear(),
        }
    }
}

impl ScheduledFault {
    /// The names of the fields that every fault can have.
    pub const FIELDS: [&str; 11] =
        ["nemesis", "kind", "shape", "target", "nodes", "links", "when", "start", "duration", "random", "outcome"];

    /// Returns the names of all fields that faults of this nemesis can have, or those of all nemeses if this one is
    /// unknown.
    pub fn fields(nemesis: &str) -> Vec<&'static str> {
        let families = Family::find(nemesis).map_or(FAMILIES, std::slice::from_ref);
        let kinds = families.iter().flat_map(|family| family.kinds);
        let parameters = kinds.flat_map(|kind| kind.parameters).map(|parameter| parameter.name);
        ScheduledFault::FIELDS.into_iter().chain(GENERAL.map(|parameter| parameter.name)).chain(parameters).collect()
    }

    pub(crate) fn of(planned: &PlannedFault) -> ScheduledFault {
        let family = planned.kind.family();
        let (shape, target) = match planned.aim {
            Aim::Links(shape) => (Some(shape.name()), None),
            Aim::Nodes(target) => (None, Some(target.name())),
            Aim::Named => (None, None),
        };
        ScheduledFault {
            nemesis: family.name.to_owned(),
            kind: (family.kinds.len() > 1).then(|| planned.kind.name.to_owned()),
            shape: shape.map(str::to_owned),
            target: target.map(str::to_owned),
            nodes: planned.nodes.clone(),
            links: planned.links.clone(),
            parameters: planned.parameters.written(),
            when: planned.when.clone(),
            start: Span(Duration::from_nanos(planned.start_ns)),
            duration: Span(Duration::from_nanos(planned.end_ns - planned.start_ns)),
            random: Some(Number(planned.random)),
            outcome: None,
        }
    }

    fn plan(&self, test: &Test, number: u64) -> Result<PlannedFault, String> {
        let (Span(start), Span(duration)) = (self.start, self.duration);
        let limit = Duration::from_millis(test.time_limit_ms);
        if start >= limit {
            let limit = Span(limit);
            return Err(format!("`start` {} is not before the workload's end at {limit}", self.start));
        }
        if duration.is_zero() || duration > DURATION_MAX {
            return Err(format!("`duration` {} is not between 1ns and 24h", self.duration));
        }
        // A fault can only wait for faults before it, so no fault waits for itself, and there are no cycles.
        if let Some(wait) = self.when.iter().find(|wait| wait.fault().is_some_and(|other| other + 1 >= number)) {
            return Err(format!("it cannot wait until `{wait}`, but only for faults that are written before it"));
        }
        self.unchecked(test, number)?.checked(test)
    }

    /// Returns the fault with this number, counted from 1, even if no schedule may have it.
    pub(crate) fn unchecked(&self, test: &Test, number: u64) -> Result<PlannedFault, String> {
        let (Span(start), Span(duration), kind) = (self.start, self.duration, self.kind()?);
        let aim = self.aim(kind)?;
        let of_role = self.role()?.map(|role| nodes_of_role(role, test)).transpose()?;
        let is_whole_role = aim == Aim::Named && self.nodes.is_empty() && self.links.is_empty();
        let nodes = of_role.filter(|_| is_whole_role).unwrap_or_else(|| self.nodes.clone());
        let random = match self.random {
            Some(Number(random)) => random,
            None => seed::derive(test.seed, &format!("schedule/{number}")),
        };
        let parameters = self.parameters(kind, random, test.nemesis_intensity.unwrap_or(1.0))?;
        let start_ns = start.as_nanos() as u64;
        let end_ns = start_ns + duration.as_nanos() as u64;
        let when = self.when.clone();
        let links = self.links.clone();
        Ok(PlannedFault { id: number - 1, kind, aim, parameters, when, start_ns, end_ns, random, nodes, links })
    }

    fn role(&self) -> Result<Option<&str>, String> {
        let role = self.parameters.get(ROLE.name);
        role.map(|role| role.as_str().ok_or_else(|| format!("`role` is {role}, and not a name"))).transpose()
    }

    /// Finds the kind of the fault.
    fn kind(&self) -> Result<&'static FaultKind, String> {
        let nemesis = self.nemesis.as_str();
        let family = find_named("nemesis", nemesis, FAMILIES, |family| family.name)?;
        let names = || family.kinds.iter().map(|kind| kind.name);
        match (&self.kind, family.kinds) {
            (Some(name), kinds) => find_named(nemesis, name, kinds, |kind| kind.name).copied(),
            (None, [kind]) => Ok(kind),
            (None, _) => {
                Err(format!("a {nemesis} fault needs a `kind`: one of {}", names().collect::<Vec<_>>().join(", ")))
            }
        }
    }

    /// Determines the target, and checks that the fields that describe it do not contradict each other.
    fn aim(&self, kind: &FaultKind) -> Result<Aim, String> {
        let name = kind.name;
        // An action has a target of its own, and a message has its sender.
        let is_named = !self.nodes.is_empty()
            || !self.links.is_empty()
            || self.role()?.is_some()
            || kind.needs == Need::Actions
            || self.parameters.contains_key(AT_MESSAGE.name);
        match kind.aims {
            Aims::Links(_) => match &self.shape {
                _ if self.target.is_some() => {
                    Err(format!("a {name} has no `target`; it has a `shape`, `nodes` or `links`"))
                }
                _ if !self.nodes.is_empty() && !self.links.is_empty() => {
                    Err(format!("a {name} has `nodes` or `links`, and not both"))
                }
                Some(_) if !self.nodes.is_empty() => Err(format!("a {name} has a `shape` or `nodes`, and not both")),
                Some(shape) => find_named("shape", shape, Shape::ALL, Shape::name).map(Aim::Links),
                None if is_named => Ok(Aim::Named),
                None => Err(format!("a {name} needs one of `shape`, `nodes` and `links`")),
            },
            Aims::Nodes(_) => match &self.target {
                _ if self.shape.is_some() => Err(format!("a {name} has no `shape`; it has a `target` or `nodes`")),
                _ if !self.links.is_empty() => Err(format!("a {name} has no `links`; it has a `target` or `nodes`")),
                Some(target) => find_named("target", target, Target::ALL, Target::name).map(Aim::Nodes),
                None if is_named => Ok(Aim::Named),
                None if kind.traits.needs_no_target => Ok(Aim::Nodes(Target::One)),
                None => Err(format!("a {name} needs a `target` or `nodes`")),
            },
        }
    }

    /// Completes the parameters, and checks that their names are known.
    fn parameters(&self, kind: &FaultKind, random: u64, intensity: f64) -> Result<Parameters, String> {
        let is_known = |name: &str| kind.parameters.iter().chain(&GENERAL).any(|parameter| parameter.name == name);
        if let Some(unknown) = self.parameters.keys().find(|name| !is_known(name)) {
            let parameters = kind.parameters.iter().chain(&GENERAL).map(|parameter| parameter.name);
            let fields = ScheduledFault::FIELDS.into_iter().chain(parameters);
            return Err(format!("a {} has no field `{unknown}`{}", kind.name, nearest(unknown, fields)));
        }
        let mut parameters = Parameters::complete(kind.parameters, &self.parameters, random, intensity)?;
        parameters.extend(Parameters::complete(&GENERAL, &self.parameters, random, intensity)?);
        Ok(parameters)
    }
}

impl Serialize for Number {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Number {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Number, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "expected a whole number from 0 to 2^64 - 1")]
        enum Written {
            Number(u64),
            Text(String),
        }
        match Written::deserialize(deserializer)? {
            Written::Number(number) => Ok(Number(number)),
            Written::Text(text) => text
                .parse()
                .map(Number)
                .map_err(|_| de::Error::custom(format!("`{text}` is not a whole number from 0 to 2^64 - 1"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nemesis::plan;
    use serde_json::json;

    fn test() -> Test {
        let nemesis = ["partition", "kill", "pause"].map(str::to_owned).into();
        Test { nemesis, time_limit_ms: 30_000, nodes: 5, ..Test::example() }
    }

    fn read(value: serde_json::Value) -> Schedule {
        serde_json::from_value(json!({"version": 1, "faults": value})).expect("a schedule")
    }

    fn links(links: &[(&str, &str)]) -> Vec<Link> {
        links.iter().map(|(from, to)| Link { from: (*from).to_owned(), to: (*to).to_owned() }).collect()
    }

    #[test]
    fn what_was_written_is_read_back_as_the_same_plan() {
        let test = test();
        let written = plan(&test);
        assert!(written.len() > 30);
        let named = read(json!([
            {"nemesis": "kill", "nodes": ["n2", "n1"], "start": 1, "duration": "1s"},
            {"nemesis": "partition", "links": [{"from": "n1", "to": "n3"}], "start": "1.5", "duration": "1s"},
            {"nemesis": "partition", "nodes": ["n4"], "start": "2s", "duration": "1s500ms7ns"},
            {"nemesis": "pause", "target": "leader", "nodes": ["n5"], "start": "3s", "duration": "1s"},
        ]));
        let named = named.plan(&test, Targets::Written).expect("a plan");
        assert_eq!(named[0].nodes, ["n1", "n2"]);
        assert_eq!(named[2].end_ns - named[2].start_ns, 1_500_000_007);
        for plan in [written, named] {
            let text = serde_json::to_string(&Schedule::of(7, &plan, &BTreeMap::new())).expect("JSON");
            let schedule: Schedule = serde_json::from_str(&text).expect("a schedule");
            assert_eq!(schedule.epoch, Some(7));
            assert_eq!(schedule.plan(&test, Targets::Recorded).as_ref(), Ok(&plan));
        }
    }

    #[test]
    fn faults_are_numbered_as_they_begin_and_chance_comes_from_the_seed() {
        let faults = json!([
            {"nemesis": "kill", "target": "one", "start": "2s", "duration": "1s"},
            {"nemesis": "kill", "target": "one", "start": "1s", "duration": "1s"},
            {"nemesis": "kill", "target": "one", "start": "3s", "duration": "1s", "random": "18446744073709551615"},
        ]);
        let plan = |seed| read(faults.clone()).plan(&Test { seed, ..test() }, Targets::Written).expect("a plan");
        let (first, other) = (plan(1), plan(2));
        assert_eq!(first, plan(1));
        assert!(
            first.iter().map(|fault| (fault.id, fault.start_ns)).eq((0..3).map(|id| (id, (id + 1) * 1_000_000_000)))
        );
        assert!(first[0].random != first[1].random && first[0].random != other[0].random);
        assert_eq!((first[2].random, other[2].random), (u64::MAX, u64::MAX));
    }

    #[test]
    fn recorded_targets_are_hit_again_unless_roles_are_to_be_resolved_anew() {
        let outcome = |nodes: &[&str], links| Fault {
            nodes: nodes.iter().map(|node| (*node).to_owned()).collect(),
            links,
            ..Fault::default()
        };
        let mut schedule = read(json!([
            {"nemesis": "kill", "target": "leader", "start": 1, "duration": 1},
            {"nemesis": "partition", "shape": "leader", "start": 2, "duration": 1},
            {"nemesis": "pause", "nodes": ["n3"], "start": 3, "duration": 1},
        ]));
        let cut = links(&[("n1", "n2"), ("n2", "n1")]);
        schedule.faults[0].outcome = Some(outcome(&["n4"], vec![]));
        schedule.faults[1].outcome = Some(outcome(&["n1"], cut.clone()));
        let hit_by = |schedule: &Schedule, targets| {
            let plan = schedule.plan(&test(), targets).expect("a plan");
            plan.into_iter().map(|fault| (fault.aim, fault.nodes, fault.links)).collect::<Vec<_>>()
        };
        let (kill, part, pause) = (Aim::Nodes(Target::Leader), Aim::Links(Shape::Leader), Aim::Named);
        let n = |name: &str| vec![name.to_owned()];
        let recorded = [(kill, n("n4"), vec![]), (part, vec![], cut), (pause, n("n3"), vec![])];
        let anew = [(kill, vec![], vec![]), (part, vec![], vec![]), (pause, n("n3"), vec![])];
        assert_eq!(hit_by(&schedule, Targets::Recorded), recorded);
        assert_eq!(hit_by(&schedule, Targets::Anew), anew);
        assert_eq!(hit_by(&schedule, Targets::Written), anew);
        // A replay records the named targets as part of its plan, next to the roles.
        let plan = schedule.plan(&test(), Targets::Recorded).expect("a plan");
        let replayed = Schedule::of(7, &plan, &BTreeMap::new());
        assert_eq!(hit_by(&replayed, Targets::Written), recorded);
        assert_eq!(hit_by(&replayed, Targets::Anew), anew);
    }

    #[test]
    fn waits_follow_the_faults_that_they_are_about() {
        let schedule = read(json!([
            {"nemesis": "kill", "nodes": ["n2"], "start": 2, "duration": 1},
            {"nemesis": "pause", "target": "leader", "start": 0, "duration": 1,
             "when": ["fault 1 is healed", "n2 has installed a snapshot"]},
            {"nemesis": "kill", "target": "one", "start": 1, "duration": 1, "when": "there is a leader"},
            {"nemesis": "kill", "target": "one", "start": 5, "duration": 1, "when": "fault 2 has begun"},
        ]));
        let plan = schedule.plan(&test(), Targets::Written).expect("a plan");
        // The third fault comes first. The second cannot begin before the first is over.
        let snapshot = Wait::Snapshot("n2".to_owned());
        let when = |plan: &[PlannedFault]| plan.iter().map(|fault| fault.when.clone()).collect::<Vec<_>>();
        let expected = [vec![Wait::Leader], vec![], vec![Wait::Healed(1), snapshot.clone()], vec![Wait::Begun(2)]];
        assert_eq!(when(&plan), expected);
        let text = serde_json::to_string(&Schedule::of(7, &plan, &BTreeMap::new())).expect("JSON");
        let written: Schedule = serde_json::from_str(&text).expect("a schedule");
        assert_eq!(written.plan(&test(), Targets::Written), Ok(plan.clone()));
        let left = PlannedFault::number([&plan[..1], &plan[2..]].concat());
        assert_eq!(
            when(&left),
            [vec![Wait::Leader], vec![snapshot], vec![Wait::Begun(1)]],
            "nobody waits for who is gone"
        );
    }

    #[test]
    fn nonsense_is_answered_with_the_fault_and_the_nearest_choice() {
        let fault = |changes: serde_json::Value| {
            let mut fault = json!({"nemesis": "kill", "target": "one", "start": "1s", "duration": "1s"});
            for (field, value) in changes.as_object().expect("fields") {
                fault[field] = value.clone();
            }
            fault.as_object_mut().expect("fields").retain(|_, value| !value.is_null());
            read(json!([fault])).plan(&test(), Targets::Written).expect_err("it is nonsense")
        };
        let part = |changes: serde_json::Value| {
            let mut all = json!({"nemesis": "partition", "target": null});
            all.as_object_mut().expect("fields").extend(changes.as_object().expect("fields").clone());
            fault(all)
        };
        let all = ["n1", "n2", "n3", "n4", "n5"];
        for (error, sentence) in [
            (fault(json!({"nemesis": "kil"})), "no nemesis is named `kil`; did you mean `kill`?"),
            (fault(json!({"target": "leadr"})), "no target is named `leadr`; did you mean `leader`?"),
            (
                fault(json!({"target": "named"})),
                "no target is named `named`; the names are one, minority, majority, all, leader",
            ),
            (fault(json!({"target": null})), "a kill needs a `target` or `nodes`"),
            (fault(json!({"shape": "one"})), "a kill has no `shape`; it has a `target` or `nodes`"),
            (
                fault(json!({"links": [{"from": "n1", "to": "n2"}]})),
                "a kill has no `links`; it has a `target` or `nodes`",
            ),
            (fault(json!({"nodes": ["m3"]})), "no node is named `m3`; did you mean `n3`?"),
            (fault(json!({"start": "30s"})), "`start` 30s is not before the workload's end at 30s"),
            (fault(json!({"duration": 0})), "`duration` 0s is not between 1ns and 24h"),
            (fault(json!({"duration": "25h"})), "`duration` 1day1h is not between 1ns and 24h"),
            (part(json!({"shape": "halfs"})), "no shape is named `halfs`; did you mean `halves`?"),
            (part(json!({"target": "one"})), "a partition has no `target`; it has a `shape`, `nodes` or `links`"),
            (part(json!({})), "a partition needs one of `shape`, `nodes` and `links`"),
            (part(json!({"shape": "one", "nodes": ["n1"]})), "a partition has a `shape` or `nodes`, and not both"),
            (part(json!({"nodes": all})), "`nodes` are all there are; name those to be parted from the others"),
            (
                part(json!({"links": [{"from": "n1", "to": "n1"}]})),
                "`links` has one from n1 to n1; a link joins two nodes",
            ),
            (part(json!({"links": [{"from": "n1", "to": "n22"}]})), "no node is named `n22`; did you mean `n2`?"),
            (
                fault(json!({"when": ["fault 1 is healed"]})),
                "it cannot wait until `fault 1 is healed`, but only for faults that are written before it",
            ),
            (fault(json!({"when": "n6 has installed a snapshot"})), "no node is named `n6`; did you mean `n1`?"),
            (fault(json!({"kind": "kil"})), "no kill is named `kil`; did you mean `kill`?"),
            (fault(json!({"nods": ["n1"]})), "a kill has no field `nods`; did you mean `nodes`?"),
        ] {
            assert_eq!(error, format!("fault 1: {sentence}"));
        }
        let newer = Schedule { version: 2, epoch: None, faults: vec![] };
        let error = newer.plan(&test(), Targets::Written).expect_err("it is newer");
        assert_eq!(error, "version 2 is not known; this program reads version 1");
    }

    #[test]
    fn a_number_keeps_all_its_bits() {
        let number: Number = serde_json::from_str("\"18446744073709551615\"").expect("a number");
        assert_eq!(number, Number(u64::MAX));
        assert_eq!(serde_json::to_string(&number).expect("text"), "\"18446744073709551615\"");
        assert_eq!(serde_json::from_str::<Number>("7").expect("a number"), Number(7));
        for nonsense in ["-1", "1.5", "\"seven\"", "[]"] {
            assert!(serde_json::from_str::<Number>(nonsense).is_err(), "{nonsense}");
        }
    }
}
