//! `whitewater plan`: divides the tests of `test-all`, or a search, into slices for several machines.

use super::{print, search};
use crate::{
    Failure,
    cli::{Format, PlanOptions, TestAllOptions},
    exit::Exit,
};
use serde_json::json;
use std::fmt::Write as _;
use whitewater_plan::{TestOptions, config::written, option, start_command};

/// Prints the command of each slice, one a line.
pub fn run(options: &PlanOptions) -> Result<Exit, Failure> {
    let (seed, cells) = match options.search {
        Some(budget) => (search::check(budget, &options.tests.test)?, None),
        None => {
            let cells =
                whitewater_plan::matrix(&options.tests.test, options.tests.times).map_err(Failure::bad_input)?;
            (cells[0].test.seed, Some(cells))
        }
    };
    // All slices must have the same seed, even if it was random here.
    let test = options.tests.test.with(|base| TestOptions { seed: Some(seed), ..base });
    let mut name = options
        .search
        .map_or("test-all".to_owned(), |budget| format!("search{}", option("budget", &budget.to_string())));
    name.extend(options.accept.iter().map(|file| option("accept", &file.display().to_string())));
    let common = command(&name, &TestAllOptions { test, ..options.tests.clone() }).map_err(Failure::trouble)?;
    let (mut lines, mut slices) = (String::new(), Vec::new());
    for slice in options.slices() {
        let command = format!("{common} --slice {slice}");
        let _ = writeln!(lines, "{command}");
        let tests = cells.as_ref().map(|cells| slice.select(cells.iter().collect())).transpose();
        let tests = tests.map_err(Failure::bad_input)?.unwrap_or_default();
        let tests = tests.into_iter().map(|cell| {
            json!({"workload": cell.test.workload, "nemesis": cell.nemesis, "seed": cell.test.seed, "command": cell.test.reproduce})
        });
        slices.push(json!({"slice": slice, "command": command, "tests": tests.collect::<Vec<_>>()}));
    }
    match options.tests.format {
        Format::Human => print(&lines),
        Format::Json => print(&json!(slices).to_string()),
    }
    Ok(Exit::Valid)
}

/// Returns the command with this name and these options.
fn command(name: &str, options: &TestAllOptions) -> Result<String, toml::ser::Error> {
    let TestAllOptions { test, times, jobs, .. } = options;
    let mut settings: Vec<(String, String)> = Vec::new();
    settings.extend(toml::Table::try_from(test)?.into_iter().map(|(name, value)| (name, written(value))));
    let mut add = |name: &str, value: Option<String>| settings.extend(value.map(|value| (name.to_owned(), value)));
    add("schedule", test.schedule.as_ref().map(|path| path.display().to_string()));
    add("config", test.config.as_ref().map(|path| path.display().to_string()));
    add("times", (*times > 1).then(|| times.to_string()));
    add("jobs", (*jobs > 1).then(|| jobs.to_string()));
    add("seed", test.seed.map(|seed| seed.to_string()));
    let options: String = settings.iter().map(|(name, value)| option(name, value)).collect();
    Ok(format!("{} {name}{options}", start_command()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::{Cli, Command};
    use clap::Parser as _;

    #[test]
    fn the_command_of_a_slice_has_all_options() {
        let given = "--workload set,bank --nemesis kill,partition+pause --fail-fast --rate 0.5 --time-limit 1m30s --times 3 --jobs 2 --seed 7 --out runs";
        let parse =
            |options: &str| match Cli::try_parse_from(format!("whitewater test-all {options}").split_whitespace()) {
                Ok(Cli { command: Command::TestAll(options) }) => options,
                other => panic!("{options} are options of test-all, not {other:?}"),
            };
        assert_eq!(parse("--partition slice:2/3").slice, parse("--slice 2/3").slice, "both names mean the same");
        let command = command("test-all", &parse(given)).expect("a command");
        let (_, again) = command.split_once(" test-all ").expect("a command of test-all");
        assert_eq!(format!("{:?}", parse(again)), format!("{:?}", parse(given)));
    }
}
