//! `whitewater replay`: repeats a run with the same plan and schedule, and counts how often the verdict is the same.

mod stop;

use super::{
    carry_out::{Program, enter_world, writable},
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
    series::{Keep, Proposal, Series},
    shell::quote,
    shrink::{RECOVERY, Symptom},
    simulation::Record,
    store::RunDir,
    test::Test,
};
use plan::recorded::Recorded;
use reports::wrap::beside;
use std::collections::BTreeSet;

/// A changed program makes another run, which may miss the violation by chance. So many other seeds are tried then.
const OTHER_SEEDS: u64 = 10;

/// Replays a run `--times` times, each into a folder of its own, and prints how often the recorded verdict occurred
/// again.
pub fn run(options: &ReplayOptions) -> Result<Exit, Failure> {
    let (test, plan, recorded) = recorded(options).map_err(Failure::bad_input)?;
    writable(&test)?;
    if let Some(time) = options.stop_at {
        return stop::run((test, plan), &recorded, time);
    }
    enter_world(&test)?;
    let is_same = test.deterministic
        && Targets::from(options.targets) == Targets::Recorded
        && test.file_system == recorded.test.file_system;
    let earlier =
        is_same.then(|| Record::read(&RunDir::new(&recorded.folder))).transpose().map_err(Failure::bad_input)?;
    let mut series = Program { shows_tests: true }.series(Keep::All)?;
    let (mut number, mut times, mut has_diverged) = (0, 0, false);
    let proposal = Proposal::new("replay", (test, plan));
    let outcomes =
        series.run_all(vec![proposal.clone(); options.times as usize], &mut |outcome| {
            let (results, folder) = (outcome.judged()?, outcome.folder.clone().unwrap_or_default());
            number += 1;
            print(&format!("{number} of {}: {}", options.times, reports::verdict_line(results, &folder)));
            remember_violation(outcome.exit);
            if let Some(earlier) = &earlier {
                let record = Record::read(&RunDir::new(folder)).map_err(Failure::trouble)?;
                let compared = record.repeats(earlier, recorded.results().ok().map(|before| before.epoch));
                has_diverged |= compared.is_err();
                print(&compared.map_or_else(
                    |why| beside("NOT EXACT: ", &why),
                    |hash| format!("exact: the same fingerprint, {hash}"),
                ));
            }
            times += usize::from(recorded.results().is_ok_and(|before| is_again(results, before)));
            Ok::<_, Failure>(())
        })?;
    print(&match recorded.results().map(phrase) {
        Ok(verdict) => format!("the recorded verdict, {verdict}, came back in {times} of {} runs", outcomes.len()),
        Err(missing) => format!("there is no recorded verdict to compare with: {missing}"),
    });
    let mut exit = outcomes.iter().map(|outcome| outcome.exit).max().unwrap_or(Exit::Trouble);
    if let Some(before) =
        recorded.results().ok().filter(|before| has_diverged && times == 0 && !Symptom::all(before).is_empty())
    {
        exit = exit.max(try_other_seeds(&mut super::carry_out::series(Keep::Failures, 1)?, proposal, before)?);
    }
    Ok(exit_of(exit))
}

/// Runs the same faults with other seeds, until the recorded verdict comes back. Returns the worst exit code.
fn try_other_seeds(series: &mut Series, mut proposal: Proposal, before: &Results) -> Result<Exit, Failure> {
    let (mut worst, mut is_back, mut tried) = (Exit::Valid, false, 0);
    while !is_back && tried < OTHER_SEEDS && !series.is_interrupted() {
        (proposal.test.seed, tried) = (proposal.test.seed.wrapping_add(1), tried + 1);
        series.run_all(vec![proposal.clone()], &mut |outcome| {
            (worst, is_back) = (worst.max(outcome.exit), is_again(outcome.judged()?, before));
            remember_violation(outcome.exit);
            Ok::<_, Failure>(())
        })?;
    }
    print(&match is_back {
        true => format!("with the same faults and the seed {}, it came back", proposal.test.seed),
        false => format!("with the same faults and {tried} other seeds, it did not come back either"),
    });
    Ok(worst)
}

/// Returns the test and the faults to replay, and the recorded run.
fn recorded(options: &ReplayOptions) -> Result<(Test, Vec<PlannedFault>, Recorded), String> {
    let recorded = Recorded::read(&options.run, options.out.as_deref())?;
    let targets = Targets::from(options.targets);
    let (mut test, plan) = recorded.again(targets)?;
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
        Exit::Gate if !violated.is_empty() => format!("a missed limit ({violated})"),
        _ if !violated.is_empty() => format!("{verdict} ({violated})"),
        Exit::Valid | Exit::Violation | Exit::Interrupted => verdict.to_string(),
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
