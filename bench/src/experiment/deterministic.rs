//! `bench deterministic`: runs a test in turns on the real machine and in a simulation, and compares what both cost.

use super::{Measured, options::DeterministicOptions, table::spread};
use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike,
};
use serde_json::json;
use std::time::Instant;
use tokio::process::Command;
use whitewater_model::exit::{Exit, Failure};

pub async fn run(options: &DeterministicOptions) -> Result<Measured, Failure> {
    let mut rounds = Vec::new();
    for seed in 1..=options.rounds.get() {
        eprintln!("round {seed} of {}", options.rounds);
        rounds.push([cost(options, seed, None).await?, cost(options, seed, Some("--deterministic")).await?]);
    }
    let (mut result, mut text) = (json!({}), String::new());
    for (kind, name) in ["processor", "wall"].into_iter().enumerate() {
        let [real, simulated] = [0, 1].map(|side| spread(rounds.iter().map(|round| round[side][kind]))[1]);
        let [min, median, max] = spread(rounds.iter().map(|[real, simulated]| simulated[kind] / real[kind]));
        result[name] =
            json!({"real_s": real, "simulated_s": simulated, "ratio": {"median": median, "min": min, "max": max}});
        let title = format!("{name} time");
        text += &format!(
            "{title:15} real {real:.1} s, simulated {simulated:.1} s: {median:.2} times as much ({min:.2} to {max:.2})\n"
        );
    }
    Measured::new(&result, text)
}

/// Returns the processor time and the wall time of a whole command, with all its processes, in s.
async fn cost(options: &DeterministicOptions, seed: usize, flag: Option<&str>) -> Result<[f64; 2], Failure> {
    let used = || {
        let usage = getrusage(UsageWho::RUSAGE_CHILDREN).map_err(Failure::trouble)?;
        Ok::<_, Failure>((usage.user_time() + usage.system_time()).num_microseconds() as f64 / 1e6)
    };
    let (out, mut command) = (
        tempfile::tempdir_in(".").map_err(Failure::machine)?,
        Command::new(whitewater_plan::program().map_err(Failure::trouble)?),
    );
    command.arg("test").args(&options.test).args(flag).args(["--seed", &seed.to_string(), "--out"]).arg(out.path());
    let (before, start) = (used()?, Instant::now());
    let output = command.kill_on_drop(true).output().await.map_err(Failure::machine)?;
    match output.status.code().map_or(Exit::Trouble, Exit::from) {
        Exit::Valid | Exit::Violation => Ok([used()? - before, start.elapsed().as_secs_f64()]),
        exit => Err(Failure {
            exit,
            text: format!("a test has failed:\n{}", String::from_utf8_lossy(&[output.stderr, output.stdout].concat())),
        }),
    }
}
