//! Follows `docs/guides/tutorial.md`: runs the commands of its `sh` blocks, and applies the repair in its `python` block.

use super::{stderr, stdout, whitewater};
use std::{fs, path::Path, process::Command};

const PAGE: &str = include_str!("../../docs/guides/tutorial.md");

/// The repair replaces the last function of this file.
const REPAIRED: &str = "commands/helper_counter.py";

/// For each command of the page: its exit codes, and texts that both its output and the page's copy of it contain.
const EXPECTED: [(&[i32], &[&str]); 7] = [
    (&[0], &["ok       deterministic:"]),
    (&[1], &["eventually_check.py failed: ", "✗ INVALID"]),
    (&[0], &["eventually_check.py at ", "lost the", "What happened"]),
    (&[1], &["exact: the same fingerprint"]),
    (&[0], &["the same faults now pass", "NOT EXACT", "1 of 1: VALID"]),
    // On a slow machine, the budget may be too short to prove anything.
    (&[0, 4], &[]),
    (&[1], &["exact: the same fingerprint"]),
];

/// Returns the language and the text of each block of code.
pub fn blocks(page: &str) -> Vec<(&str, &str)> {
    page.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n')).collect()
}

fn repair(file: &Path, function: &str) {
    let mut text = fs::read_to_string(file).expect("the example has this file");
    text.truncate(text.find("def save(").expect("the file has this function"));
    text.push_str(function);
    fs::write(file, text).expect("written");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_counter_fails_is_repaired_and_passes() {
    let folder = crate::folder();
    let mut here = folder.path().to_owned();
    let mut expected = EXPECTED.into_iter();
    let blocks = blocks(PAGE);
    for (place, &(language, text)) in blocks.iter().enumerate() {
        if language == "python" {
            repair(&here.join(REPAIRED), text);
        }
        for line in text.lines().filter(|_| language == "sh") {
            if let Some((source, copy)) = line.strip_prefix("cp -r ").and_then(|paths| paths.split_once(' ')) {
                let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(source);
                let status = Command::new("cp").arg("-r").arg(source).arg(here.join(copy)).status();
                assert!(status.expect("cp starts").success());
                continue;
            }
            if let Some(name) = line.strip_prefix("cd ") {
                here.push(name);
                continue;
            }
            let arguments = line.strip_prefix("whitewater ").expect("a command of Whitewater");
            let output = whitewater().args(arguments.split(' ')).current_dir(&here).output().expect("it starts");
            let said = stdout(&output);
            let (codes, texts) = expected.next().expect("each command has an expected result");
            let has_code = output.status.code().is_some_and(|code| codes.contains(&code));
            assert!(has_code, "`{line}` ended with {}:\n{said}{}", output.status, stderr(&output));
            assert!(!line.contains("--fail-fast") || said.lines().count() <= 24, "{said}");
            let (_, shown) = blocks[place + 1];
            for text in texts {
                assert!(said.contains(text), "`{line}` did not print `{text}`:\n{said}");
                assert!(shown.contains(text), "the page does not show `{text}` for `{line}`");
            }
        }
    }
    assert_eq!(expected.next(), None, "the page lacks a command");
}

#[test]
fn the_page_names_the_repaired_file_and_its_workflow_runs_the_gate() {
    assert!(PAGE.contains(&format!("`{REPAIRED}`")));
    let (_, step) = blocks(PAGE).into_iter().find(|(language, _)| *language == "yaml").expect("a step of a workflow");
    let (_, arguments) = step.split_once("arguments: ").expect("the step has arguments");
    assert!(PAGE.contains(&format!("```sh\nwhitewater {arguments}```")));
}
