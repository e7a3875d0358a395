//! Checks a run of this program again with the checkers of its workload and its promise.

use super::{Limits, Summed, as_promised, confirmed, is_served, usable, with_remarks};
use crate::{consistency::Consistency, promise};
use std::{collections::BTreeMap, fs, path::Path};
use whitewater_engine::{
    assertions::has_content,
    runner::{record_of, untested_operations},
};
use whitewater_model::{
    checker::{
        self, CheckResult, Remark, Results, Rounds, Verdict, Violation, assertions, judge::is_judged, raft_messages,
    },
    exit::Exit,
    store::{RunDir, read_history, read_json},
    test::RunSpec,
    verdict::Reason,
};

/// Checks the run in the folder `path`, by the `other` promise or else by its own.
pub fn judge(path: &Path, other: Option<Consistency>, limits: Limits) -> Result<Summed, String> {
    let refuse = |why: String| format!("{}: {why}", path.display());
    let run = RunDir::new(path);
    let test =
        fs::read(run.test()).map_err(|error| refuse(format!("it is not the folder of a run: test.json: {error}")))?;
    let mut test: RunSpec = serde_json::from_slice(&test).map_err(|error| refuse(format!("test.json: {error}")))?;
    let name = other.map(Consistency::name).or(test.consistency.as_deref());
    test.consistency = name.map(|name| promise::chosen(&test.workload, name)).transpose().map_err(refuse)?;
    let workload = promise::workload(&test)
        .ok_or_else(|| refuse(format!("no workload is named `{}`; --model chooses a model", test.workload)))?;
    let recorded = read_history(&run.history(), limits.memory);
    if let Some(result) = usable(path, &recorded, limits)? {
        return Ok(result.into());
    }
    let served = is_served(&recorded.operations);
    let (mut record, checkers) = (record_of(&run, &test, recorded).map_err(refuse)?, workload.checkers());
    let saved = read_json::<Results>(&run.results()).ok();
    // In a run without results, no read is known to be a final one.
    record.workload_end = saved.as_ref().map_or(u64::MAX, |results| results.stats.duration);
    let unseen = checker::unseen_writes(&record);
    // A node that is only assumed must not end sessions, or the verdict would differ from that of the run. But it does
    // tell the last answers of the nodes apart.
    if test.consistency.is_some()
        && test.clients.is_some_and(|clients| clients.are_nodes_assumed)
        && checkers.iter().all(|checker| checker.rounds() != Rounds::UntilNodesAgree)
    {
        record.operations.iter_mut().for_each(|operation| operation.node = None);
    }
    let (verdict, mut results) = checker::judge(&record, &checkers, limits.budget);
    let failure = saved.as_ref().filter(|it| [Exit::Violation, Exit::Gate].contains(&Exit::of(it)) && other.is_none());
    let failure = failure.map(|results| Remark {
        sentence: format!("the run itself checked more, and failed: {}", results.reason),
        example: String::new(),
        is_decisive: false,
    });
    // The first checker of a workload is that of its promise.
    let of_promise = checkers.first().and_then(|checker| results.get(checker.name()));
    let idle = of_promise.filter(|result| test.consistency.is_some() && !is_judged(result));
    let idle = idle.map(|result| result.summary.clone());
    let kept = judged_in_the_run(&run, saved);
    let verdict = kept.values().fold(verdict, |worst, result| worst.max(result.verdict));
    results.extend(kept);
    let untested = untested_operations(&record, &test).into_iter().find(|(_, is_decisive)| *is_decisive);
    let untested = untested.map(|(sentence, _)| sentence).or(idle);
    let result = match untested.filter(|_| served && verdict == Verdict::Valid) {
        Some(sentence) => CheckResult::not_judged(sentence).into(),
        None => confirmed(joined(verdict, results), served),
    };
    let remarks = || {
        unseen.into_iter().chain(checkers.iter().flat_map(|checker| checker.remarks(&record))).chain(failure).collect()
    };
    let result = with_remarks(result, remarks);
    Ok(as_promised(result, test.consistency.as_deref()))
}

/// Returns the results that rest on other evidence than the history.
fn judged_in_the_run(run: &RunDir, saved: Option<Results>) -> BTreeMap<String, CheckResult> {
    let Some(Results { mut checkers, .. }) = saved else {
        let summary = "the run has ended before it judged them".to_owned();
        let unknown = CheckResult { verdict: Verdict::Unknown, summary, ..CheckResult::default() };
        return BTreeMap::from_iter(has_content(&run.assertions()).then(|| (assertions::NAME.to_owned(), unknown)));
    };
    checkers
        .retain(|name, _| [assertions::NAME, raft_messages::NAME, checker::replicas::NAME].contains(&name.as_str()));
    checkers
}

/// Combines the results of several checkers. The summary contains only those that have the overall verdict.
fn joined(verdict: Verdict, results: BTreeMap<String, CheckResult>) -> Summed {
    if verdict == Verdict::Valid && results.iter().all(|(name, result)| name == "record" || !is_judged(result)) {
        return CheckResult::not_judged("no checker had anything to judge: this proves nothing".to_owned()).into();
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
    let result = CheckResult { verdict, summary: summaries.join("; "), violations, counts };
    let reason = match summaries.split_first() {
        Some((first, others)) if others.is_empty() || verdict != Verdict::Valid => {
            Reason::new(first).with(others.to_vec())
        }
        _ => Reason::new("no checker found a violation").with(summaries),
    };
    Summed { result, reason }
}
