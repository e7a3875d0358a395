//! Starts the simulation of a test, follows it, and completes the run's folder.

use super::{
    Launch, Message, Record, SETUPS, StoppedNode, Variation, lack, project::Project, setups::Kept, stopped, supervisor,
};
use crate::{
    checker::Results,
    exit::{Exit, Failure},
    machine::Mend,
    nemesis::PlannedFault,
    runner::{self, Observer, RunEvent},
    store::{RunDir, read_json, save_json},
    system::LogRules,
    test::{Pacing, Packing, RunSpec, SetupUse, Test},
    verdict::{Evidence, Harm, Trouble, TroubleKind},
};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde::de::DeserializeOwned;
use simulator::Observations;
use std::{
    fs, io,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};
use tokio::{
    io::{AsyncBufReadExt, BufReader, Lines},
    process::{Child, ChildStdout, Command},
    sync::watch,
};

/// Runs a test in a simulation, as [`crate::runner::run`] does on the real machine. [`Test::program`] has to be the program
/// `whitewater`, which knows the system and the workload by their names.
///
/// # Errors
/// If the test is refused, or if the harness, the simulator or the machine fails.
pub async fn run(
    test: RunSpec,
    faults: &[PlannedFault],
    observers: &[Arc<dyn Observer>],
    interrupt: watch::Receiver<bool>,
) -> Result<(Results, RunDir), Failure> {
    run_with_rules(test, &LogRules::default(), faults, observers, interrupt, &Launch::default()).await
}

/// As [`run`]. If the simulator fails, the output of the nodes is still judged by these rules.
///
/// # Errors
/// As for [`run`].
pub async fn run_with_rules(
    test: RunSpec,
    rules: &LogRules,
    faults: &[PlannedFault],
    observers: &[Arc<dyn Observer>],
    interrupt: watch::Receiver<bool>,
    launch: &Launch,
) -> Result<(Results, RunDir), Failure> {
    let mut simulated = Simulated::launch(test, faults, launch)?;
    let followed = simulated.follow(observers, interrupt).await;
    let run = simulated.run.clone();
    if let Ok(mut observed) = read_json::<RunSpec>(&run.test()) {
        observed.time_limit_ms = observed.time_limit_ms.max(simulated.test.time_limit_ms);
        let observed = observed.with(|base| base.placed_as(&simulated.test).with_paths_of(&simulated.test));
        save_json(&run.test(), &observed).map_err(|error| unsaved(&run, &error))?;
    }
    // The copy of the simulation may have other paths.
    save_system_file(&simulated.test, &run).map_err(|error| unsaved(&run, &error))?;
    if let Err(failure) = followed {
        simulated.salvage(failure, rules)?;
    }
    let results = simulated.results().map_err(|error| unsaved(&run, &error))?;
    let finished = RunEvent::Finished { results: Box::new(results.clone()), directory: run.path().to_owned() };
    observers.iter().for_each(|observer| observer.observe(&finished));
    Ok((results, run))
}

fn save_system_file(test: &RunSpec, run: &RunDir) -> io::Result<()> {
    test.system_file.iter().try_for_each(|file| fs::write(run.system_file(), &file.text))
}

/// Saves the inputs of a run for its supervisor.
fn save_inputs(test: &RunSpec, record: &Record, run: &RunDir) -> Result<(), Failure> {
    let saved = save_json(&run.test(), test).and_then(|()| save_json(&run.simulation(), record));
    saved.and(save_system_file(test, run)).map_err(|error| unsaved(run, &error))
}

fn unsaved(run: &RunDir, error: &io::Error) -> Failure {
    Failure::trouble(format!("{}: {}", run.path().display(), Mend(error)))
}

/// A simulation. Dropping it ends all its processes.
pub struct Simulated {
    test: RunSpec,
    pub run: RunDir,
    project: Option<Project>,
    /// The run's folder in the simulation, once the runner has accepted the test.
    inside: Option<PathBuf>,
    /// Whether the runner has ended with an error. It has looked for violations before.
    has_runner_failed: bool,
    supervisor: Child,
    messages: Lines<BufReader<ChildStdout>>,
    _kept_setups: Option<Kept>,
    _in_progress: Option<fs::File>,
}

impl Simulated {
    /// Starts a simulation, which stops at this time of its monotonic clock if there is one.
    ///
    /// # Errors
    /// If the run's folder cannot be written, or the program cannot be started.
    pub fn start(test: RunSpec, faults: &[PlannedFault], stop_at_ns: Option<u64>) -> Result<Simulated, Failure> {
        let variation = stop_at_ns.map_or(Variation::None, Variation::StopAt);
        Simulated::launch(test, faults, &Launch { variation, ..Launch::default() })
    }

    /// Starts a simulation with these further settings.
    ///
    /// # Errors
    /// As for [`Simulated::start`].
    pub fn launch(test: RunSpec, faults: &[PlannedFault], launch: &Launch) -> Result<Simulated, Failure> {
        let mut test = test.with(Test::completed);
        test.saves_file_operations |= matches!(launch.variation, Variation::Timeline(_));
        let mut record = Record::new(&test, faults).map_err(Failure::bad_input)?;
        let mut stop_at_ns = None;
        match launch.variation.clone() {
            Variation::None => {}
            Variation::StopAt(time) => stop_at_ns = Some(time),
            Variation::Keeping(keeping) => record.keeping = Some(keeping),
            Variation::Timeline(request) => record.timeline = Some(request),
        }
        let run = RunDir::create(&test, SystemTime::now()).map_err(|error| unsaved(&RunDir::new(&test.out), &error))?;
        let mut kept = None;
        if test.setups == SetupUse::Kept && test.packing == Packing::Uses {
            record.kept_setups = Some(SETUPS.into());
        } else if test.setups == SetupUse::Kept {
            kept = launch.setups.for_simulation(&test, &record);
            record.kept_setups = kept.as_ref().map(|kept| kept.path().to_owned());
        }
        save_inputs(&test, &record, &run)?;
        let mut command = Command::from(supervisor::command(&test.program, &run));
        command.args(stop_at_ns.map(|time| time.to_string())).kill_on_drop(true);
        let mut supervisor = command.spawn().map_err(Failure::machine)?;
        let messages = BufReader::new(supervisor.stdout.take().expect("the output is a pipe")).lines();
        Ok(Simulated {
            test,
            project: record.project(),
            _in_progress: run.mark_in_progress().ok(),
            run,
            inside: None,
            has_runner_failed: false,
            supervisor,
            messages,
            _kept_setups: kept,
        })
    }

    /// Passes the events on until the simulation ends. If it stops before, returns the processes of the nodes.
    /// If gdb can let it go on, a second call follows the rest.
    ///
    /// # Errors
    /// As for [`run`].
    pub async fn follow(
        &mut self,
        observers: &[Arc<dyn Observer>],
        mut interrupt: watch::Receiver<bool>,
    ) -> Result<Option<Vec<StoppedNode>>, Failure> {
        let Some(pid) = self.supervisor.id() else { return Ok(None) };
        let mut failure = None;
        let mut is_interrupted = false;
        let start = Instant::now();
        let mut setup = None;
        loop {
            let line = tokio::select! {
                line = self.messages.next_line() => line.map_err(Failure::machine)?,
                // Virtual time may pass slowly, and observers should still hear of the set-up.
                () = tokio::time::sleep(Duration::from_secs(1)), if setup.is_some() => {
                    setup.iter().for_each(|progress| observers.iter().for_each(|it| it.observe_setup(progress)));
                    continue;
                }
                // The runner has no handler for the signal before it has started.
                Ok(_) = interrupt.wait_for(|is_set| *is_set), if !is_interrupted && self.inside.is_some() => {
                    is_interrupted = true;
                    let _has_ended = kill(Pid::from_raw(pid.cast_signed()), Signal::SIGTERM);
                    continue;
                }
            };
            match line.map(|line| serde_json::from_str(&line)).transpose().map_err(Failure::trouble)? {
                Some(Message::Setup(progress)) => {
                    observers.iter().for_each(|observer| observer.observe_setup(&progress));
                    setup = Some(progress);
                }
                Some(Message::Event(event, time)) => {
                    setup.take_if(|_| matches!(*event, RunEvent::Phase(_)));
                    observers.iter().for_each(|observer| observer.set_time(start + time));
                    self.pass_on(*event, observers);
                }
                Some(Message::Failed(code, text)) => {
                    self.has_runner_failed = true;
                    failure.get_or_insert(Failure { exit: Exit::from(code), text });
                }
                Some(Message::SimulatorFailed(text)) => _ = failure.get_or_insert(Failure::trouble(text)),
                Some(Message::Stopped) => {
                    return Ok(self.inside.as_ref().map(|inside| stopped::find(pid, inside)));
                }
                None => break,
            }
        }
        let status = self.supervisor.wait().await.map_err(Failure::machine)?;
        let died = (!status.success()).then(|| Failure::trouble(format!("the simulator has ended: {status}")));
        failure.or(died).map_or(Ok(None), Err)
    }

    fn pass_on(&mut self, mut event: RunEvent, observers: &[Arc<dyn Observer>]) {
        if let RunEvent::Started { directory, summary, time_limit, .. } = &mut event {
            if self.test.is_cued() {
                (*summary, *time_limit) = (runner::summary(&self.test), Duration::from_millis(self.test.time_limit_ms));
            }
            observers.iter().for_each(|observer| observer.set_open_ended(self.test.pacing == Some(Pacing::Open)));
            self.inside = Some(std::mem::replace(directory, self.run.path().to_owned()));
            if let Some(Err(error)) = self.test.replay_of.is_none().then(|| self.run.link_latest()) {
                self.pass_on(RunEvent::Warning(format!("no link to the latest run was made: {error}")), observers);
            }
        }
        observers.iter().for_each(|observer| observer.observe(&event));
    }

    fn with_real_paths(&self, text: &str, escape: fn(&str) -> String) -> String {
        let text = self.project.as_ref().map_or(text.to_owned(), |project| project.with_real_paths(text, escape));
        let Some(inside) = &self.inside else { return text };
        text.replace(&escape(&inside.to_string_lossy()), &escape(&self.run.path().to_string_lossy()))
    }

    fn fingerprint(&self) -> simulator::Fingerprint {
        Record::read(&self.run).ok().and_then(|record| record.fingerprint).unwrap_or_default()
    }

    /// Returns what the user should know about a simulation with this exit code.
    fn warnings(&self, exit: Exit) -> impl Iterator<Item = String> + use<> {
        let run = self.fingerprint();
        let missing =
            Some(Vec::from_iter(run.missing_calls).join(", ")).filter(|calls| !calls.is_empty() && exit != Exit::Valid);
        let missing = missing.map(|calls| format!("the simulator lacks {calls}, as some kernels do; a program that needs that fails only with --deterministic"));
        let slowed = run.slowed.filter(|_| exit != Exit::Valid).map(|reason| {
            format!(
                "{reason}, so the simulator slowed it down; if it has missed a time limit, try without --deterministic"
            )
        });
        let unreadable = read_json::<Observations>(&self.run.observations()).unwrap_or_default().unreadable;
        let unreadable = Vec::from_iter(unreadable.iter().map(|(path, reason)| {
            self.with_real_paths(&format!("{} got no breakpoints: {reason}", path.display()), str::to_owned)
        }));
        missing
            .into_iter()
            .chain(unreadable)
            .chain(slowed)
            .chain(run.inexact.map(|reason| format!("a replay of this run will not be exact: {reason}")))
    }

    /// Gives a simulation that has failed results, if its programs have reported a violation before.
    fn salvage(&self, Failure { exit, text }: Failure, rules: &LogRules) -> Result<(), Failure> {
        let text = self.with_real_paths(&text, str::to_owned);
        if self.inside.is_none() {
            let _missing = fs::remove_dir_all(self.run.path());
        } else if !self.has_runner_failed {
            // The runner may have judged the run before the simulator failed.
            let judged = read_json::<Evidence>(&self.run.evidence()).ok();
            let is_judged = judged.is_some();
            let mut evidence = judged.unwrap_or_default();
            evidence.troubles.push(Trouble::new(TroubleKind::Simulator, Harm::Nothing, &text));
            if is_judged {
                return save_json(&self.run.evidence(), &evidence).map_err(|error| unsaved(&self.run, &error));
            }
            if runner::salvage(&self.test, &self.run, rules, evidence).is_ok_and(|results| results.is_some()) {
                return Ok(());
            }
        }
        let _missing = fs::remove_file(self.run.results());
        let text = self.warnings(exit).fold(text, |text, warning| format!("{text}\n({warning})"));
        Err(lack::explain(&self.fingerprint(), Failure { exit, text }))
    }

    /// Reads a file of the run, with the real path of its folder.
    fn read<T: DeserializeOwned>(&self, path: PathBuf) -> io::Result<T> {
        let as_json = |text: &str| {
            let quoted = serde_json::Value::from(text).to_string();
            quoted[1..quoted.len() - 1].to_owned()
        };
        Ok(serde_json::from_str(&self.with_real_paths(&fs::read_to_string(path)?, as_json))?)
    }

    /// Adds what the runner could not know to its evidence, and judges the run again.
    fn results(&self) -> io::Result<Results> {
        let mut results = Results { reproduce: self.test.reproduce.clone(), ..self.read(self.run.results())? };
        let mut evidence: Evidence = self.read(self.run.evidence())?;
        lack::add(&self.fingerprint(), &mut evidence);
        evidence.gaps.iter_mut().for_each(|gap| gap.allow_idle(&self.test.idle_nemeses));
        evidence.conclude(&mut results);
        results.warnings.extend(self.warnings(Exit::of(&results)));
        save_json(&self.run.evidence(), &evidence)?;
        save_json(&self.run.results(), &results).map(|()| results)
    }
}
