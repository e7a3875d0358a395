//! Shared functions of the commands that run tests: they check the output folder, run tests with their faults, and
//! render reports.

use crate::{
    Failure,
    exit::Exit,
    interrupt::{self, is_interrupted},
    registry, system_file,
};
use harness::{
    checker::Results,
    machine::Mend,
    nemesis::PlannedFault,
    runner::{self, Observer, RunError},
    shell::quote,
    store::RunDir,
    test::{NetworkKind, Test},
    world::sandbox,
};
use reports::Rendered;
use std::{
    fs,
    future::Future,
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    thread,
    time::Duration,
};
use tokio::{runtime::Runtime, sync::watch, task::JoinSet};

/// The stack of the drawing thread is as large as the usual limit for a main thread.
const DRAWING_STACK_BYTES: usize = 8 << 20;

/// Continues in a sandbox if this kind of network needs one. The program must not have a second thread yet.
pub fn enter_network(network: NetworkKind) -> Result<(), Failure> {
    match network {
        NetworkKind::Proxies => Ok(()),
        NetworkKind::Sandbox => sandbox::enter().map_err(Failure::trouble),
    }
}

/// Checks that the output folder is writable. So a wrong `--out` is reported as bad input before a cluster is started.
pub fn writable(test: &Test) -> Result<(), Failure> {
    let refuse = |error: io::Error| Failure::bad_input(format!("--out {}: {}", test.out.display(), Mend(&error)));
    fs::create_dir_all(&test.out).map_err(refuse)?;
    let probe = test.out.join(format!(".writable-{}", std::process::id()));
    fs::write(&probe, b"").map_err(refuse)?;
    fs::remove_file(&probe).map_err(refuse)
}

/// Creates a new folder for many runs, such as `bugs`, or `bugs-2` if that exists.
pub fn folder(out: &Path, name: &str) -> Result<PathBuf, Failure> {
    let made = fs::create_dir_all(out).and_then(|()| {
        let names = (1..).map(|number| if number == 1 { name.to_owned() } else { format!("{name}-{number}") });
        let folders = names.map(|name| out.join(name));
        let mut made = folders.map(|folder| fs::create_dir(&folder).map(|()| folder));
        let is_taken =
            |made: &io::Result<PathBuf>| made.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::AlreadyExists);
        made.find(|made| !is_taken(made)).expect("one of the numbers is free")
    });
    made.map_err(|error| Failure::bad_input(format!("--out {}: {}", out.display(), Mend(&error))))
}

/// Executes an asynchronous function that runs tests. It receives a flag that becomes true when the user interrupts the
/// program.
pub fn interruptible<F: Future<Output = Result<T, Failure>>, T>(
    runs: impl FnOnce(watch::Receiver<bool>) -> F,
) -> Result<T, Failure> {
    with_runtime(|runtime, interrupt| runtime.block_on(async { runs(interrupt).await }))
}

/// Executes a function that runs tests on the given runtime from time to time. It receives a flag that becomes true
/// when the user interrupts the program.
pub fn with_runtime<T>(work: impl FnOnce(&Runtime, watch::Receiver<bool>) -> Result<T, Failure>) -> Result<T, Failure> {
    let interrupt = interrupt::listen()?;
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(Failure::machine)?;
    work(&runtime, interrupt)
}

/// Runs a test with these faults and shows its progress.
pub async fn carry_out(
    test: Test,
    plan: Vec<PlannedFault>,
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), Failure> {
    let console: Arc<dyn Observer> = Arc::new(reports::Console::new());
    observed(test, plan, &[console], interrupt).await
}

/// Runs a test without showing its progress, as one of many.
pub async fn carry_out_quietly(
    test: Test,
    plan: Vec<PlannedFault>,
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), Failure> {
    observed(test, plan, &[], interrupt).await
}

async fn observed(
    test: Test,
    plan: Vec<PlannedFault>,
    observers: &[Arc<dyn Observer>],
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), Failure> {
    let system = system_file::system(&test).map_err(Failure::bad_input)?;
    let workload =
        registry::workload(&test.workload).ok_or_else(|| Failure::bad_input("the workload has no constructor"))?;
    let results = runner::run(test, system, workload, plan, observers, interrupt).await;
    results.map_err(|error| match error {
        RunError::Refused(refusal) => Failure::bad_input(refusal),
        error => Failure::trouble(error),
    })
}

/// Runs plans, at most `jobs` at a time, and calls `tell` with the position and the outcome of each as soon as it has
/// ended. After an interruption, no further plans are started.
///
/// # Errors
/// If `tell` returns an error. The runs that are still in progress are then dropped.
pub fn run_several(
    runtime: &Runtime,
    interrupt: &watch::Receiver<bool>,
    jobs: u16,
    plans: impl IntoIterator<Item = (Test, Vec<PlannedFault>)>,
    mut tell: impl FnMut(usize, Result<(Results, RunDir), Failure>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut plans = plans.into_iter().enumerate();
    runtime.block_on(async {
        let mut running = JoinSet::new();
        loop {
            while running.len() < usize::from(jobs)
                && !*interrupt.borrow()
                && let Some((position, (test, faults))) = plans.next()
            {
                let interrupt = interrupt.clone();
                running.spawn(async move { (position, carry_out_quietly(test, faults, interrupt).await) });
            }
            let Some(ended) = running.join_next().await else { return Ok(()) };
            let (position, outcome) = ended.map_err(Failure::trouble)?;
            tell(position, outcome)?;
        }
    })
}

/// Renders the report of a run. Errors are only printed as warnings, because they must not change the verdict.
pub fn render(run: &RunDir) {
    match draw(run) {
        Some(Ok(rendered)) => rendered.warnings.iter().for_each(|warning| eprintln!("warning: {warning}")),
        Some(Err(failure)) => eprintln!("warning: the report was not rendered: {failure}"),
        None => eprintln!("the report is not finished; `whitewater report {}` renders it", quote(run.path())),
    }
}

/// Renders the report of one of many runs. Of a valid run, only the plan, the schedule and the results are kept, so that
/// it can be repeated and compared with others.
pub fn keep(run: &RunDir, exit: Exit) {
    if exit != Exit::Valid {
        render(run);
    } else if let Err(error) = run.keep_results() {
        eprintln!("warning: {} was not tidied up: {error}", run.path().display());
    }
}

/// Renders the report of a run in a separate thread. Returns `None` if the user interrupts the program meanwhile. The
/// thread is then left running.
pub fn draw(run: &RunDir) -> Option<Result<Rendered, Failure>> {
    // If the run itself was interrupted, the user still wants its report, so only a later signal counts.
    let was_interrupted = is_interrupted();
    let (run, (report, drawn)) = (run.clone(), mpsc::channel());
    let drawing = thread::Builder::new().name("report".to_owned()).stack_size(DRAWING_STACK_BYTES);
    if let Err(error) = drawing.spawn(move || report.send(reports::render(&run))) {
        return Some(Err(Failure::machine(error)));
    }
    loop {
        match drawn.recv_timeout(Duration::from_millis(50)) {
            Ok(rendered) => return Some(rendered.map_err(Failure::trouble)),
            Err(RecvTimeoutError::Disconnected) => {
                return Some(Err(Failure::trouble(anyhow::anyhow!("the drawing panicked"))));
            }
            Err(RecvTimeoutError::Timeout) if is_interrupted() && !was_interrupted => return None,
            Err(RecvTimeoutError::Timeout) => {}
        }
    }
}
