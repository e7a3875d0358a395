//! Tests of `test-all`: it runs several tests, prints one table, and returns the worst exit code.

use super::{bad_input::refused, needs_simulator, run, simulate, stderr, stdout, whitewater};
use serde_json::{Value, json};
use std::{collections::BTreeSet, path::Path};

#[test]
fn each_workload_meets_each_nemesis_and_valid_runs_keep_their_results() {
    let out = crate::folder_in_memory();
    // Neither nemesis takes a node away, so operations succeed during their faults without a quick election.
    let options = "test-all --workload register,counter --nemesis none,duplicate+reorder --nodes 3 --time-limit 2s \
                   --nemesis-interval 600ms --rate 100 --seed 3 --jobs 2";
    let output = run(&format!("{options} --format json"), out.path());
    assert_eq!(output.status.code(), Some(0), "{}\n{}", stdout(&output), stderr(&output));
    let tests: Vec<Value> = serde_json::from_str(&stdout(&output)).expect("JSON");
    let met: Vec<_> = tests.iter().map(|test| (test["workload"].as_str(), test["nemesis"].as_str())).collect();
    let expected = [
        ("register", "none"),
        ("register", "duplicate+reorder"),
        ("counter", "none"),
        ("counter", "duplicate+reorder"),
    ];
    assert_eq!(met, expected.map(|(workload, nemesis)| (Some(workload), Some(nemesis))));
    for test in &tests {
        assert!(test["operations"].as_u64() > Some(0), "{test}");
        assert_eq!(test["faults"].as_u64() > Some(0), test["nemesis"] != "none", "{test}");
    }
    let folder = out.path().join("test-all");
    for test in &tests {
        let left = std::fs::read_dir(test["folder"].as_str().unwrap()).unwrap();
        let left: BTreeSet<_> = left.map(|file| file.unwrap().file_name()).collect();
        assert!(left.iter().eq(["results.json", "schedule.json", "test.json"]), "{left:?}");
    }
    let output = whitewater().arg("compare").args([&folder, &folder]).args(["--format", "json"]).output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let compared: Value = serde_json::from_str(&stdout(&output)).expect("JSON");
    let throughput = compared["rows"].as_array().unwrap().iter().find(|row| row["measure"] == "throughput").unwrap();
    assert_eq!((&throughput["pairs"], &throughput["change"]), (&json!(4), &json!("unclear")), "{compared:#}");
    let junit = std::fs::read_to_string(folder.join("junit.xml")).unwrap();
    assert!(junit.contains("tests=\"4\" failures=\"0\" errors=\"0\""), "{junit}");
    assert!(junit.contains("whitewater.register.duplicate+reorder") && junit.contains("seed 3"), "{junit}");
}

#[test]
fn a_violation_decides_and_its_run_is_kept() {
    needs_simulator!();
    let out = crate::folder();
    let options = "test-all --workload register --nemesis partition+kill --nodes 4 --bug half-quorum --time-limit 4s \
                   --nemesis-interval 1s --rate 50 --seed 1";
    let output = simulate(options, out.path(), 1);
    let table = stdout(&output);
    assert!(table.contains("0 of 1") && table.contains("--bug half-quorum"), "{table}");
    let is_narrow = |line: &str| line.chars().count() <= 80 || line.contains('/') || line.contains(" --seed ");
    assert!(table.lines().all(is_narrow), "only a path or a command may be longer: {table}");
    let report = table.lines().find_map(|line| line.trim().strip_suffix("report.html")).expect("the report is named");
    assert!(Path::new(report).join("report.html").is_file(), "{table}");
    let junit = std::fs::read_to_string(out.path().join("test-all/junit.xml")).unwrap();
    assert!(junit.contains("<failure") && junit.contains("--bug half-quorum") && junit.contains(report), "{junit}");
}

#[test]
fn a_part_without_tests_proves_nothing() {
    let options = ["test-all", "--workload", "set", "--nemesis", "kill", "--slice", "2/2"];
    refused(&options, 254, &["--slice", "1 test"]);
    refused(&["test-all", "--partition", "slice:3/2"], 254, &["`slice:3/2`", "1/3"]);
    refused(&["test-all", "--nemesis", "kill+partitoin"], 254, &["did you mean `partition`"]);
}
