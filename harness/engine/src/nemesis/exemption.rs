//! The faults that must not hit a role. A fault of links hits both of their ends.

use super::{FAMILIES, FaultKind, Need, PlannedFault, plan::role::ROLE};
use crate::{
    history::{Link, Processes},
    system::{RoleSpec, System},
    test::Test,
    words::role_name,
};
use std::collections::BTreeMap;

/// The word for all faults in [`RoleSpec::exempt`].
pub const ALL_FAULTS: &str = "all";

type IsMember = fn(&FaultKind) -> bool;

/// The words for several nemeses.
const GROUPS: [(&str, IsMember); 5] = [
    (ALL_FAULTS, |_| true),
    ("network", is_of_network),
    ("crashes", |kind| ends_processes(kind) && !kind.traits.is_graceful),
    ("shutdowns", |kind| kind.traits.is_graceful),
    ("pauses", |kind| matches!(kind.processes, Processes::Stopped | Processes::Held) && !is_of_network(kind)),
];

fn is_of_network(kind: &FaultKind) -> bool {
    matches!(kind.needs, Need::Links | Need::ClientLinks | Need::SimulatedTcp) || kind.traits.answer.is_some()
}

fn ends_processes(kind: &FaultKind) -> bool {
    matches!(kind.processes, Processes::Killed | Processes::Restarted | Processes::Replaced | Processes::MayEnd)
}

/// Returns the words that [`RoleSpec::exempt`] may have. Mere load hits no node.
pub fn exemption_words() -> Vec<&'static str> {
    let nemeses = FAMILIES.iter().filter(|family| !family.needs(Need::Rate)).map(|family| family.name);
    GROUPS.iter().map(|(name, _)| *name).chain(nemeses).collect()
}

impl FaultKind {
    #[doc(hidden)]
    pub fn spares(&self, role: &RoleSpec) -> bool {
        self.is_among(&role.exempt)
    }

    fn is_among(&self, words: &[String]) -> bool {
        let is_meant = |word: &String| {
            word == self.family().name || GROUPS.iter().any(|(group, is_member)| word == group && is_member(self))
        };
        self.needs != Need::Rate && words.iter().any(is_meant)
    }
}

/// The nodes of a test whose roles are exempt from any fault.
#[derive(Default)]
pub struct Exemptions(BTreeMap<String, Vec<String>>);

impl Exemptions {
    pub fn of(system: &dyn System, test: &Test) -> Exemptions {
        let mut nodes = BTreeMap::new();
        if system.spec().has_exemptions() {
            for node in [test.node_names(), test.spare_names()].concat() {
                let exempt = &system.spec().role(Some(test.role_name(&node))).exempt;
                if !exempt.is_empty() {
                    nodes.insert(node, exempt.clone());
                }
            }
        }
        Exemptions(nodes)
    }

    pub fn covers(&self, node: &str, kind: &FaultKind) -> bool {
        self.0.get(node).is_some_and(|words| kind.is_among(words))
    }

    pub fn covers_link(&self, link: &Link, kind: &FaultKind) -> bool {
        self.covers(&link.from, kind) || self.covers(&link.to, kind)
    }

    pub(super) fn covers_any(&self, kind: &FaultKind) -> bool {
        self.0.values().any(|words| kind.is_among(words))
    }

    /// Returns those of these nodes that a kind of fault may hit.
    pub fn open_to(&self, kind: &FaultKind, mut nodes: Vec<String>) -> Vec<String> {
        nodes.retain(|node| !self.covers(node, kind));
        nodes
    }

    /// Returns a sentence if a fault names an exempt node or role.
    pub(super) fn refusal(&self, fault: &PlannedFault, test: &Test) -> Option<String> {
        let mut named = fault.nodes.clone();
        named.extend(fault.links.iter().flat_map(|link| [link.from.clone(), link.to.clone()]));
        named.extend(fault.parameters.name(ROLE.name).and_then(|role| test.nodes_of(role)).unwrap_or_default());
        let node = named.iter().find(|node| self.covers(node, fault.kind))?;
        Some(format!(
            "the fault `{}` aims at {node}, but {} is exempt from it; choose another target, or change `exempt`",
            fault.kind.full_name(),
            role_name(test.role_name(node))
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nemesis::Family;

    fn covers(word: &str, nemesis: &str) -> bool {
        Family::find(nemesis).expect("a nemesis").kinds.iter().all(|kind| kind.is_among(&[word.to_owned()]))
    }

    #[test]
    fn a_word_covers_its_nemesis_or_its_group_and_no_other() {
        for (word, covered, others) in [
            ("kill", "kill", "stop restart power"),
            ("crashes", "kill restart power file-crash file-damage", "stop upgrade pause partition clock"),
            ("shutdowns", "stop upgrade", "kill restart"),
            ("pauses", "pause starve preempt", "message kill"),
            ("network", "partition delay reset clients message answer", "pause clock"),
            ("all", "kill partition clock action", "burst"),
        ] {
            assert!(covered.split(' ').all(|nemesis| covers(word, nemesis)), "{word}");
            assert!(!others.split(' ').any(|nemesis| covers(word, nemesis)), "{word}");
        }
    }

    #[test]
    fn no_group_has_the_name_of_a_nemesis() {
        assert!(GROUPS.iter().all(|(name, _)| Family::find(name).is_none()));
    }
}
