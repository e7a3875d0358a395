//! Completes a search that an earlier version has stored. Only this module reads the sentences of a stored search, so it
//! has their old words, which must not change.

use super::Gap;
use crate::{
    checker::Results,
    search::{
        Case, Finding, Identity, Observed, State, Undecided, printed_folder,
        triage::{UnusedEntry, saved::RUN},
    },
    store::{RunDir, read_json},
    test::RunSpec,
    verdict::{Evidence, Topic},
};
use std::path::Path;

/// The number of trials that measure the system.
const LEARNING: u64 = 2;

pub fn complete(state: &mut State, search: &Path) -> Result<(), String> {
    for finding in state.findings.iter_mut().filter(|finding| finding.cases.is_empty()) {
        let case = case_of(finding, search).map_err(|error| format!("finding {}: {error}", finding.number))?;
        finding.cases.push(case);
    }
    for (position, sentence) in state.printed.iter().enumerate().skip(state.printed_identities.len()) {
        state.printed_identities.push(printed_identity(sentence, &printed_folder(search, position)));
    }
    if state.unused_entries.is_empty() {
        state.unused_entries = state.unused.iter().map(|name| UnusedEntry { key: None, name: name.clone() }).collect();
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

/// Returns the gap for a key of `unchecked`.
pub(super) fn gap(sentence: &str) -> Gap {
    match sentence {
        "a crash state failed its check, and there was no time to repeat that crash"
        | "a crash state failed its check, and no run with that crash came to its end" => Gap::UnconfirmedState,
        "the simulation took too much CPU time, and was cut short" => Gap::CutShort,
        "a simulation had to be killed, so what its programs had reported was not read" => Gap::KilledSimulation,
        "an outage that outlasted the load was not checked" => Gap::LateOutage,
        "an outage that outlasted the load did not come back in a longer replay" => Gap::LateOutageNotRepeated,
        "there were too many crash points to note them all, so some were not tried" => Gap::TooManyPoints,
        "faults began after the first start of the nodes, whose crash points were not tried" => Gap::FirstStartSpared,
        "the data was too large to be saved at each crash point" => Gap::DataTooLarge,
        "the system was simulated, and the search ended before its short real run" => Gap::OnlySimulated,
        "the settings may have differed from those of the resumed search" => Gap::OtherSettings,
        _ if sentence.starts_with("the given settings ruled out crash points and scenarios") => Gap::PointsRuledOut,
        _ => gap_with_names(sentence),
    }
}

fn gap_with_names(sentence: &str) -> Gap {
    if let Some(names) = sentence.strip_prefix("--sources was given, and only these had a trial: ") {
        Gap::ChosenSources { sources: names.split(", ").map(str::to_owned).collect() }
    } else if let Some((file, _)) = sentence.split_once(" was not searched for races: ") {
        Gap::ForeignProgram { file: file.to_owned() }
    } else if let Some((file, _)) = sentence.split_once(" got no breakpoints: ") {
        Gap::NoBreakpoints { file: file.to_owned() }
    } else {
        // No version has let its exit code depend on any other sentence.
        Gap::Skipped { topic: Topic::of_earlier(sentence) }
    }
}

impl UnusedEntry {
    /// An entry that was stored without its key has only its name.
    pub(super) fn is_same(&self, other: &UnusedEntry) -> bool {
        if self.key.is_some() && other.key.is_some() { self.key == other.key } else { self.name == other.name }
    }
}

fn printed_identity(sentence: &str, folder: &Path) -> Option<Identity> {
    let run = RunDir::new(folder.join(RUN));
    let evidence = Evidence::read(&run, &read_json::<Results>(&run.results()).ok()?);
    evidence.printed.into_iter().find(|it| it.sentence == sentence).map(|it| it.identity)
}

/// Returns the case that the saved run of a finding shows.
fn case_of(finding: &Finding, search: &Path) -> Result<Case, String> {
    let run = RunDir::new(finding.folder(search, 0).join(RUN));
    let (test, results): (RunSpec, Results) = (read_json(&run.test())?, read_json(&run.results())?);
    let all = Observed::all(&results, test.variant.as_deref()).into_iter();
    let fitting = all.filter(|observed| observed.symptom == finding.symptom);
    let observed = fitting.min_by_key(|observed| observed.summary != finding.summary);
    let mut observed = observed.ok_or_else(|| format!("its run does not show `{}`", finding.symptom))?;
    observed.signature.nemeses.clone_from(&finding.signature.nemeses);
    observed.earlier_kind.clone_from(&finding.signature.kind);
    Ok(Case { is_accepted: finding.is_accepted, reproduce: finding.reproduce.clone(), ..Case::new(observed) })
}
