//! Snapshots that are taken, and one that is installed.

use super::*;
use crate::{raft::Configuration, server::snapshot::Report};

fn count(lines: &[String]) -> usize {
    lines.iter().filter(|line| line.starts_with("take snapshot")).count()
}

#[test]
fn one_snapshot_is_taken_at_a_time() {
    let mut node = Node::restart(Config::new(N1, [N1]), Start::default(), Store::default(), 1).alone();
    let (snapshot, _) = node.snapshot.take().unwrap();
    assert_eq!(snapshot, Snapshot { last: id(1, 1), configuration: Configuration::of([N1]) });
    assert_eq!(count(&node.increment("a")), 0);
    node.replica.snapshot_reported(Report::Taken { snapshot, bytes: 9 });
    assert_eq!(node.run(), ["trace", "store", "free", "take snapshot 2@1"]);
    node.replica.snapshot_reported(Report::NotTaken);
    assert_eq!(node.run(), ["take snapshot 2@1"]);
    let (to, last) = (N2, id(1, 1));
    node.replica.snapshot_reported(Report::Unreadable { to, last });
    assert_eq!(node.run(), [""; 0], "the next one will replace it");
}

#[test]
fn snapshot_from_the_leader_replaces_the_state() {
    let mut node = Node::start(three());
    node.hear(N2, 1, append(EntryId::default(), &[], 0));
    let whole = |index, by| {
        let mut state = Store::default();
        state.apply(&Change::IncrBy { key: "n".into(), by }.into());
        let snapshot = Snapshot { last: id(index, 1), configuration: Configuration::of([N1, N2, N3]) };
        Report::Whole { from: N2, term: Term(1), snapshot, hash: 0, state: Box::new(state), bytes: 9 }
    };
    node.replica.snapshot_reported(whole(7, 70));
    let expected = [
        "installed",
        "free",
        "trace",
        "follow n1 n2 n3",
        "store",
        "free",
        "trace",
        "AppendAccepted to n2",
        "forget others",
    ];
    assert_eq!(node.run(), expected);
    assert_eq!((node.replica.applied(), node.counted()), (id(7, 1), Reply::Bulk("70".into())));
    node.replica.snapshot_reported(whole(5, 50));
    assert_eq!(node.run().first().unwrap(), "free", "it is older");
    assert_eq!((node.replica.applied(), node.counted()), (id(7, 1), Reply::Bulk("70".into())));
}
