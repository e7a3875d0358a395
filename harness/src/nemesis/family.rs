//! The families of faults, which `--nemesis` selects by name. [`FAMILIES`] is the only table that lists the kinds of
//! faults. Everything else about a kind is in its own file.

use super::{
    Aim, FaultKind, Need,
    faults::{
        action, at_rest, clients, clock, corrupt, crash, delay, disk, duplicate, file_crash, file_damage, flap, kill,
        loss, membership, partition, pause, power, rate, reorder, reset, restart, starve, upgrade,
    },
};

/// A group of kinds of faults that affect the same part of the system.
#[derive(Debug)]
pub struct Family {
    /// The name on the command line.
    pub name: &'static str,
    /// The effect of the faults, in one sentence.
    pub summary: &'static str,
    pub kinds: &'static [&'static FaultKind],
}

pub static FAMILIES: &[Family] = &[
    Family::of(&[&partition::PARTITION]),
    Family::of(&[&kill::KILL]),
    Family::of(&[&pause::PAUSE]),
    Family {
        name: "restart",
        summary: "restart nodes one after the other, or the same nodes again and again",
        kinds: &[&restart::ROLLING, &restart::CRASH_LOOP],
    },
    Family::of(&[&upgrade::UPGRADE]),
    Family::of(&[&starve::STARVE]),
    Family::of(&[&delay::DELAY]),
    Family::of(&[&loss::LOSS]),
    Family::of(&[&duplicate::DUPLICATE]),
    Family::of(&[&reorder::REORDER]),
    Family::of(&[&corrupt::CORRUPT]),
    Family::of(&[&rate::RATE]),
    Family::of(&[&reset::RESET]),
    Family::of(&[&flap::FLAP]),
    Family::of(&[&clients::CLIENTS]),
    Family {
        name: crate::test::MEMBERSHIP,
        summary: "add, remove and replace nodes, and transfer the leadership",
        kinds: &membership::KINDS,
    },
    Family::of(&[&action::ACTION]),
    Family {
        name: "clock",
        summary: "the clocks of nodes jump, drift, strobe or stand still",
        kinds: &[&clock::JUMP, &clock::DRIFT, &clock::STROBE, &clock::FREEZE],
    },
    Family {
        name: "power",
        summary: "cut the power of nodes; data that was not synced is lost: all of it, the last part, or random parts",
        kinds: &[&power::WHOLE, &power::TORN, &power::SUBSET],
    },
    Family::of(&[&crash::CRASH]),
    Family {
        name: "file-crash",
        summary: "kill nodes just before they sync or rename a file",
        kinds: &[&file_crash::BEFORE_SYNC, &file_crash::BEFORE_RENAME],
    },
    Family {
        name: "file-damage",
        summary: "damage a file of nodes while they are down; they may not notice it",
        kinds: &[&file_damage::FLIP, &file_damage::CUT],
    },
    Family {
        name: "disk",
        summary: "the disks of nodes are slow, fail, are full, or damage what is stored",
        kinds: &[
            &disk::SLOW_SYNC,
            &disk::FAIL_SYNC,
            &disk::FULL,
            &at_rest::BIT_FLIP,
            &at_rest::TRUNCATE,
            &at_rest::WIPE,
        ],
    },
];

/// Returns the families of `all`, from which `swarm` draws. Upgrades are not among them, because they need a program that
/// only the user can name. Neither is damage that a correct system may not notice.
pub fn usual_families() -> impl Iterator<Item = &'static Family> {
    let is_special = |kind: &FaultKind| matches!(kind.needs, Need::NewProgram | Need::UnknownFiles);
    FAMILIES.iter().filter(move |family| !family.kinds.iter().any(|kind| is_special(kind)))
}

/// Returns whether all [`usual_families`] are among these names. In that case, the user did not name each one, so it
/// need not be tested individually.
pub fn are_all(names: &[String]) -> bool {
    // Whitewater's own nodes can have all others.
    let are_for_others =
        |family: &&Family| family.kinds.iter().all(|kind| matches!(kind.needs, Need::ServedDisk | Need::Actions));
    usual_families().filter(|family| !are_for_others(family)).all(|family| names.iter().any(|name| name == family.name))
}

impl Family {
    /// Creates the family of a single kind, with the name and summary of that kind. Families of several kinds have
    /// their own name and summary.
    const fn of(kind: &'static [&'static FaultKind; 1]) -> Family {
        Family { name: kind[0].name, summary: kind[0].summary, kinds: kind }
    }

    pub fn find(name: &str) -> Option<&'static Family> {
        FAMILIES.iter().find(|family| family.name == name)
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
    use crate::nemesis::{Domain, ScheduledFault};
    use std::collections::BTreeSet;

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
