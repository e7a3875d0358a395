//! A test suite as the workload, with errors that are expected under faults.

use super::{OPTIONS, SmallSystem, application, assert_has};

/// The driver runs `when_down` while its database refuses connections.
fn suite(when_down: &str) -> SmallSystem {
    let driver = format!(
        r#"report() {{ echo "<testsuite>$*</testsuite>" >"$WHITEWATER_JUNIT"; }}
failed() {{ echo "<testcase name='$1'><failure message='$2'>except Refused</failure></testcase>"; }}
connect 2>/dev/null && {{ report "<testcase name='one'/><testcase name='two'/>"; exit; }}
{when_down}"#
    );
    application("commands.expected = ['Refused']", &[("serial_driver_a", &driver)], "")
        .faults(&["nemesis = 'kill', nodes = ['n1'], start = '1s', duration = '1s'"])
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn only_expected_errors_pass() {
    for (when_down, code, text) in [
        ("echo Refused; exit 1", 0, "the rule `expected` excused"),
        ("echo Refused; kill -ABRT $$", 1, "SIGABRT"),
        ("echo FAIL sum; echo Refused; exit 1", 1, "an unexpected error: FAIL sum"),
        ("report $(failed one Refused; failed three Refused); exit 1", 0, "1 of 3 tests never passed: three"),
        ("report $(failed one Refused; failed two 'got 3'); exit 1", 1, "serial_driver_a failed: two: got 3"),
        ("report $(failed two 'got 3')", 1, "two: got 3"),
        ("report $(failed one Refused); echo AssertionError: later; exit 1", 1, "AssertionError: later"),
        ("report $(failed one Refused); exit 7", 1, "exit status: 7"),
        ("report; echo no tests; exit 5", 1, "no tests"),
        ("report $(failed two 'got 3'); sleep 999", 1, "two: got 3"),
        ("report $(failed one Refused); sleep 999", 3, "serial_driver_a hangs"),
        (r#"report $(failed todo 'got 3' | sed 's|<fail|<skipped type="todo"/>&|')"#, 0, "never passed: todo"),
        ("report '<testcase'; sleep 999", 3, "serial_driver_a has left a JUnit file unfinished"),
        ("report $(failed two 'got 3') '<testcase'; sleep 999", 1, "two: got 3"),
        ("report '<testcase'; echo 1 failed; exit 1", 2, "the JUnit file of serial_driver_a cannot be read"),
        ("echo Refused; echo 'Test Suites: 1 failed, 1 total'; exit 1", 2, "cannot be read from its output"),
        ("echo got 3; echo 'Test Suites: 1 failed, 1 total'; exit 1", 1, "got 3"),
        ("echo '--- FAIL: TestA (0s)'; echo '  a.go:1: Refused'; exit 1", 0, "the rule `expected` excused"),
        ("echo '--- FAIL: TestRefused (0s)'; echo '  a.go:1: got 3'; exit 1", 1, "TestRefused: a.go:1: got 3"),
        ("report '<testcase'", 2, "the JUnit file of serial_driver_a cannot be read"),
    ] {
        assert_has(&suite(when_down).simulate(OPTIONS, code), &[text]);
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn no_error_is_expected_without_a_fault_and_errors_alone_prove_nothing() {
    const SKIPPED: &str =
        r#"echo "<testsuite><testcase name='a'><skipped/></testcase></testsuite>" >"$WHITEWATER_JUNIT""#;
    let system = suite("echo Refused; exit 1").replace("c/serial_driver_a", "7000", "7001");
    system.simulate(OPTIONS, 1);
    let system = system.replace("faults.toml", "start = '1s'", "start = 0");
    assert_has(&system.simulate(OPTIONS, 1), &["the test also fails without faults"]);
    let skipping = system.replace("c/serial_driver_a", "echo Refused; exit 1", SKIPPED);
    assert_has(&skipping.simulate(OPTIONS, 4), &["an expected error or a skipped test is no success"]);
}
