//! The runs of a saved test at the end of a search. The made-up planner gives each the text of its file as its command.

use super::{
    INVENTED, LOST,
    made_up::{Made, Stored, with},
    whole::Cluster,
};
use crate::{
    search::{SavedTest, triage::rehearsal},
    statistics::Rate,
    test::RunSpec,
};
use std::fs;

/// Runs the saved test of a loss against this system. Returns how it did, and its file.
fn rehearsed(system: fn(&RunSpec) -> Made) -> (SavedTest, String) {
    let stored = Stored::of("", &[with(&[LOST])]);
    stored.resume("", |search| {
        search.save_first_test(1, 0).unwrap();
        let mut draft = search.triage.drafts.of(search.state.findings[0].first()).unwrap().clone();
        draft.round.length = std::time::Duration::from_secs(2);
        search.triage.drafts.keep(draft, &search.state.findings);
        search.runs_saved_tests = true;
        rehearsal::run(search, &mut Cluster::new(system).series()).unwrap();
    });
    assert_eq!(stored.ends(), (1, [0, 1, 0]), "these runs are no trials");
    let merged = Stored::merged(&[&stored]);
    let saved = *merged.state().findings[0].saved_test(0).expect("it was run");
    (saved, fs::read_to_string(merged.path().join("findings/1/test.toml")).unwrap())
}

#[test]
fn a_test_that_always_fails_has_few_runs_of_one_round() {
    let (saved, file) = rehearsed(|_| with(&[LOST]));
    assert_eq!((saved.failed, saved.is_reliable), (Rate { shown: 4, trials: 4 }, true));
    assert!(file.contains("runs: 5\nrounds: 1\n"), "{file}");
}

#[test]
fn a_test_gets_more_rounds_only_if_one_is_not_enough() {
    let (saved, file) =
        rehearsed(|test| if test.reproduce.contains("rounds: 1\n") { Made::default() } else { with(&[LOST]) });
    assert!(saved.is_reliable && file.contains("runs: 5\nrounds: 10\n"), "{file}");
}

#[test]
fn a_test_that_passes_or_fails_for_another_reason_is_not_reliable() {
    let (passing, _) = rehearsed(|_| Made::default());
    assert_eq!((passing.failed.shown, passing.is_reliable), (0, false));
    let (other, _) = rehearsed(|_| with(&[INVENTED]));
    assert_eq!((other.failed.shown, other.is_reliable), (0, false));
}
