//! Runs any command in a simulation: `simulator SEED PROGRAM [ARGUMENT]...`. An ordinary user needs
//! `unshare --map-current-user --keep-caps` before that. `SIMULATOR_LOG` may name a file for all system calls.
//!
//! `SIMULATOR_CHECKPOINTS` may list times in ms, which count like those of cues. Then each run saves the next checkpoint, and
//! the following run starts from it. In the end, there is a run from each checkpoint. All should print the same.

use simulator::{
    End, Outcome, PRIVATE_FOLDERS, Probes, Simulation,
    branch::{Branch, Processor, Tree},
};
use std::{env, io, process::ExitCode};

const LOG: &str = "SIMULATOR_LOG";
const CHECKPOINTS: &str = "SIMULATOR_CHECKPOINTS";

fn main() -> io::Result<ExitCode> {
    let (mut words, folder) = (env::args_os().skip(1), env::current_dir()?);
    let seed = words.next().and_then(|seed| seed.to_str()?.parse().ok());
    let is_hidden = PRIVATE_FOLDERS.iter().any(|private| folder.starts_with(private));
    let simulation = Simulation {
        seed: seed.ok_or_else(|| io::Error::other("the first argument has to be a seed"))?,
        command: words.collect(),
        environment: env::vars_os().filter(|(name, _)| name != LOG && name != CHECKPOINTS).collect(),
        mounts: Vec::from_iter(is_hidden.then(|| (folder.clone(), folder.clone()))),
        folder,
        log: env::var_os(LOG).map(Into::into),
        ..Simulation::default()
    };
    match env::var(CHECKPOINTS) {
        Ok(times) => run_branches(&simulation, &times).map(|()| ExitCode::SUCCESS),
        Err(_) => simulation.run().map(report),
    }
}

fn run_branches(simulation: &Simulation, times: &str) -> io::Result<()> {
    let processor = Processor::claim()?;
    let mut tree = Tree::new(simulation, &Probes::default())?;
    let mut run = |from, save_at| {
        let log = simulation.log.clone();
        let branch =
            Branch { from, save_at, log, bytes_max: u64::MAX, processor: processor.number, ..Branch::default() };
        let branched = tree.run(&branch).map_err(io::Error::other)?;
        report(branched.probed.outcome);
        branched.unsaved.map_or(Ok(branched.saved), |reason| Err(io::Error::other(reason)))
    };
    let mut checkpoints = Vec::new();
    for time_ms in times.split_whitespace() {
        let time = time_ms.parse::<i64>().map_err(io::Error::other)?.saturating_mul(1_000_000);
        let saved = run(checkpoints.last().copied(), vec![time])?;
        checkpoints.extend(saved.iter().map(|checkpoint| checkpoint.id));
    }
    checkpoints.into_iter().try_for_each(|id| run(Some(id), Vec::new()).map(drop))
}

fn report(outcome: Outcome) -> ExitCode {
    let (end, run) = (outcome.end, outcome.fingerprint);
    let (seconds, inexact) = (run.length_ns as f64 / 1e9, run.inexact.map(|why| format!("; not exact: {why}")));
    eprintln!("{end:?}: {}, {} calls in {seconds:.3} s{}", run.hash, run.calls, inexact.unwrap_or_default());
    ExitCode::from(if let End::Exited(code) = end { code as u8 } else { 255 })
}
