use super::*;
use crate::checker::Witness;
use std::collections::BTreeMap;

const UNEXPLAINED_INVALID: &str = "the command `check` says invalid";

fn of(checker: &str, property: &str, summary: &str, output: &str) -> Identity {
    let explanation = ["a sentence"].into_iter().chain(output.lines()).map(str::to_owned).collect();
    let (property, summary) = (property.to_owned(), summary.to_owned());
    Identity::of(checker, &Violation { property, summary, explanation, time: None, witness: Witness::None })
}

fn ended(status: &str, output: &str) -> Identity {
    of("processes", "Process Liveness", &format!("node n1 ended by itself: {status}"), output)
}

const TRACEBACK: &str = "Traceback (most recent call last):\n  File \"a.py\", line 1, in apply\nKeyError: 7";

#[test]
fn a_crash_has_one_identity_in_the_log_and_at_the_end_of_its_process() {
    let crash = ended("exit status: 1", TRACEBACK);
    assert_eq!(crash, of("logs", "Clean Logs", "", TRACEBACK));
    let stored = serde_json::json!({"symptom": "crash", "message": "KeyError: #", "frames": ["apply (a.py)"]});
    assert_eq!(serde_json::to_value(&crash).expect("data"), stored);
    assert!(!crash.covers(&ended("exit status: 1", &TRACEBACK.replace("apply", "vote"))));
}

#[test]
fn an_end_without_a_report_is_known_by_its_status_and_its_last_error() {
    let segmentation_fault = ended("signal: 11 (SIGSEGV) (core dumped)", "error: slow peer");
    assert_eq!(segmentation_fault.to_string(), "crash (SIGSEGV)");
    assert_eq!(segmentation_fault, ended("exit status: 139", TRACEBACK), "an exception that was caught");
    assert_eq!(
        ended("exit status: 3", &(TRACEBACK.to_owned() + &"\nserving".repeat(20))),
        ended("exit status: 3", "hi")
    );
    let all = ["FATAL: the log is corrupt", "FATAL: no leader", "bye"].map(|line| ended("exit status: 1", line));
    assert_eq!(all.iter().flat_map(|one| all.iter().filter(|other| one.covers(other))).count(), all.len());
    assert!(!all[2].covers(&ended("exit status: 2", "bye")));
}

#[test]
fn the_fatal_line_before_a_usual_last_error_tells_two_ends_apart() {
    let last = "LOG: aborting startup due to startup process failure\nLOG: database system is shut down";
    let refusal = "FATAL: the database system is starting up";
    let with = |cause: &str| ended("exit status: 1", &format!("{cause}\n{last}"));
    let (no_checkpoint, no_file) = ("PANIC: could not locate a checkpoint", "FATAL: could not open the map");
    assert!(!with(no_checkpoint).covers(&with(no_file)) && !with(no_file).covers(&with(no_checkpoint)));
    assert_eq!(with(no_file), with(&format!("{refusal}\n{no_file}\n{refusal}")));
    assert!(ended("exit status: 1", last).covers(&with(no_file)), "a stored entry has only the last error");
    let general = "FATAL: could not access status of transaction 7";
    let of_file = |file: &str| with(&format!("{general}\nDETAIL: Could not open file \"{file}\"."));
    assert!(!of_file("pg_xact").covers(&of_file("pg_subtrans")));
    assert!(with(general).covers(&of_file("pg_xact")) && ended("exit status: 1", last).covers(&of_file("pg_xact")));
}

#[test]
fn the_first_error_before_a_bare_last_one_tells_two_ends_apart() {
    let last = "2027-01-05T10:00:00Z 0 [ERROR] [MY-010119] [Server] Aborting";
    let with = |cause: &str| ended("exit status: 1", &format!("[ERROR] {cause}\n[ERROR] no storage engine\n{last}"));
    assert!(!with("the log is too small").covers(&with("the address is in use")));
    assert!(
        ended("exit status: 1", last).covers(&with("the log is too small")),
        "a stored entry has only the last error"
    );
    let telling = |before: &str| ended("exit status: 1", &format!("[ERROR] {before}\n[ERROR] cannot read the log"));
    assert_eq!(telling("a client has left"), telling("a peer is silent"));
}

#[test]
fn each_status_of_http_is_another_bug_and_a_stored_entry_without_it_is_any_of_them() {
    let with = |status: &str| ended("exit status: 22", &format!("(22) The requested URL returned error: {status}"));
    assert!(with("404").covers(&with("404")) && !with("404").covers(&with("500")));
    assert!(with("7").covers(&with("500")), "{}", with("7"));
}

#[test]
fn lines_and_messages_are_known_by_their_masked_text() {
    let line = |text| of("logs", "Clean Logs", "", text);
    assert_eq!(line("Sat Dec 26 12:00:00 2026 ERROR no log\nnext"), line("Sun Jan  3 01:00:00 2027 ERROR no log"));
    assert!(!line("ERROR * failed").covers(&line("ERROR sync failed")), "a star in a line is no pattern");
    assert!(Identity::ForbiddenLine { line: "ERROR * failed".to_owned() }.covers(&line("ERROR sync failed")));
    let check = |summary, output| of("own-check", "Own Check", summary, output);
    assert_eq!(check("n1 lacks 7", "a"), check("n2 lacks 81", "b"));
    assert_ne!(check("n1 lacks 7", ""), check("n1 has 7 twice", ""));
    assert_ne!(check(UNEXPLAINED_INVALID, "n1 lacks 7"), check(UNEXPLAINED_INVALID, "n1 has 7 twice"));
}

#[test]
fn wrong_answers_are_known_by_their_class_whatever_the_checker() {
    let answer = |checker, property| of(checker, property, "", "");
    let (lost, missed) = (answer("durability", "Lost Commit"), answer("transactions", "G-single-realtime"));
    assert_eq!(lost, answer("set-full", "Lost Element"));
    assert!(lost.covers(&missed) && !missed.covers(&lost));
    for other in ["Duplicated Element", "Unexpected Element", "G2-item", "Exactly Once", "A Rule of Our Own"] {
        assert!(!lost.covers(&answer("any", other)), "{other}");
    }
    assert_ne!(answer("own", "One Rule"), answer("own", "Another Rule"));
}

#[test]
fn commands_with_one_telling_message_have_met_one_bug() {
    let failed =
        |name, output: &str| Identity::of_command(name, "1", &Vec::from_iter(output.lines().map(String::from)));
    let is_same = |one, other| failed("serial_driver_a", one).covers(&failed("eventually_b", other));
    assert!(is_same("page 7 is damaged", "page 81 is damaged"));
    assert!(!is_same("page 7 is damaged", "page 7 is missing"));
    for vague in ["", "FAILED", "the check failed with exit code 3"] {
        assert!(!is_same(vague, vague), "{vague}");
    }
    let in_go = |message: &str, function: &str| {
        format!("panic: {message}\n\ngoroutine 1 [running]:\nmain.{function}()\n\t/app/a.go:7 +0x1d")
    };
    let (slice, corrupt) = ("runtime error: index out of range [3] with length 2", "the store is corrupt");
    let is_same_in_go = |message| failed("a", &in_go(message, "load")).covers(&failed("b", &in_go(message, "save")));
    assert!(is_same_in_go(corrupt) && !is_same_in_go(slice));
    let of_child = |error: &str| {
        let raised = TRACEBACK.replace("KeyError: 7", "CalledProcessError: 'db' returned non-zero exit status 1.");
        failed("a", &format!("{error}\n{raised}"))
    };
    assert!(!of_child("no such table").covers(&of_child("the image is malformed")));
    let bare = |function| failed("a", &TRACEBACK.replace("KeyError: 7", "AssertionError").replace("apply", function));
    assert!(bare("load").covers(&bare("load")) && !bare("load").covers(&bare("save")));
    assert!(Identity::Command { command: "a".into(), message: "AssertionError".into() }.covers(&bare("load")));
}

#[test]
fn a_signal_and_the_source_of_an_assertion_tell_failures_with_one_message_apart() {
    let failed =
        |status, output: &str| Identity::of_command("a", status, &Vec::from_iter(output.lines().map(String::from)));
    let stored = |message: &str| Identity::Command { command: "a".into(), message: message.into() };
    let asserting = |source| failed("1", &TRACEBACK.replace("KeyError: 7", &format!("    {source}\nAssertionError")));
    let (lost, few) = (asserting("assert stored >= acked"), asserting("assert stored >= 50"));
    assert!(lost.covers(&lost) && !lost.covers(&few) && !few.covers(&lost));
    assert!(stored("AssertionError in apply (a.py)").covers(&lost), "an accept file of an earlier version");

    let crashed = failed("SIGSEGV", "checking the log");
    assert!(!crashed.is_shown_by(&failed("2", "checking the log")));
    assert!(stored("checking the log").covers(&crashed), "an accept file of an earlier version");
    assert!(!stored("checking the log").covers(&failed("2", "checking the log [again]")));
}

#[test]
fn the_line_before_tells_failures_apart_whose_last_line_says_nothing() {
    let failed = |before: &str, last: &str| Identity::of_command("a", "1", &[before.to_owned(), last.to_owned()]);
    let summaries = ["checked 2 counters, 1 wrong", "3 failed, 4 passed", "Errors: 2"];
    for last in summaries.into_iter().chain(["check FAILED", "Cleaning up...", "removing the temporary files"]) {
        let (lost, left) = (failed("7 rows are lost", last), failed("the lock is left", last));
        assert!(lost.covers(&failed("9 rows are lost", last)) && !lost.covers(&left) && !left.covers(&lost), "{last}");
        let stored = Identity::Command { command: "a".into(), message: masked(last) };
        assert!(stored.covers(&lost), "an accept file of an earlier version");
    }
    assert!(!failed("rows are lost", "wrote a report").covers(&failed("the sum is wrong", "wrote a report")));
    for last in ["rows are lost", "3 wrong balances", "the cleanup lost 3 rows", "order 5 has 2 charges"] {
        assert_eq!(failed("opened the log", last), failed("opened the index", last));
    }
    let (alone, after_error) = (failed("", "rows are lost"), Identity::of_test("a", None, "rows are lost", &[]));
    assert!(alone.is_shown_by(&after_error));
}

#[test]
fn an_error_above_a_pointer_tells_failures_apart_and_a_stored_pointer_is_any_of_them() {
    let with = |error: &str| {
        let output = [error, "LINE 1: select i from t7;", "                      ^"].map(str::to_owned);
        Identity::of_command("a", "1", &output)
    };
    let (table, column) = (with("ERROR:  relation t7 does not exist"), with("ERROR:  column i does not exist"));
    assert!(!table.covers(&column), "{table}");
    let stored =
        Identity::Command { command: "a".to_owned(), message: "^ [after LINE #: select i from #;]".to_owned() };
    assert!(stored.covers(&table) && stored.covers(&column));
}

#[test]
fn the_folder_of_a_hash_is_masked_also_in_a_stored_entry() {
    let with = |folder: &str| {
        let line = format!("error: object missing: .git/objects/{folder}/3b18e512dba79e4c8300dd08aeb37f8e728b8d");
        Identity::of_command("a", "1", &[line])
    };
    assert_eq!(with("ef"), with("07"));
    let message = "error: object missing: .git/objects/ef/#".to_owned();
    assert!(Identity::Command { command: "a".to_owned(), message }.covers(&with("fa")));
}

#[test]
fn a_stored_line_with_a_word_that_is_masked_now_still_matches() {
    let stored = Identity::ForbiddenLine { line: "cannot open #/raftdb.kvx".to_owned() };
    assert!(stored.covers(&Identity::of_lines(&["cannot open /var/x/raftdb.kvx".to_owned()])));
}

#[test]
fn each_stored_name_of_a_property_keeps_its_class() {
    let classes: BTreeMap<WrongAnswer, Vec<&str>> = serde_json::from_str(include_str!("classes.json")).expect("JSON");
    for (class, properties) in classes {
        for property in properties {
            assert_eq!(of("any", property, "", ""), Identity::WrongAnswer { class }, "{property}");
        }
    }
}

#[test]
fn identities_are_written_as_accept_files_have_them() {
    let failed =
        |status, output: &str| Identity::of_command("a", status, &Vec::from_iter(output.lines().map(String::from)));
    let assertion = TRACEBACK.replace("KeyError: 7", "    assert x\nAssertionError");
    let identities = [
        failed("1", &assertion),
        failed("SIGSEGV", "checking"),
        failed("1", "rows are lost\nFAILED"),
        failed("", &notation::line_of_crashed_child("db", nix::sys::signal::SIGBUS)),
        Identity::of_test("a", Some("put"), "got 7", &[]),
        Identity::of_test("a", None, "got 7", &[]),
        CommandFailure::Hang.identity("a"),
        notation::deadlock_of_node(),
        ended("exit status: 1", TRACEBACK),
        ended("exit status: 3", ""),
        of("logs", "", "", "ERROR"),
        of("own-check", "", "lacks 7", ""),
        of("any", "Linearizability", "", ""),
        of("mutual-exclusion", "Linearizability", "", ""),
        of("limits", "Availability", "", ""),
        of("own", "Rule", "", ""),
        Identity::BrokenRaft,
        Identity::Elections,
    ];
    assert_eq!(identities.map(|it| format!("{it}\n")).concat(), include_str!("kinds.txt"));
}

#[test]
fn only_a_message_or_a_place_of_the_system_names_a_bug() {
    let failed =
        |status, output: &str| Identity::of_command("a", status, &Vec::from_iter(output.lines().map(String::from)));
    let named = [
        failed("1", "row 7 is missing"),
        failed("1", "row 7 is missing\nFAILED"),
        failed("1", TRACEBACK),
        ended("exit status: 1", TRACEBACK),
        Identity::Crash { message: String::new(), frames: vec!["apply".to_owned()], status: String::new() },
        of("assertions", "Assertion `balanced`", "", ""),
    ];
    for identity in named {
        assert!(identity.names_its_bug(), "{identity}");
    }
    let unnamed = [
        failed("1", ""),
        failed("1", "check FAILED"),
        failed("139", "Segmentation fault"),
        failed("SIGSEGV", "checking the log"),
        failed("", &notation::line_of_crashed_child("db", nix::sys::signal::SIGBUS)),
        CommandFailure::Hang.identity("a"),
        ended("exit status: 3", ""),
        of("assertions", "*", "", ""),
        of("set-full", "Lost Element", "", ""),
        of("limits", "Availability", "", ""),
    ];
    for identity in unnamed {
        assert!(!identity.names_its_bug(), "{identity}");
    }
}

#[test]
fn a_case_covers_those_with_its_property_and_further_constructs() {
    let case = |property, constructs: &str| {
        Identity::of_case(property, &Vec::from_iter(constructs.split_whitespace().map(str::to_owned)))
    };
    let merge = case("Twins Agree", "merge");
    assert!(merge.covers(&case("Twins Agree", "cte merge")) && case("Twins Agree", "").covers(&merge));
    assert!(!case("Twins Agree", "cte merge").covers(&merge) && !merge.covers(&case("No Crash", "merge")));
}

/// Asserts that two failures are told apart, and that an accept file with this message accepts both.
fn assert_apart([one, other]: [Identity; 2], stored: &str) {
    assert!(!one.covers(&other) && !other.covers(&one), "{one} and {other}");
    let stored = Identity::Command { command: "a".to_owned(), message: stored.to_owned() };
    assert!(stored.covers(&one) && stored.covers(&other), "{stored} for {one} and {other}");
}

fn command(status: &str, output: &str) -> Identity {
    Identity::of_command("a", status, &Vec::from_iter(output.lines().map(String::from)))
}

#[test]
fn a_status_that_is_compared_with_a_success_tells_failures_apart() {
    assert_apart(["401 != 200", "404 != 200"].map(|line| command("1", line)), "!= #");
    assert_apart([503, 404].map(|got| command("1", &format!("expected 201 but got {got}"))), "expected # but got #");
    assert_eq!(command("1", "has 404 of 900 rows"), command("1", "has 401 of 900 rows"));
    assert_eq!(command("1", "no answer at 10:00:01.404 200"), command("1", "no answer at 10:00:01.401 200"));
}

#[test]
fn the_statement_tells_comparisons_of_numbers_apart() {
    let traceback = |name: &str, error: &str| {
        format!(
            "Traceback (most recent call last):\n  File \"t.py\", line 7, in all\n    s.assertEqual({name}, 8)\n{error}"
        )
    };
    let error = "AssertionError: 7 != 8";
    assert_apart(
        ["rows", "files"].map(|name| command("1", &traceback(name, error))),
        "AssertionError: # != # in all (t.py)",
    );
    let test = |error: &str, output: String| {
        Identity::of_test("a", Some("all"), error, &Vec::from_iter(output.lines().map(String::from)))
    };
    assert_apart(["rows", "files"].map(|name| test(error, traceback(name, error))), "all: AssertionError: # != #");
    let marked = |name| test("assert 7 == 8", format!(">       assert {name} == 8\nE       assert 7 == 8"));
    assert_apart(["rows", "files"].map(marked), "all: assert # == #");
    let told = "AssertionError: 7 rows are lost";
    assert_eq!(test(told, traceback("rows", told)), test(told, traceback("files", told)));
}

#[test]
fn the_error_before_the_advice_of_a_tool_tells_failures_apart() {
    let advised = |error| command("128", &format!("fatal: {error}\n\nAnother process may run.\nRemove the lock."));
    assert_apart(["the index is locked", "a tag is locked"].map(advised), "Remove the lock.");
}

#[test]
fn the_role_of_a_named_node_tells_failures_apart() {
    let about = |output: &str, role: &str| command("1", output).naming(&[role].into());
    assert_apart(["db", "cache"].map(|role| about("n1 has lost k7", role)), "has lost #");
    assert_apart(["db", "cache"].map(|role| about("n1 has lost k7\nFAILED", role)), "FAILED [after has lost #]");
    assert!(about("n1 has lost k7", "db").is_shown_by(&about("n2 has lost k9", "db")));
    assert!(!about("n1 failed", "db").names_its_bug());
}

#[test]
fn a_folder_of_data_tells_failures_apart_and_one_of_the_machine_does_not() {
    let damaged = |path: &str| command("1", &format!("{path}/data.json is damaged"));
    for root in ["/run/whitewater/n1/data", "/home/ann/runs/7/nodes/n2/data", "/srv/app"] {
        assert_apart(["cache", "users"].map(|name| damaged(&format!("{root}/{name}"))), "#/data.json is damaged");
    }
    assert_eq!(damaged("/run/whitewater/n1/data/cache"), damaged("runs/7/nodes/n2/data/cache"));
    assert_eq!(damaged("/home/ann/shop"), damaged("/home/runner/checkout"));
    assert_eq!(damaged("/srv/objects/xqzvk"), damaged("/srv/objects/efd"));
}
