//! Tests how the checkers judge failed comparisons, values that cannot exist, numbers, and errors. `test` and `check` must
//! give the same verdict.

use super::small_system::SmallSystem;

const SHORT: &str = "--nemesis none --time-limit 1s";

/// Returns a system whose client may send every request.
fn system(server: &str) -> SmallSystem {
    let requests = r#""add", "add-and-get", "enqueue", "dequeue", "generate", "txn"]"#;
    SmallSystem::new(server).replace("system.toml", r#""add"]"#, requests)
}

/// Returns a system that speaks the Redis protocol. `server` may use all names of `resp.py`.
fn redis(server: &str) -> SmallSystem {
    let client = r#"command = ["python3", "-S", "client.py", "{host}"]"#;
    SmallSystem::new(&format!("from resp import *\n{server}")).file("resp.py", include_str!("resp.py")).replace(
        "system.toml",
        client,
        "protocol = \"redis\"\nport = 7000",
    )
}

/// Demands this exit code of a test, of `check` of its folder, and of `check` of its history with a model. Returns the
/// output of the test.
#[track_caller]
fn judged(system: &SmallSystem, (workload, model): (&str, &str), code: i32) -> String {
    let said = system.test(&format!("--workload {workload} {SHORT}"), code);
    system.run("check runs/latest", code);
    system.run(&format!("check runs/latest/history.jsonl --model {model}"), code);
    said
}

const REGISTER: (&str, &str) = ("register", "cas-register");

/// Returns whether a compare-and-set of the last test succeeded.
fn has_swapped(system: &SmallSystem) -> bool {
    let history = std::fs::read_to_string(system.folder().join("runs/latest/history.jsonl")).expect("a history");
    history.contains(r#""type":"ok","f":"cas""#)
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_comparison_must_not_fail_on_the_expected_value() {
    let server = "store = in_memory()\nserve(lambda it: error(CODE, 'no') if it['type'] == 'cas' else store(it))";
    let said = judged(&system(&server.replace("CODE", "22")), REGISTER, 1);
    assert!(said.contains("comparison failed") || said.contains("another value"), "{said}");
    // A conflict says nothing about the value.
    let conflicts = "store = in_memory()\nimport itertools\ncount = itertools.count()\n\
        serve(lambda it: error(30, 'conflict') if it['type'] == 'cas' and next(count) % 2 else store(it))";
    judged(&system(conflicts), REGISTER, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_value_that_cannot_exist_is_a_violation_in_each_workload() {
    let server = "def answer(it):\n    \
        steps = [[f, key, WRONG if f == 'r' else value] for f, key, value in it.get('txn', [])]\n    \
        is_read = it['type'] in ('read', 'dequeue')\n    \
        return {'value': WRONG if is_read else 1, 'txn': steps}\n\
        serve(answer)";
    for (workload, model, wrong, quoted) in [
        ("register", "cas-register", "[1, 2]", "[1,2]"),
        ("set", "set", "True", "true"),
        ("set", "set-full", "['seven']", "\"seven\""),
        ("counter", "counter", "0.5", "0.5"),
        ("counter", "counter", "2 ** 64 - 1", "18446744073709551615"),
        ("stale-read", "session-guarantees", "10 ** 9", "1000000000"),
        ("queue", "queue", "{'a': 1}", "{\"a\":1}"),
        ("append", "list-append", "'none'", "\"none\""),
        ("rw-register", "rw-register", "False", "false"),
        ("long-fork", "long-fork", "[0]", "[0]"),
    ] {
        let system = system(&server.replace("WRONG", wrong));
        judged(&system, (workload, model), 1);
        let checkers = system.results()["checkers"].to_string().replace("\\\"", "\"");
        assert!(checkers.contains(quoted), "{workload}: {checkers}");
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_answer_without_its_value_is_no_violation() {
    let server = "store = in_memory()\nimport itertools\ncount = itertools.count(1)\n\
        serve(lambda it: {} if it['type'] == 'read' and next(count) % 9 == 0 else store(it))";
    judged(&system(server), REGISTER, 0);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_number_counts_by_its_value_and_is_not_rounded() {
    let server = "store = in_memory()\ndef answer(it):\n    reply = store(it)\n    value = reply.get('value')\n    \
        return {'value': FORM} if value else reply\nserve(answer)";
    let form = "[float(value), str(value), f'{value}.00'][value % 3]";
    judged(&system(&server.replace("FORM", form)), REGISTER, 0);
    judged(&system(&server.replace("FORM", "f'{value}.00000000000000000001'")), REGISTER, 1);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn an_id_is_any_value() {
    let server =
        "import itertools\ncount = itertools.count()\nserve(lambda _: {'id': (lambda n: ID)(next(count)), 'value': 1})";
    let ids = ("unique-ids", "unique-ids");
    let different = "[2 ** 127 + n, 2 ** 53 + n, ['n1', n], {'n': n}, f'0e{n}'][n % 5]";
    judged(&system(&server.replace("ID", different)), ids, 0);
    let said = judged(&system(&server.replace("ID", "{'n': [7, 7.0][n % 2] if n in (10, 11) else -n}")), ids, 1);
    assert!(said.contains(r#"the id {"n":7}"#), "{said}");
}

#[test]
fn a_history_without_a_success_proves_nothing() {
    let history = r#"{"process": 0, "type": "invoke", "f": "read", "value": null}
{"process": 0, "type": "info", "f": "read", "value": null}"#;
    let folder = SmallSystem::new("").file("history.jsonl", history);
    for model in ["cas-register", "counter", "set-full", "session-guarantees"] {
        let said = folder.run(&format!("check history.jsonl --model {model}"), 4);
        assert!(said.contains("no operation succeeded"), "{said}");
    }
}

#[test]
#[ignore = "needs a sandbox, Redis and Python"]
fn only_a_known_error_of_redis_proves_that_nothing_happened() {
    let server = "import itertools\ncount = itertools.count(1)\ndef answer(words):\n    reply = command(words)\n    \
        return '-ERR TEXT' if words[0] == 'SET' and next(count) % 3 == 0 else reply\nserve_resp(answer)";
    judged(&redis(&server.replace("TEXT", "Connection timed out")), REGISTER, 0);
    judged(&redis(&server.replace("TEXT", "syntax error")), REGISTER, 1);
}

#[test]
#[ignore = "needs a sandbox, Redis and Python"]
fn a_redis_server_needs_either_scripts_or_a_comparing_set() {
    for (lacking, error) in [("IFEQ", "syntax error"), ("EVAL", "unknown command 'EVAL'"), ("EVAL", "no scripts here")]
    {
        let system =
            redis(&format!("serve_resp(lambda words: \"-ERR {error}\" if '{lacking}' in words else command(words))"));
        judged(&system, REGISTER, 0);
        assert!(has_swapped(&system), "without {lacking}");
    }
}

#[test]
#[ignore = "needs a sandbox, Redis and Python"]
fn a_redis_server_must_not_read_a_list_from_a_register() {
    let said =
        judged(&redis("serve_resp(lambda words: ['1', '2'] if words[0] == 'GET' else command(words))"), REGISTER, 1);
    assert!(said.contains("[1,2]"), "{said}");
}
