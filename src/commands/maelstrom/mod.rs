//! `whitewater maelstrom`: the command line of Maelstrom, translated into a system file and a test.

mod challenge;
mod options;
mod translation;

pub use options::MaelstromOptions;

use super::{
    carry_out::{Program, interruptible, render, writable},
    print, serve,
};
use crate::{
    Failure,
    cli::ServeOptions,
    exit::Exit,
    interrupt::{exit_of, remember_violation},
    plan,
};
use clap::{Args as _, FromArgMatches as _};
use harness::{
    checker::{Broadcast, IMPOSSIBLE_VALUE, MessageLog, Results, WriteCycles, promise::Eventual},
    series::Host as _,
    shell::quote,
    store::RunDir,
    test::Printed,
};
use options::{MaelstromCommand, NodeTestOptions};
use reports::wrap::beside;
use std::{fs, io, os::unix::fs::symlink};

/// The name of this command, and that of a link through which the program behaves as if it were given.
pub const NAME: &str = "maelstrom";

/// The checkers and properties that Maelstrom's documents demand, each with the reason why its checker may pass them.
const STRICTER: [(&str, &str, &str); 8] = [
    (Broadcast::NAME, Broadcast::UNDELIVERED, "it looks only at the read that starts last"),
    (Broadcast::NAME, Broadcast::DUPLICATED, "it allows a read to have an element twice"),
    (Broadcast::NAME, IMPOSSIBLE_VALUE, "it allows elements that no client has added"),
    (Eventual::NAME, IMPOSSIBLE_VALUE, "it looks only at the final reads"),
    (Eventual::NAME, "Convergence", "it does not compare the nodes"),
    (MessageLog::NAME, MessageLog::COMMITTED, "it never looks at committed offsets"),
    (
        MessageLog::NAME,
        "Skipped Message",
        "it does not compare the first offset of a poll with the one that was asked for",
    ),
    (WriteCycles::NAME, WriteCycles::PROPERTY, "it finds no write cycles in registers"),
];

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
    options.idle().iter().for_each(|sentence| eprintln!("warning: {sentence}"));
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
    let (mut test, faults) = options.plan(seed).map_err(Failure::bad_input)?;
    writable(&test)?;
    let mut words: Vec<String> = words.iter().map(quote).collect();
    let count = if options.test_count.get() > 1 { " --test-count 1" } else { "" };
    if options.own.seed != Some(test.seed) {
        words.insert(
            words.iter().position(|word| word == "--").unwrap_or(words.len()),
            format!("--seed {}{count}", test.seed),
        );
    }
    test.reproduce = format!("{} {NAME} test {}", plan::start_command(), words.join(" "));
    // The line of progress would be mixed with the logs.
    let program =
        Program { shows_tests: test.maelstrom.as_ref().is_none_or(|nodes| nodes.printed == Printed::default()) };
    let (nodes, is_idle) = (test.node_names(), test.is_idle());
    let ended = interruptible(async |interrupt| Ok(program.run(test, faults, interrupt).await))?;
    let (results, run) = ended.map_err(|(exit, text)| Failure { exit, text })?;
    print(&(reports::summary(&results, run.path()) + &stricter(&results)));
    // Scripts look for Maelstrom's last line.
    let (exit, last_line) = match Exit::of(&results) {
        Exit::Valid => (Exit::Valid, "Everything looks good!"),
        Exit::Violation | Exit::Gate => (Exit::Violation, "Analysis invalid!"),
        Exit::Nothing if is_idle => (Exit::Valid, "No node crashed."),
        Exit::Nothing | Exit::Unknown => (Exit::Unknown, "The analysis is not decided."),
        other => (other, ""),
    };
    print(&format!("\n{last_line}"));
    remember_violation(exit);
    if let Err(error) = link_logs(&run, &nodes) {
        eprintln!("warning: the folder node-logs was not made: {error}");
    }
    render(&run);
    Ok(exit_of(exit))
}

/// Returns a note for each kind of violation in these results that Maelstrom may not report.
fn stricter(results: &Results) -> String {
    let is_violated = |(checker, property, _): &&(&str, &str, &str)| {
        results.checkers.get(*checker).is_some_and(|result| result.violations.iter().any(|it| it.property == *property))
    };
    let note = |(_, property, reason): &(&str, &str, &str)| {
        let text = format!(
            "{property} is stricter than Maelstrom. Its documents demand this, but its checker may pass it: {reason}."
        );
        format!("\n{}", beside("note: ", &text))
    };
    STRICTER.iter().filter(is_violated).map(note).collect()
}

/// Lets the logs of the nodes appear where Maelstrom has them.
fn link_logs(run: &RunDir, nodes: &[String]) -> io::Result<()> {
    let folder = run.path().join("node-logs");
    fs::create_dir(&folder)?;
    nodes.iter().try_for_each(|node| symlink(RunDir::new("..").node_stderr(node), folder.join(format!("{node}.log"))))
}
