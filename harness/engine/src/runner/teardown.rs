//! Stops the nodes after the run was judged, and judges their reports of that time.

use super::check::{assertions, crashes, logs};
use crate::{
    checker::{self, Record, Results, Verdict},
    cluster::Cluster,
    machine::monotonic_ns,
    store::{RunDir, replace_json},
    verdict::{Evidence, Gap, Identity, Judged, LOGS, Rule, Topic},
};
use std::io;

/// Stops the nodes, and adds what they report meanwhile to the evidence and to the results. Returns whether there was any.
///
/// A failed assertion counts, and so does the report of a crash where that is a violation. Other forbidden lines and crashes
/// get a remark: all nodes end at once, which many systems call an error.
pub(super) async fn stop(cluster: &Cluster, run: &RunDir, results: &mut Results, evidence: &mut Evidence) -> bool {
    let before = (evidence.accusations.len(), evidence.gaps.len(), evidence.ends.len());
    if !evidence.is_interrupted {
        cluster.run_all_pre_stops().await;
    }
    cluster.stop().await;
    for gap in cluster.hook_failures() {
        if !evidence.gaps.contains(&gap) {
            evidence.gaps.push(gap);
        }
    }
    cluster.note_child_crashes();
    let judged_ends = evidence.ends.iter().filter(|end| end.command.is_none()).count();
    let now = monotonic_ns().saturating_sub(results.epoch);
    let mut ends = Vec::from_iter(cluster.node_ends()[judged_ends..].iter().map(|end| crashes::recorded(end, now)));
    for end in &mut ends {
        end.facts.conditions.insert(Rule::FinalStop);
    }
    evidence.add_ends(ends);
    if let Some(collector) = cluster.assertions() {
        collector.catch_up(true).await;
        let record = Record { epoch: results.epoch, ..Record::default() };
        let judged = assertions::judge(&collector.so_far(), &record);
        add_new(checker::assertions::NAME, judged.unwrap_or_default(), results, evidence);
    }
    let rules = &cluster.system().spec().log_rules;
    // This also completes the files with the output.
    let failure = rules.has_violations().then(|| cluster.own_failures()).and_then(|all| all.into_iter().next());
    if let Some(failure) = failure {
        let topic = Topic::OutputAtFinalStop;
        evidence.gaps.extend(evidence.troubles.is_empty().then(|| Gap::skipped(topic, &format!(": {failure}"))));
    } else if rules.has_violations() && !evidence.is_interrupted {
        let judged = logs::judge(rules, run, cluster.nodes(), &mut Evidence::default());
        add_new(LOGS, judged.unwrap_or_default(), results, evidence);
    }
    before != (evidence.accusations.len(), evidence.gaps.len(), evidence.ends.len())
}

/// Adds the warnings that the saved verdict lacks. The disks of the nodes, for example, are closed only after it.
pub(super) fn save_late_warnings(run: &RunDir, mut warnings: Vec<String>, results: &mut Results) -> io::Result<()> {
    warnings.retain(|warning| !results.warnings.contains(warning));
    if warnings.is_empty() {
        return Ok(());
    }
    let mut evidence = Evidence::read(run, results);
    evidence.warnings.extend_from_slice(&warnings);
    results.warnings.extend(warnings);
    replace_json(&run.results(), results)?;
    replace_json(&run.evidence(), &evidence)
}

fn add_new(checker: &str, judged: Judged, results: &mut Results, evidence: &mut Evidence) {
    let known = Vec::from_iter(evidence.accusations.iter().map(|it| it.origin.identity.clone()));
    let mut new = Vec::new();
    for (violation, origin) in judged.result.violations.into_iter().zip(judged.origins) {
        match origin.identity {
            _ if known.contains(&origin.identity) => {}
            Identity::ForbiddenLine { .. } => {
                evidence.gaps.push(Gap::skipped(Topic::ForbiddenLineAtFinalStop, &format!(": {}", violation.summary)));
            }
            _ => new.push((violation, origin)),
        }
    }
    if new.is_empty() {
        return;
    }
    let judged = Judged::of(new, [], String::new);
    evidence.add(checker, &judged);
    evidence.idle_checkers.retain(|idle| idle != checker);
    match results.checkers.get_mut(checker).filter(|result| result.verdict == Verdict::Invalid) {
        Some(result) => result.violations.extend(judged.result.violations),
        None => _ = results.checkers.insert(checker.to_owned(), judged.result),
    }
}
