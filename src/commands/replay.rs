//! `whitewater replay`: repeats a run with the same plan and schedule, and counts how often the verdict is the same.

use super::{
    carry_out::{carry_out, enter_network, interruptible, render, writable},
    print,
};
use crate::{
    Failure,
    cli::ReplayOptions,
    exit::Exit,
    interrupt::{exit_of, remember_violation},
    plan,
    recorded::Recorded,
};
use harness::{
    checker::{Results, Verdict},
    nemesis::{PlannedFault, Targets},
    shell::quote,
    test::Test,
};
use std::collections::BTreeSet;

/// Replays a run `--times` times, each into a folder of its own, and prints how often the recorded verdict occurred
/// again.
pub fn run(options: &ReplayOptions) -> Result<Exit, Failure> {
    let (test, plan, recorded) = recorded(options).map_err(Failure::bad_input)?;
    writable(&test)?;
    enter_network(test.network)?;
    let recorded = recorded.results().map(Finding::of);
    let found: Vec<Finding> = interruptible(|interrupt| async move {
        let mut found = Vec::new();
        for number in 1..=options.times {
            let (results, run) = carry_out(test.clone(), plan.clone(), interrupt.clone()).await?;
            print(&format!("{number} of {}: {}", options.times, reports::verdict_line(&results, run.path())));
            let finding = Finding::of(&results);
            remember_violation(finding.exit);
            render(&run);
            found.push(finding);
            if *interrupt.borrow() {
                break;
            }
        }
        Ok(found)
    })?;
    match recorded {
        Ok(recorded) => {
            let times = found.iter().filter(|found| found.is_again(&recorded)).count();
            print(&format!(
                "the recorded verdict, {}, came back in {times} of {} runs",
                recorded.phrase(),
                found.len()
            ));
        }
        Err(missing) => print(&format!("there is no recorded verdict to compare with: {missing}")),
    }
    let exits = found.iter().map(|found| found.exit);
    Ok(exit_of(exits.min_by_key(|exit| exit.rank()).unwrap_or(Exit::Trouble)))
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

/// The part of a run's outcome that is compared between runs.
struct Finding {
    exit: Exit,
    verdict: Verdict,
    /// The checker and the property of each violation.
    violated: BTreeSet<(String, String)>,
}

impl Finding {
    fn of(results: &Results) -> Finding {
        let invalid = results.checkers.iter().filter(|(_, result)| result.verdict == Verdict::Invalid);
        let violated = invalid.flat_map(|(checker, result)| {
            result.violations.iter().map(move |violation| (checker.clone(), violation.property.clone()))
        });
        Finding { exit: Exit::from_code(results.exit_code), verdict: results.verdict, violated: violated.collect() }
    }

    /// Returns whether this finding repeats the earlier one. Both must have the same exit code, and violations must
    /// have at least one property in common: one bug can violate many properties, and not always the same ones. If the
    /// earlier run was interrupted, its exit code says nothing about the system, so only the verdicts are compared.
    fn is_again(&self, before: &Finding) -> bool {
        if before.exit == Exit::Interrupted {
            return self.verdict == before.verdict;
        }
        self.exit == before.exit && (self.exit != Exit::Violation || !self.violated.is_disjoint(&before.violated))
    }

    /// Returns a short text, such as `invalid (raft-safety: Durability)` or `valid`.
    fn phrase(&self) -> String {
        let violated: Vec<String> =
            self.violated.iter().map(|(checker, property)| format!("{checker}: {property}")).collect();
        let code = self.exit.code();
        match (violated.is_empty(), self.exit) {
            (false, _) => format!("{} ({})", self.verdict, violated.join(", ")),
            (true, Exit::Valid | Exit::Violation) => self.verdict.to_string(),
            (true, exit) => format!("{} with exit code {code} ({})", self.verdict, exit.meaning()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(exit: Exit, verdict: Verdict, violated: &[&str]) -> Finding {
        let violated = violated.iter().map(|property| ("raft-safety".to_owned(), (*property).to_owned()));
        Finding { exit, verdict, violated: violated.collect() }
    }

    #[test]
    fn a_verdict_is_back_if_one_of_its_violations_is() {
        let violation = |violated: &[&str]| finding(Exit::Violation, Verdict::Invalid, violated);
        let valid = finding(Exit::Valid, Verdict::Valid, &[]);
        let recorded = violation(&["Durability", "Log Matching"]);
        assert!(violation(&["Log Matching", "Election Safety"]).is_again(&recorded));
        assert!(!violation(&["Election Safety"]).is_again(&recorded) && !valid.is_again(&recorded));
        assert!(valid.is_again(&valid) && !recorded.is_again(&valid));
        let gate = finding(Exit::Gate, Verdict::Valid, &[]);
        assert!(!gate.is_again(&valid) && !valid.is_again(&gate));
        assert!(valid.is_again(&finding(Exit::Interrupted, Verdict::Valid, &[])));
    }
}
