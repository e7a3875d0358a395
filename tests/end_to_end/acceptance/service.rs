//! Tests of the key-value service under several faults at the same time. The history of each key must be linearizable.

use crate::{latest, needs_simulator, results, simulate};

/// Runs a test with this number of clients under kills, partitions and snapshots, and checks that it is valid.
fn serve(clients: usize, seed: u64) {
    needs_simulator!();
    let out = crate::folder();
    let faults = "--nemesis kill,partition --snapshot-bytes 1KiB --time-limit 6s";
    simulate(&format!("test {faults} --concurrency {clients} --operation-timeout 200ms --seed {seed}"), out.path(), 0);
    let results = results(&latest(out.path()));
    let checkers = &results["checkers"];
    assert!(checkers["linearizability"]["counts"]["operations"].as_u64() > Some(100), "{checkers:#}");
    assert!(checkers["raft-safety"]["counts"]["snapshots"].as_u64() > Some(0), "{checkers:#}");
    let faults = results["faults"].as_array().unwrap();
    for nemesis in ["kill", "partition"] {
        assert!(faults.iter().any(|fault| fault["nemesis"] == nemesis && fault["started"].is_u64()), "{nemesis}");
    }
}

#[test]
fn one_client_is_served_under_kills_partitions_and_snapshots() {
    serve(1, 31);
}

#[test]
fn many_clients_are_served_under_kills_partitions_and_snapshots() {
    serve(15, 32);
}
