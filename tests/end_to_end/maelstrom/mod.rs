//! Nodes that speak Maelstrom's protocol, and `whitewater maelstrom`.

use super::{Folder, bad_input::refused, results, small_system::SmallSystem, stderr, stdout, whitewater};
use std::{
    fs,
    os::unix::fs::{PermissionsExt, symlink},
    process::Command,
    thread,
};

const NODE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/end_to_end/maelstrom/node.py");
const EXAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/maelstrom");

/// Runs the program in a folder, checks its exit code, and returns its output with single spaces.
fn run(folder: &Folder, words: &str, code: i32) -> String {
    finish(whitewater().args(whitewater_model::shell::split(words)), folder, code)
}

fn finish(command: &mut Command, folder: &Folder, code: i32) -> String {
    let output = command.current_dir(folder.path()).output().expect("the program starts");
    let said = stderr(&output) + &stdout(&output);
    assert_eq!(output.status.code(), Some(code), "{command:?}\n{said}");
    said.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Tests the node with a workload and a flaw, and checks that the output has these texts.
fn test(workload: &str, flaw: &str, options: &str, code: i32, texts: &[&str]) -> Folder {
    let (folder, node) = (crate::folder(), whitewater_model::shell::quote(NODE));
    let usual = "--node-count 3 --time-limit 3 --rate 40 --nemesis-interval 1 --seed 1";
    let said =
        run(&folder, &format!("maelstrom test -w {workload} --bin {node} {workload} {flaw} {usual} {options}"), code);
    assert!(texts.iter().all(|text| said.contains(text)), "{texts:?}: {said}");
    folder
}

/// Each workload passes with the right node, and fails with each of these flaws. The wrong nodes mostly wait, so all run
/// at the same time.
fn right_and_wrong(workload: &str, options: &str, flaws: &[(&str, &str)]) {
    thread::scope(|scope| {
        scope.spawn(|| test(workload, "", options, 0, &["Everything looks good!"]));
        for (flaw, text) in flaws {
            scope.spawn(move || test(workload, flaw, options, 1, &[text, "Analysis invalid!"]));
        }
    });
}

const CUT: &str = "--nemesis partition --wait 0";

#[test]
#[ignore = "needs Python"]
fn each_workload_without_final_wait_has_a_right_node_and_a_wrong_one() {
    right_and_wrong("echo", "", &[("loud", "got \"PLEASE ECHO"), ("refusing", "`echo` requests did not succeed")]);
    right_and_wrong("unique-ids", "--nemesis partition --availability total", &[("local", "Unique Ids violated")]);
    right_and_wrong("lin-kv", "--concurrency 2n --time-limit 6", &[("sequential", "Linearizability violated")]);
    right_and_wrong("txn-list-append", "--rate 100", &[("blind", "✗ transactions")]);
    right_and_wrong("txn-rw-register", "--rate 100", &[("blind", "✗ transactions")]);
}

#[test]
#[ignore = "needs Python"]
fn every_node_has_to_end_with_every_element_and_addition() {
    thread::scope(|scope| {
        scope.spawn(|| right_and_wrong("broadcast", CUT, &[]));
        scope.spawn(|| {
            let folder = test("broadcast", "no-retries", CUT, 1, &["Undelivered Element is stricter than Maelstrom"]);
            let said = run(&folder, "explain store/latest", 0);
            assert!(said.contains("answered without it") && said.contains("a fault that"), "{said}");
            assert!(!said.contains("not lost") && !said.contains("maelstrom replay"), "{said}");
        });
        scope.spawn(|| right_and_wrong("g-set", CUT, &[("twice", "Duplicated Element found")]));
        scope.spawn(|| right_and_wrong("g-counter", CUT, &[("no-retries", "Lost Addition found")]));
        scope.spawn(|| right_and_wrong("pn-counter", CUT, &[("unsigned", "✗ eventual-consistency")]));
    });
}

#[test]
#[ignore = "needs Python"]
fn offsets_and_write_cycles_are_checked() {
    let flaws = [("blind", "Inconsistent Offset found"), ("ahead", "Committed Offset is stricter than Maelstrom")];
    right_and_wrong("kafka", "--rate 100 --concurrency 2n --wait 0", &flaws);
    let weak = "--node-count 1 --concurrency 4 --rate 100 --consistency-models read-uncommitted";
    right_and_wrong("txn-rw-register", weak, &[("unlocked", "Write Cycle (G0) is stricter than Maelstrom")]);
}

#[test]
#[ignore = "needs Python"]
fn what_maelstrom_fails_fails_without_a_note_and_what_it_passes_has_one() {
    let table = [
        ("broadcast", "wordy", "--wait 0", "`broadcast_ok` may not have the field `message`", false),
        ("lin-kv", "constant", "--node-count 1", "✗ linearizability", false),
        ("lin-kv", "conflicts", "--node-count 1", "Linearizability violated", true),
        ("txn-rw-register", "zero", "--consistency-models monotonic-view", "such as 0 for a missing key", true),
    ];
    thread::scope(|scope| {
        for (workload, flaw, options, text, is_stricter) in table {
            scope.spawn(move || {
                let (folder, node) = (crate::folder(), whitewater_model::shell::quote(NODE));
                let usual = "--node-count 3 --time-limit 3 --rate 40 --seed 1";
                let said = run(
                    &folder,
                    &format!("maelstrom test -w {workload} --bin {node} {workload} {flaw} {usual} {options}"),
                    1,
                );
                assert!(said.contains(text) && said.contains("stricter than Maelstrom") == is_stricter, "{said}");
            });
        }
        scope.spawn(|| test("txn-list-append", "whole-list", "", 2, &["writes differ", "stricter than Maelstrom"]));
        scope.spawn(|| test("broadcast", "texts", "--wait 0", 1, &["as a text"]));
        scope.spawn(|| test("kafka", "exact", "--wait 0", 1, &["Lost Message found"]));
    });
}

#[test]
#[ignore = "needs Python"]
fn the_nodes_get_no_request_and_no_path_that_maelstrom_would_not_send() {
    thread::scope(|scope| {
        scope.spawn(|| test("unique-ids", "numbered", "", 0, &[]));
        // Of ten nodes, some have had no read since the last addition.
        scope.spawn(|| test("g-counter", "behind", "--node-count 10 --time-limit 2", 1, &["Lost Addition found"]));
        let (folder, node) = (crate::folder(), whitewater_model::shell::quote(NODE));
        fs::write(folder.path().join("lin-kv"), "").expect("a file");
        let said =
            run(&folder, &format!("maelstrom test --bin {node} lin-kv --node-count 1 --time-limit 2 --rate 100"), 0);
        assert!(said.contains("write its full path") && !said.contains("leader"), "{said}");
    });
}

#[test]
#[ignore = "needs Python"]
fn each_mistake_of_a_beginner_gets_a_sentence() {
    let mistakes = [
        ("debug", 1, "printed `got a request`, which is no message"),
        ("no-reply-to", 1, "}}`, but its body needs `in_reply_to`"),
        ("wrong-dest", 1, "but its `dest` `n9` is no node, client or service"),
        ("unflushed", 255, "\"in_reply_to\": 1}}`, but only when its input was closed; flush standard output"),
    ];
    thread::scope(|scope| {
        for (flaw, code, text) in mistakes {
            scope.spawn(move || test("echo", flaw, "--node-count 1", code, &[text]));
        }
    });
    // The limit is met during the start or after it.
    let (folder, node) = (crate::folder(), whitewater_model::shell::quote(NODE));
    let words = format!("maelstrom test -w echo --node-count 2 --time-limit 60 --bin {node} echo flood");
    let output = whitewater()
        .args(whitewater_model::shell::split(&words))
        .current_dir(folder.path())
        .output()
        .expect("it starts");
    let said = (stdout(&output) + &stderr(&output)).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(!output.status.success() && said.contains("has over 64 MiB of unread messages"), "{said}");
}

#[test]
fn wrong_options_and_programs_are_refused_before_anything_starts() {
    let folder = crate::folder();
    let scripts = [
        ("#!/bin/sh\n", 0o644, "./node.py is not executable; run `chmod +x ./node.py`"),
        ("#!/bin/sh\r\n", 0o755, "begins with `#!/bin/sh`, which has a Windows line end"),
        ("import sys\n", 0o755, "begins with `import sys`, but a script needs a first line"),
    ];
    for (text, mode, sentence) in scripts {
        let path = folder.path().join("node.py");
        fs::write(&path, text)
            .and_then(|()| fs::set_permissions(&path, fs::Permissions::from_mode(mode)))
            .expect("a file");
        assert!(run(&folder, "maelstrom test --bin node.py", 254).contains(sentence), "{sentence}");
    }
    let wrong = [
        ("-w brodcast", "did you mean `broadcast`?"),
        ("--nodes a,../b", "may have only letters"),
        ("--concurrency twice", "such as 2n"),
        ("-w echo --max-latency 1s", "only the workloads broadcast and g-set"),
        ("-w txn-rw-register --consistency-models read-comitted", "did you mean `read-committed`?"),
        ("--bin python3 node.py", "--bin is the path of one file, and no command"),
        ("--nemesis power", "cannot have the fault"),
    ];
    for (options, sentence) in wrong {
        assert!(run(&folder, &format!("maelstrom test --bin /bin/cat {options}"), 254).contains(sentence), "{options}");
    }
    refused(&["maelstrom", "demo"], 254, &["`maelstrom demo` is not offered"]);
    refused(&["test", "--workload", "kafka"], 254, &["which raft does not offer"]);
}

#[test]
#[ignore = "needs Python"]
fn a_link_runs_a_challenge_with_its_limits_and_names_idle_options() {
    let folder = crate::folder();
    symlink(env!("CARGO_BIN_EXE_whitewater"), folder.path().join("maelstrom")).expect("a link");
    let mut command = Command::new(folder.path().join("maelstrom"));
    let options = "--challenge 3d --node-count 4 --topology line --latency 200 --time-limit 3 --max-msgs-per-op 0.1 --wait 2 --no-ssh –-nemesis";
    command.args(["test", "--bin", &format!("{EXAMPLE}/broadcast.py")]).args(options.split(' '));
    let said = finish(command.env("PATH", "/usr/bin"), &folder, 1);
    for text in ["--no-ssh has no effect", "begins with a long dash", "--max-latency 600ms", "(limit: under 0.1)"] {
        assert!(said.contains(text), "{text}: {said}");
    }
    let checkers = &results(&folder.path().join("store/latest"))["checkers"];
    assert_eq!(
        (&checkers["broadcast"]["verdict"], &checkers["limits"]["verdict"]),
        (&"valid".into(), &"invalid".into())
    );
    assert!(checkers["network"]["counts"]["messages_of_servers"].as_u64() > Some(50), "{checkers}");
    assert!(folder.path().join("store/latest/node-logs/n0.log").is_file());
}

#[test]
#[ignore = "needs Python"]
fn each_fault_of_links_hits_single_messages_of_a_described_node() {
    let (folder, file) = (crate::folder(), whitewater_model::shell::quote(format!("{EXAMPLE}/broadcast.toml")));
    // A link carries only about 20 messages a second, so a mild fault would often hit none of them.
    let faults = [
        ("partition", "shape = 'halves'"),
        ("delay", "shape = 'all'\ndelay = '50ms'"),
        ("duplicate", "shape = 'all'\nprobability = 1.0"),
        ("reorder", "shape = 'all'\nprobability = 0.5\nwithin = '800ms'"),
        ("reset", "shape = 'all'\nevery = '200ms'"),
        ("loss", "shape = 'all'\nprobability = 0.9"),
        ("corrupt", "shape = 'all'\nprobability = 0.9"),
        ("rate", "shape = 'all'\nbytes_per_second = 1000"),
        ("flap", "shape = 'all'\ndown = '300ms'\nup = '50ms'"),
        ("pause", "nodes = ['n1']"),
        ("clients", "nodes = ['n1', 'n2']"),
    ];
    let mut schedule = "version = 1\n".to_owned();
    for (position, (nemesis, fields)) in faults.iter().enumerate() {
        let when = if position == 0 { String::new() } else { format!("when = ['fault {position} is healed']") };
        schedule +=
            &format!("[[faults]]\nnemesis = '{nemesis}'\n{fields}\n{when}\nstart = '100ms'\nduration = '1500ms'\n");
    }
    fs::write(folder.path().join("all.toml"), schedule).expect("a file");
    let options = "--nodes 4 --time-limit 5m --end-after-faults 1s --seed 3 --recovery 30s";
    run(&folder, &format!("test --system {file} --schedule all.toml {options}"), 0);
    let results = results(&folder.path().join("runs/latest"));
    let all = results["faults"].as_array().expect("faults");
    let felt = all.iter().filter(|it| it["evidence"]["effect"] == "installed").map(|fault| &fault["nemesis"]);
    assert!(felt.eq(faults.iter().map(|(nemesis, _)| nemesis)), "{all:?}");
}

#[test]
#[ignore = "needs Python"]
fn a_restarted_node_gets_init_again_and_its_loss_is_drawn_explained_and_replayed() {
    // The script does not replace itself, so a kill has to reach its child.
    let folder = crate::folder();
    fs::write(
        folder.path().join("start.sh"),
        format!("{} broadcast no-retries\n", whitewater_model::shell::quote(NODE)),
    )
    .expect("a file");
    fs::write(folder.path().join("node.toml"), "[maelstrom]\ncommand = ['sh', 'start.sh']\nworkload = 'broadcast'")
        .expect("a file");
    let kill = "version = 1\n[[faults]]\nnemesis = 'kill'\nnodes = ['n0']\nstart = '1s'\nduration = '200ms'";
    fs::write(folder.path().join("kill.toml"), kill).expect("a file");
    run(&folder, "test --system node.toml --nodes 2 --rate 30 --time-limit 2s --recovery 2s --schedule kill.toml", 1);
    let read = |name: &str| fs::read_to_string(folder.path().join("runs/latest").join(name)).expect(name);
    assert_eq!(read("nodes/n0/stderr"), "this is n0\nthis is n0\n");
    assert!(read("report.html").contains("&quot;type&quot;: &quot;gossip&quot;"));
    let said = run(&folder, "explain latest", 0);
    assert!(said.contains("a fault that killed n0") && !said.contains(", down"), "{said}");
    assert!(run(&folder, "check latest", 1).contains("the last read at n0 does not have it"));
    assert!(run(&folder, "replay latest", 1).contains("came back in 1 of 1"));
}

#[test]
#[ignore = "needs Python"]
fn logs_and_messages_can_be_printed_without_any_request() {
    let texts =
        ["n0: this is n0", "send {\"id\":0,\"src\":\"c0\",\"dest\":\"n0\"", "recv {\"id\":1,", "No node crashed."];
    test("lin-kv", "", "--node-count 1 --rate 0 --time-limit 1 --log-stderr --log-net-send --log-net-recv", 0, &texts);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn client_programs_run_broadcast_and_kafka() {
    let operations = r#""read", "broadcast", "send", "poll", "commit_offsets", "list_committed_offsets""#;
    for (lost, code) in [("None", 0), ("5", 1)] {
        let system = SmallSystem::new(&format!("from hub import *\nserve(hub({lost}))"))
            .file("hub.py", include_str!("hub.py"))
            .replace("system.toml", r#""read", "write", "cas", "add""#, operations);
        for (workload, checker) in [("broadcast", "broadcast"), ("kafka", "message-log")] {
            let said =
                system.test(&format!("--workload {workload} --nemesis none --time-limit 2s --recovery 2s"), code);
            assert!(said.contains(&format!("{} {checker}", ["✓", "✗"][code as usize])), "{said}");
        }
    }
}

#[test]
fn the_benchmark_measures_rates_and_lateness() {
    let said = run(&crate::folder(), "bench pipes --duration 1s --rounds 1", 0);
    assert!(said.contains("bare relay") && said.contains("ms late") && !said.contains(" 0 messages"), "{said}");
}
