//! Tests of the breakpoints in a simulation. A racy program has hundreds of chances in each run, so no seed has to be lucky.

use super::{commands::machine, latest, small_system::SmallSystem};
use std::{fs, process::Command};

const BUILD: &str = "cc -O1 -g -pthread account.c -o account";
const PREEMPT: &str = "nemesis = 'preempt', target = 'all', start = 0, duration = '1s', places = 'blocks', every = 2, \
     longest = '8ms'";
const OPTIONS: &str = "--deterministic --schedule faults.toml --time-limit 1s --rate 10";
const LOST: &str = "a deposit is lost";

/// Returns a machine whose driver runs the program `account` with these arguments.
fn account(build: &str, arguments: &str) -> SmallSystem {
    let driver = format!(r#"exec "$WHITEWATER_SYSTEM/account" {arguments}"#);
    let system = machine("", &[("serial_driver_a", &driver)])
        .file("account.c", include_str!("account.c"))
        .file("account.go", include_str!("account.go"))
        .faults(&[PREEMPT]);
    assert!(Command::new("sh").args(["-c", build]).current_dir(system.folder()).status().unwrap().success());
    system
}

fn pauses(system: &SmallSystem) -> u64 {
    system.results()["faults"][0]["evidence"]["numbers"]["pauses"].as_u64().unwrap()
}

#[track_caller]
fn assert_has(said: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(said.contains(part), "no `{part}` in: {said}"));
}

#[test]
#[ignore = "needs a sandbox"]
fn only_pauses_show_a_race_between_threads_or_processes_of_a_stripped_program() {
    for workers in ["threads", "processes"] {
        let system = account("cc -O2 -s -pthread account.c -o account", &format!("broken {workers}"));
        system.test("--deterministic --nemesis none --time-limit 1s --rate 10", 0);
        assert_has(&system.test(OPTIONS, 1), &[LOST]);
        assert_has(&system.run("replay latest", 1), &["exact: the same fingerprint"]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_library_that_is_loaded_later_gets_pauses() {
    let loader = r#"#include <dlfcn.h>
        #include <stdlib.h>
        int main(int count, char **words) {
            chdir(getenv("WHITEWATER_SYSTEM"));
            return ((int (*)(int, char **))dlsym(dlopen("./libaccount.so", RTLD_NOW), "run"))(count, words);
        }"#;
    let library = "cc -O1 -shared -fPIC -pthread -Dmain=run account.c -o libaccount.so";
    let build = format!("{library} && echo '{loader}' | cc -include unistd.h -x c - -o account -ldl");
    assert_has(&account(&build, "broken threads").test(OPTIONS, 1), &[LOST]);
}

#[test]
#[ignore = "needs a sandbox and Go"]
fn pauses_at_atomic_instructions_show_a_race_in_stripped_go() {
    let system = account("go build -ldflags=-s -o account account.go", "").replace("faults.toml", "blocks", "atomics");
    assert_has(&system.test(OPTIONS, 1), &[LOST]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_correct_program_keeps_its_signals_and_repeats_also_with_spin_locks() {
    for arguments in ["mutex masked", "mutex processes", "spin threads", "counting threads"] {
        let system = account(BUILD, arguments);
        let said = system.test(OPTIONS, 0);
        assert!(pauses(&system) > 50 && !said.contains("not be exact"), "{said}");
        assert_has(&system.run("replay latest", 0), &["exact: the same fingerprint"]);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_without_tables_of_its_functions_gets_a_remark_and_no_pause() {
    let system = account(&format!("{BUILD} && objcopy --rename-section .eh_frame=.other account"), "broken threads");
    assert_has(&system.test(OPTIONS, 4), &["account got no breakpoints: it has no section .eh_frame"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_command_is_held_on_a_machine_without_a_server() {
    let hold = "nemesis = 'hold', kind = 'call', call = 'rename', skip = 0, nodes = ['n1'], start = '200ms', duration = '500ms'";
    let system = machine("", &[("serial_driver_a", "echo a >new; mv new old")]).faults(&[hold]);
    assert_has(&system.test(OPTIONS, 0), &["before rename"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_finds_a_race_by_itself() {
    let system = account(BUILD, "broken threads");
    system.search_until("search --system system.toml --deterministic --jobs 1 --fail-fast", 1, &["under preempt"]);
}

#[test]
#[ignore = "needs a sandbox"]
fn replays_leave_a_few_pauses_and_show_where_the_thread_stood() {
    let system = account(BUILD, "broken threads");
    system.test(OPTIONS, 1);
    assert!(pauses(&system) > 50);
    let run = latest(&system.folder().join("runs"));
    let parts = ["account.c:", "in deposit", "in work", "meanwhile", "ran deposit"];
    assert_has(&system.run("explain latest --budget 1h", 0), &parts);
    assert!(!system.run("explain latest", 0).contains("replaying"));
    assert_has(&fs::read_to_string(run.join("report.html")).unwrap(), &["in deposit", "ran deposit"]);

    system.run("shrink latest --budget 1h --jobs 1 --out shrunk", 1);
    let shrunk = fs::read_dir(system.folder().join("shrunk")).unwrap().next().unwrap().unwrap().path().join("run");
    let left = super::results(&shrunk)["faults"][0]["evidence"]["numbers"]["pauses"].as_u64();
    assert!(matches!(left, Some(1..=3)), "{left:?}");
    assert_has(&system.run(&format!("explain {} --budget 0", shrunk.display()), 0), &parts);
}
