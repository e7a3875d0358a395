//! Faults at single calls on a disk, and the search through all such calls.

use super::{ALL_FAULTS, PROVED_NOTHING, commands::machine, search::state, small_system::SmallSystem, stdout};
use serde_json::Value;
use std::fs;

const SEARCH: &str = "search --system system.toml --deterministic --seed 1 --jobs 1";

/// Returns a machine whose driver counts in two files. It replaces them in this order, and `index` must never be ahead.
fn counter(order: &str, notes: &str) -> SmallSystem {
    let driver = format!(
        "n=$(($(cat data) + 1))
for file in {order}; do echo $n >new && sync new && mv new $file && sync . || exit; done
echo $n >{notes}/done"
    );
    let check = format!(
        "test $(cat index) -le $(cat data) || {{ echo the index is ahead of the data; exit 1; }}
test ! -s {notes}/done || test $(cat data) -ge $(cat {notes}/done) || {{ echo a count is lost; exit 1; }}"
    );
    machine("", &[("first_a", "echo 0 >data; echo 0 >index"), ("serial_driver_a", &driver), ("eventually_a", &check)])
}

fn points(state: &Value) -> &[Value] {
    state["coverage"]["points"].as_array().expect("a list")
}

fn is_unchecked(state: &Value, words: &str) -> bool {
    state["gaps"].to_string().contains(words)
}

/// Continues a search until its stored state is complete enough, and returns the summary. The search has to stay valid. Each
/// build gives a seed other trials, so their number is not known.
fn search_without_finding(system: &SmallSystem, options: &str, is_enough: impl Fn(&Value) -> bool) -> String {
    let search = format!("{SEARCH} {options} --trials 6 --fail-fast");
    let mut said = system.run(&search, 0);
    while !is_enough(&state(system.folder())) {
        assert!(state(system.folder())["trials"].as_u64() < Some(100), "{said}");
        said = system.run(&format!("{search} --resume runs/search"), 0);
    }
    said
}

#[test]
#[ignore = "needs a sandbox"]
fn a_crash_between_two_renames_is_found_in_a_crash_state_and_its_run_replays() {
    let system = counter("index data", "$WHITEWATER_NOTES");
    let said = system.run(&format!("{SEARCH} --nemesis kill,power --trials 100 --fail-fast"), 1);
    assert!(said.contains("the index is ahead") && said.contains(" 1 fault;"), "{said}");
    assert!(said.contains("1 finding in 3 trials"), "one measures, one builds states, and one confirms: {said}");
    system.run("replay runs/search/findings/1/run", 1);

    let saved = "test --schedule runs/search/findings/1/test.toml --seed 7";
    assert!(said.contains("the saved test failed in"), "{said}");
    system.run(saved, 1);

    // The saved test passes after the repair, although its node was down until the checks.
    let system = system.replace("c/serial_driver_a", "index data", "data index");
    let said = system.run(saved, 0);
    assert!(said.contains("run 2 of at most") && said.contains("runs failed"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_saved_test_passes_if_its_fault_ends_the_first_driver_or_misses_its_call() {
    let check = "test -s count || { echo the count is empty; exit 1; }";
    let scripts = [("first_a", "echo 0 >count"), ("serial_driver_a", "echo 1 >count"), ("eventually_a", check)];
    let system = machine("", &scripts);
    system.run(&format!("{SEARCH} --nemesis kill --sources crash-states --trials 9 --fail-fast"), 1);
    let saved = "test --schedule runs/search/findings/1/test.toml";
    system.run(saved, 1);
    let system = system.replace("c/serial_driver_a", ">count", ">>count");
    assert!(system.run(saved, 0).contains("no driver succeeded"));
    let system = system.replace("c/serial_driver_a", ">>count", ">new; mv new count");
    assert!(system.run(saved, 0).contains("no fault of nemesis kill took effect"));
}

#[test]
#[ignore = "needs a sandbox"]
fn crashes_that_only_a_finally_command_would_check_prove_nothing() {
    let system = counter("index data", "$WHITEWATER_NOTES");
    fs::rename(system.folder().join("c/eventually_a"), system.folder().join("c/finally_a")).expect("a file");
    let said = system.run(&format!("{SEARCH} --nemesis kill --sources crash-states --trials 4"), 4);
    assert!(said.contains("no check followed any crash"), "{said}");
    assert!(points(&state(system.folder())).iter().all(|point| point["kills"] == 0), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_schedule_with_runs_ends_at_its_first_failure_and_keeps_that_run() {
    // About every third seed fails.
    let check = "case $WHITEWATER_SEED in *[123]) echo an unlucky seed; exit 1; esac";
    let system = machine("", &[("serial_driver_a", ""), ("eventually_a", check)]);
    let system = system.file("runs.toml", "version = 1\nfaults = []\nrepeat.runs = 60");
    for seed in 1..=3 {
        let options = format!("--deterministic --time-limit 200ms --seed {seed} --out {seed}");
        let said = system.run(&format!("test --system system.toml --schedule runs.toml {options}"), 1);
        assert!(said.contains("an unlucky seed"), "{said}");
        let kept = fs::read_dir(system.folder().join(seed.to_string())).expect("a folder");
        assert_eq!(kept.flatten().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).count(), 1);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_correct_store_is_tried_at_each_point_in_each_way() {
    let system = counter("data index", "$WHITEWATER_NOTES");
    let is_complete = |point: &Value| ["kills", "power_failures", "errors"].iter().all(|way| point[way] != 0);
    let has_rename = |state: &Value, file: &str| {
        let is_it = |it: &&Value| it["point"]["call"] == "rename" && it["point"]["file"] == file;
        points(state).iter().filter(is_it).any(is_complete)
    };
    let has_renames = |state: &Value| has_rename(state, "data") && has_rename(state, "index");
    let said =
        search_without_finding(&system, "--nemesis kill,power,disk --sources crash-states,crash-points", has_renames);
    assert!(said.contains(&format!("{} crash points: ", points(&state(system.folder())).len())), "{said}");
    assert!(!said.contains("a crash state had"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn an_ignored_error_is_found_although_the_next_write_would_repair_it() {
    let driver = "n=$(($(cat $WHITEWATER_NOTES/done) + 1)); echo $n 1<>data; echo $n >$WHITEWATER_NOTES/done";
    let check = "cmp -s data $WHITEWATER_NOTES/done || { echo a count is lost; exit 1; }";
    let first = "echo 0 | tee data >$WHITEWATER_NOTES/done";
    let system = machine("", &[("first_a", first), ("serial_driver_a", driver), ("eventually_a", check)]);
    let only_calls = "--nemesis disk --skip-faults full,slow-sync,fail-sync";
    let said = system.run(&format!("{SEARCH} {only_calls} --trials 100 --fail-fast"), 1);
    assert!(said.contains("a count is lost"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn an_ignored_short_write_is_found_although_few_appends_cross_a_block() {
    // The driver removes what a failed write has left, but takes any bytes for the whole record.
    let driver = r#"truncate -s /100 log; before=$(wc -c <log); printf %0100d 0 >>log
test $(wc -c <log) = $before || echo >>$WHITEWATER_NOTES/done"#;
    let check =
        "test $(wc -c <log) -ge $(($(wc -l <$WHITEWATER_NOTES/done) * 100)) || { echo a record is lost; exit 1; }";
    let first = "printf %03000d 0 >log; seq 30 >$WHITEWATER_NOTES/done";
    let system = machine("", &[("first_a", first), ("serial_driver_a", driver), ("eventually_a", check)]);
    let only_calls = "--nemesis disk --skip-faults full,slow-sync,fail-sync";
    let said = system.run(&format!("{SEARCH} {only_calls} --trials 100 --fail-fast"), 1);
    assert!(said.contains("a record is lost"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_check_that_keeps_its_notes_elsewhere_is_not_accused() {
    // A trial cannot restore these notes, so its crash states seem to have lost counts.
    let system = counter("data index", "/tmp");
    let remark = "a run with the same crash did not";
    let said = search_without_finding(&system, "--nemesis kill,power", |state| is_unchecked(state, remark));
    assert!(said.contains(remark), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_state_on_which_only_a_driver_fails_is_found_in_a_crash_state() {
    let driver = "test -s count || { echo the count is empty; exit 1; }; echo 1 >count";
    let system = machine("", &[("first_a", "echo 0 >count"), ("serial_driver_a", driver), ("eventually_a", "")]);
    let said = system.run(&format!("{SEARCH} --nemesis kill --trials 100 --fail-fast"), 1);
    assert!(said.contains("the count is empty"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn faults_hit_the_creation_of_a_store_only_if_its_file_allows_that() {
    let first = "test -e header || { : >header; echo 1 >>header; sync header; }";
    let check = "test $WHITEWATER_FIRST = unfinished || test -s header || { echo the header is empty; exit 1; }";
    let scripts = [("first_a", first), ("serial_driver_a", "echo x >>log; sync log"), ("eventually_a", check)];
    let system = machine("commands.faults_in_first = true", &scripts);
    let said = system.run(&format!("{SEARCH} --nemesis kill,power --trials 100 --fail-fast"), 1);
    assert!(said.contains("the header is empty"), "{said}");

    let system = machine("", &scripts);
    let is_tried = |point: &Value| point["kills"] != 0 || point["power_failures"] != 0;
    let is_enough = |state: &Value| !points(state).is_empty() && points(state).iter().all(is_tried);
    search_without_finding(&system, "--nemesis kill,power", is_enough);

    let first = "echo 1 >new && sync new && mv new header && sync .";
    let kill = r#"nemesis = "kill", nodes = ["n1"], when = "n1 is about to rename header", start = 0, duration = "1s""#;
    let scripts = [("first_a", first), ("serial_driver_a", "test -s header"), ("eventually_a", check)];
    let system = machine("commands.faults_in_first = true", &scripts).faults(&[kill]);
    system.test("--deterministic --schedule faults.toml --time-limit 3s", 0);
    let first = &system.results()["stats"]["operations"]["first_a"];
    assert_eq!((&first["info"], &first["ok"]), (&1.into(), &1.into()), "it runs again, and no driver runs before");
}

/// Runs a driver once that writes three times, syncs and renames. Returns the results of these calls. FUSE splits a write
/// that begins within a page, so only the second one ends within a page.
fn results_of_calls(fault: &str, duration: &str, world: &str) -> String {
    let driver = r#"#!/usr/bin/python3 -S
import errno, os, time
time.sleep(0.5)
log = os.open("log", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
write = lambda count: lambda: os.write(log, b"x" * count)
for call in write(8192), write(3000), write(5000), lambda: os.fsync(log), lambda: os.rename("log", "old"):
    try:
        result = call()
    except OSError as error:
        result = errno.errorcode[error.errno]
    with open(os.environ["WHITEWATER_NOTES"] + "/results", "a") as notes:
        print(result, file=notes)
"#;
    let fault = format!(r#"{fault}, nodes = ["n1"], start = 0, duration = "{duration}""#);
    let system = machine("", &[("singleton_driver_a", "")]).file("c/singleton_driver_a", driver).faults(&[&fault]);
    let options = format!("test --system system.toml --schedule faults.toml {ALL_FAULTS} {world}");
    let output = system.command(&options).output().expect("it starts");
    assert!(matches!(output.status.code(), Some(0 | PROVED_NOTHING)), "{}", stdout(&output));
    let results = fs::read_to_string(system.folder().join("runs/latest/commands/notes/results")).expect("the notes");
    Vec::from_iter(results.lines()).join(" ")
}

#[test]
#[ignore = "needs a sandbox, FUSE and Python"]
fn one_chosen_call_fails_and_the_program_goes_on() {
    let fail = r#"nemesis = "disk", kind = "fail-call""#;
    let full = r#"nemesis = "disk", kind = "full", refuses = "growth""#;
    for (fault, expected) in [
        (format!(r#"{fail}, call = "write", passing = 2, error = "io""#), "8192 EIO 5000 None None"),
        (format!(r#"{fail}, call = "write", passing = 1, error = "short""#), "4096 ENOSPC 5000 None None"),
        (format!(r#"{fail}, call = "sync", passing = 1, error = "no-space""#), "8192 3000 5000 ENOSPC None"),
        (format!(r#"{fail}, call = "rename", file = "old", passing = 1, error = "io""#), "8192 3000 5000 None EIO"),
        (r#"nemesis = "kill", before_write = "log 2 times""#.to_owned(), "8192"),
        (format!(r#"{full}, before_write = "log 3 times""#), "8192 3000 1096 None None"),
    ] {
        assert_eq!(results_of_calls(&fault, "5s", "--deterministic"), expected, "{fault}");
        // On a busy machine, a short fault may end before the driver has begun.
        let is_right = |duration| {
            let results = results_of_calls(&fault, duration, "");
            if results != expected {
                crate::notices::retried(&format!("a fault of {duration} gave {results}"));
            }
            results == expected
        };
        assert!(["1500ms", "10s", "1m"].into_iter().any(is_right), "{fault}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn one_trial_of_a_correct_server_has_crashes_at_several_points() {
    let system = super::search::single(
        "answer = on_disk()
def noting(request):
    with open(DATA + '/new', 'w') as file: file.write('x')
    os.rename(DATA + '/new', DATA + '/last')
    return answer(request)
serve(noting)",
    );
    let options = "--workload set --nemesis kill,power --sources crash-loops";
    let tried = |state: &Value| points(state).iter().filter(|it| it["kills"] != 0 || it["power_failures"] != 0).count();
    search_without_finding(&system, options, |state| tried(state) > 0);
    let state = state(system.folder());
    assert!(Some(tried(&state) as u64) > state["sources"]["crash-loops"]["trials"].as_u64(), "{:?}", points(&state));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_server_is_struck_between_two_file_operations_that_follow_each_other_at_once() {
    // Now and then, the store replaces its log by a copy. It deletes the old one first.
    let system = super::search::single(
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
    let search = format!("{SEARCH} --workload set --nemesis kill --trials 100 --fail-fast");
    system.run(&format!("{search} --sources crash-loops --out loops"), 1);
    // The context of a point would not survive a new build of the server.
    let saved = "loops/search/findings/1/test.toml";
    assert!(!fs::read_to_string(system.folder().join(saved)).unwrap().contains("at_point"));
    system.run(&format!("test --schedule {saved} --out loops"), 1);
    system.run(&format!("{search} --sources crash-points"), 1);
    let is_hit = |it: &Value| it["point"]["call"] == "rename" && it["point"]["file"] == "log" && it["kills"] == 1;
    let state = state(system.folder());
    assert!(points(&state).iter().any(is_hit), "{:?}", points(&state));
}

/// The store notes its format in its first start, and never changes that file again.
fn with_format(creation: &str) -> SmallSystem {
    super::search::single(&format!(
        "path = DATA + '/format'
if not os.path.exists(path):
    {creation}
assert open(path).read() == '1', 'the format is unknown'
serve(on_disk())"
    ))
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_server_is_struck_in_its_first_start() {
    let system = with_format("open(path, 'w').write('1')");
    let said = system
        .run(&format!("{SEARCH} --workload set --nemesis kill --sources crash-points --trials 100 --fail-fast"), 1);
    assert!(said.contains("the format is unknown"), "{said}");
    system.run("replay runs/search/findings/1/run", 1);
    let saved = fs::read_to_string(system.folder().join("runs/search/findings/1/test.toml")).expect("a file");
    assert!(saved.contains("faults_at_start = true") && !saved.contains("rounds"), "{saved}");
    system.run("test --schedule runs/search/findings/1/test.toml --seed 99", 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_says_so_if_it_cannot_strike_the_first_start() {
    let system = with_format("open(path, 'w').write('1')").node("setup = ['true']");
    let remark = "faults began after the first start of the nodes";
    let said = search_without_finding(&system, "--workload set --nemesis kill", |state| is_unchecked(state, remark));
    assert!(said.contains(remark), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_says_so_if_its_settings_rule_out_crash_points() {
    let system = counter("data index", "$WHITEWATER_NOTES");
    let remark = "the given settings ruled out crash points";
    let said = search_without_finding(&system, "--nemesis kill --time-limit 1s", |state| is_unchecked(state, remark));
    assert!(said.contains(remark) && said.contains("no crash points: the options fix"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_first_start_with_a_kill_in_it_may_outlast_a_fail_over_and_the_recovery() {
    let creation = "time.sleep(3); open(DATA + '/new', 'w').write('1'); os.rename(DATA + '/new', path)";
    let kill = r#"nemesis = "kill", nodes = ["n1"], before_write = "new", start = 0, duration = "10ms""#;
    let system = with_format(creation).faults(&[kill]);
    let options = "--faults-at-start --schedule faults.toml --deterministic --time-limit 9s --recovery 1s";
    system.test(options, 0);
    let kill = &system.results()["faults"][0];
    assert!(kill["started"].as_u64() > Some(3_000_000_000) && kill["evidence"]["effect"] == "installed", "{kill}");

    let said = system.node("setup = ['true']").test(options, 254);
    assert!(said.contains("--faults-at-start needs"), "{said}");
}

/// Returns a machine whose driver appends a line to a log, and treats an error of its sync in this way. Each line has a sector
/// of its own, so that no later write stores it.
fn logger(after_error: &str) -> SmallSystem {
    let driver = format!("printf '%511s\\n' line >>log; sync log || {after_error}; sync .");
    let check = "test $(grep -ac line log) = $(($(wc -c <log) / 512)) || { echo the log has a hole; exit 1; }";
    let error = r#"nemesis = "disk", kind = "fail-call", call = "sync", file = "log", passing = 2, error = "io""#;
    let error = format!(r#"{error}, nodes = ["n1"], start = 0, duration = "2s""#);
    let power = r#"nemesis = "power", kind = "whole", sync = 0, nodes = ["n1"], start = "2500ms", duration = "100ms""#;
    machine("", &[("serial_driver_a", &driver), ("eventually_a", check)]).faults(&[&error, power])
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_is_accused_for_its_own_failed_sync_and_not_for_that_of_an_earlier_one() {
    let test = "test --system system.toml --schedule faults.toml --deterministic --seed 1 --time-limit 3s";
    logger("sync log").run(test, 1);
    logger("exit").run(test, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_check_of_a_server_follows_a_crash_before_a_driver_can_overwrite_the_loss() {
    let server = "import os, socket
listener = socket.create_server(('', 99))
while True:
    with listener.accept()[0] as client:
        if value := client.recv(9):
            with open('value', 'wb', buffering=0) as file: file.write(value); os.fsync(file.fileno())
            client.send(b'ok')";
    let driver = "test \"$(echo 1 | busybox nc n1 99)\" = ok && touch $WHITEWATER_NOTES/saved; true";
    let check = "test -s value || test ! -e $WHITEWATER_NOTES/saved || { echo the value is lost; exit 1; }";
    let keys = "node.command = ['sh', '-c', 'program=$PWD/store.py; cd {data}; exec python3 -S $program']
        node.ready = 'tcp:99'\ntest.nodes = 1";
    let system = machine(keys, &[("serial_driver_a", driver), ("eventually_a", check)]);
    let options = "--deterministic --nemesis kill --sources crash-points --trials 12 --jobs 1 --seed 1 --fail-fast";
    let said = system.file("store.py", server).run(&format!("search --system system.toml {options}"), 1);
    assert!(said.contains("the value is lost"), "{said}");
}
