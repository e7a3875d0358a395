//! The result of a search as text, and in the files of its folder.

mod functions;
mod page;
mod points;

use crate::{
    Ended, Headline,
    lead::Lead,
    text::{count, duration_of, from_here, plural},
    verdict,
    wrap::{COLUMNS, beside},
};
use std::{fs, path::Path, time::Duration};
use whitewater_model::{
    checker::{Results, Verdict},
    exit::Exit,
    store::RunDir,
};
use whitewater_search::search::{Account, Finding, Group, MESSAGES_MAX, PRINTED_MAX, State, Undecided, printed_folder};

/// Returns words such as `10 clean, 1 with a finding, 2 undecided`.
fn ends(Account { clean, with_finding, undecided, .. }: &Account) -> String {
    format!("{} clean, {} with a finding, {} undecided", count(*clean), count(*with_finding), count(*undecided))
}

/// Returns a sentence that says how many trials were deterministic.
fn worlds(state: &State) -> String {
    let (simulated, branches) = (state.deterministic_trials, count(state.branches));
    let real = plural(state.trials.saturating_sub(simulated), "trial was", "trials were");
    let simulated = match simulated {
        0 => String::new(),
        trials => {
            format!(", and {} deterministic, of which {branches} repeated a prefix of another one", count(trials))
        }
    };
    let reason = state.real_because.as_ref().map(|reason| format!("; the search chose real trials, because {reason}"));
    format!("{real} real{simulated}{}", reason.unwrap_or_default())
}

/// Returns words such as `breadth 4, episodes 9`, with the trials of each source.
fn sources(state: &State) -> Option<String> {
    let rows = Vec::from_iter(state.sources.iter().map(|(name, row)| format!("{name} {}", count(row.trials))));
    (!rows.is_empty()).then(|| rows.join(", "))
}

/// Returns a sentence that says for how many events of the nodes a fault has waited.
fn events(state: &State) -> String {
    let moments = state.coverage.moments.0.values();
    let (all, hit) = (moments.len() as u64, moments.filter(|row| row.hit > 0).count());
    let all = plural(all, "kind of event", "kinds of events");
    format!("the nodes showed {all}, such as log lines; faults were timed to hit {hit} of them")
}

/// Returns how often a finding was seen, and how reliable its saved test is.
fn evidence(finding: &Finding) -> String {
    let (trials, faults) =
        (plural(finding.trials, "trial", "trials"), plural(finding.faults as u64, "fault", "faults"));
    let faults = match finding.is_shrunk {
        true if finding.rounds > 1 && finding.faults > 0 => format!("shrunk to {faults} in each round"),
        true => format!("shrunk to {faults}"),
        false if finding.faults <= 1 => faults,
        false => format!("{faults}, not shrunk, so some may not matter"),
    };
    let replays = finding.replays.map_or("not replayed".to_owned(), |rate| {
        format!("came back in {} of {}", rate.shown, plural(rate.trials.into(), "replay", "replays"))
    });
    let rounds =
        if finding.rounds > 1 { format!("; the saved test has {} rounds", finding.rounds) } else { String::new() };
    let source = finding.source.as_ref().map(|name| format!(" (source: {name})")).unwrap_or_default();
    format!("seen in {trials}, first after {:.0} s{source}; {faults}; {replays}{rounds}", finding.first_s)
}

/// Returns a sentence that says whether a longer search would still reach something new.
fn trend(state: &State) -> String {
    let times = state.coverage.discoveries();
    let late = times.iter().filter(|time| **time > state.spent_s * 0.75).count();
    format!(
        "{} situations, events and overlaps of faults, {late} of them new in the last quarter of the time",
        times.len()
    )
}

/// Returns a sentence about undecided trials.
fn undecided(kind: Undecided, Group { trials, reason, .. }: &Group) -> String {
    let first = if *trials > 1 { ", the first one" } else { "" };
    format!("{} {}{first}: {reason}", plural((*trials).max(1), "trial", "trials"), kind.phrase())
}

fn warnings(state: &State) -> Vec<String> {
    let unused = state.unused.iter().map(|entry| format!("{entry} matches nothing that this search has found"));
    let unlisted = Some(state.account.with_unlisted).filter(|trials| *trials > 0).map(|trials| {
        let trials = plural(trials, "trial", "trials");
        format!("{trials} had more than {MESSAGES_MAX} different lines or messages; only the first are findings")
    });
    let reports = state.printed.iter().enumerate().map(|(position, warning)| {
        let more = if position + 1 == PRINTED_MAX { "; further reports are not listed" } else { "" };
        format!("{warning}; its run is in {} of this search{more}", printed_folder(Path::new(""), position).display())
    });
    state
        .warnings
        .iter()
        .cloned()
        .chain(state.trial_warnings.sentences())
        .chain(unused)
        .chain(unlisted)
        .chain(reports)
        .collect()
}

fn accepted(is_accepted: bool) -> &'static str {
    if is_accepted { " (accepted)" } else { "" }
}

pub fn text(state: &State, folder: &Path) -> String {
    let worked: u64 = state.coverage.faults.values().map(|tally| tally.worked).sum();
    let (trials, spent) =
        (plural(state.trials, "trial", "trials"), duration_of(Duration::from_secs(state.spent_s as u64)));
    let mut text = beside("tried      ", &format!("{trials} with {} in {spent}", plural(worked, "fault", "faults")));
    text += &beside("trials     ", &ends(&state.account));
    text += &beside("world      ", &worlds(state));
    text.extend(sources(state).map(|sources| beside("sources    ", &sources)));
    text += &beside("seen       ", &trend(state));
    text += &beside("events     ", &events(state));
    text.extend(points::tables(state).map(|table| beside(&format!("{:11}", table.label), &table.sentence())));
    let [faults, workloads, _] = state.coverage.unreached();
    let variants = state.untested_variants().into_iter().map(|name| format!("the variant {name}"));
    let actions = state.coverage.untested_actions().into_iter().map(|name| format!("the action {name}"));
    let untested =
        Vec::from_iter(variants.chain(actions).chain([faults, workloads].concat().into_iter().map(str::to_owned)));
    text += &match untested.join(", ") {
        names if names.is_empty() => names,
        names if state.has_open_finding() => {
            beside("later      ", &format!("after the repair, search again to test {names}"))
        }
        names => beside("not tested ", &names),
    };
    warnings(state).iter().for_each(|warning| text += &beside("warning    ", warning));
    for (kind, group) in state.groups() {
        text += &format!("\n{}", beside("?    ", &undecided(kind, &group)));
        text.extend(group.reproduce.map(|reproduce| format!("{reproduce}\n")));
    }
    for finding in &state.findings {
        let sign = format!("{} {:<2} ", if finding.is_accepted { '–' } else { '✗' }, finding.number);
        text += &format!("\n{}", beside(&sign, &(finding.title() + accepted(finding.is_accepted))));
        for (position, case) in finding.cases.iter().enumerate() {
            if finding.cases.len() > 1 {
                text += &beside("   · ", &(finding.name_of(case) + accepted(case.is_accepted)));
            }
            text += &beside("     ", &case.observed.summary);
            text.extend((position == 0).then(|| beside("     ", &evidence(finding))));
            text += &format!("{}\n", case.reproduce);
        }
    }
    text += &format!("\nreport  {}\n", from_here(&folder.join(page::FILE)).display());
    let (exit, mut reason) = state.verdict_in_parts();
    if let Some(finding) = state.findings.iter().find(|finding| !finding.is_accepted)
        && let Some(Lead { cause, command }) = Lead::read(&RunDir::new(finding.folder(folder, 0).join("run")))
    {
        text += &format!("\nto explain finding {}, run\n{command}\n", finding.number);
        reason.remarks.splice(0..0, cause.map(|cause| format!("finding {}, {cause}", finding.number)));
    }
    let Headline { sign, word, .. } =
        Headline::new(&Results { verdict: Verdict::Valid, exit_code: exit.into(), ..Results::default() });
    format!("{text}\n{}", verdict::text(&format!("{sign} {word}"), &reason, exit, COLUMNS))
}

/// Writes the page and the JUnit file into the folder of a search.
pub fn write(state: &State, folder: &Path) -> Result<(), String> {
    let coverage = functions::Coverage::of(&whitewater_search::search::reached_in(folder));
    if let Some(text) = coverage.as_ref().and_then(functions::Coverage::lcov) {
        fs::write(folder.join(functions::LCOV_FILE), text)
            .map_err(|error| format!("{}: {error}", functions::LCOV_FILE))?;
    }
    fs::write(folder.join(page::FILE), page::page(state, folder, coverage.as_ref()))
        .map_err(|error| format!("{}: {error}", page::FILE))?;
    write_junit(state, &folder.join("junit.xml"))
}

pub fn write_junit(state: &State, path: &Path) -> Result<(), String> {
    let case = |suite: String, exit: Exit, reason: String, details: String| Ended {
        suite,
        seed: state.seed,
        duration: Duration::ZERO,
        exit_code: exit.code(),
        reason,
        details,
    };
    let (exit, reason) = state.verdict();
    let groups = state.groups().into_iter().flat_map(|(kind, group)| [Some(undecided(kind, &group)), group.reproduce]);
    let details = Vec::from_iter([ends(&state.account)].into_iter().chain(groups.flatten())).join("\n");
    let whole =
        Ended { duration: Duration::from_secs_f64(state.spent_s), ..case("search".to_owned(), exit, reason, details) };
    let findings = state.findings.iter().flat_map(|finding| {
        finding.cases.iter().map(|one| {
            let variant = one.observed.variant.as_ref().map(|name| format!(", in the variant {name}"));
            // A symptom that an earlier version has stored has no case, and may not be accepted.
            let is_accepted =
                one.is_accepted && (finding.is_accepted || finding.cases.iter().any(|it| !it.is_accepted));
            case(
                finding.signature.to_string() + &variant.unwrap_or_default(),
                if is_accepted { Exit::Valid } else { finding.exit_unless_accepted() },
                one.observed.summary.clone(),
                format!("{}\n{}\n{}", finding.name_of(one), evidence(finding), one.reproduce),
            )
        })
    });
    let cases: Vec<Ended> = [whole].into_iter().chain(findings).collect();
    crate::write_junit(&cases, path).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_report_names_the_variant_and_the_command_of_a_finding() {
        let signature = json!({"kind": "outage", "nemeses": []});
        let symptom = json!({"checker": "availability", "property": "Availability"});
        let case = json!({
            "identity": {"symptom": "outage"}, "signature": signature, "earlier_kind": "", "symptom": symptom,
            "variant": "safe", "summary": "<no answer>", "is_accepted": false, "reproduce": "again",
        });
        let finding = json!({
            "number": 1, "signature": signature, "symptom": symptom, "symptoms": [], "summary": "", "cases": [case],
            "trials": 1, "first_s": 1, "is_shrunk": true, "is_accepted": false, "faults": 0, "reproduce": "",
        });
        let finding: Finding = serde_json::from_value(finding).expect("a finding");
        let unshrunk = |faults| evidence(&Finding { is_shrunk: false, faults, ..finding.clone() });
        assert!(unshrunk(1).contains("; 1 fault; ") && unshrunk(2).contains("; 2 faults, not shrunk"));
        let findings = vec![finding];
        let state = State { findings, unused: vec!["entry 1".to_owned()], ..State::default() };
        let folder = tempfile::tempdir().expect("a folder");
        write(&state, folder.path()).expect("two files");
        let [page, junit] =
            [page::FILE, "junit.xml"].map(|name| fs::read_to_string(folder.path().join(name)).expect(name));
        assert!(page.contains("&lt;no answer&gt;") && page.contains("entry 1 matches nothing"));
        for report in [page, junit, text(&state, folder.path())] {
            assert!(report.contains("in the variant safe") && report.contains("again"), "{report}");
        }
    }
}
