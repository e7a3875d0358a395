//! The variants of a system in a search. Each has its own settings, workloads and faults.

use super::{space::Space, state::State};
use plan::{Planner, TestOptions};
use std::time::Duration;

pub struct Variants {
    /// At least one. A system without variants has exactly one.
    pub spaces: Vec<Space>,
    /// The variants that the options do not fit, each with the reason.
    pub left_out: Vec<(String, String)>,
}

impl Variants {
    /// # Errors
    /// If the options fit no variant.
    pub fn new(mut given: TestOptions) -> Result<Variants, String> {
        let planner = Planner::new(&TestOptions { schedule: None, ..given.clone() })?;
        let names = planner.defaults.choices(planner.settings().variant.as_deref());
        if names.is_empty() {
            return Ok(Variants { spaces: vec![Space::new(given)?], left_out: Vec::new() });
        }
        let (mut spaces, mut left_out) = (Vec::new(), Vec::new());
        for name in names {
            match Space::new(TestOptions { variant: Some(name.clone()), ..given.clone() }) {
                Ok(space) => {
                    given.seed = Some(space.usual.seed);
                    spaces.push(space);
                }
                Err(error) => left_out.push((name, error)),
            }
        }
        if spaces.is_empty() { Err(left_out.swap_remove(0).1) } else { Ok(Variants { spaces, left_out }) }
    }

    /// Returns the variant whose fail-over is measured.
    pub fn first(&self) -> &Space {
        self.spaces.iter().find(|space| space.measures_fail_over()).unwrap_or(&self.spaces[0])
    }

    /// Returns the variants in the order in which they are due: the least tried one first. Among equals, the slices of
    /// a search begin as far apart as they can.
    pub fn due(&self, state: &State) -> Vec<&Space> {
        let count = self.spaces.len();
        let ahead = state.slice.map_or(0, |slice| (slice.number - 1).saturating_mul(count) / slice.of.min(count));
        let mut due = Vec::from_iter(&self.spaces);
        due.rotate_left((state.seed.wrapping_add(ahead as u64) % count as u64) as usize);
        due.sort_by_key(|space| space.usual.variant.as_ref().and_then(|name| state.turns.get(name)).unwrap_or(&0));
        due
    }

    /// Returns the time for which clients work in the shortest trial that can be drawn.
    pub fn shortest_trial(&self) -> Duration {
        self.spaces.iter().map(Space::shortest_trial).min().unwrap_or_default()
    }

    /// Returns the time for which clients work in the two trials that measure the system.
    ///
    /// # Errors
    /// If an option does not fit these trials.
    pub fn learning(&self) -> Result<Duration, String> {
        let trials = [self.first().fail_over_trial(0)?, self.first().rate_trial(0)?];
        Ok(trials.iter().map(|trial| Duration::from_millis(trial.test.time_limit_ms)).sum())
    }
}

#[cfg(test)]
mod tests {
    use super::{super::state::Profile, *};
    use harness::search::Moments;
    use plan;
    use std::collections::BTreeSet;

    fn variants(options: &str) -> Result<Variants, String> {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("system.toml");
        let text = "node = { command = ['a'], ready = 'tcp:1', fail_over = '2s' }\n\
                    client = { command = ['b'], operations = ['read', 'write', 'add', 'txn'] }\n\
                    [variants]\n\
                    alone.test = { nodes = 1, rate = 9, workload = 'set', nemesis = 'pause' }\n\
                    cluster = {}\n\
                    weak.test.consistency = 'read-committed'";
        std::fs::write(&file, text).expect("a file");
        let variants = Variants::new(TestOptions::parse(&format!("--system {} {options}", file.display()))?);
        // Each draw reads the file again.
        let variants = variants.inspect(|variants| (0..60).for_each(|seed| check(variants, seed)));
        folder.close().expect("it is removed");
        variants
    }

    fn check(variants: &Variants, seed: u64) {
        let (space, moments) = (variants.due(&State::new(String::new(), seed))[0], &mut Moments::default());
        let trial = space.draw((seed, 0, Duration::ZERO), Duration::MAX, &Profile::example(), &[], moments);
        let trial = trial.expect("a trial");
        let (test, nemeses) = (&trial.test, plan::families(&trial.faults));
        assert_eq!(test.variant, space.usual.variant);
        if test.variant.as_deref() == Some("alone") {
            assert_eq!((test.nodes, test.rate), (1, Some(9.0)));
            assert!(nemeses.iter().all(|name| name == "pause"), "{nemeses:?}");
        } else {
            assert!(test.nodes >= 3);
        }
    }

    #[test]
    fn the_settings_of_each_variant_hold_in_its_trials() {
        let all = variants("").expect("variants");
        let names = BTreeSet::from_iter(all.spaces.iter().filter_map(|space| space.usual.variant.as_deref()));
        assert_eq!(names, ["alone", "cluster", "weak"].into());
        assert_eq!(all.spaces[0].workloads, ["set"]);
        assert_eq!(all.first().usual.variant.as_deref(), Some("cluster"));
        assert_eq!(variants("--variant alone").expect("a variant").spaces.len(), 1);
    }

    #[test]
    fn the_least_tried_variant_is_next_and_slices_begin_at_different_ones() {
        let all = variants("").expect("variants");
        let next = |state: State| all.due(&state)[0].usual.variant.clone().expect("a name");
        for seed in 0..3 {
            let turns = [("alone".to_owned(), 2), ("cluster".to_owned(), 1)].into();
            assert_eq!(next(State { turns, seed, ..State::default() }), "weak");
        }
        for (of, different) in [(2, 2), (3, 3), (20, 3)] {
            let slices = (1..=of.min(3)).map(|number| format!("{number}/{of}").parse().ok());
            let firsts = BTreeSet::from_iter(slices.map(|slice| next(State { slice, ..State::default() })));
            assert_eq!(firsts.len(), different);
        }
    }

    #[test]
    fn a_variant_that_the_options_do_not_fit_is_left_out_with_the_reason() {
        let some = variants("--workload register").expect("variants");
        assert!(matches!(&some.left_out[..], [(name, why)] if name == "weak" && why.contains("read-committed")));
        assert!(variants("--workload register --variant weak").is_err());
    }
}
