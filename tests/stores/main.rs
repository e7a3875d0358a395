//! Runs each workload against stores in memory that are broken, or slow but correct. `table.rs` has the verdicts.
//!
//! The runs are those of the real runner, on virtual time. A simulation has to begin in a process with one thread, so this
//! program does without libtest. It starts itself once to simulate a row of the table, and once more inside of the simulation.

mod data;
mod store;
mod system;
mod table;

use simulator::{End, Simulation};
use std::{
    env,
    error::Error,
    process::{Command, ExitCode},
};
use whitewater_engine::world::sandbox::enter_user_namespace;

const NAME: &str = "stores::only_correct_stores_are_valid";
/// The variable with the index of the row to simulate.
const ROW: &str = "WHITEWATER_STORES_ROW";
/// The path of this program in a simulation.
const PROGRAM: &str = "/tmp/stores";
/// The exit code for a row if the machine allows no simulation.
const CANNOT_SIMULATE: u8 = 77;

fn main() -> ExitCode {
    let Ok(row) = env::var(ROW) else { return test() };
    if simulator::guest::is_inside() {
        table::ROWS[row.parse::<usize>().expect("an index")].assert_verdicts();
        return ExitCode::SUCCESS;
    }
    match simulate() {
        Ok(End::Exited(0)) => ExitCode::SUCCESS,
        Ok(end) => {
            eprintln!("the simulation has ended as {end:?}");
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("this machine allows no simulation: {error}");
            CANNOT_SIMULATE.into()
        }
    }
}

fn test() -> ExitCode {
    if !is_chosen() {
        return ExitCode::SUCCESS;
    }
    if env::args().any(|word| word == "--list") {
        println!("{NAME}: test");
        return ExitCode::SUCCESS;
    }
    table::assert_complete();
    let mut failed = Vec::new();
    for (index, row) in table::ROWS.iter().enumerate() {
        let mut command = Command::new(env::current_exe().expect("the name of this program"));
        let status = command.env(ROW, index.to_string()).status().expect("this program starts");
        if status.code() == Some(CANNOT_SIMULATE.into()) && env::var_os("WHITEWATER_MUST_SIMULATE").is_none() {
            eprintln!("SKIPPED {NAME}: this machine allows no simulation");
            return ExitCode::SUCCESS;
        }
        if !status.success() {
            failed.push(format!("{ROW}={index} ({})", row.workload));
        }
    }
    assert!(failed.is_empty(), "these rows failed: {}", failed.join(", "));
    println!("test {NAME} ... ok");
    ExitCode::SUCCESS
}

/// Reads the arguments that Cargo and nextest give to libtest.
fn is_chosen() -> bool {
    let mut words = env::args().skip(1);
    let mut filters = Vec::new();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--ignored" => return false,
            "--skip" | "--format" | "--color" | "--test-threads" => {
                let value = words.next().unwrap_or_default();
                if word == "--skip" && NAME.contains(&value) {
                    return false;
                }
            }
            option if option.starts_with('-') => {}
            _ => filters.push(word),
        }
    }
    filters.is_empty() || filters.iter().any(|filter| NAME.contains(filter))
}

fn simulate() -> Result<End, Box<dyn Error>> {
    let simulation = Simulation {
        seed: 1,
        command: vec![PROGRAM.into()],
        environment: env::vars_os().filter(|(name, _)| name == ROW || name == table::ALL_CASES).collect(),
        folder: "/tmp".into(),
        mounts: vec![(env::current_exe()?, PROGRAM.into())],
        first_never_spins: true,
        ..Simulation::default()
    };
    enter_user_namespace(0).map_err(|obstacle| obstacle.to_string())?;
    Ok(simulation.run()?.end)
}
