//! Searches that other versions have stored. The texts in these tests are stored data, and must not change.

use super::{
    LOST,
    made_up::{Made, Stored, User, one_job, variants, with},
    whole::Cluster,
};
use crate::{
    search::{Accepted, Limits, Search, state::FILE},
    store::{read_json, replace_json},
    test::{RunSpec, Test},
};
use serde_json::{Value, json};
use std::time::Duration;

/// Returns the merge of a clean search whose file was changed.
fn merged_after(change: impl FnOnce(&mut Value)) -> Stored {
    let stored = Stored::of("", &[Made::default()]);
    stored.change(change);
    Stored::merged(&[&stored])
}

impl Stored {
    fn file(&self) -> Value {
        read_json(&self.path().join(FILE)).unwrap()
    }

    fn change(&self, change: impl FnOnce(&mut Value)) {
        let mut file = self.file();
        change(&mut file);
        replace_json(&self.path().join(FILE), &file).unwrap();
    }
}

#[test]
fn each_stored_wording_of_a_gap_keeps_its_exit_code_and_its_remark() {
    for (sentence, kind, exit) in [
        ("a crash state failed its check, and there was no time to repeat that crash", "unconfirmed-state", 4),
        ("a crash state failed its check, and no run with that crash came to its end", "unconfirmed-state", 4),
        ("the simulation took too much CPU time, and was cut short", "cut-short", 4),
        ("the given settings ruled out crash points and scenarios", "points-ruled-out", 0),
        ("sh was not searched for races: it is an interpreter, a runtime or a shell", "foreign-program", 0),
        ("other words", "skipped", 0),
    ] {
        let merged = merged_after(|file| file["unchecked"] = json!({sentence: 1}));
        assert_eq!(merged.ends().0, exit, "{sentence}");
        assert_eq!(merged.file()["gaps"][0]["kind"], kind);
        assert_eq!(merged.file()["unchecked"], json!({sentence: 1}));
        assert!(merged.state().verdict().1.contains(&format!("in 1 trial, {sentence}")));
    }
}

#[test]
fn a_gap_of_an_unknown_kind_is_kept_and_proves_nothing() {
    let gaps = json!([{"kind": "later", "node": "n1", "trials": 1, "sentence": "any words"}]);
    let merged = merged_after(|file| file["gaps"] = gaps.clone());
    assert_eq!((merged.ends().0, &merged.file()["gaps"]), (4, &gaps));
}

#[test]
fn the_stored_names_of_situations_keep_their_exit_codes() {
    for (name, requires_assertions, exit) in [("command `eventually_a`", false, 4), ("assertion `a` (always)", true, 3)]
    {
        for (first_s, exit) in [(None, exit), (Some(1), 0)] {
            let merged = merged_after(|file| {
                file["coverage"]["situations"] = json!({name: first_s});
                file["requires_assertions"] = json!(requires_assertions);
            });
            assert_eq!(merged.ends().0, exit, "{name}");
        }
    }
}

#[test]
fn a_merge_lists_a_warning_once_if_it_was_stored_in_other_words_or_only_in_words() {
    let trial = [Made { warnings: vec!["n1 printed `KeyError` (a)".to_owned()], ..Made::default() }];
    let [usual, reworded, in_words] = [(); 3].map(|()| Stored::of(super::KNOWN_LINE, &trial));
    reworded.change(|file| {
        file["printed"][0] = json!("other words");
        file["unused_entries"][0]["name"] = json!("other words");
    });
    in_words.change(|file| {
        file["printed_identities"] = json!([]);
        file["unused_entries"] = json!([]);
    });
    for other in [reworded, in_words] {
        let state = Stored::merged(&[&other, &usual]).state();
        assert_eq!((state.printed, state.unused.len()), (other.state().printed, 1));
    }
}

#[test]
fn the_failure_of_a_branch_keeps_a_search_from_being_valid_until_a_resume_has_repeated_it() {
    const SEED: u64 = 777;
    let system = |test: &RunSpec| if test.seed == SEED { with(&[LOST]) } else { Made::default() };
    for (seed, exit, suspects_left) in [(SEED, 1, 0), (SEED + 1, 4, 1)] {
        let stored = Stored::of("", &[Made::default()]);
        let suspect = json!({"id": 5, "summary": "7 is lost", "number": 3, "is_bearable": true, "is_replayed": false});
        stored.change(|file| file["branching"] = json!({"branched": 1, "suspects": [suspect]}));
        let test = RunSpec::new(Test { seed, out: stored.path().join("branches/5"), ..Test::example() });
        with(&[LOST]).run(&test, &[]);

        let merged = Stored::merged(&[&stored]);
        assert_eq!(merged.ends().0, 4);
        let (variants, user) = (variants(&["kill"]).0, User(|| false));
        let limits = Limits { trials: Some(6), ..one_job(Duration::from_secs(3600)) };
        let state = (merged.state(), merged.path().to_owned());
        let mut search = Search::new(&variants, Accepted::default(), state, limits, &user).unwrap();
        search.run(&mut Cluster::new(system).series()).unwrap();
        assert_eq!((merged.ends().0, merged.state().branching.suspects.len()), (exit, suspects_left));
    }
}
