//! Which findings a search gathers as one bug at its end.

use super::{
    CHECKSUM, INVENTED, LOST, METRICS, Said,
    made_up::{Stored, accepted, entries, with},
};
use crate::{
    nemesis::{StepPlace, StruckStep},
    search::{Identity, Observed, State},
};
use std::collections::BTreeSet;

const CRASH: Said = ("processes", "Process Liveness", "panic: no log");

fn under(nemesis: &str, said: Said) -> Observed {
    let mut observed = Stored::of("", &[with(&[said])]).state().findings[0].first().clone();
    observed.signature.nemeses = nemesis.split_whitespace().map(str::to_owned).collect();
    observed
}

/// Returns a search with these trials. Each had one fault of a nemesis, at a call on a file unless that has no name.
fn search_with(trials: &[(&str, &str, &[Said])]) -> State {
    let mut state = State::new("store".to_owned(), 1);
    for (time, (nemesis, file, violations)) in (1..).zip(trials) {
        let place = StepPlace::File(file.to_string());
        let step = StruckStep { fault: nemesis.to_string(), place, call: None, loses_data: *nemesis == "power" };
        let steps = BTreeSet::from_iter((!file.is_empty()).then_some(step));
        let violations = Vec::from_iter(violations.iter().map(|said| under(nemesis, *said)));
        for observed in &violations {
            let (number, _) = state.note(observed.clone(), (&[], &steps), None, f64::from(time));
            let finding = state.finding(number);
            finding.trials += 1;
            finding.faults = finding.first().signature.nemeses.len();
            state.join(number);
        }
        state.note_company(&violations);
    }
    state
}

fn bugs(trials: &[(&str, &str, &[Said])]) -> usize {
    let state = search_with(trials);
    state.findings.len() - state.same_bugs().iter().map(|numbers| numbers.len() - 1).sum::<usize>()
}

#[test]
fn one_failure_under_other_nemeses_is_one_bug_unless_only_one_needs_a_broken_disk() {
    assert_eq!(bugs(&[("kill", "", &[LOST]), ("power", "", &[LOST]), ("pause", "", &[LOST])]), 1);
    assert_eq!(bugs(&[("kill", "", &[LOST]), ("pause", "", &[INVENTED])]), 2);
    assert_eq!(bugs(&[("kill", "", &[LOST]), ("disk", "", &[LOST])]), 2);
}

#[test]
fn one_failure_at_two_steps_is_two_bugs_and_at_many_steps_one() {
    let at = |files: &[&'static str], said: &'static [Said]| {
        bugs(&Vec::from_iter(files.iter().map(|file| ("kill", *file, said))))
    };
    assert_eq!(at(&["log", "index", "log"], &[LOST]), 2);
    assert_eq!(at(&["", "log"], &[LOST]), 1);
    assert_eq!(at(&["", "log", "index"], &[LOST]), 2);
    assert_eq!(at(&["log", "index", "a", "b", "c"], &[LOST]), 1);
    assert_eq!(at(&["log", "index"], &[CRASH]), 1);
    assert_eq!(bugs(&[("power", "log", &[LOST]), ("power", "index", &[LOST])]), 1);
    assert_eq!(bugs(&[("kill", "log", &[LOST]), ("pause", "log", &[LOST])]), 1);
    assert_eq!(bugs(&[("", "", &[LOST]), ("kill", "log", &[LOST]), ("kill", "index", &[LOST])]), 1);
}

#[test]
fn steps_that_no_replay_has_proved_tell_no_bugs_apart() {
    let mut state = search_with(&[("kill", "log", &[LOST]), ("kill", "index", &[LOST])]);
    state.findings[1].faults = 20;
    assert_eq!(state.same_bugs(), [[1, 2]]);
}

#[test]
fn two_failures_after_one_fault_at_one_step_are_one_bug() {
    assert_eq!(bugs(&[("kill", "log", &[LOST]), ("kill", "log", &[CRASH])]), 1);
    assert_eq!(bugs(&[("kill", "log", &[LOST]), ("pause", "log", &[CRASH])]), 2);
    assert_eq!(bugs(&[("power", "log", &[LOST]), ("power", "log", &[INVENTED]), ("power", "index", &[CRASH])]), 2);
}

#[test]
fn a_failure_that_never_shows_without_another_is_its_symptom() {
    let without_faults = |trials: &[&[Said]]| bugs(&Vec::from_iter(trials.iter().map(|said| ("", "", *said))));
    assert_eq!(without_faults(&[&[LOST], &[LOST, INVENTED]]), 1);
    assert_eq!(without_faults(&[&[LOST], &[LOST, INVENTED], &[INVENTED]]), 2);
    assert_eq!(without_faults(&[&[LOST], &[LOST], &[LOST], &[LOST, INVENTED]]), 2);
    assert_eq!(without_faults(&[&[LOST, CRASH]]), 2);
    assert_eq!(bugs(&[("kill", "", &[LOST, CRASH])]), 1);
    assert_eq!(bugs(&[("kill", "log", &[LOST, METRICS, CHECKSUM])]), 3);
    assert_eq!(bugs(&[("", "", &[LOST]), ("kill", "", &[LOST, INVENTED])]), 2);
}

#[test]
fn a_lost_write_explains_a_gap_that_another_checker_sees_under_the_same_nemesis() {
    const GAP: Said = ("change-stream", "Skipped Change", "no watcher got 7");
    assert_eq!(bugs(&[("power", "", &[GAP]), ("power", "", &[LOST])]), 1);
    assert_eq!(bugs(&[("partition", "", &[GAP]), ("power", "", &[LOST])]), 2);
    assert_eq!(bugs(&[("kill", "index", &[GAP]), ("kill", "log", &[LOST])]), 2);
    assert_eq!(bugs(&[("power", "", &[GAP]), ("power", "", &[INVENTED])]), 2);
}

#[test]
fn a_word_of_a_message_with_many_values_is_data() {
    let lost = |names: &[&str]| {
        let mut state = State::new("store".to_owned(), 1);
        for (time, name) in (1..).zip(names) {
            let identity = Identity::of_command("check", "1", &[format!("the profile of {name} is lost")]);
            state.note(Observed { identity, ..under("power", LOST) }, (&[], &BTreeSet::new()), None, f64::from(time));
        }
        state.same_bugs()
    };
    assert_eq!(lost(&["alice", "bob", "judy"]).len(), 0);
    assert_eq!(lost(&["alice", "bob", "judy", "trent", "the other user"]), [[1, 2, 3, 4]]);
}

/// Returns a search that has lost an element under `kill` and under `pause`, in runs with two texts.
fn under_two_nemeses(known: &str) -> Stored {
    let stored = Stored::of("", &[with(&[LOST])]);
    stored.resume("", |search| {
        search.state.findings[0].cases[0].observed.signature.nemeses = ["pause".to_owned()].into()
    });
    stored.resume("", |search| with(&[("set-full", "Lost Element", "99 is lost")]).explore(search));
    stored.conclude(known);
    stored
}

#[test]
fn a_gathered_finding_keeps_each_run_also_after_a_merge_and_a_resume() {
    let stored = under_two_nemeses("");
    let merged = Stored::merged(&[&stored]);
    for stored in [stored, merged] {
        assert_eq!(stored.state().findings.len(), 1);
        assert!(stored.kept("findings/1").contains(LOST.2) && stored.kept("findings/1/symptoms/2").contains("99 is"));
        assert!(!stored.path().join("findings/2").exists());
        stored.resume("", |_| {});
        assert!(stored.kept("findings/2").contains("99 is") && !stored.path().join("findings/1/symptoms/2").exists());
    }
}

#[test]
fn gathering_changes_nothing_that_is_accepted() {
    let file = accepted(&entries(&under_two_nemeses("").state().findings)).unwrap();
    assert_eq!(["kill", "pause", "power"].map(|nemesis| file.covers(&under(nemesis, LOST), &[])), [true, true, false]);

    let stored = under_two_nemeses("");
    stored.conclude("[[accepted]]\nkind = 'wrong-answer'\nclass = 'lost'\nnemeses = ['pause']");
    assert_eq!(Vec::from_iter(stored.state().findings.iter().map(|finding| finding.is_accepted)), [true, false]);
}
