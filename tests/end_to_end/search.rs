//! `whitewater search`.

use super::{
    bad_input::refused, endings::signal, notices::retried, small_system::SmallSystem, stderr, stdout, whitewater,
};
use nix::sys::signal::Signal;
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

pub const REPEATABLE: &str = "--deterministic --seed 1 --jobs 1";

/// Returns the lines of the trials that have run to their end.
fn log(folder: &Path) -> Vec<String> {
    let text = fs::read_to_string(folder.join("search/trials.jsonl")).unwrap_or_default();
    text.lines().filter(|line| !line.contains(r#""exit_code":130"#)).map(str::to_owned).collect()
}

#[test]
#[ignore = "needs a sandbox"]
fn a_seed_fixes_the_trials_and_a_resumed_search_continues_them() {
    let system = SmallSystem::new("");
    let search = format!(
        "search --black-box --workload set --nemesis kill,partition,power,burst --nodes 3 --rate 30 {REPEATABLE}"
    );
    let day = "2031-05-06";
    system.run(&format!("{search} --trials 16 --out whole --start-time {day}"), 0);
    let whole = log(&system.folder().join("whole"));
    assert_eq!(whole.len(), 16);

    let parts = system.folder().join("runs");
    system.run(&format!("{search} --trials 5 --start-time {day}"), 0);
    // The search now looks like one that began on the day before that date, without the option.
    let file = parts.join("search/search.json");
    let mut state: Value = serde_json::from_slice(&fs::read(&file).expect("a file")).expect("JSON");
    assert!(state["usual_start"].is_string());
    state["usual_start"] = day.into();
    fs::write(file, state.to_string()).expect("written");
    let search = format!("{search} --resume runs/search");
    let mut endless = system.command(&format!("{search} --trials 9999")).spawn().expect("it starts");
    while log(&parts).len() < 9 {
        assert!(endless.try_wait().expect("a process").is_none());
        sleep(Duration::from_millis(50));
    }
    signal(&endless, Signal::SIGINT);
    assert_eq!(endless.wait().expect("it ends").code(), Some(130));
    system.run(&format!("{search} --trials 7"), 0);
    assert_eq!(log(&parts)[..16], whole);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_action_has_an_early_try_and_the_verdict_names_one_that_never_succeeds() {
    let actions = "[actions]\ncompact = ['true']\nrepair = ['false']\n[client]";
    let system = single("serve(on_disk())").replace("system.toml", "[client]", actions);
    let said = system.run(&format!("search --system system.toml --nemesis kill,action {REPEATABLE} --trials 5"), 0);
    assert!(said.contains("the action repair was not tested") && !said.contains("action compact"), "{said}");
    assert!(
        system.run(&format!("search --system system.toml {REPEATABLE} --sources scenarios"), 254).contains("no trial")
    );
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_interrupted_action_runs_again_and_the_node_restarts_from_its_result() {
    // The second run takes what the first one has left for a complete copy.
    let server = r#"
store = on_disk()
def answer(request):
    if request["type"] != "compact":
        return store(request)
    if os.path.exists(DATA + "/new"):
        os.rename(DATA + "/new", DATA + "/log")
    with open(DATA + "/new", "w") as new:
        time.sleep(0.1)
        os.fsync(new)
    os.remove(DATA + "/new")
serve(answer)"#;
    let actions = "[actions]\ncompact = ['python3', '-S', 'compact.py', '{name}', '{data}', '{host}']\n[client]";
    let system = single(server)
        .replace("system.toml", "[client]", actions)
        .file("compact.py", "from store import *\nsys.exit(ask(HOSTS[0], {'type': 'compact'}))");
    let options = "--nemesis kill,action --sources maintenance --trials 20 --fail-fast";
    let said = system.run(&format!("search --system system.toml {REPEATABLE} {options}"), 1);
    assert!(said.contains("wrong answers"), "{said}");
}

#[test]
fn the_findings_of_two_machines_are_merged_and_saved_as_a_test_that_shows_them_again() {
    let folder = crate::folder_in_memory();
    let run = |words: &str, code: i32| {
        let output = whitewater()
            .current_dir(folder.path())
            .args(crate::with_details(words))
            .output()
            .expect("the program starts");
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
    refused(&["search", "--trials", "0"], 254, &["--trials"]);
    refused(&["search", "--sources", "randon"], 254, &["random"]);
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
    let said =
        system.run(&format!("search --system system.toml --nemesis kill,power,pause {REPEATABLE} --trials 10"), 0);
    assert!(said.contains("no finding in") && !said.contains("the checker processes judged no"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_says_if_no_trial_was_long_enough_to_judge_availability() {
    let system = single("serve(on_disk())").replace("system.toml", "'1s'", "'1m'");
    let options = "--workload set --nemesis kill --rate 50 --time-limit 3s --trials 4";
    let said = system.run(&format!("search --system system.toml {REPEATABLE} {options}"), 0);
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
    let said = system.run(&format!("{options} kill {go_on} --deterministic --jobs 1 --trials 5"), 0);
    assert!(said.contains(") under kill") && said.contains(" (accepted)") && said.contains("is too wide"), "{said}");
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
    assert!(said.contains("did not come back") && said.contains("GATE FAILED 1 finding"), "{said}");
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
