//! Clients return to a node after its restart.

use super::small_system::SmallSystem;
use serde_json::Value;
use std::{fs, ops::Range};

const KILL: &str = r#"nemesis = "kill", nodes = ["n2"], start = "500ms", duration = "2500ms""#;
const OPTIONS: &str = "--nodes 3 --concurrency 12 --rate 60 --schedule faults.toml --deterministic --time-limit 6s";

/// Returns the share of n2 in the completions of these seconds.
fn share_of_n2(system: &SmallSystem, seconds: Range<f64>) -> f64 {
    let history = fs::read_to_string(system.folder().join("runs/latest/history.jsonl")).expect("a history");
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let is_meant = |event: &Value| seconds.contains(&(event["time"].as_f64().expect("a time") / 1e9));
    let completions = Vec::from_iter(events.filter(is_meant).filter(|event| event["node"].is_string()));
    completions.iter().filter(|event| event["node"] == "n2").count() as f64 / completions.len() as f64
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn clients_for_http_return_to_a_node_that_refuses_them_at_first() {
    let server = r#"
import itertools
listener, start, count = socket.create_server(("", 8000), backlog=100), time.monotonic(), itertools.count()
is_new = not os.path.exists(DATA + "/mark")
open(DATA + "/mark", "w").close()
def answer(connection):
    for line in connection.makefile("rb"):
        if line == b"\r\n":
            status, body = 200 if is_new or time.monotonic() > start + 0.5 else 503, f"{NAME}-{start}-{next(count)}"
            connection.sendall(f"HTTP/1.1 {status} -\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
while True:
    threading.Thread(target=answer, args=listener.accept()[:1]).start()"#;
    let description = r#"
node = { command = ["python3", "-S", "server.py", "{name}", "{data}", "{hosts}"], ready = "tcp:8000" }
http = { port = 8000, path = "/", not_executed = 503, generate.value = "" }"#;
    let system = SmallSystem::new(server).file("system.toml", description);
    let system = system.faults(&[KILL]);
    system.test(&format!("{OPTIONS} --workload unique-ids"), 0);
    let shares = [2.0..3.0, 3.0..3.5, 4.0..6.0].map(|seconds| share_of_n2(&system, seconds));
    assert!(shares[0] < 0.15 && shares[1] > 0.15 && shares[2] > 0.25, "{shares:?}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn client_programs_return_to_a_node_that_serves_again() {
    let system = SmallSystem::new("serve(through_n1(in_memory()))").faults(&[KILL]);
    system.test(OPTIONS, 0);
    let shares = [2.5..3.0, 4.0..6.0].map(|seconds| share_of_n2(&system, seconds));
    assert!(shares[0] < 0.15 && shares[1] > 0.25, "{shares:?}");
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn client_programs_are_replaced_less_often_while_all_outcomes_are_unknown() {
    let server = r#"
answer, start = in_memory(), time.monotonic()
serve(lambda request: error(13, "no stream") if 1 < time.monotonic() - start < 5 else answer(request))"#;
    let system = SmallSystem::new(server);
    system.test("--nodes 1 --concurrency 2 --rate 100 --nemesis none --deterministic --time-limit 8s", 0);
    let history = fs::read_to_string(system.folder().join("runs/latest/history.jsonl")).expect("a history");
    let events = Vec::from_iter(history.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON")));
    let unknown = events.iter().filter(|event| event["type"] == "info").count();
    assert!((6..=20).contains(&unknown), "{unknown}");
    let is_late = |event: &&Value| event["time"].as_u64().is_some_and(|time| time > 7_000_000_000);
    let late = events.iter().filter(is_late).filter(|event| event["type"] == "ok").count();
    assert!(late > 50, "the clients work at their rate again: {late}");
}
