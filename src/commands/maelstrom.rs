//! `whitewater maelstrom`: the command line of Maelstrom, translated into a system file and a test.

use super::{
    carry_out::{Program, interruptible, render, writable},
    print, serve,
};
use crate::{
    Failure,
    cli::ServeOptions,
    exit::Exit,
    interrupt::{exit_of, remember_violation},
};
use clap::{Args as _, FromArgMatches as _};
use reports::wrap::beside;
use std::{fs, io, os::unix::fs::symlink};
use whitewater_model::{
    checker::Verdict,
    shell::quote,
    store::{RunDir, read_history},
    test::Printed,
};
use whitewater_plan::maelstrom::{MaelstromCommand, MaelstromOptions, NodeTestOptions, challenge, stricter};
use whitewater_search::series::Host as _;

/// The name of this command, and that of a link through which the program behaves as if it were given.
pub const NAME: &str = "maelstrom";

/// Runs the command, and returns Maelstrom's exit code.
pub fn run(options: MaelstromOptions) -> Result<Exit, Failure> {
    match options.command {
        MaelstromCommand::Test(options) => test(*options),
        MaelstromCommand::Serve { host, port } => {
            serve::run(&ServeOptions { folder: "store".into(), listen: format!("{host}:{port}") })
        }
        MaelstromCommand::Other(words) => Err(Failure::bad_input(match words[0].as_str() {
            "analyze" => {
                "`maelstrom analyze` is not offered; `whitewater check store/latest` judges a run again".to_owned()
            }
            other => format!("`maelstrom {other}` is not offered; the commands are `test` and `serve`"),
        })),
    }
}

fn test(mut options: NodeTestOptions) -> Result<Exit, Failure> {
    let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    let words: Vec<String> = words.skip(1).skip_while(|word| word != "test").skip(1).collect();
    if let Some(name) = options.challenge.clone() {
        let first = challenge::options(&name, !options.nemesis.is_empty());
        eprintln!("{}", beside(&format!("challenge {name}: "), &first).trim_end());
        let all = [NAME].into_iter().chain(first.split(' ')).chain(words.iter().map(String::as_str));
        let matches = NodeTestOptions::augment_args(clap::Command::new(NAME)).try_get_matches_from(all);
        let parsed = matches.and_then(|matches| NodeTestOptions::from_arg_matches(&matches));
        options = parsed.map_err(|error| Failure::bad_input(error.to_string()))?;
    }
    let demand = options.demand().map_err(Failure::bad_input)?;
    options.idle().iter().chain(&demand.warnings).for_each(|sentence| eprintln!("warning: {sentence}"));
    for number in 0..options.test_count.get() {
        let exit = test_once(&options, &words, options.own.seed.map(|seed| seed.wrapping_add(number.into())))?;
        if exit != Exit::Valid {
            return Ok(exit);
        }
    }
    Ok(Exit::Valid)
}

/// `words` are the options as the user has written them.
fn test_once(options: &NodeTestOptions, words: &[String], seed: Option<u64>) -> Result<Exit, Failure> {
    let (mut test, faults) = options.run_spec(seed).map_err(Failure::bad_input)?;
    writable(&test)?;
    let mut words: Vec<String> = words.iter().map(quote).collect();
    let count = if options.test_count.get() > 1 { " --test-count 1" } else { "" };
    if options.own.seed != Some(test.seed) {
        words.insert(
            words.iter().position(|word| word == "--").unwrap_or(words.len()),
            format!("--seed {}{count}", test.seed),
        );
    }
    test.reproduce = format!("{} {NAME} test {}", whitewater_plan::start_command(), words.join(" "));
    // The line of progress would be mixed with the logs.
    let program =
        Program { shows_tests: test.maelstrom.as_ref().is_none_or(|nodes| nodes.printed == Printed::default()) };
    let (planned, demand) = (test.clone(), options.demand().map_err(Failure::bad_input)?);
    // Without requests, Maelstrom's checkers of sets and of lists do not decide.
    let is_idle = test.is_idle() && !["broadcast", "g-set", "txn-list-append"].contains(&options.workload.as_str());
    let ended = interruptible(async |interrupt| Ok(program.run(test, faults, interrupt).await))?;
    let (results, run) = ended.map_err(|(exit, text)| Failure { exit, text })?;
    let operations = || read_history(&run.history(), u64::MAX).operations;
    let mut notes =
        stricter::Run { test: &planned, demand: &demand, results: &results, operations: &operations }.notes();
    let is_named = |word: &String| ["-w", "--workload", "--challenge"].iter().any(|name| word.starts_with(name));
    if results.stats.latency_ms.is_empty() && !planned.is_idle() && !words.iter().any(is_named) {
        notes.push("The workload was lin-kv, because -w was not given. Does the node expect another?".to_owned());
    }
    let notes: String = notes.iter().map(|note| format!("\n{}", beside("note: ", note))).collect();
    print(&(reports::summary(&results, run.path()) + &notes));
    let has_missed_limit = results.checkers.values().any(|result| result.verdict == Verdict::Invalid);
    // Scripts look for Maelstrom's last line.
    let (exit, last_line) = match Exit::of(&results) {
        Exit::Valid => (Exit::Valid, "Everything looks good!"),
        Exit::Violation | Exit::Gate => (Exit::Violation, "Analysis invalid!"),
        Exit::Unknown if has_missed_limit => (Exit::Violation, "Analysis invalid!"),
        Exit::Nothing if is_idle => (Exit::Valid, "No node crashed."),
        Exit::Nothing | Exit::Unknown => (Exit::Unknown, "The analysis is not decided."),
        other => (other, ""),
    };
    print(&format!("\n{last_line}"));
    remember_violation(exit);
    if let Err(error) = link_logs(&run, &planned.node_names()) {
        eprintln!("warning: the folder node-logs was not made: {error}");
    }
    render(&run);
    Ok(exit_of(exit))
}

/// Lets the logs of the nodes appear where Maelstrom has them.
fn link_logs(run: &RunDir, nodes: &[String]) -> io::Result<()> {
    let folder = run.path().join("node-logs");
    fs::create_dir(&folder)?;
    nodes.iter().try_for_each(|node| symlink(RunDir::new("..").node_stderr(node), folder.join(format!("{node}.log"))))
}
