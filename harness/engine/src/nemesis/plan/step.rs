//! Turns the drawn faults of a family into the steps of a [paced run](crate::nemesis::run_paced). This module is pure.

use super::{
    Aim, Exemptions, Family, Need, PlannedFault, Target,
    role::{self, ACTION},
};
use crate::{
    history::Processes,
    net::grudge::Shape,
    system::{RoleSpec, System},
    test::{Pacing, Test},
};
use std::collections::BTreeSet;

/// The positions at which a nemesis that causes fail-overs always aims at the leader, and waits for the next one.
const AT_LEADER: [usize; 2] = [0, 2];
/// Of this number of other faults that aim at the leader, one stays short.
const ONE_SHORT_IN: u64 = 2;

/// The least number of nodes that can do without one of them.
const SMALL_CLUSTER: usize = 3;
/// The least length of a fault in a test of health, in ns. Several checks have to meet it.
const NOTICED_NS: u64 = 2_500_000_000;

/// A fault, without the time at which it begins.
#[derive(Clone, Debug)]
pub struct Step {
    pub fault: PlannedFault,
    /// The time in which the cluster serves before the fault.
    pub gap_ns: u64,
    pub length_ns: u64,
    pub purpose: Purpose,
    /// Whether the run goes on beyond its time limit for this fault.
    pub is_required: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// The fault lasts as long as it was drawn.
    Plain,
    /// The fault hits the leader, and its length counts from the fail-over.
    FailOver,
    /// The fault hits a node that may be the leader, for longer than a fail-over may take.
    Turn,
}

/// Returns the steps for the faults of one family, which are in the order of their start. `are_named` is false for the
/// nemeses of `all` or a swarm.
pub(crate) fn of_family(
    faults: &[&PlannedFault],
    system: &dyn System,
    test: &Test,
    names_leader: bool,
    are_named: bool,
) -> Vec<Step> {
    let is_aimed = test.role.is_some() || test.process.is_some();
    // Each member of a cluster may have a role of its own.
    let may_be_cluster = test.is_stack() && test.nodes >= SMALL_CLUSTER && !system.spec().is_application();
    let members = if test.can_hit_leader() {
        test.first_nodes()
    } else if may_be_cluster && !is_aimed && !names_leader {
        test.node_names()
    } else {
        Vec::new()
    };
    let members = match faults.first() {
        Some(fault) => Exemptions::of(system, test).open_to(fault.kind, members),
        None => members,
    };
    let mut steps = steps(faults, test, &members, names_leader, are_named);
    let has_turns = steps.iter().any(|step| step.purpose == Purpose::Turn);
    if test.is_stack() && test.pacing == Some(Pacing::Open) && are_named && !is_aimed && !has_turns {
        for (step, fault) in steps.iter_mut().zip(at_each_node(faults, system, test)) {
            (step.fault, step.is_required) = (fault, true);
        }
    }
    steps
}

/// Returns the steps of a test of health, in which each family hits each node once.
pub(crate) fn for_health(families: &[Vec<&PlannedFault>], system: &dyn System, test: &Test) -> Vec<Step> {
    let mut faults = Vec::new();
    for (position, family) in families.iter().enumerate() {
        let mut own = at_each_node(family, system, test);
        if own.is_empty() {
            own.extend(family.iter().map(|fault| (*fault).clone()));
        }
        // A short test reaches as many families and nodes as it can.
        let first = position % own.len().max(1);
        own.rotate_left(first);
        faults.extend(own.into_iter().enumerate());
    }
    faults.sort_by_key(|(round, _)| *round);
    let interval = system.spec().role_specs().filter_map(RoleSpec::check_interval).max().unwrap_or_default();
    // The nodes may send nothing between their checks. A restart has its effect without one.
    let least_ns = |fault: &PlannedFault| match fault.kind.processes {
        Processes::Untouched | Processes::Stopped => NOTICED_NS.max(interval.as_nanos() as u64 + NOTICED_NS / 2),
        _ => NOTICED_NS,
    };
    let step = |(_, fault): (usize, PlannedFault)| Step {
        gap_ns: 0,
        length_ns: (fault.end_ns - fault.start_ns).max(least_ns(&fault)),
        purpose: Purpose::Plain,
        is_required: test.pacing == Some(Pacing::Open),
        fault,
    };
    faults.into_iter().map(step).collect()
}

/// Aims one of the faults of a family at each node that can have it. Returns none if the family chooses its own nodes.
fn at_each_node(faults: &[&PlannedFault], system: &dyn System, test: &Test) -> Vec<PlannedFault> {
    let mut aimed = Vec::new();
    for (node, drawn) in test.node_names().into_iter().zip(faults.iter().cycle()) {
        if !drawn.kind.needs.starts_programs() && role::candidates(drawn, system, test).contains(&node) {
            aimed.extend(PlannedFault { aim: Aim::Named, nodes: vec![node], ..(*drawn).clone() }.checked(test));
        }
    }
    aimed
}

/// `members` are the nodes of which one may lead.
fn steps(faults: &[&PlannedFault], test: &Test, members: &[String], names_leader: bool, are_named: bool) -> Vec<Step> {
    let Some(family) = faults.first().map(|fault| fault.kind.family()) else { return Vec::new() };
    let wants_fail_over = members.len() > 1 && family.fails_over();
    let (turns, turn_ns) =
        if wants_fail_over && !names_leader { turns(family.name, test, members, are_named) } else { (Vec::new(), 0) };
    let actions: BTreeSet<_> = faults.iter().filter_map(|fault| fault.parameters.name(ACTION.name)).collect();
    let required = match test.pacing {
        Some(Pacing::Open) if !are_named => turns.len().max(1),
        Some(Pacing::Open) if wants_fail_over && names_leader => 2 * AT_LEADER.len(),
        Some(Pacing::Open) => (turns.len() + 2).max(actions.len()),
        _ => 0,
    };
    let step = |(position, drawn): (usize, &&PlannedFault)| {
        let idle_since = position.checked_sub(1).map_or(0, |before| faults[before].end_ns);
        let mut step = Step {
            fault: (*drawn).clone(),
            gap_ns: drawn.start_ns.saturating_sub(idle_since),
            length_ns: drawn.end_ns - drawn.start_ns,
            purpose: Purpose::Plain,
            is_required: position < required,
        };
        if let Some(node) = turns.get(position) {
            (step.fault.aim, step.fault.nodes) = (Aim::Named, vec![node.clone()]);
            (step.length_ns, step.purpose) = (turn_ns, Purpose::Turn);
        } else if wants_fail_over && names_leader && AT_LEADER.contains(&position) {
            step.fault.aim = if removes_leader(drawn) { drawn.aim } else { drawn.kind.aims.leader() };
            step.purpose = Purpose::FailOver;
        } else if test.can_hit_leader()
            && !members.is_empty()
            && names_leader
            && removes_leader(drawn)
            && !drawn.random.is_multiple_of(ONE_SHORT_IN)
        {
            step.purpose = Purpose::FailOver;
        }
        step
    };
    faults.iter().enumerate().map(step).collect()
}

fn removes_leader(fault: &PlannedFault) -> bool {
    (fault.kind.traits.fails_over || fault.kind.needs == Need::Power)
        && matches!(fault.aim, Aim::Nodes(Target::Leader) | Aim::Links(Shape::Leader | Shape::LeaderMinority))
}

/// Returns the nodes that a family hits in turn, and for how long, in ns. The nemeses of `all` or a swarm share the nodes.
/// There are no turns if they would take all of a fixed time limit without a fail-over for each nemesis.
fn turns(family: &str, test: &Test, members: &[String], are_named: bool) -> (Vec<String>, u64) {
    let families: Vec<&str> = Family::all_of(test).filter(|it| it.fails_over()).map(|it| it.name).collect();
    let (position, sharing) = match families.iter().position(|name| *name == family) {
        Some(position) if !are_named => (position, families.len()),
        _ => (0, 1),
    };
    let count = members.len().div_ceil(sharing);
    let nodes = members.iter().cycle().skip(position * count).take(count).cloned().collect();
    let (fail_over, gap) = (test.fail_over().as_nanos() as u64, test.nemesis_interval_ms * 1_000_000 / 2);
    // After the fail-over, clients have to work on both sides.
    let ample = fail_over + gap;
    if test.pacing == Some(Pacing::Open) {
        return (nodes, ample);
    }
    let each_family = test.time_limit_ms * 1_000_000 / families.len().max(1) as u64;
    if each_family < ample + 2 * gap {
        return (Vec::new(), 0);
    }
    (nodes, (each_family / count as u64).saturating_sub(gap * 3 / 2).clamp(fail_over + gap / 2, ample))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nemesis::plan;

    fn test(nemesis: &str, pacing: Pacing, time_limit_ms: u64) -> Test {
        Test {
            nemesis: vec![nemesis.to_owned()],
            pacing: Some(pacing),
            time_limit_ms,
            nemesis_interval_ms: 5000,
            fail_over_ms: Some(10_000),
            ..Test::example()
        }
    }

    fn steps_of(test: &Test, names_leader: bool) -> Vec<Step> {
        steps(&plan(test).iter().collect::<Vec<_>>(), test, &test.first_nodes(), names_leader, true)
    }

    #[test]
    fn most_faults_at_the_leader_wait_for_the_next_one_and_some_stay_short() {
        for nemesis in ["partition", "kill", "pause"] {
            let (mut long, mut short) = (0, 0);
            for seed in 0..100 {
                let steps = steps_of(&Test { seed, ..test(nemesis, Pacing::Open, 20_000) }, true);
                assert!(steps[0].purpose == Purpose::FailOver && steps[0].is_required);
                for step in steps.iter().filter(|step| step.is_required && removes_leader(&step.fault)) {
                    *if step.purpose == Purpose::FailOver { &mut long } else { &mut short } += 1;
                }
            }
            assert!(short > 0 && long > 2 * short, "{nemesis}: {long} long, {short} short");
        }
    }

    #[test]
    fn without_a_known_leader_each_node_has_a_turn_that_outlasts_a_fail_over() {
        let turns = |test: &Test| {
            let turns = steps_of(test, false).into_iter().filter(|step| step.purpose == Purpose::Turn);
            let checked = turns.inspect(|step| assert!(step.length_ns > 10_000_000_000));
            checked.flat_map(|step| step.fault.nodes).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(turns(&Test { nodes: 7, ..test("kill", Pacing::Open, 20_000) }), "n1 n2 n3 n4 n5 n6 n7");
        assert_eq!(turns(&test("partition", Pacing::Limited, 45_000)), "n1 n2 n3");
        assert_eq!(turns(&test("partition", Pacing::Limited, 10_000)), "", "no turn fits");
        assert_eq!(turns(&Test { nodes: 1, ..test("kill", Pacing::Open, 20_000) }), "");
        assert_eq!(turns(&test("delay", Pacing::Open, 20_000)), "");
    }
}
