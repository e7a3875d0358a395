//! The families of faults, which `--nemesis` selects by name.

use super::{Aim, FAMILIES, FaultKind, Need, plan::role::PROCESS};
use crate::{
    history::Fault,
    test::{Equipment, Test},
};
use std::collections::BTreeSet;

/// A group of kinds of faults that affect the same part of the system.
#[derive(Debug)]
pub struct Family {
    /// The name on the command line.
    pub name: &'static str,
    /// The effect of the faults, in one sentence.
    pub summary: &'static str,
    pub kinds: &'static [&'static FaultKind],
}

/// Returns the families of `all`, from which `swarm` draws. Upgrades are not among them, because they need a program that
/// only the user can name. Neither is damage that a correct system may not notice, nor a fault that only a simulation has, nor mere load,
/// nor one that needs HTTP or Kafka.
pub fn usual_families() -> impl Iterator<Item = &'static Family> {
    FAMILIES.iter().filter(|family| family.kinds[0].traits.answer.is_none()).filter(|family| {
        ![Need::NewProgram, Need::UnknownFiles, Need::Simulator, Need::SimulatedTcp, Need::Rate]
            .iter()
            .any(|need| family.needs(*need))
    })
}

/// Returns whether all [`usual_families`] are among these names. In that case, the user did not name each one, so it
/// need not be tested individually.
pub fn are_all(names: &[String]) -> bool {
    // Whitewater's own nodes can have all others.
    let are_for_others =
        |family: &&Family| family.kinds.iter().all(|kind| matches!(kind.needs, Need::ServedDisk | Need::Actions));
    usual_families().filter(|family| !are_for_others(family)).all(|family| names.iter().any(|name| name == family.name))
}

/// Returns the families whose faults can hit a single process of a node.
pub fn aiming_at_processes() -> impl Iterator<Item = &'static Family> {
    FAMILIES.iter().filter(|family| family.kinds.iter().any(|kind| kind.parameters.contains(&PROCESS)))
}

/// Returns what the cluster of a test needs for its nemeses.
pub fn equipment(test: &Test) -> BTreeSet<Equipment> {
    Family::all_of(test).flat_map(|family| family.kinds).filter_map(|kind| kind.needs.equipment()).collect()
}

/// Returns a sentence for each thing that the faults of a run have not tested.
pub(crate) fn gaps(faults: &[Fault], nodes: &[String]) -> impl Iterator<Item = String> {
    let gaps = FAMILIES.iter().rev().filter_map(|family| family.kinds.iter().find_map(|kind| kind.traits.gaps));
    gaps.flat_map(|gaps| gaps(faults, nodes))
}

/// Returns the warnings of all nemeses about the faults of a run.
pub(crate) fn warnings(faults: &[Fault]) -> impl Iterator<Item = String> {
    FAMILIES.iter().filter_map(|family| family.kinds.iter().find_map(|kind| kind.traits.warning)?(faults))
}

impl Family {
    /// Creates the family of a single kind, with the name and summary of that kind. Families of several kinds have
    /// their own name and summary.
    pub(super) const fn of(kind: &'static [&'static FaultKind; 1]) -> Family {
        Family { name: kind[0].name, summary: kind[0].summary, kinds: kind }
    }

    pub fn find(name: &str) -> Option<&'static Family> {
        FAMILIES.iter().find(|family| family.name == name)
    }

    /// Returns the nemeses of a test.
    pub(crate) fn all_of(test: &Test) -> impl Iterator<Item = &'static Family> {
        FAMILIES.iter().filter(|family| test.nemesis.iter().any(|name| name == family.name))
    }

    /// Returns whether one of the kinds has this requirement.
    pub fn needs(&self, need: Need) -> bool {
        self.kinds.iter().any(|kind| kind.needs == need)
    }

    pub fn uses(&self, equipment: Equipment) -> bool {
        self.kinds.iter().any(|kind| kind.needs.equipment() == Some(equipment))
    }

    pub(crate) fn fails_over(&self) -> bool {
        self.kinds.iter().any(|kind| kind.traits.fails_over)
    }

    /// Returns every kind with every target at which it can be aimed. Faults are drawn from shuffled copies of this
    /// list, so in a long run each entry comes up as often as it is listed. The leader is listed more often than a
    /// majority, because many bugs appear only in elections.
    pub(super) fn deck(&self) -> Vec<(&'static FaultKind, Aim)> {
        let aimed = |kind: &'static FaultKind| kind.aims.deck().into_iter().map(move |aim| (kind, aim));
        self.kinds.iter().flat_map(|kind| aimed(kind)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nemesis::{Domain, Purpose, ScheduledFault, Variation};

    fn kinds() -> impl Iterator<Item = &'static FaultKind> {
        FAMILIES.iter().flat_map(|family| family.kinds.iter().copied())
    }

    #[test]
    fn names_are_unique_and_a_family_of_one_kind_bears_its_name() {
        let names: BTreeSet<&str> = kinds().map(|kind| kind.name).collect();
        assert_eq!(names.len(), kinds().count());
        for family in FAMILIES {
            let is_namesake = family.kinds.iter().any(|kind| kind.name == family.name);
            assert_eq!(is_namesake, family.kinds.len() == 1, "{}", family.name);
            assert!(family.kinds.iter().all(|kind| kind.family().name == family.name));
        }
    }

    #[test]
    fn a_search_draws_every_kind_and_varies_only_parameters_that_fit() {
        for kind in kinds() {
            assert!(Purpose::Any.weight(kind) > 0.0, "{kind:?} has no weight for `Any`");
            let first = kind.family().kinds[0].traits;
            assert_eq!((kind.traits.cause, kind.traits.may_act_as), (first.cause, first.may_act_as), "{kind:?}");
            let Some((name, variation)) = kind.traits.varies else { continue };
            let allowed = kind.parameters.iter().find(|it| it.name == name).expect("a parameter").allowed;
            let fits = match variation {
                Variation::Delay | Variation::Spread => matches!(allowed, Domain::Time(..)),
                Variation::Countdown => matches!(allowed, Domain::Count(0, 3..)),
                Variation::Share => allowed == Domain::Number(0.0, 1.0),
                Variation::Word => matches!(allowed, Domain::Words(_)),
            };
            assert!(fits, "{kind:?}: {name}");
        }
    }

    #[test]
    fn a_test_of_an_earlier_version_has_the_equipment_that_its_nemeses_need() {
        use Equipment::*;
        for name in "kill power disk file-crash file-damage clock clients membership".split(' ') {
            let earlier = Test { nemesis: vec![name.to_owned()], ..Test::example() };
            let assumed =
                [Disks, Clocks, ClientProxies, SpareNode].into_iter().filter(|equipment| earlier.has(*equipment));
            assert_eq!(BTreeSet::from_iter(assumed), equipment(&earlier), "{name}");
        }
    }

    #[test]
    fn every_kind_is_documented_and_its_parameters_are_no_fields_of_a_fault() {
        for kind in kinds() {
            assert!(
                !kind.summary.is_empty() && !kind.needs.summary().is_empty() && !kind.aims.deck().is_empty(),
                "{kind:?}"
            );
            for parameter in kind.parameters {
                assert!(!parameter.summary.is_empty());
                assert!(!ScheduledFault::FIELDS.contains(&parameter.name), "{kind:?}: {}", parameter.name);
                let is_within = match (parameter.allowed, parameter.drawn) {
                    (Domain::Time(least, most), Domain::Time(mild, severe)) => {
                        least <= mild.min(severe) && mild.max(severe) <= most
                    }
                    (Domain::Number(least, most), Domain::Number(mild, severe)) => {
                        least <= mild.min(severe) && mild.max(severe) <= most
                    }
                    (Domain::Count(least, most), Domain::Count(mild, severe)) => {
                        least <= mild.min(severe) && mild.max(severe) <= most
                    }
                    (Domain::Words(all), Domain::Words(some)) => some.iter().all(|word| all.contains(word)),
                    (Domain::Files, Domain::Files) | (Domain::Name, Domain::Name) => true,
                    _ => false,
                };
                assert!(is_within, "{kind:?}: what is drawn of {} is allowed", parameter.name);
            }
        }
    }
}
