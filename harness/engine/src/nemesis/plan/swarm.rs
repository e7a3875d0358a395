//! Swarm testing (Groce and others, "Swarm Testing", ISSTA 2012). A run with every kind of fault has few of each, and
//! some faults hide the effects of others. Each run therefore draws which families it has, and the settings of their
//! faults. Many runs together cover everything.

use super::{Aim, Family, FaultKind, Parameters};
use crate::seed;
use rand::RngExt;

/// The highest number of times that a combination of kind and target can occur in a deck.
const COPIES_MAX: usize = 3;

/// Draws the families of a run from those that the system can have. Each is included with probability 1/2, and there is
/// always at least one.
pub fn swarm(seed: u64, families: Vec<&'static Family>) -> Vec<&'static Family> {
    let mut rng = seed::rng(seed, "swarm/families");
    let always = rng.random_range(0..families.len());
    let drawn = families.into_iter().enumerate().filter(|(position, _)| rng.random::<bool>() || *position == always);
    drawn.map(|(_, family)| family).collect()
}

/// The settings that the faults of a family keep throughout a run.
pub(super) struct FamilySettings {
    seed: u64,
    intensity: f64,
    /// The factor by which the interval between faults is multiplied, from 0.5 to 2.
    pub pace: f64,
    /// The combinations of kind and target to draw from. Those that are to be drawn more often occur several times.
    pub deck: Vec<(&'static FaultKind, Aim)>,
}

impl FamilySettings {
    pub fn new(seed: u64, family: &'static Family, intensity: f64) -> FamilySettings {
        let mut rng = seed::rng(seed, &format!("swarm/{}", family.name));
        let pace = 2.0_f64.powf(rng.random_range(-1.0..1.0));
        let all = family.deck();
        let mut deck = Vec::new();
        for card in &all {
            deck.extend(std::iter::repeat_n(*card, rng.random_range(0..=COPIES_MAX)));
        }
        FamilySettings { seed, intensity, pace, deck: if deck.is_empty() { all } else { deck } }
    }

    /// Returns the parameters of a kind, which are the same for all of its faults in a run.
    pub fn parameters(&self, kind: &FaultKind) -> Parameters {
        let random = seed::derive(self.seed, &format!("swarm/parameters/{}", kind.name));
        Parameters::draw(kind.parameters, random, self.intensity)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        nemesis::{PlannedFault, plan, usual_families},
        test::Test,
    };
    use std::collections::BTreeSet;

    fn drawn(seed: u64) -> Vec<&'static Family> {
        swarm(seed, usual_families().collect())
    }

    fn test(seed: u64) -> Test {
        let nemesis = drawn(seed).iter().map(|family| family.name.to_owned()).collect();
        Test { seed, swarm: true, nemesis, time_limit_ms: 60_000, ..Test::example() }
    }

    #[test]
    fn runs_differ_in_what_there_is_and_together_have_everything() {
        let runs: Vec<BTreeSet<&str>> =
            (0..200).map(|seed| drawn(seed).iter().map(|family| family.name).collect()).collect();
        assert!(runs.iter().all(|families| !families.is_empty()));
        for family in usual_families() {
            let count = runs.iter().filter(|families| families.contains(family.name)).count();
            assert!((70..=150).contains(&count), "{} is in {count} of 200 runs", family.name);
        }
        assert_eq!(runs[0], drawn(0).iter().map(|family| family.name).collect());
    }

    #[test]
    fn within_a_run_a_kind_keeps_its_parameters_and_runs_differ() {
        let losses = |seed| {
            let plan: Vec<PlannedFault> = plan(&test(seed));
            plan.into_iter().filter(|fault| fault.kind.name == "loss").collect::<Vec<_>>()
        };
        let runs: Vec<Vec<PlannedFault>> = (0..40).map(losses).filter(|losses| !losses.is_empty()).collect();
        assert!(runs.iter().flatten().count() > 500);
        for losses in &runs {
            assert!(losses.iter().all(|loss| loss.parameters == losses[0].parameters));
        }
        assert!(runs.windows(2).any(|pair| pair[0][0].parameters != pair[1][0].parameters));
        assert!(runs.windows(2).any(|pair| pair[0].len() > pair[1].len() * 3 / 2), "some have many, some few");
        assert_eq!(losses(3), losses(3));
    }
}
