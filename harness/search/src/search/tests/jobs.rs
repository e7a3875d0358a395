//! Which trials run at the same time. None of them ends.

use super::{
    LOST,
    made_up::{User, measurements, variants, with},
};
use crate::{
    search::{Accepted, Limits, Measurements, Search, State, Variants},
    series::Strategy,
    span::Span,
};
use std::{iter, time::Duration};
use whitewater_model::features::{Feature, Group};

const HOUR: Duration = Duration::from_secs(3600);

fn with_search(variants: &Variants, profile: Measurements, act: impl FnOnce(&mut Search<'_>)) {
    let (folder, user) = (tempfile::tempdir().unwrap(), User(|| false));
    let state = State { profile: Some(profile), ..State::new("raft".to_owned(), 1) };
    let limits = Limits { time: HOUR, trials: None, jobs: None };
    act(&mut Search::new(variants, Accepted::default(), (state, folder.path().to_owned()), limits, &user).unwrap());
}

#[test]
fn triage_leaves_the_second_trial_to_the_sources_although_many_more_would_fit() {
    let profile = Measurements { jobs: 24, overhead: Span(Duration::from_secs(2)), ..measurements() };
    with_search(&variants(&["kill"]).0, profile, |search| {
        with(&[LOST]).explore(search);
        for _ in 0..2 {
            search.propose().unwrap().expect("a trial");
        }
        assert_eq!(search.running.values().filter(|trial| trial.task.is_refining()).count(), 1);
    });
}

#[test]
fn the_third_trial_of_a_system_with_features_has_faults() {
    let (mut variants, _) = variants(&["kill"]);
    let feature = Feature::new("merge", Group { name: "append", per_run: 1..=1 });
    variants.spaces[0].profile.features.push(feature);
    variants.spaces[0].profile.speaks_sql = true;
    with_search(&variants, Measurements { jobs: 4, ..measurements() }, |search| {
        search.sources = vec!["contention".to_owned(), "episodes".to_owned()];
        let have_faults = iter::from_fn(|| search.propose().unwrap()).map(|trial| !trial.faults.is_empty());
        assert_eq!(Vec::from_iter(have_faults), [false, false, true, false]);
    });
}

#[test]
fn small_cases_come_first_have_the_machine_and_leave_half_of_the_time_to_faults() {
    let (mut variants, _) = variants(&["kill"]);
    let feature = Feature::new("cases", Group { name: "cases", per_run: 0..=0 });
    variants.spaces[0].profile.features.push(Feature { time_after_load: Some(HOUR / 4), ..feature });
    with_search(&variants, Measurements { jobs: 4, ..measurements() }, |search| {
        let trials = Vec::from_iter(iter::from_fn(|| search.propose().unwrap()));
        let [trial] = &trials[..] else { panic!("{} trials run at a time", trials.len()) };
        assert_eq!(trial.test.features, ["cases"]);
        assert!((HOUR / 5..HOUR / 4).contains(&Duration::from_millis(trial.test.time_limit_ms)));
        // A second trial of this length would mostly repeat the cases of the first.
        search.sources = vec!["small-cases".to_owned()];
        search.running.clear();
        assert!(search.propose().unwrap().is_none_or(|trial| trial.test.features != ["cases"]));
    });
}

#[test]
fn a_trial_begins_only_if_the_work_of_its_features_after_the_load_fits_into_the_budget() {
    let trials_at_a_time = |time_after_load| {
        let (mut variants, _) = variants(&["kill"]);
        let feature = Feature::new("library", Group { name: "library", per_run: 1..=1 });
        variants.spaces[0].profile.features.push(Feature { time_after_load: Some(time_after_load), ..feature });
        let mut count = 0;
        with_search(&variants, Measurements { jobs: 4, ..measurements() }, |search| {
            let trials = iter::from_fn(|| search.propose().unwrap());
            count = trials.filter(|trial| trial.test.features == ["library"]).count();
        });
        count
    };
    assert!(trials_at_a_time(HOUR / 60) > 1);
    assert_eq!(trials_at_a_time(HOUR), 0);
}
