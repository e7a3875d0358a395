//! The trials that a search draws with the real planner.

use super::*;
use crate::Options;
use std::collections::BTreeSet;
use whitewater_model::test::RunSpec;
use whitewater_search::search::{Measurements, State, Trial};

fn space(options: &str) -> Space {
    variants(&Options::parse(options).expect("options")).expect("a space").spaces.remove(0)
}

fn draw(space: &Space, seed: u64, avoided: &[String]) -> Trial {
    let overhead = Span(Duration::from_secs(5));
    let fail_over = Span(Duration::from_millis(300));
    let measured = Measurements {
        shows_leader: false,
        is_simulated: false,
        overhead,
        fail_over,
        is_measured: true,
        restart: None,
        greatest_rate: 5000.0,
        jobs: 1,
    };
    space.draw_trial(seed, &measured, avoided).expect("a trial")
}

fn trials(options: &str, avoided: &[String]) -> Vec<Trial> {
    let space = space(options);
    (0..100).map(|seed| draw(&space, seed, avoided)).collect()
}

fn different<T: Ord>(trials: &[Trial], of: impl Fn(&RunSpec) -> T) -> BTreeSet<T> {
    trials.iter().map(|trial| of(&trial.test)).collect()
}

fn nemeses(trials: &[Trial]) -> BTreeSet<String> {
    trials.iter().flat_map(|trial| PlannedFault::families(&trial.faults)).collect()
}

#[test]
fn everything_varies_that_the_user_has_not_chosen() {
    let free = trials("", &[]);
    assert_eq!(different(&free, |test| test.nodes), [3, 4, 5].into());
    assert!(different(&free, |test| test.workload.clone()).len() > 10 && nemeses(&free).len() > 15);
    assert!(different(&free, |test| (test.concurrency, test.rate.is_some(), test.snapshot_bytes)).len() > 10);

    let narrow = trials("--nodes 5 --rate 7 --workload set,queue --nemesis kill,clock --skip-faults freeze", &[]);
    assert_eq!(different(&narrow, |test| (test.nodes, test.rate == Some(7.0))), [(5, true)].into());
    assert_eq!(different(&narrow, |test| test.workload.clone()), ["queue", "set"].map(String::from).into());
    assert_eq!(nemeses(&narrow), ["clock", "kill"].map(String::from).into());
    assert!(narrow.iter().flat_map(|trial| &trial.faults).all(|fault| fault.kind.name != "freeze"));
}

#[test]
fn the_times_and_the_load_that_the_user_has_chosen_hold() {
    for trial in trials("--time-limit 3s --operation-timeout 50ms --rate 0 --election-timeout 200ms..210ms", &[]) {
        assert!(trial.is_bearable && trial.test.time_limit_ms == 3000, "{:?}", trial.test);
        assert!(trial.faults.iter().all(|fault| fault.start_ns < 3_000_000_000));
    }
    assert!(trials("", &[]).iter().any(|trial| !trial.is_bearable));
}

#[test]
fn a_slow_start_does_not_prolong_trials_without_limit() {
    let lengths = different(&trials("--nemesis kill --nemesis-interval 1s", &[]), |test| test.time_limit_ms);
    assert_eq!(lengths.first(), Some(&12_000));
}

#[test]
fn long_election_timeouts_fit_each_trial() {
    let space = space("--election-timeout 9s..12s");
    assert!(space.rate_trial(1).is_ok() && space.fail_over_trial(1).is_ok());
    assert_eq!(trials("--election-timeout 9s..12s", &[]).len(), 100);
}

#[test]
fn trials_stay_within_the_promises_and_do_not_depend_on_a_bug() {
    assert!(!nemeses(&trials("--reads lease", &[])).contains("clock"));
    assert!(!nemeses(&trials("", &["kill".to_owned()])).contains("kill"));
    let eventual = trials("--system etcd --consistency eventual", &[]);
    assert_eq!(
        different(&eventual, |test| test.workload.clone()),
        ["counter", "register", "set"].map(String::from).into()
    );
    for (with, without) in trials("--bug stale-read", &[]).into_iter().zip(trials("", &[])) {
        assert_eq!(with.faults, without.faults);
        assert_eq!(
            with.test.with(|base| Test { bugs: Vec::new(), reproduce: without.test.reproduce.clone(), ..base }),
            without.test
        );
    }
}

fn of_file(options: &str) -> Result<Variants, String> {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("system.toml");
    let text = "node = { command = ['a'], ready = 'tcp:1', fail_over = '2s' }\n\
                    client = { command = ['b'], operations = ['read', 'write', 'add', 'txn'] }\n\
                    [variants]\n\
                    alone.test = { nodes = 1, rate = 9, workload = 'set', nemesis = 'pause' }\n\
                    cluster = {}\n\
                    weak.test.consistency = 'read-committed'";
    fs::write(&file, text).expect("a file");
    let variants = variants(&Options::parse(&format!("--system {} {options}", file.display()))?);
    // No draw reads the file again.
    folder.close().expect("it is removed");
    variants.inspect(|variants| (0..60).for_each(|seed| check(variants, seed)))
}

fn check(variants: &Variants, seed: u64) {
    let space = variants.due(&State::new(String::new(), seed))[0];
    let trial = draw(space, seed, &[]);
    let (test, nemeses) = (&trial.test, PlannedFault::families(&trial.faults));
    assert_eq!(test.variant, space.usual.variant);
    if test.variant.as_deref() == Some("alone") {
        assert_eq!((test.nodes, test.rate), (1, Some(9.0)));
        assert!(nemeses.iter().all(|name| name == "pause"), "{nemeses:?}");
    } else {
        assert!(test.nodes >= 3);
    }
}

#[test]
fn the_settings_of_each_variant_hold_in_its_trials() {
    let all = of_file("").expect("variants");
    let names = BTreeSet::from_iter(all.spaces.iter().filter_map(|space| space.usual.variant.as_deref()));
    assert_eq!(names, ["alone", "cluster", "weak"].into());
    assert_eq!(all.spaces[0].workloads, ["set"]);
    assert_eq!(all.first().usual.variant.as_deref(), Some("cluster"));
    assert_eq!(of_file("--variant alone").expect("a variant").spaces.len(), 1);
}

#[test]
fn the_least_tried_variant_is_next_and_slices_begin_at_different_ones() {
    let all = of_file("").expect("variants");
    let next = |state: State| all.due(&state)[0].usual.variant.clone().expect("a name");
    for seed in 0..3 {
        let turns = [("alone".to_owned(), 2), ("cluster".to_owned(), 1)].into();
        assert_eq!(next(State { turns, seed, ..State::default() }), "weak");
    }
    for (of, different) in [(2, 2), (3, 3), (20, 3)] {
        let slices = (1..=of.min(3)).map(|number| format!("{number}/{of}").parse().ok());
        let firsts = BTreeSet::from_iter(slices.map(|slice| next(State { slice, ..State::default() })));
        assert_eq!(firsts.len(), different);
    }
}

#[test]
fn a_variant_that_the_options_do_not_fit_is_left_out_with_the_reason() {
    let some = of_file("--workload register").expect("variants");
    assert!(matches!(&some.left_out[..], [(name, why)] if name == "weak" && why.contains("read-committed")));
    assert!(of_file("--workload register --variant weak").is_err());
}

#[test]
fn the_file_of_a_trial_repeats_it() {
    let options = Options::parse("--nemesis kill,partition").expect("options");
    let planner = VariantPlanner { planner: Rc::new(Planner::new(&options).expect("a planner")), variant: None };
    let Trial { test, faults, .. } = draw(&space("--nemesis kill,partition"), 1, &[]);
    let round = Round { faults, length: Duration::from_millis(test.time_limit_ms) };
    let rules = TestRules { runs: 7, optional_nemeses: vec!["kill".to_owned()] };
    let file = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&file, search::Planner::test_file(&planner, "a comment", &test, (&round, 1), &rules).expect("a text"))
        .expect("room");
    let options = Options::new(TestOptions { schedule: Some(file.path().to_owned()), ..TestOptions::default() });
    let (again, faults) = crate::plan(&options).expect("a plan");
    assert_eq!(faults, round.faults);
    let of_file = Planner::new(&options).expect("a planner");
    assert_eq!((of_file.runs(), &again.idle_nemeses), (Ok(7), &rules.optional_nemeses));
    let (second, faults) = of_file.later_run(&again, 2).expect("a plan");
    assert!(second.seed != again.seed && faults == round.faults);
    let load =
        |test: RunSpec| (test.workload.clone(), test.nodes, test.concurrency, test.rate, test.operation_timeout_ms);
    assert_eq!(load(again), load(test));
}
