//! Real brokers of Kafka, with the built-in client and with client libraries. `.ci/kafka install` provides them.

use super::{assert_exit, bad_input::refused, folder, latest, results, run_once, schedule, stdout, whitewater};
use serde_json::Value;
use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

/// On a busy machine, a broker may stand still for seconds.
const PATIENT: &str = "--operation-timeout 10s --recovery 2m --seed 1";
const TOO_SLOW: &str = "too slow to judge a stall";

pub fn installed(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/kafka").join(name);
    assert!(path.exists(), "run `.ci/kafka install` first");
    path
}

/// Writes the example for a library, and returns the options for it.
fn example(library: &str, folder: &Path) -> String {
    let output = whitewater().args(["init", "kafka", ".", "--client", library]).current_dir(folder).output();
    assert_exit(&output.expect("the program starts"), 0);
    for name in ["kafka", "env"] {
        symlink(installed(name), folder.join(name)).expect("a link");
    }
    format!("--system {} --rate 5 {PATIENT}", folder.join("kafka.toml").display())
}

fn violations(results: &Value) -> Vec<(&str, &str)> {
    let all = results["checkers"].as_object().expect("the checkers").values();
    let all = all.flat_map(|checker| checker["violations"].as_array().into_iter().flatten());
    all.map(|it| (it["property"].as_str().expect("a name"), it["summary"].as_str().expect("a sentence"))).collect()
}

fn case(scenario: &str, habits: &str, fault: Option<(&str, &str, &str)>) -> String {
    let fault = fault.map(|(role, request, harm)| {
        format!("fault.harm = {{ {harm} }}\nfault.place = {{ number = 1, role = '{role}', phase = 'start', request = '{request}' }}")
    });
    format!("scenario = '{scenario}'\nhabits = [{habits}]\n{}", fault.unwrap_or_default())
}

/// Returns the options that run only these cases.
fn stored(cases: &[String], folder: &Path) -> String {
    let file = folder.join("cases.toml");
    fs::write(&file, format!("cases = {}", serde_json::json!(cases))).expect("a file");
    format!("--config {} --features none --time-limit 1s", file.display())
}

#[test]
#[ignore = "needs a sandbox and Kafka"]
fn each_mistake_of_a_library_has_its_own_violation() {
    let (project, out) = (folder(), folder());
    let system = example("librdkafka", project.path());
    fs::write(project.path().join("mistakes.py"), include_str!("mistakes.py")).expect("a file");
    let file = project.path().join("kafka.toml");
    fs::write(&file, fs::read_to_string(&file).expect("a file").replace("adapter.py", "mistakes.py")).expect("a file");
    let reset = Some(("producer", "Produce", "kind = 'reset-after'"));
    let proved = [
        ("Lost Message", "produce with gzip", case("produce", "'gzip'", None)),
        ("G1a", "transact with gzip", case("transact", "'gzip'", None)),
        ("Skipped Message", "read of log 0 with small-fetches", case("read", "'small-fetches'", None)),
        ("Committed Offset", "consume with manual-commits", case("consume", "'manual-commits', 'large-polls'", None)),
        // The time of the next rebalance decides which rule sees the missing record first.
        ("", "copy with large-polls", case("copy", "'large-polls'", None)),
    ];
    let timed = [
        ("No Hang", "produce with zstd", case("produce", "'zstd'", None)),
        ("No Crash", "transact with zstd", case("transact", "'zstd'", None)),
        ("No Needless Error", "transact with lz4", case("transact", "'lz4'", None)),
        ("No Silent Send", "produce with large-batches", case("produce", "'large-batches'", None)),
        ("Same Client Works", "produce with snappy", case("produce", "'snappy'", reset)),
        ("No Stall", "consume with short-polls", case("consume", "'short-polls'", None)),
        ("Repeated Message", "consume with large-polls", case("consume", "'large-polls'", None)),
        ("Member Stays", "consume with cooperative", case("consume", "'cooperative-assignor'", None)),
    ];
    let correct = [
        case("produce", "'lz4'", Some(("producer", "Produce", "kind = 'late-request', steps = 1"))),
        case("transact", "", Some(("producer", "EndTxn commit", "kind = 'kill'"))),
        case("copy", "", Some(("first", "TxnOffsetCommit", "kind = 'code-before', code = 'ILLEGAL_GENERATION'"))),
    ];
    let mut cases = Vec::from_iter(proved.iter().chain(&timed).map(|(.., case)| case.clone()).chain(correct));
    cases.push(case("read", "'small-fetches', 'large-polls'", None));
    let output = run_once(&format!("test {system} {}", stored(&cases, project.path())), out.path());
    assert_exit(&output, 1);
    let results = results(&latest(out.path()));
    let (found, is_slow) = (violations(&results), results.to_string().contains(TOO_SLOW));
    let has = |(property, name, _): &(&str, &str, String)| {
        found.iter().any(|it| it.0.starts_with(property) && it.1.contains(name))
    };
    for expected in proved.iter().chain(&timed) {
        assert!(has(expected) || is_slow, "{expected:?} is missing in {found:#?}");
    }
    assert!(has(&proved[0]), "{found:#?}");
    assert!(results.to_string().contains("but gave records before `assigned`") || is_slow, "{results}");
    let is_mistaken = |summary: &str| proved.iter().chain(&timed).any(|(_, name, _)| summary.contains(name));
    assert!(found.iter().all(|(_, summary)| is_mistaken(summary)), "{found:#?}");

    let history = latest(out.path()).join("cases/lost-message-gzip-produce.jsonl");
    assert_exit(&whitewater().args(["check", "--model", "kafka"]).arg(history).output().expect("it starts"), 1);
}

#[test]
#[ignore = "needs a sandbox and Kafka"]
fn the_java_client_passes_its_first_cases() {
    let (project, out) = (folder(), folder());
    let system = example("java", project.path());
    // Most machines have no large pages, so the JVM prints a warning, which must not count as an answer.
    let file = project.path().join("kafka.toml");
    let text = fs::read_to_string(&file).expect("a file");
    assert!(text.contains("-Xmx1g"));
    fs::write(&file, text.replace("-Xmx1g", "-Xmx1g -XX:+UseLargePages")).expect("a file");
    let output = run_once(&format!("test {system} --features small-cases --time-limit 10s"), out.path());
    let results = results(&latest(out.path()));
    assert_eq!(violations(&results), [], "{}", stdout(&output));
    // A busy machine may end no case in time, and the run then says so.
    let has_judged = results["coverage"].to_string().contains("small case: produce");
    assert!(has_judged || output.status.code() != Some(0), "{}", stdout(&output));
    assert!(results["checkers"]["integrity"].to_string().contains("kafka-clients 4.4.0"), "{results}");
}

#[test]
#[ignore = "needs a sandbox and Kafka"]
fn a_leader_that_is_cut_off_loses_records_only_if_producers_do_not_wait_for_its_replicas() {
    let out = folder();
    let faults = schedule(
        "{ nemesis = 'partition', shape = 'leader', start = '2s', duration = '25s' }, \
         { nemesis = 'action', action = 'move-partitions', start = '35s', duration = '1s' }",
        out.path(),
    );
    let system = format!("--system kafka --binary kafka={} {PATIENT} {faults}", installed("kafka").display());
    for (variant, code) in [("acks-1", 1), ("safe", 0)] {
        let options = format!("--variant {variant} --features aim-at-partition-leader --time-limit 45s --rate 50");
        assert_exit(&run_once(&format!("test {system} {options}"), out.path()), code);
    }
    let results = results(&latest(out.path())).to_string();
    assert!(
        results.contains("the comparison of the replicas found") && !results.contains("not all replicas"),
        "{results}"
    );
}

#[test]
fn a_library_is_only_for_the_example_kafka() {
    let project = folder();
    let path = project.path().to_str().expect("a path");
    refused(&["init", "kafka", path, "--client", "go"], 254, &["any other value for kafka"]);
    refused(&["init", "mykv", path, "--client", "sarama"], 254, &["python, go, rust or node for mykv"]);
}
