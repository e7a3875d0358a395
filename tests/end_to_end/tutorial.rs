//! Follows `docs/tutorial.md`: runs the commands of its `sh` blocks, and applies the repair in its `python` block.

use super::{stderr, stdout, whitewater};
use std::{fs, path::Path};

const PAGE: &str = include_str!("../../docs/tutorial.md");

/// The repair replaces the text of `mykv.py` from the first of these up to the second.
const REPLACED: [&str; 2] = ["def lead(", "class Connection("];

/// For each command of the page: its exit codes, and texts that both its output and the page's copy of it contain.
const EXPECTED: [(&[i32], &[&str]); 7] = [
    // The machine may lack what only disk and clock faults need.
    (&[0, 255], &["ok       namespaces", "ok       /dev/net/tun"]),
    (&[0], &["wrote the example mykv", "mykv/mykv.py    is a small server with an error"]),
    (&[0], &["ok       start:", "ok       register:", "ok       restart:"]),
    (&[1], &["✗ INVALID  Linearizability violated at"]),
    (&[0], &["violated      Linearizability at"]),
    (&[0], &["faults took effect", "✓ linearizability  all", "✓ VALID  no violation was found"]),
    (&[0], &["partition  register        1 of 1", "kill       register        1 of 1", "runs/test-all/junit.xml"]),
];

/// Returns the language and the text of each block of code.
fn blocks() -> Vec<(&'static str, &'static str)> {
    PAGE.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n')).collect()
}

fn repair(server: &Path, functions: &str) {
    let mut text = fs::read_to_string(server).expect("`init` has written the server");
    let [start, end] = REPLACED.map(|line| text.find(line).expect("the server has this line"));
    text.replace_range(start..end, functions);
    fs::write(server, text).expect("written");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn mykv_fails_is_repaired_and_passes() {
    let folder = crate::folder();
    let mut here = folder.path().to_owned();
    let mut expected = EXPECTED.into_iter();
    let blocks = blocks();
    for (place, &(language, text)) in blocks.iter().enumerate() {
        if language == "python" {
            repair(&here.join("mykv.py"), text);
        }
        for line in text.lines().filter(|_| language == "sh") {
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
fn the_page_names_the_replaced_lines_and_its_workflow_runs_the_last_command() {
    for line in REPLACED {
        assert!(PAGE.contains(&format!("the line `{line}`")), "{line}");
    }
    let last = |wanted| blocks().into_iter().rfind(|(language, _)| *language == wanted).expect("a block").1;
    assert!(last("yaml").ends_with(&last("sh").replace("whitewater ", "arguments: ")));
}
