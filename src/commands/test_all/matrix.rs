//! The matrix of tests: seeds × workloads × nemeses.

use crate::cli::TestAllOptions;
use harness::{
    nemesis::{Family, suitable},
    runner::offered,
    series::Proposal,
    system::System,
};
use plan::{Planner, TestOptions, promise, registry};
use reports::text::plural;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::{fmt, str::FromStr, time::Duration};

/// A part of the matrix: every `of`-th test, starting with the test `number`. Written as `2/5` or `slice:2/5`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slice {
    pub number: usize,
    pub of: usize,
}

impl Slice {
    /// Returns the tests of this slice.
    ///
    /// # Errors
    /// If there are none.
    pub fn select<T>(self, tests: Vec<T>) -> Result<Vec<T>, String> {
        if self.number > tests.len() {
            let tests = plural(tests.len() as u64, "test is", "tests are");
            return Err(format!("--slice {self} is empty: only {tests} planned"));
        }
        Ok(tests.into_iter().skip(self.number - 1).step_by(self.of).collect())
    }
}

impl fmt::Display for Slice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

impl Serialize for Slice {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Slice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Slice, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

impl FromStr for Slice {
    type Err = String;

    fn from_str(text: &str) -> Result<Slice, String> {
        let parts = text.strip_prefix("slice:").unwrap_or(text).split_once('/');
        let numbers = parts.and_then(|(number, of)| Some((number.parse().ok()?, of.parse().ok()?)));
        match numbers {
            Some((number, of)) if (1..=of).contains(&number) => Ok(Slice { number, of }),
            _ => Err(format!("`{text}` is not a part such as 1/3, the first of three")),
        }
    }
}

/// Returns all tests, at least one. All workloads and nemeses are tested with one seed before the
/// next seed begins. So an interrupted command has tested some of everything, and the slices are similar.
///
/// # Errors
/// If an option is invalid. The error is a sentence that names the option and the nearest valid choice.
pub fn matrix(options: &TestAllOptions) -> Result<Vec<Proposal>, String> {
    let planner = Planner::new(&TestOptions { workload: None, nemesis: None, ..options.test.clone() })?;
    let any = planner.test(&TestOptions { workload: any_workload(&options.test), ..TestOptions::default() })?;
    // Without a choice, everything is tested that the system can have.
    let workloads = match &options.test.workload {
        Some(names) => names.split(',').map(str::to_owned).collect(),
        None => keeping(any.consistency.as_deref(), workloads_of(&*planner.system))?,
    };
    let nemeses = match (&options.test.schedule, &options.test.nemesis) {
        (Some(_), _) => vec![None],
        (None, Some(names)) => names.iter().cloned().map(Some).collect(),
        (None, None) => nemeses_of(&*planner.system).into_iter().map(Some).collect(),
    };
    let mut cells = Vec::new();
    for seed in (0..u64::from(options.times)).map(|number| any.seed.wrapping_add(number)) {
        for workload in &workloads {
            for nemesis in &nemeses {
                let (test, faults) = planner.plan(&TestOptions {
                    seed: Some(seed),
                    workload: Some(workload.clone()),
                    nemesis: nemesis.as_ref().map(|names| names.split('+').map(str::to_owned).collect()),
                    ..TestOptions::default()
                })?;
                let nemesis = nemesis.clone().unwrap_or_else(|| "schedule".to_owned());
                cells.push(Proposal { label: format!("{nemesis}, {}", test.workload), nemesis, test, faults });
            }
        }
    }
    Ok(cells)
}

/// Returns a workload of the matrix, or `None` for the default one. A promise may not fit the default.
fn any_workload(options: &TestOptions) -> Option<String> {
    let named = options.workload.as_deref().and_then(|names| names.split(',').next());
    let fits = |name: &&str| options.consistency.as_ref().is_some_and(|promise| promise::chosen(name, promise).is_ok());
    named.or(registry::WORKLOADS.iter().map(|(name, _)| name).find(fits)).map(str::to_owned)
}

/// Returns the names of all workloads for which the system has the operations.
fn workloads_of(system: &dyn System) -> Vec<String> {
    let is_offered = |name: &&str| {
        registry::workload(name, Duration::ZERO).is_some_and(|workload| offered(workload, system).is_ok())
    };
    registry::WORKLOADS.iter().map(|(name, _)| name).filter(is_offered).map(str::to_owned).collect()
}

/// Returns the workloads that a promise fits, and names the others on standard error.
///
/// # Errors
/// If it fits none.
fn keeping(promise: Option<&str>, workloads: Vec<String>) -> Result<Vec<String>, String> {
    let Some(promise) = promise else { return Ok(workloads) };
    let (fitting, others): (Vec<_>, Vec<_>) =
        workloads.into_iter().partition(|workload| promise::chosen(workload, promise).is_ok());
    let names = others.join(", ");
    if fitting.is_empty() {
        return Err(format!("--consistency {promise} fits none of the workloads that this system offers: {names}"));
    }
    if !others.is_empty() {
        eprintln!("note: left out, because {promise} does not fit them: {names}");
    }
    Ok(fitting)
}

/// Returns the names of all usual nemeses whose faults the system can have, and of all sets of them.
fn nemeses_of(system: &dyn System) -> Vec<String> {
    let suitable: Vec<&str> = suitable(system).iter().map(|family| family.name).collect();
    let names = registry::nemeses();
    let names = names.iter().map(|(name, _)| name);
    names.filter(|name| Family::find(name).is_none() || suitable.contains(name)).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::{Cli, Command};
    use clap::Parser;
    use std::collections::BTreeSet;

    fn tests(options: &str) -> Result<Vec<(String, String, u64)>, String> {
        let words = ["whitewater", "test-all"].into_iter().chain(options.split_whitespace());
        let Ok(Command::TestAll(options)) = Cli::try_parse_from(words).map(|cli| cli.command) else {
            panic!("{options} are options of test-all")
        };
        let cells = options.slice.select(matrix(&options)?)?;
        Ok(cells.into_iter().map(|cell| (cell.test.workload, cell.nemesis, cell.test.seed)).collect())
    }

    #[test]
    fn all_names_have_their_turn_with_each_seed() {
        let all = tests("--seed 5 --times 2").expect("a matrix");
        // `upgrade` needs a program that only the user can name, and `file-crash`, `file-damage` and `action` another
        // system. Six workloads need a client program or nodes of Maelstrom.
        let pairs = (registry::WORKLOADS.iter().count() - 6) * (registry::nemeses().iter().count() - 4);
        assert_eq!(all.len(), 2 * pairs);
        assert_eq!(all.iter().collect::<BTreeSet<_>>().len(), all.len(), "no test comes twice");
        assert!(all[..pairs].iter().all(|(.., seed)| *seed == 5) && all[pairs..].iter().all(|(.., seed)| *seed == 6));
    }

    #[test]
    fn another_system_has_the_tests_that_it_can_have() {
        let tests = tests("--system etcd").expect("a matrix");
        let has =
            |workload, nemesis| tests.iter().any(|test| (test.0.as_str(), test.1.as_str()) == (workload, nemesis));
        assert!(has("register", "partition") && has("append", "all") && has("set", "swarm"));
        assert!(!has("session", "partition") && !has("register", "crash"));
    }

    #[test]
    fn a_promise_selects_the_workloads_that_it_fits() {
        let workloads = |options: &str| {
            let tests = tests(&format!("--nemesis kill {options}"))?;
            Ok::<_, String>(tests.into_iter().map(|test| test.0).collect::<Vec<_>>().join(" "))
        };
        assert_eq!(workloads("--consistency eventual").as_deref(), Ok("register follower-reads set counter"));
        assert_eq!(workloads("--consistency consistent-view").as_deref(), Ok("append rw-register bank"));
        assert!(workloads("--consistency fifo --workload queue,set").unwrap_err().contains("not fit the workload set"));
        assert!(workloads("--consistency fivo").unwrap_err().contains("did you mean `fifo`"));
    }

    #[test]
    fn slices_are_the_matrix_together() {
        let options = "--workload register,set --nemesis none,kill,partition+pause --times 3 --seed 1";
        let all: BTreeSet<_> = tests(options).expect("a matrix").into_iter().collect();
        assert!(all.contains(&("set".to_owned(), "partition+pause".to_owned(), 3)) && all.len() == 18);
        let slices: Vec<_> =
            (1..=4).flat_map(|number| tests(&format!("{options} --slice {number}/4")).expect("a slice")).collect();
        assert_eq!((slices.len(), slices.into_iter().collect::<BTreeSet<_>>()), (all.len(), all));
    }

    #[test]
    fn wrong_names_and_parts_are_refused() {
        assert!(tests("--nemesis kill+partitoin").expect_err("a typo").contains("did you mean `partition`"));
        assert!(tests("--workload register,sett").expect_err("a typo").contains("`set`"));
        for part in ["0/3", "slice:4/3", "1", "slice:1", "1/0"] {
            assert!(part.parse::<Slice>().expect_err("no part").contains("1/3"), "{part}");
        }
        assert_eq!(tests("--seed 1 --partition slice:2/3"), tests("--seed 1 --slice 2/3"), "both names mean the same");
    }
}
