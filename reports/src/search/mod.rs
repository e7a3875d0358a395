//! The result of a search as text, and in the files of its folder.

mod answers;
mod branches;
mod entry;
mod functions;
mod page;
mod points;
mod progress;
mod text;

pub use text::{brief_text, text};

use crate::{
    Ended, Headline, Tone,
    text::{count, listed, plural},
};
use std::{fs, path::Path, time::Duration};
use whitewater_model::{
    checker::{Results, Verdict},
    exit::Exit,
};
use whitewater_search::search::{Account, Finding, Group, MESSAGES_MAX, PRINTED_MAX, State, printed_folder};

/// Returns words such as `10 clean, 1 with a finding, 2 undecided`.
fn ends(Account { clean, with_finding, undecided, .. }: &Account) -> String {
    format!("{} clean, {} with a finding, {} undecided", count(*clean), count(*with_finding), count(*undecided))
}

/// Returns a sentence that says how many trials were deterministic.
fn worlds(state: &State) -> String {
    let simulated = state.deterministic_trials;
    let real = count(state.trials.saturating_sub(simulated));
    let reason = state.real_because.as_ref().map(|reason| format!("; the search chose real trials, because {reason}"));
    format!(
        "{} ran in a simulation, and {real} in real time{}",
        plural(simulated, "trial", "trials"),
        reason.unwrap_or_default()
    )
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

/// Returns the words that follow `the saved test`: how often it has failed, and whether the user can rely on it.
fn saved_test(finding: &Finding, position: usize) -> String {
    let Some(saved) = finding.saved_test(position) else {
        return "has not been run, so it may pass although the bug is there".to_owned();
    };
    let mut failed =
        format!("failed in {} of {}", saved.failed.shown, plural(saved.failed.trials.into(), "run", "runs"));
    if saved.failed_otherwise > 0 {
        failed += &format!(", and in {} more for another reason", saved.failed_otherwise);
    }
    if saved.is_reliable {
        format!("{failed}; it makes up to {}", plural(saved.runs.into(), "run", "runs"))
    } else {
        format!("does not fail reliably: it {failed}, so it may pass although the bug is there")
    }
}

/// Returns how often a finding was seen, and how often it came back.
fn evidence(finding: &Finding) -> String {
    let (trials, faults) =
        (plural(finding.trials, "trial", "trials"), plural(finding.faults as u64, "fault", "faults"));
    let faults = match finding.is_shrunk {
        true => format!("shrunk to {faults}"),
        false if finding.faults <= 1 => faults,
        false => format!("{faults}, not shrunk, so some may not matter"),
    };
    let unfinished = if finding.repeats_branch { "came back in a cold replay" } else { "not replayed" };
    let replays = finding.replays.map_or(unfinished.to_owned(), |rate| {
        format!("came back in {} of {}", rate.shown, plural(rate.trials.into(), "replay", "replays"))
    });
    let rounds = if finding.rounds > 1 {
        format!("; each run of the saved test repeats its faults {} times", finding.rounds)
    } else {
        String::new()
    };
    let source = finding.source.as_ref().map(|name| format!(" (source: {name})")).unwrap_or_default();
    format!("seen in {trials}, first after {:.0} s{source}; {faults}; {replays}{rounds}", finding.first_s)
}

/// Names the findings for whose shrinking the search had no time.
fn unshrunk(state: &State) -> Option<String> {
    // `is_shrunk` covers only the nemeses, and the replays follow the last candidate.
    let is_finished = |finding: &Finding| finding.is_shrunk && finding.replays.is_some();
    let findings = state.findings.iter().filter(|it| !it.is_accepted && !is_finished(it) && it.faults > 1);
    let numbers = Vec::from_iter(findings.map(|finding| finding.number.to_string()));
    let noun = if numbers.len() == 1 { "finding" } else { "findings" };
    (!numbers.is_empty()).then(|| format!("{noun} {}; `shrink` finds the faults that a run needs", listed(&numbers)))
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
fn undecided(phrase: &str, Group { trials, reason, .. }: &Group) -> String {
    let first = if *trials > 1 { ", the first one" } else { "" };
    format!("{} {phrase}{first}: {reason}", plural((*trials).max(1), "trial", "trials"))
}

fn warnings(state: &State) -> Vec<String> {
    let unused = state.unused.iter().map(|entry| format!("{entry} matches nothing that this search has found"));
    let unlisted = Some(state.account.with_unlisted).filter(|trials| *trials > 0).map(|trials| {
        let trials = plural(trials, "trial", "trials");
        format!("{trials} had more than {MESSAGES_MAX} different lines or messages; only the first are findings")
    });
    let reports = state.printed.iter().enumerate().filter(|(position, _)| !state.is_report_of_finding(*position));
    let reports = reports.map(|(position, warning)| {
        let trials = plural(state.printed_counts.of(position), "trial", "trials");
        format!(
            "in {trials}: {warning}; its run is in {} of this search",
            printed_folder(Path::new(""), position).display()
        )
    });
    let more = (state.printed.len() == PRINTED_MAX).then(|| "further reports of crashes are not listed".to_owned());
    state
        .warnings
        .iter()
        .cloned()
        .chain(state.trial_warnings.sentences())
        .chain(unused)
        .chain(unlisted)
        .chain(reports)
        .chain(more)
        .collect()
}

/// A search that has hardly begun, or has left much out, must not look like a complete one. Its exit code is the same.
fn headline(state: &State, exit: Exit) -> Headline {
    let usual = Headline::new(&Results { verdict: Verdict::Valid, exit_code: exit.into(), ..Results::default() });
    let word = match exit {
        Exit::Valid if progress::Progress::of(state).is_early() => "VALID SO FAR",
        Exit::Valid if state.points_ruled_out().is_some() => "VALID IN PART",
        _ => return usual,
    };
    Headline { word, sign: "…", tone: Tone::Doubt, ..usual }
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
    let groups = state
        .phrased_groups()
        .into_iter()
        .flat_map(|(_, phrase, group)| [Some(undecided(phrase, &group)), group.reproduce]);
    let details = Vec::from_iter([ends(&state.account)].into_iter().chain(groups.flatten())).join("\n");
    let whole =
        Ended { duration: Duration::from_secs_f64(state.spent_s), ..case("search".to_owned(), exit, reason, details) };
    let findings = state.findings.iter().flat_map(|finding| {
        finding.cases.iter().enumerate().map(|(position, one)| {
            let (part, _) = finding.part_of(position);
            let variant = one.observed.variant.as_ref().map(|name| format!(", in the variant {name}"));
            // A symptom that an earlier version has stored has no case, and may not be accepted.
            let is_accepted = one.is_accepted && (part.is_accepted || part.cases.iter().any(|it| !it.is_accepted));
            case(
                part.signature.to_string() + &variant.unwrap_or_default(),
                if is_accepted { Exit::Valid } else { finding.exit_unless_accepted() },
                one.observed.summary.clone(),
                [
                    finding.name_of(one),
                    evidence(part),
                    format!("the saved test {}", saved_test(finding, position)),
                    one.reproduce.clone(),
                ]
                .join("\n"),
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

    fn crash(number: u32, message: &str, caller: &str, first_s: f64) -> Finding {
        let signature = json!({"kind": "", "nemeses": []});
        let symptom = json!({"checker": "processes", "property": ""});
        let case = json!({
            "identity": {"symptom": "crash", "message": message, "frames": [caller]}, "signature": signature, "earlier_kind": "",
            "symptom": symptom, "summary": message, "is_accepted": false, "reproduce": format!("findings/{number}/run"),
        });
        let finding = json!({
            "number": number, "signature": signature, "symptom": symptom, "symptoms": [], "summary": "", "cases": [case],
            "trials": 1, "first_s": first_s, "is_shrunk": true, "is_accepted": false, "faults": 0, "reproduce": "",
        });
        serde_json::from_value(finding).expect("a finding")
    }

    #[test]
    fn an_entry_shows_a_few_symptoms_and_the_page_has_all() {
        let messages = ["no log", "no log", "no peer", "no vote", "no term", "no leader"];
        let parts = Vec::from_iter((1..).zip(messages).map(|(number, message)| crash(number, message, "load", 1.0)));
        let cases = Vec::from_iter(parts.iter().flat_map(|part| part.cases.clone()));
        let findings = vec![Finding { cases, parts: parts.clone(), ..parts[0].clone() }];
        let (state, folder) = (State { findings, ..State::default() }, Path::new("none"));
        let brief = brief_text(&state, folder);
        assert!(
            brief.contains("also: no vote") && brief.contains("2 more symptoms") && !brief.contains("no term"),
            "{brief}"
        );
        assert_eq!((brief.matches("✗ 1").count(), brief.matches("no log").count()), (1, 1), "{brief}");
        for report in [text(&state, folder), page::page(&state, folder, None)] {
            assert!((2..=6).all(|number| report.contains(&format!("findings/1/symptoms/{number}/run"))), "{report}");
        }
    }

    #[test]
    fn a_warning_has_its_trials_and_does_not_repeat_a_finding() {
        let findings = vec![crash(1, "the log has no snapshot", "load", 1.0)];
        let identities =
            [&findings[0], &crash(2, "the peer is gone", "send", 1.0)].map(|it| it.first().identity.clone());
        let state = State {
            printed: ["no snapshot", "no peer"].map(str::to_owned).into(),
            printed_identities: identities.map(Some).into(),
            printed_counts: serde_json::from_value(json!([1, 10])).expect("counts"),
            findings,
            ..State::default()
        };
        assert_eq!(warnings(&state), ["in 10 trials: no peer; its run is in warnings/2 of this search"]);
    }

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
        for report in [page, junit, brief_text(&state, folder.path())] {
            assert!(report.contains("in the variant safe") && report.contains("again"), "{report}");
        }
    }

    #[test]
    fn each_report_says_how_often_the_saved_test_failed() {
        let saved = |shown, is_reliable| {
            let failed = json!({"shown": shown, "trials": 8});
            json!([{"case": 0, "failed": failed, "failed_otherwise": 0, "runs": 13, "is_reliable": is_reliable}])
        };
        for (saved, words) in [
            (json!([]), "has not been run"),
            (saved(4, true), "failed in 4 of 8 runs; it makes up to 13 runs"),
            (saved(1, false), "does not fail reliably: it failed in 1 of 8 runs"),
        ] {
            let saved_tests = serde_json::from_value(saved).expect("a list");
            let findings = vec![Finding { saved_tests, ..crash(1, "no log", "load", 1.0) }];
            let state = State { findings, ..State::default() };
            for report in [brief_text(&state, Path::new("none")), page::page(&state, Path::new("none"), None)] {
                assert!(report.contains(words) && report.contains("findings/1/test.toml"), "{report}");
            }
        }
    }

    #[test]
    fn each_report_says_why_trials_started_cold_and_that_a_branch_differed() {
        let branching = json!({
            "branched": 4, "cold_because": {"no AIO": 2}, "refusal": "no AIO",
            "difference": {"sentence": "", "cause": "checkpoint"},
        });
        let branching = serde_json::from_value(branching).expect("an account");
        let state = State { deterministic_trials: 6, branching, ..State::default() };
        for report in [brief_text(&state, Path::new("none")), page::page(&state, Path::new("none"), None)] {
            for words in ["4 of 6 simulations", "2 trials started cold: no AIO", "went on without checkpoints"] {
                assert!(report.contains(words), "{report}");
            }
        }
    }

    #[test]
    fn a_search_whose_options_allow_no_crash_point_is_valid_in_part() {
        let mut state = State { trials: 3, deterministic_trials: 3, ..State::default() };
        assert_eq!(headline(&state, Exit::Valid).word, "VALID IN PART");
        for report in [brief_text(&state, Path::new("none")), page::page(&state, Path::new("none"), None)] {
            assert!(report.contains("no crash points: none of the chosen nemeses"), "{report}");
        }
        state.coverage.faults.entry("kill".to_owned()).or_default().worked = 1;
        assert_eq!(headline(&state, Exit::Valid).word, "VALID");
    }
}
