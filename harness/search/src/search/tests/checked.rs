//! The faults that count as tried.

use super::made_up::{Made, Stored};
use crate::{
    checker::{Obstacles, Results},
    nemesis::{self, PlannedFault},
    search::{Coverage, checked::Checked, cost::Cost, task::Task},
    series::Proposal,
    test::{RunSpec, Test},
};

fn kills() -> (RunSpec, Vec<PlannedFault>) {
    let test = RunSpec::new(Test { nemesis: vec!["kill".to_owned()], time_limit_ms: 60_000, ..Test::example() });
    let faults = nemesis::plan(&test);
    assert!(faults.len() > 1);
    (test, faults)
}

fn worked(coverage: &Coverage) -> u64 {
    coverage.faults.values().map(|tally| tally.worked).sum()
}

#[test]
fn a_nemesis_whose_trials_never_give_a_verdict_is_not_tested() {
    let obstacles = Obstacles { unknown: Some("the checker ran out of time".to_owned()), ..Obstacles::default() };
    let undecided = Made { obstacles, ..Made::default() };
    let stored = Stored::of("", &vec![Made::default(); 5]);
    let add = |made: &Made| {
        stored.resume("", |search| {
            let (mut test, faults) = kills();
            test.out = search.trials_folder();
            search.state.trials += 1;
            let mut outcome = made.outcome(&test, made.run(&test, &faults).0);
            outcome.folder = Some(test.out.join("run"));
            let task = Task::Explore { number: 0, is_bearable: true };
            search.end_trial(task, &Proposal::new("", (test, faults)), &outcome, Cost::default()).unwrap();
        });
    };
    (0..3).for_each(|_| add(&undecided));
    let mut state = Stored::merged(&[&stored]).state();
    assert_eq!(worked(&state.coverage), 0);
    state.coverage.faults.entry("kill".to_owned()).or_default();
    state.coverage.faults.entry("pause".to_owned()).or_default().add(true);
    let (exit, reason) = state.verdict();
    assert!(exit.code() == 4 && reason.starts_with("no check followed any fault of the nemesis kill"), "{reason}");

    add(&Made::default());
    let (exit, reason) = stored.state().verdict();
    assert!(exit.code() == 0 && reason.contains("in 3 trials, no check followed a fault"), "{reason}");
}

#[test]
fn a_fault_after_the_last_check_does_not_count() {
    let (test, faults) = kills();
    let mut results: Results = Made::default().results(&test, &faults);
    results.faults.last_mut().unwrap().started = Some(9);
    let all = faults.len() as u64;
    for (checked, expected) in [
        (Checked::Wholly, (all, false)),
        (Checked::Until(5), (all - 1, true)),
        (Checked::Not, (0, true)),
        (Checked::CutShort, (0, false)),
    ] {
        let mut coverage = Coverage::default();
        let has_unchecked = coverage.add_checked(&faults, &results, checked, 0.0);
        assert_eq!((worked(&coverage), has_unchecked), expected, "{checked:?}");
    }
}
