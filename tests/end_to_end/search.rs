//! `whitewater search`.

use super::{bad_input::refused, small_system::SmallSystem, stderr, stdout, whitewater};
use serde_json::Value;
use std::{
    fs,
    path::Path,
    process::Stdio,
    thread::sleep,
    time::{Duration, Instant},
};

fn state(folder: &Path) -> Value {
    let text = fs::read_to_string(folder.join("runs/search/search.json")).unwrap_or_default();
    serde_json::from_str(&text).unwrap_or_default()
}

/// A store whose file names its one node.
fn single(server: &str) -> SmallSystem {
    let defaults = "[test]\nnodes = 1\nconcurrency = 3\nrate = 100\n[client]";
    SmallSystem::new(server).node("fail_over = '1s'").replace("system.toml", "[client]", defaults)
}

#[test]
fn a_finding_is_saved_as_a_test_that_shows_it_again() {
    let folder = crate::folder();
    let run = |words: &str| {
        let output =
            whitewater().current_dir(folder.path()).args(words.split(' ')).output().expect("the program starts");
        assert_eq!(output.status.code(), Some(1), "{}\n{}", stdout(&output), stderr(&output));
        stdout(&output)
    };
    let found: Value =
        serde_json::from_str(&run("search --bug ack-before-quorum --fail-fast --format json")).expect("JSON");
    assert_eq!(found["findings"][0]["signature"]["kind"], "broken rules of Raft", "{found}");
    let file = |name: &str| fs::read_to_string(folder.path().join("runs/search").join(name)).expect(name);
    assert!(file("junit.xml").contains("<failure") && file("report.html").contains("findings/1/run/report.html"));
    assert!(file("findings/1/run/report.html").contains("findings/1/test.toml"));
    assert!(run("test --schedule runs/search/findings/1/test.toml --fail-fast").contains("raft-safety"));
}

#[test]
fn wrong_options_are_refused_before_anything_starts() {
    refused(&["search", "--budget", "1s"], 254, &["--budget 1s"]);
    refused(&["search", "--workload", "set,sett"], 254, &["did you mean `set`?"]);
    refused(&["search", "--nemesis", "action"], 254, &["cannot have the fault `action`"]);
    refused(&["search", "--resume", "/nonexistent"], 254, &["--resume /nonexistent", "search.json"]);
    refused(&["search", "--accept", "Cargo.toml"], 254, &["--accept Cargo.toml: line"]);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_correct_store_has_no_finding() {
    let system = single("serve(on_disk())");
    let said = system.run("search --system system.toml --nemesis kill,power,pause --budget 20s --seed 1", 0);
    assert!(said.contains("no finding in"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_killed_search_keeps_its_finding_and_an_accepted_one_hides_no_other() {
    // The store forgets everything in a restart. After a pause, it crashes.
    let system = single(
        "import signal\nsignal.signal(signal.SIGCONT, lambda *_: os.path.exists('fragile') and os.abort())\nserve(in_memory())",
    );
    let options = "search --system system.toml --workload set --seed 1 --nemesis";
    let mut first =
        system.command(&format!("{options} kill")).stderr(Stdio::null()).spawn().expect("the program starts");
    let start = Instant::now();
    while state(system.folder())["findings"][0].is_null() && start.elapsed() < Duration::from_secs(120) {
        sleep(Duration::from_millis(50));
    }
    first.kill().and_then(|()| first.wait()).expect("it ends");
    let before = state(system.folder());
    assert_eq!(before["findings"][0]["signature"]["nemeses"][0], "kill", "{before}");

    let system = system.file("known.toml", "[[accepted]]\nkind = 'wrong answers'\nnemeses = ['kill']");
    let go_on = "--resume runs/search --accept known.toml";
    let said = system.run(&format!("{options} kill {go_on} --budget 15s"), 0);
    assert!(said.contains("wrong answers under kill (accepted)"), "{said}");
    assert!(state(system.folder())["trials"].as_u64() > before["trials"].as_u64());

    let said = system.file("fragile", "").run(&format!("{options} kill,pause {go_on} --fail-fast"), 1);
    assert!(said.contains("crash (signal: 6") && said.contains("besides 1 accepted"), "{said}");
}
