//! Shared functions of the commands that run tests: they check the output folder, run tests with their faults, and
//! render reports.

use crate::{
    Failure,
    interrupt::{self, is_interrupted},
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
use tokio::sync::watch;
use whitewater_engine::{
    nemesis::PlannedFault,
    runner::{self, Observer, RunError},
    simulation::{self, Launch},
    world::sandbox,
};
use whitewater_model::{
    checker::Results,
    future::BoxFuture,
    labels::NodeLabels,
    machine::Mend,
    shell::quote,
    store::{RunDir, new_folder},
    test::{NetworkKind, RunSpec, SetupUse},
};
use whitewater_plan::{promise, system_file};
use whitewater_search::{
    control,
    series::{Ended, Host, Keep, Series},
};

/// The stack of the drawing thread is as large as the usual limit for a main thread.
const DRAWING_STACK_BYTES: usize = 8 << 20;

/// Continues in a sandbox if this kind of network needs one. The program must not have a second thread yet.
pub fn enter_network(network: NetworkKind) -> Result<(), Failure> {
    match network {
        NetworkKind::Proxies | NetworkKind::Pipes => Ok(()),
        NetworkKind::Sandbox => sandbox::enter().map_err(Failure::trouble),
    }
}

/// As [`enter_network`], for a test. A deterministic one has its sandbox in its simulation.
pub fn enter_world(test: &RunSpec) -> Result<(), Failure> {
    if test.deterministic { Ok(()) } else { enter_network(test.network) }
}

/// Checks that the output folder is writable. So a wrong `--out` is reported as bad input before a cluster is started.
pub fn writable(test: &RunSpec) -> Result<(), Failure> {
    let refuse = |error: io::Error| Failure::bad_input(format!("--out {}: {}", test.out.display(), Mend(&error)));
    fs::create_dir_all(&test.out).map_err(refuse)?;
    hide_from_containers(test).map_err(refuse)?;
    let probe = test.out.join(format!(".writable-{}", std::process::id()));
    fs::write(&probe, b"").map_err(refuse)?;
    fs::remove_file(&probe).map_err(refuse)
}

/// A container may mount the project, which has the folder of the runs. A folder with other files of the user stays visible.
fn hide_from_containers(test: &RunSpec) -> io::Result<()> {
    if test.conventions().layouts.containers.is_empty() {
        return Ok(());
    }
    let is_default = whitewater_plan::config::DEFAULTS.get("out").is_some_and(|name| test.out.ends_with(name));
    if is_default || fs::read_dir(&test.out)?.next().is_none() {
        fs::write(test.out.join(sandbox::RUNS_MARK), "")?;
    }
    Ok(())
}

/// Creates a new folder for many runs, such as `bugs`, or `bugs-2` if that exists.
pub fn folder(out: &Path, name: &str) -> Result<PathBuf, Failure> {
    new_folder(out, name).map_err(|error| Failure::bad_input(format!("--out {}: {}", out.display(), Mend(&error))))
}

/// Executes an asynchronous function that runs tests. It receives a flag that becomes true when the user interrupts the
/// program.
pub fn interruptible<F: Future<Output = Result<T, Failure>>, T>(
    runs: impl FnOnce(watch::Receiver<bool>) -> F,
) -> Result<T, Failure> {
    let interrupt = interrupt::listen()?;
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(Failure::machine)?;
    runtime.block_on(async { runs(interrupt).await })
}

/// Returns a series whose tests do not show their own progress.
pub fn series(keep: Keep, jobs: u16) -> Result<Series, Failure> {
    let mut series = Program { shows_tests: false }.series(keep)?;
    series.jobs = Some(jobs.into());
    Ok(series)
}

/// This program as the host of tests.
pub struct Program {
    pub shows_tests: bool,
}

impl Program {
    pub fn series(self, keep: Keep) -> Result<Series, Failure> {
        Series::new(Arc::new(self), interrupt::listen()?, keep).map_err(Failure::machine)
    }
}

impl Host for Program {
    fn run(
        &self,
        test: RunSpec,
        faults: Vec<PlannedFault>,
        interrupt: watch::Receiver<bool>,
    ) -> BoxFuture<'static, Ended> {
        self.launch(test, faults, interrupt, Launch::default())
    }

    fn launch(
        &self,
        test: RunSpec,
        faults: Vec<PlannedFault>,
        interrupt: watch::Receiver<bool>,
        launch: Launch,
    ) -> BoxFuture<'static, Ended> {
        let labels = NodeLabels::of(&test);
        let console = self
            .shows_tests
            .then(|| Arc::new(reports::Console::new().with_labels(labels.clone())) as Arc<dyn Observer>);
        Box::pin(async move {
            let run =
                |test, faults, observer| Box::pin(run_in_its_world(test, faults, observer, interrupt.clone(), &launch));
            control::run(test, faults, console, run).await.map_err(|Failure { exit, text }| (exit, labels.apply(&text)))
        })
    }

    fn say(&self, line: &str) {
        eprintln!("{line}");
    }

    fn render(&self, run: &RunDir) {
        render(run);
    }
}

async fn run_in_its_world(
    mut test: RunSpec,
    faults: Vec<PlannedFault>,
    observer: Option<Arc<dyn Observer>>,
    interrupt: watch::Receiver<bool>,
    launch: &Launch,
) -> Result<(Results, RunDir), Failure> {
    if !test.deterministic {
        let mut _kept = None;
        if test.setups == SetupUse::Kept {
            let system = system_file::system(&test).map_err(Failure::bad_input)?;
            _kept = launch.setups.for_real_run(&mut test, system).await;
        }
        return run_here(test, faults, observer, interrupt).await;
    }
    let rules = system_file::system(&test).map(|system| system.spec().log_rules.clone()).unwrap_or_default();
    simulation::run_with_rules(test, &rules, &faults, observer.as_slice(), interrupt, launch).await
}

/// Runs a test in this process.
pub async fn run_here(
    test: RunSpec,
    faults: Vec<PlannedFault>,
    observer: Option<Arc<dyn Observer>>,
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), Failure> {
    let system = system_file::system(&test).map_err(Failure::bad_input)?;
    let workload =
        promise::workload(&test).ok_or_else(|| Failure::bad_input("the workload has no constructor".to_owned()))?;
    runner::run(test, system, workload, faults, observer.as_slice(), interrupt).await.map_err(|error| match error {
        RunError::Refused(refusal) => Failure::bad_input(refusal),
        error => Failure::trouble(error),
    })
}

/// Renders the report of a run. Errors are only printed as warnings, because they must not change the verdict.
pub fn render(run: &RunDir) {
    match draw(run) {
        Some(Ok(rendered)) => rendered.warnings.iter().for_each(|warning| eprintln!("warning: {warning}")),
        Some(Err(failure)) => eprintln!("warning: the report was not rendered: {}", failure.text),
        None => eprintln!("the report is not finished; `whitewater report {}` renders it", quote(run.path())),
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
                return Some(Err(Failure::trouble("the drawing panicked")));
            }
            Err(RecvTimeoutError::Timeout) if is_interrupted() && !was_interrupted => return None,
            Err(RecvTimeoutError::Timeout) => {}
        }
    }
}
