//! Entries that another thread applies, and the inputs that come meanwhile.

use super::*;
use crate::{raft::Configuration, server::snapshot::Report};

/// Returns a leader whose client `a` waits for a batch, which adds 1000 to the counter.
fn busy_leader() -> Node {
    let mut node = Node::leader(Bugs::NONE);
    node.replica.write(&increments(1000), "a");
    node.run();
    assert_eq!(node.accept(), ["trace", "trace applied 2", "apply"]);
    node
}

/// Returns entries of term 1 that each add 1000 to the counter.
fn long_entries(count: u64) -> Vec<Entry> {
    (1..=count).map(|index| entry(id(index, 1), Payload::Command(increments(1000).encode()))).collect()
}

#[test]
fn leader_sends_heartbeats_and_replicates_while_later_entries_and_reads_wait() {
    let mut node = busy_leader();
    assert_eq!(node.tick(node.replica.deadline().0), ["Append to n2", "Append to n3"]);
    node.replica.read_stale(counter(), "b");
    node.read("c");
    assert_eq!(node.accept(), [""; 0]);
    assert_eq!(node.increment("d")[..4], ["trace", "Append to n2", "Append to n3", "store"]);
    assert_eq!(node.accept(), ["trace"]);
    let lines = node.apply();
    assert!(lines[0].starts_with("a: Reply(Array([Integer(1), "), "{lines:?}");
    let expected =
        ["b: Reply(Bulk(b\"1000\"))", "c: Reply(Bulk(b\"1000\"))", "trace applied 3", "d: Reply(Integer(1001))"];
    assert_eq!(lines[1..], expected);
}

#[test]
fn former_leader_gives_the_replies_to_committed_entries() {
    let mut node = busy_leader();
    node.increment("b");
    let lines = node.hear(N3, 3, append(id(2, 2), &[], 2));
    assert_eq!(lines.iter().filter(|line| line.contains(':')).collect::<Vec<_>>(), ["b: Unknown"]);
    assert!(node.apply()[0].starts_with("a: Reply(Array("));
}

#[test]
fn many_quick_entries_are_long_together() {
    let mut node = Node::start(Config::new(N1, [N1])).alone();
    (0..2000).for_each(|_| node.replica.write(&Command::Work(increment()), "a"));
    assert_eq!(node.run().last().unwrap(), "apply");
    assert_eq!(node.replica.size().keys, 1);
    assert_eq!(node.apply().last().unwrap(), "a: Reply(Integer(2000))");
}

#[test]
fn snapshot_is_taken_when_the_state_is_back() {
    let mut node = Node::restart(three(), Start::default(), Store::default(), 1);
    let mut entries = long_entries(2);
    entries[0].payload = Payload::Noop;
    node.hear(N2, 1, append(EntryId::default(), &entries, 2));
    assert!(node.snapshot.is_none());
    assert_eq!(node.apply(), ["take snapshot 2@1"]);
}

#[test]
fn batch_does_not_replace_a_newer_snapshot_from_the_leader() {
    let mut node = Node::start(three());
    node.hear(N2, 1, append(EntryId::default(), &long_entries(1), 1));
    let mut state = Box::new(Store::default());
    state.apply(&increments(1007));
    let snapshot = Snapshot { last: id(8, 1), configuration: Configuration::of([N1, N2, N3]) };
    node.replica.snapshot_reported(Report::Whole { from: N2, term: Term(1), snapshot, hash: 0, state, bytes: 9 });
    assert_eq!(node.run(), [""; 0]);
    assert_eq!(node.apply()[0], "installed");
    assert_eq!((node.replica.applied(), node.counted()), (id(8, 1), Reply::Bulk("1007".into())));
}

/// Returns a follower that applies entry 1, has two more to apply, and has stored a fourth one without saying so.
fn follower_far_behind() -> Node {
    let (mut node, entries) = (Node::start(Config { committed_bytes_max: 1, ..three() }), long_entries(4));
    node.hear(N2, 1, append(EntryId::default(), &entries[..3], 0));
    assert_eq!(node.hear(N2, 1, append(id(3, 1), &entries[3..], 3)), ["trace", "store", "trace applied 1", "apply"]);
    node
}

#[test]
fn follower_that_is_far_behind_answers_heartbeats_and_acknowledges_entries_later() {
    let mut node = follower_far_behind();
    assert_eq!(node.hear(N2, 1, append(id(4, 1), &[], 3)).last().unwrap(), "AppendAccepted to n2");
    assert_eq!(node.apply(), ["trace applied 2", "apply"]);
    assert_eq!(node.replica.raft().log().durable(), LogIndex(3));
    assert_eq!(node.apply().last().unwrap(), "AppendAccepted to n2");
    assert_eq!(node.replica.raft().log().durable(), LogIndex(4));
}

#[test]
fn follower_that_is_far_behind_takes_part_in_elections() {
    let mut node = follower_far_behind();
    node.hear(N2, 1, Body::TimeoutNow);
    node.hear(N3, 2, Body::VoteResponse { granted: true });
    assert_eq!(node.replica.raft().role(), Role::Leader);
}

#[test]
fn many_entries_are_sent_and_applied_in_parts() {
    let mut node = Node::leader(Bugs::NONE);
    (0..10_000).for_each(|_| node.replica.write(&Command::Work(increment()), "a"));
    node.run();
    node.accept();
    let commit = node.replica.raft().status().commit;
    assert!(commit < LogIndex(6000) && node.append.is_none(), "{commit}");
    node.apply();
    assert!(node.replica.applied().index < commit);
    assert_eq!(node.tick(0), ["Append to n2", "Append to n3"]);
}

#[test]
fn follower_leaves_a_long_reply_to_another_thread() {
    let mut node = Node::start(three());
    node.hear(N2, 1, append(EntryId::default(), &long_entries(11), 11));
    assert_eq!(node.apply(), ["free"]);
}

#[test]
fn many_quick_queries_are_long_together() {
    let mut node = busy_leader();
    for (client, keys) in [("b", 400), ("c", 400), ("d", 4000), ("e", 400)] {
        node.replica.read_stale(Query::Exists { keys: vec!["n".into(); keys] }, client);
    }
    assert_eq!(node.apply()[1..], ["b: Reply(Integer(400))", "later: d", "later: ce"]);
}
