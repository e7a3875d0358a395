//! The order of the help texts: commands and options in groups, the most used ones first, and an example of each command.

use clap::builder::Styles;
use reports::wrap::beside;
use std::fmt::Write as _;

/// The commands, each with the arguments of an example.
const COMMANDS: &[(&str, &[(&str, &str)])] = &[
    (
        "Test a system",
        &[
            ("test", "--nemesis partition,kill --time-limit 30s"),
            ("search", "--budget 5m --nemesis partition,kill,power"),
            ("test-all", "--workload register --times 4"),
            ("init", "postgres"),
            ("maelstrom", "test -w broadcast --bin ./broadcast.py --node-count 5 --time-limit 20 --rate 10"),
        ],
    ),
    ("Find the cause of a violation", &[("explain", "latest"), ("replay", "latest --times 5"), ("shrink", "latest")]),
    ("Try faults by hand", &[("up", "--system etcd"), ("inject", "kill leader 5s")]),
    ("Look at runs", &[("report", "latest --open"), ("serve", ""), ("compare", "runs/test-all runs/test-all-2")]),
    (
        "Use several machines",
        &[("plan", "--slices 50 --times 10 > plan.txt"), ("merge", "runs/test-all runs/test-all-2")],
    ),
    (
        "Check recorded histories",
        &[("check", "history.edn --model cas-register"), ("export", "latest --out history.edn")],
    ),
    (
        "Use the built-in Raft store by itself",
        &[("node", "--name n1 --data data/n1 --client 127.0.0.1:6379"), ("bench", "--against etcd")],
    ),
    (
        "Set up",
        &[
            ("list", "nemeses"),
            ("config", "> settings.toml"),
            ("doctor", ""),
            ("completions", "bash > ~/.local/share/bash-completion/completions/whitewater"),
            ("man", "~/.local/share/man/man1"),
        ],
    ),
    (
        "Measure Whitewater itself",
        &[
            ("bugs", "--bug stale-read,vote-twice"),
            ("findings", "redis --times 3"),
            ("generate-history", "--ops 100000 --inject stale-read --out history.jsonl"),
        ],
    ),
];

/// The options of `test`, `test-all` and `plan` that are needed less often. All others come first.
const OPTIONS: &[(&str, &[&str])] = &[
    (
        "Faults",
        &[
            "skip_faults",
            "role",
            "process",
            "upgrade_to",
            "schedule",
            "end_after_faults",
            "nemesis_interval",
            "nemesis_duration",
            "nemesis_intensity",
            "beyond_contract",
            "leave_broken",
            "faults_at_start",
        ],
    ),
    (
        "Nodes",
        &[
            "variant",
            "features",
            "transactions",
            "network",
            "file_system",
            "election_timeout",
            "heartbeat",
            "snapshot_bytes",
            "value_bytes",
            "reads",
            "bug",
        ],
    ),
    (
        "Limits",
        &["operation_timeout", "fail_fast", "recovery", "max_elections", "require_assertions", "may_lose_commits"],
    ),
    ("Settings and results", &["config", "out", "keep_data", "format", "verbose"]),
];

/// The commands that `-h` describes, each in one line. It only names the others.
const BRIEF_COMMANDS: &[(&str, &str)] = &[
    ("init", "Begin the description of a system of your own"),
    ("doctor", "Check this machine, or the description of a system"),
    ("test", "Test a system under faults, and write a report"),
    ("search", "Search for unknown bugs with many different tests"),
    ("explain", "Explain what a run has found"),
    ("replay", "Repeat a run with the same faults"),
    ("shrink", "Find the faults that cause a violation"),
    ("check", "Check a recorded history, without a cluster"),
];

/// The commands that measure Whitewater itself. Only `--help` has them.
const OWN_MEASUREMENTS: [&str; 4] = ["bugs", "findings", "bench", "generate-history"];

/// The options that `-h` shows for a test, each in one line.
const BRIEF_OPTIONS: &[(&str, &str)] = &[
    ("system", "raft, etcd, ..., mykv.toml or compose.yaml"),
    ("workload", "What clients do, such as register or set"),
    ("nemesis", "The faults, such as partition,kill or all"),
    ("budget", "How long to search, such as 10m"),
    ("accept", "A file with known findings"),
    ("nodes", "The number of nodes"),
    ("concurrency", "The number of clients"),
    ("rate", "Operations per second; 0: no limit"),
    ("time_limit", "How long clients work, such as 30s"),
    ("seed", "The seed of all random choices"),
    ("deterministic", "Run in a simulation, which repeats exactly"),
    ("times", "The number of runs of each test"),
    ("jobs", "The number of tests at a time"),
    ("slices", "The number of machines"),
];

/// Puts the commands in groups, and adds an example to the help text of each.
pub fn with_groups(command: clap::Command) -> clap::Command {
    let all = COMMANDS.iter().flat_map(|(_, commands)| *commands);
    let command = all.fold(command, |command, (name, example)| {
        command.mut_subcommand(name, |command| {
            let example = format!("Example:\n  whitewater {name} {example}").trim_end().to_owned();
            match command.get_after_help().map(|rest| format!("{example}\n\n{rest}")) {
                Some(long) => command.after_help(example).after_long_help(long),
                None => command.after_help(example),
            }
        })
    });
    let is_other = |name: &&str| BRIEF_COMMANDS.iter().all(|(brief, _)| brief != name);
    let others: Vec<&str> = names(&command).filter(is_other).filter(|name| !OWN_MEASUREMENTS.contains(name)).collect();
    let brief: String = BRIEF_COMMANDS.iter().map(|(name, about)| format!("  {name:10}{about}\n")).collect();
    let brief = format!("{brief}{}", beside("  others:   ", &others.join(", ")));
    let groups = groups(&command);
    let command = command.before_help(brief).before_long_help(groups);
    command
        .help_template("{about-with-newline}\n{usage-heading} {usage}\n\n{before-help}Options:\n{options}{after-help}")
}

/// Returns the commands that are meant for users.
fn names(command: &clap::Command) -> impl Iterator<Item = &str> {
    command.get_subcommands().filter(|command| !command.is_hide_set()).map(clap::Command::get_name)
}

fn groups(command: &clap::Command) -> String {
    let (styles, mut text) = (Styles::styled(), String::new());
    let heading = styles.get_header();
    let width = command.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or_default();
    for (group, commands) in COMMANDS {
        let _ = writeln!(text, "{heading}{group}:{heading:#}");
        for (name, _) in *commands {
            let about = command.find_subcommand(name).and_then(clap::Command::get_about);
            text += &beside(&format!("  {name:width$}  "), &about.map(ToString::to_string).unwrap_or_default());
        }
        text.push('\n');
    }
    text + "`whitewater help COMMAND` describes a command."
}

/// Puts the options of `test`, `test-all` or `plan` in groups, and shortens `-h` to the most used ones.
pub fn with_option_groups(test: clap::Command) -> clap::Command {
    test.mut_args(|option| {
        let group = OPTIONS.iter().find(|(_, options)| options.contains(&option.get_id().as_str()));
        let brief =
            BRIEF_OPTIONS.iter().find(|(name, _)| option.get_id() == name && option.get_help_heading().is_none());
        let long = option.get_help().cloned().unwrap_or_default();
        let option = match brief {
            Some((_, brief)) => option.long_help(long).help(brief),
            None => option.hide_short_help(true),
        };
        match group {
            Some((group, _)) => option.help_heading(*group),
            None => option,
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::Cli;
    use clap::{CommandFactory as _, Parser as _};
    use std::collections::BTreeSet;

    #[test]
    fn every_command_has_a_group_and_an_example_that_is_accepted() {
        let command = Cli::command();
        let known: BTreeSet<&str> = names(&command).collect();
        let grouped = || COMMANDS.iter().flat_map(|(_, commands)| *commands);
        assert_eq!(grouped().map(|(name, _)| *name).collect::<BTreeSet<_>>(), known);
        for (name, example) in grouped() {
            let arguments = example.split('>').next().unwrap_or_default();
            let words = ["whitewater", name].into_iter().chain(arguments.split_whitespace());
            assert!(Cli::try_parse_from(words).is_ok(), "whitewater {name} {example}");
        }
    }
}
