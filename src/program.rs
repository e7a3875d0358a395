//! The command line program: parses the arguments, runs the command, and turns the outcome into an exit code.

mod definition;
mod help;

pub(crate) use definition::{Cli, Command, command};

use crate::{Failure, commands, exit::Exit};
use clap::FromArgMatches;
use std::{ffi::OsString, path::Path};
use whitewater_plan::config;

/// Runs the program with the arguments of this process, and returns its exit code.
pub fn run() -> u8 {
    whitewater_model::machine::keep_exit_codes();
    // A panic is an error of the harness, and must never look like a verdict.
    let parse = || Cli::from_arg_matches(&command().try_get_matches_from(arguments())?);
    let outcome = std::panic::catch_unwind(|| match parse() {
        Ok(cli) => dispatch(cli.command),
        Err(error) => {
            // clap returns the help text and the version as errors, too, but they are results.
            let written = error.print();
            if error.use_stderr() {
                return Ok(Exit::BadInput.code());
            }
            commands::printed(written);
            Ok(Exit::Valid.code())
        }
    });
    let code = match outcome {
        Ok(Ok(code)) => code,
        Ok(Err(failure)) => {
            // The text may end with the output of a program.
            eprintln!("error: {}", Vec::from_iter(failure.text.lines().map(whitewater_model::plain)).join("\n"));
            failure.exit.code()
        }
        Err(_) => Exit::Trouble.code(),
    };
    // A report may still be rendered by another thread. This waits until its current file is complete.
    reports::finish_writing();
    if commands::is_all_printed() || code == Exit::Violation.code() { code } else { Exit::Trouble.code() }
}

/// Returns the arguments of this process. Through a link named `maelstrom`, they are those of that command.
fn arguments() -> Vec<OsString> {
    let mut words: Vec<OsString> = std::env::args_os().collect();
    if words.first().is_some_and(|program| Path::new(program).ends_with(commands::maelstrom::NAME)) {
        words.splice(..1, ["whitewater", commands::maelstrom::NAME].map(OsString::from));
    }
    words
}

fn dispatch(chosen: Command) -> Result<u8, Failure> {
    match chosen {
        Command::Test(options) => commands::test::run(&options).map(Exit::code),
        Command::Init(options) => commands::init::run(&options).map(Exit::code),
        Command::Maelstrom(options) => commands::maelstrom::run(options).map(Exit::code),
        Command::Up(options) => commands::up::run(&options).map(Exit::code),
        Command::Inject(options) => commands::inject::run(&options).map(Exit::code),
        Command::TestAll(options) => commands::test_all::run(&options).map(Exit::code),
        Command::Plan(options) => commands::plan::run(&options).map(Exit::code),
        Command::Merge(options) => commands::merge::run(&options).map(Exit::code),
        Command::Bench(options) => commands::bench::run(&options).map(Exit::code),
        Command::GenerateHistory(options) => commands::generate_history::run(&options).map(Exit::code),
        Command::Check(options) => commands::check::run(&options).map(Exit::code),
        Command::Replay(options) => commands::replay::run(&options).map(Exit::code),
        Command::Export(options) => commands::export::run(&options).map(Exit::code),
        Command::Shrink(options) => commands::shrink::run(&options).map(Exit::code),
        Command::Search(options) => commands::search::run(&options).map(Exit::code),
        Command::Bugs(options) => commands::bugs::run(&options).map(Exit::code),
        Command::Findings(options) => commands::findings::run(&options).map(Exit::code),
        Command::Compare(options) => commands::compare::run(&options).map(Exit::code),
        Command::Explain(options) => commands::explain::run(&options).map(Exit::code),
        Command::Report(options) => commands::report::run(&options).map(Exit::code),
        Command::Serve(options) => commands::serve::run(&options).map(Exit::code),
        Command::List(options) => commands::list::run(&options).map(Exit::code),
        Command::Config => {
            commands::print(config::DEFAULT);
            Ok(Exit::Valid.code())
        }
        Command::Doctor(options) => commands::doctor::run(&options).map(Exit::code),
        Command::Completions(options) => Ok(commands::completions::run(&options, command()).code()),
        Command::Man(options) => commands::completions::write_manual(&options, command()).map(Exit::code),
        Command::Simulate(options) => commands::simulate::run(&options).map(Exit::code),
        Command::Node(arguments) => commands::node::run(arguments),
    }
}
