//! The matrix of tests: seeds × workloads × nemeses.

use crate::{Options, Planner, TestOptions, promise, registry};
use whitewater_engine::{
    nemesis::{Family, suitable},
    runner::offered,
    system::System,
};
use whitewater_model::test::{HEALTH, RunSpec};
use whitewater_search::series::Proposal;

/// Returns all tests, at least one. All workloads and nemeses are tested with one seed before the
/// next seed begins. So an interrupted command has tested some of everything, and the slices are similar.
///
/// # Errors
/// If an option is invalid. The error is a sentence that names the option and the nearest valid choice.
pub fn matrix(options: &Options, times: u32) -> Result<Vec<Proposal>, String> {
    let planner = Planner::new(&options.with(|base| TestOptions { workload: None, nemesis: None, ..base }))?;
    let any = planner.test(&Options::new(TestOptions { workload: any_workload(options), ..TestOptions::default() }))?;
    // Without a choice, everything is tested that the system can have.
    let workloads = match &options.workload {
        Some(names) => names.split(',').map(str::to_owned).collect(),
        None if !any.has_clients() => vec![any.workload.clone()],
        None => keeping(any.consistency.as_deref(), workloads_of(&*planner.system))?,
    };
    let nemeses = match (&options.schedule, &options.nemesis) {
        (Some(_), _) => vec![None],
        (None, Some(names)) => names.iter().cloned().map(Some).collect(),
        (None, None) => nemeses_of(&*planner.system).into_iter().map(Some).collect(),
    };
    let mut cells = Vec::new();
    for seed in (0..u64::from(times)).map(|number| any.seed.wrapping_add(number)) {
        for workload in &workloads {
            for nemesis in &nemeses {
                let (test, faults) = planner.plan(&Options::new(TestOptions {
                    seed: Some(seed),
                    workload: Some(workload.clone()),
                    nemesis: nemesis.as_ref().map(|names| names.split('+').map(str::to_owned).collect()),
                    ..TestOptions::default()
                }))?;
                promise::workload(&test).map(|workload| offered(workload, &*planner.system)).transpose()?;
                let nemesis = nemesis.clone().unwrap_or_else(|| "schedule".to_owned());
                cells.push(Proposal { label: format!("{nemesis}, {}", test.workload), nemesis, test, faults });
            }
        }
    }
    Ok(cells)
}

/// Returns a workload of the matrix, or `None` for the default one. A promise may not fit the default.
fn any_workload(options: &Options) -> Option<String> {
    let named = options.workload.as_deref().and_then(|names| names.split(',').next());
    let fits = |name: &&str| options.consistency.as_ref().is_some_and(|promise| promise::chosen(name, promise).is_ok());
    named.or(registry::WORKLOADS.iter().map(|(name, _)| name).find(fits)).map(str::to_owned)
}

/// Returns the names of all workloads for which the system has the operations.
pub fn workloads_of(system: &dyn System) -> Vec<String> {
    let is_offered = |name: &&str| {
        *name != HEALTH
            && registry::workload(name, &RunSpec::example()).is_some_and(|workload| offered(workload, system).is_ok())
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
    use std::collections::BTreeSet;
    use whitewater_search::series::Slice;

    fn slice(options: &str, times: u32, slice: &str) -> Result<Vec<(String, String, u64)>, String> {
        let cells = slice.parse::<Slice>()?.select(matrix(&Options::parse(options)?, times)?)?;
        Ok(cells.into_iter().map(|cell| (cell.test.workload.clone(), cell.nemesis, cell.test.seed)).collect())
    }

    fn tests(options: &str) -> Result<Vec<(String, String, u64)>, String> {
        slice(options, 1, "1/1")
    }

    #[test]
    fn all_names_have_their_turn_with_each_seed() {
        let all = slice("--seed 5", 2, "1/1").expect("a matrix");
        // `upgrade` needs a program that only the user can name, and `file-crash`, `file-damage` and `action` another
        // system. `hold`, `message`, `answer`, `broker`, `preempt` and `burst` have to be named, and so does `health`.
        // The node lacks the operations of ten workloads.
        let pairs = (registry::WORKLOADS.iter().count() - 12) * (registry::nemeses().iter().count() - 10);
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
        let options = "--workload register,set --nemesis none,kill,partition+pause --seed 1";
        let all: BTreeSet<_> = slice(options, 3, "1/1").expect("a matrix").into_iter().collect();
        assert!(all.contains(&("set".to_owned(), "partition+pause".to_owned(), 3)) && all.len() == 18);
        let slices: Vec<_> =
            (1..=4).flat_map(|number| slice(options, 3, &format!("{number}/4")).expect("a slice")).collect();
        assert_eq!((slices.len(), slices.into_iter().collect::<BTreeSet<_>>()), (all.len(), all));
    }

    #[test]
    fn wrong_names_and_parts_are_refused() {
        assert!(tests("--nemesis kill+partitoin").expect_err("a typo").contains("did you mean `partition`"));
        assert!(tests("--workload register,sett").expect_err("a typo").contains("`set`"));
        assert!(tests("--system etcd --workload set,session").expect_err("no sessions").ends_with("does not offer"));
        for part in ["0/3", "slice:4/3", "1", "slice:1", "1/0"] {
            assert!(part.parse::<Slice>().expect_err("no part").contains("1/3"), "{part}");
        }
        assert_eq!("slice:2/3".parse(), Ok(Slice { number: 2, of: 3 }));
    }
}
