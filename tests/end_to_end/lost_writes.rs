//! Tests that `explain` names the file operations behind a violation after a kill, a power failure or a disk error.

use super::{commands::machine, latest, small_system::SmallSystem};
use serde_json::Value;
use std::{fs, process::Command};

const POWER: &str = r#"nemesis = "power", kind = "whole", nodes = ["n1"], sync = 0, start = "1s", duration = "100ms""#;
const OPTIONS: &str = "--schedule faults.toml --time-limit 2s";
/// Writes three files without a sync. A note outside of the disk tells the check whether that has happened.
const DRIVER: &str = r#"test -e "$WHITEWATER_NOTES/done" || { echo a >before; echo b >ledger; echo c >after; }
touch "$WHITEWATER_NOTES/done"; sleep 0.1"#;

fn failed(driver: &str, check: &str, fault: &str) -> SmallSystem {
    let system = machine("", &[("serial_driver_a", driver), ("eventually_a", check)]).faults(&[fault]);
    system.test(&format!("--deterministic {OPTIONS}"), 1);
    system
}

fn explained(system: &SmallSystem) -> Value {
    let output = system.command("explain latest --format json --budget 1h").output().expect("the program starts");
    serde_json::from_slice(&output.stdout).expect("JSON")
}

#[track_caller]
fn assert_has(said: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(said.contains(part), "no `{part}` in: {said}"));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_that_a_power_failure_has_lost_is_a_violation_and_another_missing_one_is_a_mistake() {
    // The content is synced, so that only the name can be lost. A part of a program would crash instead.
    let driver = r#"test -e "$WHITEWATER_NOTES/done" || { cp /bin/true new; sync new; mv new tool; }
        touch "$WHITEWATER_NOTES/done"; sleep 0.1"#;
    let system = failed(driver, r#"test ! -e "$WHITEWATER_NOTES/done" || PATH=$PWD tool"#, POWER);
    let search =
        "search --system system.toml --deterministic --jobs 1 --nemesis power --fail-fast --seed 1 --trials 100";
    assert_has(&system.run(search, 1), &["failed command (eventually_a", "not found"]);
    let said = system.replace("c/eventually_a", " tool", " other").test(&format!("--deterministic {OPTIONS}"), 254);
    assert_has(&said, &["cannot start", "other: not found"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn replays_find_the_lost_file_that_a_check_needs() {
    let system = failed(DRIVER, "test -s ledger || { echo the ledger is empty; exit 1; }", POWER);
    let recorded = system.run("explain latest --budget 0", 0);
    assert_has(
        &recorded,
        &["output the ledger is empty", "2 bytes of ledger", "[lost] write of 2 bytes at offset 0 to after"],
    );
    assert!(!recorded.contains("the cause"), "{recorded}");

    system.run("explain latest --budget 1h", 0);
    let cause = &explained(&system)["crash"]["replays"]["cause"];
    assert_eq!(cause.as_array().map(Vec::len), Some(1), "{cause}");
    let again = system.run("explain latest", 0);
    assert_has(&again, &["[LOST, the cause] write of 2 bytes at offset 0 to ledger", "[acknowledged] serial_driver_a"]);
    assert!(!again.contains("replaying"), "{again}");
    let page = fs::read_to_string(latest(&system.folder().join("runs")).join("report.html")).expect("a report");
    assert_has(&page, &["n1 lost the write of 2 bytes at offset 0 to ledger", r#"<g class="lost cause">"#]);
    assert_has(&page, &[r#"<td class="fact">n1: [LOST, the cause] write of 2 bytes at offset 0 to ledger"#]);
    assert_has(&recorded, &["unknown What replays would show"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn the_id_of_a_failure_is_followed_through_files_to_the_loss_of_its_own_write() {
    let driver = DRIVER.replace("echo b", "echo job-1").replace("echo c", "echo job-17");
    let check = "for id in job-1 job-17; do grep -qsx $id ledger after || { echo $id was lost; exit 1; }; done";
    let said = failed(&driver, check, POWER).briefly("explain latest --budget 1h", 0);
    let said = Vec::from_iter(said.split_whitespace()).join(" ");
    assert_has(
        &said,
        &["What happened to `job-1`", "n1 wrote it to ledger", "n1 lost the write of 6 bytes at offset 0 to ledger"],
    );
    assert!(!said.contains("wrote it to after") && !said.contains("similar case"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_write_that_a_later_one_has_overwritten_shares_the_blame() {
    let driver = "test -e made && exit; echo aa >ledger; ln ledger copy; echo bb 1<>ledger; touch made";
    let system = failed(&driver.replace("made", "$WHITEWATER_NOTES/made"), "test -s ledger", POWER);
    let explanation = explained(&system);
    let cause = explanation["crash"]["replays"]["cause"].as_array().expect("a list");
    assert_eq!(Vec::from_iter(cause.iter().map(|change| &change["path"])), ["ledger", "ledger"], "{explanation}");
}

#[test]
#[ignore = "needs a sandbox"]
fn lost_data_is_not_blamed_for_a_violation_that_happens_without_the_loss() {
    let system = failed(DRIVER, "echo always wrong; exit 1", POWER);
    assert_has(&system.run("explain latest --budget 1h", 0), &["none is known to matter", "You can ignore 1 fault"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_fault_is_not_hidden_if_the_failure_has_another_number_without_it() {
    let kill = |start| format!("nemesis = 'kill', nodes = ['n1'], start = '{start}', duration = '100ms'");
    let node = "node.command = ['sh', '-c', 'echo >>{data}/starts; echo up; sleep 99']\nnode.ready = 'log:up'\n\
                commands.on = 'node'";
    let check = "count=$(wc -l <starts); [ $count = 1 ] || { echo $count starts; exit 1; }";
    let system = machine(node, &[("serial_driver_a", "sleep 0.1"), ("eventually_a", check)]);
    let system = system.faults(&[&kill("500ms"), &kill("1200ms")]);
    system.test(&format!("--deterministic {OPTIONS}"), 1);
    let said = system.run("explain latest --budget 1h", 0);
    assert!(
        said.contains("output 3 starts") && said.contains("a similar violation") && !said.contains("can ignore"),
        "{said}"
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn a_run_on_one_cpu_is_replayed_on_all() {
    let system = machine("", &[("serial_driver_a", DRIVER), ("eventually_a", "test -s ledger")]).faults(&[POWER]);
    let test = system.command(&format!("test --system system.toml --deterministic --seed 1 {OPTIONS}"));
    let allowed = fs::read_to_string("/proc/self/status").expect("a status");
    let (_, cpus) = allowed.split_once("Cpus_allowed_list:").expect("a list");
    let first = String::from_iter(cpus.trim_start().chars().take_while(char::is_ascii_digit));
    let mut pinned = Command::new("taskset");
    pinned.args(["-c", &first]).arg(test.get_program()).args(test.get_args()).current_dir(system.folder());
    pinned.envs(test.get_envs().filter_map(|(name, value)| Some((name, value?))));
    super::assert_exit(&pinned.output().expect("taskset starts"), 1);
    let said = system.run("explain latest", 0);
    assert!(said.contains("trying the run with fewer faults") && !said.contains("another machine"), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_changed_program_proves_nothing() {
    let system = failed(DRIVER, "test -s ledger", POWER);
    let system = system.replace("c/serial_driver_a", "sleep 0.1", "sync; sleep 0.2");
    assert_has(
        &system.run("explain latest --budget 1h", 0),
        &["no cause was proved: a replay does not repeat the run"],
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn a_write_that_a_full_disk_refused_is_shown() {
    let full =
        r#"nemesis = "disk", kind = "full", nodes = ["n1"], refuses = "every-write", start = "1s", duration = "500ms""#;
    let system = failed(
        "echo x >>log || touch \"$WHITEWATER_NOTES/hole\"; sleep 0.1",
        "! test -e \"$WHITEWATER_NOTES/hole\"",
        full,
    );
    let said = system.run("explain latest", 0);
    assert_has(&said, &["disk fault The disk of n1", "to log: No space left on device"]);
    assert_has(&said, &["What happened", "n1: [failed] write of 2 bytes"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_short_write_is_shown_in_a_real_run_and_before_a_fault_that_hit_nothing() {
    let fault = |file, start| {
        let call =
            r#"nemesis = "disk", kind = "fail-call", nodes = ["n1"], call = "write", error = "short", passing = 1"#;
        format!(r#"{call}, file = "{file}", start = "{start}", duration = "2s""#)
    };
    let driver = r#"dd if=/dev/zero of=log bs=64K count=1 || touch "$WHITEWATER_NOTES/cut"; sleep 0.1"#;
    let system = machine("", &[("serial_driver_a", driver), ("eventually_a", r#"! test -e "$WHITEWATER_NOTES/cut""#)]);
    let system = system.faults(&[&fault("log", "0s"), &fault("other", "2500ms")]);
    system.test("--schedule faults.toml --time-limit 5s", 1);
    let said = system.run("explain latest", 0);
    assert_has(&said, &["the file operations of n1", "write of 65,536 bytes at offset 0 to log: cut short"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_check_that_fails_after_a_kill_is_told_with_the_last_step_before_it() {
    let kill = r#"nemesis = "kill", nodes = ["n1"], start = "1s", when = ["n1 has renamed one"], duration = "1500ms""#;
    let driver = "date +%N >new; cp new copy; mv new one; sleep 0.1; mv copy two";
    let said = failed(driver, "cmp one two", kill).briefly("explain latest --budget 1h", 0);
    assert_has(&said, &["n1: rename of new to one", "n1 went down", "Without any fault, this failure is gone."]);
}

/// Replaces two files one after the other, and refuses to start if they differ.
const TWO_STEPS: &str = r#"#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
static int load(const char *name) { int n = 0; FILE *f = fopen(name, "r"); if (f) { fscanf(f, "%d", &n); fclose(f); } return n; }
static void save(const char *name, int n) { FILE *f = fopen("new", "w"); fprintf(f, "%d", n); fclose(f);
    rename("new", name); }
int main(int count, char **arguments) {
    chdir(arguments[1]);
    fprintf(stderr, "starting\n");
    if (load("one") != load("two")) { fprintf(stderr, "the files differ\n"); abort(); }
    for (int n = 1;; n++) {
        fprintf(stderr, "saving\n");
        save("one", n);
        usleep(100000);
        save("two", n);
    }
}
"#;

#[test]
#[ignore = "needs a sandbox"]
fn a_kill_between_two_steps_is_shown_with_the_line_of_the_first() {
    let kill = r#"nemesis = "kill", nodes = ["n1"], start = "1s", when = ["n1 has renamed one"], duration = "100ms""#;
    let system =
        machine("node.command = ['./steps', '{data}']\nnode.ready = 'log:saving'", &[("serial_driver_a", "sleep 0.1")]);
    let system = system.file("steps.c", TWO_STEPS).faults(&[kill]);
    let compiled = Command::new("cc").current_dir(system.folder()).args(["-g", "-w", "-osteps", "steps.c"]).status();
    assert!(compiled.expect("a C compiler").success());
    system.test("--deterministic --schedule faults.toml --time-limit 3s", 1);
    let said = system.run("explain latest", 0);
    assert_has(&said, &["output", "before saving", "after starting after the files differ"]);
    assert_has(&said, &["rename of new to one", "steps.c:6 in save", "steps.c:13 in main"]);
}
