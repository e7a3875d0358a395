//! The requirements of faults for the system under test, besides processes that can be started and signalled. The
//! runner refuses a fault whose requirement is not met before it starts anything.

use super::{Aim, Event, Exemptions, Family, FaultKind, PlannedFault, Target, Wait, are_all, usual_families};
use crate::{
    clock,
    net::grudge::Shape,
    system::{Action, InnerFaults, NodePart, Profile, System, tests_clients},
    test::{Equipment, NetworkKind, RunSpec, Test},
};

/// The requirement of a kind of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Nothing but the processes of the nodes.
    Processes,
    /// Another version of a program, which the test names.
    NewProgram,
    Links,
    ClientLinks,
    Members,
    Clock,
    Disk,
    Power,
    CrashPoints,
    ServedDisk,
    DataFiles,
    UnknownFiles,
    Transfer,
    Actions,
    Simulator,
    SimulatedTcp,
    Rate,
}

impl Need {
    /// Returns whether such a fault starts programs that a run without it would not start.
    #[doc(hidden)]
    pub fn starts_programs(self) -> bool {
        matches!(self, Need::NewProgram | Need::Members | Need::Transfer | Need::Actions)
    }

    /// Returns a phrase that completes "This fault needs …".
    pub fn summary(self) -> &'static str {
        match self {
            Need::Processes => "nothing of the system but its processes",
            Need::NewProgram => "another version of a program, which --upgrade-to names",
            Need::Links => "nodes that connect to each other at the addresses that they are given",
            Need::ClientLinks => "nodes that redirect clients only to addresses that they were given",
            Need::Members => {
                "a system whose members can be changed while it runs: `raft`, `etcd`, or a file with [members]"
            }
            Need::Transfer => "a system whose leader can hand over to a chosen node",
            Need::Actions => {
                "a system with actions of an operator: `etcd`, `nats`, `redis-sentinel`, or a file with [actions]"
            }
            Need::Simulator => "--deterministic",
            Need::SimulatedTcp => "--deterministic, and nodes that are connected by TCP",
            Need::Rate => "clients with a limited --rate, and no --commands",
            Need::Clock => "nodes whose clock can be made wrong: on x86-64 and aarch64, all in the sandbox",
            Need::Disk => "nodes whose disk can be made to fail",
            Need::Power => "nodes that can lose what they have not synced",
            Need::CrashPoints => "nodes that can be made to die at a named step",
            Need::ServedDisk => {
                "a disk that Whitewater serves: any system in a sandbox has one, except `raft`; try `raft-black-box`"
            }
            Need::DataFiles => "a system whose data files are known",
            Need::UnknownFiles => {
                "another system than `raft` and `raft-wire`, whose files `disk` damages; try `raft-black-box`"
            }
        }
    }

    #[doc(hidden)]
    pub fn equipment(self) -> Option<Equipment> {
        match self {
            Need::Disk | Need::Power | Need::ServedDisk => Some(Equipment::Disks),
            Need::Clock => Some(Equipment::Clocks),
            Need::ClientLinks => Some(Equipment::ClientProxies),
            Need::Members => Some(Equipment::SpareNode),
            _ => None,
        }
    }

    /// Returns whether a system meets the requirement. In a sandbox, the harness changes the clocks and serves the
    /// disks of all systems that cannot inject their faults.
    fn is_met(self, system: &dyn System, test: &RunSpec) -> bool {
        let is_in_sandbox = test.network == NetworkKind::Sandbox;
        let has = |part| system.capabilities().inner_faults.is_some_and(|faults: &dyn InnerFaults| faults.has(part));
        match self {
            Need::Processes => true,
            Need::ClientLinks => Profile::flags_of(system).has_server,
            Need::NewProgram => !test.upgrade_to.is_empty(),
            Need::Simulator => test.deterministic,
            Need::SimulatedTcp => {
                test.deterministic && test.network != NetworkKind::Pipes && Need::Links.is_met(system, test)
            }
            Need::Rate => test.rate.is_some_and(|rate| rate > 0.0) && test.has_clients(),
            Need::Links => Profile::flags_of(system).has_links,
            Need::Members => system.capabilities().membership.is_some(),
            Need::Transfer => system.capabilities().membership.is_some_and(|members| members.can_transfer()),
            Need::Actions => !system.spec().actions.is_empty(),
            Need::Clock => is_in_sandbox && clock::IS_SUPPORTED || has(NodePart::Clock),
            Need::Disk | Need::Power => is_in_sandbox || has(NodePart::Disk),
            Need::CrashPoints => has(NodePart::Steps),
            Need::ServedDisk => is_in_sandbox && !has(NodePart::Disk),
            Need::DataFiles => system.capabilities().data_files.is_some(),
            Need::UnknownFiles => system.capabilities().data_files.is_none(),
        }
    }
}

impl FaultKind {
    /// Returns whether the file system of a test decides what such a fault loses.
    #[doc(hidden)]
    pub fn follows_file_system(&self, system: &dyn System, test: &RunSpec) -> bool {
        (self.needs == Need::Power || self.traits.loses_unsynced) && Need::ServedDisk.is_met(system, test)
    }
}

/// Returns the usual families of which this system can have faults.
pub fn suitable(system: &dyn System) -> Vec<&'static Family> {
    let profile = Profile::flags_of(system);
    let roles = system.spec().roles.clone();
    // The first role may have links among its own nodes.
    let nodes = roles.iter().filter_map(|role| role.count).fold(2, usize::saturating_add).min(u8::MAX.into());
    let test = RunSpec::new(Test { network: profile.network.unwrap_or_default(), roles, nodes, ..Test::default() });
    let is_met =
        |kind: &&FaultKind| is_suitable(kind, system, &test) && (profile.has_server || !kind.traits.is_for_servers);
    usual_families().filter(|family| family.kinds.iter().any(is_met)).collect()
}

/// Returns whether the user has named each nemesis of a test, and not chosen `all` or `swarm`.
pub(crate) fn are_named(test: &RunSpec, system: &dyn System) -> bool {
    let is_demanded = |family: &&Family| !family.kinds[0].traits.is_added_later && !is_exempt(family, system, test);
    let mut demanded = suitable(system).into_iter().filter(is_demanded);
    let has_all_suitable = demanded.all(|family| test.nemesis.iter().any(|name| name == family.name));
    !(test.swarm || are_all(&test.nemesis) || has_all_suitable)
}

/// Returns whether this system can have faults of a kind in this test.
pub fn is_suitable(kind: &FaultKind, system: &dyn System, test: &RunSpec) -> bool {
    kind.needs.is_met(system, test)
        && (kind.traits.message_fate.is_none() || can_await_messages(test))
        && (kind.traits.answer.is_none() || test.network == NetworkKind::Sandbox)
        && !lacks_target(kind, system, test)
        && !is_ruled_out(kind, system, test)
}

/// Removes the nemeses of a test for which the exemptions leave no target. If that holds for all, they stay to be refused.
pub fn leave_out_exempt(test: &mut RunSpec, system: &dyn System) {
    let mut left = test.nemesis.clone();
    left.retain(|name| !Family::find(name).is_some_and(|family| is_exempt(family, system, test)));
    if !left.is_empty() {
        test.nemesis = left;
    }
}

fn is_exempt(family: &Family, system: &dyn System, test: &RunSpec) -> bool {
    family.kinds.iter().any(|kind| is_ruled_out(kind, system, test))
        && !family.kinds.iter().any(|kind| is_suitable(kind, system, test))
}

/// Returns the actions that the role of the test and the exemptions allow.
pub fn possible_actions(system: &dyn System, test: &Test) -> Vec<Action> {
    let spec = system.spec();
    let kind = usual_families().flat_map(|family| family.kinds).find(|kind| kind.needs == Need::Actions);
    let kind = kind.expect("a kind runs the actions");
    let mut actions = spec.actions.clone();
    actions.retain(|Action { role, .. }| test.aims_at(role.as_deref()) && !kind.spares(spec.role(role.as_deref())));
    actions
}

/// Returns whether the exemptions leave no target for a kind of fault.
fn is_ruled_out(kind: &FaultKind, system: &dyn System, test: &RunSpec) -> bool {
    let exemptions = Exemptions::of(system, test);
    if !exemptions.covers_any(kind) {
        return false;
    }
    let open = exemptions.open_to(kind, test.node_names());
    let is_target = |node: &String| {
        let role = test.role_name(node);
        let is_spared = kind.is_invasive() && test.role.is_none() && system.spec().role(Some(role)).is_dependency;
        test.aims_at(Some(role)) && !is_spared
    };
    let has_target = open.iter().any(is_target);
    match kind.needs {
        Need::Members | Need::Transfer => kind.spares(&system.spec().first_role),
        Need::Actions => possible_actions(system, test).is_empty(),
        Need::Links => {
            let reaches_clients = kind.reaches_clients(test) && tests_clients(system, test);
            !has_target || (open.len() < 2 && !reaches_clients)
        }
        // Such a fault takes any connection of its node, whose other end may be exempt.
        Need::SimulatedTcp if kind.traits.message_fate.is_none() => true,
        _ => !has_target,
    }
}

/// Returns whether the role of the test, or the dependencies of the system, leave no node for a kind of fault.
fn lacks_target(kind: &FaultKind, system: &dyn System, test: &RunSpec) -> bool {
    match kind.needs {
        Need::Members | Need::Transfer => !test.aims_at(None),
        Need::Actions => !system.spec().actions.iter().any(|action| test.aims_at(action.role.as_deref())),
        _ if kind.is_invasive() => {
            system.spec().first_role.is_dependency
                && system
                    .spec()
                    .roles
                    .iter()
                    .all(|role| role.is_job() || system.spec().role(Some(&role.name)).is_dependency)
        }
        _ => false,
    }
}

fn can_await_messages(test: &RunSpec) -> bool {
    test.deterministic && test.network == NetworkKind::Sandbox
}

fn can_await_files(system: &dyn System, test: &RunSpec) -> bool {
    Need::ServedDisk.is_met(system, test)
}

/// Returns why this system cannot have all faults of a plan in this test, if there is a reason.
pub fn refusal(faults: &[PlannedFault], system: &dyn System, test: &RunSpec) -> Option<String> {
    let name = &system.spec().name;
    let profile = system.profile(test);
    let mut kinds = faults.iter().map(|fault| fault.kind);
    if let Some(fault) = faults.iter().find(|fault| fault.awaits_message()).filter(|_| !can_await_messages(test)) {
        let needs = "waiting for a message needs --deterministic and --network sandbox";
        return Some(format!("{name} cannot have the fault `{}`: {needs}", fault.kind.full_name()));
    }
    for fault in faults.iter().filter(|fault| fault.kind.traits.answer.is_some()) {
        let network = (test.network != NetworkKind::Sandbox).then_some("it needs --network sandbox");
        if let Some(reason) = network.or_else(|| fault.lacks_request(system, test)) {
            return Some(format!("{name} cannot have the fault `{}`: {reason}", fault.kind.full_name()));
        }
    }
    if let Some(kind) = kinds.clone().find(|kind| kind.needs.is_met(system, test) && lacks_target(kind, system, test)) {
        let reason = if kind.is_invasive() { "each role is a dependency" } else { "--role names a role without it" };
        return Some(format!("{name} cannot have the fault `{}`: {reason}", kind.full_name()));
    }
    let exemptions = Exemptions::of(system, test);
    if let Some(refusal) = faults.iter().find_map(|fault| exemptions.refusal(fault, test)) {
        return Some(format!("{name}: {refusal}"));
    }
    if let Some(kind) = kinds.clone().find(|kind| kind.needs.is_met(system, test) && is_ruled_out(kind, system, test)) {
        return Some(format!(
            "{name} cannot have the fault `{}`: `exempt` leaves nothing for it to hit",
            kind.full_name()
        ));
    }
    if let Some(kind) = kinds.find(|kind| !is_suitable(kind, system, test)) {
        return Some(format!("{name} cannot have the fault `{}`: it needs {}", kind.full_name(), kind.needs.summary()));
    }
    if let Some(unknown) = faults.iter().find_map(|fault| super::plan::role::unknown_name(fault, system, test)) {
        return Some(format!("{name}: {unknown}"));
    }
    if faults.iter().any(PlannedFault::awaits_file) && !can_await_files(system, test) {
        return Some(format!(
            "{name} cannot have faults that wait for a file: they need {}",
            Need::ServedDisk.summary()
        ));
    }
    let events = faults.iter().flat_map(|fault| &fault.when).filter_map(Wait::event);
    if !profile.may_name_leader() && events.clone().any(|event| matches!(event, Event::Role(_))) {
        return Some(format!("{name} cannot have faults that wait for a role: its nodes do not say who leads"));
    }
    if profile.raft.is_none() && events.clone().any(|event| matches!(event, Event::Message(_))) {
        return Some(format!("{name} cannot have faults that wait for a message: that needs [raft] in a system file"));
    }
    let waits = |fault: &PlannedFault| fault.when.iter().any(|wait| matches!(wait, Wait::Snapshot(_)));
    let is_refused = !profile.has_trace && faults.iter().any(waits);
    is_refused.then(|| format!("{name} cannot have faults that wait for a snapshot: its nodes write no trace"))
}

/// Returns drawn faults as a schedule may have them. If a system names no leader, a fault for the leader hits a random node.
pub fn for_schedule(faults: &[PlannedFault], system: &dyn System) -> Vec<PlannedFault> {
    let names_leader = Profile::flags_of(system).may_name_leader();
    let aim = |aim| match aim {
        Aim::Nodes(Target::Leader) if !names_leader => Aim::Nodes(Target::One),
        Aim::Links(Shape::Leader) if !names_leader => Aim::Links(Shape::One),
        aim => aim,
    };
    faults.iter().map(|fault| PlannedFault { aim: aim(fault.aim), ..fault.clone() }).collect()
}

/// Returns why this system cannot have all faults of a schedule that its user has written, if there is a reason.
pub fn refusal_of_schedule(faults: &[PlannedFault], system: &dyn System) -> Option<String> {
    let is_refused = faults.iter().zip(for_schedule(faults, system)).any(|(fault, allowed)| fault.aim != allowed.aim);
    is_refused.then(|| {
        format!("{} cannot have faults that hit the leader: its nodes do not say who leads", system.spec().name)
    })
}
