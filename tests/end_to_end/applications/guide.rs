//! Follows `docs/guides/application.md`: runs the commands of its `sh` blocks, and applies the repair in its `python` block.

use super::assert_has;
use crate::{stderr, stdout, tutorial::blocks, whitewater};
use std::fs;

const PAGE: &str = include_str!("../../../docs/guides/application.md");
/// For each command: the options that make it independent of the machine's load, its exit code, and texts of its output.
const EXPECTED: [(&str, i32, &[&str]); 4] = [
    ("", 0, &["worker.py"]),
    ("--seed 1 --trials 60 --jobs 1 --deterministic", 1, &["eventually_charged.sh failed: order "]),
    ("--budget 15m", 0, &["was charged", "What happened to `order ", "FAULT", "[repeated]"]),
    ("", 0, &["the same faults now pass"]),
];

#[test]
#[ignore = "needs a sandbox, PostgreSQL and psycopg2"]
fn the_worker_fails_is_repaired_and_passes() {
    let folder = crate::folder();
    let mut here = folder.path().to_owned();
    let mut expected = EXPECTED.into_iter();
    for (language, text) in blocks(PAGE) {
        if language == "python" {
            let mut worker = fs::read_to_string(here.join("worker.py")).expect("the example has this file");
            let [start, end] = ["def charge", "def work"].map(|name| worker.find(name).expect("a function"));
            worker.replace_range(start..end, text);
            fs::write(here.join("worker.py"), worker).expect("written");
        }
        for line in text.lines().filter(|_| language == "sh") {
            if let Some(name) = line.strip_prefix("cd ") {
                here.push(name);
                continue;
            }
            let (options, code, texts) = expected.next().expect("each command has an expected result");
            let arguments = line.split(' ').skip(1).chain(options.split_whitespace());
            let output = whitewater().args(arguments).current_dir(&here).output().expect("it starts");
            assert_eq!(output.status.code(), Some(code), "{line}\n{}{}", stdout(&output), stderr(&output));
            assert_has(&stdout(&output), texts);
        }
    }
    assert_eq!(expected.next(), None, "the page lacks a command");
}
