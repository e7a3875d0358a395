//! The verdict on the messages of Raft.

use crate::{
    checker::{
        CheckResult, Verdict,
        judge::is_judged,
        raft_messages::{NAME, Skipped},
    },
    cluster::Cluster,
    runner::Clock,
    verdict::{Gap, GapKind, Topic},
};

/// Returns the first violation so far.
pub(crate) fn failure(cluster: &Cluster, clock: Clock) -> Option<String> {
    let first = cluster.monitor()?.checker().judge(clock.epoch())?.violations.into_iter().next()?;
    Some(first.summary)
}

/// Returns the result, and adds what was not checked to the gaps.
pub(crate) async fn judge(cluster: &Cluster, clock: Clock, gaps: &mut Vec<Gap>) -> Option<CheckResult> {
    let monitor = cluster.monitor()?;
    let failure = monitor.finish().await.err();
    let (checker, settings) = (monitor.checker(), cluster.profile().raft.as_ref()?);
    // A single node sends nothing.
    let is_demanded = !settings.is_guessed && cluster.test().first_nodes().len() > 1;
    let none = || {
        CheckResult::not_judged(format!(
            "no message of Raft was recognised: {}",
            checker.gap().unwrap_or("see [raft] in the system's file")
        ))
    };
    let result = checker.judge(clock.epoch()).or_else(|| is_demanded.then(none))?;
    match failure.or_else(|| (is_demanded && !is_judged(&result)).then(|| result.summary.clone())) {
        Some(reason) if result.verdict == Verdict::Valid => return Some(CheckResult::unfit(reason)),
        _ => gaps.extend(checker.skipped().iter().map(gap)),
    }
    if monitor.has_silent_decoder() {
        gaps.push(Gap::skipped(Topic::LastRaftMessages, ", because the decoder printed nothing for it"));
    }
    Some(result)
}

fn gap(skipped: &Skipped) -> Gap {
    let topic = Topic::RaftRules { kind: skipped.kind().to_owned() };
    Gap::remark(GapKind::Skipped { topic }, format!("{NAME} did not check {skipped}"), false)
}
