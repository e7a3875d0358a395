//! Deletions, watches, leases and jobs: each flaw of a small service is found, and unusual habits are not accused.

use super::{latest, results, simulate, small_system::SmallSystem};

const WATCH: [&str; 3] = ["write", "delete", "watch"];
const LEASE: [&str; 3] = ["grant", "renew", "read"];
const JOBS: [&str; 3] = ["submit", "take", "ack"];

fn service(function: &str, flaw: &str, operations: &[&str]) -> SmallSystem {
    SmallSystem::new(&format!("from services import *\nserve({function}({flaw:?}))"))
        .file("services.py", include_str!("services.py"))
        .replace("system.toml", r#"["read", "write", "cas", "add"]"#, &format!("{operations:?}"))
}

/// Demands this violation, or none, of a run and of a later check of it.
#[track_caller]
fn assert_finds(service: &SmallSystem, options: &str, property: Option<&str>) {
    let code = i32::from(property.is_some());
    let said = service.simulate(&format!("--nemesis none --recovery 4s --workload {options}"), code);
    if let Some(property) = property {
        assert!(said.contains(property), "{property}: {said}");
        assert!(service.folder().join("runs/latest/violation.png").exists());
    }
    service.run("check latest", code);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn deleted_data_must_not_come_back() {
    for (workload, store) in [("delete", "write"), ("remove", "add")] {
        for (flaw, property) in [("", None), ("returns", Some("Linearizability"))] {
            let service = service("deletions", flaw, &["read", store, workload]);
            assert_finds(&service, &format!("{workload} --time-limit 4s"), property);
        }
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_flaw_of_a_stream_is_found() {
    for (flaw, property) in [
        ("skips", "Skipped Change"),
        ("stops", "Undelivered Change"),
        ("repeats", "Repeated Change"),
        ("reorders", "Order of Changes"),
        ("renumbers", "Inconsistent Position"),
        ("invents", "Impossible Value"),
    ] {
        assert_finds(&service("changes", flaw, &WATCH), "watch --time-limit 2s", Some(property));
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_stream_may_announce_gaps_and_may_repeat_if_its_promise_says_so() {
    let compacting = service("changes", "compacts", &WATCH);
    assert_finds(&compacting, "watch --time-limit 2s", None);
    compacting.run("check runs/latest/history.jsonl --model watch", 0);
    assert_finds(&service("changes", "repeats", &WATCH), "watch --time-limit 2s --consistency at-least-once", None);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_lease_may_end_late_but_neither_early_nor_never() {
    let late = service("leases", "is late", &LEASE);
    assert_finds(&late, "lease --time-limit 4s", None);
    late.run("check runs/latest/history.jsonl --model lease", 0);
    for (flaw, property) in
        [("ignores renewals", "Broken Lease"), ("shares", "Broken Lease"), ("never ends", "Endless Lease")]
    {
        assert_finds(&service("leases", flaw, &LEASE), "lease --time-limit 5s", Some(property));
    }
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_job_is_delivered_until_it_is_acknowledged() {
    let blocking = service("jobs", "delivers one at a time", &JOBS);
    assert_finds(&blocking, "jobs --time-limit 2s", None);
    blocking.run("check runs/latest/history.jsonl --model jobs", 0);
    for (flaw, property) in [("acks earlier jobs", "Lost Job"), ("invents", "Impossible Value")] {
        assert_finds(&service("jobs", flaw, &JOBS), "jobs --time-limit 3s", Some(property));
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_system_is_not_asked_for_an_operation_that_its_file_does_not_list() {
    let store = SmallSystem::new("").file(
        "system.toml",
        "client = { protocol = 'redis', port = 1 }\nnode = { command = ['true'], ready = 'tcp:1' }",
    );
    assert!(store.test("--workload delete", 254).contains("needs `delete`, which"));
}

/// Demands that a server is valid without faults, and that this count of a checker shows some work.
fn assert_serves(system: &str, workload: &str, [checker, count]: [&str; 2]) {
    let out = crate::folder();
    let options = "--nodes 3 --nemesis none --time-limit 3s --rate 50 --seed 1";
    simulate(&format!("test --system {system} --workload {workload} {options}"), out.path(), 0);
    let checkers = &results(&latest(out.path()))["checkers"];
    assert!(checkers[checker]["counts"][count].as_u64() > Some(3), "{checkers}");
    assert_eq!(checkers["replicas"]["counts"]["nodes"], 3, "{checkers}");
}

#[test]
#[ignore = "needs a sandbox and etcd"]
fn etcd_serves_watches_and_leases() {
    assert_serves("etcd", "watch", ["change-stream", "changes"]);
    assert_serves("etcd", "lease", ["leases", "leases"]);
}

#[test]
#[ignore = "needs a sandbox and NATS"]
fn nats_serves_watches_and_jobs() {
    assert_serves("nats", "watch", ["change-stream", "changes"]);
    assert_serves("nats", "jobs", ["jobs", "acknowledged"]);
}

#[test]
#[ignore = "needs a sandbox and Redis"]
fn redis_serves_leases_and_jobs() {
    assert_serves("redis-sentinel", "lease", ["leases", "leases"]);
    assert_serves("redis-sentinel", "jobs", ["jobs", "acknowledged"]);
}

#[test]
#[ignore = "needs a sandbox and ZooKeeper"]
fn zookeeper_serves_deletions() {
    assert_serves("zookeeper", "delete", ["linearizability", "keys"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn the_doctor_simulates_a_workload_that_the_system_offers() {
    let service = service("deletions", "", &["read", "add", "remove"]);
    let said = service.run("doctor --system system.toml --deterministic", 0);
    assert!(said.contains("two short simulations of one seed were the same"), "{said}");
}
