//! The rule on made-up tries, with far more seeds than simulations can have.

use super::{Answer, Calm, Failure, Series, Try, rule};
use crate::{
    exit::Exit,
    seed,
    test::Ability,
    verdict::{Evidence, Retry, RetryOutcome, judge},
};
use rand::RngExt;

const SECOND: u64 = 1_000_000_000;
const END: u64 = 20 * SECOND;
const RECOVERY: u64 = 10 * SECOND;

/// The share of the tries that fail, by the time since the fault, which is `None` without one.
type Service = fn(Option<u64>) -> f64;

#[derive(Clone, Copy, Debug)]
struct Test {
    seed: u64,
    rate: u64,
    fault: u64,
    failure: Failure,
}

impl Test {
    /// Returns the outcome, and the number of tries after the workload.
    fn run(self, service: impl Fn(Option<u64>) -> f64, is_control: bool) -> (Retry, usize) {
        let fault = if is_control { END..END } else { self.fault..self.fault + SECOND };
        let calm = Calm::of_periods(vec![fault.clone()], END..END, RECOVERY);
        let ability = Ability::Operation { function: "add".to_owned(), only_reads: false, node: None };
        let mut rng = seed::rng(self.seed, if is_control { "control" } else { "test" });
        let mut try_at = |begun: u64| {
            let share = service(begun.checked_sub(fault.end).filter(|_| !is_control));
            let fails = fault.contains(&begun) || rng.random_bool(share);
            let answer = if fails { Answer::Failure(self.failure, "refused".into()) } else { Answer::Success };
            Try { begun, ended: begun + 1, answer }
        };
        let gap = SECOND / self.rate;
        let workload = Vec::from_iter((0..END / gap).map(|number| try_at(number * gap)));
        let mut all = [Series::new(ability, workload, &calm)];
        loop {
            let now = all[0].tries.len() as u64 * gap;
            let standing = rule::judge(&all, &calm, now, |_| is_control).remove(0);
            if standing.is_final {
                return (standing.retry, all[0].tries.len() - all[0].count);
            }
            let further = (all[0].tries.len() - all[0].count) as u64 / 10 + 1;
            all[0].tries.extend((0..further).map(|number| try_at(now + number * gap)));
        }
    }

    fn exit(self, service: impl Fn(Option<u64>) -> f64) -> Exit {
        let (retry, _) = self.run(&service, false);
        let mut evidence = Evidence::default();
        evidence.add_retry(retry.clone());
        if retry.outcome == RetryOutcome::Suspect {
            evidence.decide_suspects(&[retry.ability], &[self.run(&service, true).0]);
        }
        judge(&evidence).exit
    }
}

/// Low and high rates, with a fault at the start, in the middle and at the end.
fn tests(seeds: u64, failure: Failure) -> impl Iterator<Item = Test> {
    (0..seeds).map(move |seed| {
        let (rate, fault) = ([4, 10, 40][seed as usize % 3], [0, 1, 8, 19][seed as usize % 4] * SECOND);
        Test { seed, rate, fault, failure }
    })
}

#[test]
fn a_service_that_fails_as_often_as_ever_is_not_accused() {
    for share in [0.0, 0.01, 0.1, 0.3, 0.8] {
        for test in tests(300, Failure::Error) {
            assert_eq!(test.exit(|_| share), Exit::Valid, "{share}: {test:?}");
        }
    }
}

#[test]
fn a_service_has_to_do_as_well_as_before_within_the_time_for_recovery() {
    fn failing(since: Option<u64>, seconds: u64, share: f64) -> f64 {
        if since.is_some_and(|since| since < seconds * SECOND) { share } else { 0.0 }
    }
    // Each row has the least and the greatest number of accusations in 60 tests.
    let table: [(&str, Service, [usize; 2]); 6] = [
        ("at once", |_| 0.0, [0, 0]),
        ("slowly", |since| failing(since, 9, 1.0), [0, 0]),
        ("too slowly", |since| failing(since, 25, 1.0), [60, 60]),
        ("by half", |since| failing(since, 999, 0.5), [60, 60]),
        ("all but a quarter", |since| failing(since, 999, 0.25), [55, 60]),
        ("never", |since| failing(since, 999, 1.0), [60, 60]),
    ];
    for (name, service, [least, most]) in table {
        for failure in [Failure::Error, Failure::Forbidden] {
            let accused = tests(60, failure).filter(|test| test.exit(service) == Exit::Gate).count();
            assert!((least..=most).contains(&accused), "{name}, {failure:?}: {accused}");
        }
    }
}

#[test]
fn a_healthy_service_needs_few_tries_after_the_workload_and_none_if_its_fault_was_early() {
    let test = Test { seed: 1, rate: 20, fault: 19 * SECOND, failure: Failure::Error };
    assert!((2..=40).contains(&test.run(|_| 0.0, false).1));
    assert_eq!(Test { fault: SECOND, ..test }.run(|_| 0.0, false).1, 0);
}

#[test]
fn a_client_that_gives_up_early_accuses_no_slow_service() {
    for test in tests(12, Failure::Impatience) {
        assert_eq!(test.exit(|since| if since.is_some() { 0.5 } else { 0.0 }), Exit::Valid, "{test:?}");
    }
}

#[test]
fn only_clients_that_abort_each_other_may_all_fail() {
    for (share_before, failure, outcome) in [
        (0.8, Failure::Collision, RetryOutcome::Contended),
        (0.8, Failure::Error, RetryOutcome::Failed),
        (0.8, Failure::Conflict, RetryOutcome::Failed),
    ] {
        let test = Test { seed: 1, rate: 100, fault: 8 * SECOND, failure };
        let (retry, _) = test.run(|since| if since.is_some() { 1.0 } else { share_before }, false);
        assert_eq!(retry.outcome, outcome, "{share_before} {failure:?}");
    }
}

#[test]
fn rare_conflicts_do_not_keep_the_load_running_and_new_ones_get_a_note() {
    for seed in 0..50 {
        let test = Test { seed, rate: 40, fault: 19 * SECOND, failure: Failure::Conflict };
        let with = |share| test.run(|since| if since.is_some() { share } else { 0.0 }, false);
        let (retry, tries) = with(0.07);
        assert!(matches!(retry.outcome, RetryOutcome::Worked | RetryOutcome::Contended), "{test:?}: {retry:?}");
        assert!(tries < 400, "{test:?}: {tries} tries");
        let early_fault = Test { fault: 10 * SECOND, ..test };
        let (retry, _) = early_fault.run(|since| if since.is_some() { 0.13 } else { 0.0 }, false);
        assert_eq!(retry.outcome, RetryOutcome::Contended, "{test:?}");
        assert_eq!(with(0.5).0.outcome, RetryOutcome::Contended, "{test:?}");
    }
}
