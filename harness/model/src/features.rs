//! Features: ways to use a system that leave the meaning of its operations the same, such as a form of a statement.
//!
//! Each run has a few of them, as in swarm testing, because one feature may hide the bug of another one.
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use crate::nearest::find_named;
use rand::{RngExt, rngs::Xoshiro256PlusPlus, seq::SliceRandom};
use std::{collections::BTreeMap, ops::RangeInclusive, time::Duration};

/// The value of `--features` for a run without any.
pub const NONE: &str = "none";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Feature {
    pub name: &'static str,
    pub group: Group,
    pub not_with: &'static [String],
    /// The time for which its run may go on after the load. If it is alone, too, that run needs all CPUs.
    pub time_after_load: Option<Duration>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    pub name: &'static str,
    /// The number of its features that a run draws.
    pub per_run: RangeInclusive<usize>,
}

impl Feature {
    pub fn new(name: &'static str, group: Group) -> Feature {
        Feature { name, group, not_with: &[], time_after_load: None }
    }

    fn excludes(&self, other: &Feature) -> bool {
        self.not_with.iter().any(|name| name == other.name) || other.not_with.iter().any(|name| name == self.name)
    }

    /// Returns whether no run draws it. A search gives it trials of its own.
    pub fn is_alone(&self) -> bool {
        *self.group.per_run.end() == 0
    }

    pub fn can_be_drawn_with(&self, other: &Feature) -> bool {
        !(self.excludes(other) || self.is_alone() || other.is_alone())
            && (self.group != other.group || *self.group.per_run.end() > 1)
    }
}

/// Returns the names of some of these features, in alphabetical order.
pub fn draw(offered: &[Feature], rng: &mut Xoshiro256PlusPlus) -> Vec<String> {
    let mut shuffled = Vec::from_iter(offered.iter().filter(|feature| !feature.is_alone()));
    shuffled.shuffle(rng);
    let mut places = BTreeMap::new();
    let mut drawn = Vec::<&Feature>::new();
    for feature in shuffled {
        let left = places.entry(feature.group.name).or_insert_with(|| rng.random_range(feature.group.per_run.clone()));
        if *left > 0 && !drawn.iter().any(|other| other.excludes(feature)) {
            *left -= 1;
            drawn.push(feature);
        }
    }
    sorted_names(&drawn)
}

/// Checks the names that a user has given, and returns them in alphabetical order.
pub fn named(offered: &[Feature], names: &[String]) -> Result<Vec<String>, String> {
    let mut found = Vec::<&Feature>::new();
    for name in names.iter().map(|name| name.trim()).filter(|name| *name != NONE) {
        if offered.is_empty() {
            return Err("only a system whose [client] speaks SQL or the protocol of Kafka has features".to_owned());
        }
        let feature = find_named("feature of this system and variant", name, offered, |feature| feature.name)?;
        if let Some(other) = found.iter().find(|other| other.excludes(feature)) {
            return Err(format!("{name} cannot be combined with {}", other.name));
        }
        found.push(feature);
    }
    match found.first() {
        Some(other) if names.iter().any(|name| name.trim() == NONE) => {
            Err(format!("{NONE} cannot be combined with {}", other.name))
        }
        _ => Ok(sorted_names(&found)),
    }
}

fn sorted_names(features: &[&Feature]) -> Vec<String> {
    let mut names = Vec::from_iter(features.iter().map(|feature| feature.name.to_owned()));
    names.sort();
    names.dedup();
    names
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seed;
    use std::collections::BTreeSet;

    #[test]
    fn features_that_exclude_each_other_are_neither_drawn_nor_accepted() {
        let feature =
            |name, not_with| Feature { not_with, ..Feature::new(name, Group { name: "all", per_run: 1..=2 }) };
        let offered = [feature("a", &*vec!["b".to_owned()].leak()), feature("b", &[]), feature("c", &[])];
        let drawn = BTreeSet::from_iter((0..100).map(|seed| draw(&offered, &mut seed::rng(seed, "")).concat()));
        assert!(drawn.iter().eq(["a", "ac", "b", "bc", "c"]));
        let chosen = |names: [&str; 2]| named(&offered, &names.map(str::to_owned));
        assert_eq!(chosen(["c", " a"]).unwrap(), ["a", "c"]);
        assert_eq!(chosen(["a", "b"]).unwrap_err(), "b cannot be combined with a");
        assert_eq!(chosen(["none", "c"]).unwrap_err(), "none cannot be combined with c");
    }
}
