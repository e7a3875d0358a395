//! Checks a run of this program again with the checkers of its workload.

use super::{Limits, confirmed, is_served, usable};
use crate::registry;
use harness::{
    checker::{self, CheckResult, Verdict, Violation, judge::is_judged},
    runner::{never_succeeded, record_of},
    store::{RunDir, read_history},
    test::Test,
};
use std::{collections::BTreeMap, fs, path::Path};

/// Checks the run in the folder `path`.
pub fn judge(path: &Path, limits: Limits) -> Result<CheckResult, String> {
    let refuse = |why: String| format!("{}: {why}", path.display());
    let run = RunDir::new(path);
    let test =
        fs::read(run.test()).map_err(|error| refuse(format!("it is not the folder of a run: test.json: {error}")))?;
    let test: Test = serde_json::from_slice(&test).map_err(|error| refuse(format!("test.json: {error}")))?;
    let workload = registry::workload(&test.workload)
        .ok_or_else(|| refuse(format!("no workload is named `{}`; --model chooses a model", test.workload)))?;
    let recorded = read_history(&run.history(), limits.memory);
    if let Some(result) = usable(path, &recorded, limits)? {
        return Ok(result);
    }
    let served = is_served(&recorded.operations);
    let record = record_of(&run, &test, recorded).map_err(refuse)?;
    let (verdict, results) = checker::judge(&record, &workload.checkers(), limits.budget);
    let untested = never_succeeded(&record).into_iter().find(|(_, is_decisive)| *is_decisive);
    Ok(match untested.filter(|_| served && verdict == Verdict::Valid) {
        Some((sentence, _)) => CheckResult::not_judged(sentence),
        None => confirmed(joined(verdict, results), served),
    })
}

/// Combines the results of several checkers. The summary contains only those that have the overall verdict.
fn joined(verdict: Verdict, results: BTreeMap<String, CheckResult>) -> CheckResult {
    if verdict == Verdict::Valid && results.iter().all(|(name, result)| name == "record" || !is_judged(result)) {
        return CheckResult::not_judged("no checker had anything to judge: this proves nothing".to_owned());
    }
    let mut speaking: Vec<_> = results.iter().filter(|(_, result)| result.verdict == verdict).collect();
    if speaking.len() > 1 {
        speaking.retain(|(name, result)| *name != "record" && is_judged(result));
    }
    let summaries: Vec<String> = speaking.iter().map(|(name, result)| format!("{name}: {}", result.summary)).collect();
    let counts = results.iter().flat_map(|(name, result)| {
        result.counts.iter().map(move |(count, number)| (format!("{name} {count}"), *number))
    });
    let counts = counts.collect();
    let mut violations: Vec<Violation> = results.into_values().flat_map(|result| result.violations).collect();
    violations.sort_by_key(Violation::place);
    CheckResult { verdict, summary: summaries.join("; "), violations, counts }
}
