//! Files as the workload. Each rule of the verdict has a folder that fails it, and an unusual one that passes.

use super::{latest, small_system::SmallSystem};
use std::{fs, os::unix::fs::PermissionsExt};

/// Returns a machine without a server, with these shell scripts in the folder `c`.
pub fn machine(system: &str, scripts: &[(&str, &str)]) -> SmallSystem {
    let machine = SmallSystem::new("").file("system.toml", &format!("test.commands = 'c'\n{system}"));
    fs::create_dir(machine.folder().join("c")).expect("a folder");
    for (name, text) in scripts {
        let path = machine.folder().join("c").join(name);
        fs::write(&path, format!("#!/bin/sh\n{text}\n")).expect("a file");
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("a file");
    }
    machine
}

/// Runs a short test in a simulation, so that the load of the machine does not matter.
#[track_caller]
pub fn assert_says(system: &SmallSystem, options: &str, code: i32, parts: &[&str]) {
    let said = system.test(&format!("--deterministic --time-limit 5s --rate 10 {options}"), code);
    assert!(parts.iter().all(|part| said.contains(part)), "{said}");
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn the_output_for_one_machine_leads_with_the_message_and_names_no_cluster() {
    let system = machine("", &[("serial_driver_a", "echo x >>file"), ("eventually_a", "echo it is broken; exit 7")]);
    let said = system.test("--deterministic --time-limit 5s --rate 10 --nemesis kill --nemesis-interval 300ms", 1);
    assert!(said.contains("INVALID eventually_a failed: it is broken"), "{said}");
    assert!(said.contains("to explain it, run "), "{said}");
    let page = fs::read_to_string(latest(&system.folder().join("runs")).join("report.html")).expect("a report");
    assert!(page.contains(">eventually_a failed: it is broken</p>"));
    // The settings and the command that repeats the test name all options.
    let page = &page[page.find("<body>").expect("a body")..page.find("The settings").expect("the settings")];
    for text in [said.as_str(), page] {
        let text = text.replace("--network", "").to_lowercase();
        for word in ["leader", "failover", "switch", "network", "client", "availab", "cluster", "majority"] {
            assert!(!text.contains(word), "{word}: {text}");
        }
    }
}

#[test]
fn a_file_that_cannot_start_is_refused() {
    for (name, text, sentence) in [
        ("paralel_driver_b", "#!/bin/sh", "does not say when it runs"),
        ("anytime_b", "#!/bin/sh\r\n", "carriage return"),
        ("anytime_b", "\u{feff}#!/bin/sh", "byte order mark"),
        ("anytime_b", "#!/no/such", "/no/such does not exist"),
        ("first_b", "#!/bin/sh", "it has no file whose name begins with"),
    ] {
        assert_says(&machine("", &[(name, "")]).file(&format!("c/{name}"), text), "", 254, &[sentence]);
    }
    assert_says(&machine("", &[]).file("c/anytime_a", "\x7fELF"), "", 254, &["chmod +x"]);
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_command_that_a_fault_has_ended_is_no_violation() {
    let driver = "trap 'exit 3' TERM; test -e made && echo x >>file && sync file && sleep 0.2";
    let system = machine(
        "",
        &[("first_a", "touch made"), ("parallel_driver_a", driver), ("finally_a", "false"), ("eventually_a", "")],
    );
    for nemesis in ["kill", "power", "restart", "disk --skip-faults slow-sync"] {
        assert_says(&system, &format!("--nemesis {nemesis}"), 0, &["finally_a did not run, because"]);
    }
    system.file("c/finally_a", "#!/bin/sh").test("--nemesis kill,power --time-limit 6s", 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_command_that_fails_by_itself_is_a_violation_with_its_output() {
    for name in ["first_b", "serial_driver_b", "anytime_b", "finally_b", "eventually_b"] {
        let system = machine("", &[("parallel_driver_a", ""), (name, "echo it is broken; exit 7")]);
        assert_says(&system, "--nemesis none", 1, &[&format!("n1: {name} failed: exit status: 7"), "it is broken"]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn commands_that_never_end_give_no_valid_run() {
    let with = |scripts| machine("commands.timeout = '2s'", scripts);
    assert_says(
        &with(&[("parallel_driver_a", "sleep 999"), ("anytime_a", "")]),
        "--nemesis none",
        4,
        &["no driver succeeded"],
    );
    assert_says(
        &with(&[("parallel_driver_a", ""), ("anytime_a", "sleep 999")]),
        "--nemesis none",
        4,
        &["anytime_a never succeeded"],
    );
    assert_says(
        &with(&[("parallel_driver_a", ""), ("eventually_a", "sleep 999")]),
        "--nemesis none",
        3,
        &["did not end within 2s"],
    );
    assert_says(&with(&[("singleton_driver_a", "")]), "--nemesis kill", 4, &["no fault of nemesis kill took effect"]);
    assert_says(
        &with(&[("singleton_driver_a", "sleep 6"), ("finally_a", "")]),
        "--nemesis none",
        0,
        &["`finally_a` 1×"],
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn a_request_for_quiet_heals_the_faults_and_holds_back_the_next() {
    let server = "node = { command = ['sh', '-c', 'echo up; exec flock /tmp/up sleep 999'], ready = 'log:up' }";
    let driver = "down() { flock -n /tmp/up true; }\nsleep 1; down && $ANTITHESIS_STOP_FAULTS 2 && sleep 1.9 && ! down && sleep 1.5 && down";
    let kills = ["500ms", "2s", "4s"]
        .map(|start| format!("nemesis = 'kill', target = 'all', start = '{start}', duration = '9s'"));
    let system = machine(server, &[("singleton_driver_a", driver)]).faults(&kills.each_ref().map(String::as_str));
    assert_says(&system, "--schedule faults.toml", 0, &["2 of 3 faults took effect"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn commands_wait_for_the_end_of_the_set_up() {
    let server = r#"echo up; sleep 1; touch /tmp/set-up
        echo '{"antithesis_setup": {"status": "complete"}}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; sleep 999"#;
    let file = "node = { command = ['c/helper_server'], ready = 'log:up', host_names = ['db0'] }\n";
    let scripts = [("helper_server", server), ("parallel_driver_a", "test -e /tmp/set-up && getent hosts db0")];
    assert_says(&machine(file, &scripts), "--nemesis none", 254, &["write `setup_complete = true`"]);
    assert_says(&machine(&format!("{file}cluster.setup_complete = true"), &scripts), "--nemesis none", 0, &["VALID"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn sqlite_keeps_its_commits_only_if_it_syncs() {
    let system = SmallSystem::new("");
    system.run("init sqlite", 0);
    let test = "test --system sqlite.toml --deterministic --nemesis power --time-limit 4s --seed 1";
    system.run(test, 0);
    system.run(&format!("{test} --variant off"), 1);
    let junit = fs::read_to_string(latest(&system.folder().join("runs")).join("junit.xml")).expect("a file");
    assert!(junit.contains("failed: exit status"), "{junit}");
    assert!(system.run("explain latest --budget 0", 0).contains("cut the power"));
    assert!(system.run("replay latest", 1).contains("exact: the same fingerprint"));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_later_kill_does_not_excuse_a_command_that_has_killed_itself() {
    let system = machine("", &[("singleton_driver_a", "kill -9 $$")])
        .faults(&["nemesis = 'kill', target = 'all', start = '1s', duration = '1s'"]);
    assert_says(&system, "--schedule faults.toml", 1, &["failed: signal: 9"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_false_assertion_counts_after_the_removal_of_its_file_and_for_check() {
    let script = r#"cd $ANTITHESIS_OUTPUT_DIR
echo '{"antithesis_assert": {"assert_type": "always", "message": "m", "condition": false, "hit": true, "must_hit": true}}' >>sdk.jsonl
rm sdk.jsonl"#;
    let system = machine("", &[("singleton_driver_a", script)]);
    assert_says(&system, "--nemesis none", 1, &["found `m` false"]);
    system.run("check runs/latest", 1);
    system.test("--nemesis none --time-limit 1s", 1);
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_true_assertion_cannot_overwrite_a_false_one() {
    let script = r#"for holds in false true; do
  echo '{"antithesis_assert": {"message": "m", "condition": '$holds'}}' >$ANTITHESIS_OUTPUT_DIR/sdk.jsonl
done"#;
    let system = machine("", &[("singleton_driver_a", script)]);
    assert_says(&system, "--nemesis none", 1, &["found `m` false"]);
    system.test("--nemesis none --time-limit 1s", 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_simulation_hides_its_own_arguments_and_syncs_no_mere_path() {
    let sync = "python3 -c 'import os; os.fsync(os.open(\".\", os.O_PATH))' 2>&1 | grep 'Bad file'";
    let system = machine("", &[("singleton_driver_a", sync), ("finally_a", "! grep runs/ /proc/1/cmdline")]);
    assert_says(&system, "--nemesis none", 0, &["VALID"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_new_mode_changes_the_time_of_the_status_in_a_simulation() {
    let script = "at() { stat -c %.9Z a; }; : >a; old=$(at); [ $old = $(at) ] && chmod 700 a && [ $old != $(at) ]";
    assert_says(&machine("", &[("singleton_driver_a", script)]), "--nemesis none", 0, &[]);
}

#[test]
#[ignore = "needs a sandbox"]
fn assertions_in_another_file_make_the_verdict_unknown() {
    let writing = |text: &str| {
        let script = format!("cd $ANTITHESIS_OUTPUT_DIR; mkdir x; mkfifo pipe; echo '{text}' >x/sdk.jsonl");
        machine("", &[("singleton_driver_a", &script)])
    };
    assert_says(&writing(r#"{"antithesis_assert": {}}"#), "--nemesis none", 2, &["x/sdk.jsonl"]);
    assert_says(&writing("a log"), "--nemesis none", 0, &[]);
}

#[test]
#[ignore = "needs a sandbox"]
fn the_long_lines_of_two_shells_do_not_mix_in_a_simulation() {
    let line = r#"{\"antithesis_assert\": {\"message\": \"m\", \"condition\": true, \"details\": \"%020000d\"}}\n"#;
    let writer = format!("bash -c 'for i in {{1..50}}; do printf \"{line}\" >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; done'");
    let system = machine("", &[("singleton_driver_a", &format!("{writer} & {writer}; wait"))]);
    assert_says(&system, "--nemesis none", 0, &["1 of 1 were reached"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_file_that_the_simulator_lacks_accuses_no_program() {
    for (script, code, sentence) in [
        ("grep pgfault /proc/vmstat", 0, "VALID"),
        ("cat /proc/devices || exit 1", 255, "/proc/devices, which the simulator lacks"),
        ("exec cat /proc/devices 2>/dev/null", 255, "/proc/devices, which the simulator lacks"),
        ("cat /proc/devices 2>/dev/null; exit 1", 1, "the simulator lacks /proc/devices"),
        ("exec cat /proc/nothing", 1, "INVALID"),
    ] {
        assert_says(&machine("", &[("singleton_driver_a", script)]), "--nemesis none", code, &[sentence]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn the_run_waits_a_moment_for_the_child_of_its_last_command() {
    let line = r#"{"antithesis_assert": {"message": "m", "condition": false}}"#;
    for (seconds, code, sentence) in [(1, 1, "found `m` false"), (99, 0, "left a process running")] {
        let script = format!("(sleep {seconds}; echo '{line}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl) &");
        let system = machine("", &[("singleton_driver_a", ""), ("eventually_a", &script)]);
        assert_says(&system, "--nemesis none", code, &[sentence]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn shrink_keeps_the_message_with_which_a_command_has_failed() {
    let check = "[ $(wc -l <rows) -gt 15 ] && echo wrong sum || echo too few rows; exit 1";
    let system = machine("", &[("serial_driver_a", "echo >>rows"), ("eventually_a", check)]);
    assert_says(&system, "--nemesis none", 1, &["wrong sum"]);
    system.run("shrink latest --out small", 1);
    let folder =
        fs::read_dir(system.folder().join("small")).expect("a folder").next().expect("a result").expect("a name");
    let results = super::results(&folder.path().join("run")).to_string();
    assert!(results.contains("wrong sum") && !results.contains("too few rows"), "{results}");
}

#[test]
#[ignore = "needs a sandbox and FUSE"]
fn a_lock_in_run_survives_a_kill_but_no_power_failure() {
    let driver =
        "set -e; mkdir /run/a-lock /run/lock/a-lock; echo x >>f; sync f; sleep 0.1; rmdir /run/a-lock /run/lock/a-lock";
    let system = machine("", &[("serial_driver_a", driver)]);
    assert_says(&system, "--nemesis power", 0, &[]);
    assert_says(&system, "--nemesis kill", 1, &["File exists"]);
    system.test("--nemesis power --time-limit 6s", 0);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_power_failure_has_not_begun_while_it_waits_for_a_sync() {
    let schedule = "version = 1\n[[faults]]\nnemesis = 'power'\nkind = 'whole'\nnodes = ['n1']\nstart = '1s'\nduration = '2s'\nsync = 20";
    let driver = "test -e $WHITEWATER_NOTES/done && exit; touch f $WHITEWATER_NOTES/done; sleep 1.5; false";
    let system = machine("", &[("serial_driver_a", driver)]).file("s.toml", schedule);
    assert_says(&system, "--schedule s.toml", 1, &["No fault had begun"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_failure_after_a_power_failure_is_known_by_its_own_output() {
    let driver = "mkdir $WHITEWATER_NOTES/lock || { echo the lock is stale; exit 1; }; echo x >>f; sync f; sleep 0.3; rmdir $WHITEWATER_NOTES/lock";
    let system = machine("", &[("serial_driver_a", driver)]);
    system.run("search --system system.toml --deterministic --nemesis power --rate 10 --seed 1 --fail-fast", 1);
    let entries = fs::read_to_string(system.folder().join("runs/search/findings.toml")).expect("a file");
    assert!(!entries.contains("The disks lost") && entries.contains("lock"), "{entries}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_kill_does_not_count_if_the_power_fails_with_it() {
    let system = machine("", &[("parallel_driver_a", "echo x >>f; sleep 0.5")]).faults(&[
        "nemesis = 'power', kind = 'whole', target = 'all', sync = 20, start = '1s', duration = '2s'",
        "nemesis = 'kill', target = 'all', start = '1500ms', duration = '1s'",
    ]);
    assert_says(&system, "--schedule faults.toml", 4, &["no fault of nemesis kill took effect"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn an_accepted_failure_does_not_hide_what_the_other_commands_left_untested() {
    let search = |scripts, code, parts: &[&str]| {
        let system = machine("commands.timeout = '1s'", scripts);
        let search = "search --system system.toml --deterministic --nemesis none --rate 10 --time-limit 3s --seed 1";
        system.run(&format!("{search} --fail-fast --out first"), 1);
        let said = system.run(&format!("{search} --accept first/search/findings.toml --jobs 1 --trials 4"), code);
        assert!(parts.iter().all(|part| said.contains(part)), "{said}");
    };
    search(&[("parallel_driver_a", "false"), ("anytime_a", "")], 4, &["no driver succeeded"]);
    let parts = ["none of the commands that check", "anytime_a never succeeded", "anytime_b never succeeded: it"];
    search(&[("parallel_driver_a", ""), ("anytime_a", "false"), ("anytime_b", "sleep 999")], 4, &parts);
    search(&[("parallel_driver_a", ""), ("anytime_a", "false"), ("anytime_b", "")], 0, &["anytime_a never succeeded"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn forbidden_lines_are_not_judged_on_a_machine_without_a_server() {
    let system = machine("logs.violations = ['corrupt']", &[("serial_driver_a", "echo corrupt")]);
    assert_says(
        &system,
        "--nemesis none",
        4,
        &["the check `logs` was asked for", "the output of commands is not searched"],
    );
}
