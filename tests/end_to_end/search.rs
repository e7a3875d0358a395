//! `whitewater search`.

use super::{
    PROVED_NOTHING, assert_exit, bad_input::refused, notices::retried, small_system::SmallSystem, stderr, stdout,
    whitewater,
};
use serde_json::Value;
use std::{
    fs,
    path::Path,
    process::Stdio,
    thread::sleep,
    time::{Duration, Instant},
};

pub fn state(folder: &Path) -> Value {
    let text = fs::read_to_string(folder.join("runs/search/search.json")).unwrap_or_default();
    serde_json::from_str(&text).unwrap_or_default()
}

/// A store whose file names its one node.
pub fn single(server: &str) -> SmallSystem {
    let defaults = "[test]\nnodes = 1\nconcurrency = 3\nrate = 100\n[client]";
    SmallSystem::new(server).node("fail_over = '1s'").replace("system.toml", "[client]", defaults)
}

/// Searches with growing budgets until one is enough for this machine, and returns the summary, which must be valid.
fn valid_search(system: &SmallSystem, options: &str) -> String {
    for budget in ["20s", "1m", "3m"] {
        let output =
            system.command(&format!("{options} --real --budget {budget}")).output().expect("the program starts");
        if output.status.code() != Some(PROVED_NOTHING) {
            assert_exit(&output, 0);
            return stdout(&output).split_whitespace().collect::<Vec<_>>().join(" ");
        }
        retried(&format!("`{options}` proved nothing in {budget}"));
    }
    panic!("no budget was enough");
}

#[test]
fn the_findings_of_two_machines_are_merged_and_saved_as_a_test_that_shows_them_again() {
    let folder = crate::folder_in_memory();
    let run = |words: &str, code: i32| {
        let output =
            whitewater().current_dir(folder.path()).args(words.split(' ')).output().expect("the program starts");
        assert_eq!(output.status.code(), Some(code), "{}\n{}", stdout(&output), stderr(&output));
        stdout(&output) + &stderr(&output)
    };
    let plan = run("plan --search 5m --slices 3 --bug ack-before-quorum --fail-fast", 0);
    for line in plan.lines().take(2) {
        run(&format!("{} --real", &line[line.find("search --budget").expect(line)..]), 1);
    }
    assert_eq!(state(folder.path())["findings"][0]["signature"]["kind"], "broken rules of Raft");
    let merged = run("merge runs/search runs/search-2", 1);
    assert!(merged.contains("the slice 3/3 is missing") && merged.contains("1 finding in"), "{merged}");
    fs::remove_dir_all(folder.path().join("runs/search")).expect("the folder exists");

    let file = |name: &str| fs::read_to_string(folder.path().join("runs/merged").join(name)).expect(name);
    assert!(file("junit.xml").contains("<failure") && file("report.html").contains("findings/1/run/report.html"));
    assert!(file("findings/1/run/report.html").contains("merged/findings/1/test.toml"));
    assert!(run("test --schedule runs/merged/findings/1/test.toml", 1).contains("raft-safety"));
}

#[test]
fn wrong_options_are_refused_before_anything_starts() {
    refused(&["search", "--budget", "1s"], 254, &["--budget 1s"]);
    refused(&["search", "--budget", "6s"], 254, &["--budget 6s is too short", "more than 12s"]);
    refused(&["plan", "--slices", "2", "--search", "6s"], 254, &["--search 6s is too short"]);
    refused(&["search", "--max-elections", "1000"], 254, &["--budget 10m is too short"]);
    refused(&["search", "--max-elections", "1000000000"], 254, &["more than the 1000"]);
    refused(&["search", "--recovery", "1e19"], 254, &["longer than 100 years"]);
    refused(&["search", "--workload", "set,sett"], 254, &["did you mean `set`?"]);
    refused(&["search", "--nemesis", "action"], 254, &["cannot have the fault `action`"]);
    refused(&["search", "--resume", "/nonexistent"], 254, &["--resume /nonexistent", "search.json"]);
    refused(&["search", "--accept", "Cargo.toml"], 254, &["--accept Cargo.toml: line"]);
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_correct_store_has_no_finding() {
    let system = single("serve(on_disk())");
    let said = valid_search(&system, "search --system system.toml --nemesis kill,power,pause --seed 1");
    assert!(said.contains("no finding in") && !said.contains("the checker processes judged no"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_says_if_no_trial_was_long_enough_to_judge_availability() {
    let system = single("serve(on_disk())").replace("system.toml", "'1s'", "'1m'");
    let options = "--workload set --nemesis kill --rate 50 --time-limit 3s --seed 1";
    let said = valid_search(&system, &format!("search --system system.toml {options}"));
    assert!(said.contains("the checker availability judged no trial"), "{said}");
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
    let said = valid_search(&system, &format!("{options} kill {go_on}"));
    assert!(said.contains(") under kill (accepted)") && said.contains("is too wide"), "{said}");
    assert!(state(system.folder())["trials"].as_u64() > before["trials"].as_u64());

    let said = system.file("fragile", "").run(&format!("{options} kill,pause {go_on} --fail-fast"), 1);
    assert!(said.contains("crash (SIGABRT") && said.contains("besides 1 accepted"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_accepted_line_does_not_hide_a_node_that_never_comes_back() {
    let system = single(
        "print('ERROR no metrics', flush=True)
if os.path.exists(DATA + '/lock'): time.sleep(1000)
open(DATA + '/lock', 'w')
serve(on_disk())",
    );
    let system =
        system.node("start_limit = '5s'").replace("system.toml", "[test]", "[logs]\nviolations = ['ERROR']\n[test]");
    let system = system.file("known.toml", "[[accepted]]\nkind = 'forbidden-line'\nline = 'ERROR no *'\nnemeses = []");
    let options =
        "--nemesis kill --workload register --time-limit 2s --recovery 500ms --jobs 1 --real --budget 5m --fail-fast";
    let said = system.run(&format!("search --system system.toml --accept known.toml {options}"), 3);
    assert!(said.contains("outage under kill") && said.contains("GATE FAILED 1 finding"), "{said}");
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn a_loss_between_two_file_operations_is_found_and_its_saved_test_waits_for_them() {
    // Now and then, the store replaces its log by a copy. It deletes the old one first.
    let system = single(
        "import itertools, shutil
log, answer, count = DATA + '/log', on_disk(), itertools.count(1)
def compacting(request):
    global answer
    if next(count) % 20 == 0:
        shutil.copy(log, DATA + '/copy'); os.unlink(log); os.rename(DATA + '/copy', log)
        answer = on_disk()
    return answer(request)
serve(compacting)",
    );
    // Seldom, a kill at a random time hits that moment first.
    let waits = |seed: &u32| {
        let options =
            format!("--workload set --nemesis kill --seed {seed}000 --out {seed} --real --budget 5m --jobs 3");
        system.run(&format!("search --system system.toml {options} --fail-fast"), 1);
        let saved = fs::read_to_string(system.folder().join(format!("{seed}/search/findings/1/test.toml")));
        let saved = saved.expect("a file");
        let waits = saved.contains("has deleted `log`") || saved.contains("is about to rename `log`");
        if !waits {
            retried("a kill at a random time has found the loss first");
        }
        waits
    };
    let seed = (1..=3).find(waits).expect("a saved test waits for the moment");
    system.run(&format!("test --schedule {seed}/search/findings/1/test.toml"), 1);
}
