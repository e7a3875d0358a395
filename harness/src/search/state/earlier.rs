//! Completes a search that an earlier version has stored, without an account and without the cases of its findings.

use crate::search::{Case, Finding, Observed, State, Undecided, triage::saved::RUN};
use crate::{
    checker::Results,
    store::{RunDir, read_json},
    test::Test,
};
use std::path::Path;

/// The number of trials that measure the system.
const LEARNING: u64 = 2;

pub fn complete(state: &mut State, search: &Path) -> Result<(), String> {
    for finding in state.findings.iter_mut().filter(|finding| finding.cases.is_empty()) {
        let case = case_of(finding, search).map_err(|error| format!("finding {}: {error}", finding.number))?;
        finding.cases.push(case);
    }
    let file: serde_json::Value = read_json(&search.join(super::FILE))?;
    if file.get("account").is_some() {
        return Ok(());
    }
    let account = &mut state.account;
    for (code, (trials, reason)) in &state.undecided {
        account.add(Undecided::with_exit(i32::from(*code).into()), *trials, reason);
    }
    if state.unconfirmed > 0 {
        account.add(
            Undecided::NotRepeated,
            state.unconfirmed,
            "an earlier version did not record it, and may not have replayed it",
        );
    }
    let decided = state.trials.saturating_sub(account.kinds.values().map(|group| group.trials).sum());
    let shown = state.findings.iter().map(|it| it.trials + it.replays.map_or(0, |rate| rate.shown.into()));
    account.with_finding = shown.sum::<u64>().min(decided);
    (account.clean, account.passed) = (decided - account.with_finding, decided.saturating_sub(LEARNING));
    Ok(())
}

/// Returns the case that the saved run of a finding shows.
fn case_of(finding: &Finding, search: &Path) -> Result<Case, String> {
    let run = RunDir::new(finding.folder(search, 0).join(RUN));
    let (test, results): (Test, Results) = (read_json(&run.test())?, read_json(&run.results())?);
    let all = Observed::all(&results, test.variant.as_deref()).into_iter();
    let fitting = all.filter(|observed| observed.symptom == finding.symptom);
    let observed = fitting.min_by_key(|observed| observed.summary != finding.summary);
    let mut observed = observed.ok_or_else(|| format!("its run does not show `{}`", finding.symptom))?;
    observed.signature.nemeses.clone_from(&finding.signature.nemeses);
    observed.earlier_kind.clone_from(&finding.signature.kind);
    Ok(Case { is_accepted: finding.is_accepted, reproduce: finding.reproduce.clone(), ..Case::new(observed) })
}
