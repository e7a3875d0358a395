//! The help text, the completions of the shell, and the manual pages.

use super::{assert_exit, stderr, stdout, whitewater};
use std::{
    fs,
    io::{BufRead, BufReader},
    process::{Command, Stdio},
};

#[test]
fn help_shows_the_most_used_commands_and_options_first() {
    let help = |arguments: &[&str]| stdout(&whitewater().args(arguments).arg("--help").output().unwrap());
    let assert_order = |text: &str, parts: &[&str]| {
        let places: Vec<_> =
            parts.iter().map(|part| text.find(part).unwrap_or_else(|| panic!("{part}: {text}"))).collect();
        assert!(places.is_sorted(), "{parts:?}: {text}");
    };
    assert_order(
        &help(&[]),
        &["\nTest a system:\n  test ", "\n  explain ", "\n  node ", "\nOptions:\n", "--version", "Exit codes:"],
    );
    let test =
        ["\nOptions:\n", "--system", "--nemesis <", "--seed", "\nFaults:\n", "--schedule", "\nNodes:\n", "--heartbeat"];
    assert_order(
        &help(&["test"]),
        &[&test[..], &["--baseline", "Example:\n  whitewater test --", "Exit codes:"]].concat(),
    );
    assert_order(
        &help(&["test-all"]),
        &[&["\nOptions:\n", "--slice", "\nFaults:\n"], &["Example:\n  whitewater test-all "][..]].concat(),
    );
}

#[test]
fn the_short_help_fits_one_screen() {
    for (command, needed) in [(&[][..], "test-all"), (&["test"], "--deterministic"), (&["test-all"], "--jobs <")] {
        let text = stdout(&whitewater().args(command).arg("-h").env("COLUMNS", "80").output().unwrap());
        let fits = text.lines().count() <= 24 && text.lines().all(|line| line.chars().count() <= 80);
        assert!(fits && text.contains(needed), "{text}");
    }
}

/// A unit test parses all examples. Those that need no earlier run, other program or fixed port are also started here.
#[test]
#[ignore = "needs a minute"]
fn the_examples_in_the_help_work() {
    let folder = crate::folder();
    fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/history.edn"), folder.path().join("history.edn")).unwrap();
    fs::create_dir_all(folder.path().join(".local/share/bash-completion/completions")).unwrap();
    for command in "test search test-all bugs init plan check generate-history list config completions man".split(' ') {
        let help = stdout(&whitewater().args([command, "-h"]).output().unwrap());
        let example = help.split_once("Example:\n  whitewater ").and_then(|(_, rest)| rest.lines().next()).unwrap();
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec \"$0\" {example}"), env!("CARGO_BIN_EXE_whitewater")]);
        shell.current_dir(&folder).env("HOME", folder.path()).stdout(Stdio::null()).stderr(Stdio::piped());
        let progress = match command {
            "test" | "search" | "test-all" => "seed ",
            "bugs" => "1 of 10 ",
            _ => {
                // The history of the example has a violation.
                assert_exit(&shell.output().unwrap(), if command == "check" { 1 } else { 0 });
                continue;
            }
        };
        // These take minutes. They have accepted their options when they report progress.
        let mut running = shell.spawn().unwrap();
        let first = BufReader::new(running.stderr.take().unwrap()).lines().next().expect(example).unwrap();
        running.kill().unwrap();
        running.wait().unwrap();
        assert!(first.starts_with(progress), "{example}: {first}");
    }
}

#[test]
fn a_shell_completes_commands_and_options() {
    let folder = crate::folder();
    let script = folder.path().join("completions");
    for shell in ["zsh", "fish", "bash"] {
        let output = whitewater().args(["completions", shell]).output().unwrap();
        assert!(
            output.status.success() && stdout(&output).contains("nemesis-interval"),
            "{shell}: {}",
            stderr(&output)
        );
        fs::write(&script, output.stdout).unwrap();
    }
    let complete = |words: &str, last: &str| {
        let line = format!(
            "source {}; COMP_WORDS=({words}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); _whitewater whitewater {last}; echo \"${{COMPREPLY[@]}}\"",
            script.display()
        );
        let completed = stdout(&Command::new("bash").args(["-c", &line]).output().unwrap());
        let mut completed: Vec<String> = completed.split_whitespace().map(str::to_owned).collect();
        completed.sort();
        completed
    };
    assert_eq!(complete("whitewater test-", "test-"), ["test-all"]);
    let options = complete("whitewater test --nemesis-int", "--nemesis-int");
    assert_eq!(options, ["--nemesis-intensity", "--nemesis-interval"]);
}

#[test]
fn each_command_has_a_manual_page() {
    let folder = crate::folder();
    let output = whitewater().arg("man").arg(folder.path().join("man1")).output().unwrap();
    assert!(output.status.success(), "{}", stderr(&output));
    for page in ["whitewater.1", "whitewater-test.1", "whitewater-bench-election.1"] {
        let text = fs::read_to_string(folder.path().join("man1").join(page)).unwrap();
        assert!(text.contains(".SH SYNOPSIS"), "{page}: {text}");
    }
}
