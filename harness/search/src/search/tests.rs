//! The bookkeeping of a search, on made-up outcomes.

mod accepting;
#[allow(clippy::disallowed_types)]
mod budget;
mod bugs;
mod checked;
mod drawing;
mod jobs;
mod judgement;
mod made_up;
mod saved_tests;
mod stored;
mod whole;

use super::{task::Task, *};
use crate::{
    checker::Obstacles,
    exit::Exit,
    store::read_json,
    test::{RunSpec, Test},
};
use made_up::{Made, Stored, accepted, entries, with};
use std::{collections::BTreeSet, fs};

/// The checker, the property and the text of a violation.
type Said = (&'static str, &'static str, &'static str);

const LOST: Said = ("set-full", "Lost Element", "7 is lost");
const LOST_SUM: Said = ("counter", "Lost Addition", "3 is missing");
const INVENTED: Said = ("set-full", "Unexpected Element", "424242 was never added");
const METRICS: Said = ("logs", "Clean Logs", "ERROR no metrics at 9");
const CHECKSUM: Said = ("logs", "Clean Logs", "ERROR bad checksum");
const OUTAGE: Said = ("availability", "Availability", "no answer for 4 s");
const KNOWN_LINE: &str = "[[accepted]]\nkind = 'forbidden-line'\nline = 'ERROR no *'\nnemeses = []\n";

fn not_recovered() -> Made {
    let obstacles = Obstacles { not_recovered: Some("n1 did not come back".to_owned()), ..Obstacles::default() };
    Made { obstacles, is_unbearable: true, ..Made::default() }
}

#[test]
fn valid_needs_a_drawn_trial_that_was_judged() {
    let obstacles = Obstacles { not_judged: Some("no write was seen".to_owned()), ..Obstacles::default() };
    let (vain, clean) = (Made { obstacles, ..Made::default() }, Made::default());
    assert_eq!(Stored::of("", &[clean.clone(), vain.clone()]).ends(), (0, [1, 0, 1]));
    let stored = Stored::of("", std::slice::from_ref(&vain));
    stored.resume("", |search| (0..2).for_each(|_| clean.end(search, Task::Measure { is_bearable: true })));
    assert_eq!(stored.ends(), (4, [2, 0, 1]));
    assert!(stored.kept("undecided/nothing").contains("no write was seen"));
    assert_eq!(Stored::of(KNOWN_LINE, &[with(&[METRICS])]).ends(), (0, [0, 1, 0]));
    assert_eq!(Stored::of(KNOWN_LINE, &[Made { violations: vec![METRICS], ..vain }]).ends(), (4, [0, 0, 1]));
}

#[test]
fn one_failure_of_the_harness_is_kept_and_decides_the_exit_code() {
    let (failed, clean) = (Made { error: Some(Exit::Trouble), ..Made::default() }, Made::default());
    let stored = Stored::of("", &[clean.clone(), clean.clone(), failed.clone(), clean.clone()]);
    assert_eq!(stored.ends(), (255, [3, 0, 1]));
    let merged = Stored::merged(&[&Stored::of("", &[Made::default()]), &stored]);
    assert_eq!(merged.ends(), (255, [4, 0, 1]));
    merged.kept("undecided/failure");
    let obstacles = Obstacles { trouble: Some("the disk is full".to_owned()), ..Obstacles::default() };
    assert_eq!(Stored::of(KNOWN_LINE, &[clean, Made { obstacles, ..with(&[METRICS]) }]).ends().0, 255);
    assert_eq!(Stored::of("", &[failed, with(&[LOST])]).ends(), (1, [0, 1, 1]));
}

#[test]
fn each_violation_of_a_trial_keeps_the_run() {
    let stored = Stored::of(KNOWN_LINE, &[with(&[METRICS, CHECKSUM, LOST, INVENTED]), with(&[METRICS, LOST])]);
    assert_eq!(stored.ends(), (1, [0, 2, 0]));
    let findings = stored.state().findings;
    let seen = Vec::from_iter(findings.iter().map(|finding| (finding.trials, finding.is_accepted)));
    assert_eq!(seen, [(2, true), (1, false), (2, false), (1, false)]);
    (1..=4).for_each(|number| assert!(stored.kept(&format!("findings/{number}")).contains("424242")));
}

#[test]
fn a_new_symptom_or_variant_of_a_finding_has_its_own_run_also_after_a_merge() {
    let fast = |said| Made { variant: Some("fast"), ..with(&[said]) };
    let safe = Made { variant: Some("safe"), ..with(&[("set-full", "Lost Element", "99 is lost")]) };
    let whole = Stored::of("", &[fast(LOST), fast(LOST_SUM), safe.clone(), fast(LOST)]);
    let merged =
        Stored::merged(&[&Stored::of("", &[fast(LOST)]), &Stored::of("", &[fast(LOST_SUM), safe, fast(LOST)])]);
    for stored in [whole, merged] {
        let state = stored.state();
        assert_eq!(
            Vec::from_iter(state.findings.iter().map(|it| it.title())),
            ["wrong answers (lost) under kill, in the variants fast, safe"]
        );
        assert!(
            stored.kept("findings/1").contains(LOST.2) && stored.kept("findings/1/symptoms/2").contains(LOST_SUM.2)
        );
        assert!(stored.kept("findings/1/symptoms/3").contains("99 is lost"));
        assert!(entries(&state.findings).contains("safe"));
    }
}

#[test]
fn a_cluster_that_does_not_come_back_is_never_valid_under_any_load() {
    let hidden = Made { violations: vec![METRICS], ..not_recovered() };
    let stored = Stored::of(KNOWN_LINE, &[Made::default(), hidden.clone()]);
    assert_eq!(stored.ends(), (4, [1, 0, 1]));
    assert!(Stored::merged(&[&stored]).kept("unconfirmed/1").contains("did not come back"));
    stored.resume(KNOWN_LINE, |search| (0..3).for_each(|_| hidden.replay(search)));
    assert_eq!(stored.ends(), (3, [1, 4, 0]));
    assert!(stored.kept("findings/2").contains("did not come back") && !stored.path().join("unconfirmed").exists());

    let once = Stored::of("", &[Made::default(), not_recovered()]);
    once.resume("", |search| Made::default().replay(search));
    assert_eq!(once.ends(), (4, [2, 0, 1]));
    once.kept("undecided/not-recovered");
    let accepted = "[[accepted]]\nkind = 'outage'\nnemeses = ['kill']";
    assert_eq!(Stored::of(accepted, &[not_recovered()]).ends(), (0, [0, 1, 0]));
}

#[test]
fn an_outage_that_the_load_or_the_machine_explains_accuses_no_system() {
    let stored = Stored::of("", &[Made::default(), Made { is_unbearable: true, ..with(&[OUTAGE]) }, with(&[OUTAGE])]);
    assert_eq!(stored.ends(), (4, [1, 0, 2]));
    stored.resume("", |search| [with(&[OUTAGE]), Made::default()].iter().for_each(|made| made.replay(search)));
    assert_eq!(stored.ends(), (0, [2, 0, 3]));
    assert_eq!(
        Vec::from_iter(stored.state().account.kinds.into_keys()),
        [Undecided::NotRepeated, Undecided::Overloaded]
    );
}

#[test]
fn a_violation_in_the_replay_of_an_outage_is_a_finding() {
    let stored = Stored::of("", &[with(&[OUTAGE])]);
    stored.resume("", |search| [with(&[OUTAGE]), with(&[LOST])].iter().for_each(|made| made.replay(search)));
    assert_eq!(stored.ends(), (1, [0, 1, 2]));
}

#[test]
fn the_written_entries_accept_their_findings_and_no_others() {
    let crash = |text| ("processes", "Process Liveness", text);
    let own = |text| ("own-check", "Own Check", text);
    let fast = |said: Said| Made { variant: Some("fast"), ..with(&[said]) };
    let known = [LOST, METRICS, crash("panic: no log at 7"), own("replicas differ"), ("mine", "Mine", "x")].map(fast);
    let text = entries(&Stored::of("", &known).state().findings);
    let again = Stored::of(&text, &known);
    assert_eq!((again.ends().0, again.warnings()), (0, Vec::new()), "{text}");
    let others =
        [INVENTED, LOST_SUM, CHECKSUM, crash("panic: no vote"), own("a gap"), ("mine", "Other", "x")].map(fast);
    for other in others.into_iter().chain([Made { variant: Some("safe"), ..with(&[LOST]) }]) {
        assert_eq!(Stored::of(&text, &[known[0].clone(), other.clone()]).ends().0, 1, "{:?}", other.violations);
    }
}

#[test]
fn entries_of_earlier_versions_accept_as_before_with_warnings() {
    let entry = |kind: &str, nemeses: &str| format!("[[accepted]]\nkind = '{kind}'\nnemeses = [{nemeses}]\n");
    let text = entry("wrong answers", "'restart'") + &entry("forbidden line (ERROR no metrics at #)", "'pause'");
    let stored = Stored::of(&(text + &entry("outage", "")), &[with(&[LOST, INVENTED, METRICS])]);
    let warnings = stored.warnings();
    assert_eq!((stored.ends().0, warnings.len()), (0, 2), "{warnings:?}");
    assert!(warnings[0].starts_with("entry 1") && warnings[0].contains("too wide"));
    assert!(warnings[1].starts_with("entry 3") && stored.state().unused.len() == 1);
    assert_eq!(Stored::of(&entry("wrong answers", "'pause'"), &[with(&[LOST])]).ends().0, 1);
    assert_eq!(Stored::of(&entry("forbidden line (*metrics*)", ""), &[with(&[METRICS])]).ends().0, 0);
    assert_eq!(Stored::of(&entry("forbidden line (*metrics*)", ""), &[with(&[METRICS, CHECKSUM])]).ends().0, 1);
}

#[test]
fn an_entry_with_nemeses_hides_no_bug_that_needs_none() {
    let known = entries(&Stored::of("", &[with(&[LOST])]).state().findings);
    let after = |control: Option<Made>| {
        let stored = Stored::of(&known, &[with(&[LOST])]);
        stored.resume(&known, |search| control.iter().for_each(|made| made.control(search)));
        let (exit, reason) = Stored::merged(&[&stored]).state().verdict();
        (exit.code(), reason.contains("not replayed without"))
    };
    assert_eq!(after(None), (0, true));
    assert_eq!(after(Some(Made::default())), (0, false));
    assert_eq!(after(Some(with(&[LOST]))), (1, false));
    assert_eq!(after(Some(Made { error: Some(Exit::Unknown), ..Made::default() })), (0, true));
    let line = Stored::of(&KNOWN_LINE.replace("[]", "['kill']"), &[with(&[METRICS])]).state();
    assert!(line.findings[0].is_accepted && line.due_controls().next().is_none());
}

#[test]
fn the_count_of_further_messages_is_never_accepted() {
    let more = ("own-check", "Own Check", "4 more messages of the command `check` differ from the 9 that are reported");
    let all = "[[accepted]]\nkind = '*'\nnemeses = []\n\
               [[accepted]]\nkind = 'property'\nchecker = '*'\nproperty = '*'\nnemeses = []";
    let stored = Stored::of(all, &[with(&[more])]);
    assert_eq!(stored.ends().0, 1);
    assert!(!entries(&stored.state().findings).contains("kind"));
}

#[test]
fn many_accepted_lines_are_few_findings_and_hide_no_other() {
    let line = |length| ("logs", "Clean Logs", &*format!("ERROR no {}", "!".repeat(length)).leak());
    let stored = Stored::of(KNOWN_LINE, &[with(&Vec::from_iter((1..150).map(line).chain([CHECKSUM])))]);
    assert_eq!((stored.ends().0, stored.state().findings.len()), (1, triage::ACCEPTED_MAX + 1));
}

#[test]
fn the_verdict_names_untested_variants_and_outages_beside_accepted_crashes() {
    let crash = ("processes", "Process Liveness", "panic: no log");
    let known = entries(&Stored::of("", &[with(&[crash])]).state().findings);
    let trials = [with(&[crash]), with(&[crash, OUTAGE]), Made { violations: vec![crash], ..not_recovered() }];
    let mut state = Stored::of(&known, &trials).state();
    state.variants.entry("safe".to_owned()).or_default();
    let (exit, reason) = state.verdict();
    assert_eq!(exit, Exit::Valid);
    assert!(
        reason.contains("the variant safe was not tested") && reason.contains("in 2 trials, an outage"),
        "{reason}"
    );
}

#[test]
fn a_trial_that_measures_the_system_does_not_test_its_variant() {
    let stored = Stored::of("", &[Made::default()]);
    stored.resume("", |search| {
        search.state.variants.insert("fast".to_owned(), Tally::default());
        Made { variant: Some("fast"), ..Made::default() }.end(search, Task::Measure { is_bearable: true });
    });
    assert_eq!(stored.state().untested_variants(), ["fast"]);
}

#[test]
fn an_untried_nemesis_is_a_remark_unless_there_is_a_finding() {
    let remarks = |trials: &[Made]| {
        let mut state = Stored::of("", trials).state();
        state.coverage.faults.insert("pause".to_owned(), Tally::default());
        state.verdict_in_parts().1.remarks
    };
    let untested = "the nemesis pause was not tested".to_owned();
    assert!(remarks(&[Made::default()]).contains(&untested));
    assert!(!remarks(&[with(&[("processes", "Process Liveness", "panic: no log")])]).contains(&untested));
}

#[test]
fn a_verdict_says_which_kinds_of_trials_the_search_has_left_out() {
    let stored = Stored::of("", &[Made::default()]);
    assert!(stored.state().verdict().1.contains("all trials were real"));
    stored.resume("", |search| {
        search.state.deterministic_trials = 2;
        search.state.coverage.scenarios = [("judged".to_owned(), 1), ("failed".to_owned(), 0)].into();
    });
    let reason = Stored::merged(&[&stored]).state().verdict().1;
    assert!(reason.contains("scenarios without a try: 1 of 2") && !reason.contains("were real"), "{reason}");
}

#[test]
fn clean_trials_hide_no_workload_that_never_works_and_no_untried_nemesis() {
    let mut state = State { deterministic_trials: 9, ..Stored::of("", &vec![Made::default(); 9]).state() };
    let faults = [("pause", 0), ("power whole", 0), ("power torn", 1)];
    state.coverage.faults = faults.map(|(kind, worked)| (kind.to_owned(), Tally { tried: 1, worked })).into();
    for (tried, expected) in [(1, Exit::Valid), (3, Exit::Nothing)] {
        state.coverage.workloads.insert("queue".to_owned(), Tally { tried, worked: 0 });
        let (exit, reason) = state.verdict();
        assert_eq!(exit, expected);
        let untested = "the nemesis pause was not tested; the workload queue was not tested";
        assert!(reason.ends_with(&format!("{untested}; kinds of faults that were not tested: 2 of 3")), "{reason}");
    }
}

#[test]
fn an_outage_is_put_down_to_a_fault_just_after_the_last_success() {
    let out = tempfile::tempdir().unwrap();
    let test = RunSpec::new(Test { nemesis: vec!["kill".to_owned()], out: out.path().into(), ..Default::default() });
    for (said, nemeses) in [(OUTAGE, 1), (LOST, 0)] {
        let (mut results, _) = with(&[said]).run(&test, &[]);
        results.checkers.values_mut().for_each(|result| result.violations[0].time = Some(0));
        assert_eq!(Observed::all(&results, None)[0].signature.nemeses.len(), nemeses);
    }
}

#[test]
fn two_symptoms_of_a_finding_have_two_names() {
    use crate::checker::objects::WrongAnswer;
    let mut state = Stored::of("", &[with(&[LOST])]).state();
    let mut missed = state.findings[0].first().clone();
    missed.identity = Identity::WrongAnswer { class: WrongAnswer::Missed };
    assert_eq!(state.note(missed, (&[], &BTreeSet::new()), None, 0.0), (1, Some(1)));
    let finding = &state.findings[0];
    assert_ne!(finding.name_of(&finding.cases[0]), finding.name_of(&finding.cases[1]));
}

#[test]
fn an_entry_for_stale_answers_does_not_accept_one_that_may_be_lost() {
    use crate::checker::objects::WrongAnswer;
    let mut state = Stored::of("", &[with(&[LOST])]).state();
    state.findings[0].cases[0].observed.identity = Identity::WrongAnswer { class: WrongAnswer::Stale };
    let stale = state.findings[0].first().clone();
    let missed = Observed { identity: Identity::WrongAnswer { class: WrongAnswer::Missed }, ..stale.clone() };
    let accepts =
        |state: &State| [&stale, &missed].map(|it| accepted(&entries(&state.findings)).unwrap().covers(it, &[]));
    assert_eq!(accepts(&state), [true, false]);
    state.note(missed.clone(), (&[], &BTreeSet::new()), None, 0.0);
    assert_eq!(accepts(&state), [true, true]);
}

#[test]
fn an_entry_with_features_does_not_accept_a_trial_without_them() {
    let mut state = Stored::of("", &[with(&[LOST])]).state();
    let lost = state.findings.remove(0).first().clone();
    let features = ["merge", "trigger"].map(str::to_owned);
    let (number, _) = state.note(lost.clone(), (&features, &BTreeSet::new()), None, 0.0);
    let mut shrunk = state.findings.clone();
    shrunk[0].features.as_mut().unwrap().needed = features[..1].to_vec();
    let file = accepted(&entries(&shrunk)).unwrap();
    file.mark(&mut state.findings[0]);

    assert_eq!(state.note(lost.clone(), (&features[..1], &BTreeSet::new()), None, 0.0), (number, None));
    assert_eq!(state.note(lost, (&features[1..], &BTreeSet::new()), None, 0.0), (number + 1, Some(0)));
    assert!(state.join(number + 1).is_empty());
    file.mark(&mut state.findings[1]);
    assert!(state.findings[0].is_accepted && !state.findings[1].is_accepted);
}

#[test]
fn a_loss_with_features_does_not_hide_one_under_a_fault_without_them() {
    let under_kill = Stored::of("", &[with(&[LOST])]).state().findings[0].first().clone();
    let mut without_fault = under_kill.clone();
    without_fault.signature.nemeses.clear();
    for (features, findings) in [("", 2), ("trigger", 2), ("merge trigger", 1)] {
        let features = Vec::from_iter(features.split_whitespace().map(str::to_owned));
        let trials = [(&without_fault, vec!["merge".to_owned()]), (&under_kill, features)];
        for order in [[0, 1], [1, 0]] {
            let mut state = State::new("mysql".to_owned(), 1);
            for (observed, features) in order.map(|position| &trials[position]) {
                let (number, _) = state.note((*observed).clone(), (features, &BTreeSet::new()), None, 0.0);
                state.join(number);
            }
            assert_eq!(state.findings.len(), findings, "{trials:?} {order:?}");
        }
    }
}

#[test]
fn with_features_another_symptom_in_another_variant_is_another_finding() {
    let mut state = Stored::of("", &[with(&[LOST])]).state();
    let mut lost = state.findings.remove(0).first().clone();
    lost.signature.nemeses.clear();
    let numbers = [("a", "G2"), ("a", "G0"), ("b", "G2"), ("c", "G1c")].map(|(variant, property)| {
        lost.variant = Some(variant.to_owned());
        lost.symptom.property = property.to_owned();
        state.note(lost.clone(), (&["merge".to_owned()], &BTreeSet::new()), None, 0.0).0
    });
    assert_eq!(numbers, [2, 2, 2, 3]);
}

#[test]
fn each_report_of_a_crash_that_is_no_violation_is_a_warning_with_a_run() {
    let printed = |text: &str| Made { warnings: vec![text.to_owned()], ..Made::default() };
    let said = ["n1 printed `panic: 7` (a)", "n2 printed `panic: 8` (b)", "n1 printed `KeyError` (a)", "it was slow"];
    let merged = Stored::merged(&[&Stored::of("", &said.map(printed))]);
    assert_eq!((merged.ends().0, merged.state().printed.len()), (0, 2));
    assert!(fs::read_to_string(merged.path().join("warnings/2/run/results.json")).unwrap().contains("KeyError"));
}

#[test]
fn one_panic_is_one_warning_whatever_its_callers_and_its_error() {
    use crate::verdict::{Evidence, Printed};
    let search = tempfile::tempdir().unwrap();
    let (run, mut state) = (search.path().join("trial"), State::new("raft".to_owned(), 1));
    fs::create_dir(&run).unwrap();
    let report = |(message, frames): &(&str, &str)| {
        let frames = frames.split(' ').map(str::to_owned).collect();
        let identity = Identity::Crash { message: message.to_string(), frames, status: String::new() };
        Printed { identity, sentence: message.to_string() }
    };
    let (full, broken) = ("panic: cannot save the term: disk full", "panic: cannot save the term: bad sector");
    for trial in
        [&[(full, "save vote"), (full, "save elect")][..], &[(broken, "save append"), ("panic: no log", "save")]]
    {
        let evidence = Evidence { printed: trial.iter().map(report).collect(), ..Evidence::default() };
        state.note_reports(&evidence, &run, search.path()).unwrap();
    }
    assert_eq!(state.printed, [full, "panic: no log"]);
    assert_eq!([0, 1].map(|position| state.printed_counts.of(position)), [2, 1]);
}

#[test]
fn a_node_that_does_not_start_is_no_failure_of_whitewater() {
    let failed = Made { error: Some(Exit::Trouble), ..Made::default() };
    let crashed = Made { no_start: Some("n1 did not start: KeyError"), ..failed.clone() };
    let stored = Stored::of("", &[Made::default(), crashed.clone(), crashed]);
    assert!(stored.state().verdict().1.starts_with("2 trials ended because a node did not start"));
    let merged = Stored::merged(&[&stored, &Stored::of("", &[failed])]);
    assert_eq!((merged.ends(), merged.state().undecided[&255].0), ((255, [1, 0, 3]), 3));
    assert_eq!(merged.state().no_start.unwrap().reason, "n1 did not start: KeyError");
    assert!(merged.kept("undecided/no-start") != merged.kept("undecided/failure"));
}

#[test]
fn each_different_internal_error_keeps_its_run() {
    use crate::verdict::{Evidence, Gap, Topic};
    let search = tempfile::tempdir().unwrap();
    let (run, mut state) = (search.path().join("trial"), State::new("postgres".to_owned(), 1));
    fs::create_dir(&run).unwrap();
    for error in ["no relation 16401", "no relation 16502", "a tuple was updated"] {
        fs::write(run.join("error"), error).unwrap();
        let evidence = Evidence { gaps: vec![Gap::skipped(Topic::InternalError, error)], ..Evidence::default() };
        state.note_reports(&evidence, &run, search.path()).unwrap();
        fs::remove_file(run.join("error")).unwrap();
    }
    let kept = |number| fs::read_to_string(search.path().join(format!("warnings/{number}/run/error"))).ok();
    assert_eq!([1, 2, 3].map(kept), [Some("no relation 16401".into()), Some("a tuple was updated".into()), None]);
}

#[test]
fn a_search_is_the_same_as_its_copy_only() {
    let [one, other] = [(); 2].map(|()| Stored::of("", &[Made::default()]));
    assert!(one.state().is_same(&one.state()) && !one.state().is_same(&other.state()));
}

#[test]
fn an_entry_whose_fields_do_not_fit_is_refused() {
    for (fields, expected) in [
        ("kind = 'wrong-answer'", "`class`"),
        ("kind = 'wrong-answer'\nclass = 'lots'", "`lots`"),
        ("kind = 'crash'\nline = 'x'", "no `line`"),
        ("kind = 'crashes'\nmessage = 'x'", "`crashes`"),
    ] {
        let error = accepted(&format!("[[accepted]]\nnemeses = []\n{fields}")).unwrap_err();
        assert!(error.starts_with("entry 1") && error.contains(expected), "{error}");
    }
}

#[test]
fn a_search_of_an_earlier_version_gets_its_cases_and_its_account() {
    let stored =
        Stored::of("", &[Made::default(), with(&[LOST]), Made { error: Some(Exit::Unknown), ..Made::default() }]);
    let mut file: serde_json::Value = read_json(&stored.path().join(state::FILE)).unwrap();
    file.as_object_mut().unwrap().retain(|name, _| !["account", "doubts", "variants"].contains(&name.as_str()));
    file["findings"][0].as_object_mut().unwrap().remove("cases");
    file["findings"][0]["signature"]["kind"] = "wrong answers".into();
    file["findings"][0]["symptoms"] = serde_json::json!(["set-full: Lost Element", "queue: Lost Element"]);
    fs::write(stored.path().join(state::FILE), file.to_string()).unwrap();
    let entry = "[[accepted]]\nkind = 'wrong answers'\nnemeses = []\nsymptoms = ['set-full: *']";
    stored.resume(entry, |search| with(&[LOST]).explore(search));
    assert_eq!((stored.ends(), stored.state().findings.len()), ((1, [1, 2, 1]), 1));
    stored.resume(&entries(&stored.state().findings), |_| {});
    assert_eq!(stored.ends().0, 0);
}
