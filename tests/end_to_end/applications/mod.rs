//! Applications on a database: faults at messages and on the links of scripts, dependencies, supervisors and hangs.

mod answers;
mod kafka;
mod stories;
mod suites;

use super::{commands::machine, latest, small_system::SmallSystem};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use std::{fs, process::Stdio, thread, time::Duration};

const DATABASE: &str = r#"
test.nodes = 1
node = { role = "database", dependency = true, command = ["python3", "-S", "database.py", "{data}"], ready = "tcp:7000" }
"#;
const WORKER: &str = r#"roles.worker = { supervised = true, command = ["bash", "worker.sh"], ready = "log:up" }"#;
/// `ask` leaves its answer in `REPLY`.
const FUNCTIONS: &str = r#"
connect() { exec 3<>/dev/tcp/n1/7000; }
ask() { echo "$*" >&3 && read -r <&3; }
"#;
const TWO_STEPS: &str = "connect; echo up; while ask TAKE job && ask DONE job; do sleep 0.2; done; exit 1";
const OPTIONS: &str = "--schedule faults.toml --time-limit 3s --concurrency 1 --rate 5";

fn application(more: &str, scripts: &[(&str, &str)], worker: &str) -> SmallSystem {
    let bash = |text| format!("#!/bin/bash{FUNCTIONS}{text}\n");
    let system = machine(&format!("{DATABASE}{more}"), scripts).file("database.py", include_str!("database.py"));
    let system = system.file("worker.sh", &bash(worker));
    scripts.iter().fold(system, |system, (name, text)| system.file(&format!("c/{name}"), &bash(text)))
}

fn with_driver(text: &str) -> SmallSystem {
    application("commands.timeout = '30s'", &[("serial_driver_a", text)], "")
}

fn with_worker(text: &str) -> SmallSystem {
    application(WORKER, &[("serial_driver_a", "sleep 0.2")], text)
}

fn at_message(fault: &str, message: &str) -> String {
    format!("{fault}, at_message = '{message}', start = '1s', duration = '1s'")
}

fn count(system: &SmallSystem, node: &str, line: &str) -> usize {
    let path = latest(&system.folder().join("runs")).join(format!("nodes/{node}/stdout"));
    fs::read_to_string(path).expect("output").lines().filter(|it| *it == line).count()
}

#[track_caller]
fn assert_has(said: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(said.contains(part), "no `{part}` in: {said}"));
}

const LOST: &str = "nemesis = 'message', kind = 'lost'";
const POWER: &str = "nemesis = 'power', kind = 'whole', nodes = ['n1'], start = '1100ms', duration = '200ms'";
const RETRY: &str = r#"connect; ask ADD $WHITEWATER_SEED || { connect; ask ADD $WHITEWATER_SEED; } || exit 0
[ $REPLY = 1 ] || { echo "$WHITEWATER_SEED was added $REPLY times"; exit 1; }"#;

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_lost_answer_leaves_its_request_executed_and_a_lost_request_does_not() {
    let system = with_driver(RETRY).faults(&[&at_message(LOST, "clients sends `ADD`")]);
    system.simulate(OPTIONS, 0);
    assert_eq!(count(&system, "n1", "reset"), 1);
    let system = system.faults(&[&at_message(LOST, "database answers `ADD` to clients")]);
    assert_has(&system.simulate(OPTIONS, 1), &["was added 2 times"]);
    assert_has(
        &system.run("explain", 0),
        &["as n1 answers `ADD` to clients", "n1 sent `1` to a client, which did not read it", "and got `2`"],
    );
    assert_has(&system.test(OPTIONS, 254), &["needs --deterministic"]);
    system.faults(&[&at_message(LOST, "clients sends `OTHER`")]).simulate(OPTIONS, 4);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_fault_at_the_failed_process_is_tried_first() {
    let later = at_message(LOST, "n1 answers `ADD`").replace("start = '1s'", "start = '2s'");
    let system = with_driver(RETRY).faults(&[&at_message(LOST, "clients sends `ADD`"), &later]);
    system.simulate(OPTIONS, 1);
    let said = system.run("explain --budget 20m", 0);
    assert_has(
        &said,
        &["a replay with only the faults that hit what failed", "faults message lost, as n1 answers `ADD`"],
    );
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_finds_the_repeated_request_and_counts_its_messages() {
    let said = with_driver(RETRY)
        .run("search --system system.toml --deterministic --jobs 1 --trials 4 --seed 1 --fail-fast", 1);
    assert_has(&said, &["under message", "2 kinds of messages", "2 with a broken connection"]);
    assert!(!said.contains("crash point"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_search_tries_messages_before_it_repeats_a_plain_fault_without_effect() {
    // No partition can have an effect on a worker that has no connection.
    let scripts = [("serial_driver_a", "connect && ask TAKE job; true"), ("eventually_a", "connect && ask TAKE job")];
    let system = application(WORKER, &scripts, "echo up; sleep 1000");
    system.run("search --system system.toml --deterministic --jobs 1 --trials 6 --seed 1", 4);
    let trials = fs::read_to_string(system.folder().join("runs/search/trials.jsonl")).expect("the trials");
    let trials = trials.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    let mut sources = Vec::from_iter(trials.map(|trial| trial["source"].as_str().expect("a source").to_owned()));
    sources.dedup();
    assert_eq!(sources, ["calibration", "plain-faults", "messages", "plain-faults"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_plain_fault_of_one_variant_does_not_count_for_another() {
    let variants = "variants = { one.name = '1', two.name = '2' }";
    let system = application(variants, &[("serial_driver_a", "sleep 0.2")], "");
    let options = "--deterministic --jobs 1 --trials 2 --seed 1 --nemesis kill";
    let output = system.command(&format!("search --system system.toml {options}")).output().expect("it starts");
    let said = Vec::from_iter(crate::stdout(&output).split_whitespace()).join(" ");
    assert_has(&said, &["1 of 2 plain faults", "not tested: kill database, in the variant"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_resumed_search_confirms_the_crash_state_that_failed_before_its_interruption() {
    let scripts = [
        ("first_a", "echo 1 >counter; sync counter ."),
        ("serial_driver_a", "echo 2 >counter; sync counter"),
        ("eventually_a", "[ -s counter ] || { echo the counter is empty; exit 1; }"),
    ];
    let system = machine("", &scripts);
    let search = "search --system system.toml --deterministic --jobs 1 --trials 3 --seed 1 --sources crash-states";
    let mut first = system.command(search).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
    let trials = system.folder().join("runs/search/trials.jsonl");
    while !fs::read_to_string(&trials).is_ok_and(|text| text.contains(r#""exit_code":1,"#)) {
        assert!(first.try_wait().expect("its state").is_none(), "no crash state has failed");
        thread::sleep(Duration::from_millis(2));
    }
    kill(Pid::from_raw(first.id().cast_signed()), Signal::SIGINT).expect("it has not been waited for");
    first.wait().expect("it ends");
    let said = system.run(&format!("{search} --resume runs/search"), 1);
    assert!(said.contains("the counter is empty") && !said.contains("checkpoint.json"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_late_message_keeps_its_place_in_the_connection() {
    let driver = r#"connect; for n in 1 2 3; do echo ADD $WHITEWATER_SEED >&3; sleep 0.01; done
for n in 1 2 3; do read -rt 0.5 <&3 || { echo LATE >/dev/tcp/n1/7000; read -r <&3; }; [ $REPLY = $n ] || exit 1; done"#;
    let system = with_driver(driver).faults(&[&at_message("nemesis = 'message', kind = 'late'", "n1 answers `ADD`")]);
    system.simulate(OPTIONS, 0);
    assert_eq!(count(&system, "n1", "LATE"), 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_sender_dies_after_its_message_and_before_its_next_step() {
    let worker = "connect; echo up; while echo TAKE >&3; do echo taken; read -r <&3; sleep 0.7; done";
    let system = with_worker(worker).faults(&[&at_message("nemesis = 'kill'", "worker sends `TAKE`")]);
    system.simulate(OPTIONS, 0);
    assert_eq!(count(&system, "n1", "TAKE"), count(&system, "n2", "taken") + 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn faults_of_links_reach_scripts() {
    let mut system = with_driver("connect; sleep 0.3; echo ADD >&3; read -rt 0.1 <&3");
    let late = "nemesis = 'delay', links = [{ from = 'n1', to = 'clients' }], delay = '200ms', jitter = 0";
    for fault in [late, "nemesis = 'reset', shape = 'one', every = '100ms'"] {
        system = system.faults(&[&format!("{fault}, start = '1s', duration = '1s'")]);
        system.simulate(OPTIONS, 1);
    }
    system.simulate("--nemesis duplicate --time-limit 9s --rate 5", 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_supervisor_excuses_an_exit_but_no_bad_access_and_doctor_suggests_it() {
    let system = with_worker(TWO_STEPS).faults(&[&at_message(LOST, "worker sends `DONE`")]);
    assert_has(&system.simulate(OPTIONS, 0), &["the rule `supervised` excused 1"]);
    assert_eq!(count(&system, "n2", "up"), 2);
    let system = system.replace("worker.sh", "exit 1", "kill -SEGV $$");
    system.simulate(OPTIONS, 1);
    let system =
        system.replace("worker.sh", "kill -SEGV $$", "exit 1").replace("system.toml", "supervised = true,", "");
    system.simulate(OPTIONS, 1);
    assert_has(&system.run("doctor --system system.toml", 0), &["role worker: it exits without database"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn doctor_suggests_dependencies_but_leaves_one_role_to_test() {
    let server = "command = ['sh', '-c', 'exec sleep 999', '{data}'], ready = 'running'";
    let roles = format!("test.nodes = 1\nnode = {{ role = 'store', {server} }}\nroles.proxy = {{ {server} }}");
    let system = machine(&roles, &[("serial_driver_a", "true")]);
    let doctor = "doctor --system system.toml";
    assert_has(&system.run(doctor, 0), &["role store: if you only use", "role proxy: if you only use"]);
    let said = system.replace("system.toml", "roles.proxy = {", "roles.proxy = { dependency = true,").run(doctor, 0);
    assert!(!said.contains("if you only use"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_supervised_worker_may_end_at_any_time_but_fail_only_after_a_fault() {
    let calm = "--nemesis none --time-limit 3s --rate 5";
    with_worker("echo up; sleep 0.3").simulate(calm, 0);
    with_worker("mkdir /tmp/early && exit 1; echo up; exec sleep 99").simulate(calm, 0);
    assert_has(&with_worker("echo up; sleep 2.5; exit 1").simulate(calm, 1), &["no fault or request to stop"]);
    let slowly =
        |worker| application(WORKER, &[("serial_driver_a", ""), ("eventually_a", "sleep 55")], worker).faults(&[POWER]);
    slowly("echo up; sleep 12; exit 1").simulate(OPTIONS, 1);
    assert_has(&slowly("echo up; sleep 45; exit 1").simulate(OPTIONS, 1), &["also fails without faults"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn no_fault_is_blamed_for_a_failure_that_a_control_run_shows() {
    let scripts = [("serial_driver_a", ""), ("eventually_a", "sleep 55")];
    let system = application(WORKER, &scripts, "echo up; sleep 45; exit 1").faults(&[POWER]);
    system.simulate(OPTIONS, 1);
    let said = system.run("explain", 0);
    assert_has(&said, &["This explains that run, in the folder `without-faults`"]);
    assert!(!said.contains("power"), "{said}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn doctor_suggests_a_dependency_and_bears_a_long_driver() {
    let server = "node = { command = ['python3', '-m', 'http.server'], ready = 'tcp:8000' }\ntest.nodes = 1";
    let said = machine(server, &[("serial_driver_a", "sleep 3")]).run("doctor --system system.toml", 0);
    assert_has(&said, &["`dependency = true`", "ok deterministic"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn doctor_names_a_driver_that_spends_most_of_its_time_before_its_first_connection() {
    let server = "node = { command = ['python3', '-m', 'http.server'], ready = 'tcp:8000' }\ntest.nodes = 1";
    let doctor = |driver| machine(server, &[("serial_driver_a", driver)]).run("doctor --system system.toml", 0);
    assert_has(
        &doctor("bash -c 'sleep 5; exec 3</dev/tcp/n1/8000; sleep 0.5'"),
        &["serial_driver_a needs", "first connection"],
    );
    assert!(!doctor("bash -c 'exec 3</dev/tcp/n1/8000; sleep 5'").contains("first connection"));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_dependency_keeps_its_files_and_a_worker_is_left_waiting() {
    let scripts =
        [("singleton_driver_a", "connect; ask ADD"), ("eventually_a", "connect; ask COUNT ADD; [ $REPLY = 1 ]")];
    let worker = "until connect; do sleep 0.1; done; echo up; ask WAIT; read -r <&3";
    let system = application(WORKER, &scripts, worker).faults(&[POWER]);
    let said = system.simulate(OPTIONS, 0);
    assert_has(&said, &["database is a dependency, so it kept its unsynced data"]);
    assert!(!said.contains("had synced everything"), "{said}");
    let system = system.replace("system.toml", "dependency = true,", "");
    system.simulate(OPTIONS, 1);
    assert_has(
        &system.run("explain", 0),
        &["`bash` on n2 (worker) had waited in read", "which that side no longer had"],
    );
    assert_has(&with_driver("").simulate("--nemesis disk", 254), &["each role is a dependency"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_dependency_keeps_what_it_writes_while_its_power_fails() {
    let add = "trap '' PIPE; connect; while ask ADD; do echo $REPLY > $WHITEWATER_NOTES/count; sleep 0.005; done";
    let check = "connect; ask COUNT ADD; [ $REPLY -ge $(cat $WHITEWATER_NOTES/count) ]";
    application("", &[("singleton_driver_a", add), ("eventually_a", check)], "").faults(&[POWER]).simulate(OPTIONS, 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn faults_begin_although_commands_are_due_faster_than_they_can_start() {
    let server = "node = { command = ['sleep', '999'], ready = 'running' }\ntest.nodes = 1";
    let options = "--schedule faults.toml --time-limit 2m --end-after-faults 1s --rate 100000";
    let system = machine(server, &[("parallel_driver_a", "true")]);
    let system = system.faults(&["nemesis = 'kill', nodes = ['n1'], start = '1s', duration = '200ms'"]);
    system.test(options, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_role_limits_upgrades_and_is_cut_off_from_its_dependency() {
    let system = with_worker(TWO_STEPS).replace("system.toml", "supervised", "count = 2, supervised");
    system.simulate("--nemesis partition --role worker --time-limit 9s --rate 5", 0);
    let system = system.file("new.sh", "echo up; exec sleep 99");
    system.simulate("--nemesis upgrade --role worker --upgrade-to worker.sh=./new.sh --time-limit 9s --rate 5", 0);
    assert_eq!(system.results()["faults"][0]["nodes"], serde_json::json!(["n2", "n3"]));
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_hang_counts_only_if_the_driver_ends_without_faults() {
    let fault = at_message(LOST, "n1 answers `ADD`");
    let system = with_driver("trap '' PIPE; connect; until ask ADD; do sleep 1; done").faults(&[&fault]);
    assert_has(&system.simulate(OPTIONS, 3), &["serial_driver_a hangs after the faults"]);
    let endless = with_driver("connect; while ask ADD; do sleep 0.5; done").faults(&[&fault]);
    assert_has(&endless.simulate(OPTIONS, 0), &["serial_driver_a was stopped"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_reused_client_shows_the_state_that_an_error_has_left() {
    let client = r#"import json, sys
for number, line in enumerate(sys.stdin):
    ask = json.loads(line)["body"]
    answer = {"type": ask["type"] + "_ok", "echo": ask.get("echo") if number < 5 else "stale"}
    answer = {"type": "error", "code": 13} if number == 5 else answer
    print(json.dumps({"body": {**answer, "in_reply_to": ask["msg_id"]}}), flush=True)"#;
    let file = format!("{DATABASE}client = {{ command = ['python3', '-S', 'client.py'], operations = ['echo'] }}");
    let system = with_driver("").file("system.toml", &file).file("client.py", client);
    let options = "--workload echo --nemesis none --time-limit 2s --rate 10 --concurrency 1";
    system.simulate(options, 0);
    system.replace("system.toml", "operations", "reuse = true, operations").simulate(options, 1);
}
