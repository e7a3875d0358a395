//! Tries whether this machine runs simulations.

use crate::{
    mounts, program,
    world::sandbox::{self, Obstacle},
};
use nix::{
    sys::wait::waitpid,
    unistd::{ForkResult, dup2_stdout},
};
use simulator::{End, Outcome, Simulation};
use std::{fs::File, io};
use whitewater_linux::process::{exit_at_once, fork};

/// A simulation hides some folders of the machine, so the program gets a path there.
const PROGRAM: &str = "/tmp/whitewater";

/// Returns the line for the user, with its obstacle. This process must have a single thread.
pub(super) fn check() -> (String, Result<(), String>) {
    let tried = try_in_child().unwrap_or_else(|error| Err(format!("the trial has failed: {error}")));
    let name = match tried {
        Ok(_) if cfg!(target_arch = "aarch64") => {
            "simulations, but they are not exact for a loop that spins with `stxr`, nor before Linux 6.12 for generated \
             code that reads `cntvct_el0`"
        }
        Ok(true) => "simulations, which can answer `cpuid`",
        Ok(false) => "simulations, but they cannot answer `cpuid` here, so programs see the real CPU",
        Err(_) => "simulations",
    };
    (name.to_owned(), tried.map(drop))
}

/// A process cannot leave the namespaces of a simulation, so a child makes the trial.
fn try_in_child() -> io::Result<Result<bool, String>> {
    let (reader, writer) = io::pipe()?;
    let ForkResult::Parent { child } = fork()? else {
        let _parent_has_ended = serde_json::to_writer(writer, &simulate());
        exit_at_once()
    };
    drop(writer);
    let result = serde_json::from_reader(reader);
    waitpid(child, None)?;
    Ok(result?)
}

/// Lets this program print its version in a simulation. Returns whether the simulator can answer `cpuid`.
fn simulate() -> Result<bool, String> {
    let simulation = prepare().map_err(|error| error.to_string())?;
    sandbox::enter_user_namespace(0).map_err(|obstacle| obstacle.to_string())?;
    let Outcome { end, fingerprint } = simulation.run().map_err(|error| Obstacle::of_simulation(error).to_string())?;
    mounts::try_calls().map_err(|error| Obstacle::of_simulation(error).to_string())?;
    match end {
        End::Exited(0) => Ok(fingerprint.hides_rdrand),
        End::Failed(reason) => Err(format!("{reason}; {}", Obstacle::SIMULATOR_NEEDS)),
        end => Err(format!("a trial program has ended as {end:?}")),
    }
}

fn prepare() -> io::Result<Simulation> {
    dup2_stdout(File::options().write(true).open("/dev/null")?)?;
    Ok(Simulation {
        command: vec![PROGRAM.into(), "--version".into()],
        environment: std::env::vars_os().collect(),
        folder: "/tmp".into(),
        mounts: vec![(program::path()?, PROGRAM.into())],
        ..Simulation::default()
    })
}
