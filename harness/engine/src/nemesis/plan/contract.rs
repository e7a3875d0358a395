//! The contract between a cluster and its disks: a good copy of every committed entry survives.
//!
//! A cluster that keeps its guarantees under this contract may break them beyond it, so a violation that a checker
//! finds there is not a bug. Faults therefore stay within the contract: they damage the data of no more nodes than the
//! cluster can lose, only in ways that a node can detect, and the data is restored at the end. If a test sets
//! `beyond_contract`, faults can damage the data of any number of nodes, and lost data is not restored.

use super::{Aim, Family, FaultKind, Need, PlannedFault, Target, Value};

/// Returns a phrase that says how a fault would break the contract in a cluster of `nodes` nodes, or `None` if it would
/// not.
pub(super) fn breach(planned: &PlannedFault, nodes: usize) -> Option<String> {
    let kind = planned.kind.name;
    if !is_at_rest(planned.kind) {
        return None;
    }
    let spare = nodes.saturating_sub(nodes / 2 + 1).max(1);
    let hit = match planned.aim {
        Aim::Nodes(Target::Majority) => spare + 1,
        Aim::Nodes(Target::All) => nodes,
        _ => planned.nodes.len(),
    };
    if hit > spare {
        return Some(format!("a {kind} of {hit} of {nodes} nodes leaves no good copy of what was committed"));
    }
    let (parameter, unnoticed) = planned.kind.traits.unnoticed?;
    let part = planned.parameters.word(parameter);
    unnoticed.contains(&part).then(|| format!("a {kind} of a log's {part} may go unnoticed"))
}

fn is_at_rest(kind: &FaultKind) -> bool {
    matches!(kind.needs, Need::DataFiles | Need::UnknownFiles)
}

/// Returns the kinds and targets of this family that can be drawn in addition if the contract does not hold.
pub(super) fn beyond(family: &Family) -> Vec<(&'static FaultKind, Aim)> {
    let kinds = family.kinds.iter().copied().filter(|kind| is_at_rest(kind));
    kinds.flat_map(|kind| [Target::Majority, Target::All].map(|target| (kind, Aim::Nodes(target)))).collect()
}

/// Lets a drawn fault beyond the contract do damage that a node may not detect, if its kind has such.
pub(super) fn hide_damage(fault: &mut PlannedFault) {
    if let (Aim::Nodes(Target::Majority | Target::All), Some((name, words))) = (fault.aim, fault.kind.traits.unnoticed)
    {
        fault.parameters.set(name, Value::Word(words[0]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{FAMILIES, plan},
        test::Test,
    };

    fn drawn(beyond_contract: bool) -> Vec<PlannedFault> {
        let nemesis = FAMILIES.iter().map(|family| family.name.to_owned()).collect();
        plan(&Test {
            nemesis,
            nodes: 5,
            beyond_contract,
            time_limit_ms: 600_000,
            nemesis_interval_ms: 500,
            ..Test::example()
        })
    }

    #[test]
    fn what_is_drawn_keeps_the_contract_unless_it_need_not() {
        let breaches = |plan: &[PlannedFault]| plan.iter().filter_map(|fault| breach(fault, 5)).collect::<Vec<_>>();
        assert_eq!(breaches(&drawn(false)), [""; 0]);
        let beyond = breaches(&drawn(true));
        for phrase in ["a wipe of 3 of 5 nodes", "a wipe of 5 of 5 nodes", "a bit-flip of 3", "a truncate of 5"] {
            assert!(beyond.iter().any(|breach| breach.starts_with(phrase)), "{phrase}: {beyond:?}");
        }
    }

    #[test]
    fn damage_that_goes_unnoticed_or_hits_too_many_is_a_breach() {
        let plan = drawn(true);
        let unnoticed =
            plan.iter().find(|fault| fault.kind.name == "bit-flip" && fault.parameters.word("file") == "records");
        let unnoticed = unnoticed.expect("some are drawn");
        let of = |nodes: &[&str], planned: &PlannedFault| {
            let nodes = nodes.iter().map(|node| (*node).to_owned()).collect();
            breach(&PlannedFault { nodes, aim: Aim::Named, ..planned.clone() }, 3)
        };
        assert!(of(&["n1"], unnoticed).is_some_and(|breach| breach.contains("unnoticed")));
        let wipe = plan.iter().find(|fault| fault.kind.name == "wipe").expect("some are drawn");
        assert_eq!(of(&["n1"], wipe), None);
        let two = of(&["n1", "n2"], wipe);
        assert_eq!(two.as_deref(), Some("a wipe of 2 of 3 nodes leaves no good copy of what was committed"));
    }
}
