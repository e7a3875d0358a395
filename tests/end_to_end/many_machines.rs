//! Tests that are shared between machines, as the examples for GitHub, Slurm and Kubernetes do it.

use super::{bad_input::refused, stderr, stdout, whitewater};
use std::{
    env, fs,
    path::Path,
    process::{Command, Output},
    thread,
};

const GITHUB: &str = include_str!("../../examples/many-machines/github.yml");
const SLURM: &str = include_str!("../../examples/many-machines/slurm.sh");
const KUBERNETES: &str = include_str!("../../examples/many-machines/kubernetes.yaml");

/// Returns the part of an example's line that is between these texts.
fn between<'a>(example: &'a str, start: &str, end: &str) -> &'a str {
    let rest = example.split(start).nth(1).unwrap_or_else(|| panic!("no `{start}`: {example}"));
    rest.split(end).next().unwrap()
}

#[test]
fn three_engines_test_a_slice_each_and_the_results_are_merged() {
    let folder = crate::folder_in_memory();
    let here = |command: &mut Command| command.current_dir(folder.path()).env_remove("CARGO").output().unwrap();
    let tests = "--workload register,counter,set --nemesis none --nodes 1 --time-limit 2s --rate 100";
    let output = here(whitewater().args(["plan", "--slices", "3"]).args(tests.split(' ')));
    assert_eq!(stdout(&output).lines().count(), 3, "{}", stderr(&output));
    fs::write(folder.path().join("plan.txt"), &output.stdout).unwrap();

    let program = Path::new(env!("CARGO_BIN_EXE_whitewater")).parent().unwrap();
    let path = env::join_paths([program.to_owned()].into_iter().chain(env::split_paths(&env::var_os("PATH").unwrap())));
    let path = path.unwrap();
    let sh = |script: &str, variable: &str, value: &str| -> Output {
        here(Command::new("sh").args(["-c", script]).env(variable, value).env("PATH", &path))
    };
    // The example for GitHub names its slice without a plan.
    let slice = between(GITHUB, " --slice ", "/").replace("${{ matrix.slice }}", "1");
    let github = format!("whitewater test-all {tests} --slice {slice}/3");
    let kubernetes = between(KUBERNETES, "command: [sh, -c, '", "']");
    thread::scope(|scope| {
        let slices = [
            scope.spawn(|| sh(&github, "GITHUB_ACTIONS", "true")),
            scope.spawn(|| sh(SLURM, "SLURM_ARRAY_TASK_ID", "2")),
            scope.spawn(|| sh(kubernetes, "JOB_COMPLETION_INDEX", "2")),
        ];
        for output in slices.map(|slice| slice.join().unwrap()) {
            assert_eq!(output.status.code(), Some(0), "{}{}", stdout(&output), stderr(&output));
        }
    });

    let merge = |folders: &str| sh(&format!("whitewater merge {folders}"), "NO_COLOR", "1");
    let output = merge("runs/test-all*");
    assert_eq!(output.status.code(), Some(0), "{}{}", stdout(&output), stderr(&output));
    let table = stdout(&output);
    assert!(["register", "counter", "set", "3 of 3"].iter().all(|part| table.contains(part)), "{table}");
    let junit = fs::read_to_string(folder.path().join("junit.xml")).unwrap();
    assert_eq!(junit.matches("<testcase ").count(), 3, "{junit}");

    let output = merge("runs/test-all runs/test-all-3");
    assert_eq!(output.status.code(), Some(130), "{}{}", stdout(&output), stderr(&output));
    assert!(stderr(&output).contains("/3 is missing") && stdout(&output).contains("1 test was not carried out"));

    // A violation on one machine is one of all.
    let record = folder.path().join("runs/test-all-2/tests.jsonl");
    let text = fs::read_to_string(&record).unwrap();
    assert!(text.contains("\"exit\":0"), "{text}");
    fs::write(&record, text.replace("\"exit\":0", "\"exit\":1")).unwrap();
    assert_eq!(merge("runs/test-all*").status.code(), Some(1));
}

#[test]
fn a_plan_has_no_empty_slices_and_other_folders_are_not_merged() {
    refused(
        &["plan", "--slices", "3", "--workload", "set", "--nemesis", "kill,pause"],
        254,
        &["3/3 is empty", "2 tests"],
    );
    refused(&["merge", "/"], 254, &["/ is not a folder that test-all has made"]);
}
