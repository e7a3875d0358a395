//! The process that runs the simulator.

use super::{
    COMMAND, Message, PROGRAM, RUNS, Record, host,
    inputs::{may_preempt, simulation_of},
    pack,
    record::PackStep,
};
use crate::{
    binaries,
    exit::Exit,
    machine::Mend,
    mounts, output_times, program,
    store::{REACHED_BEFORE, RunDir, SOCKETS, read_json, save_json},
    test::RunSpec,
    world::sandbox::{self, Obstacle},
};
use nix::{
    fcntl::{FcntlArg, FdFlag, fcntl},
    mount::MsFlags,
    sched::{CloneFlags, unshare},
    sys::{prctl::set_pdeathsig, signal::Signal},
    unistd::{getppid, pause},
};
use simulator::{Debugging, End, Growth, Observations, Probed, Probes, Simulation, UsedFiles, timeline::Recording};
use std::{
    env,
    fs::File,
    io,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    rc::Rc,
};

/// The variable that asks for a log of all system calls, and the name of that file in the run's folder.
const CALLS: [&str; 2] = ["WHITEWATER_CALLS", "calls.txt"];

/// Returns the command that starts a supervisor for the run that is prepared in this folder.
pub(super) fn command(program: &Path, run: &RunDir) -> Command {
    let mut command = program::command(program);
    // With a process group of its own, the supervisor gets no Ctrl-C from the terminal.
    command.arg(COMMAND).arg(run.path()).stdin(Stdio::null()).stdout(Stdio::piped()).process_group(0);
    command
}

/// Simulates the run that is prepared in this folder. This process must have a single thread.
pub fn supervise(run: &RunDir, stop_at_ns: Option<i64>) {
    if let Err(text) = simulate(run, stop_at_ns) {
        Message::SimulatorFailed(text).send();
    }
}

fn simulate(run: &RunDir, stop_at_ns: Option<i64>) -> Result<(), String> {
    let unsaved = |error: io::Error| format!("{}: {}", run.path().display(), Mend(&error));
    let mut record = Record::read(run)?;
    // The simulation may hide the path of the folder.
    let folder = File::open(run.path()).map_err(unsaved)?;
    let reachable = RunDir::new(mounts::path_of(&folder));
    if let Some(PackStep::Unpack(packed)) = record.pack_step.clone() {
        enter_namespaces(&record)?;
        record.pack_step = Some(PackStep::Unpacked);
        save_json(&run.simulation(), &record).map_err(unsaved)?;
        let Err(error) = continue_unpacked(&RunDir::new(packed), &folder, stop_at_ns);
        Message::Failed(Exit::BadInput.into(), format!("the packed files cannot be used: {error}")).send();
        return Ok(());
    }

    let sockets = File::open(reachable.path().join("..").join(SOCKETS)).ok().filter(|_| stop_at_ns.is_some());
    let probes = Probes {
        debugging: sockets.as_ref().map(|sockets| debugging(sockets, &record, &reachable)),
        ..probes_of(&record, &reachable).map_err(unsaved)?
    };
    let test = test_inside(&record)?;
    let simulation = Simulation { stop_at_ns, log: call_log(&reachable), ..prepare(&record)? };
    let mut used = (record.pack_step == Some(PackStep::Collect)).then(UsedFiles::default);
    let probed = simulation
        .run_with_probes(used.as_mut(), &probes)
        .map_err(|error| Obstacle::of_simulation(error).to_string())?;
    save_outcome(&mut record, &probed, &reachable).map_err(unsaved)?;
    if record.is_stopped {
        Message::Stopped.send();
        pause();
        return Ok(());
    }
    if let Some(mut used) = used {
        // The first program starts before the simulator notes paths.
        used.paths.insert(PROGRAM.into(), true);
        // The supervisor of a replay needs this folder, even if no program does.
        if let Some(folder) = test.project() {
            used.paths.entry(folder.to_owned()).or_default();
        }
        pack::collect(&used, &test, &reachable)
            .map_err(|error| format!("a file cannot be packed: {}", Mend(&error)))?;
    }
    copy_run(&probed.logs, &reachable).map_err(unsaved)?;
    check_end(&probed.outcome.end)
}

fn call_log(run: &RunDir) -> Option<PathBuf> {
    env::var_os(CALLS[0]).map(|_| run.path().join(CALLS[1]))
}

fn probes_of(record: &Record, run: &RunDir) -> io::Result<Probes> {
    Ok(Probes {
        reader: Some(binaries::READER),
        may_preempt: may_preempt(record)?,
        coverage: read_json(&run.path().join("..").join(REACHED_BEFORE)).ok(),
        debugging: None,
        timeline: record.timeline.as_ref().map(|it| Recording {
            file: run.timeline(),
            waits_at: it.waits_at,
            has_packets: it.has_packets,
        }),
    })
}

/// Gives this process the namespaces and the mounts for a simulation, and returns that.
fn prepare(record: &Record) -> Result<Simulation, String> {
    let mut simulation = simulation_of(record).map_err(|error| Mend(&error).to_string())?;
    let test = test_inside(record)?;
    enter_namespaces(record)?;
    show_host(record).map_err(|error| Obstacle::new("mount the files of a simulation in /etc", error).to_string())?;
    sandbox::build_roots(&test, &mut simulation).map_err(|error| error.to_string())?;
    Ok(simulation)
}

fn save_outcome(record: &mut Record, probed: &Probed, run: &RunDir) -> io::Result<()> {
    let Probed { outcome, stacks, observations, .. } = probed;
    record.fingerprint = Some(outcome.fingerprint.clone());
    record.is_stopped = outcome.end == End::Stopped;
    save_json(&run.simulation(), record)?;
    if *observations != Observations::default() {
        save_json(&run.observations(), observations)?;
    }
    if !stacks.files.is_empty() {
        save_json(&run.stacks(), stacks)?;
    }
    Ok(())
}

/// Copies the run's folder out of the simulation.
fn copy_run(logs: &[Growth], run: &RunDir) -> io::Result<()> {
    let inside = Path::new(RUNS).join("latest");
    if inside.exists() {
        RunDir::new(&inside).copy_to(run)?;
        save_times(logs, &inside, run)?;
    }
    Ok(())
}

fn check_end(end: &End) -> Result<(), String> {
    match end {
        End::Failed(reason) => Err(format!("the simulation cannot go on: {reason}")),
        End::Exited(code @ 1..) => Err(format!("the harness in the simulation has ended with the code {code}")),
        _ => Ok(()),
    }
}

/// Saves when the output of the nodes has grown. `inside` leads to the run's folder in the simulation.
fn save_times(logs: &[Growth], inside: &Path, run: &RunDir) -> io::Result<()> {
    let nodes = RunDir::new(inside.canonicalize()?).nodes();
    for log in logs.iter().filter(|log| !log.appends.is_empty()) {
        if let Some(copy) =
            log.path.strip_prefix(&nodes).ok().map(|rest| run.nodes().join(rest)).filter(|it| it.exists())
        {
            output_times::append(&output_times::open(&copy)?, &log.appends)?;
        }
    }
    Ok(())
}

fn debugging(sockets: &File, record: &Record, run: &RunDir) -> Debugging {
    let record = record.clone();
    let path = run.simulation();
    let on_stop = move |fingerprint| {
        let mut stopped = record.clone();
        stopped.is_stopped = true;
        stopped.fingerprint = Some(fingerprint);
        // Without this fingerprint, the caller says that the replay is not exact.
        let _optional = save_json(&path, &stopped);
        Message::Stopped.send();
    };
    Debugging { directory: mounts::path_of(sockets), on_stop: Rc::new(on_stop) }
}

/// Gives this process the user of the simulation, and mounts of its own. It ends with its caller from then on.
fn enter_namespaces(record: &Record) -> Result<(), String> {
    let caller = getppid();
    sandbox::enter_user_namespace(host::id(record.user())).map_err(|obstacle| obstacle.to_string())?;
    set_pdeathsig(Signal::SIGKILL)
        .map_err(|error| Obstacle::new("end a process with its parent, with `prctl`", error.into()).to_string())?;
    if getppid() != caller {
        return Err("the caller has ended".to_owned());
    }
    let created = unshare(CloneFlags::CLONE_NEWNS).map_err(io::Error::from);
    // A private copy of the mounts would keep the disks of real runs in the same search from being unmounted.
    let separated = created.and_then(|()| mounts::set_propagation(MsFlags::MS_SLAVE));
    separated.map_err(|error| Obstacle::new("create namespaces with `unshare`", error).to_string())
}

fn show_host(record: &Record) -> io::Result<()> {
    if record.pack_step != Some(PackStep::Unpacked) {
        host::show_folders(&record.environment);
    }
    host::show_files(record.user())
}

/// Returns the test with the paths that it has in the simulation.
fn test_inside(record: &Record) -> Result<RunSpec, String> {
    let (mut test, _) = record.job.open()?;
    if let Some(project) = record.project() {
        test.change_paths(|path| project.inside(path));
    }
    Ok(test)
}

/// Replaces this process with the packed program, among the packed files. Its simulator is the one that made the run.
fn continue_unpacked(packed: &RunDir, folder: &File, stop_at_ns: Option<i64>) -> io::Result<!> {
    pack::enter(packed)?;
    fcntl(folder, FcntlArg::F_SETFD(FdFlag::empty()))?;
    let mut command = Command::new(PROGRAM);
    command.arg(COMMAND).arg(mounts::path_of(folder)).args(stop_at_ns.map(|time| time.to_string()));
    Err(command.env("HOME", host::HOME).exec())
}
