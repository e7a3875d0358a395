use super::{
    super::{console, junit},
    *,
};
use std::{fs, path::PathBuf};

const RUNNERS: [&str; 12] = [
    "gotestsum",
    "go-junit-report",
    "nextest",
    "pytest",
    "xmlrunner",
    "node",
    "jest",
    "mocha",
    "mocha-junit-reporter",
    "vitest",
    "junit",
    "surefire",
];
const READABLE_CONSOLES: [(&str, usize); 6] =
    [("go-test", 7), ("gotestsum", 7), ("go-junit-report", 7), ("cargo-test", 3), ("pytest", 4), ("unittest", 4)];
const REFUSED: &[&str] = &["refused", "ECONNREFUSED"];
/// Parts of the names of tests and files, of source code, and of the words of runners.
const FRAMING: &[&str] = &[
    "down",
    "shop",
    "Shop",
    "connect()",
    "connecting\n",
    "FAIL",
    "Failure",
    "RUN",
    "Trace",
    "panicked",
    "exit",
    "unwrap",
];

fn path(name: &str) -> PathBuf {
    [env!("CARGO_MANIFEST_DIR"), "../../tests/runners/recorded", name].iter().collect()
}

fn output(name: &str) -> String {
    fs::read_to_string(path(&format!("{name}.txt"))).expect("a recorded file")
}

fn reported(name: &str) -> Vec<TestCase> {
    let results = junit::read(&path(&format!("{name}.xml")));
    assert!(results.error.is_none() && results.tests.iter().filter(|test| test.has_failed()).count() >= 3, "{name}");
    results.tests
}

fn has_any(parts: &[&str]) -> impl Fn(&Error) -> bool {
    move |error| error.lines().any(|line| parts.iter().any(|part| format!("{line}\n").contains(part)))
}

/// Returns the names of the failed tests that these patterns excuse, and those of the tests that are accused.
fn judged<'a>(tests: &'a [TestCase], patterns: &[&str]) -> (Vec<&'a str>, Vec<&'a str>) {
    let (mut excused, mut accused) = (Vec::new(), Vec::new());
    for test in tests.iter().filter(|test| test.has_failed()) {
        match judge(test, tests, has_any(patterns)) {
            Judgement::Expected => excused.push(test.name.as_str()),
            Judgement::Unexpected(..) => accused.push(test.name.as_str()),
            Judgement::Unclear(line) => panic!("{}: {line}", test.name),
        }
    }
    (excused, accused)
}

#[test]
fn a_pattern_matches_an_error_or_its_cause_in_the_file_of_each_runner() {
    for runner in RUNNERS {
        let tests = reported(&format!("{runner}-down"));
        let lacks_causes = runner == "jest" || runner.starts_with("mocha");
        let patterns = if lacks_causes { &["ECONNREFUSED", "Error: no order"] } else { REFUSED };
        assert_eq!(judged(&tests, patterns).1, [""; 0], "{runner}");
        let others = beside_tests(&output(&format!("{runner}-down")));
        assert!(others.iter().all(has_any(patterns)), "{runner}: {others:?}");
    }
}

#[test]
fn no_name_source_framing_or_other_error_excuses_a_test() {
    for runner in RUNNERS {
        for (kind, patterns, harmless) in [("wrong", REFUSED, "parent/down"), ("down", FRAMING, "parent")] {
            let tests = reported(&format!("{runner}-{kind}"));
            let (excused, _) = judged(&tests, patterns);
            assert!(excused.iter().all(|name| name.ends_with(harmless)), "{runner}: {excused:?}");
        }
    }
}

#[test]
fn the_console_of_a_runner_is_read_or_known_to_be_unread() {
    let read = |runner: &str, kind: &str| console::failed_tests(&output(&format!("{runner}-{kind}"))).expect(runner);
    for (runner, wrong) in READABLE_CONSOLES {
        let down = read(runner, "down");
        assert!(down.len() >= 4, "{runner}");
        assert_eq!(judged(&down, REFUSED).1, [""; 0], "{runner}");
        assert_eq!(beside_tests(&output(&format!("{runner}-down"))), [], "{runner}");
        assert!(judged(&down, FRAMING).0.iter().all(|name| name.ends_with("parent")), "{runner}");
        assert_eq!(judged(&read(runner, "wrong"), REFUSED).1.len(), wrong, "{runner}");
    }
    for runner in ["nextest", "xmlrunner", "node", "jest", "mocha", "vitest", "junit", "surefire"] {
        assert_eq!(read(runner, "wrong"), [], "{runner}");
    }
}

#[test]
fn an_uncaught_error_of_a_library_is_matched_by_its_class_and_by_its_cause() {
    for (name, patterns) in [
        ("go-down-fatal", &["connection refused"][..]),
        ("go-down-panic", &["connection refused"]),
        ("rust-down-unwrap", &["ConnectionRefused"]),
        ("rust-down-anyhow", &["no order", "Connection refused"]),
        ("python-down-redis", &["redis.exceptions.ConnectionError", "ConnectionRefusedError"]),
        ("python-down-psycopg", &["OperationalError"]),
        ("python-down-psycopg2", &["OperationalError"]),
        ("python-down-requests", &["requests.exceptions.ConnectionError", "ConnectionRefusedError"]),
        ("python-down-httpx", &["httpx.ConnectError", "httpcore.ConnectError"]),
        ("python-down-sqlalchemy", &["sqlalchemy.exc.OperationalError", "refused"]),
        ("python-down-group", &["ConnectionRefusedError"]),
        ("node-down-net", &["ECONNREFUSED"]),
        ("node-down-addresses", &["AggregateError", "connect ECONNREFUSED"]),
        ("node-down-fetch", &["fetch failed", "ECONNREFUSED"]),
        ("node-down-printed", &["fetch failed", "ECONNREFUSED"]),
        ("node-down-pg", &["ECONNREFUSED"]),
        ("node-down-ioredis", &["MaxRetriesPerRequestError"]),
        ("java-down-jdbc", &["PSQLException", "ConnectException"]),
        ("java-down-cause", &["no order", "ConnectException"]),
    ] {
        let output = format!("starting\n{}", output(&format!("uncaught-{name}")));
        let errors = in_output(&output);
        assert_eq!(console::failed_tests(&output), None, "{name}");
        assert!(!errors.iter().any(has_any(FRAMING)), "{name}: {errors:?}");
        for pattern in patterns {
            assert!(errors.iter().all(has_any(&[pattern])), "{name}: {errors:?}");
        }
        assert_eq!(summaries(&format!("{output}the sum is 3")), ["the sum is 3"], "{name}");
    }
}

#[test]
fn a_refused_connection_excuses_no_other_uncaught_error() {
    for name in [
        "go-wrong-panic",
        "rust-wrong-assertion",
        "python-wrong-group",
        "python-wrong-handler",
        "node-wrong-source",
        "node-wrong-handler",
        "java-wrong-suppressed",
    ] {
        let output = output(&format!("uncaught-{name}"));
        assert!(!in_output(&output).iter().all(has_any(REFUSED)), "{name}");
        assert!(!beside_tests(&output).iter().all(has_any(REFUSED)), "{name}");
    }
}

fn summaries(output: &str) -> Vec<String> {
    in_output(output).into_iter().map(|error| error.summary).collect()
}

#[test]
fn a_refused_connection_hides_no_failed_check_before_it() {
    let python = |error| format!("Traceback (most recent call last):\n  File \"a.py\", line 1, in f\n{error}\n");
    let both = python("AssertionError: 3") + &python("OSError: refused");
    assert_eq!(summaries(&both), ["AssertionError: 3", "OSError: refused"]);
    assert_eq!(summaries("FAIL: sum\nrefused"), ["FAIL: sum", "refused"]);
}

#[test]
fn the_details_of_an_error_are_no_further_error() {
    assert_eq!(summaries("refused\nDETAIL:  still recovering\nhint: try later"), ["refused"]);
    assert_eq!(in_output("refused\nthe sum is 3\nHINT: refused"), [Error::new("the sum is 3")]);
}

#[test]
fn a_line_of_go_that_may_be_a_log_neither_accuses_nor_passes() {
    let test = |first: &str| {
        let output = format!("--- FAIL: TestA (0.00s)\n    a.go:1: {first}\n    a.go:2: refused");
        console::failed_tests(&output).expect("a runner").remove(0)
    };
    assert_eq!(judge(&test("paying"), &[], has_any(REFUSED)), Judgement::Unclear("a.go:1: paying".to_owned()));
    assert!(matches!(judge(&test("got 3, want 4"), &[], has_any(REFUSED)), Judgement::Unexpected(..)));
}

#[test]
fn an_output_that_is_cut_anywhere_has_an_error() {
    for file in fs::read_dir(path("")).expect("a folder") {
        let text = fs::read_to_string(file.expect("a file").path()).expect("a text");
        for at in (0..text.len()).step_by(text.len() / 8 + 1) {
            let (start, end) = text.split_at(text.floor_char_boundary(at));
            assert!(!in_output(start).is_empty() && !in_output(end).is_empty());
            for test in [start, end].into_iter().filter_map(console::failed_tests).flatten() {
                assert!(matches!(judge(&test, &[], |_| false), Judgement::Unexpected(..)), "{test:?}");
            }
        }
    }
}

#[test]
fn a_message_of_python_may_go_on_without_indentation_but_hides_no_later_error() {
    let ending = |statement: &str, rest: &str| {
        summaries(&format!(
            "Traceback (most recent call last):\n  File \"a.py\", line 1, in <module>\n    {statement}\n{rest}"
        ))
    };
    for (statement, rest) in [
        ("call()", "Lost: <ended with\ncode 14\n>"),
        ("call()", "Lost: no route\nEach host failed:\n- a: no route\n- b: timeout"),
        (r#"raise Lost("no route\nIs the server up?")"#, "Lost: no route\nIs the server up?"),
    ] {
        assert_eq!(ending(statement, rest), [rest.lines().next().expect("a line")]);
        assert_eq!(ending(statement, &format!("{rest}\nthe sum is 3")), ["the sum is 3"]);
    }
    assert_eq!(ending("call()", "Lost: no route\nMissing orders:\n- 5"), ["- 5"]);
    assert_eq!(ending("call()", "Lost: a < b\nthe sum is 3"), ["the sum is 3"]);
}
