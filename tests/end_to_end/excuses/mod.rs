//! The rules of `docs/reference/verdicts.md` in simulations: programs that must fail, and their twins that must pass.

use super::{commands::machine, latest, small_system::SmallSystem};
use serde_json::Value;
use std::{fs, process::Command};

const OPTIONS: &str = "--deterministic --schedule faults.toml --time-limit 2s --rate 10 --recovery 2s";
const FAILED_WRITE: &str = "nemesis = 'disk', kind = 'fail-call', nodes = ['n1'], call = 'write', file = 'log', passing = 3, \
    error = 'no-space', start = 0, duration = '1s'";
const KILL: &str = "nemesis = 'kill', nodes = ['n1'], start = '1500ms', duration = '100ms'";
const CHECK: (&str, &str) = ("eventually_check", "true");

fn with_store(system: SmallSystem) -> SmallSystem {
    let system = system.file("store.c", include_str!("store.c")).faults(&[FAILED_WRITE]);
    let built = Command::new("cc").args(["-pthread", "store.c", "-o", "store"]).current_dir(system.folder()).status();
    assert!(built.expect("a compiler").success());
    system
}

fn driver(reaction: &str) -> SmallSystem {
    let script = format!("$WHITEWATER_SYSTEM/store . 1 {reaction}");
    with_store(machine("commands.timeout = '30s'", &[("serial_driver_add", &script), CHECK]))
}

fn server(reaction: &str) -> SmallSystem {
    let node = format!("node.command = ['./store', '{{data}}', '9999', '{reaction}']\nnode.ready = 'log:ready'");
    with_store(machine(&node, &[("serial_driver_idle", "sleep 0.2")]))
}

#[track_caller]
fn assert_ends(system: &SmallSystem, code: i32, part: &str) {
    let said = system.test(OPTIONS, code);
    assert!(said.contains(part), "{said}");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_failed_test_of_an_excused_command_is_named() {
    let tests = ["a", "b", "c", "d"].map(|name| format!("<testcase name='{name}'><failure/></testcase>"));
    let report = format!("<testsuite>{}</testsuite>", tests.concat());
    let system = driver(&format!("exit || {{ echo \"{report}\" >$WHITEWATER_JUNIT; exit 1; }}"));
    assert_ends(
        &system,
        0,
        "tests of serial_driver_add do not count, because the command was excused: a, b, c and 1 more",
    );
}

#[test]
#[ignore = "needs a sandbox"]
fn a_program_may_exit_or_abort_after_a_disk_error_and_the_results_name_the_rule() {
    for (reaction, manner) in [("exit", "exit"), ("abort", "abort"), ("probe", "exit")] {
        for (system, checker) in [(driver(reaction), "commands"), (server(reaction), "processes")] {
            assert_ends(&system, 0, "the rule `disk-error` excused 1");
            assert_eq!(system.results()["checkers"][checker]["counts"]["excused by disk-error"], 1);
            let evidence = fs::read(latest(&system.folder().join("runs")).join("evidence.json")).expect("a file");
            let evidence: Value = serde_json::from_slice(&evidence).expect("JSON");
            assert_eq!(evidence["ends"][0]["manner"], manner);
        }
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn no_handler_and_no_script_hides_a_bad_access_after_a_disk_error() {
    let objection = "the rule `disk-error` excuses no bad memory access";
    for reaction in ["null", "null-with-handler"] {
        assert_ends(&driver(reaction), 1, objection);
        assert_ends(&server(reaction), 1, objection);
    }
    assert_ends(&driver("null || { seq 9; exit 1; }"), 1, objection);
    for ignoring in ["null || true", "null || sleep 1.5", "null || sleep 999"] {
        assert_ends(&driver(ignoring).faults(&[FAILED_WRITE, KILL]), 1, "store died of SIGSEGV");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_script_may_ignore_an_abort_but_no_bad_access() {
    let ignoring = |signal: &str| {
        let script = format!("sh -c 'kill -{signal} $$' | sleep 0.3");
        machine("", &[("serial_driver_crash", &script), CHECK]).faults(&[KILL])
    };
    assert_ends(&ignoring("SEGV"), 1, "died of SIGSEGV");
    assert_ends(&ignoring("ABRT"), 0, "the rule `child-crash` excused a command");
    let killed =
        [("parallel_driver_crash", "sh -c 'kill -ABRT $$'; sleep 999"), ("parallel_driver_idle", "true"), CHECK];
    assert_ends(&machine("", &killed).faults(&[KILL]), 0, "the rule `child-crash` excused a command");
    assert_ends(&driver("abort || true"), 0, "the rule `disk-error` excused 1");
}

fn parent(script: &str, driver: &str) -> SmallSystem {
    let node = "node.command = ['sh', 'node.sh', '{data}']\nnode.ready = 'log:ready'";
    machine(node, &[("serial_driver_idle", driver)]).file("node.sh", &format!("echo ready\n{script}"))
}

#[test]
#[ignore = "needs a sandbox"]
fn a_bad_access_counts_although_a_parent_restarts_its_child() {
    let panic = |message: &str| format!("sh -c 'echo panic: {message}; exit 2'");
    for (child, code) in [
        ("./store $1 9999 null", 1),
        ("./store $1 9999 null-with-handler", 1),
        (&panic("runtime error: index out of range"), 1),
        ("./store $1 9999 probe", 0),
        ("./store $1 9999 abort", 0),
        (&panic("no disk"), 0),
    ] {
        let system = parent(&format!("while :; do {child}; sleep 0.2; done 2>/dev/null"), "sleep 0.2");
        let faults: &[&str] = if child.starts_with("./store") { &[FAILED_WRITE, KILL] } else { &[KILL] };
        let said = with_store(system).faults(faults).test(OPTIONS, code);
        assert_eq!(said.contains("a process of node n1 crashed"), code == 1, "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_real_run_sees_a_bad_access_that_no_output_reports() {
    // The parent never reaps its child, so that every version of Linux keeps the status.
    let wait = "until grep -qs '(sh) Z' /proc/$(cat $WHITEWATER_SYSTEM/child)/stat; do sleep 0.1; done";
    for (signal, code) in [("SEGV", 1), ("TERM", 0)] {
        let child = format!("until grep -q sleep /proc/$PPID/comm; do sleep 0.1; done; kill -{signal} $$");
        let system = parent(&format!("sh -c '{child}' & echo $! >child; exec sleep 999"), wait);
        let said = system.test("--nemesis none --time-limit 1s --rate 10", code);
        assert_eq!(said.contains("a process of node n1 crashed: sh"), code == 1, "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_deadlock_after_a_disk_error_counts_even_if_a_kill_follows() {
    for system in [driver("lock"), driver("lock | cat"), driver("semaphore"), server("lock")] {
        assert_ends(&system.faults(&[FAILED_WRITE, KILL]), 1, "its threads are in a deadlock");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_driver_that_never_succeeded_may_wait_for_ever_but_not_at_a_mutex() {
    let at_first_write = |reaction| driver(reaction).replace("faults.toml", "passing = 3", "passing = 1");
    assert_ends(&at_first_write("lock"), 1, "its threads are in a deadlock");
    assert_ends(&at_first_write("semaphore"), 4, "the rule `endless` excused 1");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_driver_gets_its_whole_timeout_after_a_disk_error_and_no_more() {
    assert_ends(&driver("back-off"), 0, "the rule `disk-error` excused 1");
    assert_ends(&driver("sleep"), 3, "serial_driver_add: it did not end within 30s");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_control_run_tells_a_mistake_in_the_set_up_from_a_loss_with_the_same_words() {
    let power = "nemesis = 'power', kind = 'whole', sync = 0, nodes = ['n1'], start = '1s', duration = '100ms'";
    let once = "test -e $WHITEWATER_NOTES/done || echo 1 | tee libf.so >$WHITEWATER_NOTES/done";
    let with = |check: &str| machine("", &[("serial_driver_add", once), ("eventually_check", check)]).faults(&[power]);
    for line in ["key 7: not found", "app: symbol lookup error: app: undefined symbol: f"] {
        let failure = format!("echo '{line}'; exit 127");
        assert_ends(&with(&failure), 254, "eventually_check cannot start");
        assert_ends(
            &with(&format!("test -s libf.so && exit; {failure}")),
            1,
            "no program failed to start in a control run",
        );
    }
    for (module, code) in [("libf", 1), ("absent", 254)] {
        let report = format!("    import {module}\nModuleNotFoundError: No module named '{module}'");
        assert_ends(&with(&format!("test -s libf.so || ! echo \"{report}\"")), code, module);
    }
    for call in ["no-such-fsck", "/usr/bin/no-such-fsck", "timeout 5 no-such-fsck"] {
        assert_ends(&with(&format!("test -s libf.so || {call}")), 254, "no-such-fsck");
    }
    for check in ["no-such-fsck | grep -q ok", "test x$(no-such-fsck) = xok"] {
        assert_ends(&with(check), 254, "it needs the output of no-such-fsck");
    }
    assert_ends(&with("no-such-fsck || true; ! echo a row is lost"), 1, "a row is lost");
    assert_ends(&with("! no-such-fsck | grep damaged"), 0, "called no-such-fsck, which is not installed");
    assert_ends(&with("PATH=$PATH:$PWD; test -s libf.so || no-such-fsck"), 1, "no-such-fsck: not found");
}

#[test]
#[ignore = "needs a sandbox"]
fn a_search_checks_an_ignored_error_before_a_later_save_repairs_it() {
    let save = "n=$(($(cat $WHITEWATER_NOTES/saved) + 1)); echo $n >new || exit; mv new value; \
        echo $n 1<>$WHITEWATER_NOTES/saved";
    let create = ("first_create", "echo 0 | tee value >$WHITEWATER_NOTES/saved");
    let check = ("eventually_check", "test $(cat value) -ge $(cat $WHITEWATER_NOTES/saved) || ! echo a save is lost");
    let search =
        "search --system system.toml --deterministic --seed 1 --jobs 1 --nemesis disk,kill --fail-fast --trials 100";
    for driver in [save.to_owned(), format!("for round in 1 2 3; do {save}; done")] {
        let said = machine("", &[create, ("serial_driver_save", &driver), check]).run(search, 1);
        assert!(said.contains("a save is lost"), "{said}");
    }
}
