//! The result of a search as text, as JSON, and in the files of its folder.

use super::{
    accepted::Accepted,
    page,
    state::{Finding, Profile, State},
};
use crate::exit::Exit;
use reports::{
    Ended,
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

pub fn learned(Profile { overhead, fail_over, greatest_rate, jobs, .. }: &Profile) -> String {
    format!(
        "a cluster starts and ends in {}, fails over in about {}, and bears {} operations a second; up to {jobs} run at a time",
        duration_of(overhead.0),
        duration_of(fail_over.0),
        count(*greatest_rate as u64)
    )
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

/// Returns the lines about trials that proved nothing.
pub fn doubts(state: &State) -> Vec<String> {
    let undecided = state.undecided.iter().map(|(code, (count, reason))| {
        format!("{} ended with exit code {code}, the last one because: {reason}", plural(*count, "trial", "trials"))
    });
    let unconfirmed = (state.unconfirmed > 0).then(|| {
        format!(
            "{} missed a limit that did not come back alone, or was not replayed",
            plural(state.unconfirmed, "trial", "trials")
        )
    });
    undecided.chain(unconfirmed).collect()
}

pub fn text(state: &State, folder: &Path) -> String {
    let worked: u64 = state.coverage.faults.values().map(|tally| tally.worked).sum();
    let (trials, spent) = (count(state.trials), duration_of(Duration::from_secs(state.spent_s as u64)));
    let mut text = beside("tried      ", &format!("{trials} trials with {} faults in {spent}", count(worked)));
    text += &beside("seen       ", &trend(state));
    let moments = state.coverage.moments.0.values();
    let hit = moments.clone().filter(|row| row.hit > 0).count();
    text += &beside("struck at  ", &format!("{hit} of {}", plural(moments.len() as u64, "event", "events")));
    let [faults, workloads, _] = state.coverage.unreached();
    if !faults.is_empty() || !workloads.is_empty() {
        text += &beside("not tested ", &[faults, workloads].concat().join(", "));
    }
    doubts(state).iter().for_each(|doubt| text += &beside("warning    ", doubt));
    for finding in &state.findings {
        let (sign, accepted) = if finding.is_accepted { ('–', " (accepted)") } else { ('✗', "") };
        text += &format!(
            "\n{}",
            beside(&format!("{sign} {:<2} ", finding.number), &format!("{}{accepted}", finding.signature))
        );
        text += &(beside("     ", &finding.summary) + &beside("     ", &evidence(finding)));
        text += &format!("{}\n", command(&finding.reproduce));
    }
    let (exit, reason) = state.verdict();
    let word = match exit {
        Exit::Valid => "✓ VALID  ",
        Exit::Violation => "✗ INVALID  ",
        Exit::Gate => "✗ LIMIT MISSED  ",
        Exit::Interrupted => "? INTERRUPTED  ",
        _ => "? PROVED NOTHING  ",
    };
    format!("{text}\nreport  {}\n\n{}", from_here(&folder.join(page::FILE)).display(), beside(word, &reason))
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
    let whole = Ended {
        duration: Duration::from_secs_f64(state.spent_s),
        ..case("search".to_owned(), exit, reason, String::new())
    };
    let findings = state.findings.iter().map(|finding| {
        case(
            finding.signature.to_string(),
            finding.exit(),
            finding.summary.clone(),
            format!("{}\n{}", evidence(finding), finding.reproduce),
        )
    });
    let cases: Vec<Ended> = [whole].into_iter().chain(findings).collect();
    reports::write_junit(&cases, path).map_err(|error| error.to_string())
}
