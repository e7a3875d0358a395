//! Runs the commands of the guides. The tests of the guides to Compose and Kafka are in `stacks`, which builds images.

mod reader;

pub use reader::Reader;

use std::{env, fs};

pub const FIXED_SEARCH: &str = "--seed 1 --trials 60 --jobs 1 --deterministic";
const FIXED_TEST: &str = "--seed 1 --rate 30 --deterministic";
const EXACT: &str = "exact: the same fingerprint";

#[test]
fn the_guides_show_the_files_of_the_examples() {
    for guide in ["tutorial", "cluster", "raft", "embedded-store", "compose", "application", "s3", "kafka"] {
        Reader::of(guide).skim();
    }
}

#[test]
fn the_workflow_runs_the_gate_that_its_guide_has_tried() {
    let page = reader::page("ci");
    let arguments = page.lines().find_map(|line| line.trim().strip_prefix("arguments: ")).expect("a step");
    assert!(page.contains(&format!("```sh\nwhitewater {arguments}\n```")));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_counter_fails_is_repaired_and_passes() {
    let mut reader = Reader::of("tutorial");
    reader.run("", &[0], &["ok deterministic:"]);
    let found = reader.run("", &[1], &["eventually_check.py failed: ", "✗ INVALID"]);
    assert!(found.lines().count() <= 24, "{found}");
    reader.run("", &[0], &["eventually_check.py at ", "lost the", "What happened"]);
    reader.run("", &[1], &[EXACT]);
    reader.run("", &[0], &["the same faults now pass", "NOT EXACT", "run 1 of 1: VALID"]);
    // On a slow machine, the budget may be too short to prove anything.
    reader.run("", &[0, 4], &[]);
    reader.run("", &[1], &[EXACT]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_cluster_fails_only_under_partitions() {
    let mut reader = Reader::of("cluster");
    reader.run("", &[0], &["ok start:", "ok register:", "ok restart:"]);
    reader.run(FIXED_TEST, &[0], &["✓ VALID"]);
    reader.run(FIXED_TEST, &[1], &["✗ INVALID Linearizability violated at"]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_raft_without_its_election_restriction_fails() {
    let mut reader = Reader::of("raft");
    reader.run(FIXED_TEST, &[0], &["messages keep the rules of Raft", "✓ VALID"]);
    reader.run(FIXED_SEARCH, &[1], &["but voted in term"]);
    reader.run("", &[0], &["What happened"]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn postgres_keeps_its_own_isolation_level_and_no_stronger_one() {
    let mut reader = Reader::of("sql");
    reader.run(&format!("{FIXED_TEST} --features upsert"), &[0], &["✓ VALID"]);
    reader.run("--seed 1 --rate 0 --deterministic", &[1], &["✗ INVALID as serializable: G2", "proof.txt"]);

    let versions = fs::read_dir("/usr/lib/postgresql").expect("Debian's PostgreSQL");
    let programs = versions.map(|version| version.expect("a version").path().join("bin"));
    let path = env::join_paths(programs.chain(["/usr/bin".into(), "/bin".into()])).expect("plain paths");
    reader.set_variable("PATH", path);
    reader.run("", &[0], &[]);
    reader.run(&format!("{FIXED_TEST} --features upsert"), &[0], &[]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_embedded_store_loses_commits_only_without_syncs() {
    let mut reader = Reader::of("embedded-store");
    reader.run("--seed 1", &[0], &["✓ VALID"]);
    reader.run(FIXED_SEARCH, &[1], &[]);
    reader.run("--budget 15m", &[0], &["What happened", "[LOST, the cause]", "3 replays with this loss"]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox, PostgreSQL and psycopg2"]
fn the_worker_fails_is_repaired_and_passes() {
    let mut reader = Reader::of("application");
    reader.run(FIXED_SEARCH, &[1], &["was charged"]);
    reader.run("--budget 15m", &[0], &["was charged", "What happened to `", "FAULT", "[repeated]"]);
    reader.run("", &[0], &["the same faults now pass"]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and micromamba"]
fn the_ledger_on_s3_fails_is_repaired_and_passes() {
    let mut reader = Reader::of("s3");
    reader.install("ledger/env", &["minio-server", "boto3"]);
    reader.run(FIXED_SEARCH, &[1], &["has the outcome refusal, but its count is 1"]);
    reader.run("", &[0], &["What happened to `entry-", "FAULT"]);
    reader.run("", &[0], &["the same faults now pass"]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_gate_passes_fails_and_leaves_an_exact_replay() {
    let mut reader = Reader::of("ci");
    reader.run("", &[0], &["all 4 of 4"]);
    reader.run("", &[1], &["a violation was found"]);
    reader.run("--seed 1 --trials 60 --jobs 1", &[1], &[]);
    reader.run("", &[1], &[EXACT]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_failure_is_explained_reproduced_and_shrunk() {
    let mut reader = Reader::of("debug");
    reader.run("--seed 1", &[1], &[]);
    reader.run("", &[0], &["violated Linearizability", "What happened"]);
    reader.run("", &[1], &[EXACT]);
    reader.run("", &[1], &["still happens with", "to reproduce it, run"]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_lists_its_findings_or_says_how_far_it_got() {
    let mut reader = Reader::of("search");
    reader.run(FIXED_SEARCH, &[1], &["✗ 1", "whitewater explain", "✗ INVALID"]);
    // So few trials may prove nothing.
    reader.run("--seed 1 --trials 6 --jobs 1 --deterministic", &[0, 4], &["kinds of faults", "crash points"]);
    reader.finish();
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_lost_update_is_found_and_repaired() {
    let mut reader = Reader::of("transactions");
    reader.run(
        "--operation-timeout 10s --recovery 2m",
        &[1],
        &["it disappears at REPEATABLE READ", "In the order a, b"],
    );
    reader.run("--operation-timeout 10s --recovery 2m", &[0], &["✓ VALID"]);
    reader.finish();
}
