//! Whole searches, whose trials end at once.

use super::{
    LOST,
    made_up::{Made, Stored, User, one_job, variants, with},
};
use crate::{
    exit::{Exit, Failure},
    future::BoxFuture,
    nemesis::PlannedFault,
    search::{Accepted, Search, State},
    series::{Ended, Host, Keep, Series, Slice},
    span::Span,
    store::RunDir,
    test::RunSpec,
};
use std::{
    fs,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::sync::watch;

const HOUR: Duration = Duration::from_secs(3600);

/// A system whose tests end as this function says. It counts them.
pub struct Cluster(fn(&RunSpec) -> Made, AtomicU64);

impl Cluster {
    pub fn new(system: fn(&RunSpec) -> Made) -> Arc<Cluster> {
        Arc::new(Cluster(system, AtomicU64::new(0)))
    }

    pub fn series(self: Arc<Cluster>) -> Series {
        Series::new(self, watch::channel(false).1, Keep::All).unwrap()
    }
}

impl Host for Cluster {
    fn run(&self, test: RunSpec, faults: Vec<PlannedFault>, _: watch::Receiver<bool>) -> BoxFuture<'static, Ended> {
        self.1.fetch_add(1, Relaxed);
        let made = self.0(&test);
        let ended =
            made.error.map_or_else(|| Ok(made.run(&test, &faults)), |exit| Err((exit, "no node starts".to_owned())));
        Box::pin(async { ended })
    }

    fn say(&self, _line: &str) {}

    fn render(&self, _run: &RunDir) {}
}

/// Runs a search that is interrupted after so many trials. Also returns the number of tests that were planned.
fn search(budget: Duration, trials: u64, system: fn(&RunSpec) -> Made) -> Result<(Stored, u64), Failure> {
    let stored = Stored(tempfile::tempdir().unwrap());
    let (variants, planned) = variants(&["kill", "partition", "pause"]);
    let cluster = Cluster::new(system);
    let user = User(|| cluster.1.load(Relaxed) >= trials);
    let state = (State::new("raft".to_owned(), 1), stored.path().to_owned());
    let mut search = Search::new(&variants, Accepted::default(), state, one_job(budget), &user)?;
    search.run(&mut cluster.clone().series())?;
    search.result().map(|_| (stored, planned.get()))
}

#[test]
fn each_trial_is_planned_once_and_an_interrupted_search_is_not_valid() {
    let (stored, planned) = search(HOUR, 12, |_| Made::default()).unwrap();
    assert_eq!((stored.ends(), planned), ((130, [12, 0, 0]), 12));
    assert_eq!(stored.state().account.passed, 9, "three trials measure the system");
    assert!(!stored.path().join("trials").exists());
}

#[test]
fn a_finding_is_reduced_to_the_nemeses_that_it_needs() {
    let system = |test: &RunSpec| {
        let has = |name: &str| test.nemesis.iter().any(|it| it == name);
        if has("partition") && has("pause") { with(&[LOST]) } else { Made::default() }
    };
    let (stored, _) = search(HOUR, 50, system).unwrap();
    let [finding] = &stored.state().findings[..] else { panic!("{:?}", stored.state().findings) };
    assert_eq!(finding.title(), "wrong answers (lost) under partition and pause");
    assert_eq!((finding.is_shrunk, finding.faults, finding.replays.map(|rate| rate.shown)), (true, 2, Some(5)));
    assert!(fs::read_to_string(stored.path().join("findings/1/test.toml")).unwrap().ends_with("partition pause"));
    assert_eq!(stored.ends().0, 1);
}

#[test]
fn no_trial_begins_that_would_outlast_the_budget() {
    let (stored, _) = search(Duration::from_millis(300), u64::MAX, |_| Made::default()).unwrap();
    // On a busy machine, the budget ends even before the trials that measure the system.
    assert_eq!((stored.ends().0, stored.state().drawn), (4, 0));
    assert!(stored.state().verdict().1.starts_with("the budget is too short"));
    assert!(stored.state().needed > Some(Span(Duration::from_secs(1))));
}

#[test]
fn a_budget_is_refused_unless_a_drawn_trial_fits() {
    let (variants, _) = variants(&["kill"]);
    let check = |seconds, has_learned| variants.check_budget("budget", Span(Duration::from_secs(seconds)), has_learned);
    assert!(check(4, true).unwrap_err().text.contains("not between"));
    assert!(check(6, true).unwrap_err().text.ends_with("more than 7s for one trial"));
    assert!(check(8, true).is_ok() && check(8, false).is_err() && check(12, false).is_ok());
}

#[test]
fn a_first_trial_without_a_success_ends_the_search() {
    let failure = search(HOUR, 9, |_| Made { error: Some(Exit::BadInput), ..Made::default() }).err().unwrap();
    assert_eq!((failure.exit, &*failure.text), (Exit::BadInput, "the first trial failed: no node starts"));
}

#[test]
fn a_merge_counts_a_copy_once_and_is_not_valid_without_all_slices() {
    let [first, second] = [1, 2].map(|number| {
        let stored = Stored::of("", &[Made::default()]);
        stored.resume("", |search| search.state.slice = Some(Slice { number, of: 2 }));
        stored
    });
    assert_eq!(Stored::merged(&[&first, &second, &first]).ends(), (0, [2, 0, 0]));
    assert_eq!(Stored::merged(&[&first, &first]).ends(), (130, [1, 0, 0]));
}
