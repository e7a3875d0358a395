//! Tests that every end of a run leaves no processes behind, and that its record can be read.

use super::{latest, processes_of, results, stderr, stdout, whitewater};
use harness::{
    client::{Command as Request, Reply},
    runner::{self, Observer, Phase, RunEvent},
    workload::Workload,
};
use nix::{
    sys::{
        signal::{SigHandler, Signal, kill},
        stat::Mode,
    },
    unistd::{Pid, mkfifo},
};
use std::{
    fs::DirEntry,
    io::{BufRead, BufReader},
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::sync::watch;
use whitewater_model::{
    checker::{Checker, Results, Verdict},
    generator::{Generator, Invocation, Next},
    history::{Event, EventType, ProcessId},
    outcome::Completion,
    store::read_history,
    test::Test,
};
use whitewater_systems::raft::RaftSystem;
use workloads::Register;

#[allow(unsafe_code)]
fn start(time_limit: &str, out: &Path) -> Child {
    let mut command = whitewater();
    // If the tests run under `nohup`, the program would ignore SIGHUP.
    // SAFETY: the default action has no handler, and setting it is async-signal-safe.
    unsafe { command.pre_exec(|| Ok(nix::sys::signal::signal(Signal::SIGHUP, SigHandler::SigDfl).map(drop)?)) };
    command.args(["test", "--nemesis", "partition,kill,pause", "--nemesis-interval", "1s", "--time-limit", time_limit]);
    command.args(["--nodes", "3", "--rate", "150", "--seed", "1"]);
    command.arg("--out").arg(out).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program starts")
}

/// Waits until a condition is true. The time limit is reached only if the program has an error.
pub fn wait_for(what: &str, mut is_so: impl FnMut() -> bool) {
    let start = Instant::now();
    while !is_so() {
        assert!(start.elapsed() < Duration::from_secs(60), "{what}: not within a minute");
        std::thread::sleep(Duration::from_millis(20));
    }
}

pub fn history_lines(out: &Path) -> usize {
    std::fs::read_to_string(out.join("latest/history.jsonl")).map_or(0, |text| text.lines().count())
}

pub fn signal(child: &Child, signal: Signal) {
    kill(Pid::from_raw(child.id() as i32), signal).expect("the program is running");
}

#[test]
fn a_killed_harness_leaves_no_node_behind_and_a_readable_history() {
    let out = crate::folder_in_memory();
    let mut child = start("5s", out.path());
    // Even a busy machine writes so many lines long before the test ends by itself.
    wait_for("a history", || history_lines(out.path()) > 50);
    // The faults of the test may have killed all nodes at this moment.
    wait_for("a node", || !processes_of(out.path()).is_empty());
    signal(&child, Signal::SIGKILL);
    child.wait().unwrap();
    wait_for("the end of every node", || processes_of(out.path()).is_empty());
    let history = std::fs::read_to_string(latest(out.path()).join("history.jsonl")).unwrap();
    let broken = history.lines().filter(|line| serde_json::from_str::<serde_json::Value>(line).is_err()).count();
    assert!(broken <= 1, "only the last line may be torn");
    assert!(history.lines().count() > 50);
    // A report of the incomplete run can be rendered.
    let output = whitewater().arg("report").arg(latest(out.path())).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    assert!(latest(out.path()).join("report.html").is_file());
    // The run can also be replayed, although it has no verdict.
    let killed = latest(out.path());
    let output = super::run(&format!("replay {}", killed.display()), out.path());
    super::assert_exit(&output, 0);
    assert!(stderr(&output).contains("linearizability: all "), "{}", stderr(&output));
    assert!(stdout(&output).contains("there is no recorded verdict to compare with: "), "{}", stdout(&output));
    let output = whitewater().arg("shrink").arg(&killed).output().unwrap();
    assert_eq!(output.status.code(), Some(254), "{}", stderr(&output));
    assert!(stderr(&output).contains("ended before it was judged"), "{}", stderr(&output));
}

#[test]
fn an_interrupted_test_heals_judges_and_reports() {
    let start = |interruption| {
        let out = crate::folder_in_memory();
        (interruption, start("5m", out.path()), out)
    };
    for (interruption, child, out) in [Signal::SIGINT, Signal::SIGHUP].map(start) {
        wait_for("a history", || history_lines(out.path()) > 200);
        signal(&child, interruption);
        let output = child.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(130), "{interruption}: {}", stderr(&output));
        let run = latest(out.path());
        assert_ne!(results(&run)["verdict"], "invalid");
        assert!(run.join("report.html").is_file());
        assert_eq!(processes_of(out.path()), Vec::<String>::new());
    }
}

#[test]
fn a_test_under_nohup_outlives_its_terminal() {
    let out = crate::folder_in_memory();
    let mut command = Command::new("sh");
    command.args([
        "-c",
        "trap '' HUP; exec \"$@\"",
        "sh",
        env!("CARGO_BIN_EXE_whitewater"),
        "test",
        "--nemesis",
        "none",
    ]);
    command
        .args(["--nodes", "1", "--rate", "100", "--time-limit", "3s", "--out"])
        .arg(out.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut child = command.spawn().unwrap();
    wait_for("a history", || history_lines(out.path()) > 0);
    signal(&child, Signal::SIGHUP);
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn a_report_that_is_being_drawn_can_be_interrupted() {
    let folder = crate::folder_in_memory();
    std::fs::write(folder.path().join("test.json"), "{}").unwrap();
    // Nothing is ever written to this pipe, so rendering the report never ends.
    let history = folder.path().join("history.jsonl");
    mkfifo(&history, Mode::S_IRWXU).unwrap();
    let mut child = whitewater().arg("report").arg(folder.path()).stderr(Stdio::null()).spawn().unwrap();
    let reads =
        |thread: DirEntry| std::fs::read_to_string(thread.path().join("comm")).is_ok_and(|name| name == "report\n");
    let threads = format!("/proc/{}/task", child.id());
    wait_for("the drawing", || std::fs::read_dir(&threads).unwrap().flatten().any(reads));
    signal(&child, Signal::SIGINT);
    assert_eq!(child.wait().unwrap().code(), Some(130));
}

#[test]
fn a_second_interrupt_ends_at_once() {
    let out = crate::folder_in_memory();
    let mut child = start("5m", out.path());
    wait_for("a history", || history_lines(out.path()) > 100);
    signal(&child, Signal::SIGINT);
    // Two signals that are pending together count as one.
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(progress.any(|line| line.unwrap().contains("once more ends at once")));
    // The program may have ended already, which is no error.
    let _ = kill(Pid::from_raw(child.id() as i32), Signal::SIGINT);
    assert_eq!(child.wait().unwrap().code(), Some(130));
    wait_for("the end of every node", || processes_of(out.path()).is_empty());
}

/// The place where the workload panics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Panics {
    Never,
    InGenerator,
    /// The workload panics after some replies.
    InCompletion,
    InFinalOperations,
}

/// The register workload with an additional panic, and the number of replies so far.
struct Panicking(Panics, AtomicU32);

/// A generator that ends after a number of successes, and may panic when it is asked for the final operations.
struct Counted {
    generator: Box<dyn Generator>,
    successes_left: u32,
    panics: bool,
}

impl Generator for Counted {
    fn next(&mut self, now: u64, process: ProcessId) -> Next {
        if self.successes_left == 0 { Next::Done } else { self.generator.next(now, process) }
    }
    fn complete(&mut self, event: &Event) {
        self.successes_left = self.successes_left.saturating_sub(u32::from(event.kind == EventType::Ok));
        self.generator.complete(event);
    }
    fn final_operations(&mut self, now: u64) -> Vec<Invocation> {
        assert!(!self.panics, "this panic is part of a test");
        self.generator.final_operations(now)
    }
}

impl Workload for Panicking {
    fn name(&self) -> &'static str {
        Register.name()
    }
    fn summary(&self) -> &'static str {
        Register.summary()
    }
    fn generator(&self, test: &Test) -> Box<dyn Generator> {
        assert!(self.0 != Panics::InGenerator, "this panic is part of a test");
        let generator = Register.generator(test);
        Box::new(Counted { generator, successes_left: 100, panics: self.0 == Panics::InFinalOperations })
    }
    fn command(&self, invocation: &Invocation) -> Request {
        Register.command(invocation)
    }
    fn completion(&self, invocation: &Invocation, reply: &Reply) -> Completion {
        let answers = self.1.fetch_add(1, Ordering::Relaxed);
        assert!(self.0 != Panics::InCompletion || answers < 30, "this panic is part of a test");
        Register.completion(invocation, reply)
    }
    fn checkers(&self) -> Vec<Box<dyn Checker>> {
        Register.checkers()
    }
}

/// An observer that panics at the beginning of each phase.
struct PanickingObserver;

impl Observer for PanickingObserver {
    fn observe(&self, event: &RunEvent) {
        assert!(!matches!(event, RunEvent::Phase(_)), "this panic is part of a test");
    }
}

/// Returns the plan of a test that its generator ends.
fn short_test() -> Test {
    let program = env!("CARGO_BIN_EXE_whitewater").into();
    Test { time_limit_ms: 120_000, rate: None, nodes: 1, nemesis: Vec::new(), program, ..Test::example() }
}

/// Runs a test in this process.
///
/// # Errors
/// If the test has no result. The error describes the reason.
fn run_here(test: Test, panics: Panics, observers: Vec<Arc<dyn Observer>>) -> Result<Results, String> {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(async {
        let (_sender, interrupt) = watch::channel(false);
        let workload = Box::new(Panicking(panics, AtomicU32::new(0)));
        let run = async move { runner::run(test, Arc::new(RaftSystem), workload, vec![], &observers, interrupt).await };
        let ended = tokio::spawn(run).await.map_err(|panicked| panicked.to_string())?;
        ended.map(|(results, _)| results).map_err(|error| error.to_string())
    })
}

#[test]
fn a_panic_inside_leaves_no_node_behind_and_what_was_recorded_is_judged() {
    let test = short_test();
    for (panics, operations) in
        [(Panics::InGenerator, 0), (Panics::InCompletion, 20), (Panics::InFinalOperations, 50), (Panics::Never, 50)]
    {
        let out = crate::folder_in_memory();
        let test = Test { out: out.path().to_owned(), ..test.clone() };
        let judged = run_here(test, panics, vec![Arc::new(PanickingObserver)]).expect("there is a verdict");
        wait_for("the end of every node", || processes_of(out.path()).is_empty());
        let recorded = read_history(&latest(out.path()).join("history.jsonl"), u64::MAX);
        assert!(recorded.operations.len() >= operations, "{panics:?}: {} operations", recorded.operations.len());
        assert_eq!(results(&latest(out.path()))["reason"], judged.reason.as_str(), "the verdict is saved");
        assert_eq!(judged.checkers["linearizability"].verdict, Verdict::Valid);
        if panics == Panics::Never {
            assert_eq!((judged.verdict, judged.exit_code), (Verdict::Valid, 0), "whoever watches cannot harm a run");
            let mut warnings = judged.warnings;
            warnings.retain(|warning| !warning.starts_with("this machine stood still"));
            assert_eq!(warnings, ["an observer of the run panicked"]);
        } else {
            assert_eq!((judged.verdict, judged.exit_code), (Verdict::Unknown, 255), "{panics:?}");
            assert!(judged.reason.contains("this panic is part of a test"), "{}", judged.reason);
        }
    }
}

#[test]
fn a_node_that_cannot_start_ends_the_test_with_the_reason() {
    let out = crate::folder_in_memory();
    let test = Test { out: out.path().to_owned(), program: "/bin/false".into(), ..short_test() };
    let error = run_here(test, Panics::Never, vec![]).expect_err("nobody can be tested");
    assert!(error.contains(": ended (exit status: 1)"), "{error}");
    assert!(latest(out.path()).join("test.json").is_file(), "what was to be done is known");
}

/// Creates a folder with the name of the results file before it is written, so that the results cannot be saved.
struct InTheWay(PathBuf);

impl Observer for InTheWay {
    fn observe(&self, event: &RunEvent) {
        if matches!(event, RunEvent::Phase(Phase::Check)) {
            std::fs::create_dir(latest(&self.0).join("results.json")).unwrap();
        }
    }
}

#[test]
fn a_verdict_that_cannot_be_saved_is_told_all_the_same() {
    let out = crate::folder_in_memory();
    let test = Test { out: out.path().to_owned(), ..short_test() };
    let judged = run_here(test, Panics::Never, vec![Arc::new(InTheWay(out.path().to_owned()))]).expect("a verdict");
    assert_eq!((judged.verdict, judged.exit_code), (Verdict::Valid, 255));
    assert!(judged.reason.contains("results.json: Is a directory"), "{}", judged.reason);
}
