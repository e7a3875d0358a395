//! A system that its user describes in a file: the example that `init` writes.

use super::{bad_input::refused, latest, results, run, stderr, stdout, whitewater};
use std::{fs, path::Path};

/// Writes the example into a folder, and returns the path of its description.
pub fn init(folder: &Path) -> String {
    let output = whitewater().arg("init").arg(folder).output().expect("the program starts");
    assert!(output.status.success(), "{}", stderr(&output));
    folder.join("mykv.toml").display().to_string()
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_error_of_the_example_is_found_also_after_its_file_has_changed() {
    let folder = crate::folder();
    let (system, out) = (init(folder.path()), folder.path().join("runs"));
    let test = format!("test --system {system} --nodes 3 --nemesis partition --time-limit 10s --fail-fast --seed 5");
    let output = run(&test, &out);
    assert_eq!(output.status.code(), Some(1), "{}{}", stdout(&output), stderr(&output));
    let found = latest(&out);
    assert_eq!(results(&found)["checkers"]["linearizability"]["verdict"], "invalid");
    fs::write(&system, "nonsense").unwrap();
    let output = run(&format!("replay {}", found.display()), &out);
    assert_eq!(output.status.code(), Some(1), "{}{}", stdout(&output), stderr(&output));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_example_is_valid_without_faults() {
    let folder = crate::folder();
    let (system, out) = (init(folder.path()), folder.path().join("runs"));
    // On a busy machine, several nodes may take each other for dead.
    let output = run(&format!("test --system {system} --nodes 1 --nemesis none --time-limit 2s"), &out);
    assert_eq!(output.status.code(), Some(0), "{}{}", stdout(&output), stderr(&output));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_mistake_in_the_file_is_named_with_its_line() {
    let folder = crate::folder();
    let system = init(folder.path());
    refused(&["init", &folder.path().to_string_lossy()], 254, &["mykv.toml exists already"]);
    let text = fs::read_to_string(&system).unwrap();
    fs::write(&system, text.replace("\nready = ", "\nraedy = ")).unwrap();
    refused(&["test", "--system", &system], 254, &["mykv.toml: line ", "`raedy`", "did you mean `ready`"]);
    refused(&["test", "--system", "./none.toml"], 254, &["./none.toml", "No such file"]);
    fs::write(&system, text).unwrap();
    let refused = |option: &str, value: &str, words: &[&str]| {
        refused(&["test", "--system", &system, option, value], 254, words);
    };
    refused("--workload", "set", &["set needs `add`", "mykv does not offer"]);
    refused("--nemesis", "crash", &["mykv cannot have the fault `crash"]);
    refused("--bug", "stale-read", &["only the system raft has bugs"]);
    refused("--reads", "stale", &["the client of mykv decides"]);
    let schedule = folder.path().join("leader.toml");
    fs::write(&schedule, "version = 1\n[[faults]]\nnemesis = \"kill\"\ntarget = \"leader\"\nstart = 1\nduration = 1")
        .unwrap();
    refused("--schedule", &schedule.to_string_lossy(), &["mykv cannot have faults that hit the leader"]);
}
