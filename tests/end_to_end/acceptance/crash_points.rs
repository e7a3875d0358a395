//! Tests in which nodes crash at each of the steps where a crash is most dangerous, and restart.

use super::group::{Group, eventually};
use node::crash_point::CrashPoint::{self, *};
use std::time::Duration;
use whitewater_model::history::ProcessState;

const SNAPSHOT_BYTES: u64 = 8 << 10;
const REQUEST: Duration = Duration::from_millis(1500);

/// The situation in which a node reaches a crash point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    /// The node is a follower that stores and applies entries and takes snapshots.
    Follows,
    /// The node is asked for its vote.
    Votes,
    /// The node was a leader, and has entries that the other nodes lack.
    Forked,
    /// The node was cut off until the others had removed the entries that it lacks from their logs.
    Behind,
}

fn way(point: CrashPoint) -> Way {
    match point {
        BeforeVoteSync | AfterVoteSync | BeforeVoteAnswer | AfterVoteAnswer => Way::Votes,
        BeforeTruncateSync | AfterTruncateSync => Way::Forked,
        BeforeInstall | AfterInstall => Way::Behind,
        BeforeAppendSync | AfterAppendSync | AfterLogWrite | BeforeAppendAnswer | AfterAppendAnswer | BeforeApply
        | AfterApply | AfterSegmentSync | AfterSegmentRename | AfterSegmentDirSync | AfterSnapshotWrite
        | AfterSnapshotSync | AfterSnapshotRename | AfterSnapshotDirSync | BeforeCut | AfterCut | AfterRetire
        | BeforeSnapshotRemove | AfterSnapshotRemove => Way::Follows,
    }
}

/// Writes about half of the log that triggers a snapshot.
async fn write_some(group: &Group, nodes: &[String], round: usize) {
    for number in 0..8 {
        group.write(nodes, &format!("k{number}"), &format!("{round:0500}")).await;
    }
}

/// Makes a node crash at each of the crash points that are reached in this situation.
async fn die_at_each(chosen: Way) {
    // A node with conflicting entries must truncate its log, and not replace it by a snapshot. So there must be no
    // snapshots in this case.
    let group = Group::with_snapshots(3, if chosen == Way::Forked { 1 << 30 } else { SNAPSHOT_BYTES }).await;
    let all = group.all();
    let points: Vec<CrashPoint> = CrashPoint::ALL.iter().copied().filter(|point| way(*point) == chosen).collect();
    for (round, point) in points.iter().enumerate() {
        group.agree(&all).await;
        let leader = group.leader(&all).await;
        let victim = if chosen == Way::Forked { leader } else { group.without(&[leader])[round % 2].clone() };
        let others = group.without(&[&victim]);
        let pid = group.deadly_fault(&victim, &format!("CRASH {}", point.name())).await;
        let is_dead = || group.cluster().state(&victim) == ProcessState::Dead;
        match chosen {
            Way::Follows => {
                while !is_dead() {
                    write_some(&group, &others, round).await;
                }
            }
            Way::Votes => {
                eventually("an election", async || {
                    let leader = group.leader(&others).await;
                    let next = group.without(&[&victim, &leader])[0].clone();
                    // The new leader needs the vote of the victim or that of the old leader, so the victim is asked for
                    // its vote.
                    let _ = group.ask(&leader, &["RAFT", "TRANSFER", &next], REQUEST).await;
                    is_dead().then_some(())
                })
                .await;
            }
            Way::Forked => {
                group.disconnect(&[&victim]);
                group.pour(&victim, "fork", 3).await;
                write_some(&group, &others, round).await;
                group.connect(&[&victim]);
            }
            Way::Behind => {
                group.disconnect(&[&victim]);
                for _ in 0..8 {
                    write_some(&group, &others, round).await;
                }
                group.connect(&[&victim]);
            }
        }
        group.dies(&victim, pid, &format!("crash point {}", point.name())).await;
        group.write(&others, "last", &round.to_string()).await;
        group.restart(&[&victim]).await;
        group.agree(&all).await;
        assert_eq!(group.read(&all, "last").await, Some(round.to_string()));
    }
    let counts = group.finish().await.counts;
    assert_eq!(counts["starts"], (3 + points.len()) as u64);
}

#[tokio::test]
async fn a_follower_dies_wherever_something_is_stored_or_applied() {
    die_at_each(Way::Follows).await;
}

#[tokio::test]
async fn a_voter_dies_before_and_after_each_step_of_its_vote() {
    die_at_each(Way::Votes).await;
}

#[tokio::test]
async fn a_leader_of_old_dies_when_its_fork_is_removed() {
    die_at_each(Way::Forked).await;
}

#[tokio::test]
async fn a_node_dies_when_a_snapshot_takes_the_place_of_its_state() {
    die_at_each(Way::Behind).await;
}
