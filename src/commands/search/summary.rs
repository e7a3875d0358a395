//! The result of a search as text, as JSON, and in the files of its folder.

use super::{
    accepted::Accepted,
    account::{Account, Group, Undecided},
    finding::Finding,
    findings::MESSAGES_MAX,
    page, printed,
    state::{Profile, State},
};
use crate::exit::Exit;
use harness::checker::{Results, Verdict};
use reports::{
    Ended, Headline,
    text::{count, duration_of, from_here, plural},
    wrap::{beside, command},
};
use serde::Serialize;
use std::{fs, path::Path, time::Duration};

/// The result as `--format json` prints it.
#[derive(Serialize)]
pub struct Json<'a> {
    exit_code: u8,
    reason: String,
    #[serde(flatten)]
    state: &'a State,
}

impl Json<'_> {
    pub fn of(state: &State) -> Json<'_> {
        let (exit, reason) = state.verdict();
        Json { exit_code: crate::interrupt::exit_of(exit).code(), reason, state }
    }
}

pub fn learned(Profile { overhead, fail_over, is_measured, greatest_rate, jobs, .. }: &Profile) -> String {
    let fail_over = match (is_measured, duration_of(fail_over.0)) {
        (true, time) => format!("a fail-over took about {time}"),
        (false, time) => format!("faults are timed for a fail-over of {time}, which is assumed and not measured"),
    };
    format!(
        "a cluster starts and ends in {}, and has served {} operations a second; {fail_over}; up to {jobs} run at a time",
        duration_of(overhead.0),
        count(*greatest_rate as u64)
    )
}

/// Returns words such as `10 clean, 1 with a finding, 2 undecided`.
pub fn ends(Account { clean, with_finding, undecided, .. }: &Account) -> String {
    format!("{} clean, {} with a finding, {} undecided", count(*clean), count(*with_finding), count(*undecided))
}

/// Returns a sentence that says for how many events of the nodes a fault has waited.
pub fn events(state: &State) -> String {
    let moments = state.coverage.moments.0.values();
    let (all, hit) = (moments.len() as u64, moments.filter(|row| row.hit > 0).count());
    let all = plural(all, "kind of event", "kinds of events");
    format!("the nodes showed {all}, such as log lines; faults were timed to hit {hit} of them")
}

/// Returns how often a finding was seen, and how reliable its saved test is.
pub fn evidence(finding: &Finding) -> String {
    let (trials, faults) =
        (plural(finding.trials, "trial", "trials"), plural(finding.faults as u64, "fault", "faults"));
    let shrunk = if finding.is_shrunk { "shrunk to" } else { "not shrunk, so some nemeses may not matter:" };
    let replays = finding.replays.map_or("not replayed".to_owned(), |rate| {
        format!("came back in {} of {}", rate.shown, plural(rate.trials.into(), "replay", "replays"))
    });
    let rounds =
        if finding.rounds > 1 { format!("; the saved test has {} rounds", finding.rounds) } else { String::new() };
    format!("seen in {trials}, first after {:.0} s; {shrunk} {faults}; {replays}{rounds}", finding.first_s)
}

/// Returns a sentence that says whether a longer search would still reach something new.
pub fn trend(state: &State) -> String {
    let times = state.coverage.discoveries();
    let late = times.iter().filter(|time| **time > state.spent_s * 0.75).count();
    format!(
        "{} situations, events and overlaps of faults, {late} of them new in the last quarter of the time",
        times.len()
    )
}

/// Returns a sentence about undecided trials.
pub fn undecided(kind: Undecided, Group { trials, reason, .. }: &Group) -> String {
    let first = if *trials > 1 { ", the first one" } else { "" };
    format!("{} {}{first}: {reason}", plural((*trials).max(1), "trial", "trials"), kind.phrase())
}

pub fn warnings(state: &State) -> Vec<String> {
    let unused = state.unused.iter().map(|entry| format!("{entry} matches nothing that this search has found"));
    let unlisted = Some(state.account.with_unlisted).filter(|trials| *trials > 0).map(|trials| {
        let trials = plural(trials, "trial", "trials");
        format!("{trials} had more than {MESSAGES_MAX} different lines or messages; only the first are findings")
    });
    let reports = state.printed.iter().enumerate().map(|(position, warning)| {
        let more = if position + 1 == printed::PRINTED_MAX { "; further reports are not listed" } else { "" };
        format!("{warning}; its run is in {} of this search{more}", printed::folder(Path::new(""), position).display())
    });
    state.warnings.iter().cloned().chain(unused).chain(unlisted).chain(reports).collect()
}

pub fn accepted(is_accepted: bool) -> &'static str {
    if is_accepted { " (accepted)" } else { "" }
}

pub fn text(state: &State, folder: &Path) -> String {
    let worked: u64 = state.coverage.faults.values().map(|tally| tally.worked).sum();
    let (trials, spent) =
        (plural(state.trials, "trial", "trials"), duration_of(Duration::from_secs(state.spent_s as u64)));
    let mut text = beside("tried      ", &format!("{trials} with {} in {spent}", plural(worked, "fault", "faults")));
    text += &beside("trials     ", &ends(&state.account));
    text += &beside("seen       ", &trend(state));
    text += &beside("events     ", &events(state));
    let [faults, workloads, _] = state.coverage.unreached();
    let variants = state.untested_variants().into_iter().map(|name| format!("the variant {name}"));
    let untested = Vec::from_iter(variants.chain([faults, workloads].concat().into_iter().map(str::to_owned)));
    if !untested.is_empty() {
        text += &beside("not tested ", &untested.join(", "));
    }
    warnings(state).iter().for_each(|warning| text += &beside("warning    ", warning));
    for (kind, group) in state.groups() {
        text += &format!("\n{}", beside("?    ", &undecided(kind, &group)));
        text.extend(group.reproduce.map(|reproduce| format!("{}\n", command(&reproduce))));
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
            text += &format!("{}\n", command(&case.reproduce));
        }
    }
    let (exit, reason) = state.verdict();
    let Headline { sign, word, .. } =
        Headline::new(&Results { verdict: Verdict::Valid, exit_code: exit.into(), ..Results::default() });
    let verdict = beside(&format!("{sign} {word}  "), &reason);
    format!("{text}\nreport  {}\n\n{verdict}", from_here(&folder.join(page::FILE)).display())
}

/// Writes the page, the JUnit file, and the findings in the format of `--accept`.
pub fn write(state: &State, folder: &Path) -> Result<(), String> {
    let save =
        |name: &str, text: String| fs::write(folder.join(name), text).map_err(|error| format!("{name}: {error}"));
    save(page::FILE, page::page(state, folder))?;
    save("findings.toml", Accepted::text(&state.findings))?;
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
    reports::write_junit(&cases, path).map_err(|error| error.to_string())
}
