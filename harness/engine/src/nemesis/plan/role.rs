//! Faults that aim at a role, a process or an action that the system defines.

use super::{Aim, Domain, Exemptions, Need, Parameter, PlannedFault, Target};
use crate::{
    nearest, seed,
    system::{Action, ActionTarget, System},
    test::{MAIN_PROCESS, Test},
};
use rand::seq::SliceRandom;

/// A parameter that every kind of fault can have.
pub(crate) const ROLE: Parameter =
    Parameter::new("role", "the role among whose nodes the targets are chosen", Domain::Name);

pub(crate) const PROCESS: Parameter = Parameter::new(
    "process",
    "the only process of each node to hit: `main`, or the name of another one; by default, all are hit",
    Domain::Name,
);

pub const ACTION: Parameter = Parameter::new("name", "the action; by default, a random one", Domain::Name);

/// Gives each drawn fault that needs one an action. No action comes again before all others have had their turn.
pub(super) fn assign_actions(faults: &mut [PlannedFault], actions: &[Action], seed: u64) {
    let (mut rng, mut deck) = (seed::rng(seed, "actions"), Vec::new());
    for fault in faults.iter_mut().filter(|fault| fault.kind.needs == Need::Actions) {
        if deck.is_empty() {
            deck.extend(actions);
            deck.shuffle(&mut rng);
        }
        let Some(action) = deck.pop() else { return };
        fault.parameters.set_name(ACTION.name, &action.name);
        fault.aim = aim_of(action);
    }
}

pub(crate) fn aim_of(action: &Action) -> Aim {
    Aim::Nodes(match action.target {
        ActionTarget::One => Target::One,
        ActionTarget::Leader => Target::Leader,
        ActionTarget::All => Target::All,
    })
}

/// Aims drawn faults at the role and the process that the test names.
pub(super) fn narrow(faults: &mut [PlannedFault], test: &Test) {
    for fault in faults {
        // These kinds have their own rules for the nodes that they concern.
        let is_free = !matches!(fault.kind.needs, Need::Members | Need::Transfer | Need::Actions);
        if let Some(role) = test.role.as_ref().filter(|_| is_free) {
            fault.parameters.set_name(ROLE.name, role);
            if fault.aim == Aim::Nodes(Target::Leader) && test.roles.first().is_some_and(|first| first.name != *role) {
                fault.aim = Aim::Nodes(Target::One);
            }
        }
        if let Some(process) = test.process.as_ref().filter(|_| fault.kind.parameters.contains(&PROCESS)) {
            fault.parameters.set_name(PROCESS.name, process);
        }
    }
}

/// Returns the nodes of a role.
///
/// # Errors
/// If the test has no such role.
pub fn nodes_of_role(role: &str, test: &Test) -> Result<Vec<String>, String> {
    if test.roles.iter().any(|known| known.name == role && known.is_job()) {
        return Err(format!("the role `{role}` is a job, which is over before the first fault"));
    }
    test.nodes_of(role).ok_or_else(|| match test.roles.is_empty() {
        true => format!("{} has no roles", test.system),
        false => format!("no role is named `{role}`{}", nearest(role, test.roles.iter().map(|it| it.name.as_str()))),
    })
}

/// Returns the nodes that a fault can hit, by its role, its process and the exemptions.
pub(crate) fn candidates(fault: &PlannedFault, system: &dyn System, test: &Test) -> Vec<String> {
    let mut nodes = Exemptions::of(system, test).open_to(fault.kind, of_role(fault, test));
    if fault.kind.is_invasive() && fault.parameters.name(ROLE.name).is_none() {
        nodes.retain(|node| !system.spec().role(Some(test.role_name(node))).is_dependency);
    }
    if let Some(process) = fault.parameters.name(PROCESS.name) {
        nodes.retain(|node| processes(node, system, test).iter().any(|name| name == process));
    }
    nodes
}

fn of_role(fault: &PlannedFault, test: &Test) -> Vec<String> {
    fault.parameters.name(ROLE.name).and_then(|role| test.nodes_of(role)).unwrap_or_else(|| test.node_names())
}

fn processes(node: &str, system: &dyn System, test: &Test) -> Vec<String> {
    let mut names = system.spec().role(test.role_of(node).map(|role| role.name.as_str())).process_names.clone();
    names.insert(0, MAIN_PROCESS.to_owned());
    names
}

/// Returns a sentence if a fault names a process or an action that the system does not have.
pub(crate) fn unknown_name(fault: &PlannedFault, system: &dyn System, test: &Test) -> Option<String> {
    let unknown = |what: &str, name: &str, mut known: Vec<String>| {
        known.sort();
        known.dedup();
        let nearest = nearest(name, known.iter().map(String::as_str));
        (!known.iter().any(|it| it == name)).then(|| format!("{what} `{name}`{nearest}"))
    };
    if fault.kind.needs == Need::Actions {
        let known = system.spec().actions.iter().map(|action| action.name.clone()).collect();
        return unknown("no action is named", fault.parameters.name(ACTION.name)?, known);
    }
    let process = fault.parameters.name(PROCESS.name)?;
    if process != MAIN_PROCESS && !fault.kind.parameters.contains(&PROCESS) {
        return Some(format!("the `process` of a {} can only be `{MAIN_PROCESS}`", fault.kind.name));
    }
    if fault.nodes.is_empty() {
        let known = of_role(fault, test).iter().flat_map(|node| processes(node, system, test)).collect();
        return unknown("no process is named", process, known);
    }
    fault
        .nodes
        .iter()
        .find_map(|node| unknown(&format!("{node} has no process"), process, processes(node, system, test)))
}
