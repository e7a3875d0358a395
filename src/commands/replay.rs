//! `whitewater replay`: repeats a run with the same plan and schedule, and counts how often the verdict is the same.

use super::{
    carry_out::{Program, enter_network, writable},
    print,
};
use crate::{
    Failure,
    cli::ReplayOptions,
    exit::Exit,
    interrupt::{exit_of, remember_violation},
};
use harness::{
    checker::Results,
    nemesis::{PlannedFault, Targets},
    series::{Keep, Proposal},
    shell::quote,
    shrink::{RECOVERY, Symptom},
    test::Test,
};
use plan::recorded::Recorded;
use std::collections::BTreeSet;

/// Replays a run `--times` times, each into a folder of its own, and prints how often the recorded verdict occurred
/// again.
pub fn run(options: &ReplayOptions) -> Result<Exit, Failure> {
    let (test, plan, recorded) = recorded(options).map_err(Failure::bad_input)?;
    writable(&test)?;
    enter_network(test.network)?;
    let mut series = Program { shows_tests: true }.series(Keep::All)?;
    let (mut number, mut times) = (0, 0);
    let proposals = vec![Proposal::new("replay", (test, plan)); options.times as usize];
    let outcomes = series.run_all(proposals, &mut |outcome| {
        let (results, folder) = (outcome.judged()?, outcome.folder.clone().unwrap_or_default());
        number += 1;
        print(&format!("{number} of {}: {}", options.times, reports::verdict_line(results, &folder)));
        remember_violation(outcome.exit);
        times += usize::from(recorded.results().is_ok_and(|before| is_again(results, before)));
        Ok::<_, Failure>(())
    })?;
    print(&match recorded.results().map(phrase) {
        Ok(verdict) => format!("the recorded verdict, {verdict}, came back in {times} of {} runs", outcomes.len()),
        Err(missing) => format!("there is no recorded verdict to compare with: {missing}"),
    });
    Ok(exit_of(outcomes.iter().map(|outcome| outcome.exit).max().unwrap_or(Exit::Trouble)))
}

/// Returns the test and the faults to replay, and the recorded run.
fn recorded(options: &ReplayOptions) -> Result<(Test, Vec<PlannedFault>, Recorded), String> {
    let recorded = Recorded::read(&options.run, options.out.as_deref())?;
    let targets = Targets::from(options.targets);
    let plan = recorded.plan(targets)?;
    let mut test = recorded.test.clone();
    test.replay_of = Some(recorded.folder.clone());
    test.reproduce = format!("{} replay {}", plan::start_command(), quote(&recorded.folder));
    if targets == Targets::Anew {
        test.reproduce.push_str(" --targets anew");
    }
    if let Some(file_system) = options.file_system {
        test.file_system = file_system;
        test.reproduce.push_str(&format!(" --file-system {}", file_system.name()));
    }
    Ok((test, plan, recorded))
}

/// Returns the checker and the property of each violation.
fn violated(results: &Results) -> BTreeSet<String> {
    let symptoms = Symptom::all(results).into_iter().filter(|(symptom, _)| symptom.checker != RECOVERY);
    symptoms.map(|(symptom, _)| symptom.to_string()).collect()
}

/// Returns whether a run repeats an earlier one. Both must have the same exit code, and violations must have at least one
/// property in common: one bug can violate many properties, and not always the same ones. If the earlier run was
/// interrupted, its exit code says nothing about the system, so only the verdicts are compared.
fn is_again(results: &Results, before: &Results) -> bool {
    match Exit::of(before) {
        Exit::Interrupted => results.verdict == before.verdict,
        exit if exit != Exit::of(results) => false,
        exit => exit != Exit::Violation || !violated(results).is_disjoint(&violated(before)),
    }
}

/// Returns a short text, such as `invalid (raft-safety: Durability)` or `valid`.
fn phrase(results: &Results) -> String {
    let (verdict, violated) = (results.verdict, Vec::from_iter(violated(results)).join(", "));
    match Exit::of(results) {
        _ if !violated.is_empty() => format!("{verdict} ({violated})"),
        Exit::Valid | Exit::Violation => verdict.to_string(),
        exit => format!("{verdict} with exit code {} ({})", exit.code(), exit.meaning()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use harness::checker::{CheckResult, Verdict, Violation};

    fn finding(exit: Exit, verdict: Verdict, violated: &[&str]) -> Results {
        let violation = |property: &&str| Violation::shown(property, ("", ""), String::new(), vec![], vec![]);
        let result =
            CheckResult { verdict, violations: violated.iter().map(violation).collect(), ..CheckResult::default() };
        Results {
            exit_code: exit.into(),
            verdict,
            checkers: [("raft-safety".to_owned(), result)].into(),
            ..Results::default()
        }
    }

    #[test]
    fn a_verdict_is_back_if_one_of_its_violations_is() {
        let violation = |violated: &[&str]| finding(Exit::Violation, Verdict::Invalid, violated);
        let valid = finding(Exit::Valid, Verdict::Valid, &[]);
        let recorded = violation(&["Durability", "Log Matching"]);
        assert!(is_again(&violation(&["Log Matching", "Election Safety"]), &recorded));
        assert!(!is_again(&violation(&["Election Safety"]), &recorded) && !is_again(&valid, &recorded));
        assert!(is_again(&valid, &valid) && !is_again(&recorded, &valid));
        let gate = finding(Exit::Gate, Verdict::Valid, &[]);
        assert!(!is_again(&gate, &valid) && !is_again(&valid, &gate));
        assert!(is_again(&valid, &finding(Exit::Interrupted, Verdict::Valid, &[])));
    }
}
