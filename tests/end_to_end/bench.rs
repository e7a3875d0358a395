//! Tests that benchmarks run, print their results, and leave no files or processes behind.

use super::{processes_of, stderr, stdout, whitewater};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::Value;
use std::{
    path::Path,
    process::{Output, Stdio},
    time::{Duration, Instant},
};

fn bench(arguments: &str, data: &Path) -> Output {
    whitewater().arg("bench").args(arguments.split_whitespace()).arg("--data").arg(data).output().expect("it starts")
}

fn measured(arguments: &str, data: &Path) -> Value {
    let output = bench(&format!("{arguments} --duration 500ms --format json"), data);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    serde_json::from_str(&stdout(&output)).expect("standard output is JSON")
}

fn left_in(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).expect("the folder is there").flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

#[test]
fn puts_and_gets_are_measured_at_each_number_of_clients() {
    let data = crate::folder_in_memory();
    let report = measured("--clients 1,8 --keys 500 --rounds 2 --seed 5", data.path());
    assert_eq!((&report["nodes"], &report["value_bytes"]), (&3.into(), &256.into()));
    let rows = report["rows"].as_array().unwrap();
    let loads: Vec<_> = rows.iter().map(|row| (row["operation"].as_str(), row["connections"].as_u64())).collect();
    let expected = [("put", 1), ("put", 8), ("get", 1), ("get", 8)];
    assert_eq!(loads, expected.map(|(operation, clients)| (Some(operation), Some(clients))));
    for found in rows.iter().flat_map(|row| row["rounds"].as_array().unwrap()) {
        let number = |name: &str| found[name].as_f64().unwrap();
        assert!(number("throughput") > number("operations") / 60.0, "{found}");
        assert!(number("latency_ms_p50") > 0.0 && number("latency_ms_p50") <= number("latency_ms_p99"), "{found}");
        assert!(number("latency_ms_p99") <= number("latency_ms_max"), "{found}");
    }
    assert_eq!(processes_of(data.path()), Vec::<String>::new());
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
#[ignore = "needs a minute"]
fn delays_are_put_on_a_minority_and_on_all() {
    let data = crate::folder();
    let arguments = "delay --nodes 3 --slow-by 100ms --delays 20ms --clients 4 --keys 500 --rounds 1";
    let report = measured(arguments, data.path());
    for name in ["undisturbed", "with_slow_nodes"] {
        assert!(report["minority"][name][0]["operations"].as_u64() > Some(0), "{report}");
    }
    assert_eq!(report["minority"]["slow_nodes"], 1);
    let rows = report["everywhere"].as_array().unwrap();
    let rows: Vec<_> = rows.iter().map(|row| (row["operation"].as_str(), row["delay_ms"].as_f64())).collect();
    let (put, get) = (Some("put"), Some("get"));
    assert_eq!(rows, [(put, Some(0.0)), (put, Some(20.0)), (get, Some(0.0)), (get, Some(20.0))]);
    for row in report["everywhere"].as_array().unwrap() {
        // An operation takes at least one round trip. The test does not check whether it takes more, which the printed
        // table shows.
        let p50 = row["measured"]["latency_ms_p50"].as_f64().unwrap();
        assert!(p50 >= 2.0 * row["delay_ms"].as_f64().unwrap(), "{row}");
    }
    let output = bench("delay --slow-by 1s", data.path());
    assert_eq!(output.status.code(), Some(254));
    assert!(stderr(&output).contains("--slow-by 1s is more than 500ms"), "{}", stderr(&output));
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
fn an_interrupted_measurement_leaves_nothing_behind() {
    let data = crate::folder_in_memory();
    let mut command = whitewater();
    command.args(["bench", "--clients", "4", "--duration", "60s", "--data"]).arg(data.path());
    let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    let start = Instant::now();
    while processes_of(data.path()).len() < 3 {
        assert!(start.elapsed() < Duration::from_secs(60), "the nodes start");
        std::thread::sleep(Duration::from_millis(20));
    }
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).unwrap();
    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(130), "{}", stderr(&output));
    assert_eq!(stdout(&output), "", "half a measurement is none");
    assert_eq!(processes_of(data.path()), Vec::<String>::new());
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
fn without_etcd_one_sentence_says_how_to_get_it() {
    let data = crate::folder();
    let mut command = whitewater();
    command.args(["bench", "--against", "etcd", "--data"]).arg(data.path());
    let output = command.env("PATH", data.path()).output().unwrap();
    assert_eq!(output.status.code(), Some(254), "{}", stderr(&output));
    assert!(stderr(&output).contains("no program `etcd`") && stderr(&output).contains("etcd-server"));
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
#[ignore = "needs etcd"]
fn etcd_is_measured_beside_ours() {
    // etcd is in Debian's package `etcd-server`. Without it, this test fails instead of being skipped, so that a
    // missing comparison is noticed.
    let data = crate::folder();
    let output = bench("--against etcd --clients 4 --keys 500 --duration 500ms --rounds 1", data.path());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let table = stdout(&output);
    for start in ["whitewater", "etcd", "ratio"] {
        let lines = table.lines().filter(|line| line.trim_start_matches([' ', '4']).starts_with(start));
        assert!(lines.count() >= 2, "puts and gets of {start}: {table}");
    }
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
#[ignore = "needs a sandbox, FUSE and etcd"]
fn a_sandbox_is_compared_with_a_kernel_bridge_and_its_disks_with_the_disk_below() {
    let data = crate::folder();
    let output =
        bench("switch --nodes 2 --clients 4 --keys 500 --duration 300ms --rounds 1 --format json", data.path());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_str(&stdout(&output)).expect("standard output is JSON");
    assert!([0, 1].iter().all(|way| report["round_trips_us"][0][way].as_f64() > Some(0.0)), "{report}");
    for row in report["rows"].as_array().unwrap() {
        assert!(
            ["without_proxies", "with_proxies"].iter().all(|way| row[way][0]["operations"].as_u64() > Some(10)),
            "{row}"
        );
    }
    let output = bench("disks --nodes 2 --clients 2 --keys 100 --duration 200ms --rounds 1 --format json", data.path());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
fn crashed_leaders_are_replaced_and_the_curves_drawn() {
    let data = crate::folder_in_memory();
    let picture = crate::folder();
    let path = picture.path().join("election.png");
    let options = format!("election --nodes 3 --trials 3 --spread 100ms..200ms,150ms..300ms --out {}", path.display());
    let output = bench(&format!("{options} --format json"), data.path());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_str(&stdout(&output)).expect("standard output is JSON");
    for spread in report["spreads"].as_array().unwrap() {
        assert_eq!(spread["times_ms"].as_array().unwrap().len(), 3, "each leader was replaced: {spread}");
        assert_eq!(spread["heartbeat_ms"].as_u64().unwrap(), spread["timeout_ms_min"].as_u64().unwrap() / 2);
    }
    assert!(std::fs::read(&path).unwrap().starts_with(b"\x89PNG"));
    assert_eq!(processes_of(data.path()), Vec::<String>::new());
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
fn killed_follower_comes_back_with_all_that_it_had() {
    let data = crate::folder_in_memory();
    let output = bench("restart --keys 3000 --rounds 2 --format json", data.path());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_str(&stdout(&output)).expect("standard output is JSON");
    let restarts = report["systems"][0]["restarts"].as_array().unwrap();
    assert_eq!((restarts.len(), &report["keys"]), (2, &3000.into()));
    for restart in restarts {
        assert!(restart["time_ms"].as_f64().unwrap() > 0.0, "{restart}");
        let bytes = |name: &str| restart[name].as_u64().unwrap();
        // The memory contains at least all values.
        let least = 3000 * 256;
        assert!(bytes("resident_bytes_before") > least && bytes("resident_bytes_after") > least, "{restart}");
    }
    assert_eq!(processes_of(data.path()), Vec::<String>::new());
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
#[ignore = "needs a minute"]
fn new_keys_are_timed_in_a_filled_store_and_in_an_empty_one() {
    let data = crate::folder();
    let output = bench("growth --nodes 1 --keys 60000 --rounds 1 --format json", data.path());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let report: Value = serde_json::from_str(&stdout(&output)).expect("standard output is JSON");
    for time in ["empty_ms", "large_ms"] {
        assert!(report["rounds"][0][time].as_f64().unwrap() > 0.0, "{report}");
    }
    assert_eq!(processes_of(data.path()), Vec::<String>::new());
    assert_eq!(left_in(data.path()), Vec::<String>::new());
}

#[test]
fn measurements_that_cannot_be_are_refused() {
    let data = crate::folder();
    for (arguments, word) in [
        ("--clients 0", "--clients 0"),
        ("--value-bytes 0", "--value-bytes 0"),
        ("--keys 0", "--keys 0"),
        ("--rounds 0", "--rounds 0"),
        ("--duration 1ms", "--duration 1ms"),
        ("--nodes 0", "--nodes 0"),
        ("--against zookeeper", "zookeeper"),
        ("election --trials 0", "--trials 0"),
        ("election --nodes 2", "--nodes 2"),
        ("election --spread 150", "150ms..300ms"),
        ("election --heartbeat 1s", "--heartbeat 1s"),
        ("restart --keys 0", "--keys 0"),
        ("restart --value-bytes 0", "--value-bytes 0"),
        ("restart --rounds 0", "--rounds 0"),
        ("restart --nodes 2", "--nodes 2"),
        ("growth --keys 99999999", "--keys 99999999"),
        ("growth --rounds 0", "--rounds 0"),
        ("proxies --nodes 1", "--nodes 1"),
    ] {
        let output = bench(arguments, data.path());
        assert_eq!(output.status.code(), Some(254), "{arguments}: {}", stderr(&output));
        assert!(stderr(&output).contains(word), "{arguments}: {}", stderr(&output));
        assert_eq!(stdout(&output), "");
        assert_eq!(left_in(data.path()), Vec::<String>::new());
    }
}
