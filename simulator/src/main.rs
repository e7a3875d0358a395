//! Runs any command in a simulation: `simulator SEED PROGRAM [ARGUMENT]...`. An ordinary user needs
//! `unshare --map-current-user --keep-caps` before that. `SIMULATOR_LOG` may name a file for all system calls.

use simulator::{End, Outcome, PRIVATE_FOLDERS, Simulation};
use std::{env, io, process::ExitCode};

const LOG: &str = "SIMULATOR_LOG";

fn main() -> io::Result<ExitCode> {
    let (mut words, folder) = (env::args_os().skip(1), env::current_dir()?);
    let seed = words.next().and_then(|seed| seed.to_str()?.parse().ok());
    let is_hidden = PRIVATE_FOLDERS.iter().any(|private| folder.starts_with(private));
    let simulation = Simulation {
        seed: seed.ok_or_else(|| io::Error::other("the first argument has to be a seed"))?,
        command: words.collect(),
        environment: env::vars_os().filter(|(name, _)| name != LOG).collect(),
        mounts: Vec::from_iter(is_hidden.then(|| (folder.clone(), folder.clone()))),
        folder,
        log: env::var_os(LOG).map(Into::into),
        ..Simulation::default()
    };
    simulation.run().map(report)
}

fn report(outcome: Outcome) -> ExitCode {
    let (end, run) = (outcome.end, outcome.fingerprint);
    let (seconds, inexact) = (run.length_ns as f64 / 1e9, run.inexact.map(|why| format!("; not exact: {why}")));
    eprintln!("{end:?}: {}, {} calls in {seconds:.3} s{}", run.hash, run.calls, inexact.unwrap_or_default());
    ExitCode::from(if let End::Exited(code) = end { code as u8 } else { 255 })
}
