//! Each source of Raft's messages gives a verdict.

use super::{commands::assert_says, latest, small_system::SmallSystem};
use std::fs;

/// n1 and n2 each send the other one an append, as the leaders of the same term.
const SERVER: &str = r#"
import json, os, socket, sys, time
me, listener = sys.argv[1], socket.create_server(("", 7001))
print("up", flush=True)
time.sleep(2)
other = "n2" if me == "n1" else "n1"
line = json.dumps(dict(src=me, dest=other, epoch=1, prev_log_index=0, prev_log_term=0, entries=[])) + "\n"
open(os.environ.get("WHITEWATER_RAFT_MESSAGES", "/dev/null"), "a").write(line)
socket.create_connection((other, 7001)).sendall(line.encode())
time.sleep(999)
"#;
const DECODER: &str =
    "import base64, json, sys\nfor line in sys.stdin: print(base64.b64decode(json.loads(line)['data']).decode())";

fn two_leaders(raft: &str) -> SmallSystem {
    let node = "node = { command = ['python3', '-S', 'server.py', '{name}'], ready = 'log:up' }\ncluster.setup_complete = false";
    super::commands::machine(&format!("{node}\n[raft]\nport = 7001\n{raft}"), &[("parallel_driver_a", "")])
        .file("server.py", SERVER)
        .file("decoder.py", DECODER)
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn printed_and_decoded_messages_show_two_leaders() {
    let options = "--nodes 2 --nemesis none";
    let printed = two_leaders("messages = 'printed'\nnames.term = 'epoch'");
    assert_says(&printed, options, 1, &["both led term 1"]);
    printed.run("check --model raft-messages runs/latest", 1);
    assert_says(
        &two_leaders("messages = ['python3', 'decoder.py']\nnames.term = 'epoch'"),
        options,
        1,
        &["both led term 1"],
    );
    assert_says(&two_leaders("messages = 'printed'"), options, 254, &["none was recognised"]);
    assert_says(&two_leaders("messages = ['false']"), options, 254, &["the decoder has failed"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_verdict_names_a_decoder_that_stops_printing() {
    let talking = SERVER.replace(
        "time.sleep(999)",
        "while True: time.sleep(0.5); socket.create_connection((other, 7001)).sendall(b'{}')",
    );
    let first_only = "import base64, json, sys\nprint(base64.b64decode(json.loads(input())['data']).decode(), flush=True)\nsys.stdin.read()";
    let system = two_leaders("messages = ['python3', 'decoder.py']\nnames.term = 'epoch'");
    let system = system.file("server.py", &talking).file("decoder.py", first_only);
    assert_says(&system, "--nodes 2 --nemesis none", 0, &["printed nothing"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn the_messages_of_our_node_show_a_wrong_quorum() {
    let (system, test) = (
        SmallSystem::new("").faults(&["nemesis = 'partition', nodes = ['n3', 'n4'], start = '1s', duration = '2s'"]),
        "test --system raft-wire --deterministic --nodes 4 --rate 30 --schedule faults.toml --time-limit 5s --seed 1",
    );
    assert!(system.run(test, 0).contains("messages keep the rules of Raft"));
    system.run(&format!("{test} --bug half-quorum"), 1);
    let report = fs::read_to_string(latest(&system.folder().join("runs")).join("report.html")).expect("a file");
    assert!(report.contains("it needs a majority of n1, n2, n3, n4"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_raft_for_maelstrom_is_checked_without_a_setting() {
    let system = SmallSystem::new("")
        .file("system.toml", "[maelstrom]\ncommand = ['python3', '-S', 'raft.py']\nworkload = 'lin-kv'")
        .file("raft.py", include_str!("../../examples/maelstrom/raft.py"));
    let options = "--deterministic --nodes 3 --nemesis partition,reorder --time-limit 20s";
    assert!(system.test(options, 0).contains("messages keep the rules of Raft"));
    let hasty = system.replace("raft.py", "it >= index", "it >= index - 1");
    assert!(hasty.test(options, 1).contains("could count only"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_finding_of_one_run_is_explained_by_its_own_violation() {
    let system = two_leaders("messages = 'printed'\nnames.term = 'epoch'\n[logs]\nviolations = ['ERROR *']")
        .file("server.py", &format!("print('ERROR boom'){SERVER}"));
    system.run("search --system system.toml --deterministic --nodes 2 --nemesis partition --fail-fast --seed 1", 1);
    let findings = super::search::state(system.folder())["findings"].as_array().expect("a list").clone();
    assert!(findings.len() > 1, "{findings:?}");
    for finding in findings {
        let explain = format!("explain runs/search/findings/{}/run --format json", finding["number"]);
        let summary = finding["cases"][0]["summary"].to_string();
        assert!(system.run(&explain, 0).contains(&format!("\"summary\":{summary}")), "{finding}");
    }
}
