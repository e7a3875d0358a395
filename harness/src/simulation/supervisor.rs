//! The process that runs the simulator.

use super::{COMMAND, FOLDER, JOB, Message, PROGRAM, RUNS, Record, job::Job};
use crate::{
    copy::{copy_file, copy_folder},
    machine::Mend,
    nemesis::Cue,
    program, seed,
    store::{RunDir, save_json},
    world::sandbox::{self, Obstacle},
};
use nix::{
    sys::{prctl::set_pdeathsig, signal::Signal},
    unistd::{getppid, pause},
};
use simulator::{End, PRIVATE_FOLDERS, Simulation};
use std::{
    collections::BTreeSet,
    env,
    fs::{self, File},
    io,
    os::fd::AsRawFd,
    path::{Path, PathBuf},
};

/// The variable that asks for a log of all system calls, and the name of that file in the run's folder.
const CALLS: [&str; 2] = ["WHITEWATER_CALLS", "calls.txt"];

/// Simulates the run that is prepared in this folder. This process must have a single thread.
pub fn supervise(run: &RunDir, stop_at_ns: Option<i64>) {
    if let Err(text) = simulate(run, stop_at_ns) {
        Message::SimulatorFailed(text).send();
    }
}

fn simulate(run: &RunDir, stop_at_ns: Option<i64>) -> Result<(), String> {
    let unsaved = |error: io::Error| format!("{}: {}", run.path().display(), Mend(&error));
    let (mut record, caller) = (Record::read(run)?, getppid());
    let log = env::var_os(CALLS[0]).map(|_| run.path().join(CALLS[1]));
    let simulation = Simulation { stop_at_ns, log, ..simulation_of(&record).map_err(unsaved)? };
    // The simulation may hide the path of the folder.
    let folder = File::open(run.path()).map_err(unsaved)?;
    let reachable = RunDir::new(format!("/proc/self/fd/{}", folder.as_raw_fd()));
    sandbox::enter_user_namespace().map_err(|obstacle| obstacle.to_string())?;
    if set_pdeathsig(Signal::SIGKILL).is_err() || getppid() != caller {
        return Err("the caller has ended".to_owned());
    }
    let outcome = simulation.run().map_err(|error| match error.raw_os_error() {
        Some(_) => Obstacle::of_simulation(error).to_string(),
        None => format!("--deterministic: {error}"),
    })?;
    (record.fingerprint, record.is_stopped) = (Some(outcome.fingerprint), outcome.end == End::Stopped);
    save_json(&reachable.simulation(), &record).map_err(unsaved)?;
    if record.is_stopped {
        Message::Stopped.send();
        pause();
        return Ok(());
    }
    let inside = Path::new(RUNS).join("latest");
    if inside.exists() {
        copy_folder(&inside, reachable.path(), &copy_file).map_err(unsaved)?;
    }
    match outcome.end {
        End::Failed(reason) => Err(format!("the simulation cannot go on: {reason}")),
        End::Exited(code @ 1..) => Err(format!("the harness in the simulation has ended with the code {code}")),
        _ => Ok(()),
    }
}

fn simulation_of(record: &Record) -> io::Result<Simulation> {
    let (test, faults) = record.job.open().map_err(io::Error::other)?;
    let (job, (cues, cue_file)) = match test.is_cued() {
        true => (Job::before_cues(&test, &faults), Cue::all(&test, &faults)?),
        false => (record.job.clone(), Default::default()),
    };
    let (job, environment) = (serde_json::to_string(&job)?, record.environment.variables());
    let system = test.system_file.as_ref().and_then(|file| file.path.parent());
    let paths = test.binaries.values().chain(test.upgrade_to.values()).map(PathBuf::as_path).chain(system);
    let values =
        paths.filter_map(|path| Some(path.canonicalize().ok()?.into_os_string())).chain(environment.values().cloned());
    let texts = values.fold(job.clone(), |texts, value| format!("{texts} {} ", value.display()));
    let named = named_entries(&texts, system).into_iter().map(|path| (path.clone(), path));
    Ok(Simulation {
        seed: seed::derive(test.seed, "simulation"),
        command: vec![PROGRAM.into(), COMMAND.into()],
        environment,
        folder: FOLDER.into(),
        mounts: named.chain([(program::path()?, PROGRAM.into())]).collect(),
        files: vec![(JOB.into(), job.into_bytes()), (Cue::FILE.into(), cue_file)],
        cues,
        first_never_spins: true,
        appended: Some(crate::assertions::SUFFIX),
        ..Simulation::default()
    })
}

/// Returns the entries of the machine's temporary folders that a text names, by their path or from the system's folder.
fn named_entries(text: &str, system: Option<&Path>) -> BTreeSet<PathBuf> {
    let is_named = |name: &str| {
        let goes_on = |c: char| c.is_alphanumeric() || "._-".contains(c);
        text.match_indices(name)
            .any(|(at, _)| !text[at + name.len()..].starts_with(goes_on) && !text[..at].ends_with(goes_on))
    };
    let entries = PRIVATE_FOLDERS.into_iter().filter_map(|folder| fs::read_dir(folder).ok()).flatten().flatten();
    let named = entries.filter(|entry| {
        let (path, name) = (entry.path(), entry.file_name());
        let relative = match system {
            Some(system) if Some(system) == path.parent() => is_named(&name.to_string_lossy()),
            _ => {
                system.is_some_and(|it| path.parent().is_some_and(|top| it.starts_with(top)))
                    && is_named(&format!("../{}", name.display()))
            }
        };
        (relative || is_named(&path.to_string_lossy())) && path != Path::new(FOLDER) && path.exists()
    });
    named.map(|entry| entry.path()).collect()
}
