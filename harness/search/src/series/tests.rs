use super::*;
use crate::{
    checker::{CheckResult, Verdict, Violation},
    test::{RunSpec, Test},
};
use std::{
    fs,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
};
use tempfile::TempDir;

/// Runs no cluster. The last digit of a seed is the exit code, and the others are the duration in ms.
struct Pretence {
    out: TempDir,
    running: Arc<AtomicUsize>,
    most: AtomicUsize,
    rendered: Mutex<Vec<RunDir>>,
}

impl Host for Pretence {
    fn run(&self, test: RunSpec, _: Vec<PlannedFault>, mut stop: watch::Receiver<bool>) -> BoxFuture<'static, Ended> {
        self.most.fetch_max(self.running.fetch_add(1, SeqCst) + 1, SeqCst);
        let (run, running) = (RunDir::new(self.out.path().join(test.seed.to_string())), self.running.clone());
        fs::create_dir_all(run.node("n1")).unwrap();
        fs::write(run.results(), "{}").unwrap();
        let mut results = Results { exit_code: (test.seed % 10) as i32, ..Results::default() };
        if results.exit_code == 1 {
            let violations = vec![Violation::shown("Order", ("k", "nil"), String::new(), vec![], vec![])];
            let result = CheckResult { verdict: Verdict::Invalid, violations, ..CheckResult::default() };
            results.checkers.insert("linearizability".to_owned(), result);
        }
        Box::pin(async move {
            let stopped = async { drop(stop.wait_for(|is_set| *is_set).await) };
            let _ended = tokio::time::timeout(Duration::from_millis(test.seed / 10), stopped).await;
            running.fetch_sub(1, SeqCst);
            if results.exit_code == 9 { Err((Exit::BadInput, "refused".to_owned())) } else { Ok((results, run)) }
        })
    }

    fn say(&self, _: &str) {}

    fn render(&self, run: &RunDir) {
        self.rendered.lock().unwrap().push(run.clone());
    }
}

fn series(keep: Keep) -> (Series, Arc<Pretence>, watch::Sender<bool>) {
    let out = tempfile::tempdir().unwrap();
    let host = Arc::new(Pretence { out, running: Arc::default(), most: 0.into(), rendered: Mutex::default() });
    let (flag, interrupt) = watch::channel(false);
    (Series::new(host.clone(), interrupt, keep).unwrap(), host, flag)
}

fn proposal(seed: u64) -> Proposal {
    Proposal::new("test", (RunSpec::new(Test { seed, ..Test::example() }), Vec::new()))
}

fn run(series: &mut Series, seeds: &[u64], mut observe: impl FnMut(&Outcome)) -> Vec<Outcome> {
    let mut observe = |outcome: &Outcome| {
        observe(outcome);
        Ok::<(), !>(())
    };
    series.run_all(seeds.iter().copied().map(proposal).collect(), &mut observe).unwrap()
}

#[test]
fn outcomes_are_in_the_order_of_their_proposals_and_jobs_are_limited() {
    let (mut series, host, _flag) = series(Keep::Nothing);
    series.jobs = Some(2);
    let outcomes = run(&mut series, &[3000, 1, 19, 24], |it| assert_eq!(it.results.is_none(), it.seed == 19));
    let exits: Vec<_> = outcomes.iter().map(|outcome| outcome.exit).collect();
    assert_eq!(exits, [Exit::Valid, Exit::Violation, Exit::BadInput, Exit::Nothing]);
    assert_eq!(host.most.load(SeqCst), 2);
}

#[test]
fn each_rule_keeps_its_runs() {
    // `w` stands for a whole run, `r` for only its results, and `-` for nothing.
    for (keep, expected) in [
        (Keep::All, "wwww"),
        (Keep::FailuresAndResults, "rwww"),
        (Keep::Failures, "-www"),
        (Keep::FirstFinding, "--w-"),
        (Keep::Nothing, "----"),
    ] {
        let (mut series, host, _flag) = series(keep);
        let left = |outcome: &Outcome| {
            let run = RunDir::new(host.out.path().join(outcome.seed.to_string()));
            assert_eq!(outcome.folder.is_some(), run.path().exists());
            ['-', 'r', 'w'][usize::from(run.results().exists()) + usize::from(run.node("n1").exists())]
        };
        assert_eq!(run(&mut series, &[0, 3, 1, 11], |_| {}).iter().map(left).collect::<String>(), expected);
        assert_eq!(host.rendered.lock().unwrap().len(), expected.matches('w').count());
    }
}

#[test]
fn no_test_begins_after_an_interruption_or_after_the_budget() {
    let (mut interrupted, _host, flag) = series(Keep::Nothing);
    interrupted.jobs = Some(2);
    assert_eq!(run(&mut interrupted, &[0, 10, 20], |_| flag.send(true).unwrap()).len(), 2);

    let (mut limited, _host, _flag) = series(Keep::Nothing);
    limited.budget = Duration::from_secs(1);
    assert_eq!(run(&mut limited, &[10_000, 0], |_| {}).len(), 1);
}

#[test]
fn a_strategy_chooses_by_what_it_has_observed() {
    /// Tries one seed after the other, one at a time, until a run is violated.
    struct UntilFound(Option<u64>);

    impl Strategy for UntilFound {
        type Error = ();

        fn propose(&mut self) -> Result<Option<Proposal>, ()> {
            Ok(self.0.take().map(proposal))
        }

        fn observe(&mut self, _: &Proposal, outcome: &Outcome) -> Result<(), ()> {
            self.0 = outcome.symptom.is_none().then_some(outcome.seed + 1);
            Ok(())
        }
    }

    let (mut series, _host, _flag) = series(Keep::Nothing);
    series.jobs = None;
    let seeds: Vec<u64> = series.run(&mut UntilFound(Some(8))).unwrap().iter().map(|outcome| outcome.seed).collect();
    assert_eq!(seeds, [8, 9, 10, 11]);
    assert!(series.jobs.is_some(), "the first test was measured");
}

#[test]
fn a_strategy_can_begin_a_test_before_another_has_ended() {
    /// The answers to `propose`, from the last to the first.
    struct Hesitant(Vec<Option<u64>>);

    impl Strategy for Hesitant {
        type Error = ();

        fn propose(&mut self) -> Result<Option<Proposal>, ()> {
            Ok(self.0.pop().flatten().map(proposal))
        }

        fn observe(&mut self, _: &Proposal, _: &Outcome) -> Result<(), ()> {
            Ok(())
        }

        fn ask_again_after(&self) -> Option<Duration> {
            Some(Duration::from_millis(1))
        }

        fn is_done(&self) -> bool {
            self.0.is_empty()
        }
    }

    let (mut series, host, _flag) = series(Keep::Nothing);
    series.jobs = Some(2);
    series.run(&mut Hesitant(vec![Some(0), None, Some(600_000)])).unwrap();
    assert_eq!(host.most.load(SeqCst), 2);
}

#[test]
fn a_strategy_that_is_done_interrupts_its_tests_and_still_observes_them() {
    struct UntilFirst(Vec<u64>, usize);
    impl Strategy for UntilFirst {
        type Error = !;

        fn propose(&mut self) -> Result<Option<Proposal>, !> {
            Ok(self.0.pop().map(proposal))
        }
        fn observe(&mut self, _: &Proposal, _: &Outcome) -> Result<(), !> {
            self.1 += 1;
            Ok(())
        }
        fn is_done(&self) -> bool {
            self.1 > 0
        }
    }
    let (mut series, _host, _flag) = series(Keep::All);
    series.jobs = Some(2);
    let (mut strategy, start) = (UntilFirst(vec![1, 1_200_000], 0), Instant::now());
    assert_eq!(series.run(&mut strategy).map(|outcomes| outcomes.len()), Ok(2));
    assert!(strategy.1 == 2 && start.elapsed() < Duration::from_secs(120));
}

/// Runs a program until it ends or the test is interrupted.
struct Program(&'static str);

impl Host for Program {
    fn run(&self, _: RunSpec, _: Vec<PlannedFault>, mut stop: watch::Receiver<bool>) -> BoxFuture<'static, Ended> {
        let mut command = tokio::process::Command::new("sh");
        command.args(["-c", self.0]);
        Box::pin(async move {
            let mut child = command.spawn().unwrap();
            let exit = tokio::select! {
                _ = child.wait() => Exit::Valid,
                _ = stop.wait_for(|is_set| *is_set) => Exit::Interrupted,
            };
            let _has_ended = child.kill().await;
            Err((exit, String::new()))
        })
    }

    fn say(&self, _: &str) {}

    fn render(&self, _: &RunDir) {}
}

#[test]
fn a_limit_of_cpu_time_ends_a_test_that_computes_and_not_one_that_waits() {
    struct Limited(Option<Proposal>);
    impl Strategy for Limited {
        type Error = !;

        fn propose(&mut self) -> Result<Option<Proposal>, !> {
            Ok(self.0.take())
        }
        fn observe(&mut self, _: &Proposal, _: &Outcome) -> Result<(), !> {
            Ok(())
        }
        fn cpu_limit(&self, _: &Proposal) -> Option<Duration> {
            Some(Duration::from_millis(300))
        }
    }
    let exit = |script| {
        let mut series = Series::new(Arc::new(Program(script)), watch::channel(false).1, Keep::All).unwrap();
        series.run(&mut Limited(Some(proposal(0)))).unwrap()[0].exit
    };
    assert_eq!(exit("sleep 1"), Exit::Valid);
    // Only a descendant computes. It ends with its parent, or after 20 s of CPU time.
    assert_eq!(exit("ulimit -t 20; (while kill -0 $$; do :; done 2>/dev/null); true"), Exit::Interrupted);
}
