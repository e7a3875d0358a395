//! Tests in which logs are compacted, and nodes need entries that have been removed.

use super::{
    churn::Unreliable,
    group::{Group, eventually},
};

/// The size of the log that triggers a snapshot. It is small, so that each test has many snapshots.
const SNAPSHOT_BYTES: u64 = 8 << 10;
/// The number of writes of about 500 bytes each, which is sufficient for several snapshots.
const WRITES: usize = 60;
const KEYS: usize = 4;

/// Writes a few keys repeatedly, so that the log becomes much longer than the state.
async fn write_much(group: &Group, nodes: &[String], name: &str) {
    for number in 0..WRITES {
        group.write(nodes, &format!("{name}-{}", number % KEYS), &value(number)).await;
    }
}

async fn has_much(group: &Group, nodes: &[String], name: &str) {
    for number in WRITES - KEYS..WRITES {
        assert_eq!(group.read(nodes, &format!("{name}-{}", number % KEYS)).await, Some(value(number)));
    }
}

fn value(number: usize) -> String {
    format!("{number:0500}")
}

#[tokio::test]
#[ignore = "needs a minute"]
async fn snapshots_are_taken_and_nothing_is_lost() {
    let group = Group::with_snapshots(3, SNAPSHOT_BYTES).await;
    let all = group.all();
    write_much(&group, &all, "k").await;
    group.agree(&all).await;
    for node in &all {
        eventually("everybody has a snapshot", async || (group.number(node, "snapshot").await > 0).then_some(())).await;
    }
    has_much(&group, &all, "k").await;
    assert!(group.finish().await.counts["snapshots"] >= 3);
}

#[derive(PartialEq, Eq)]
enum Away {
    CutOff,
    Dead,
}

/// Removes a node from the cluster until the others have discarded the entries that it lacks. It must then receive a
/// snapshot and continue from there.
async fn away(away: Away, is_unreliable: bool) {
    let group = Group::with_snapshots(3, SNAPSHOT_BYTES).await;
    let all = group.all();
    for round in 0..3 {
        write_much(&group, &all, &format!("all-{round}")).await;
        let leader = group.leader(&all).await;
        // The lost node is a follower, except in the second round, where it is the leader.
        let lost = if round == 1 { [leader] } else { [group.without(&[leader])[0].clone()] };
        match away {
            Away::CutOff => group.disconnect(&lost),
            Away::Dead => group.kill(&lost).await,
        }
        let unreliable = is_unreliable.then(|| Unreliable::start(group.cluster()));
        write_much(&group, &group.without(&lost), &format!("others-{round}")).await;
        match away {
            Away::CutOff => group.connect(&lost),
            Away::Dead => group.restart(&lost).await,
        }
        // The node must catch up even while messages are lost.
        group.agree(&all).await;
        if let Some(unreliable) = unreliable {
            unreliable.end().await;
        }
    }
    group.agree(&all).await;
    has_much(&group, &all, "others-2").await;
    let counts = group.finish().await.counts;
    assert!(counts["installs"] >= 3, "{counts:?}");
}

#[tokio::test]
async fn a_node_that_was_cut_off_gets_a_snapshot() {
    away(Away::CutOff, false).await;
}

#[tokio::test]
#[ignore = "needs a minute"]
async fn a_node_that_was_cut_off_gets_a_snapshot_over_unreliable_links() {
    away(Away::CutOff, true).await;
}

#[tokio::test]
async fn a_node_that_was_dead_gets_a_snapshot() {
    away(Away::Dead, false).await;
}

#[tokio::test]
#[ignore = "needs a minute"]
async fn a_node_that_was_dead_gets_a_snapshot_over_unreliable_links() {
    away(Away::Dead, true).await;
}

#[tokio::test]
#[ignore = "needs a minute"]
async fn all_nodes_start_from_their_snapshots_again_and_again() {
    let group = Group::with_snapshots(3, SNAPSHOT_BYTES).await;
    let all = group.all();
    for round in 0..3 {
        write_much(&group, &all, &format!("k{round}")).await;
        group.kill(&all).await;
        group.restart(&all).await;
        // Restart the nodes again at once, so that they also start from a snapshot to which nothing was added.
        group.kill(&all).await;
        group.restart(&all).await;
        group.agree(&all).await;
    }
    for round in 0..3 {
        has_much(&group, &all, &format!("k{round}")).await;
    }
    let counts = group.finish().await.counts;
    assert!(counts["snapshots"] >= 3 && counts["starts"] == 21, "{counts:?}");
}
