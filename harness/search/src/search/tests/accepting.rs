//! The failures of commands that an entry of `--accept` holds for.

use super::{
    LOST,
    made_up::{Stored, accepted, entries, with},
};
use crate::{
    search::{Identity, Observed, State},
    shrink::Symptom,
    test::{Ability, Commands},
    verdict::{Evidence, Retry, RetryOutcome},
};
use std::collections::BTreeSet;

fn failure(command: &str, message: &str, nemesis: &str) -> Observed {
    let mut observed = Stored::of("", &[with(&[LOST])]).state().findings[0].first().clone();
    observed.identity = Identity::of_command(command, "1", &[message.to_owned()]);
    observed.symptom =
        Symptom { checker: Commands::NAME.to_owned(), property: format!("{}{command}", Commands::PROPERTY) };
    observed.signature.nemeses = [nemesis.to_owned()].into();
    observed
}

fn search_with(failures: &[Observed]) -> State {
    let mut state = State::new("store".to_owned(), 1);
    for failure in failures {
        state.note(failure.clone(), (&[], &BTreeSet::new()), None, 0.0);
    }
    state
}

#[test]
fn the_message_of_a_command_is_accepted_under_other_faults_and_from_no_other_command() {
    let known = search_with(&[failure("eventually_a", "row 7 is missing", "kill")]);
    let file = accepted(&entries(&known.findings)).unwrap();
    assert!(file.covers(&failure("eventually_a", "row 81 is missing", "partition"), &[]));
    assert!(!file.covers(&failure("eventually_a", "row 7 is damaged", "kill"), &[]));
    assert!(!file.covers(&failure("eventually_b", "row 7 is missing", "kill"), &[]));
}

#[test]
fn a_stored_entry_for_an_expected_error_accepts_that_error_as_a_late_recovery() {
    let known = search_with(&[failure("eventually_a", "the server is busy", "kill")]);
    let file = accepted(&entries(&known.findings)).unwrap();
    let late = |command: &str, error: &str| {
        let mut evidence = Evidence::default();
        let ability = Ability::Command { name: command.to_owned(), test: None, node: None };
        evidence.add_retry(Retry::new(ability, RetryOutcome::Failed, error));
        let accusation = &evidence.accusations[0];
        let (identity, symptom) = (accusation.origin.identity.clone(), accusation.symptom());
        Observed { identity, symptom, ..failure(command, error, "partition") }
    };
    assert!(file.covers(&late("eventually_a", "the server is busy"), &[]));
    assert!(!file.covers(&late("eventually_a", "the pool is empty"), &[]));
    assert!(!file.covers(&late("eventually_b", "the server is busy"), &[]));
}

#[test]
fn a_command_that_says_nothing_is_accepted_only_under_its_faults() {
    let known = search_with(&[failure("eventually_a", "FAILED", "kill")]);
    let file = accepted(&entries(&known.findings)).unwrap();
    assert!(file.covers(&failure("eventually_a", "FAILED", "kill"), &[]));
    assert!(!file.covers(&failure("eventually_a", "FAILED", "partition"), &[]));
}

#[test]
fn an_entry_accepts_all_commands_that_had_shown_its_finding() {
    let failures = ["eventually_a", "anytime_b"].map(|command| failure(command, "row 7 is missing", "kill"));
    let findings = search_with(&failures).findings;
    let of_earlier_version =
        "[[accepted]]\nkind = 'command'\ncommand = 'eventually_a'\nmessage = 'row # is missing'\nnemeses = ['kill']";
    for (text, warnings) in [(entries(&findings).as_str(), 0), (of_earlier_version, 1)] {
        let file = accepted(text).unwrap();
        assert!(failures.iter().all(|failure| file.covers(failure, &[])), "{text}");
        assert_eq!(file.too_wide(&findings, false).len(), warnings, "{text}");
    }
}
